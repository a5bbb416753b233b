/**
 * InitProducerId gives the producer a new epoch, which fences all earlier producers of its
 * transactional id. Rules: KIP-98, KIP-360; TransactionCoordinator (`handleInitProducerId`).
 */
import { TV2 } from '#kafka/coordinator-records/transactions'
import type { Producer, Transaction } from '#kafka/coordinator-records/transactions'
import { errorCodes } from '#kafka/protocol'
import { awaitDecisions, park } from './completion.ts'
import { abortAndFence } from './end.ts'
import type { Attempt, TransactionStep } from './state.ts'
import {
  EPOCH_LAST,
  isOneEpochBehind,
  isPrepared,
  isSameProducer,
  nextProducer,
  outcomeOf,
} from './transaction.ts'
import type { TransactionalProducer } from './transaction.ts'

/** Producer id and epoch are -1, unless a running producer asks for a new epoch (KIP-360). */
export interface InitCall extends TransactionalProducer {
  readonly timeoutMs: number
}

export function onInit(step: TransactionStep, call: InitCall, attempt: Attempt): void {
  const { transactionalId: id, timeoutMs } = call
  const { metadataById, bumpedBy } = step.state
  if (timeoutMs <= 0 || timeoutMs > step.config.timeoutMsMax) {
    return step.refuse(attempt, errorCodes.INVALID_TRANSACTION_TIMEOUT)
  }
  const txn = metadataById.get(id)
  if (txn !== undefined && isPrepared(txn)) return park(step, id, attempt)
  const isRunning = call.producerId !== -1
  if (txn !== undefined && isRunning && !isSameProducer(txn, call)) {
    if (!hasMissedNewEpoch(txn, call, bumpedBy.get(id))) {
      return step.refuse(attempt, errorCodes.PRODUCER_FENCED)
    }
    if (txn.state === 'Empty') return step.accept(attempt, { producer: nextProducer(txn) })
  }
  if (isRunning) bumpedBy.set(id, call)
  else bumpedBy.delete(id)
  if (txn?.state !== 'Ongoing') return startEpoch(step, txn, call, attempt)
  abortAndFence(step, id, txn)
  awaitDecisions(step, [id])
  park(step, id, attempt)
}

/** True if the caller's epoch ended by its own InitProducerId, or with its own TV2 transaction. */
function hasMissedNewEpoch(txn: Transaction, caller: Producer, bumpedBy?: Producer): boolean {
  if (bumpedBy !== undefined && isSameProducer(bumpedBy, caller)) return true
  return txn.version >= TV2 && outcomeOf(txn) !== null && isOneEpochBehind(txn, caller)
}

function startEpoch(
  step: TransactionStep,
  txn: Transaction | undefined,
  { transactionalId, timeoutMs }: InitCall,
  attempt: Attempt,
): void {
  const keepsId = txn !== undefined && txn.producerEpoch < EPOCH_LAST
  if (!keepsId && attempt.freshProducerId === -1) return step.askForProducerId(attempt)
  const producer = keepsId
    ? { producerId: txn.producerId, producerEpoch: txn.producerEpoch + 1 }
    : { producerId: attempt.freshProducerId, producerEpoch: 0 }
  step.store(transactionalId, {
    ...producer,
    state: 'Empty',
    partitions: [],
    timeoutMs,
    startMs: -1,
    previousProducerId: -1,
    nextProducerId: -1,
    version: 0,
  })
  step.accept(attempt, { producer })
}
