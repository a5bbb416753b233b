/**
 * AddPartitionsToTxn and AddOffsetsToTxn. The first partition starts the transaction. The answer
 * waits for the commit, so that every later coordinator knows where to send the markers.
 */
import type { TopicPartition } from '#foundation/base'
import { TV2 } from '#kafka/coordinator-records/transactions'
import { errorCodes } from '#kafka/protocol'
import { park } from './completion.ts'
import { scheduleTimeoutCheck } from './expiry.ts'
import { without } from './partitions.ts'
import { checkProducer } from './state.ts'
import type { Attempt, TransactionStep } from './state.ts'
import { isPrepared } from './transaction.ts'
import type { TransactionalProducer } from './transaction.ts'

export interface AddCall extends TransactionalProducer {
  readonly partitions: readonly TopicPartition[]
  /** Only check that the partitions are in the transaction. */
  readonly verifyOnly: boolean
  /** True for AddPartitionsToTxn 4 and later, which partition leaders send. */
  readonly isFromLeader: boolean
}

export function onAdd(step: TransactionStep, call: AddCall, attempt: Attempt): void {
  const id = call.transactionalId
  const txn = step.state.metadataById.get(id)
  if (txn === undefined) return step.refuse(attempt, errorCodes.INVALID_PRODUCER_ID_MAPPING)
  // Check this first: the caller may already use its next producer id (KAFKA-18660).
  if (isPrepared(txn)) return park(step, id, attempt)
  const errorCode = checkProducer(txn, call)
  if (errorCode !== 0) return step.refuse(attempt, errorCode)

  const isOngoing = txn.state === 'Ongoing'
  const known = isOngoing ? txn.partitions : []
  const missing = without(call.partitions, known)
  if (call.verifyOnly || missing.length === 0) return step.accept(attempt, { missing })
  step.store(id, {
    ...txn,
    state: 'Ongoing',
    partitions: [...known, ...missing],
    startMs: isOngoing ? txn.startMs : step.nowMs,
    version: call.isFromLeader && step.config.level() >= TV2 ? TV2 : 0,
  })
  scheduleTimeoutCheck(step)
  step.accept(attempt)
}
