/**
 * The second phase of the two-phase commit. Each step starts only when the one before is committed:
 * the Prepare record, a marker in every partition, the Complete record. A new coordinator that
 * finds a Prepare record sends all markers again.
 */
import type { TopicPartition } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import type { RequestId } from '../runtime/index.ts'
import { without } from './partitions.ts'
import type { Attempt, Reply, TransactionStep } from './state.ts'
import { isPrepared, nextProducer } from './transaction.ts'

/** Pause after the state log has refused a record, or has not committed it in time. */
const RETRY_MS = 500

/** Continues with {@link onPrepared} when the Prepare records of these ids are committed. */
export function awaitDecisions(step: TransactionStep, ids: readonly string[]): void {
  if (ids.length === 0) return
  step.continueWith((next, errorCode) => {
    for (const id of ids) onPrepared(next, id, errorCode)
  })
}

function onPrepared(step: TransactionStep, id: string, errorCode: number): void {
  const txn = step.state.metadataById.get(id)
  // The log has refused the record, so nothing is decided.
  if (txn === undefined || !isPrepared(txn)) return
  // The record is in the log and may still be committed.
  if (errorCode !== 0)
    return step.schedule(`decision ${id}`, RETRY_MS, (next) => awaitDecisions(next, [id]))
  step.state.partitionsAwaitingMarker.set(id, txn.partitions)
  if (txn.partitions.length === 0) scheduleCompletion(step, id, 0)
  else step.emit({ id, txn })
}

/** Completes the transaction once no marker is missing. */
export function onMarked(
  step: TransactionStep,
  id: string,
  partitions: readonly TopicPartition[],
): void {
  const { metadataById, partitionsAwaitingMarker, parked } = step.state
  const txn = metadataById.get(id)
  const before = partitionsAwaitingMarker.get(id)
  if (txn === undefined || before === undefined) return
  const missing = without(before, partitions)
  partitionsAwaitingMarker.set(id, missing)
  if (missing.length > 0) return
  step.store(id, {
    ...txn,
    ...nextProducer(txn),
    state: txn.state === 'PrepareCommit' ? 'CompleteCommit' : 'CompleteAbort',
    partitions: [],
    previousProducerId: txn.nextProducerId === -1 ? txn.previousProducerId : txn.producerId,
    nextProducerId: -1,
  })
  step.continueWith((next, errorCode) => {
    if (errorCode !== 0) scheduleCompletion(next, id, RETRY_MS)
  })
  for (const request of parked.get(id) ?? []) unpark(step, id, request)
}

function scheduleCompletion(step: TransactionStep, id: string, delayMs: number): void {
  step.schedule(`completion ${id}`, delayMs, (next) => onMarked(next, id, []))
}

/**
 * Holds a request until the prepared transaction is complete. Kafka answers CONCURRENT_TRANSACTIONS
 * at once, which costs a busy producer one backoff for each transaction.
 */
export function park(step: TransactionStep, id: string, { request, waitMs }: Attempt): void {
  const { parked } = step.state
  parked.set(id, (parked.get(id) ?? new Set<RequestId<Reply>>()).add(request))
  step.schedule(`parked ${request}`, waitMs, (next) => unpark(next, id, request))
}

/** Answers a parked request. `requests.ts` tries it again if it has time left. */
function unpark(step: TransactionStep, id: string, request: RequestId<Reply>): void {
  const { parked } = step.state
  parked.get(id)?.delete(request)
  if (parked.get(id)?.size === 0) parked.delete(id)
  step.cancel(`parked ${request}`)
  step.answer(request, { errorCode: errorCodes.CONCURRENT_TRANSACTIONS })
}
