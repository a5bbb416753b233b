/**
 * The `.lock` file of a log dir. A process must hold this lock before it writes to the log dir, and
 * must not rely on anything that it read before it got the lock. Whoever opens its logs takes a
 * `DirLock`, which also notices a loss of the lock.
 */
import { DiskError } from '#foundation/io'
import type { Disk } from '#foundation/io'
import { LogError } from '../errors.ts'
import { LOCK_FILE } from '../names.ts'

/** Throws the error of an attempt to lock `path`; as LogError if it is LOCKED. */
export function throwLockError(
  error: unknown,
  path: string,
  reason = 'another process has locked it',
): never {
  if (!(error instanceof DiskError) || error.code !== 'LOCKED') throw error
  throw new LogError('LOCKED', `Cannot use log dir ${path}: ${reason}`, error)
}

function lockLogDir(disk: Disk, path: string): () => void {
  disk.makeDirectory(path)
  try {
    return disk.lock(`${path}/${LOCK_FILE}`)
  } catch (error) {
    return throwLockError(error, path)
  }
}

/**
 * Runs `work` while holding the locks of all these directories. The locks are taken in order and
 * released in reverse order. So if two processes compete with the same list, the one that gets the
 * first lock gets them all.
 *
 * @throws LogError LOCKED, DiskError
 */
export async function withLockedDirs<T>(
  disk: Disk,
  paths: readonly string[],
  work: () => Promise<T>,
): Promise<T> {
  const unlocks: Array<() => void> = []
  try {
    for (const path of paths) unlocks.unshift(lockLogDir(disk, path))
    return await work()
  } finally {
    for (const unlock of unlocks) unlock()
  }
}
