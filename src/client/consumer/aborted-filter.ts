/**
 * Filters out the batches of aborted transactions. The Fetch response gives the producer and first
 * offset of each, and an abort marker in the log ends it
 * (org.apache.kafka.clients.consumer.internals.CompletedFetch).
 */
import { isAbortMarker, isControl, isTransactional, lastOffsetOf } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'

export interface AbortedTransaction {
  readonly producerId: number
  readonly firstOffset: number
}

export class AbortedFilter {
  /** Aborted transactions not reached yet, sorted by first offset. */
  readonly #coming: AbortedTransaction[]
  readonly #aborted = new Set<number>()

  /** @param transactions null if none was aborted, or the fetch was read_uncommitted */
  constructor(transactions: readonly AbortedTransaction[] | null) {
    this.#coming = [...(transactions ?? [])].sort((a, b) => a.firstOffset - b.firstOffset)
  }

  /** Whether the application may see this batch. Must be called for every batch, in order. */
  passes(buffer: Buffer, header: BatchHeader): boolean {
    const last = lastOffsetOf(header)
    while (this.#coming[0] !== undefined && this.#coming[0].firstOffset <= last) {
      this.#aborted.add(this.#coming[0].producerId)
      this.#coming.shift()
    }
    if (isControl(header)) {
      if (isAbortMarker(buffer, header)) this.#aborted.delete(header.producerId)
      return false
    }
    return !(isTransactional(header) && this.#aborted.has(header.producerId))
  }
}
