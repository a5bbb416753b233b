/**
 * What this process knows about the aborted transactions of a log, from the markers that it has
 * appended or read. Does no I/O: read/aborts.ts reads the markers, and says why no index is used.
 */
import { countWhile } from '../../base/index.ts'
import { offsetEndOf, wholeBatches } from '../../records/index.ts'
import type { AbortedTxn } from '../segments/txn-index.ts'
import type { OffsetRange } from './producers.ts'
import { OpenTransactions } from './transactions.ts'

/** A list drops its oldest aborts in groups of this size, and keeps as many for slower readers. */
const ABORTS_KEPT = 128
/** How many readers at different places in a log can each go on with their own scan. */
const SCANS_MAX = 16

/** The aborted transactions that have a batch at or after {@link offset}, in the order of their markers. */
export class AbortList {
  offset: number
  readonly #aborts: AbortedTxn[] = []

  constructor(offset: number) {
    this.offset = offset
  }

  add(txn: AbortedTxn): void {
    this.#aborts.push(txn)
  }

  /** Those that overlap the offsets from `offset` to `offsetEnd`. */
  overlapping(offset: number, offsetEnd: number): AbortedTxn[] {
    const found: AbortedTxn[] = []
    for (let index = this.#countBelow(offset); index < this.#aborts.length; index++) {
      const txn = this.#aborts[index] as AbortedTxn
      if (txn.firstOffset < offsetEnd) found.push(txn)
      if (txn.lastStableOffset >= offsetEnd) break
    }
    return found
  }

  /** Bounds the memory for the aborts whose markers lie below `offset`. */
  trimBelow(offset: number): void {
    if (this.#aborts.length < 2 * ABORTS_KEPT) return
    const count = this.#countBelow(offset) - ABORTS_KEPT
    if (count < ABORTS_KEPT) return
    this.offset = (this.#aborts.splice(0, count).at(-1) as AbortedTxn).lastOffset + 1
  }

  #countBelow(offset: number): number {
    return countWhile(this.#aborts, ({ lastOffset }) => lastOffset < offset)
  }
}

export interface SkippedRange extends OffsetRange {
  /** The first offset of the transactions that were open at this range; Infinity if none was. */
  readonly firstOpenOffset: number
}

/**
 * A forward pass over stored batches, which readers share and continue. It takes a transaction to
 * begin at the first batch that it meets, which makes no difference to a reader from there on.
 */
export class MarkerScan extends AbortList {
  /** The offset after the last batch that was scanned. */
  offsetEnd: number
  /** The corrupt ranges that the scan has passed over. They may hide markers. */
  readonly skipped: SkippedRange[] = []
  readonly #open = new OpenTransactions()

  constructor(offset: number) {
    super(offset)
    this.offsetEnd = offset
  }

  /** True if the scan has found the marker of each transaction with a batch below `offsetEnd`. */
  hasMarkersFor(offsetEnd: number): boolean {
    return this.#open.firstOffset >= offsetEnd
  }

  /**
   * Goes on with validated batches, which must leave out none after {@link offsetEnd}. Ignores
   * those that another reader has scanned meanwhile.
   */
  addBatches(batches: Buffer): void {
    for (const header of wholeBatches(batches)) {
      if (offsetEndOf(header) <= this.offsetEnd) continue
      // A batch that compaction has emptied has nothing to hide, so nobody waits for its marker.
      const txn = header.recordCount === 0 ? null : this.#open.apply(batches, header)
      if (txn !== null) this.add(txn)
      this.offsetEnd = offsetEndOf(header)
    }
  }

  skip({ offset, offsetEnd }: OffsetRange): void {
    if (offsetEnd <= this.offsetEnd) return
    this.skipped.push({ offset, offsetEnd, firstOpenOffset: this.#open.firstOffset })
    this.offsetEnd = offsetEnd
  }
}

export class KnownAborts {
  /** The aborts among the batches that were appended since this object was made. */
  readonly appended: AbortList
  readonly #truncationCount: number
  readonly #swapCount: number
  /** The least recently used comes first. */
  #scans: MarkerScan[] = []

  private constructor({ offsets, compaction }: LogWithKnownAborts) {
    this.appended = new AbortList(offsets.logEnd)
    this.#truncationCount = offsets.truncationCount
    this.#swapCount = compaction.swapCount
  }

  /**
   * Begins anew after a truncation or a compaction. Both remove markers, and a client that is told
   * of an abort without its marker would hide that producer's later records.
   */
  static of(log: LogWithKnownAborts): KnownAborts {
    const known = log.knownAborts
    const isCurrent =
      known !== null &&
      known.#truncationCount === log.offsets.truncationCount &&
      known.#swapCount === log.compaction.swapCount
    return isCurrent ? known : (log.knownAborts = new KnownAborts(log))
  }

  /** Call it for each transactional batch, before the log end moves past it. */
  onAppend(aborted: AbortedTxn | null): void {
    if (aborted === null) return
    this.appended.add(aborted)
    this.appended.trimBelow(Infinity)
  }

  /** A scan that has reached `offset`, or else a new one that begins there. */
  scanAt(offset: number): MarkerScan {
    const scan =
      this.#scans.findLast((one) => one.offset <= offset && offset <= one.offsetEnd) ??
      new MarkerScan(offset)
    if (scan !== this.#scans.at(-1))
      this.#scans = [...this.#scans.filter((other) => other !== scan), scan].slice(-SCANS_MAX)
    return scan
  }

  forget(scan: MarkerScan): void {
    this.#scans = this.#scans.filter((other) => other !== scan)
  }
}

interface LogWithKnownAborts {
  readonly offsets: { readonly logEnd: number; readonly truncationCount: number }
  readonly compaction: { readonly swapCount: number }
  knownAborts: KnownAborts | null
}
