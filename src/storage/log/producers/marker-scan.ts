/**
 * The state of a scan that finds out how the transactions in a range of stored batches have ended.
 * Does no I/O.
 */
import {
  isAbortMarker,
  isControl,
  isTransactional,
  offsetEndOf,
  wholeBatches,
} from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import { AbortList } from './abort-list.ts'
import type { OffsetRange } from './producers.ts'
import { OpenTransactions } from './transactions.ts'

interface SkippedRange extends OffsetRange {
  /** The first offset of the transactions that were open at this range; Infinity if none was. */
  readonly firstOpenOffset: number
}

interface Marker {
  readonly offset: number
  readonly isAbort: boolean
}

/**
 * A forward pass, which readers share and continue. It takes a transaction to begin at the first
 * batch that it meets, which makes no difference to a reader from there on. When it reaches the
 * next scan, it takes over what that has learned, so no batch is scanned twice.
 */
export class MarkerScan extends AbortList {
  /** The offset after the last batch that was scanned. */
  offsetEnd: number
  /** The scan that begins further on in the log. */
  next: MarkerScan | null
  /** The read in flight that continues this scan. */
  reading: Promise<unknown> | null = null
  /** The corrupt ranges that the scan has passed over. They may hide markers. */
  readonly skipped: SkippedRange[] = []
  #open = new OpenTransactions()
  /** By producer id. Each ends what was open before this scan. Null once the scan is trimmed. */
  #firstMarkers: Map<number, Marker> | null = new Map()

  constructor(offset: number, next: MarkerScan | null) {
    super(offset)
    this.offsetEnd = offset
    this.next = next
  }

  /** How many aborts and markers it keeps in memory. */
  get entryCount(): number {
    return this.aborts.length + (this.#firstMarkers?.size ?? 0)
  }

  /** True if the scan has found the marker of each transaction with a batch below `offsetEnd`. */
  hasMarkersFor(offsetEnd: number): boolean {
    return this.#open.firstOffset >= offsetEnd
  }

  /**
   * Goes on with validated batches, which must leave out none after {@link offsetEnd}. Ignores
   * those that have been scanned.
   */
  addBatches(batches: Buffer): void {
    for (const header of wholeBatches(batches)) {
      const offsetEnd = offsetEndOf(header)
      this.#joinScansBelow(offsetEnd)
      if (offsetEnd <= this.offsetEnd) continue
      // A batch that compaction has emptied has nothing to hide, so nobody waits for its marker.
      if (header.recordCount > 0) this.#apply(batches, header)
      this.offsetEnd = offsetEnd
    }
    this.#joinScansBelow(this.offsetEnd + 1)
  }

  skip({ offset, offsetEnd }: OffsetRange): void {
    if (offsetEnd <= this.offsetEnd) return
    // They have read what is corrupt now.
    while (this.next !== null && this.next.offset < offsetEnd) this.next = this.next.next
    this.skipped.push({ offset, offsetEnd, firstOpenOffset: this.#open.firstOffset })
    this.offsetEnd = offsetEnd
  }

  override trimBelow(offset: number): void {
    super.trimBelow(offset)
    this.#firstMarkers = null
  }

  #apply(batches: Buffer, header: BatchHeader): void {
    const { producerId, baseOffset: offset } = header
    const aborted = this.#open.apply(batches, header)
    if (aborted !== null) this.add(aborted)
    if (isControl(header) && isTransactional(header) && !this.#firstMarkers?.has(producerId)) {
      this.#firstMarkers?.set(producerId, { offset, isAbort: isAbortMarker(batches, header) })
    }
  }

  #joinScansBelow(offsetEnd: number): void {
    for (let next = this.next; next !== null && next.offset < offsetEnd; next = this.next) {
      this.next = next.next
      // A trimmed scan cannot tell how the open transactions end, so its batches are read again.
      if (next.#firstMarkers !== null) this.#join(next, next.#firstMarkers)
    }
  }

  /** Afterwards this scan is as if it had read the batches of `next` itself. */
  #join(next: MarkerScan, markers: ReadonlyMap<number, Marker>): void {
    const open = [...this.#open.firstOffsets]
    const endOf = (producerId: number): number => markers.get(producerId)?.offset ?? Infinity
    for (const range of next.skipped) {
      const [, first = Infinity] = open.find(([id]) => endOf(id) > range.offset) ?? []
      this.skipped.push({ ...range, firstOpenOffset: Math.min(first, range.firstOpenOffset) })
    }

    const byMarker = new Map(next.aborts.map((txn) => [txn.lastOffset, txn]))
    const stillOpen = new Map<number, number>()
    for (const [producerId, firstOffset] of open) {
      const marker = markers.get(producerId)
      if (marker === undefined) stillOpen.set(producerId, firstOffset)
      else if (marker.isAbort) {
        const lastOffset = marker.offset
        byMarker.set(lastOffset, { producerId, firstOffset, lastOffset, lastStableOffset: -1 })
      }
    }
    for (const [producerId, firstOffset] of next.#open.firstOffsets) {
      if (!stillOpen.has(producerId)) stillOpen.set(producerId, firstOffset)
    }
    this.#open = new OpenTransactions(stillOpen)

    // A search ends at an abort's last stable offset, so no later abort may begin below that.
    let laterOffset = this.#open.firstOffset
    const newestFirst = [...byMarker.values()]
      .sort((a, b) => b.lastOffset - a.lastOffset)
      .map((txn) => {
        const lastStableOffset = Math.min(laterOffset, txn.lastOffset + 1)
        laterOffset = Math.min(laterOffset, txn.firstOffset)
        return { ...txn, lastStableOffset }
      })
    this.aborts = this.aborts.concat(newestFirst.toReversed())

    for (const [producerId, marker] of markers) {
      if (!this.#firstMarkers?.has(producerId)) this.#firstMarkers?.set(producerId, marker)
    }
    this.offsetEnd = next.offsetEnd
  }
}
