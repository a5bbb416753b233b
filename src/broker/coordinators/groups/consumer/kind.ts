/**
 * Implements `GroupKind` for consumer groups (KIP-848), whose coordinator computes the assignment:
 * defines how offset requests, offset expiry and admin requests treat such a group.
 *
 * Rules: org.apache.kafka.coordinator.group.modern.consumer.ConsumerGroup (`validateOffsetCommit`,
 * `validateOffsetFetch`, `offsetExpirationCondition`), KIP-1251.
 */
import { forgetConnections } from '../epochs/disconnects.ts'
import { checkCommit, checkFetch } from '../epochs/offsets.ts'
import { noteRemoval } from '../epochs/timeouts.ts'
import { describeMissing } from '../kind.ts'
import type { GroupKind, GroupStep, GroupView } from '../kind.ts'
import { afterPositionCheck } from '../request.ts'
import { consumerGroupDescribe } from './describe.ts'
import { PROTOCOL_TYPE } from './consumer-protocol.ts'
import type { ConsumerGroup } from './group.ts'
import { consumerGroupHeartbeat } from './heartbeat.ts'
import { checkGroups } from './invariants.ts'
import { awaitRevocation, removeMembers, startSession } from './members.ts'
import { classicHost } from './classic-members.ts'
import { groupTombstones } from './records.ts'
import { consumerGroup, ConsumerGroups } from './stored.ts'

export const consumer = {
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
    checkCommit: (commit) =>
      checkCommit(step, group, commit, ({ current }, topic) => current.since.get(topic.id)),
    checkFetch: (memberId, memberEpoch) => checkFetch(members.get(memberId), memberEpoch),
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
      for (const member of members.values())
        noteRemoval(step, groupId, member, `is removed: ${reason}`)
      removeMembers(step, group, [...members.values()])
    },
    renewSession(memberId) {
      const member = members.get(memberId)
      if (member !== undefined) startSession(step, groupId, member)
    },
    ...(!isEmpty && { classicHost: () => classicHost(step, group) }),
  }
}
