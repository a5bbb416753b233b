/**
 * Removes leftovers: the records of a consumer, share or streams group (a "foreign" group) that was
 * replaced or deleted without tombstones for those records, as earlier versions of Highwater did.
 * After compaction, Apache Kafka would treat the leftovers as part of the next group with the same
 * id, and fail to load the partition.
 */
import {
  emptyGroupRecord,
  groupKey,
  groupTombstone,
  offsetCommitRecord,
} from '#kafka/coordinator-records'
import { findGroup } from '../kind.ts'
import type { GroupStep } from '../kind.ts'
import { tombstonesOf } from './records.ts'
import type { Protocol } from './records.ts'
import {
  appendForeignTombstones,
  ForeignGroups,
  foreignProtocol,
  foreignRecords,
} from './stored.ts'

/** Each group gets a step of its own, so that its records share a batch. */
export function scheduleLeftoverRemoval(step: GroupStep): void {
  const { state } = step
  const { records } = state.of(ForeignGroups)
  for (const groupId of records.keys()) {
    const hasLeftovers =
      foreignProtocol(state, groupId) === null ||
      foreignRecords(state, groupId).some(({ isLeftOver }) => isLeftOver)
    if (hasLeftovers) step.schedule(`leftovers ${groupId}`, 0, (next) => remove(next, groupId))
  }
  // Look again later: a removal can fail, or have to wait.
  const intervalMs = step.config.offsetsRetentionCheckIntervalMs
  if (records.size > 0) step.schedule('leftovers', intervalMs, scheduleLeftoverRemoval)
}

function remove(step: GroupStep, groupId: string): void {
  if (!step.state.of(ForeignGroups).records.has(groupId)) return
  const protocol = foreignProtocol(step.state, groupId)
  if (protocol === null) removeAll(step, groupId)
  else removeFormerMembers(step, groupId, protocol)
  if (step.records.length === 0) return
  const message = `Deleted records that an earlier group of Apache Kafka had left under the id '${groupId}'`
  step.note('info', 'group.leftovers.deleted', message, { group: groupId })
}

/**
 * Apache Kafka fails on a foreign tombstone while the id has a classic group. So delete that group
 * first, and write it again afterwards.
 */
function removeAll(step: GroupStep, groupId: string): void {
  const { state } = step
  const wasShare = foreignRecords(state, groupId).some(({ protocol }) => protocol === 'share')
  const isInTransaction = state.offsets.hasOpenTransaction(groupId)
  // Offsets that are written again would override those of the transaction. Try again later.
  if (wasShare && isInTransaction) return
  step.append(groupTombstone(groupId))
  appendForeignTombstones(step, groupId)
  const value = findGroup(step, groupId)?.metadata ?? null
  const offsets = state.offsets.committed.get(groupId)
  if (value !== null) step.append({ key: groupKey(groupId), value })
  else if (offsets !== undefined || isInTransaction) {
    // Apache Kafka serves no offsets of a group that a tombstone has deleted.
    step.append(emptyGroupRecord(groupId, step.nowMs))
  }
  if (!wasShare) return
  // It also fails on a share group's tombstone that follows an offset. Compaction removes the old
  // offsets no later than the classic tombstone that stands between them.
  for (const [topic, partitions] of offsets ?? []) {
    for (const [partition, committed] of partitions) {
      step.append(offsetCommitRecord(groupId, topic, partition, committed))
    }
  }
}

/**
 * Apache Kafka has made a new foreign group under the id since. Only the old group's members and
 * regexes can go now. Any other leftovers go with the new group.
 */
function removeFormerMembers(step: GroupStep, groupId: string, protocol: Protocol): void {
  const records = foreignRecords(step.state, groupId).filter((one) => one.protocol === protocol)
  const current = new Set(records.filter((one) => !one.isLeftOver).map((one) => one.subject))
  const former = records.filter(({ subject }) => !current.has(subject))
  for (const tombstone of tombstonesOf(groupId, protocol, former, true)) step.append(tombstone)
  step.isDivisible = true
}
