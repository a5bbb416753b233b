/**
 * ShareGroupHeartbeat: a member joins, stays or leaves, and learns its partitions. Several members
 * may have the same partition, so each member gets its target assignment at once.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`shareGroupHeartbeat`).
 */
import { isSameList, present } from '#foundation/base'
import type { Decoded, Draft } from '#kafka/codec'
import { errorCodes, ShareGroupHeartbeatApi } from '#kafka/protocol'
import type { ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse } from '#kafka/protocol'
import { filtered, isSame, topicsOf } from '../assignment/assignment.ts'
import { disconnectUnheard, watchConnection } from '../epochs/disconnects.ts'
import { excessOf, hurriedIntervalMs, inSteps } from '../epochs/heartbeat.ts'
import { findGroup } from '../kind.ts'
import type { GroupCoordinator, GroupStep } from '../kind.ts'
import { routed } from '../request.ts'
import type { Asked } from '../request.ts'
import { checkRoom } from './bounds.ts'
import { endsOfNew, firstStartOf, startsAtLatest } from './first-starts.ts'
import type { Ends } from './first-starts.ts'
import { awaitReconnect, hashWith, raiseEpoch, removeMember, restartSession } from './members.ts'
import { currentRecord, statePartitionsRecord, sortedNames, subscriptionRecord } from './records.ts'
import type { Subscription } from './records.ts'
import { checkFeature, notFound, refusal } from './refusals.ts'
import type { ShareGroupRefusal } from './refusals.ts'
import { unlisted, withInitializing } from './state-partitions.ts'
import { startStateSync } from './state-sync-driver.ts'
import { findShareGroup, ShareGroup } from './stored.ts'
import type { ShareGroupMember } from './stored.ts'
import { nextTargetInMs, updateTarget } from './target.ts'
import { isAdministered } from './task-driver.ts'

type Heartbeat = Decoded<typeof ShareGroupHeartbeatRequest>

interface HeartbeatResult {
  readonly response: Draft<typeof ShareGroupHeartbeatResponse>
  readonly isStateSyncDue?: boolean
}

const JOIN = 0
const LEAVE = -1
/** The length of a UUID, which is what clients send. */
const MEMBER_ID_LENGTH_MAX = 36

export const shareGroupHeartbeat = routed(ShareGroupHeartbeatApi, async (groups, call, context) => {
  const { groupId, subscribedTopicNames: named } = call
  const refused = checkFeature(groups.options.config) ?? checkForm(call)
  if (refused !== null) return answerWith(call, refused).response
  const isLatest = named !== null && startsAtLatest(groups.options, groupId)
  const ends = isLatest ? await endsOfNew(groups, groupId, named) : null
  if (call.memberEpoch === JOIN && isAdministered(groups, groupId)) {
    const why = 'The offsets of the group are being changed.'
    return ShareGroupHeartbeatApi.refuse(call, errorCodes.COORDINATOR_LOAD_IN_PROGRESS, why)
  }
  const outcome = await groups.handle<HeartbeatResult>(groupId, (step, id) =>
    onHeartbeat(groups, step, { id, call, context }, ends),
  )
  if (!outcome.ok) return ShareGroupHeartbeatApi.refuse(call, outcome.errorCode)
  if (outcome.response.isStateSyncDue === true) startStateSync(groups, groupId)
  const { response } = outcome.response
  if (response.errorCode === 0) {
    const { memberId } = call
    watchConnection(groups, context.onDisconnect, call, (step, closed) =>
      awaitReconnect(step, groupId, memberId, closed),
    )
  }
  return response
})

function answerWith(
  call: Heartbeat,
  { errorCode, errorMessage }: ShareGroupRefusal,
): HeartbeatResult {
  return { response: ShareGroupHeartbeatApi.refuse(call, errorCode, errorMessage) }
}

