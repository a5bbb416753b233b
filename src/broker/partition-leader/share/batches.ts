/** Describes the batches that a read has returned, from their headers alone. */
import {
  isAbortMarker,
  isControl,
  isTransactional,
  offsetEndOf,
  wholeBatches,
} from '#kafka/records'
import type { FetchOutcome } from '#broker/replication'
import type { OffsetRange } from './runs.ts'

export interface LogBatch extends OffsetRange {
  readonly position: number
  readonly sizeBytes: number
  /** False for a marker, a batch that compaction has emptied, and one that was aborted. */
  readonly isDeliverable: boolean
}

/** A read without `read_committed` lists no aborted transactions, so their batches are deliverable. */
export function batchesOf({
  records,
  abortedTransactions,
}: Pick<FetchOutcome, 'records' | 'abortedTransactions'>): LogBatch[] {
  const coming = (abortedTransactions ?? []).toSorted((a, b) => b.firstOffset - a.firstOffset)
  const aborting = new Set<number>()
  const batches: LogBatch[] = []
  for (const header of wholeBatches(records)) {
    const { baseOffset: first, position, sizeBytes, producerId } = header
    const end = offsetEndOf(header)
    for (let next = coming.at(-1); next && next.firstOffset < end; next = coming.at(-1)) {
      aborting.add(next.producerId)
      coming.pop()
    }
    const isAborted = isTransactional(header) && aborting.has(producerId)
    if (isAborted && isAbortMarker(records, header)) aborting.delete(producerId)
    const isDeliverable = !isAborted && !isControl(header) && header.recordCount > 0
    batches.push({ first, end, position, sizeBytes, isDeliverable })
  }
  return batches
}
