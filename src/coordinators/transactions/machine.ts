/**
 * The state machine for one `__transaction_state` partition: it passes each event to its handler.
 * It uses no clock, I/O or randomness.
 */
import { unreachable } from '../../base/index.ts'
import type { Machine, RequestId } from '../runtime/index.ts'
import { onAdd } from './add.ts'
import { awaitDecisions, onCompleted, onMarked, onPrepared, unpark } from './completion.ts'
import { onEnd } from './end.ts'
import type { TransactionEvent, TransactionFollowUp, TransactionOutput } from './events.ts'
import { onCheckTimeouts, onExpireIds, scheduleExpiry, scheduleTimeoutCheck } from './expiry.ts'
import { onInit } from './init.ts'
import { TransactionsState, TransactionStep } from './state.ts'
import type { TransactionConfig } from './state.ts'
import { isPrepared } from './transaction.ts'
import type { Transaction } from './transaction.ts'

export function transactionMachine(
  config: TransactionConfig,
): Machine<TransactionsState, TransactionEvent, TransactionFollowUp, TransactionOutput> {
  return {
    blank: () => new TransactionsState(),
    apply: (state, record) => state.apply(record),
    // The state log itself has no transactional records.
    applyMarker() {},
    loaded(state, nowMs) {
      const step = new TransactionStep(state, config, nowMs)
      onLoaded(step)
      return step
    },
    decide(state, event, nowMs) {
      const step = new TransactionStep(state, config, nowMs)
      decide(step, event)
      return step
    },
    finish(state, followUp, errorCode, nowMs) {
      const step = new TransactionStep(state, config, nowMs)
      if (followUp.kind === 'completed') onCompleted(step, followUp.id, errorCode)
      else for (const id of followUp.ids) onPrepared(step, id, errorCode)
      return step
    },
  }
}

/** Continues what the previous coordinator left unfinished. */
function onLoaded(step: TransactionStep): void {
  const prepared: string[] = []
  for (const [id, txn] of step.state.stored) if (isPrepared(txn)) prepared.push(id)
  awaitDecisions(step, prepared)
  if (step.state.ongoing.size > 0) scheduleTimeoutCheck(step)
  scheduleExpiry(step)
}

function decide(step: TransactionStep, event: TransactionEvent): void {
  switch (event.kind) {
    case 'init':
      return onInit(step, event.call, event.attempt)
    case 'add':
      return onAdd(step, event.call, event.attempt)
    case 'end':
      return onEnd(step, event.call, event.attempt)
    case 'describe':
      return onDescribe(step, event.request, event.ids)
    case 'marked':
      return onMarked(step, event.id, event.partitions)
    case 'awaitDecision':
      return awaitDecisions(step, [event.id])
    case 'waitedTooLong':
      return unpark(step, event.id, event.request)
    case 'checkTimeouts':
      return onCheckTimeouts(step)
    case 'expireIds':
      return onExpireIds(step)
    default:
      return unreachable(event)
  }
}

/** A prepared transaction shows only the partitions whose marker is missing (KIP-664). */
function onDescribe(
  step: TransactionStep,
  request: RequestId,
  ids: readonly string[] | null,
): void {
  const { stored, unmarked } = step.state
  const transactions = new Map<string, Transaction>()
  for (const id of ids ?? stored.keys()) {
    const txn = stored.get(id)
    const partitions = unmarked.get(id)
    if (txn !== undefined) transactions.set(id, partitions ? { ...txn, partitions } : txn)
  }
  step.answerWhenCommitted(request, { kind: 'described', transactions })
}
