import { constants } from 'node:fs'
import { expect, test } from 'vitest'
import type { DiskError } from '../../disk.ts'
import { syncDirectory } from './sync-directory.ts'

type Done = (error: Error | null, fd?: number) => void

/** The calls that a sync makes and how it ends, if the calls fail with these codes. */
async function story(platform: NodeJS.Platform, codes: Record<string, string>): Promise<string> {
  const made: string[] = []
  const answer = (call: string, done: Done): void => {
    made.push(call)
    const code = codes[call]
    done(code === undefined ? null : Object.assign(new Error(code), { code }), 7)
  }
  const calls = {
    open: (_path: string, flags: number, done: Done) =>
      answer(flags === constants.O_RDWR ? 'write' : 'read', done),
    fsync: (_fd: number, done: Done) => answer('fsync', done),
    closeSync: () => made.push('close'),
  }
  const end = await syncDirectory('/d', platform, calls as never).then(
    () => 'ok',
    (error: DiskError) => error.code,
  )
  return `${made.join(' ')}: ${end}`
}

test.each([
  ['linux', {}, 'read fsync close: ok'],
  ['linux', { fsync: 'EINVAL' }, 'read fsync close: ok'],
  ['linux', { fsync: 'EPERM' }, 'read fsync close: DENIED'],
  ['win32', {}, 'write fsync close: ok'],
  ['win32', { fsync: 'EISDIR' }, 'write fsync close: ok'],
  ['win32', { fsync: 'ENOTSUP' }, 'write fsync close: ok'],
  ['win32', { write: 'EISDIR' }, 'write: ok'],
  ['win32', { fsync: 'EIO' }, 'write fsync close: IO'],
  ['win32', { write: 'EPERM' }, 'write: DENIED'],
] as const)('a directory is synced on %s, with the errors %j', async (platform, codes, wanted) => {
  expect(await story(platform, codes)).toBe(wanted)
})
