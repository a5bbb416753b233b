/**
 * Limits how often a lasting fault is reported to `onError`. Without the limit, each of a worker's
 * loops would report the fault at every retry.
 */
import type { Clock } from '#foundation/io'
import { KafkaError } from '#client'
import type { QueueError } from './errors.ts'

const REPEAT_MS = 60_000
/** The loops retry more often than this, so an outage that none has met for so long is over. */
const OUTAGE_GAP_MS = 5_000

type Report = (error: QueueError) => void

/**
 * Passes on every error of a job, and any other fault once a minute. A new outage does not wait for
 * that minute, because the program may have taken the last one to be over.
 */
export class RepeatedErrors {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #report: Report
  /** When each fault was last reported, when it was last met, and how many jobs had started at that report. The oldest report comes first. */
  readonly #faults = new Map<
    string,
    { readonly reportedMs: number; metMs: number; jobCount: number }
  >()
  #jobCount = 0

  constructor(clock: Pick<Clock, 'monotonicMs'>, report: Report) {
    this.#clock = clock
    this.#report = report
  }

  /** Call it when a job starts, which tells the program that the cluster is back. */
  noteJob(): void {
    this.#jobCount += 1
  }

  readonly report: Report = (error) => {
    if (error.jobId !== null) return this.#report(error)
    const nowMs = this.#clock.monotonicMs()
    for (const [fault, { reportedMs }] of this.#faults) {
      if (nowMs - reportedMs < REPEAT_MS) break
      this.#faults.delete(fault)
    }
    const fault = faultOf(error)
    const known = this.#faults.get(fault)
    if (known !== undefined) {
      // If only some partitions are away, jobs start all the time. So even then reports keep a gap.
      const sinceMs = this.#jobCount > known.jobCount ? known.reportedMs : known.metMs
      known.metMs = nowMs
      if (error.code !== 'UNAVAILABLE' || nowMs - sinceMs <= OUTAGE_GAP_MS) return
      this.#faults.delete(fault)
    }
    this.#faults.set(fault, { reportedMs: nowMs, metMs: nowMs, jobCount: this.#jobCount })
    this.#report(error)
  }
}

/** An outage is one fault, whichever request it fails. A notice, as of a wiped cluster, has no cause. */
function faultOf({ code, message, cause }: QueueError): string {
  if (code !== 'UNAVAILABLE' || cause === undefined) return message
  return cause instanceof KafkaError ? cause.code : code
}
