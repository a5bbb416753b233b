/**
 * OffsetCommit and TxnOffsetCommit. Rules: KIP-447;
 * org.apache.kafka.coordinator.group.OffsetMetadataManager, ClassicGroup (`validateOffsetCommit`).
 */
import { INT64_MAX } from '../../../base/index.ts'
import { errorCodes } from '../../../protocol/index.ts'
import type { CommittingPartition, OffsetCommitAnswer } from '../api.ts'
import type { Group, Member } from '../classic/group.ts'
import { validateMember } from '../classic/members.ts'
import { scheduleSession } from '../classic/rebalance.ts'
import type { CommitEvent } from '../events.ts'
import { refusesAsShareGroup } from '../foreign/group.ts'
import { offsetCommitRecord } from '../records.ts'
import { findGroup } from '../state.ts'
import type { GroupStep } from '../state.ts'

/** From this version on, a missing group is GROUP_ID_NOT_FOUND instead of ILLEGAL_GENERATION. */
const GROUP_ID_NOT_FOUND_SINCE = 9

export function onCommit(step: GroupStep, event: CommitEvent): void {
  const errorCode = checkCommitter(step, event)
  step.producer = event.producer ?? null
  const topics = event.topics.map(({ name, topicId, partitions }) => ({
    name,
    topicId,
    partitions: partitions.map((partition) => {
      const { partitionIndex } = partition
      const refusal =
        partition.refusal || errorCode || checkOffset(partition) || checkMetadata(step, partition)
      if (refusal !== 0) return { partitionIndex, errorCode: refusal }
      const expireTimestampMs =
        event.call.retentionTimeMs === -1 ? -1 : step.nowMs + event.call.retentionTimeMs
      const committed = {
        offset: partition.committedOffset,
        leaderEpoch: partition.committedLeaderEpoch,
        metadata: partition.committedMetadata ?? '',
        commitTimestampMs: step.nowMs,
        expireTimestampMs,
        topicId,
      }
      step.append(offsetCommitRecord(event.call.groupId, name, partitionIndex, committed))
      return { partitionIndex, errorCode: 0 }
    }),
  }))
  const answer: OffsetCommitAnswer = { topics }
  // If every partition was refused, nothing is written and there is no commit to wait for.
  if (step.records.length === 0) step.answer(event.request, answer)
  else step.answerWhenCommitted(event.request, answer)
}

/** An offset beyond ±2^53 was rounded when it was decoded, so OffsetFetch would return another one. Only the two ends of int64 stay exact. */
function checkOffset({ committedOffset }: CommittingPartition): number {
  const isExact = Number.isSafeInteger(committedOffset) || Math.abs(committedOffset) === INT64_MAX
  return isExact ? 0 : errorCodes.OFFSET_OUT_OF_RANGE
}

function checkMetadata(step: GroupStep, { committedMetadata }: CommittingPartition): number {
  const length = committedMetadata?.length ?? 0
  return length > step.config.offsetMetadataLengthMax ? errorCodes.OFFSET_METADATA_TOO_LARGE : 0
}

/** Returns 0 if the caller may commit, otherwise an error code. A commit counts as a heartbeat. */
function checkCommitter(step: GroupStep, { call, apiVersion, producer }: CommitEvent): number {
  if (refusesAsShareGroup(step, call.groupId)) return errorCodes.GROUP_ID_NOT_FOUND
  const group = findGroup(step, call.groupId)
  if (group === null) {
    // A client that only stores offsets creates the group with its first commit.
    if (call.generationIdOrMemberEpoch < 0) return 0
    return apiVersion >= GROUP_ID_NOT_FOUND_SINCE
      ? errorCodes.GROUP_ID_NOT_FOUND
      : errorCodes.ILLEGAL_GENERATION
  }
  // A producer need not say which consumer it works for. Then only its own epoch can fence it.
  if (producer !== undefined && isAnonymous(call)) return 0
  const member = memberOf(group, call)
  if (typeof member === 'number') return member
  // A producer may commit during a rebalance, and is no sign that the consumer is alive.
  if (producer !== undefined) return 0
  if (group.state === 'CompletingRebalance') return errorCodes.REBALANCE_IN_PROGRESS
  if (member !== null) scheduleSession(step, group, member)
  return 0
}

/**
 * Returns the committing member, null if a non-member commits to an empty group, or an error code.
 */
function memberOf(group: Group, call: CommitEvent['call']): Member | null | number {
  const { memberId, groupInstanceId, generationIdOrMemberEpoch: generationId } = call
  if (generationId < 0 && group.state === 'Empty') return null
  if (isAnonymous(call)) return errorCodes.UNKNOWN_MEMBER_ID
  const member = validateMember(group, memberId, groupInstanceId)
  if (typeof member === 'number') return member
  return generationId === group.generationId ? member : errorCodes.ILLEGAL_GENERATION
}

function isAnonymous(call: CommitEvent['call']): boolean {
  return call.generationIdOrMemberEpoch < 0 && call.memberId === '' && call.groupInstanceId === null
}
