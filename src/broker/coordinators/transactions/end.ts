/**
 * The first phase of the two-phase commit: a Prepare record decides the outcome. `completion.ts`
 * does the rest. Rules: KIP-98, KIP-890; TransactionCoordinator (`endTransaction`).
 */
import { TV2 } from '#kafka/coordinator-records/transactions'
import type { Transaction } from '#kafka/coordinator-records/transactions'
import { errorCodes } from '#kafka/protocol'
import { awaitDecisions, park } from './completion.ts'
import { checkProducer } from './state.ts'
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

export interface EndCall extends TransactionalProducer {
  readonly isCommit: boolean
  /** True for TV2. */
  readonly bumpsEpoch: boolean
}

export function onEnd(step: TransactionStep, call: EndCall, attempt: Attempt): void {
  const txn = step.state.metadataById.get(call.transactionalId)
  if (txn === undefined) return step.refuse(attempt, errorCodes.INVALID_PRODUCER_ID_MAPPING)
  if (isAlreadyDecided(txn, call)) return repeatOutcome(step, txn, call, attempt)
  if (isPrepared(txn)) return park(step, call.transactionalId, attempt)
  const errorCode = checkProducer(txn, call)
  if (errorCode !== 0) return step.refuse(attempt, errorCode)
  // A TV2 producer cannot know whether a failed Produce has started a transaction, so it may always
  // abort. The new epoch then fences that Produce.
  const mayEnd = txn.state === 'Ongoing' || (call.bumpsEpoch && !call.isCommit)
  if (mayEnd) return prepare(step, txn, call, attempt)
  // This error is fatal, and wrong if a newer coordinator has started the transaction. Storing the
  // same state again proves that this node still leads.
  step.store(call.transactionalId, txn)
  step.refuse(attempt, errorCodes.INVALID_TXN_STATE)
}

function isAlreadyDecided(txn: Transaction, call: EndCall): boolean {
  if (outcomeOf(txn) === null) return false
  return call.bumpsEpoch ? isOneEpochBehind(txn, call) : isSameProducer(txn, call)
}

/** Answers a retry, or a TV2 producer whose transaction the coordinator has aborted. */
function repeatOutcome(
  step: TransactionStep,
  txn: Transaction,
  call: EndCall,
  attempt: Attempt,
): void {
  const producer = nextProducer(txn)
  if (producer.producerEpoch > EPOCH_LAST) return step.refuse(attempt, errorCodes.PRODUCER_FENCED)
  if (call.isCommit === (outcomeOf(txn) === 'commit')) return step.accept(attempt, { producer })
  // Kafka Streams recovers from PRODUCER_FENCED, but dies of INVALID_TXN_STATE (KAFKA-20785).
  const isTooLate = call.bumpsEpoch && call.isCommit
  step.refuse(attempt, isTooLate ? errorCodes.PRODUCER_FENCED : errorCodes.INVALID_TXN_STATE)
}

function prepare(step: TransactionStep, txn: Transaction, call: EndCall, attempt: Attempt): void {
  const needsNewId = call.bumpsEpoch && txn.producerEpoch === EPOCH_LAST
  if (needsNewId && attempt.freshProducerId === -1) return step.askForProducerId(attempt)
  const prepared: Transaction = {
    ...txn,
    state: call.isCommit ? 'PrepareCommit' : 'PrepareAbort',
    producerEpoch: txn.producerEpoch + (call.bumpsEpoch ? 1 : 0),
    nextProducerId: needsNewId ? attempt.freshProducerId : -1,
    startMs: txn.state === 'Ongoing' ? txn.startMs : step.nowMs,
    version: call.bumpsEpoch ? TV2 : 0,
  }
  step.store(call.transactionalId, prepared)
  step.accept(attempt, { producer: nextProducer(prepared) })
  awaitDecisions(step, [call.transactionalId])
}

/**
 * Aborts an Ongoing transaction without its producer. The markers carry a higher epoch, so the
 * partitions refuse whatever that producer still sends. Call `awaitDecisions` afterwards.
 */
export function abortAndFence(step: TransactionStep, id: string, txn: Transaction): void {
  // After the last epoch TV2 would need a new producer id. The next InitProducerId provides it.
  const isTv2 = step.config.level() >= TV2 && txn.producerEpoch < EPOCH_LAST
  const producerEpoch = Math.min(txn.producerEpoch, EPOCH_LAST) + 1
  step.store(id, { ...txn, state: 'PrepareAbort', producerEpoch, version: isTv2 ? TV2 : 0 })
}
