/**
 * Assembles the transaction coordinator and its state machine for one `__transaction_state`
 * partition. Resumes unfinished transactions after loading, and sends the markers of prepared ones.
 */
import { coordinatorTopics } from '#kafka/metadata'
import { Coordinator } from '../runtime/index.ts'
import type { Machine, Shard } from '../runtime/index.ts'
import { awaitDecisions, onMarked } from './completion.ts'
import { scheduleExpiry, scheduleTimeoutCheck } from './expiry.ts'
import { TransactionHold } from './hold.ts'
import { checkTransactions } from './invariants.ts'
import { MarkerReports } from './marker-reports.ts'
import { TransactionsState, TransactionStep } from './state.ts'
import type {
  SendMarkers,
  TransactionConfig,
  TransactionCoordinator,
  TransactionOptions,
} from './state.ts'
import { isPrepared } from './transaction.ts'

export function transactionCoordinator(
  given: Omit<TransactionOptions, 'completedCounts' | 'hold' | 'markerReports'>,
): TransactionCoordinator {
  const hold = new TransactionHold(given.clock)
  const options = {
    ...given,
    completedCounts: { commit: 0, abort: 0 },
    hold,
    markerReports: new MarkerReports(given.clock, hold),
  }
  return new Coordinator<TransactionStep, TransactionOptions>(
    {
      topic: coordinatorTopics['transactional id'],
      machine: transactionMachine(options.config),
      onEmitted: (prepared, shard) => sendMarkers(options, prepared, shard),
    },
    options,
  )
}

function transactionMachine(config: TransactionConfig): Machine<TransactionStep> {
  return {
    blank: () => new TransactionsState(),
    apply: (state, record) => state.apply(record),
    step: (state, nowMs) => new TransactionStep(state, nowMs, config),
    loaded: onLoaded,
    checkInvariants: checkTransactions,
  }
}

/** Continues what the previous coordinator left unfinished. */
function onLoaded(step: TransactionStep): void {
  const prepared: string[] = []
  for (const [id, txn] of step.state.metadataById) if (isPrepared(txn)) prepared.push(id)
  awaitDecisions(step, prepared)
  if (step.state.ongoing.size > 0) scheduleTimeoutCheck(step)
  scheduleExpiry(step)
}

function sendMarkers(
  options: TransactionOptions,
  { id, txn }: SendMarkers,
  shard: Shard<TransactionStep>,
): void {
  const { producerId, producerEpoch, version: transactionVersion } = txn
  const commit = txn.state === 'PrepareCommit'
  options.completedCounts[commit ? 'commit' : 'abort'] += 1
  // A shard that reloads its log has new objects, and starts new jobs for them.
  const isWanted = (): boolean => shard.state?.metadataById.get(id) === txn
  options.sendMarkers({
    marker: {
      producerId,
      producerEpoch,
      commit,
      coordinatorEpoch: shard.epoch,
      transactionVersion,
    },
    partitions: txn.partitions,
    isWanted,
    done(partitions) {
      options.markerReports.add(id, () => {
        if (isWanted()) shard.tell((step) => onMarked(step, id, partitions))
      })
      if (shard.state?.parked.has(id) === true) options.markerReports.deliver(id)
    },
  })
}
