/**
 * Opens files so that, on Linux, reading a file that we write does not update its access time. That
 * update waits while the file system commits its journal, so on a slow disk even a read from the
 * page cache would block the event loop.
 */
import { constants, open, openSync, stat, statSync } from 'node:fs'
import type { Stats } from 'node:fs'
import { dirname } from 'node:path'
import type { OpenMode } from '../../disk.ts'

const { O_RDONLY, O_RDWR, O_CREAT, O_EXCL } = constants
const O_NOATIME = process.platform === 'linux' ? constants.O_NOATIME : 0
/** Others get nothing, because the directory may be one that everybody can read. */
const PERMISSIONS = 0o640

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

function mayCreateAsRoot(mode: OpenMode): boolean {
  return (FLAGS[mode] & O_CREAT) !== 0 && process.getuid?.() === 0
}

/** After `sudo highwater format`, the user whose directory it is must be able to read root's files. */
function permissionsOfRoot(directory: Stats | undefined): number {
  const isOfOthers = directory !== undefined && (directory.uid !== 0 || directory.mode & 0o002)
  return isOfOthers ? PERMISSIONS | 0o004 : PERMISSIONS
}

/** For a file that opening may create. */
export function permissionsNow(path: string, mode: OpenMode): number {
  return mayCreateAsRoot(mode) ? permissionsOfRoot(statSync(dirname(path))) : PERMISSIONS
}

export function openNow(path: string, mode: OpenMode): number {
  const permissions = permissionsNow(path, mode)
  try {
    return openSync(path, FLAGS[mode], permissions)
  } catch (error) {
    if (!isNotOwner(error, mode)) throw error
    return openSync(path, FLAGS[mode] & ~O_NOATIME, permissions)
  }
}

export function openLater(
  path: string,
  mode: OpenMode,
  done: (error: Error | null, fd: number) => void,
): void {
  const openWith = (permissions: number): void =>
    open(path, FLAGS[mode], permissions, (error, fd) => {
      if (error && isNotOwner(error, mode)) open(path, FLAGS[mode] & ~O_NOATIME, permissions, done)
      else done(error, fd)
    })
  if (!mayCreateAsRoot(mode)) return openWith(PERMISSIONS)
  // If the directory is missing, `open` reports that.
  stat(dirname(path), (_, directory) => openWith(permissionsOfRoot(directory)))
}
