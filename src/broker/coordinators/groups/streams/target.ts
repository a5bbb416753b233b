/**
 * Keeps a streams group's epoch and target assignment up to date.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager
 * (`maybeUpdateStreamsTargetAssignment`, `computeDelayedTargetAssignment`).
 */
import { assert } from '#foundation/base'
import { NOT_VALIDATED } from '#kafka/coordinator-records/streams-groups'
import { targetDueInMs } from '../epochs/target.ts'
import type { GroupStep } from '../kind.ts'
import type { StreamsGroupMember, StreamsGroup } from './group.ts'
import { groupEpochRecord, targetEpochRecord, targetRecord } from './records.ts'
import type { Basis } from './records.ts'
import { isSameRoles, NO_TASKS } from './roles.ts'
import type { Roles } from './roles.ts'
import { assignSticky } from './sticky.ts'
import type { Configured, StoredTopology } from './stored-topology.ts'
import { streamsGroup } from './stored.ts'

/** What a target would be computed from now, besides the members. */
export function basisOf(step: GroupStep, group: StreamsGroup, topology: StoredTopology): Basis {
  const { hash, status } = topology.configured(step.config.image())
  const settings = step.config.settingsOf(group.groupId)
  const tags = settings.get('streams.rack.aware.assignment.tags').join(',')
  return {
    ...group.basis,
    hash,
    validatedTopologyEpoch: status === null ? topology.value.epoch : NOT_VALIDATED,
    assignorSettings: [
      { key: 'num.standby.replicas', value: String(settings.get('streams.num.standby.replicas')) },
      ...(tags === '' ? [] : [{ key: 'rack.aware.assignment.tags', value: tags }]),
    ],
  }
}

export function isSameBasis(a: Basis, b: Basis): boolean {
  const [left, right] = [a.assignorSettings ?? [], b.assignorSettings ?? []]
  return (
    a.hash === b.hash &&
    a.validatedTopologyEpoch === b.validatedTopologyEpoch &&
    left.length === right.length &&
    left.every(({ key, value }) => right.some((one) => one.key === key && one.value === value))
  )
}

/** Must share a batch with the record that is the reason. Returns the new epoch. */
export function raiseGroupEpoch(step: GroupStep, group: StreamsGroup, basis: Basis): number {
  const epoch = group.epochs.groupEpoch + 1
  step.append(groupEpochRecord(group.groupId, epoch, basis))
  step.count('streams rebalances')
  return epoch
}

/** How long until the target for `groupEpoch` may be computed; null if the group has it. */
export function nextTargetInMs(
  step: GroupStep,
  { groupId, epochs, delayEndMs }: StreamsGroup,
  groupEpoch = epochs.groupEpoch,
): number | null {
  if (epochs.assignmentEpoch >= groupEpoch) return null
  // Only its timer ends the delay, whatever the wall clock does.
  if (delayEndMs !== null) return Math.max(1, delayEndMs - step.nowMs)
  const intervalMs = step.config.settingsOf(groupId).get('streams.assignment.interval.ms')
  return targetDueInMs({ ...epochs, groupEpoch }, intervalMs, step.nowMs)
}

/**
 * Appends the targets that have changed, and then their epoch. Returns them in the members' order.
 * If only a part reaches the log, the target is still due, and is computed again.
 */
export function assign(
  step: GroupStep,
  groupId: string,
  epoch: number,
  members: readonly StreamsGroupMember[],
  { status, subtopologies }: Configured,
): Roles[] {
  const standbyReplicas = step.config.settingsOf(groupId).get('streams.num.standby.replicas')
  const candidates = members.map(({ profile, target, taskOffsets }) => {
    const { active, standby } = target ?? NO_TASKS
    return { processId: profile.processId, active, standby, offsets: taskOffsets }
  })
  const targets =
    status !== null || subtopologies === null
      ? members.map(() => NO_TASKS)
      : assignSticky(candidates, subtopologies, standbyReplicas).map(({ active, standby }) => ({
          ...NO_TASKS,
          active,
          standby,
        }))
  assert(members.length === targets.length, `Each member of '${groupId}' gets one target`)
  members.forEach(({ memberId, target: before }, index) => {
    const target = targets[index] as Roles
    if (before !== null && isSameRoles(before, target)) return
    step.append(targetRecord(groupId, memberId, target))
  })
  step.append(targetEpochRecord(groupId, epoch, step.nowMs))
  // Only records that exceed a batch are split. A new group's must not be: it needs its topology.
  step.isDivisible = (streamsGroup(step, groupId)?.topology ?? null) !== null
  const fields = { group: groupId, epoch, members: members.length, assignor: 'sticky' }
  step.note('info', 'group.target', `Group '${groupId}' has a new target assignment`, fields)
  return targets
}

/** Holds the first target back, so that the members that start together share one rebalance. */
export function startDelay(step: GroupStep, group: StreamsGroup, delayMs: number): void {
  const { groupId } = group
  group.delayEndMs = step.nowMs + delayMs
  step.schedule(`streams delay/${groupId}`, delayMs, (next) => {
    if (streamsGroup(next, groupId) !== group) return
    group.delayEndMs = null
    const { topology, members, epochs } = group
    if (topology === null || members.size === 0 || nextTargetInMs(next, group) !== 0) return
    // If topics or settings have changed since, the next heartbeat raises the epoch and assigns.
    if (!isSameBasis(group.basis, basisOf(next, group, topology))) return
    const configured = topology.configured(next.config.image())
    assign(next, groupId, epochs.groupEpoch, [...members.values()], configured)
  })
}
