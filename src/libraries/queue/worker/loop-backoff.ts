/** Backoff and error reporting for a worker's background loops, which retry forever. */
import { sleepUnlessAborted } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import { backoffMs, KafkaError, isRetriable } from '#client'
import { QueueError } from '../errors.ts'
import type { JobFailure, JobRecord } from '../storage/job-record.ts'
import type { JobStore } from '../storage/job-store.ts'
import { asQueueError } from '../wrap-error.ts'

/** What all parts of a worker share. */
export interface WorkerContext {
  readonly store: JobStore
  /** Aborted when the queue closes. */
  readonly stopping: AbortSignal
  /** Never throws. */
  readonly report: (error: QueueError) => void
}

/** The delay after a non-retriable error, such as a missing ACL. */
const NON_RETRIABLE_BACKOFF_MS = 5_000
/** Outages shorter than this, such as an election or a restart, are not reported. */
const SHORT_OUTAGE_MS = 5_000
/**
 * Attempts that each fail by a long timeout look like separate short outages. So more than this
 * many outages in a row are reported too.
 */
const UNREPORTED_OUTAGES_MAX = 5
/** The outage count restarts after this long without a failure. No single attempt takes as long. */
const OUTAGE_RESET_MS = 180_000

/**
 * Not retriable in Kafka, but they only mean that the worker's acquisition locks have expired. So
 * the worker retries at once, and reports nothing.
 */
const LOCK_EXPIRED_ERRORS = new Set<number>([
  errorCodes.INVALID_RECORD_STATE,
  errorCodes.FENCED_STATE_EPOCH,
])

/** Counts the failures of one activity, and reports them if they persist. */
export class RetryTracker {
  readonly #context: WorkerContext
  readonly #action: string
  /**
   * The number of failures in the current outage, which ends after {@link SHORT_OUTAGE_MS} without
   * one.
   */
  #failureCount = 0
  #outageCount = 0
  #outageStartMs = 0
  #lastFailureMs = -Infinity

  /** @param action what is retried; reported errors begin with "Cannot <action>" */
  constructor(context: WorkerContext, action: string) {
    this.#context = context
    this.#action = action
  }

  /** Records a failure, and returns how long to back off before the next attempt. */
  onFailure(error: unknown): number {
    if (error instanceof KafkaError && LOCK_EXPIRED_ERRORS.has(error.errorCode))
      return backoffMs(this.#context.store.client, 0, 0)
    const { store, report } = this.#context
    const nowMs = store.client.nowMs()
    if (nowMs - this.#lastFailureMs > SHORT_OUTAGE_MS) {
      this.#outageCount = nowMs - this.#lastFailureMs > OUTAGE_RESET_MS ? 1 : this.#outageCount + 1
      this.#outageStartMs = nowMs
      this.#failureCount = 0
    }
    this.#failureCount += 1
    this.#lastFailureMs = nowMs
    const isTransient = isRetriable(error)
    const isPersistent =
      nowMs - this.#outageStartMs >= SHORT_OUTAGE_MS || this.#outageCount > UNREPORTED_OUTAGES_MAX
    if (!isTransient || isPersistent) {
      report(asQueueError(error, this.#action, store.layout))
    }
    if (!isTransient) return NON_RETRIABLE_BACKOFF_MS
    return backoffMs(store.client, this.#failureCount - 1, nowMs - this.#outageStartMs)
  }

  /** Forgets the failures so far, because their cause is gone. */
  reset(): void {
    this.#lastFailureMs = -Infinity
  }
}

/** Restarts `run` after each failure, until the queue closes. Never rejects. */
export async function runWithRestarts(
  context: WorkerContext,
  action: string,
  run: () => Promise<void>,
): Promise<void> {
  const { store, stopping } = context
  const retries = new RetryTracker(context, action)
  while (!stopping.aborted) {
    try {
      await run()
    } catch (error) {
      if (stopping.aborted) return
      await sleepUnlessAborted(store.client.io.clock, retries.onFailure(error), stopping)
    }
  }
}

export function reportDeadLetter(
  { store, report }: WorkerContext,
  { id: jobId }: JobRecord,
  { error }: JobFailure,
  cause?: unknown,
): void {
  const message = `Job ${jobId} of queue '${store.layout.name}' is a dead letter: ${error}`
  report(new QueueError('JOB_DEAD', message, { cause, jobId }))
}
