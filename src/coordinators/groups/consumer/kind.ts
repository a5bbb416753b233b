/**
 * The consumer kind of group (KIP-848), whose coordinator computes the assignment. This file has the
 * rules by which the offset and admin requests treat such a group.
 *
 * Rules: org.apache.kafka.coordinator.group.modern.consumer.ConsumerGroup (`validateOffsetCommit`,
 * `validateOffsetFetch`, `offsetExpirationCondition`), KIP-1251.
 */
import { errorCodes } from '../../../protocol/index.ts'
import { forgetConnections } from '../epochs/disconnects.ts'
import { hasPartition } from '../../runtime/index.ts'
import { describeMissing } from '../kind.ts'
import type { Commit, GroupKind, GroupStep, GroupView } from '../kind.ts'
import { afterPositionCheck } from '../request.ts'
import { consumerGroupDescribe } from './describe.ts'
import { PROTOCOL_TYPE } from './consumer-protocol.ts'
import type { ConsumerGroup, Member } from './group.ts'
import { consumerGroupHeartbeat } from './heartbeat.ts'
import { checkGroups } from './invariants.ts'
import { awaitRevocation, removeMembers, startSession } from './members.ts'
import { classicHost } from './classic-members.ts'
import { groupTombstones, layouts } from './records.ts'
import { consumerGroup, ConsumerGroups } from './stored.ts'

/** From this version on, OffsetCommit knows member epochs. */
const MEMBER_EPOCH_SINCE = 9

export const consumer = {
  layouts,
  requests: {
    consumerGroupHeartbeat: afterPositionCheck(consumerGroupHeartbeat),
    consumerGroupDescribe,
  },
  apply: (state, record) => state.of(ConsumerGroups).apply(record),
  /** Members are given their full time to find their new coordinator. */
  loaded(step) {
    for (const group of step.state.of(ConsumerGroups).groups.values()) {
      const { groupId, members } = group
      forgetConnections(group)
      for (const member of members.values()) {
        startSession(step, groupId, member)
        awaitRevocation(step, groupId, member)
      }
    }
  },
  ids: (state) => state.of(ConsumerGroups).groups.keys(),
  find(step, groupId, earlier) {
    const group = consumerGroup(step, groupId)
    return group === undefined ? earlier : viewOf(step, group)
  },
  checkInvariants: (state) => checkGroups(state.of(ConsumerGroups)),
} satisfies GroupKind

function viewOf(step: GroupStep, group: ConsumerGroup): GroupView {
  const { groupId, members } = group
  const isEmpty = members.size === 0
  const remove = (): void => {
    const records = groupTombstones(groupId, [...members.keys()], [...group.matches.keys()])
    for (const record of records) step.append(record)
  }
  return {
    type: 'consumer',
    // It looks at every member, and a commit does not ask for it.
    get state() {
      return group.state
    },
    protocolType: PROTOCOL_TYPE,
    memberCount: members.size,
    metadata: null,
    describe: (apiVersion) => describeMissing(groupId, apiVersion, 'is not a classic group'),
    checkCommit: (commit) => checkCommit(step, group, commit),
    checkFetch(memberId, memberEpoch) {
      const member = members.get(memberId)
      if (member === undefined) return errorCodes.UNKNOWN_MEMBER_ID
      return memberEpoch === member.current.epoch ? 0 : staleEpoch(member)
    },
    knowsTopics: true,
    isSubscribedTo: (topic) => group.topics.has(topic),
    retentionStart: 'commit',
    isEmpty,
    mayExpire: isEmpty,
    delete: remove,
    admits: (type) => type === 'consumer' || (type === 'classic' && isEmpty),
    makeWayFor(type) {
      if (type !== 'consumer') remove()
    },
    removeMembers(reason) {
      for (const { memberId, current } of members.values()) {
        const fields = { group: groupId, epoch: current.epoch, member: memberId }
        step.note(
          'info',
          'group.member.failed',
          `Member '${memberId}' is removed: ${reason}`,
          fields,
        )
      }
      removeMembers(step, group, [...members.values()])
    },
    renewSession(memberId) {
      const member = members.get(memberId)
      if (member !== undefined) startSession(step, groupId, member)
    },
    ...(!isEmpty && { classicHost: () => classicHost(step, group) }),
  }
}

/** Unlike in a classic group, a commit does not prolong the session. */
function checkCommit(step: GroupStep, group: ConsumerGroup, commit: Commit): number {
  const { memberId, generationIdOrMemberEpoch: epoch, isTransactional } = commit
  if (epoch < 0 && group.members.size === 0) return 0
  // A producer need not say which consumer it works for. Then only its own epoch can fence it.
  if (isTransactional && epoch === -1 && memberId === '' && commit.groupInstanceId === null)
    return 0
  const member = group.members.get(memberId)
  if (member === undefined) return errorCodes.UNKNOWN_MEMBER_ID
  const knowsEpochs = commit.apiVersion >= MEMBER_EPOCH_SINCE
  if (!knowsEpochs && !isTransactional && member.profile.classic === null) {
    return errorCodes.UNSUPPORTED_VERSION
  }
  const { current } = member
  if (epoch === current.epoch) return 0
  // The member may not have seen its newest epoch. That is harmless for what it has had all along.
  const hasHadAll = commit.topics.every(({ name, partitions }) => {
    const topic = step.topics.byName(name)
    const since = topic && current.since.get(topic.id)
    return partitions.every(
      ({ partitionIndex: index }) =>
        !hasPartition(topic, index) || (since?.get(index) ?? Infinity) <= epoch,
    )
  })
  if (epoch < current.epoch && hasHadAll) return 0
  return knowsEpochs ? staleEpoch(member) : errorCodes.ILLEGAL_GENERATION
}

function staleEpoch({ profile }: Member): number {
  return profile.classic === null ? errorCodes.STALE_MEMBER_EPOCH : errorCodes.ILLEGAL_GENERATION
}
