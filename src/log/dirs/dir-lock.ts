/**
 * A process locks a log dir before it writes to it, and relies only on what it has read after that.
 */
import { DiskError } from '../../io/index.ts'
import type { Disk } from '../../io/index.ts'
import { LogError } from '../errors.ts'
import { LOCK_FILE } from '../names.ts'

/**
 * Makes the directory if it is missing, and locks it. Returns a function that releases the lock.
 *
 * @throws LogError LOCKED, DiskError
 */
export function lockLogDir(disk: Disk, path: string): () => void {
  disk.makeDirectory(path)
  try {
    return disk.lock(`${path}/${LOCK_FILE}`)
  } catch (error) {
    if (!(error instanceof DiskError) || error.code !== 'LOCKED') throw error
    throw new LogError('LOCKED', `Cannot use log dir ${path}: another process does`, error)
  }
}

/**
 * Runs `work` while it holds the locks of all these directories. The first is released last, so of
 * two processes with the same list, one gets all locks.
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
