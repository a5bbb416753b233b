/** How the parts of a worker go on after failures, for as long as those last. */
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
/** After an error that only a person can end, such as a missing right. */
const REFUSED_PAUSE_MS = 5_000
/** An election or a restart makes attempts fail for less than this, which is worth no report. */
const QUIET_MS = 5_000
/** An attempt that waits for a timeout looks like an outage of its own. So many in a row are reported. */
const QUIET_OUTAGES = 5
/** Longer than any one attempt takes to fail. */
const FORGETTING_MS = 180_000

/** Kafka calls these final, as they are for one request. They say that a worker's locks have ended. */
const OUTDATED = new Set<number>([errorCodes.INVALID_RECORD_STATE, errorCodes.FENCED_STATE_EPOCH])

/** Counts the failures of one activity, and reports them if they persist. */
export class Retries {
  readonly #context: WorkerContext
  readonly #action: string
  /** The failures of the present outage, which ends after {@link QUIET_MS} without one. */
  #count = 0
  #outageCount = 0
  #outageStartMs = 0
  #failedMs = -Infinity

  /** @param action follows "Cannot" in the reports */
  constructor(context: WorkerContext, action: string) {
    this.#context = context
    this.#action = action
  }

  /** Notes a failure, and returns how long to wait before the next attempt. */
  pauseMsAfter(error: unknown): number {
    if (error instanceof KafkaError && OUTDATED.has(error.errorCode)) return FIRST_PAUSE_MS
    const { store, report } = this.#context
    const nowMs = store.client.nowMs()
    if (nowMs - this.#failedMs > QUIET_MS) {
      this.#outageCount = nowMs - this.#failedMs > FORGETTING_MS ? 1 : this.#outageCount + 1
      this.#outageStartMs = nowMs
      this.#count = 0
    }
    this.#count += 1
    this.#failedMs = nowMs
    const isPassing = isRetriable(error)
    const persists = nowMs - this.#outageStartMs >= QUIET_MS || this.#outageCount > QUIET_OUTAGES
    if (!isPassing || persists) {
      report(asQueueError(error, this.#action, store.layout))
    }
    if (!isPassing) return REFUSED_PAUSE_MS
    return retryDelayMs(this.#count - 1, LONGEST_PAUSE_MS, FIRST_PAUSE_MS)
  }
}

/** Starts `run` anew after each failure, until the queue closes. Never rejects. */
export async function keepRunning(
  context: WorkerContext,
  action: string,
  run: () => Promise<void>,
): Promise<void> {
  const { store, stopping } = context
  const retries = new Retries(context, action)
  while (!stopping.aborted) {
    try {
      await run()
    } catch (error) {
      if (stopping.aborted) return
      await pause(store.client.io.clock, retries.pauseMsAfter(error), stopping)
    }
  }
}
