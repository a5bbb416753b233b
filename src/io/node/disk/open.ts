/**
 * Opens files so that, on Linux, reading one that we write does not update its access time. That
 * update waits while the file system commits its journal, so on a slow disk even a read from the
 * page cache would block the event loop.
 */
import { constants, open, openSync } from 'node:fs'
import type { OpenMode } from '../../disk.ts'

const { O_RDONLY, O_RDWR, O_CREAT, O_EXCL } = constants
const O_NOATIME = process.platform === 'linux' ? constants.O_NOATIME : 0
const PERMISSIONS = 0o644

const FLAGS: Readonly<Record<OpenMode, number>> = {
  read: O_RDONLY,
  write: O_RDWR | O_NOATIME,
  create: O_RDWR | O_CREAT | O_NOATIME,
  // A refused call may have created the file, so this one could not be repeated.
  exclusive: O_RDWR | O_CREAT | O_EXCL,
}

/** Only the owner of a file may use O_NOATIME. */
function isNotOwner(error: unknown, mode: OpenMode): boolean {
  return (FLAGS[mode] & O_NOATIME) !== 0 && (error as NodeJS.ErrnoException).code === 'EPERM'
}

export function openNow(path: string, mode: OpenMode): number {
  try {
    return openSync(path, FLAGS[mode], PERMISSIONS)
  } catch (error) {
    if (!isNotOwner(error, mode)) throw error
    return openSync(path, FLAGS[mode] & ~O_NOATIME, PERMISSIONS)
  }
}

export function openLater(
  path: string,
  mode: OpenMode,
  done: (error: Error | null, fd: number) => void,
): void {
  open(path, FLAGS[mode], PERMISSIONS, (error, fd) => {
    if (error && isNotOwner(error, mode)) open(path, FLAGS[mode] & ~O_NOATIME, PERMISSIONS, done)
    else done(error, fd)
  })
}
