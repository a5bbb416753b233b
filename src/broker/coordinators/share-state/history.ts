/**
 * Truncates the state of a share-partition after its partition has lost records. New records reuse
 * the lost offsets, and the old state would mark them as finished. See `../runtime/histories.ts`.
 */
import { INT32_MAX, partitionName } from '#foundation/base'
import { NO_HISTORY } from '#kafka/coordinator-records'
import { shareKeyOf, snapshotRecord } from '#kafka/coordinator-records/share-state'
import type { SharePartitionKey, Snapshot } from '#kafka/coordinator-records/share-state'
import { ACKNOWLEDGED, ARCHIVED } from './batches.ts'
import { keepPruned } from './pruning.ts'
import { nextSnapshot } from './state.ts'
import type { ShareCoordinator, ShareStateStep } from './state.ts'

/** The state says nothing about the offsets from here on. */
function reachOf({ startOffset, stateBatches }: Snapshot): number {
  return Math.max(startOffset, (stateBatches.at(-1)?.lastOffset ?? -1) + 1)
}

/**
 * Removes from the stored state what it says about records that the partition has lost.
 *
 * @param seen the state as the caller has found it
 * @param leaderEpoch the state must fit the log of this leader
 * @returns `unknown` if no leader tells; `stale` if the caller must look at the state again
 */
export async function fitToLog(
  coordinator: ShareCoordinator,
  key: SharePartitionKey,
  seen: Snapshot,
  leaderEpoch: number,
): Promise<'fits' | 'stale' | 'unknown'> {
  const { historyEpoch, stateEpoch } = seen
  if (historyEpoch === NO_HISTORY || historyEpoch >= leaderEpoch) return 'fits'
  const end = await coordinator.options.histories.endOf(key, historyEpoch, leaderEpoch)
  if (end === null) return 'unknown'
  if (end >= reachOf(seen)) return 'fits'
  const name = shareKeyOf(key)
  const outcome = await coordinator.handle<null>(name, (step, request) => {
    const known = step.state.stored.get(name)?.value
    const isSameHistory = known?.historyEpoch === historyEpoch && known.stateEpoch === stateEpoch
    if (isSameHistory && end < reachOf(known)) rewind(step, key, known, end)
    step.answerWhenCommitted(request, null)
  })
  return outcome.ok ? 'stale' : 'unknown'
}

/** Only a snapshot can move the start back. */
function rewind(step: ShareStateStep, key: SharePartitionKey, before: Snapshot, end: number): void {
  const stateBatches = before.stateBatches
    .filter(({ firstOffset }) => firstOffset < end)
    .map((batch) => ({ ...batch, lastOffset: Math.min(batch.lastOffset, end - 1) }))
  const doneCount = stateBatches
    .filter(({ deliveryState }) => deliveryState === ACKNOWLEDGED || deliveryState === ARCHIVED)
    .reduce((sum, { firstOffset, lastOffset }) => sum + lastOffset - firstOffset + 1, 0)
  const value = {
    ...before,
    startOffset: Math.min(before.startOffset, end),
    deliveryCompleteCount: Math.min(doneCount, INT32_MAX),
    stateBatches,
  }
  step.append(snapshotRecord(key, nextSnapshot(value, step.nowMs)))
  keepPruned(step)
  const { groupId, topicId, partition } = key
  const name = partitionName(step.topics.byId(topicId)?.name ?? topicId, partition)
  const message = `The share group '${groupId}' had got to offset ${reachOf(before)} of ${name}, which has lost its records from ${end} on. It takes the records from there on as new`
  step.note('warn', 'group.share.rewound', message, { group: groupId })
}
