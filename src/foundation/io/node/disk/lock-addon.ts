/**
 * A file lock, taken through a native addon, that belongs to its descriptor. The lock stays when
 * the process closes another descriptor of the file, as a program does that copies the folder of
 * its log.
 *
 * On Linux it is a lock of the open file description (fcntl's F_OFD_SETLK) on the whole file, which
 * conflicts with the POSIX locks that Java and SQLite take. On macOS it is flock, which conflicts
 * with them there. On Windows all use LockFileEx.
 */
import { closeSync, openSync } from 'node:fs'
import { loadPackage } from '#foundation/base'
import { DiskError } from '../../disk.ts'
import { diskError } from '../errors.ts'

/** A length of 0 means the whole file. */
interface Addon {
  /** Throws EAGAIN if somebody else holds a lock. */
  tryLock(descriptor: number, position: 0, length: 0, isExclusive: boolean): void
  unlock(descriptor: number, position: 0, length: 0): void
}

/**
 * The package's main file would search for this one with five other packages, which costs 25 ms and
 * 4 MB. On Alpine it would find none, although musl has all that this build calls.
 */
const BUILD = `prebuilds/${process.platform}-${process.arch}/fs-native-extensions.node`

/**
 * Takes the lock on a file that exists, or throws LOCKED. Returns what releases it, or the reason
 * why the addon cannot lock here.
 *
 * @param isExclusive false takes a read lock, which conflicts only with an exclusive one
 */
export function lockByAddon(path: string, isExclusive = true): (() => void) | string {
  if (!canRunAddon()) return 'this runtime cannot run fs-native-extensions'
  let addon: Addon
  try {
    addon = loadPackage('fs-native-extensions', BUILD) as Addon
  } catch (error) {
    return (error as Error).message
  }
  let descriptor = -1
  try {
    descriptor = openSync(path, isExclusive ? 'r+' : 'r')
    addon.tryLock(descriptor, 0, 0, isExclusive)
  } catch (error) {
    if (descriptor !== -1) closeSync(descriptor)
    const { code } = error as NodeJS.ErrnoException
    if (code === 'EINVAL') return 'this kernel has no locks of open file descriptions'
    if (code !== 'EAGAIN') throw diskError('lock', path, error)
    throw new DiskError('LOCKED', 'lock', path, new Error('another process holds it'))
  }
  return () => {
    if (descriptor === -1) return
    try {
      // A child process that is being started has a copy of the descriptor, which would keep the lock.
      addon.unlock(descriptor, 0, 0)
    } catch {
      // The close releases it too.
    }
    closeSync(descriptor)
    descriptor = -1
  }
}

/** The addon calls libuv's `uv_get_osfhandle`. Where a runtime lacks that, the call ends the process. */
function canRunAddon(): boolean {
  const { bun, deno } = process.versions
  if (bun === undefined) return deno === undefined
  // Bun 1.5 is the oldest that was tested.
  const [major = 0, minor = 0] = bun.split('.').map(Number)
  return major > 1 || minor >= 5
}
