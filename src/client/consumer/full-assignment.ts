/**
 * Waits until a group member has received all the partitions that it will be assigned. A member
 * that stops at the end of its partitions needs to know that. A heartbeat response does not say so:
 * an empty assignment may mean "no partitions for you" or "not yet".
 */
import { partitionName } from '#foundation/base'
import { sleepUnlessAborted } from '#foundation/io'
import { findGroup } from '../admin/group-description.ts'
import type { GroupDescription } from '../admin/group-description.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { isRetriable } from '../errors.ts'
import type { Assignment, Membership, MembershipOptions } from './membership.ts'

const LOOK_EVERY_MS = 250

/** Resolves with true when the assignment is all that the member gets, with false at the signal. */
export async function untilFullyAssigned(
  client: ClusterClient,
  member: Membership,
  assignment: Assignment,
  { groupId, topics, signal }: MembershipOptions & { readonly signal: AbortSignal },
): Promise<boolean> {
  while (!signal.aborted) {
    try {
      const group = await findGroup(client, groupId)
      // Nobody gets partitions of a topic that was deleted.
      const found = (await client.metadata(topics)).topics.filter((it) => it.errorCode === 0)
      const names = found.map(({ name }) => name ?? '')
      if (group !== null && isFullyAssigned(group, member.memberId, assignment, names))
        return !signal.aborted
    } catch (error) {
      // If the coordinator stays away, the membership fails and aborts the signal.
      if (!isRetriable(error)) throw error
    }
    member.heartbeatNow()
    await sleepUnlessAborted(client.io.clock, LOOK_EVERY_MS, signal)
  }
  return false
}

function isFullyAssigned(
  { members, groupEpoch, waits }: GroupDescription,
  memberId: string,
  { partitions }: Assignment,
  topics: readonly string[],
): boolean {
  const member = members.find((it) => it.memberId === memberId)
  if (member?.epoch !== groupEpoch || waits.some((it) => it.memberId === memberId)) return false
  const known = new Set(partitions.map((it) => partitionName(it)))
  if (member.partitions.some((it) => !known.has(partitionName(it)))) return false
  // A share group assigns a topic only when it has made its state for it.
  const given = members.flatMap((it) => it.target ?? it.partitions)
  const isAnyBehind = members.some(({ epoch }) => epoch !== groupEpoch)
  const isGiven = (topic: string): boolean => given.some((it) => it.topic === topic)
  return topics.every(isGiven) || (isAnyBehind && partitions.length > 0)
}
