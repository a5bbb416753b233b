/**
 * Finds the earliest due timer among those that are merged with the inboxes' records in time order
 * (`merge.ts`), across all outboxes. Each run of a transaction uses its own `OrderedTimers`.
 */
import { dueMsOf, isOrderedTimer, timersTable } from '../outbox/format.ts'
import type { Entries } from '../view.ts'

export type ReadRows = (table: string, first: string) => Entries | undefined

export interface OrderedTimer {
  readonly outbox: string
  readonly key: string
  readonly text: string
  readonly dueMs: number
}

/** No timer of the order lies before this key in this outbox. */
interface Bound {
  readonly outbox: string
  key: string
  dueMs: number
}

export class OrderedTimers {
  readonly #read: ReadRows
  readonly #bounds: Bound[]
  /** No timer of the order is due before this time. It spares most records any search. */
  earliestMs: number

  /** @param outboxes of timers with equal times, those of an earlier outbox come first */
  constructor(outboxes: readonly string[], read: ReadRows) {
    this.#read = read
    this.#bounds = outboxes.map((outbox) => ({ outbox, key: '', dueMs: -Infinity }))
    this.earliestMs = outboxes.length === 0 ? Infinity : -Infinity
  }

  /** Call it for each timer that joins the order during the run. */
  onSent(outbox: string, key: string): void {
    const bound = this.#bounds.find((it) => it.outbox === outbox)
    const dueMs = dueMsOf(key)
    if (bound === undefined || (dueMs >= bound.dueMs && key >= bound.key)) return
    bound.key = key
    bound.dueMs = dueMs
    this.earliestMs = Math.min(this.earliestMs, dueMs)
  }

  /** Null unless one is due at `limitMs` or before. It reads no row beyond the first later one. */
  first(limitMs: number): OrderedTimer | null {
    if (limitMs < this.earliestMs) return null
    let first: OrderedTimer | null = null
    this.earliestMs = Infinity
    for (const bound of this.#bounds) {
      const found = bound.dueMs <= limitMs ? this.#search(bound, limitMs) : null
      if (found !== null && (first === null || found.dueMs < first.dueMs)) first = found
      this.earliestMs = Math.min(this.earliestMs, bound.dueMs)
    }
    return first
  }

  #search(bound: Bound, limitMs: number): OrderedTimer | null {
    const { outbox } = bound
    for (const [key, text] of this.#read(timersTable(outbox), bound.key) ?? []) {
      const dueMs = dueMsOf(key)
      if (dueMs <= limitMs && !isOrderedTimer(key)) continue
      bound.key = key
      bound.dueMs = dueMs
      return dueMs <= limitMs ? { outbox, key, text, dueMs } : null
    }
    bound.dueMs = Infinity
    return null
  }
}
