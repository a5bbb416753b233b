/** Backoff and error reporting for a worker's background loops, which retry forever. */
import { retryDelayMs } from '../../base/index.ts'
import { KafkaError, isRetriable } from '../../client/index.ts'
import { pause } from '../../io/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import type { QueueError } from '../errors.ts'
import { asQueueError } from '../explain.ts'
import type { JobStore } from '../storage/job-store.ts'

/** What all parts of a worker share. */
export interface WorkerContext {
  readonly store: JobStore
  /** Aborted when the queue closes. */
  readonly stopping: AbortSignal
  /** Never throws. */
  readonly report: (error: QueueError) => void
}

const FIRST_PAUSE_MS = 50
const LONGEST_PAUSE_MS = 1_000
/** The delay after a non-retriable error, such as a missing ACL. */
const NON_RETRIABLE_PAUSE_MS = 5_000
/** Outages shorter than this, such as an election or a restart, are not reported. */
const QUIET_MS = 5_000
/**
 * Attempts that each fail by a long timeout look like separate short outages. So more than this
 * many outages in a row are reported too.
 */
const QUIET_OUTAGES = 5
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
  /** The failures of the present outage, which ends after {@link QUIET_MS} without one. */
  #count = 0
  #outageCount = 0
  #outageStartMs = 0
  #failedMs = -Infinity

  /** @param action what is retried; reported errors begin with "Cannot <action>" */
  constructor(context: WorkerContext, action: string) {
    this.#context = context
    this.#action = action
  }

  /** Records a failure, and returns how long to back off before the next attempt. */
  onFailure(error: unknown): number {
    if (error instanceof KafkaError && LOCK_EXPIRED_ERRORS.has(error.errorCode))
      return FIRST_PAUSE_MS
    const { store, report } = this.#context
    const nowMs = store.client.nowMs()
    if (nowMs - this.#failedMs > QUIET_MS) {
      this.#outageCount = nowMs - this.#failedMs > OUTAGE_RESET_MS ? 1 : this.#outageCount + 1
      this.#outageStartMs = nowMs
      this.#count = 0
    }
    this.#count += 1
    this.#failedMs = nowMs
    const isTransient = isRetriable(error)
    const persists = nowMs - this.#outageStartMs >= QUIET_MS || this.#outageCount > QUIET_OUTAGES
    if (!isTransient || persists) {
      report(asQueueError(error, this.#action, store.layout))
    }
    if (!isTransient) return NON_RETRIABLE_PAUSE_MS
    return retryDelayMs(this.#count - 1, LONGEST_PAUSE_MS, FIRST_PAUSE_MS)
  }
}

/** Restarts `run` after each failure, until the queue closes. Never rejects. */
export async function keepRunning(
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
      await pause(store.client.io.clock, retries.onFailure(error), stopping)
    }
  }
}
