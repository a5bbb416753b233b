/**
 * Saves one round trip per job for a worker with a concurrency of 1. While there is a backlog, the
 * worker fetches the next job before it records the end of the previous job, so that the end and
 * the next start share one commit to the shared state. With a higher concurrency, several jobs
 * share each commit anyway.
 */
import { within } from '#foundation/io'
import type { Clock } from '#foundation/io'
import type { AdmissionGate } from '../state/gate.ts'
import type { Verdict } from '../state/machine.ts'
import { rowOfJob } from '../state/rows.ts'
import type { SharedState } from '../state/shared-state.ts'
import type { DeliveredJob } from './finished-jobs.ts'
import type { Delivery } from './leader-session.ts'
import type { ConcurrencySlots } from './slots.ts'

/** A job's end waits no longer for the fetch of the next job. */
const HANDOVER_MS_MAX = 500

interface HandoverOptions {
  readonly clock: Clock
  readonly concurrency: number
  readonly slots: ConcurrencySlots
  readonly gate: AdmissionGate
  readonly shared: SharedState
}

interface PendingEnd {
  readonly jobId: string
  /** Whoever awaits this commits after the end. */
  readonly due: Promise<unknown>
  readonly recorded: Promise<unknown>
}

export class Handover {
  readonly #options: HandoverOptions
  readonly #handedOver = new WeakSet<Delivery>()
  /** Set until the end is recorded. No job starts meanwhile, because it could crash the process. */
  #pendingEnd: PendingEnd | null = null

  constructor(options: HandoverOptions) {
    this.#options = options
  }

  /** True if the delivery has released its slot before its end was recorded. */
  hasReleasedSlot(delivery: Delivery): boolean {
    return this.#handedOver.has(delivery)
  }

  /** Calls `record` for a job that is done: at once, or when the next job has been fetched. */
  end({ job, delivery }: DeliveredJob, record: () => Promise<unknown>): Promise<unknown> {
    const { concurrency, clock, slots, shared } = this.#options
    const state = shared.current
    const handsOver =
      concurrency === 1 &&
      this.#pendingEnd === null &&
      !delivery.isLockLost &&
      state !== null &&
      // Only its row keeps the job from running again, if the next one crashes before the ACCEPT.
      rowOfJob(state, job) !== null &&
      state.rows.count((it) => it.status === 'waiting' && it.place === 'waiting') > 0
    if (!handsOver) return record()
    this.#handedOver.add(delivery)
    const due = within(clock, HANDOVER_MS_MAX, slots.handOver())
    const recorded = due.then(record)
    this.#pendingEnd = { jobId: job.id, due, recorded }
    return recorded.finally(() => (this.#pendingEnd = null))
  }

  /** Like {@link AdmissionGate.admit}, but gives no verdict before a pending end is recorded. */
  admit(task: DeliveredJob): Verdict | Promise<Verdict> {
    if (this.#pendingEnd !== null) return this.#admitAfter(this.#pendingEnd, task)
    return this.#options.gate.admit(task.job, task.delivery)
  }

  async #admitAfter(end: PendingEnd, { job, delivery }: DeliveredJob): Promise<Verdict> {
    // The verdict on a job without a row soon expires, and that on a second copy depends on the end.
    await (job.claim === null || job.id === end.jobId ? end.recorded : end.due)
    const verdict = await this.#options.gate.admit(job, delivery)
    await end.recorded
    return verdict
  }
}
