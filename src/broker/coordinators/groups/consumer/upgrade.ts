/**
 * A classic group becomes a consumer group when the first member of the new protocol joins. Its
 * members keep their partitions and their protocol, and the generation becomes their epoch.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`convertToConsumerGroup`),
 * ConsumerGroup (`fromClassicGroup`).
 */
import { partitionKey } from '#foundation/base'
import { keyOf, TargetEpochValue, valueOf } from '#kafka/coordinator-records'
import { recordTypes } from '#kafka/coordinator-records/consumer-groups'
import { ConsumerProtocolAssignment, readConsumerProtocol } from '#kafka/protocol'
import { filtered, NO_PARTITIONS } from '../assignment/assignment.ts'
import type { Assignment } from '../assignment/assignment.ts'
import type { ClassicGroupView, ClassicMember, GroupStep } from '../kind.ts'
import { byTopicId, PROTOCOL_TYPE, subscriptionOf, unknownTopics } from './consumer-protocol.ts'
import { sortedNames, startSession } from './members.ts'
import { migrationPolicy } from './policy.ts'
import {
  currentAssignmentRecord,
  groupEpochRecord,
  NO_CURRENT_ASSIGNMENT,
  profileRecord,
  STABLE,
  targetRecord,
  UNREVOKED,
} from './records.ts'
import type { Profile } from './records.ts'

/**
 * A topic that stays unknown so long counts as deleted. By default, a broker that is cut off from
 * the controller has stopped coordinating well before.
 */
const TOPIC_WAIT_MS = 30_000

/** By the members of a classic group: since when its upgrade has waited for each topic. */
const unknownSinceMs = new WeakMap<object, ReadonlyMap<string, number>>()

interface Translated {
  readonly memberId: string
  readonly profile: Profile
  readonly assigned: Assignment
  /** What it had when it last joined. */
  readonly owned: Assignment
  /** The topics that `assigned` and `owned` lack, because this node does not know them. */
  readonly unknown: readonly string[]
}

export interface Upgrade {
  readonly generation: number
  readonly members: readonly Translated[]
}

/** Returns the group in the new terms, or why it cannot be upgraded. Changes nothing. */
export function planUpgrade(
  step: GroupStep,
  protocolType: string,
  classic: ClassicGroupView,
): Upgrade | string {
  if (!migrationPolicy(step).mayUpgrade) return 'group.consumer.migration.policy does not allow it'
  if (protocolType !== PROTOCOL_TYPE) return `its protocol type is '${protocolType}'`
  if (classic.members.size > step.config.settings().get('group.consumer.max.size')) {
    return 'it has more members than group.consumer.max.size allows'
  }
  const members: Translated[] = []
  for (const member of classic.members.values()) {
    const translated = translate(step, member)
    if (typeof translated === 'string') return translated
    members.push(translated)
  }
  return { generation: classic.generation, members }
}

function translate({ topics }: GroupStep, member: ClassicMember): Translated | string {
  const { memberId, protocols, sessionTimeoutMs } = member
  const subscription = subscriptionOf(protocols)
  const assignment =
    member.assignment.length === 0
      ? { assignedPartitions: [], userData: null }
      : readConsumerProtocol(ConsumerProtocolAssignment, member.assignment)
  if (subscription === null || assignment === null) {
    return `the subscription or assignment of member '${memberId}' is malformed`
  }
  if ((assignment.userData?.length ?? 0) > 0) {
    return 'a custom assignor gives its members data that would be lost'
  }
  return {
    memberId,
    profile: {
      instanceId: member.groupInstanceId,
      rackId: subscription.rackId || null,
      clientId: member.clientId,
      clientHost: member.clientHost,
      topicNames: sortedNames(subscription.topics),
      regex: '',
      rebalanceTimeoutMs: member.rebalanceTimeoutMs,
      assignor: null,
      classic: { sessionTimeoutMs, protocols },
    },
    assigned: byTopicId(assignment.assignedPartitions, topics),
    owned: byTopicId(subscription.ownedPartitions, topics),
    unknown: unknownTopics(
      [...assignment.assignedPartitions, ...subscription.ownedPartitions],
      topics,
    ),
  }
}

/**
 * A classic leader may have assigned a topic that this node does not know yet. The consumer group
 * could not record the owner without the topic's id, and would give the partitions to a second one.
 * So the upgrade waits for the metadata, or for an assignment without that topic.
 */
export function awaitsTopics(
  { nowMs }: GroupStep,
  classic: ClassicGroupView,
  upgrade: Upgrade,
): boolean {
  const before = unknownSinceMs.get(classic.members)
  const names = upgrade.members.flatMap(({ unknown }) => unknown)
  const since = new Map(names.map((name) => [name, before?.get(name) ?? nowMs]))
  unknownSinceMs.set(classic.members, since)
  return since.values().some((sinceMs) => nowMs - sinceMs < TOPIC_WAIT_MS)
}

/**
 * Appends the records of the consumer group, after the classic group's tombstone. They have no hash,
 * so the heartbeat that follows raises the group epoch, and a rebalance under way is made up for.
 * All must share one batch: in a part of them, the partitions that members still read would be free.
 */
export function appendUpgrade(step: GroupStep, groupId: string, upgrade: Upgrade): void {
  const { generation } = upgrade
  const claimed = new Set<string>()
  const claim = (some: Assignment): Assignment =>
    filtered(
      some,
      (topicId, index) => claimed.size < claimed.add(partitionKey(topicId, index)).size,
    )
  // A custom assignor may have given one partition to two members. The first keeps it.
  const members = upgrade.members.map((member) => ({ ...member, assigned: claim(member.assigned) }))

  for (const { memberId, profile } of members)
    step.append(profileRecord(groupId, memberId, profile))
  const epoch = Math.max(generation, 1)
  step.append(groupEpochRecord(groupId, epoch, 0n))
  for (const { memberId, assigned } of members)
    step.append(targetRecord(groupId, memberId, assigned))
  const value = valueOf(TargetEpochValue, { assignmentEpoch: epoch })
  step.append({ key: keyOf(recordTypes.targetEpoch, groupId), value })
  for (const member of members) {
    const { memberId, assigned, owned } = member
    // In a cooperative rebalance a member still has what it was told to give up. That is not free.
    const revoking = owned.size === 0 ? NO_PARTITIONS : claim(owned)
    const state = revoking.size === 0 ? STABLE : UNREVOKED
    const current = { epoch: generation, previousEpoch: generation, state, assigned, revoking }
    step.append(
      currentAssignmentRecord(groupId, memberId, { ...NO_CURRENT_ASSIGNMENT, ...current }),
    )
    startSession(step, groupId, member)
  }
  step.isDivisible = false
  step.afterAppend((next, errorCode) => {
    if (errorCode !== 0) return
    const message = `Group '${groupId}' goes on as a consumer group`
    next.note('info', 'group.upgraded', message, { group: groupId, members: members.length })
  })
}
