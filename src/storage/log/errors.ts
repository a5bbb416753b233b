/**
 * The errors of the storage engine, which two libraries on top of it throw too: the embedded log (a
 * local log inside an application) and the replicated log (an application's log that is stored in a
 * cluster).
 */
/**
 * - FAILED: a write, a flush or an assertion failed. The log dir takes no writes until a restart.
 * - NO_SPACE: the disk is full, or too many bytes are queued for a slow disk. The refused batch is
 *   not in the log, and a later call may succeed. A truncation may be half done, and must be
 *   repeated.
 * - TOO_MANY_FILES: the process has no file descriptor left. A later call may succeed.
 * - CLOSED: the log or file was closed or deleted, or is not a replica of this node. Background
 *   work also aborts with this code after a concurrent change of the log, such as a truncation.
 * - TRUNCATED: the awaited records were truncated.
 * - LOCKED: another process uses the log dir.
 * - NOT_FORMATTED: `meta.properties` is missing.
 * - WRONG_IDENTITY: the log dir belongs to another cluster or node, or a partition's directory to
 *   another topic.
 * - UNREADABLE: an essential file is corrupt, records cannot be read or decoded, or another replica
 *   supplied no usable batches for a repair.
 * - NOT_FOUND: the path is not one of the log dirs.
 * - EXISTS: never thrown. It is kept for backward compatibility of this type.
 * - INVALID: the file system rejects the partition's name.
 * - BUSY: another program holds a partition's directory, so that it cannot be renamed. Or appends
 *   are paused for the last step of a move between log dirs; the refused batch is not in the log.
 * - TOO_LARGE: a key or a segment is too large for compaction.
 *
 * Only in the embedded log:
 *
 * - FAILED: also when the `apply` function of the application's state machine has thrown, or the
 *   state machine's format cannot decode the stored data.
 * - INVALID: also an invalid option or argument.
 * - TOO_LARGE: also data that exceeds the limit for one append.
 * - NOT_FOUND: also when a directory that is opened with `readOnly` holds no log.
 * - OUT_OF_RANGE: the offset is outside the log.
 * - CORRUPT: stored records fail validation.
 * - INSIDE_BATCH: the offset would split records that were appended together.
 * - BUSY: also when the log is being truncated, a named reader is open already, or the history
 *   holds the changes that `erase` would delete.
 * - SNAPSHOT_FAILED: a snapshot or a reader's position could not be stored. The log is unchanged.
 *
 * In both state machines:
 *
 * - OUTDATED: the log was upgraded to a version that this program does not have.
 * - DIVERGED: the state differs from that of another instance, or of an earlier run, at the same
 *   offset.
 * - ABORTED: the call's AbortSignal has fired.
 * - CONFLICT: a conditional write failed, because the log end offset differs from its `ifEnd`
 *   option. Or another program has removed a named reader, or moved it back.
 *
 * With a store:
 *
 * - NOT_FOUND: also when a store is missing, and `create` is false.
 * - UNSUITABLE: a store was opened as a state machine, or another log as a store.
 * - OUT_OF_RANGE: also when a projection cannot go on from its position.
 *
 * Only in the replicated log:
 *
 * - UNAVAILABLE: the cluster did not answer in time. A later call may succeed.
 * - NOT_FOUND: the cluster lacks a log that is opened with `readOnly`.
 * - FENCED: another writer has opened the log with `exclusive`.
 * - NOT_ALLOWED: authentication has failed, or the user lacks an ACL permission.
 * - UNSUITABLE: the topic's configuration could lose records, the topic was not created for such a
 *   log, or the broker lacks a feature.
 */
export type LogErrorCode =
  | 'FAILED'
  | 'NO_SPACE'
  | 'TOO_MANY_FILES'
  | 'CLOSED'
  | 'TRUNCATED'
  | 'LOCKED'
  | 'NOT_FORMATTED'
  | 'WRONG_IDENTITY'
  | 'UNREADABLE'
  | 'EXISTS'
  | 'NOT_FOUND'
  | 'INVALID'
  | 'TOO_LARGE'
  | 'OUT_OF_RANGE'
  | 'CORRUPT'
  | 'INSIDE_BATCH'
  | 'BUSY'
  | 'SNAPSHOT_FAILED'
  | 'UNAVAILABLE'
  | 'ABORTED'
  | 'CONFLICT'
  | 'FENCED'
  | 'DIVERGED'
  | 'OUTDATED'
  | 'NOT_ALLOWED'
  | 'UNSUITABLE'

/**
 * Background work silently skips a log that fails with one of these codes: the log was deleted or
 * has changed, or the problem has been reported already.
 */
export const SILENTLY_SKIPPED_CODES: ReadonlySet<LogErrorCode> = new Set([
  'CLOSED',
  'FAILED',
  'WRONG_IDENTITY',
])

/**
 * An operational error of the log, such as an I/O failure. Errors that have a code in Kafka's
 * protocol are returned as values instead.
 */
export class LogError extends Error {
  override readonly name = 'LogError'
  readonly code: LogErrorCode
  /**
   * For the error of a commit (a durable append): true if its records may be in the log despite the
   * error. If false, they are not in the log, and never will be.
   */
  readonly mayBeStored: boolean

  constructor(
    code: LogErrorCode,
    message: string,
    cause?: unknown,
    mayBeStored = code === 'FAILED' || code === 'CLOSED',
  ) {
    super(message, { cause })
    this.code = code
    this.mayBeStored = mayBeStored
  }

  /** Each entry point has its own copy of this class. `instanceof` accepts the errors of all. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    if (Function.prototype[Symbol.hasInstance].call(this, value)) return true
    if (this !== LogError || !(value instanceof Error)) return false
    return value.name === 'LogError' && 'mayBeStored' in value
  }
}

/**
 * The cause of a NO_SPACE error that is not about disk space: too many bytes are queued in memory
 * for a slow device.
 */
export class SlowDeviceError extends Error {}

/** True for a NO_SPACE error that is caused by a full disk, and not by a slow one. */
export function isDiskFull({ code, cause }: LogError): boolean {
  return code === 'NO_SPACE' && !(cause instanceof Error && cause.cause instanceof SlowDeviceError)
}

/** Rethrows any other error. For work that is tried again later, or whose failure does no harm. */
export function ignoreLogError(error: unknown): undefined {
  if (!(error instanceof LogError)) throw error
}

/**
 * Thrown internally when a read finds corrupt bytes. The caller of the read gets a `corrupt` result
 * instead.
 */
export class CorruptLogError extends Error {
  override readonly name = 'CorruptLogError'
  readonly offset: number

  constructor(offset: number, position: number, problem: string) {
    super(`Cannot read offset ${offset}: at byte ${position} of its segment ${problem}`)
    this.offset = offset
  }
}
