/**
 * The transitions between the states of a transactional id.
 *
 *     Empty ──add──> Ongoing ──end──> PrepareCommit ──markers written──> CompleteCommit
 *                       └─end, time-out, fencing─> PrepareAbort ──markers written──> CompleteAbort
 *
 * From both Complete states, an add leads to Ongoing and InitProducerId leads to Empty.
 */
import { assert, INT16_MAX } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import type {
  Producer,
  Transaction,
  TransactionState,
} from '#kafka/coordinator-records/transactions'

/** The highest epoch that a producer gets. The one above it is reserved for markers. */
export const EPOCH_LAST = INT16_MAX - 1

export interface TransactionalProducer extends Producer {
  readonly transactionalId: string
}

/**
 * The states that may come before each state; `None` is an id without a record. Empty and the
 * Complete states may be stored again, and a TV2 producer may abort without a transaction.
 */
const MAY_FOLLOW: Readonly<Record<TransactionState, ReadonlyArray<TransactionState | 'None'>>> = {
  Empty: ['None', 'Empty', 'CompleteCommit', 'CompleteAbort'],
  Ongoing: ['Empty', 'Ongoing', 'CompleteCommit', 'CompleteAbort'],
  PrepareCommit: ['Ongoing'],
  PrepareAbort: ['Ongoing', 'Empty', 'CompleteCommit', 'CompleteAbort'],
  CompleteCommit: ['PrepareCommit', 'CompleteCommit'],
  CompleteAbort: ['PrepareAbort', 'CompleteAbort'],
}

/**
 * Checks a record that this coordinator is about to write. It judges only the step from `before`,
 * because another coordinator may have written anything there.
 *
 * @param partitionsAwaitingMarker if `before` is prepared and committed, the partitions that lack their marker
 */
export function assertSuccessor(
  id: string,
  before: Transaction | undefined,
  after: Omit<Transaction, 'updateMs'>,
  partitionsAwaitingMarker: readonly TopicPartition[] | undefined,
): void {
  const from = before?.state ?? 'None'
  const cannot = `Cannot take transaction '${id}' from ${from} to ${after.state}`
  assert(MAY_FOLLOW[after.state].includes(from), cannot)
  if (before === undefined) return
  if (isPrepared(before)) {
    assert(partitionsAwaitingMarker?.length === 0, `${cannot}: markers are missing`)
    assert(
      isSameProducer(after, nextProducer(before)),
      `${cannot}: its producer was told otherwise`,
    )
    return
  }
  const keepsPartitions = from !== 'Ongoing' || after.partitions.length >= before.partitions.length
  assert(keepsPartitions, `${cannot}: a partition would get no marker`)
  const rise = after.producerEpoch - before.producerEpoch
  const mayRise = after.state !== 'Ongoing'
  const goesOn = after.producerId === before.producerId && (rise === 0 || (rise === 1 && mayRise))
  const startsAnew =
    after.state === 'Empty' && after.producerEpoch === 0 && before.producerEpoch >= EPOCH_LAST
  assert(goesOn || startsAnew, `${cannot}: its producer epoch would jump`)
}

/** True if the outcome is decided, but some markers may still be missing. */
export function isPrepared({ state }: Transaction): boolean {
  return state === 'PrepareCommit' || state === 'PrepareAbort'
}

/** Null in the states Empty and Ongoing. */
export function outcomeOf({ state }: Transaction): 'commit' | 'abort' | null {
  if (state === 'PrepareCommit' || state === 'CompleteCommit') return 'commit'
  return state === 'PrepareAbort' || state === 'CompleteAbort' ? 'abort' : null
}

export function isSameProducer(a: Producer, b: Producer): boolean {
  return a.producerId === b.producerId && a.producerEpoch === b.producerEpoch
}

/** True if `producer` has the epoch just before the current one, also across a change of id. */
export function isOneEpochBehind(txn: Transaction, producer: Producer): boolean {
  const { producerId, producerEpoch } = producer
  if (producerId === txn.producerId) return producerEpoch === txn.producerEpoch - 1
  const hadLastEpoch = producerId === txn.previousProducerId && producerEpoch === EPOCH_LAST
  return hadLastEpoch && txn.producerEpoch === 0
}

/** The id and epoch that the producer uses after this transaction. */
export function nextProducer({ producerId, producerEpoch, nextProducerId }: Transaction): Producer {
  return nextProducerId === -1
    ? { producerId, producerEpoch }
    : { producerId: nextProducerId, producerEpoch: 0 }
}
