/**
 * Converts the state of a streams group to records and back, as Apache Kafka's coordinator does.
 * `kafka/coordinator-records/streams-groups/` has the schemas of those records.
 */
import type { Decoded } from '#kafka/codec'
import { keyOf, readValue, TargetEpochValue, valueOf } from '#kafka/coordinator-records'
import type { DraftRecord } from '#kafka/coordinator-records'
import {
  CurrentTasksValue,
  GroupEpochValue,
  NOT_VALIDATED,
  ProfileValue,
  recordTypes,
  TargetValue,
  TopologyValue,
} from '#kafka/coordinator-records/streams-groups'
import type { Since } from '../epochs/members.ts'
import { listOf, listsOf, NO_TASKS, rolesOf, tasksOf } from './roles.ts'
import type { Roles, Tasks } from './roles.ts'
import type { Topology } from './topology.ts'

// The states of a member. Those of a consumer group have other numbers.

/** Has its target. */
export const STABLE = 1
/** Must give up tasks, and keeps its epoch until it has. */
export const UNREVOKED = 2
/** Waits for tasks that others still have. */
export const UNRELEASED = 3

/** What a member has now, as opposed to its target. */
export interface CurrentTasks {
  readonly epoch: number
  readonly previousEpoch: number
  /** STABLE, UNREVOKED or UNRELEASED. */
  readonly state: number
  readonly assigned: Roles
  readonly revoking: Roles
  /** For the active tasks of both. */
  readonly since: Since
}

export const NO_CURRENT_TASKS: CurrentTasks = {
  epoch: 0,
  previousEpoch: 0,
  state: STABLE,
  assigned: NO_TASKS,
  revoking: NO_TASKS,
  since: new Map(),
}

/** What the group epoch was written for. */
export type Basis = Omit<Decoded<typeof GroupEpochValue>, 'epoch'>

export const NO_BASIS: Basis = {
  hash: 0n,
  validatedTopologyEpoch: NOT_VALIDATED,
  assignorSettings: [],
  storedDescriptionEpoch: -1,
  failedDescriptionEpoch: -1,
}

/** What a member has said about itself. */
export type Profile = Decoded<typeof ProfileValue>

export const NO_PROFILE: Profile = {
  instanceId: null,
  rackId: null,
  clientId: '',
  clientHost: '',
  rebalanceTimeoutMs: -1,
  topologyEpoch: -1,
  processId: '',
  userEndpoint: null,
  clientTags: [],
}

export function groupEpochRecord(groupId: string, epoch: number, basis: Basis): DraftRecord {
  const value = valueOf(GroupEpochValue, { ...basis, epoch })
  return { key: keyOf(recordTypes.groupEpoch, groupId), value }
}

export function profileRecord(groupId: string, memberId: string, profile: Profile): DraftRecord {
  const value = valueOf(ProfileValue, profile)
  return { key: keyOf(recordTypes.profile, groupId, memberId), value }
}

export function topologyRecord(groupId: string, topology: Topology): DraftRecord {
  return { key: keyOf(recordTypes.topology, groupId), value: valueOf(TopologyValue, topology) }
}

export function targetEpochRecord(groupId: string, epoch: number, atMs: number): DraftRecord {
  const value = valueOf(TargetEpochValue, { assignmentEpoch: epoch, assignmentTimestamp: atMs })
  return { key: keyOf(recordTypes.targetEpoch, groupId), value }
}

export function targetRecord(groupId: string, memberId: string, target: Roles): DraftRecord {
  const value = valueOf(TargetValue, listsOf(target))
  return { key: keyOf(recordTypes.target, groupId, memberId), value }
}

export function readTarget(value: Buffer): Roles {
  return rolesOf(readValue(TargetValue, value))
}

/** An active task that `since` lacks has come with the record's epoch. */
export function currentTasksRecord(
  groupId: string,
  memberId: string,
  current: CurrentTasks,
): DraftRecord {
  const { assigned, revoking } = current
  const withEpochs = (tasks: Tasks) =>
    listOf(tasks).map(({ subtopologyId, partitions }) => {
      const since = current.since.get(subtopologyId)
      const epochs = partitions.map((index) => since?.get(index) ?? Math.max(current.epoch, 0))
      return { subtopologyId, partitions, epochs }
    })
  const value = valueOf(CurrentTasksValue, {
    ...current,
    ...listsOf(assigned),
    activeTasks: withEpochs(assigned.active),
    revokingActive: withEpochs(revoking.active),
    revokingStandby: listOf(revoking.standby),
    revokingWarmup: listOf(revoking.warmup),
  })
  return { key: keyOf(recordTypes.current, groupId, memberId), value }
}

export function readCurrentTasks(value: Buffer): CurrentTasks {
  const stored = readValue(CurrentTasksValue, value)
  const { epoch, previousEpoch, state, activeTasks, revokingActive } = stored
  const since = new Map<string, Map<number, number>>()
  for (const { subtopologyId, partitions, epochs } of [...activeTasks, ...revokingActive]) {
    const known = since.get(subtopologyId) ?? new Map<number, number>()
    // Kafka 4.1 wrote no epochs.
    partitions.forEach((index, at) => known.set(index, epochs?.[at] ?? Math.max(epoch, 0)))
    since.set(subtopologyId, known)
  }
  const revoking = {
    active: tasksOf(revokingActive),
    standby: tasksOf(stored.revokingStandby),
    warmup: tasksOf(stored.revokingWarmup),
  }
  return { epoch, previousEpoch, state, assigned: rolesOf(stored), revoking, since }
}

/** Apache Kafka cannot load a log that deletes a member before its tasks. */
export function memberTombstones(groupId: string, memberId: string): DraftRecord[] {
  const { current, target, profile } = recordTypes
  return [current, target, profile].map((type) => ({
    key: keyOf(type, groupId, memberId),
    value: null,
  }))
}

/** For a group without members, in the order of `StreamsGroup.createGroupTombstoneRecords`. */
export function groupTombstones(groupId: string): DraftRecord[] {
  const { targetEpoch, groupEpoch, topology } = recordTypes
  return [targetEpoch, groupEpoch, topology].map((type) => ({
    key: keyOf(type, groupId),
    value: null,
  }))
}
