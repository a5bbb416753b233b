/** Removes members from a share group, and raises the group epoch when the membership changes. */
import { groupHash } from '../assignment/hash.ts'
import { RECONNECT_MS } from '../epochs/disconnects.ts'
import type { Connection } from '../epochs/disconnects.ts'
import type { GroupStep } from '../kind.ts'
import { groupEpochRecord, memberTombstones } from './records.ts'
import { findShareGroup } from './stored.ts'
import type { ShareGroup } from './stored.ts'

/** When to try again if the log has refused the removal of a silent member. */
const RETRY_MS = 1_000

/** Appends the group's next epoch. */
export function raiseEpoch(step: GroupStep, group: ShareGroup, hash: bigint): void {
  step.append(groupEpochRecord(group.id, group.epochs.groupEpoch + 1, hash))
  step.count('share rebalances')
}

/** The hash that the group will have when this member subscribes to `topics`. */
export function hashWith(
  step: GroupStep,
  group: ShareGroup,
  memberId: string,
  topics: readonly string[],
): bigint {
  const names = new Set(topics)
  for (const other of group.members.values()) {
    if (other.memberId !== memberId) for (const name of other.subscription.topics) names.add(name)
  }
  return groupHash(names, step.config.image())
}

/** Its records stay locked until its sessions at the leaders end, or its locks expire. */
export function removeMember(step: GroupStep, group: ShareGroup, memberId: string): void {
  for (const tombstone of memberTombstones(group.id, memberId)) step.append(tombstone)
  raiseEpoch(step, group, hashWith(step, group, memberId, []))
  step.afterAppend((next, errorCode) => {
    if (errorCode === 0) next.cancel(sessionKey(group.id, memberId))
  })
}

export function restartSession(step: GroupStep, groupId: string, memberId: string): void {
  const timeoutMs = step.config.settingsOf(groupId).get('share.session.timeout.ms')
  expireIn(step, groupId, memberId, timeoutMs)
}

/**
 * Ends the session of a member whose connection has closed, unless it comes back at once. One that
 * lives loses nothing by that: it joins again, and keeps its locks.
 */
export function awaitReconnect(
  step: GroupStep,
  groupId: string,
  memberId: string,
  closed: Connection,
): void {
  const group = findShareGroup(step.state, groupId)
  if (group?.members.get(memberId)?.connection !== closed) return
  group.removalDueMs = step.nowMs + RECONNECT_MS
  expireIn(step, groupId, memberId, RECONNECT_MS)
}

function expireIn(step: GroupStep, groupId: string, memberId: string, delayMs: number): void {
  step.schedule(sessionKey(groupId, memberId), delayMs, (next) => {
    const group = findShareGroup(next.state, groupId)
    if (group?.members.has(memberId) !== true) return
    const message = `Member ${memberId} of the share group '${groupId}' sent no heartbeat in time`
    next.note('info', 'group.member.failed', message, { group: groupId, member: memberId })
    expireIn(next, groupId, memberId, RETRY_MS)
    removeMember(next, group, memberId)
  })
}

function sessionKey(groupId: string, memberId: string): string {
  return `share session ${groupId.length} ${groupId} ${memberId}`
}
