/** Defines `BackupError`, and converts errors of the object store, archive, log and disk to it. */
import { ObjectStoreError } from '#foundation/io'
import type { StoreErrorCode } from '#foundation/io'
import { ArchiveError } from '#storage/archive'
import type { ArchiveErrorCode } from '#storage/archive'

/**
 * The codes of the store and of the archive, and:
 *
 * - `BUSY`: the log has a backup already, or another process uses the directory.
 * - `NOT_EMPTY`: a restore would overwrite something.
 * - `DISK`: the log or its directory has failed. `cause` is the error.
 */
export type BackupErrorCode = StoreErrorCode | ArchiveErrorCode | 'BUSY' | 'NOT_EMPTY' | 'DISK'

export class BackupError extends Error {
  override readonly name = 'BackupError'
  readonly code: BackupErrorCode

  constructor(code: BackupErrorCode, message: string, cause?: unknown) {
    super(message, { cause })
    this.code = code
  }
}

/** Errors of the log and its disk go by name: their classes may be those of `highwater/log`'s bundle. */
export function asBackupError(error: unknown): unknown {
  if (error instanceof ObjectStoreError || error instanceof ArchiveError) {
    return new BackupError(error.code, error.message, error)
  }
  if (!(error instanceof Error) || !['LogError', 'DiskError'].includes(error.name)) return error
  const code = 'code' in error ? error.code : null
  const own = code === 'LOCKED' ? 'BUSY' : code === 'CLOSED' ? 'CLOSED' : 'DISK'
  return new BackupError(own, error.message, error)
}

export function invalid(name: string, found: unknown, wanted: string): BackupError {
  return new BackupError('INVALID', `Cannot use ${name}: it is ${String(found)}, need ${wanted}`)
}
