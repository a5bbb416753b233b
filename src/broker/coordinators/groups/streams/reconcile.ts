/**
 * Moves one member of a streams group towards its target assignment. The member first revokes the
 * tasks that are not in its target, and keeps its epoch until it confirms the revocation. Then it
 * gets the target's epoch, and each new task as soon as that task is free.
 *
 * At most one member runs a task as active. The members of one process share a state directory, so
 * only one of them may have a given task, in any role. A task that changes its role at the same
 * member does so in one heartbeat response, so that the member keeps the task's stores.
 *
 * Rules: org.apache.kafka.coordinator.group.streams.CurrentAssignmentBuilder.
 */
import {
  difference,
  filtered,
  intersection,
  isSame,
  overlaps,
  union,
} from '../assignment/assignment.ts'
import { epochsOf } from '../epochs/members.ts'
import { holds } from './group.ts'
import type { StreamsGroupMember, StreamsGroup } from './group.ts'
import { STABLE, UNRELEASED, UNREVOKED } from './records.ts'
import type { CurrentTasks } from './records.ts'
import { hasTasks, isSameRoles, NO_TASKS, ROLES } from './roles.ts'
import type { Roles, Tasks } from './roles.ts'

interface Report {
  /** What the member says it has. Null says nothing, and so never confirms a revocation. */
  readonly owned: Roles | null
  /** It may be about to take tasks from an earlier answer, which `owned` does not name yet. */
  readonly mayLag: boolean
}

/**
 * Returns what the member's current tasks become, or null if nothing changes.
 *
 * @param member with its newest profile and target, which need not be in the group yet
 * @param former the same member in the group, or the static one that it replaces
 */
export function nextCurrentTasks(
  group: StreamsGroup,
  member: StreamsGroupMember,
  former: StreamsGroupMember | undefined,
  targetEpoch: number,
  { owned, mayLag }: Report,
): CurrentTasks | null {
  const { current, profile } = member
  const hasMoved = former !== undefined && former.profile.processId !== profile.processId
  const isRevoking = current.state === UNREVOKED
  if (isRevoking && stillHas(owned, current.revoking, current.assigned)) return null
  if (current.state === STABLE && current.epoch === targetEpoch && !hasMoved) return null

  const siblings = [...(group.processes.get(profile.processId) ?? [])].filter((it) => it !== former)
  const unshared = (tasks: Tasks): Tasks =>
    filtered(tasks, (id, index) => !siblings.some((other) => holds(other, id, index)))
  // The tasks that it brings into another process may be there already.
  const keep = (had: Tasks, wanted: Tasks): Tasks =>
    hasMoved ? unshared(intersection(had, wanted)) : intersection(had, wanted)
  const [had, target] = [current.assigned, member.target ?? NO_TASKS]
  const active = keep(had.active, target.active)
  // A standby that is to become active stays until the active task is free.
  const standby = keep(had.standby, union(target.standby, target.active))
  const revoking = {
    active: difference(had.active, active),
    standby: difference(had.standby, standby),
    warmup: had.warmup,
  }
  const demoted = unshared(intersection(revoking.active, target.standby))
  const kept = { ...NO_TASKS, active, standby: union(standby, demoted) }
  // A member that has just what it keeps would never confirm.
  const isBehind = mayLag && owned !== null && !isSameRoles(owned, kept)
  if (hasTasks(revoking) && (stillHas(owned, revoking, kept) || isBehind)) {
    // With another epoch, a repeat of the last confirmation cannot pass for the next one.
    const epoch = isRevoking ? Math.min(current.epoch + 1, targetEpoch) : current.epoch
    return changed(current, { epoch, state: UNREVOKED, assigned: kept, revoking })
  }

  // What the member itself has just given up is free for it, too (KAFKA-16147).
  const free = filtered(difference(target.active, active), (id, index) => {
    const owner = group.owners.get(id)?.get(index)
    return owner === undefined || owner === former
  })
  const granted = unshared(free)
  const assigned = {
    ...NO_TASKS,
    active: union(active, granted),
    standby: difference(union(standby, unshared(difference(target.standby, standby))), granted),
  }
  const isDone = isSame(assigned.active, target.active) && isSame(assigned.standby, target.standby)
  return changed(current, {
    epoch: targetEpoch,
    state: isDone ? STABLE : UNRELEASED,
    assigned,
    revoking: NO_TASKS,
    since: epochsOf(active, current.since),
  })
}

/** True unless the member has said that it has given all of `revoking` up. */
function stillHas(owned: Roles | null, revoking: Roles, assigned: Roles): boolean {
  if (owned === null || ROLES.some((role) => overlaps(owned[role], revoking[role]))) return true
  // It has not heard yet that this standby had become active.
  return overlaps(owned.standby, difference(revoking.active, assigned.standby))
}

function changed(current: CurrentTasks, changes: Partial<CurrentTasks>): CurrentTasks | null {
  const next = { ...current, ...changes, previousEpoch: current.epoch }
  const isUnchanged =
    next.epoch === current.epoch &&
    next.state === current.state &&
    isSameRoles(next.assigned, current.assigned) &&
    isSameRoles(next.revoking, current.revoking)
  return isUnchanged ? null : next
}
