/** A node's directories, with `node:path` as it is on Windows. */
import { syncBuiltinESMExports } from 'node:module'
import path, { win32 } from 'node:path'
import { expect, test } from 'vitest'
import { refuseNestedDirs } from './nested-dirs.ts'
import { readNodeConfig } from './node-config.ts'
import type { NodeConfig } from './node-config.ts'
import { fromCommandLine, fromFile } from './server-properties.ts'
import type { PropertySource } from './server-properties.ts'

/** Test files share their modules, so `node:path` is changed for this one call only. */
function onWindows<T>(work: () => T): T {
  const own = { ...path }
  const resolve = (...paths: string[]): string => win32.resolve('C:\\work', ...paths)
  Object.assign(path, win32, { resolve, posix: own })
  syncBuiltinESMExports()
  try {
    return work()
  } finally {
    Object.assign(path, own)
    syncBuiltinESMExports()
  }
}

const readOnWindows = (source: PropertySource): NodeConfig =>
  onWindows(() => readNodeConfig([source]))
const read = (...settings: string[]): NodeConfig => readOnWindows(fromCommandLine(settings))

test.each([
  // As `highwater/testing` names a directory of the simulated disk.
  ['/data/', '/data'],
  ['data', 'C:\\work\\data'],
  ['D:/kafka/data', 'D:\\kafka\\data'],
  ['D:\\kafka\\data\\', 'D:\\kafka\\data'],
  ['//server/share/data', '\\\\server\\share\\data'],
])('log.dirs=%s is %s', (given, dir) => {
  expect(read(`log.dirs=${given}`)).toMatchObject({ logDirs: [dir] })
})

test.each(['C:\\data\\meta', 'c:/DATA/meta'])('%s lies in C:\\data', (inner) => {
  const config = read('log.dirs=C:\\data', `metadata.log.dir=${inner}`)
  expect(() => onWindows(() => refuseNestedDirs({ exists: () => false }, config))).toThrow(
    'lies in the log directory C:\\data',
  )
})

test.each(['log.dirs', 'log.dir', 'metadata.log.dir'])(
  'a node refuses a %s whose backslashes the properties file has taken for escapes',
  (key) => {
    const readFile = (value: string) => () => readOnWindows(fromFile(`${key}=${value}`))
    expect(readFile('C:\\kafka\\logs')).toThrow(
      new RegExp(`^Cannot set ${key}: found "C:kafkalogs".*C:/`),
    )
    expect(readFile('C:\\\\kafka\\\\logs')).not.toThrow()
  },
)
