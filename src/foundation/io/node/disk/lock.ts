/**
 * A lock on a file that the kernel drops when the process dies, however it dies. Apache Kafka locks
 * the same file, so each keeps the other out, also from another container.
 *
 * Node has no file locks of its own. The lock is taken by an addon (`lock-addon.ts`), or by SQLite
 * where the addon is missing, as in a bundle and on Deno (`lock-sqlite.ts`). The two kinds of lock
 * exclude each other.
 */
import { closeSync, existsSync, fchmodSync, fchownSync, openSync, stat, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { DiskError } from '../../disk.ts'
import type { FileLock } from '../../lock/file-lock.ts'
import { absolutePath, workingDirectory } from '../../anchored-disk.ts'
import { diskError } from '../errors.ts'
import { lockByAddon } from './lock-addon.ts'
import { lockBySqlite } from './lock-sqlite.ts'
import { StampFile } from './stamp.ts'

/**
 * Each returns what releases the lock, or the reason why it cannot lock here. On Windows every lock
 * belongs to its handle, and SQLite's covers only a few bytes, so others can still read the file.
 */
const METHODS =
  process.platform === 'win32' ? [lockBySqlite, lockByAddon] : [lockByAddon, lockBySqlite]

/**
 * Takes the lock at `path`, creating the file if it is missing, or throws LOCKED. Returns what
 * releases it.
 */
export function lockFile(path: string): FileLock {
  createIfMissing(path)
  const unlock = releasedAtThreadExit(takeLock(path, true))
  const base = workingDirectory()
  // A relative path stays right when somebody renames the working directory.
  const pathNow = (): string => (workingDirectory() === base ? path : absolutePath(base, path))
  // We keep the file open, so no other file can get its number.
  let inode = inodeOf(path)
  let isLost = false
  const isHeldWith = (found: number | null): boolean => {
    isLost ||= inode !== null && found !== null && found !== inode
    return !isLost
  }
  const release = (): void => {
    inode = null
    unlock()
  }
  return Object.assign(release, {
    isHeld: () => isHeldWith(inodeOf(pathNow())),
    stamp: new StampFile(
      () => dirname(pathNow()),
      () => inodeOfAsync(pathNow()).then(isHeldWith),
    ),
  })
}

/** -1 if the file is missing; null if the disk cannot tell. */
function inodeOf(path: string): number | null {
  try {
    return statSync(path, { throwIfNoEntry: false })?.ino ?? -1
  } catch {
    return null
  }
}

function inodeOfAsync(path: string): Promise<number | null> {
  return new Promise((resolve) => {
    stat(path, (error, stats) => {
      if (error) resolve(error.code === 'ENOENT' ? -1 : null)
      else resolve(stats.ino)
    })
  })
}

/**
 * True while somebody holds the lock at `path`, in any process or thread. It takes a read lock for a
 * moment, so those who ask never see each other, but a {@link lockFile} in that moment gets LOCKED.
 * It needs no permission to write. Throws DiskError.
 */
export function isFileLocked(path: string): boolean {
  if (!existsSync(path)) return false
  try {
    takeLock(path, false)()
    return false
  } catch (error) {
    if (error instanceof DiskError && error.code === 'LOCKED') return true
    // The holder may have removed the file meanwhile.
    if (!existsSync(path)) return false
    throw error
  }
}

function takeLock(path: string, isExclusive: boolean): () => void {
  const reasons: string[] = []
  for (const lock of METHODS) {
    const result = lock(path, isExclusive)
    if (typeof result === 'function') return result
    reasons.push(result)
  }
  throw new DiskError('OTHER', 'lock', path, new Error(reasons.join(', and ')))
}

/** Unlike Node, Bun leaves the descriptors of a worker thread open when that crashes or exits. */
function releasedAtThreadExit(release: () => void): () => void {
  if (!('bun' in process.versions)) return release
  if (process.getBuiltinModule('node:worker_threads').isMainThread) return release
  process.once('exit', release)
  return () => {
    process.off('exit', release)
    release()
  }
}

function createIfMissing(path: string): void {
  if (existsSync(path)) return
  let descriptor: number
  try {
    descriptor = openSync(path, 'wx')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return
    throw diskError('lock', path, error)
  }
  shareWithOwner(descriptor, dirname(path))
  closeSync(descriptor)
}

/** After `sudo highwater format`, whoever may write to the directory must be able to lock it. */
function shareWithOwner(descriptor: number, directory: string): void {
  try {
    if (process.getuid?.() !== 0) return
    const { uid, gid, mode } = statSync(directory)
    if ((mode & 0o022) !== 0) fchmodSync(descriptor, 0o644 | (mode & 0o022))
    if (uid !== 0 || gid !== 0) fchownSync(descriptor, uid, gid)
  } catch {
    // Some file systems have no owners, and root in a container may lack the permission. The lock works.
  }
}
