/**
 * Implements `GroupKind` for share groups (KIP-932): lists their APIs, restarts their members'
 * sessions after loading, and defines how offset and admin requests treat such a group.
 */
import { assert } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { forgetConnections } from '../epochs/disconnects.ts'
import { describeMissing } from '../kind.ts'
import type { GroupKind, GroupStep, GroupView } from '../kind.ts'
import {
  alterShareGroupOffsets,
  deleteShareGroup,
  deleteShareGroupOffsets,
} from './admin-driver.ts'
import { expireUnused } from './bounds.ts'
import { describeShareGroupOffsets, shareGroupDescribe, stateOf } from './describe.ts'
import { shareGroupHeartbeat } from './heartbeat.ts'
import { checkShareGroup } from './invariants.ts'
import { restartSession } from './members.ts'
import { groupTombstones } from './records.ts'
import { forgetDeletedTopics } from './state-partitions.ts'
import { findShareGroup, ShareGroups, shareGroupsOf } from './stored.ts'
import type { ShareGroup } from './stored.ts'

const TYPE = 'share'

export const share = {
  requests: {
    shareGroupHeartbeat,
    shareGroupDescribe,
    describeShareGroupOffsets,
    alterShareGroupOffsets,
    deleteShareGroupOffsets,
  },
  apply: (state, record) => state.of(ShareGroups).apply(record),
  loaded(step) {
    for (const group of step.state.of(ShareGroups).groups.values()) {
      forgetConnections(group)
      for (const memberId of group.members.keys()) restartSession(step, group.id, memberId)
    }
    // Topics may have been deleted while this partition had no leader.
    forgetDeletedTopics(step)
  },
  topicsDeleted: forgetDeletedTopics,
  expire: expireUnused,
  *ids(state) {
    for (const { id } of shareGroupsOf(state)) yield id
  },
  find(step, groupId, earlier) {
    const group = findShareGroup(step.state, groupId)
    return group === undefined ? earlier : viewOf(step, group)
  },
  checkInvariants(state) {
    for (const group of shareGroupsOf(state)) checkShareGroup(group)
  },
} satisfies GroupKind

/** A share group has no committed offsets, expires by `bounds.ts`, and makes way for no other kind. */
function viewOf(step: GroupStep, group: ShareGroup): GroupView {
  const { id, members } = group
  // Logs the way out, because the responses have no room for it.
  const noteRefusal = (): void => {
    const message = `Cannot use '${id}' as a consumer group: it is a share group. Use another group id, or delete the group`
    step.note('warn', 'group.share.refused', message, { group: id })
  }
  return {
    type: TYPE,
    state: stateOf(group),
    protocolType: TYPE,
    memberCount: members.size,
    countPositions: () =>
      [...group.statePartitions.values()].reduce((sum, one) => sum + one.initialized.size, 0),
    metadata: null,
    describe: (apiVersion) => describeMissing(id, apiVersion, 'is not a classic group'),
    checkCommit() {
      noteRefusal()
      return errorCodes.GROUP_ID_NOT_FOUND
    },
    knowsTopics: true,
    isSubscribedTo: (topic) => group.subscribed.has(topic),
    retentionStart: 'never',
    isEmpty: members.size === 0,
    mayExpire: false,
    deleteWithState: (groups) => deleteShareGroup(groups, id),
    delete() {
      assert(members.size === 0, `The share group '${id}' is deleted only when it is empty`)
      for (const tombstone of groupTombstones(id)) step.append(tombstone)
    },
    admits(type) {
      if (type !== TYPE) noteRefusal()
      return type === TYPE
    },
    makeWayFor() {},
    renewSession(memberId) {
      if (members.has(memberId)) restartSession(step, id, memberId)
    },
  }
}
