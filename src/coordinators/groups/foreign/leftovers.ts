/**
 * Removes *leftovers*: the records of a foreign group that was replaced or deleted without their
 * tombstones, as earlier versions of Highwater did. After compaction Apache Kafka would take them
 * for a part of the id's next group, and fail to load the partition.
 */
import { firstRecordOf } from '../classic/group-record.ts'
import { newGroup } from '../classic/group.ts'
import { groupKey, groupTombstone, offsetCommitRecord } from '../records.ts'
import type { GroupStep } from '../state.ts'
import { hasOpenTransaction } from '../stored.ts'
import { appendForeignTombstones, foreignProtocol, foreignRecords } from './group.ts'
import { tombstonesOf } from './records.ts'
import type { Protocol } from './records.ts'

/** Each group gets a step of its own, so that its records share a batch. */
export function scheduleLeftoverRemoval(step: GroupStep): void {
  const { stored } = step
  for (const groupId of stored.foreign.keys()) {
    const hasLeftovers =
      foreignProtocol(stored, groupId) === null ||
      foreignRecords(stored, groupId).some(({ isLeftOver }) => isLeftOver)
    if (hasLeftovers) step.schedule(`leftovers ${groupId}`, 0, { kind: 'removeLeftovers', groupId })
  }
}

export function onRemoveLeftovers(step: GroupStep, groupId: string): void {
  if (!step.stored.foreign.has(groupId)) return
  const protocol = foreignProtocol(step.stored, groupId)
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
  const { stored } = step
  const wasShare = foreignRecords(stored, groupId).some(({ protocol }) => protocol === 'share')
  const isInTransaction = hasOpenTransaction(stored, groupId)
  // Offsets that are written again would override those of the transaction. Try again later.
  if (wasShare && isInTransaction) return
  step.append(groupTombstone(groupId))
  appendForeignTombstones(step, groupId)
  const value = stored.metadata.get(groupId)
  const offsets = stored.offsets.get(groupId)
  if (value !== undefined) step.append({ key: groupKey(groupId), value })
  else if (offsets !== undefined || isInTransaction) {
    // Apache Kafka serves no offsets of a group that a tombstone has deleted.
    step.append(firstRecordOf(newGroup(groupId, step.nowMs)))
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
  const records = foreignRecords(step.stored, groupId).filter((one) => one.protocol === protocol)
  const current = new Set(records.filter((one) => !one.isLeftOver).map((one) => one.subject))
  const former = records.filter(({ subject }) => !current.has(subject))
  for (const tombstone of tombstonesOf(groupId, protocol, former, true)) step.append(tombstone)
  step.isDivisible = true
}
