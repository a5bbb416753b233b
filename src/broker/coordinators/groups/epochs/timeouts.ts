/**
 * Timers that remove a member of a consumer group or a streams group when its session expires, or
 * when it does not revoke its partitions, reconnect, join or sync in time.
 */
import type { GroupStep } from '../kind.ts'
import { RECONNECT_MS } from './disconnects.ts'
import type { Connection } from './disconnects.ts'
import { isClassic } from './members.ts'
import type { EpochMember } from './members.ts'

/** Pause before a removal that could not be written is tried again. */
const RETRY_MS = 1_000

/** Why a member can be removed, by the timer that does it. */
const TIMEOUTS = {
  session: 'was not heard of in time',
  revocation: 'did not give up its partitions in time',
  connection: 'has no connection, and did not come back within its rebalance timeout',
  reply: 'did not join or sync in time',
} as const

/** How a timer finds and removes a member of one kind of group. */
export interface Roster<Member extends EpochMember> {
  readonly type: string
  find(step: GroupStep, groupId: string, memberId: string): Member | undefined
  remove(step: GroupStep, groupId: string, member: Member): void
}

/** The timer is never cancelled while the member exists: `isLate` decides when it fires. */
export function removeAfter<Member extends EpochMember>(
  step: GroupStep,
  roster: Roster<Member>,
  groupId: string,
  memberId: string,
  timer: keyof typeof TIMEOUTS,
  delayMs: number,
  isLate: (member: Member) => boolean = () => true,
): void {
  step.schedule(timerKey(roster.type, timer, groupId, memberId), delayMs, (next) => {
    const member = roster.find(next, groupId, memberId)
    if (member === undefined || !isLate(member)) return
    noteRemoval(next, groupId, member, TIMEOUTS[timer])
    roster.remove(next, groupId, member)
    next.afterAppend((last, errorCode) => {
      if (errorCode !== 0) removeAfter(last, roster, groupId, memberId, timer, RETRY_MS, isLate)
    })
  })
}

/** @param why what the member did, as the rest of a sentence */
export function noteRemoval(
  step: GroupStep,
  groupId: string,
  { memberId, current }: EpochMember,
  why: string,
): void {
  const fields = { group: groupId, epoch: current.epoch, member: memberId }
  step.note('info', 'group.member.failed', `Member '${memberId}' ${why}`, fields)
}

/**
 * A member whose connection has closed has its rebalance timeout to come back. With the usual one
 * of minutes, its session ends first. A static member is expected to come back after a restart.
 */
export function awaitReconnect<Member extends EpochMember>(
  step: GroupStep,
  roster: Roster<Member>,
  groupId: string,
  memberId: string,
  closed: Connection,
): void {
  const isLate = (member: Member): boolean =>
    member.connection === closed && member.profile.instanceId === null && !isClassic(member)
  const member = roster.find(step, groupId, memberId)
  if (member === undefined || !isLate(member)) return
  const timeoutMs = Math.max(RECONNECT_MS, member.profile.rebalanceTimeoutMs)
  removeAfter(step, roster, groupId, memberId, 'connection', timeoutMs, isLate)
}

/** For a member that is gone. Its timers would do nothing, but a client can make them last for weeks. */
export function cancelTimers(
  step: GroupStep,
  type: string,
  groupId: string,
  memberId: string,
): void {
  for (const timer of Object.keys(TIMEOUTS)) step.cancel(timerKey(type, timer, groupId, memberId))
}

/** It includes the group id's length, so ids that contain `/` cannot collide. */
function timerKey(type: string, timer: string, groupId: string, memberId: string): string {
  return `${type} ${timer}/${groupId.length}/${groupId}/${memberId}`
}