function checkForm(call: Heartbeat): ShareGroupRefusal | null {
  const { groupId, memberId, memberEpoch, rackId, subscribedTopicNames: topics } = call
  const invalid = (why: string): ShareGroupRefusal => refusal(errorCodes.INVALID_REQUEST, why)
  if (groupId.trim() === '') return invalid('The group id is empty.')
  if (memberId.trim() === '' || memberId.length > MEMBER_ID_LENGTH_MAX) {
    return invalid(`A member id must have 1 to ${MEMBER_ID_LENGTH_MAX} characters.`)
  }
  if (rackId?.trim() === '') return invalid('The rack id is empty.')
  if (memberEpoch < LEAVE) return invalid(`There is no member epoch ${memberEpoch}.`)
  if (memberEpoch === JOIN && (topics === null || topics.length === 0)) {
    return invalid('A member must subscribe to a topic when it joins.')
  }
  const excess = excessOf(topics ?? [])
  return excess === null ? null : invalid(`Cannot subscribe to ${excess}.`)
}

function onHeartbeat(
  groups: GroupCoordinator,
  step: GroupStep,
  asked: Asked<Heartbeat, HeartbeatResult>,
  ends: Ends | null,
): void {
  const { id, call } = asked
  const { groupId, memberId, memberEpoch } = call
  const known = findShareGroup(step.state, groupId)
  const refused =
    checkMember(step, known, call) ?? (known ? null : checkRoom(groups, step, groupId))
  if (refused !== null) return step.answerWhenCommitted(id, answerWith(call, refused))
  // Only a group's first record creates it in the state.
  const stored = (next: GroupStep) => present(findShareGroup(next.state, groupId), 'a stored group')
  if (memberEpoch === LEAVE) {
    removeMember(step, stored(step), memberId)
    const response = { errorCode: 0, memberId, memberEpoch, heartbeatIntervalMs: 0 }
    return step.answerWhenCommitted(id, { response })
  }
  const group = known ?? new ShareGroup(groupId)
  if (memberEpoch === JOIN) {
    disconnectUnheard(group, (other, closed) => awaitReconnect(step, groupId, other, closed))
  }
  restartSession(step, groupId, memberId)
  subscribe(step, group, asked, ends)
  inSteps(
    step,
    [
      (next) => updateTarget(next, stored(next)),
      (next) => next.answerWhenCommitted(id, reconcile(next, stored(next), asked)),
    ],
    (next, errorCode) => next.answer(id, answerWith(call, refusal(errorCode))),
  )
}

function checkMember(step: GroupStep, group: ShareGroup | undefined, call: Heartbeat) {
  const { groupId, memberId, memberEpoch } = call
  const isJoining = memberEpoch === JOIN
  if (group === undefined) {
    return isJoining && findGroup(step, groupId) === null ? null : notFound(step, groupId)
  }
  const current = group.members.get(memberId)?.current
  if (current === undefined) {
    if (!isJoining) return refusal(errorCodes.UNKNOWN_MEMBER_ID)
    const sizeMax = step.config.settings().get('group.share.max.size')
    const why = `The share group has ${sizeMax} members, the most that group.share.max.size allows.`
    return group.members.size < sizeMax ? null : refusal(errorCodes.GROUP_MAX_SIZE_REACHED, why)
  }
  // A member that sends its previous epoch has missed our answer.
  if ([JOIN, LEAVE, current.memberEpoch, current.previousEpoch].includes(memberEpoch)) return null
  const why = `The member has epoch ${current.memberEpoch}, not ${memberEpoch}. It must join again.`
  return refusal(errorCodes.FENCED_MEMBER_EPOCH, why)
}

/**
 * Stores what has changed about the member, the partitions that the group meets for the first time,
 * where those start, and the epoch that follows from it all, in one batch.
 */
