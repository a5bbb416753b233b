/**
 * Implements `GroupKind` for streams groups (KIP-1071), whose coordinator assigns the tasks of a
 * Kafka Streams application: defines how offset and admin requests treat such a group.
 *
 * Rules: org.apache.kafka.coordinator.group.streams.StreamsGroup.
 */
import { assert } from '#foundation/base'
import { forgetConnections } from '../epochs/disconnects.ts'
import { checkCommit, checkFetch } from '../epochs/offsets.ts'
import { noteRemoval } from '../epochs/timeouts.ts'
import { describeMissing } from '../kind.ts'
import type { GroupKind, GroupStep, GroupView } from '../kind.ts'
import { afterPositionCheck } from '../request.ts'
import { streamsGroupDescribe } from './describe.ts'
import type { StreamsGroup } from './group.ts'
import { streamsGroupHeartbeat } from './heartbeat.ts'
import { checkGroups } from './invariants.ts'
import { awaitRevocation, removeMembers, startSession } from './members.ts'
import { groupTombstones } from './records.ts'
import { streamsGroup, StreamsGroups } from './stored.ts'

const TYPE = 'streams'

export const streamsKind = {
  requests: {
    streamsGroupHeartbeat: afterPositionCheck(streamsGroupHeartbeat),
    streamsGroupDescribe,
  },
  apply: (state, record) => state.of(StreamsGroups).apply(record),
  /** Members are given their full time to find their new coordinator. */
  loaded(step) {
    for (const group of step.state.of(StreamsGroups).groups.values()) {
      forgetConnections(group)
      for (const member of group.members.values()) {
        startSession(step, group.groupId, member.memberId)
        awaitRevocation(step, group.groupId, member)
      }
    }
  },
  ids: (state) => state.of(StreamsGroups).groups.keys(),
  find(step, groupId, earlier) {
    const group = streamsGroup(step, groupId)
    return group === undefined ? earlier : viewOf(step, group)
  },
  checkInvariants: (state) => checkGroups(state.of(StreamsGroups)),
} satisfies GroupKind

function viewOf(step: GroupStep, group: StreamsGroup): GroupView {
  const { groupId, members, topology } = group
  const isEmpty = members.size === 0
  const remove = (): void => {
    assert(isEmpty, `The streams group '${groupId}' is deleted only when it is empty`)
    for (const record of groupTombstones(groupId)) step.append(record)
  }
  return {
    type: TYPE,
    // It looks at every member, and a commit does not ask for it.
    get state() {
      return group.state
    },
    protocolType: TYPE,
    memberCount: members.size,
    metadata: null,
    describe: (apiVersion) => describeMissing(groupId, apiVersion, 'is not a classic group'),
    checkCommit: (commit) =>
      checkCommit(step, group, commit, ({ current }, { name }) => {
        const subtopologyId = topology?.readers.get(name)
        return subtopologyId === undefined ? undefined : current.since.get(subtopologyId)
      }),
    checkFetch: (memberId, memberEpoch) => checkFetch(members.get(memberId), memberEpoch),
    knowsTopics: true,
    isSubscribedTo: (topic) => !isEmpty && topology?.readers.has(topic) === true,
    retentionStart: 'commit',
    isEmpty,
    mayExpire: isEmpty,
    delete: remove,
    admits: (type) => type === TYPE || (type === 'classic' && isEmpty),
    makeWayFor(type) {
      if (type !== TYPE) remove()
    },
    removeMembers(reason) {
      for (const member of members.values()) {
        noteRemoval(step, groupId, member, `is removed: ${reason}`)
      }
      removeMembers(step, group, [...members.values()])
    },
    renewSession(memberId) {
      if (members.has(memberId)) startSession(step, groupId, memberId)
    },
  }
}
