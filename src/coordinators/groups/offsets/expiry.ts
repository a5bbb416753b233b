/**
 * Deletes offsets that were unused for `offsets.retention.minutes`, and groups that have neither
 * members nor offsets.
 *
 * Rules: KIP-211; org.apache.kafka.coordinator.group.GroupCoordinatorShard
 * (`cleanupGroupMetadata`), ClassicGroup (`offsetExpirationCondition`).
 */
import { isSubscribedTo, usesConsumerProtocol } from '../classic/group.ts'
import type { Group } from '../classic/group.ts'
import { appendClassic, isKeptForApache } from '../foreign/group.ts'
import { groupTombstone, offsetTombstone } from '../records.ts'
import { findGroup, groupIds } from '../state.ts'
import type { GroupStep } from '../state.ts'
import { hasOpenTransaction, isPending } from '../stored.ts'
import type { StoredOffset } from '../stored.ts'

export function onExpireOffsets(step: GroupStep): void {
  step.isDivisible = true
  for (const groupId of groupIds(step)) {
    if (isKeptForApache(step.stored, groupId)) continue
    const group = findGroup(step, groupId)
    if (group === null || !expireOffsets(step, group) || group.state !== 'Empty') continue
    // A new group is empty until its first member joins again with the id that it was given.
    if (group.pendingJoin.size === 0) appendClassic(step, groupId, groupTombstone(groupId))
  }
  if (step.records.length > 0) {
    const message = `Deleted ${step.records.length} expired offsets and empty groups`
    step.note('info', 'group.offsets.expired', message, { count: step.records.length })
  }
  scheduleExpiry(step)
}

/** Schedules the next check for expired offsets. */
export function scheduleExpiry(step: GroupStep): void {
  step.schedule('expiry', step.config.offsetsRetentionCheckIntervalMs, { kind: 'expireOffsets' })
}

/** @returns true when the group has no offset left */
function expireOffsets(step: GroupStep, group: Group): boolean {
  const { groupId } = group
  const offsets = step.stored.offsets.get(groupId)
  const isInTransaction = hasOpenTransaction(step.stored, groupId)
  if (offsets === undefined) return !isInTransaction
  const sinceMs = retentionStart(group)
  if (sinceMs === null) return false
  let isEmptied = true
  for (const [topic, partitions] of offsets) {
    const isRead = isSubscribedTo(group, topic)
    for (const [partition, stored] of partitions) {
      const mayExpire = !isRead && !isPending(step.stored, groupId, topic, partition)
      if (mayExpire && isExpired(step, stored, sinceMs(stored))) {
        step.append(offsetTombstone(groupId, topic, partition))
      } else isEmptied = false
    }
  }
  return isEmptied && !isInTransaction
}

/**
 * Returns a function that gives the start of an offset's retention period, or null if the group's
 * offsets cannot expire now.
 */
function retentionStart(group: Group): ((stored: StoredOffset) => number) | null {
  const sinceCommit = (stored: StoredOffset): number => stored.commitTimestampMs
  // A group that only stores offsets: count from the last commit.
  if (group.protocolType === null) return sinceCommit
  // An empty group: count from when it became empty. Old records lack that time.
  const { stateSinceMs } = group
  if (group.state === 'Empty') return stateSinceMs === null ? sinceCommit : () => stateSinceMs
  // A stable consumer group: only offsets of topics that it no longer reads can expire.
  const knowsTopics = usesConsumerProtocol(group) && group.subscribedTopics !== null
  return group.state === 'Stable' && knowsTopics ? sinceCommit : null
}

function isExpired(step: GroupStep, stored: StoredOffset, sinceMs: number): boolean {
  if (stored.expireTimestampMs !== -1) return step.nowMs >= stored.expireTimestampMs
  return step.nowMs - sinceMs >= step.config.offsetsRetentionMs
}
