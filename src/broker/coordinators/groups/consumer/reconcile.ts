/**
 * Moves one member of a consumer group towards its target assignment. The member first revokes the
 * partitions that are not in its target, and keeps its epoch until it confirms the revocation. Then
 * it gets the target's epoch, and each new partition as soon as no other member owns that
 * partition.
 *
 * Rules: org.apache.kafka.coordinator.group.modern.consumer.CurrentAssignmentBuilder.
 */
import type { Uuid } from '#foundation/base'
import type { TopicsView } from '../../runtime/index.ts'
import {
  difference,
  filtered,
  intersection,
  isSame,
  NO_PARTITIONS,
  overlaps,
  union,
} from '../assignment/assignment.ts'
import type { Assignment } from '../assignment/assignment.ts'
import { epochsOf } from '../epochs/members.ts'
import type { ConsumerGroup, ConsumerGroupMember } from './group.ts'
import { STABLE, UNRELEASED, UNREVOKED } from './records.ts'
import type { CurrentAssignment } from './records.ts'

export interface Report {
  /** What the member says it has. Null says nothing, and so never confirms a revocation. */
  readonly owned: Assignment | null
  /** It may be about to take partitions from an earlier answer, which `owned` does not name yet. */
  readonly mayLag: boolean
  /** Topics that it no longer subscribes to are taken at once, before there is a new target. */
  readonly hasResubscribed: boolean
}

/** Returns what the member's current assignment becomes, or null if nothing changes. */
export function nextCurrentAssignment(
  group: ConsumerGroup,
  member: ConsumerGroupMember,
  report: Report,
  topics: TopicsView,
): CurrentAssignment | null {
  const { current } = member
  const { owned, mayLag, hasResubscribed } = report
  const stillHas = (some: Assignment): boolean => owned === null || overlaps(owned, some)
  const isRevoking = current.state === UNREVOKED && stillHas(current.revoking)
  if (!hasResubscribed && (isRevoking || group.isReconciled(member))) return null

  const isSubscribed = (topicId: Uuid): boolean => {
    const topic = topics.byId(topicId)
    return topic !== undefined && group.subscribes(member, topic.name)
  }
  if (isRevoking) {
    const kept = filtered(current.assigned, isSubscribed)
    const revoking = union(current.revoking, difference(current.assigned, kept))
    return changed(current, { assigned: kept, revoking })
  }
  // Nothing moves for a target that has no epoch yet.
  const wanted = filtered(group.isAssigning ? current.assigned : member.target, isSubscribed)
  const kept = intersection(current.assigned, wanted)
  const revoking = difference(current.assigned, kept)
  // librdkafka reports its old partitions until it has the new ones. Apache Kafka trusts that, and
  // so can give a partition two owners. A member that has just what it keeps would never confirm.
  const isBehind = mayLag && owned !== null && !isSame(owned, kept)
  if (revoking.size > 0 && (stillHas(revoking) || isBehind)) {
    return changed(current, { state: UNREVOKED, assigned: kept, revoking })
  }

  const epoch = group.epochs.assignmentEpoch
  // What the member itself has just given up is free for it, too (KAFKA-16147).
  const assigned = filtered(wanted, (topicId, index) => isFreeFor(group, member, topicId, index))
  const state = isSame(assigned, wanted) ? STABLE : UNRELEASED
  const since = epochsOf(kept, current.since)
  return changed(current, { epoch, state, assigned, revoking: NO_PARTITIONS, since })
}

/** True if a partition for which the member waits has become free. */
export function canTakeMore(group: ConsumerGroup, member: ConsumerGroupMember): boolean {
  const awaited = difference(member.target, member.current.assigned)
  return filtered(awaited, (topicId, index) => isFreeFor(group, member, topicId, index)).size > 0
}

function isFreeFor(
  group: ConsumerGroup,
  member: ConsumerGroupMember,
  topicId: Uuid,
  index: number,
): boolean {
  return (group.owners.get(topicId)?.get(index) ?? member) === member
}

function changed(
  current: CurrentAssignment,
  changes: Partial<CurrentAssignment>,
): CurrentAssignment | null {
  const next = { ...current, ...changes, previousEpoch: current.epoch }
  const isUnchanged =
    next.epoch === current.epoch &&
    next.state === current.state &&
    isSame(next.assigned, current.assigned) &&
    isSame(next.revoking, current.revoking)
  return isUnchanged ? null : next
}
