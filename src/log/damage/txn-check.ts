/**
 * Verifies a segment's transaction index (`.txnindex`) against the abort markers in the segment.
 */
import type { BatchHeader } from '../../records/index.ts'
import { STALE_PRODUCERS_KEPT } from '../producers/stale-producers.ts'
import type { ProducerExpiryContext } from '../producers/stale-producers.ts'
import type { ProducerEntry } from '../producers/producer-entry.ts'
import { ProducerStateManager } from '../producers/producers.ts'
import type { AbortedTxn } from '../segments/txn-index.ts'

/**
 * Makes every producer count as expired, which keeps the producer state small. That is safe,
 * because only open transactions matter here. `staleProducersMax` limits how many of the expired
 * ("stale") producers stay in memory.
 */
const ALL_PRODUCERS_EXPIRED: ProducerExpiryContext = {
  monotonicMs: 0,
  wallMs: Infinity,
  expirationMs: 0,
  staleProducersMax: STALE_PRODUCERS_KEPT,
}

/**
 * Computes the expected transaction index of a segment, by replaying its batches on the producer
 * state at its start.
 */
export class TxnIndexCheck {
  readonly #producers = new ProducerStateManager()
  readonly #aborted: AbortedTxn[] = []
  /** Earlier batches or markers are unknown, because they were compacted away or are corrupt. */
  readonly #isHistoryIncomplete: boolean

  private constructor(producers: readonly ProducerEntry[], isCompacted: boolean) {
    const stored = producers.map((entry) => ({ entry, lastSeenWallMs: null }))
    this.#producers.load(stored, ALL_PRODUCERS_EXPIRED)
    this.#isHistoryIncomplete = isCompacted || this.#producers.missingRanges.length > 0
    // The producer state lacks the batches in `missingRanges`, which are corrupt or deleted. If one
    // of them is a marker, the state would merge two transactions into one, so discard it.
    if (this.#isHistoryIncomplete) this.#producers.clear()
  }

  /**
   * Returns null if the segment cannot be checked: it is not compacted, and the producer state at
   * its start is unknown.
   */
  static of(
    producers: readonly ProducerEntry[] | null,
    isCompacted: boolean,
  ): TxnIndexCheck | null {
    if (isCompacted) return new TxnIndexCheck([], true)
    return producers === null ? null : new TxnIndexCheck(producers, false)
  }

  /** Applies the next valid batch, which lies in `buffer` at `header.position`. */
  addBatch(header: BatchHeader, buffer: Buffer): void {
    const aborted = this.#producers.replay(header, buffer, ALL_PRODUCERS_EXPIRED)
    if (aborted !== null) this.#aborted.push(aborted)
    // Drop completed transactions at once, so that memory does not grow with the segment.
    this.#producers.onHighWatermark(Infinity)
  }

  /**
   * The entries that the index should hold, given its current `entries`. If earlier batches are
   * unknown, a transaction may have begun before its first known batch. An existing entry is then
   * accepted if it covers the transaction's batches in this segment.
   */
  expectedEntries(entries: readonly AbortedTxn[]): AbortedTxn[] {
    if (!this.#isHistoryIncomplete) return this.#aborted
    const byMarkerOffset = new Map(entries.map((txn) => [txn.lastOffset, txn]))
    for (const txn of this.#aborted) {
      const existing = byMarkerOffset.get(txn.lastOffset)
      if (existing?.producerId === txn.producerId && existing.firstOffset <= txn.firstOffset)
        continue
      // Use 0 as the last stable offset, so that readers continue to later entries: transactions
      // from earlier segments may still be open.
      byMarkerOffset.set(txn.lastOffset, { ...txn, lastStableOffset: 0 })
    }
    return [...byMarkerOffset.values()].sort((a, b) => a.lastOffset - b.lastOffset)
  }

  /**
   * Describes the first wrong entry; null if all are right. Last stable offsets are only hints, and
   * are not compared.
   */
  findMismatch(entries: readonly AbortedTxn[]): string | null {
    const aborted = this.expectedEntries(entries)
    for (let index = 0; index < Math.max(entries.length, aborted.length); index++) {
      const [actual, expected] = [entries[index], aborted[index]]
      const isSame =
        actual?.producerId === expected?.producerId &&
        actual?.firstOffset === expected?.firstOffset &&
        actual?.lastOffset === expected?.lastOffset
      if (!isSame) return `found ${describeTxn(actual)}, the log has ${describeTxn(expected)}`
    }
    return null
  }
}

function describeTxn(txn: AbortedTxn | undefined): string {
  if (txn === undefined) return 'no further aborted transaction'
  return `the transaction of producer ${txn.producerId} from offset ${txn.firstOffset} to ${txn.lastOffset}`
}
