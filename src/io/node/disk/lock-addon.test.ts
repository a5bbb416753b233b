/** Who holds the lock of a log dir keeps all others out, whichever way each takes it. */
import { spawn } from 'node:child_process'
import type { ChildProcess } from 'node:child_process'
import { mkdtempSync, openSync, closeSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { byDepth } from '../../../../test/harness/depth.ts'
import { lockByAddon } from './lock-addon.ts'
import { lockFile } from './lock.ts'

const ADDON = join(import.meta.dirname, 'lock-addon.ts')
const SQLITE = join(import.meta.dirname, 'lock.ts')

const byModule = (name: string, module: string): readonly string[] => [
  process.execPath,
  '--input-type=module',
  '-e',
  `import { ${name} } from ${JSON.stringify(module)}
  try { ${name}(process.argv[1]); console.log('held') } catch (error) { console.log(error.code) }
  setInterval(() => {}, 1000)`,
]

/** Each takes the lock of its last argument, says `held` or `LOCKED`, and stays. */
const HOLDERS: Readonly<Record<string, readonly string[]>> = {
  addon: byModule('lockByAddon', ADDON),
  sqlite: byModule('lockFile', SQLITE),
  // What Java's FileChannel.tryLock does on Unix, and so Apache Kafka: fcntl's F_SETLK on the whole
  // file.
  fcntl: [
    'python3',
    '-c',
    `import fcntl, sys, time
file = open(sys.argv[1], 'r+b')
try:
  fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB); print('held', flush=True)
except OSError: print('LOCKED', flush=True)
time.sleep(600)`,
  ],
}
const NAMES = Object.keys(HOLDERS)

let directory = ''
let path = ''
let children: ChildProcess[] = []

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'highwater-lock-'))
  path = join(directory, '.lock')
  closeSync(openSync(path, 'wx'))
})

afterEach(() => {
  for (const child of children) child.kill('SIGKILL')
  children = []
  rmSync(directory, { recursive: true, force: true })
})

async function take(name: string): Promise<string> {
  const [command = '', ...args] = HOLDERS[name] ?? []
  const child = spawn(command, [...args, path], { stdio: ['ignore', 'pipe', 'inherit'] })
  children.push(child)
  return new Promise((resolve, reject) => {
    child.once('error', reject)
    child.stdout.once('data', (chunk: Buffer) => resolve(chunk.toString().trim()))
    child.once('exit', () => resolve('exited'))
  })
}

// The holder `fcntl` needs python3.
it.each(NAMES.flatMap((first) => NAMES.map((second) => [first, second])))(
  '%s keeps %s out',
  { tags: 'ci' },
  async (first = '', second = '') => {
    expect([await take(first), await take(second)]).toEqual(['held', 'LOCKED'])
  },
)

it('is held once in a process, and free again when it was released', async () => {
  const release = lockByAddon(path)
  // SQLite's lock is the process's and would go with this descriptor; this one stays.
  closeSync(openSync(path, 'r'))
  expect(() => lockByAddon(path)).toThrow(/another process holds it/)
  expect(() => lockFile(path)).toThrow(/another process holds it/)
  expect(await take(byDepth('sqlite', 'fcntl', 'fcntl'))).toBe('LOCKED')
  release()
  release()
  expect(await take('addon')).toBe('held')
})

it('names a path that is missing', () => {
  expect(() => lockByAddon(join(directory, 'missing'))).toThrow(
    expect.objectContaining({ code: 'NOT_FOUND' }) as Error,
  )
})
