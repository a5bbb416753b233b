/**
 * Validates a StreamsGroupHeartbeat, beyond the checks in `epochs/members.ts`. No function here
 * changes any state, so a refused request leaves no trace.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupCoordinatorService
 * (`throwIfStreamsGroupHeartbeatRequestIsInvalid`).
 */
import type { Decoded } from '#kafka/codec'
import type { StreamsGroupHeartbeatRequest } from '#kafka/protocol'
import { flawInCaller, JOINS, refusal } from '../epochs/members.ts'
import type { MemberRefusal } from '../epochs/members.ts'
import { holds } from './group.ts'
import type { StreamsGroupMember, TaskOffset } from './group.ts'
import { ROLES, rolesOf } from './roles.ts'
import type { Roles } from './roles.ts'
import type { Configured, StoredTopology } from './stored-topology.ts'
import { checkTopology } from './topology-check.ts'

export type Heartbeat = Decoded<typeof StreamsGroupHeartbeatRequest>

/** They stay in memory while the member lives. docs/reference/limits.md states the same. */
const TASK_OFFSETS_MAX = 100_000

/** What is wrong with the request whatever the group's state. */
export function checkForm(call: Heartbeat): MemberRefusal | null {
  const flaw = flawInCaller(call) ?? flawInFields(call)
  if (flaw !== null) return refusal('INVALID_REQUEST', flaw)
  return call.topology && checkTopology(call.topology)
}

function flawInFields(call: Heartbeat): string | null {
  const offsetCount = Math.max(call.taskOffsets?.length ?? 0, call.taskEndOffsets?.length ?? 0)
  if (offsetCount > TASK_OFFSETS_MAX) {
    return `Cannot keep the offsets of ${offsetCount} tasks for one member: allowed are ${TASK_OFFSETS_MAX}`
  }
  const lists = [call.activeTasks, call.standbyTasks, call.warmupTasks]
  if (call.memberEpoch !== JOINS) {
    if (call.topology !== null) return 'Topology can only be provided when (re-)joining.'
    const isPartial = lists.includes(null) && lists.some((list) => list !== null)
    return isPartial ? 'If one task-type is non-null, all must be non-null.' : null
  }
  if (call.rebalanceTimeoutMs === -1) return 'RebalanceTimeoutMs must be provided in first request.'
  if (lists.some((list) => list?.length !== 0)) {
    return 'ActiveTasks, StandbyTasks and WarmupTasks must be empty when (re-)joining.'
  }
  return call.topology === null ? 'Topology must be non-null when (re-)joining.' : null
}

/** Null if the request does not say. */
export function ownedIn({ activeTasks, standbyTasks, warmupTasks }: Heartbeat): Roles | null {
  return (
    activeTasks &&
    standbyTasks &&
    warmupTasks &&
    rolesOf({ activeTasks, standbyTasks, warmupTasks })
  )
}

/**
 * Keeps one offset for each task of the topology, and drops the rest: a state directory may hold
 * the stores of an earlier topology. Nothing else bounds what these cost in memory.
 */
export function offsetsOfTasks(
  offsets: readonly TaskOffset[],
  topology: StoredTopology,
  { subtopologies }: Configured,
): TaskOffset[] {
  const ids = new Map(topology.value.subtopologies.map(({ subtopologyId: id }) => [id, id]))
  const kept = new Map<string, TaskOffset>()
  for (const { subtopologyId: named, partition, offset } of offsets) {
    // All entries share the topology's string.
    const subtopologyId = ids.get(named)
    const taskCount = subtopologies?.get(named)?.taskCount ?? Infinity
    if (subtopologyId === undefined || partition < 0 || partition >= taskCount) continue
    kept.set(`${partition} ${subtopologyId}`, { subtopologyId, partition, offset })
  }
  return [...kept.values()]
}

/** A task that the member has from this coordinator may have ended with its topic. It is revoked. */
export function checkOwned(
  owned: Roles | null,
  member: StreamsGroupMember | undefined,
  { status, subtopologies }: Configured,
): MemberRefusal | null {
  if (owned === null || status !== null) return null
  for (const [id, partitions] of ROLES.flatMap((role) => [...owned[role]])) {
    const taskCount = subtopologies?.get(id)?.taskCount ?? 0
    const unknown = partitions.find(
      (index) => (index < 0 || index >= taskCount) && !(member && holds(member, id, index)),
    )
    if (unknown === undefined) continue
    const message = `The member owns task ${unknown} of the subtopology '${id.slice(0, 255)}', which has ${taskCount} tasks.`
    return refusal('INVALID_REQUEST', message)
  }
  return null
}
