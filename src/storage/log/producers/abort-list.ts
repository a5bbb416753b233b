import { countWhile } from '#foundation/base'
import type { AbortedTxn } from '../segments/txn-index.ts'

/** A list drops its oldest aborts in groups of this size, and keeps as many for slower readers. */
const ABORTS_KEPT = 128

/** The aborted transactions that have a batch at or after {@link offset}, in the order of their markers. */
export class AbortList {
  offset: number
  protected aborts: AbortedTxn[] = []

  constructor(offset: number) {
    this.offset = offset
  }

  add(txn: AbortedTxn): void {
    this.aborts.push(txn)
  }

  /** Those that overlap the offsets from `offset` to `offsetEnd`. */
  overlapping(offset: number, offsetEnd: number): AbortedTxn[] {
    const found: AbortedTxn[] = []
    for (let index = this.#countBelow(offset); index < this.aborts.length; index++) {
      const txn = this.aborts[index] as AbortedTxn
      if (txn.firstOffset < offsetEnd) found.push(txn)
      if (txn.lastStableOffset >= offsetEnd) break
    }
    return found
  }

  /** Bounds the memory for the aborts whose markers lie below `offset`. */
  trimBelow(offset: number): void {
    if (this.aborts.length < 2 * ABORTS_KEPT) return
    const count = this.#countBelow(offset) - ABORTS_KEPT
    if (count < ABORTS_KEPT) return
    this.offset = (this.aborts.splice(0, count).at(-1) as AbortedTxn).lastOffset + 1
  }

  #countBelow(offset: number): number {
    return countWhile(this.aborts, ({ lastOffset }) => lastOffset < offset)
  }
}
