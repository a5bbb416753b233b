/** The errors that a queue throws or reports, and those that a handler may throw. */
import { optionsProblem } from '#foundation/base'

/**
 * - `INVALID_ARGUMENT`, `TOO_LARGE`, `CLOSED`: the call has changed nothing.
 * - `NOT_ALLOWED`: a login has failed, or an ACL denies the operation.
 * - `UNSUITABLE`: the cluster is unsafe for a queue: its configuration or version could lose jobs.
 *   `onError` gets it when a topic's retention is changed under an open queue.
 *   Or the call needs the option `keepHistoryMs`, or a job with an id of your own.
 * - `UNAVAILABLE`: the cluster does not respond, or is temporarily unable to serve the request.
 * - `REFUSED`: the cluster has rejected the request for another reason.
 * - `JOB_FAILED`: only for `onError`. A job has failed, and will be retried.
 * - `JOB_DEAD`: for `onError`, and from `result`. A job has become a dead letter.
 * - `JOB_CANCELLED`, `JOB_UNKNOWN`: from `result`. The job was cancelled, or the queue knows none
 *   with this id.
 * - `RESULT_NOT_KEPT`: from `result`. The job has ended, but the history lacks its result.
 * - `HELD_UP`: head-of-line blocking; only for `onError`. On Apache Kafka, one long job holds up
 *   the delivery of later jobs, because of `share.partition.max.record.locks`.
 * - `RECORDS_DELETED`: only for `onError`. Records of the option `topic` were deleted before they ran.
 * - `TIMED_OUT`, `LOCK_LOST`: the abort reasons of a job's signal, as is `CLOSED`.
 */
export type QueueErrorCode =
  | 'INVALID_ARGUMENT'
  | 'TOO_LARGE'
  | 'CLOSED'
  | 'NOT_ALLOWED'
  | 'UNSUITABLE'
  | 'UNAVAILABLE'
  | 'REFUSED'
  | 'JOB_FAILED'
  | 'JOB_DEAD'
  | 'JOB_CANCELLED'
  | 'JOB_UNKNOWN'
  | 'RESULT_NOT_KEPT'
  | 'HELD_UP'
  | 'RECORDS_DELETED'
  | 'TIMED_OUT'
  | 'LOCK_LOST'

export class QueueError extends Error {
  override readonly name = 'QueueError'
  readonly code: QueueErrorCode
  /** Null if the error does not concern one particular job. */
  readonly jobId: string | null

  constructor(
    code: QueueErrorCode,
    message: string,
    { cause, jobId }: { readonly cause?: unknown; readonly jobId?: string } = {},
  ) {
    super(message, cause === undefined ? {} : { cause })
    this.code = code
    this.jobId = jobId ?? null
  }
}

/** A handler throws this when a retry cannot help. The job becomes a dead letter at once. */
export class FinalError extends Error {
  override readonly name = 'FinalError'
}

/** A handler throws this to set the delay before its next attempt, as for a `Retry-After`. */
export class RetryError extends Error {
  override readonly name = 'RetryError'
  /** Up to a year. If it is not a number, the worker uses its usual backoff. */
  readonly delayMs: number

  constructor(message: string, options: { readonly delayMs: number; readonly cause?: unknown }) {
    const problem = optionsProblem(options, { delayMs: true, cause: true })
    if (problem !== null)
      throw new QueueError(
        'INVALID_ARGUMENT',
        `Cannot make the RetryError '${message}': ${problem}`,
      )
    super(message, options)
    this.delayMs = options.delayMs
  }
}
