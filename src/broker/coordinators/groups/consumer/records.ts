/**
 * Converts the state of a consumer group to records and back, as Apache Kafka's coordinator does.
 * `kafka/coordinator-records/consumer-groups/` has the schemas of those records.
 */
import type { Uuid } from '#foundation/base'
import { keyOf, readValue, TargetValue, valueOf } from '#kafka/coordinator-records'
import type { DraftRecord } from '#kafka/coordinator-records'
import {
  CurrentAssignmentValue,
  GroupEpochValue,
  ProfileValue,
  recordTypes,
} from '#kafka/coordinator-records/consumer-groups'
import { assignmentOf, NO_PARTITIONS, topicsOf } from '../assignment/assignment.ts'
import type { Assignment } from '../assignment/assignment.ts'
import type { ClassicProtocol } from '../kind.ts'

/** What a member has said about itself. */
export interface Profile {
  readonly instanceId: string | null
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  /** Sorted, each once. */
  readonly topicNames: readonly string[]
  /** Empty if it has none. */
  readonly regex: string
  readonly rebalanceTimeoutMs: number
  readonly assignor: string | null
  /** Null unless it speaks the classic protocol. */
  readonly classic: {
    readonly sessionTimeoutMs: number
    readonly protocols: readonly ClassicProtocol[]
  } | null
}

export const NO_PROFILE: Profile = {
  instanceId: null,
  rackId: null,
  clientId: '',
  clientHost: '',
  topicNames: [],
  regex: '',
  rebalanceTimeoutMs: -1,
  assignor: null,
  classic: null,
}

/** Has its target. */
export const STABLE = 0
/** Must give up partitions, and keeps its epoch until it has. */
export const UNREVOKED = 1
/** Waits for partitions that others still have. */
export const UNRELEASED = 2

/** What a member has now, as opposed to its target. */
export interface CurrentAssignment {
  readonly epoch: number
  readonly previousEpoch: number
  /** STABLE, UNREVOKED or UNRELEASED. */
  readonly state: number
  readonly assigned: Assignment
  readonly revoking: Assignment
  /** For each partition of both: the member epoch at which it came (KIP-1251). */
  readonly since: ReadonlyMap<Uuid, ReadonlyMap<number, number>>
}

export const NO_CURRENT_ASSIGNMENT: CurrentAssignment = {
  epoch: 0,
  previousEpoch: -1,
  state: STABLE,
  assigned: NO_PARTITIONS,
  revoking: NO_PARTITIONS,
  since: new Map(),
}

export function groupEpochRecord(groupId: string, epoch: number, hash: bigint): DraftRecord {
  const value = valueOf(GroupEpochValue, { epoch, hash })
  return { key: keyOf(recordTypes.groupEpoch, groupId), value }
}

export function profileRecord(groupId: string, memberId: string, profile: Profile): DraftRecord {
  const value = valueOf(ProfileValue, profile)
  return { key: keyOf(recordTypes.profile, groupId, memberId), value }
}

export function readProfile(value: Buffer): Profile {
  // Copied: the classic protocols are views on it, and it is a view on a whole batch.
  const stored = readValue(ProfileValue, Buffer.from(value))
  // A classic member has at least one protocol.
  const classic = stored.classic?.protocols.length === 0 ? null : stored.classic
  return { ...stored, regex: stored.regex ?? '', classic }
}

export function targetRecord(groupId: string, memberId: string, target: Assignment): DraftRecord {
  const value = valueOf(TargetValue, { topicPartitions: topicsOf(target) })
  return { key: keyOf(recordTypes.target, groupId, memberId), value }
}

/** A partition that `since` lacks has come with the current assignment's epoch. */
export function currentAssignmentRecord(
  groupId: string,
  memberId: string,
  current: CurrentAssignment,
): DraftRecord {
  const withEpochs = (assignment: Assignment) =>
    topicsOf(assignment).map(({ topicId, partitions }) => {
      const since = current.since.get(topicId)
      const epochs = partitions.map((index) => since?.get(index) ?? Math.max(current.epoch, 0))
      return { topicId, partitions, epochs }
    })
  const value = valueOf(CurrentAssignmentValue, {
    ...current,
    assigned: withEpochs(current.assigned),
    revoking: withEpochs(current.revoking),
  })
  return { key: keyOf(recordTypes.current, groupId, memberId), value }
}

export function readCurrentAssignment(value: Buffer): CurrentAssignment {
  const { epoch, previousEpoch, state, assigned, revoking } = readValue(
    CurrentAssignmentValue,
    value,
  )
  const since = new Map<Uuid, Map<number, number>>()
  for (const { topicId, partitions, epochs } of [...assigned, ...revoking]) {
    const ofTopic = since.get(topicId) ?? new Map<number, number>()
    // Kafka wrote no epochs before 4.3.
    partitions.forEach((index, at) => ofTopic.set(index, epochs?.[at] ?? Math.max(epoch, 0)))
    since.set(topicId, ofTopic)
  }
  return {
    epoch,
    previousEpoch,
    state,
    assigned: assignmentOf(assigned),
    revoking: assignmentOf(revoking),
    since,
  }
}

export function tombstone(type: number, groupId: string, subject?: string): DraftRecord {
  return { key: keyOf(type, groupId, subject), value: null }
}

/** Apache Kafka cannot load a log that deletes a member before its assignments. */
export function memberTombstones(groupId: string, memberId: string): DraftRecord[] {
  const { current, target, profile } = recordTypes
  return [current, target, profile].map((type) => tombstone(type, groupId, memberId))
}

/**
 * In the order of `ConsumerGroup.createGroupTombstoneRecords`. Apache Kafka insists on all of them,
 * also for keys that were never written.
 */
export function groupTombstones(
  groupId: string,
  memberIds: readonly string[],
  regexes: readonly string[],
): DraftRecord[] {
  const each = (type: number, subjects: readonly string[]) =>
    subjects.map((subject) => tombstone(type, groupId, subject))
  return [
    ...each(recordTypes.current, memberIds),
    ...each(recordTypes.target, memberIds),
    tombstone(recordTypes.targetEpoch, groupId),
    ...each(recordTypes.profile, memberIds),
    ...each(recordTypes.regex, regexes),
    tombstone(recordTypes.topics, groupId),
    tombstone(recordTypes.groupEpoch, groupId),
  ]
}