function subscribe(
  step: GroupStep,
  group: ShareGroup,
  { call, context }: Asked<Heartbeat, HeartbeatResult>,
  ends: Ends | null,
): void {
  const { memberId, subscribedTopicNames: named } = call
  const before = group.members.get(memberId)?.subscription
  const isSameTopics = named === null || isSameList(sortedNames(named), before?.topics ?? [])
  const subscription: Subscription = {
    rackId: call.rackId ?? before?.rackId ?? null,
    clientId: context.clientId,
    clientHost: `/${context.session.clientHost}`,
    topics: isSameTopics ? (before?.topics ?? []) : sortedNames(named),
  }
  if (!isSameTopics || !isSameClient(subscription, before)) {
    step.append(subscriptionRecord(group.id, memberId, subscription))
  }
  const hash = isSameTopics
    ? group.subscribed.hash(step.config.image())
    : hashWith(step, group, memberId, subscription.topics)
  if (!isSameTopics || hash !== group.epochs.hash) raiseEpoch(step, group, hash)

  const added = isSameTopics
    ? []
    : subscription.topics.filter((name) => !group.subscribed.has(name))
  const places = unlisted(step, group.statePartitions, [...group.subscribed.names(), ...added])
  if (places.length === 0) return
  const listed = places.map((place) => ({ ...place, start: firstStartOf(group, place, ends) }))
  step.append(statePartitionsRecord(group.id, withInitializing(group.statePartitions, listed)))
  group.isResting = false
}

function isSameClient(a: Subscription, b: Subscription | undefined): boolean {
  return a.rackId === b?.rackId && a.clientId === b.clientId && a.clientHost === b.clientHost
}

/** Gives the member its target, without the topics that it has given up since that was computed. */
function reconcile(
  step: GroupStep,
  group: ShareGroup,
  { call, context }: Asked<Heartbeat, HeartbeatResult>,
): HeartbeatResult {
  const { memberId } = call
  const member = present(group.members.get(memberId), 'a stored member')
  member.connection = context.onDisconnect
  const { current } = member
  const memberEpoch = group.epochs.assignmentEpoch
  const isNewEpoch = memberEpoch !== current.memberEpoch
  const isFullRequest = call.subscribedTopicNames !== null
  const assigned = isNewEpoch || isFullRequest ? subscribedPart(step, member) : current.assigned
  const isChanged = assigned !== current.assigned && !isSame(assigned, current.assigned)
  if (isNewEpoch || isChanged) {
    const previousEpoch = isNewEpoch ? current.memberEpoch : current.previousEpoch
    step.append(currentRecord(group.id, memberId, { memberEpoch, previousEpoch, assigned }))
  }
  const isTold = isChanged || isFullRequest || call.memberEpoch !== current.memberEpoch
  const response = {
    errorCode: 0,
    memberId,
    memberEpoch,
    heartbeatIntervalMs: nextHeartbeatInMs(step, group, member, assigned.size > 0),
    assignment: isTold ? { topicPartitions: topicsOf(assigned) } : null,
  }
  return { response, isStateSyncDue: !group.isResting }
}

function subscribedPart(step: GroupStep, { subscription, target }: ShareGroupMember) {
  const topicIds = new Set(subscription.topics.map((name) => step.topics.byName(name)?.id))
  return filtered(target, (topicId) => topicIds.has(topicId))
}

/** A member that can expect more partitions comes back sooner. */
function nextHeartbeatInMs(
  step: GroupStep,
  group: ShareGroup,
  member: ShareGroupMember,
  hasPartitions: boolean,
): number {
  const usualMs = step.config.settingsOf(group.id).get('share.heartbeat.interval.ms')
  const { size } = group.members
  const dueInMs = nextTargetInMs(step, group)
  const isInitializing = [...group.statePartitions.values()].some(
    ({ name, initializing }) => initializing.size > 0 && member.subscription.topics.includes(name),
  )
  const isWaiting = isInitializing || (!hasPartitions && dueInMs === null)
  member.waitingSinceMs = isWaiting ? (member.waitingSinceMs ?? step.nowMs) : null
  if (member.waitingSinceMs !== null) {
    return hurriedIntervalMs(usualMs, size, { waitedMs: step.nowMs - member.waitingSinceMs })
  }
  // The partitions of a member whose connection has closed are about to become free.
  const newsInMs = dueInMs ?? group.removalDueMs - step.nowMs
  if (dueInMs === null && newsInMs < 0) return usualMs
  return hurriedIntervalMs(usualMs, size, { dueInMs: newsInMs })
}
