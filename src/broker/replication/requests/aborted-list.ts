/**
 * Orders the aborted transactions of a fetch response so that every client filters correctly.
 * Apache Kafka lists them in the order of their abort markers, which two clients mishandle:
 *
 * - kafkajs consumes at most one entry per record, from the front of the list. So the entries must
 *   be in the order in which their transactions first appear in the response.
 * - `@platformatic/kafka` 2.11 crashes on an abort marker that has no entry. So the marker of a
 *   transaction without data batches gets an entry whose first offset is the marker's own.
 */
import {
  hasTransactionalBatch,
  isAbortMarker,
  isTransactional,
  lastOffsetOf,
  wholeBatches,
} from '#kafka/records'
import type { AbortedTransaction } from '#storage/log'

/** @param aborted the transactions that overlap `records`, in the order of their markers */
export function orderAbortedTransactions(
  aborted: readonly AbortedTransaction[],
  records: Buffer,
): readonly AbortedTransaction[] {
  if (!hasTransactionalBatch(records)) return aborted
  const remainingByProducer = Map.groupBy(aborted, ({ producerId }) => producerId)
  /** Producers whose aborted transaction has appeared and has not ended yet. */
  const inAbortedTransaction = new Set<number>()
  const ordered: AbortedTransaction[] = []
  for (const header of wholeBatches(records)) {
    if (!isTransactional(header) || header.recordCount === 0) continue
    const { producerId } = header
    const queue = remainingByProducer.get(producerId) ?? []
    while (queue[0] !== undefined && queue[0].firstOffset <= lastOffsetOf(header)) {
      ordered.push(queue[0])
      queue.shift()
      inAbortedTransaction.add(producerId)
    }
    if (isAbortMarker(records, header) && !inAbortedTransaction.delete(producerId)) {
      ordered.push({ producerId, firstOffset: header.baseOffset })
    }
  }
  return ordered.concat([...remainingByProducer.values()].flat())
}
