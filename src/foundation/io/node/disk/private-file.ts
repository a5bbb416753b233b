import { closeSync, fchmodSync, fchownSync, openSync, rmSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { diskError } from '../errors.ts'

/** Creates an empty file that only those can read who may write to its directory. Throws DiskError. */
export function createPrivateFile(path: string): void {
  let descriptor: number
  try {
    // Somebody may have an older file of this name open.
    rmSync(path, { force: true })
    descriptor = openSync(path, 'wx', 0o600)
  } catch (error) {
    throw diskError('open', path, error)
  }
  try {
    const { uid, gid, mode } = statSync(dirname(path))
    const isForAll = (mode & 0o002) !== 0
    if (!isForAll) fchownSync(descriptor, process.getuid?.() === 0 ? uid : -1, gid)
    fchmodSync(descriptor, 0o600 | ((mode & 0o022) << 1))
  } catch {
    // The file system has no owners, or this user is not in that group. The file stays private.
  } finally {
    closeSync(descriptor)
  }
}
