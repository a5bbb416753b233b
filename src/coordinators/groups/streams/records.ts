/**
 * The records of a streams group, byte for byte as Apache Kafka 4.4 writes them
 * (org.apache.kafka.coordinator.group.streams.StreamsCoordinatorRecordHelpers, and the schemas in
 * kafka-group-coordinator).
 */
import {
  array,
  field,
  int16,
  int32,
  int8,
  message,
  nullable,
  string,
  struct,
  uint16,
} from '../../../wire/index.ts'
import type { Decoded } from '../../../wire/index.ts'
import type { DraftRecord } from '../../runtime/index.ts'
import { hash64 } from '../assignment/hash.ts'
import type { Since } from '../epochs/members.ts'
import { keyOf, TargetEpochValue, valueOf } from '../epochs/records.ts'
import type { RecordLayout } from '../kind.ts'
import { readValue } from '../records.ts'
import { listOf, listsOf, NO_TASKS, rolesOf, tasksOf } from './roles.ts'
import type { Roles, Tasks } from './roles.ts'
import type { Topology } from './topology.ts'

export const recordTypes = {
  groupEpoch: 17,
  profile: 19,
  targetEpoch: 20,
  target: 21,
  current: 22,
  topology: 23,
} as const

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

const flexible = { versions: [0, 0], flexibleSince: 0 } as const
const keyValue = { key: string, value: string }
const taskIds = { subtopologyId: string, partitions: array(int32) }

/** The topology is not ready. */
export const NOT_VALIDATED = -1

export const GroupEpochValue = message(
  { name: 'StreamsGroupMetadataValue', ...flexible },
  {
    epoch: int32,
    hash: hash64,
    validatedTopologyEpoch: field(int32, { tag: 0, default: NOT_VALIDATED }),
    assignorSettings: field(nullable(array(keyValue)), { tag: 1 }),
    // These two belong to a plug-in of Apache Kafka (KIP-1331). They are only carried along.
    storedDescriptionEpoch: field(int32, { tag: 2, default: -1 }),
    failedDescriptionEpoch: field(int32, { tag: 3, default: -1 }),
  },
)

/** What the group epoch was written for. */
export type Basis = Omit<Decoded<typeof GroupEpochValue>, 'epoch'>

export const NO_BASIS: Basis = {
  hash: 0n,
  validatedTopologyEpoch: NOT_VALIDATED,
  assignorSettings: [],
  storedDescriptionEpoch: -1,
  failedDescriptionEpoch: -1,
}

export const ProfileValue = message(
  { name: 'StreamsGroupMemberMetadataValue', ...flexible },
  {
    instanceId: nullable(string),
    rackId: nullable(string),
    clientId: string,
    clientHost: string,
    rebalanceTimeoutMs: int32,
    topologyEpoch: int32,
    processId: string,
    userEndpoint: nullable(struct({ host: string, port: uint16 })),
    /** Sorted by key. */
    clientTags: array(keyValue),
  },
)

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

const TargetValue = message(
  { name: 'StreamsGroupTargetAssignmentMemberValue', ...flexible },
  { activeTasks: array(taskIds), standbyTasks: array(taskIds), warmupTasks: array(taskIds) },
)

const heldTasks = array({
  ...taskIds,
  epochs: field(nullable(array(int32)), { tag: 0 }),
})

const CurrentTasksValue = message(
  { name: 'StreamsGroupCurrentMemberAssignmentValue', ...flexible },
  {
    epoch: int32,
    previousEpoch: int32,
    state: int8,
    activeTasks: heldTasks,
    standbyTasks: heldTasks,
    warmupTasks: heldTasks,
    revokingActive: heldTasks,
    revokingStandby: heldTasks,
    revokingWarmup: heldTasks,
  },
)

const topicInfo = {
  name: string,
  partitions: int32,
  replicationFactor: int16,
  topicConfigs: array(keyValue),
}

export const TopologyValue = message(
  { name: 'StreamsGroupTopologyValue', ...flexible },
  {
    epoch: int32,
    subtopologies: array({
      subtopologyId: string,
      sourceTopics: array(string),
      sourceTopicRegex: array(string),
      stateChangelogTopics: array(topicInfo),
      repartitionSinkTopics: array(string),
      repartitionSourceTopics: array(topicInfo),
      copartitionGroups: array({
        sourceTopics: array(int16),
        sourceTopicRegex: array(int16),
        repartitionSourceTopics: array(int16),
      }),
    }),
  },
)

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

export const layouts = new Map<number, RecordLayout>([
  [recordTypes.groupEpoch, ['streamsGroupEpoch', GroupEpochValue]],
  [recordTypes.profile, ['streamsMember', ProfileValue, 'member']],
  [recordTypes.targetEpoch, ['streamsTargetEpoch', TargetEpochValue]],
  [recordTypes.target, ['streamsTarget', TargetValue, 'member']],
  [recordTypes.current, ['streamsAssignment', CurrentTasksValue, 'member']],
  [recordTypes.topology, ['streamsTopology', TopologyValue]],
])
