import type { Clock, Timer } from '#foundation/io'
import type { TransactionHold } from './hold.ts'

/** Long enough for a producer that reads its last transaction before it begins the next. */
const DELAY_MS = 5

/**
 * Delays the reports that a transaction's markers are written, until a request asks about that id,
 * or for a few milliseconds. The last report leads to the Complete record, for which nobody waits.
 * If that record began a flush at once, the producer's next transaction would wait for that flush
 * and then for its own. With the delay, both share one flush.
 */
export class MarkerReports {
  readonly #clock: Clock
  readonly #hold: TransactionHold
  /** By transactional id. */
  readonly #waiting = new Map<string, { timer: Timer; reports: Array<() => void> }>()

  constructor(clock: Clock, hold: TransactionHold) {
    this.#clock = clock
    this.#hold = hold
  }

  add(id: string, report: () => void): void {
    const waiting = this.#waiting.get(id)
    if (waiting !== undefined) return void waiting.reports.push(report)
    const timer = this.#clock.after(DELAY_MS, () => this.deliver(id))
    this.#waiting.set(id, { timer, reports: [report] })
  }

  /** Calls the reports of this id now, or when the running hold ends. */
  deliver(id: string): void {
    const waiting = this.#waiting.get(id)
    if (waiting === undefined) return
    this.#waiting.delete(id)
    waiting.timer.cancel()
    const { ended } = this.#hold
    for (const report of waiting.reports) {
      if (ended === null) report()
      else void ended.then(report)
    }
  }

  deliverAll(): void {
    for (const id of this.#waiting.keys()) this.deliver(id)
  }
}
