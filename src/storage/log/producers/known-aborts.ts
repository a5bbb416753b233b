/**
 * The in-memory list of a log's aborted transactions, built from the markers that this process has
 * appended or read. Does no I/O: read/aborts.ts reads the markers, and says why no index is used.
 */
import type { AbortedTxn } from '../segments/txn-index.ts'
import { AbortList } from './abort-list.ts'
import { MarkerScan } from './marker-scan.ts'

/** Beyond either, a log keeps only what the present reader has ahead of it. */
const ENTRIES_MAX = 8_192
const SCANS_MAX = 256

export class KnownAborts {
  /** The aborts among the batches that were appended since this object was made. */
  readonly appended: AbortList
  readonly #truncationCount: number
  readonly #swapCount: number
  /** The scans do not overlap, and each points to the next. */
  #firstScan: MarkerScan | null = null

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
    const before = this.#lastScanUpTo(offset)
    if (before === null) return (this.#firstScan = new MarkerScan(offset, this.#firstScan))
    return offset <= before.offsetEnd ? before : (before.next = new MarkerScan(offset, before.next))
  }

  /** Bounds the memory before a read at `offset`, unless another reader is scanning. */
  makeRoom(offset: number): void {
    let [scanCount, entryCount] = [0, 0]
    for (let scan = this.#firstScan; scan !== null; scan = scan.next) {
      if (scan.reading !== null) return
      scanCount += 1
      entryCount += scan.entryCount
    }
    if (scanCount <= SCANS_MAX && entryCount <= ENTRIES_MAX) return
    const kept = this.scanAt(offset)
    kept.next = null
    kept.trimBelow(offset)
    this.#firstScan = kept
  }

  forgetScans(): void {
    this.#firstScan = null
  }

  #lastScanUpTo(offset: number): MarkerScan | null {
    let last = null
    for (let scan = this.#firstScan; scan !== null && scan.offset <= offset; scan = scan.next) {
      last = scan
    }
    return last
  }
}

interface LogWithKnownAborts {
  readonly offsets: { readonly logEnd: number; readonly truncationCount: number }
  readonly compaction: { readonly swapCount: number }
  knownAborts: KnownAborts | null
}
