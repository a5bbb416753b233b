/**
 * Verifies a segment's transaction index (`.txnindex`) against the abort markers in the segment.
 */
import type { BatchHeader } from '#kafka/records'
import type { ProducerEntry } from '../producers/producer-entry.ts'
import {
  abortsTransaction,
  affectsTransactions,
  ProducerStateManager,
} from '../producers/producers.ts'
import { STALE_PRODUCERS_KEPT } from '../producers/stale-producers.ts'
import type { ProducerExpiryContext } from '../producers/stale-producers.ts'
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
  /** The producer of each abort marker, by its offset. Needed only if the history is incomplete. */
  readonly #abortMarkers = new Map<number, number>()
  /** A transaction may have begun earlier than the batches and snapshots show. */
  readonly #isHistoryIncomplete: boolean

  /**
   * @param snapshot the producers with open transactions at the segment's start. Null if there is
   *   no snapshot there, or if compaction may have removed their batches and markers.
   * @param previous the check of the previous segment, if that has seen all its batches
   */
  constructor(snapshot: readonly ProducerEntry[] | null, previous: TxnIndexCheck | null) {
    this.#load(snapshot ?? [])
    // A snapshot lacks the batches in `missingRanges`, which were corrupt or deleted. If one of them
    // is a marker, its state would merge two transactions into one.
    this.#isHistoryIncomplete = snapshot === null || this.#producers.missingRanges.length > 0
    if (!this.#isHistoryIncomplete) return
    this.#load(
      previous === null ? [] : [...previous.#producers.entries()].filter(affectsTransactions),
    )
  }

  #load(producers: readonly ProducerEntry[]): void {
    const stored = producers.map((entry) => ({ entry, lastSeenWallMs: null }))
    this.#producers.load(stored, ALL_PRODUCERS_EXPIRED)
  }

  /** Applies the next valid batch, which lies in `buffer` at `header.position`. */
  addBatch(header: BatchHeader, buffer: Buffer): void {
    const aborted = this.#producers.replay(header, buffer, ALL_PRODUCERS_EXPIRED)
    if (aborted !== null) this.#aborted.push(aborted)
    if (this.#isHistoryIncomplete && abortsTransaction(header, buffer))
      this.#abortMarkers.set(header.baseOffset, header.producerId)
    // Drop completed transactions at once, so that memory does not grow with the segment.
    this.#producers.onHighWatermark(Infinity)
  }

  /**
   * The entries that the index should hold, given its current `entries`. If earlier batches are
   * unknown, a transaction may have begun before its first known batch. An existing entry is then
   * accepted if it has its marker, and covers the transaction's known batches.
   */
  expectedEntries(entries: readonly AbortedTxn[]): AbortedTxn[] {
    if (!this.#isHistoryIncomplete) return this.#aborted
    const byMarkerOffset = new Map(
      entries
        .filter(({ lastOffset, producerId }) => this.#abortMarkers.get(lastOffset) === producerId)
        .map((txn) => [txn.lastOffset, txn]),
    )
    for (const txn of this.#aborted) {
      const existing = byMarkerOffset.get(txn.lastOffset)
      if (existing !== undefined && existing.firstOffset <= txn.firstOffset) continue
      // Use 0 as the last stable offset, so that readers continue to later entries: transactions
      // from earlier segments may still be open.
      byMarkerOffset.set(txn.lastOffset, { ...txn, lastStableOffset: 0 })
    }
    return [...byMarkerOffset.values()].sort((a, b) => a.lastOffset - b.lastOffset)
  }

  /**
   * Describes the first wrong entry; null if all are right. Last stable offsets are only hints, and
   * are not compared.
   *
   * @param flushedEnd the entries for markers from here on may be missing or torn
   */
  findMismatch(entries: readonly AbortedTxn[], flushedEnd = Infinity): string | null {
    const aborted = this.expectedEntries(entries).filter(
      ({ lastOffset }) => lastOffset < flushedEnd,
    )
    const count = Math.max(aborted.length, flushedEnd === Infinity ? entries.length : 0)
    for (let index = 0; index < count; index++) {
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
