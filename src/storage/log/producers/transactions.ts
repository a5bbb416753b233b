/**
 * Tracks open and aborted transactions during a scan of a log's batches, for the log cleaner (like
 * Kafka's CleanedTransactionMetadata) and for read_committed. Does no I/O.
 */
import { isAbortMarker, isControl, isTransactional } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import type { AbortedTxn } from '../segments/txn-index.ts'

/** The transactions that have a data batch, but no commit or abort marker yet. */
export class OpenTransactions {
  /** Producer id -> first offset, in ascending order of the offsets. */
  readonly #firstOffsets: Map<number, number>

  constructor(firstOffsets = new Map<number, number>()) {
    this.#firstOffsets = firstOffsets
  }

  /** Producer id -> first offset, the oldest first. */
  get firstOffsets(): ReadonlyMap<number, number> {
    return this.#firstOffsets
  }

  /** The first offset of the oldest open transaction; Infinity if none is open. */
  get firstOffset(): number {
    return this.#firstOffsets.values().next().value ?? Infinity
  }

  has(producerId: number): boolean {
    return this.#firstOffsets.has(producerId)
  }

  /**
   * Applies the next batch. If it is an abort marker, returns the aborted transaction. Throws
   * RecordsError.
   */
  apply(buffer: Buffer, header: BatchHeader): AbortedTxn | null {
    if (!isTransactional(header)) return null
    const { producerId, baseOffset } = header
    const firstOffset = this.#firstOffsets.get(producerId)
    if (!isControl(header)) {
      if (firstOffset === undefined) this.#firstOffsets.set(producerId, baseOffset)
      return null
    }
    if (firstOffset === undefined) return null
    // Apache Kafka's cleaner leaves empty control batches behind. They do not end a transaction.
    if (header.recordCount === 0) return null
    this.#firstOffsets.delete(producerId)
    if (!isAbortMarker(buffer, header)) return null
    const lastStableOffset = Math.min(this.firstOffset, baseOffset + 1)
    return { producerId, firstOffset, lastOffset: baseOffset, lastStableOffset }
  }
}

/** Tells which batches belong to aborted transactions. */
export class AbortedTransactions {
  /**
   * Producer id -> a flat, ascending list with two offsets for each aborted transaction: its first
   * offset, and that of its marker.
   */
  readonly #bounds = new Map<number, number[]>()

  add({ producerId, firstOffset, lastOffset }: AbortedTxn): void {
    const bounds = this.#bounds.get(producerId) ?? []
    bounds.push(firstOffset, lastOffset)
    this.#bounds.set(producerId, bounds)
  }

  /** True for the data of an aborted transaction. False for its marker. */
  isAbortedBatch(header: BatchHeader): boolean {
    const bounds = isTransactional(header) ? this.#bounds.get(header.producerId) : undefined
    if (bounds === undefined) return false
    let [low, high] = [0, bounds.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((bounds[middle] as number) <= header.baseOffset) low = middle + 1
      else high = middle
    }
    // `low` counts the bounds at or below the batch. An odd count means inside a transaction.
    return low % 2 === 1
  }
}
