/**
 * Deletes offsets that were unused for `offsets.retention.minutes`, and groups that have neither
 * members nor offsets.
 *
 * Rules: KIP-211; org.apache.kafka.coordinator.group.GroupCoordinatorShard
 * (`cleanupGroupMetadata`).
 */
import { offsetTombstone } from '#kafka/coordinator-records'
import { findGroup } from '../kind.ts'
import type { GroupStep, GroupView } from '../kind.ts'
import type { StoredOffset } from './stored.ts'

/** Schedules the next check for expired offsets. */
export function scheduleExpiry(step: GroupStep): void {
  step.schedule('expiry', step.config.offsetsRetentionCheckIntervalMs, expire)
}

function expire(step: GroupStep): void {
  if (step.config.settings().get('retention.suspended')) return scheduleExpiry(step)
  step.isDivisible = true
  const nowMs = step.nowMs - step.config.recentJumpMs(step.config.offsetsRetentionMs)
  for (const groupId of new Set(step.state.ids())) {
    const group = findGroup(step, groupId)
    if (group !== null && expireOffsets(step, groupId, group, nowMs) && group.mayExpire)
      group.delete()
  }
  if (step.records.length > 0) {
    const message = `Deleted ${step.records.length} expired offsets and empty groups`
    step.note('info', 'group.offsets.expired', message, { count: step.records.length })
  }
  for (const kind of step.state.kinds) kind.expire?.(step)
  scheduleExpiry(step)
}

/** @returns true when the group has no offset left */
function expireOffsets(step: GroupStep, groupId: string, group: GroupView, nowMs: number): boolean {
  const { offsets } = step.state
  const committed = offsets.committed.get(groupId)
  const isInTransaction = offsets.hasOpenTransaction(groupId)
  if (committed === undefined) return !isInTransaction
  const start = group.retentionStart
  if (start === 'never') return false
  let isEmptied = true
  for (const [topic, partitions] of committed) {
    const isRead = group.isSubscribedTo(topic)
    for (const [partition, stored] of partitions) {
      const mayExpire = !isRead && !offsets.isPending(groupId, topic, partition)
      const sinceMs = start === 'commit' ? stored.commitTimestampMs : start
      if (mayExpire && isExpired(step, stored, sinceMs, nowMs)) {
        step.append(offsetTombstone(groupId, topic, partition))
      } else isEmptied = false
    }
  }
  return isEmptied && !isInTransaction
}

function isExpired(
  { config }: GroupStep,
  stored: StoredOffset,
  sinceMs: number,
  nowMs: number,
): boolean {
  // A group could not use its offsets while they lay in a backup.
  const restoredMs = config.settings().get('backup.restored.at.ms')
  if (restoredMs > 0 && nowMs - restoredMs < config.offsetsRetentionMs) return false
  if (stored.expireTimestampMs !== -1) return nowMs >= stored.expireTimestampMs
  return nowMs - sinceMs >= config.offsetsRetentionMs
}
