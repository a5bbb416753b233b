/** The public API of the backup of an embedded log (`highwater/log/backup`). */
import type { S3Settings } from '#foundation/io'
import type { LogEvent, LogIo } from '#libraries/embedded-log'
import type { PointSummary } from '#storage/archive'

export interface StoreOptions {
  /** `s3://bucket/prefix` or `file:///path`. The bucket or the folder must exist. */
  readonly url: string
  readonly s3?: S3Settings
  /** 32 bytes, as base64 or hex. Without it, nothing is encrypted. */
  readonly encryptionKey?: string
  /**
   * Receives `backup.failing`, `backup.resumed`, `backup.damaged`, `backup.gap`, `backup.forked` and
   * `backup.warning`. Without it, warnings and errors become the process's warnings.
   */
  readonly onEvent?: (event: LogEvent) => void
}

export interface BackupOptions extends StoreOptions {
  /** The newest point is about this old at most. Default 10 s. */
  readonly intervalMs?: number
  /** How long points are kept. The newest one always stays. Default 7 days; may be Infinity. */
  readonly retentionMs?: number
  /**
   * All that the newest point needs is read back once in this time, and what is damaged is copied
   * again. Default 7 days. With Infinity the objects are only listed, which finds the missing ones.
   */
  readonly checkIntervalMs?: number
}

export interface ArchiveOptions extends StoreOptions {
  /** The archive's id. Needed only if the store has archives of several logs, or several of one. */
  readonly archive?: string
  /** How long to wait for a store that is busy or does not answer. Default 10 min for a restore or a check; may be Infinity. */
  readonly waitMs?: number
}

export interface VerifyOptions extends ArchiveOptions {
  /** The id of a point. Default: all points. */
  readonly point?: string
  readonly onProgress?: (doneBytes: number, totalBytes: number) => void
}

export interface RestoreOptions extends ArchiveOptions {
  /** The id of a point. Default: the newest. */
  readonly point?: string
  /** Takes the latest point at or before this time. */
  readonly time?: Date | number
  /** Also takes a point that lacks records, because they were still being copied or could not be read. */
  readonly allowInexact?: boolean
  /**
   * Leaves out the records and snapshots that are damaged or missing in the store. The result names
   * them. `openStateMachine` does not replay across such a gap: restore an earlier point, or read the
   * log with `openLog` and `readOnly`.
   */
  readonly skipDamaged?: boolean
  readonly onProgress?: (doneBytes: number, totalBytes: number) => void
  /** For the restored directory, as in `openLog`. */
  readonly io?: LogIo
}

/**
 * A running backup. It does not keep the process alive, except while one of its promises is open. It
 * runs on the program's event loop, reads each snapshot into memory, and uploads it again after each
 * start.
 *
 * If a batch is damaged in the log, points list it as a gap. `archiveNow()` and `close()` then write
 * their point and reject, and `restoreLog` needs `skipDamaged`.
 */
export interface Backup extends AsyncDisposable {
  /**
   * The archive's id, which is its folder in the store. A log that was rolled back or cloned has
   * several, and this names its present one from the first round on.
   */
  readonly archive: string
  status(): BackupStatus
  /**
   * Flushes the log, and resolves with a point that holds all that was appended before the call.
   * Rejects with BackupError if that fails, also for damaged records. The backup goes on all the same.
   */
  archiveNow(): Promise<BackupPoint>
  /**
   * Writes a last point, and ends the backup. Call it before closing the log. Rejects with
   * BackupError if there is no such point within `timeoutMs` (default 30 s; 0 tries none). The backup
   * has ended all the same.
   */
  close(options?: { readonly timeoutMs?: number }): Promise<void>
  /** `await using backup = await startBackup(...)` closes it. */
  [Symbol.asyncDispose](): Promise<void>
}

/** A point, and the offsets that a log has after it was restored from it. */
export interface BackupPoint extends PointSummary {
  readonly start: number
  readonly end: number
}

export interface RestoredLog extends BackupPoint {
  /** The offsets whose records `skipDamaged` has left out. They are not used again. */
  readonly missing: ReadonlyArray<{ readonly offset: number; readonly offsetEnd: number }>
  /** The offsets of the snapshots that it has left out. */
  readonly missingSnapshots: readonly number[]
}

export interface BackupStatus {
  /** The archives of other histories of this log, which the backup neither continues nor cleans. */
  readonly otherArchives?: readonly string[]
  /** The newest exact point. Null while none is known, and while it is broken. */
  readonly point: BackupPoint | null
  /** `broken`: the newest exact point is damaged or gone. `unconfirmed`: the store cannot be read. */
  readonly condition: 'whole' | 'unconfirmed' | 'broken'
  /** All that {@link point} needs was written or read after this time. Null until the check has come round. */
  readonly checkedAtMs: number | null
  /** How long ago the log's durable records were last known to be those of {@link point}. */
  readonly ageMs: number
  /** Why the point is not whole, lacks damaged records, or has no successor. Empty if all is well. */
  readonly troubles: readonly string[]
  readonly gaps: readonly BackupGap[]
  readonly uploadedBytes: number
  readonly requests: number
  readonly failures: number
}

/** Records that the log removed before they were archived, or cannot read. */
export interface BackupGap {
  readonly offset: number
  readonly offsetEnd: number
  readonly noticedMs: number
}

export interface ArchiveInfo {
  readonly id: string
  readonly createdMs: number
  readonly isEncrypted: boolean
}
