/** The names of a member's timers. `members.ts` sets them. */
import type { GroupStep } from '../kind.ts'

/** Why a member can be removed, by the timer that does it. */
export const TIMEOUTS = {
  session: 'was not heard of in time',
  revocation: 'did not give up its partitions in time',
  reply: 'did not join or sync in time',
} as const

/** It includes the group id's length, so ids that contain `/` cannot collide. */
export function timerKey(timer: string, groupId: string, memberId: string): string {
  return `consumer ${timer}/${groupId.length}/${groupId}/${memberId}`
}

/** For a member that is gone. Its timers would do nothing, but a client can make them last for weeks. */
export function cancelTimers(step: GroupStep, groupId: string, memberId: string): void {
  for (const timer of Object.keys(TIMEOUTS)) step.cancel(timerKey(timer, groupId, memberId))
}
