/**
 * Keeps a consumer group's epoch and target assignment up to date. Every heartbeat checks both, and
 * the check is cheap while neither has to change.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`updateSubscriptionMetadata`,
 * `maybeUpdateTargetAssignment`).
 */
import { present } from '#foundation/base'
import { recordTypes } from '#kafka/coordinator-records/consumer-groups'
import { consumerAssignorOf } from '#kafka/metadata'
import type { Action } from '../../runtime/index.ts'
import type { Assignment, Assignor, Subscriber } from '../assignment/assignment.ts'
import { assignRange } from '../assignment/range.ts'
import { assignUniform } from '../assignment/uniform.ts'
import type { GroupConfig } from '../config.ts'
import { appendTarget, targetDueInMs } from '../epochs/target.ts'
import type { GroupStep } from '../kind.ts'
import type { ConsumerGroup } from './group.ts'
import { groupEpochRecord, targetRecord, tombstone } from './records.ts'
import { consumerGroup } from './stored.ts'

/** The assignors that a member of a consumer group can ask for, by name. */
const consumerAssignors: ReadonlyMap<string, Assignor> = new Map([
  ['uniform', assignUniform],
  ['range', assignRange],
])

/** Writing the targets of so many members, or of so many partitions, takes a few milliseconds. */
const SLICE_MEMBERS = 50
const SLICE_PARTITIONS = 1_000

/** The names that members may ask for. The first is the default. */
export function offeredAssignors(config: GroupConfig): string[] {
  const names = config.settings().get('group.consumer.assignors')
  const known = names.flatMap((name) => consumerAssignorOf(name) ?? [])
  return known.length > 0 ? known : [...consumerAssignors.keys()]
}

/** The assignor with the most votes. In a tie, the one that is offered first. */
export function chosenAssignor(step: GroupStep, votes: ReadonlyMap<string, number>): string {
  const votesFor = (name: string): number => votes.get(name) ?? 0
  return offeredAssignors(step.config).reduce((best, name) =>
    votesFor(name) > votesFor(best) ? name : best,
  )
}

/** Must share a batch with the record that is the reason. The hash follows in a later step. */
export function raiseGroupEpoch(step: GroupStep, { groupId, epochs }: ConsumerGroup): void {
  step.append(groupEpochRecord(groupId, epochs.groupEpoch + 1, epochs.hash))
  step.count('consumer rebalances')
}

/** Notes that subscribed topics have come, gone or changed. */
export function refreshHash(step: GroupStep, group: ConsumerGroup): void {
  // The target under way may not know of the change, which therefore needs the epoch after it.
  if (group.isAssigning) return
  const { groupId, epochs } = group
  const hash = group.topics.hash(step.config.image())
  if (hash !== epochs.hash) {
    // One reason to assign anew is as good as two.
    const epoch = Math.max(epochs.groupEpoch, epochs.assignmentEpoch + 1)
    step.append(groupEpochRecord(groupId, epoch, hash))
    if (epoch > epochs.groupEpoch) step.count('consumer rebalances')
  }
  if (group.hasTopicsRecord) step.append(tombstone(recordTypes.topics, groupId))
}

/** Null if the target is up to date. */
export function nextTargetInMs(step: GroupStep, { groupId, epochs }: ConsumerGroup): number | null {
  if (epochs.assignmentEpoch >= epochs.groupEpoch) return null
  const intervalMs = step.config.settingsOf(groupId).get('consumer.assignment.interval.ms')
  return targetDueInMs(epochs, intervalMs, step.nowMs)
}

/** A small group has its target in this step. A large one gets it over several turns of the loop. */
export function assignIfDue(step: GroupStep, group: ConsumerGroup): void {
  if (group.isAssigning || nextTargetInMs(step, group) !== 0) return
  if (isSmall(step, group)) return finish(step, group, compute(step, group))
  group.isAssigning = true
  later(step, group, (next) => {
    const plan = compute(next, group)
    later(next, group, (last) => writeSlice(last, group, plan))
  })
}

function isSmall(step: GroupStep, { members, topics }: ConsumerGroup): boolean {
  let partitionCount = 0
  for (const name of topics.names()) {
    partitionCount += step.topics.byName(name)?.partitions.length ?? 0
  }
  return members.size <= SLICE_MEMBERS && partitionCount <= SLICE_PARTITIONS
}

/** A target that is yet to be written. */
interface Plan {
  readonly epoch: number
  readonly assignor: string
  readonly changes: Array<readonly [Subscriber, Assignment]>
}

function compute(step: GroupStep, group: ConsumerGroup): Plan {
  const assignor = chosenAssignor(step, group.assignorCounts)
  const assign = present(consumerAssignors.get(assignor), 'An offered assignor exists')
  const members = subscribersOf(group)
  const targets = assign(members, (name) => {
    const topic = step.topics.byName(name)
    return topic && { id: topic.id, partitionCount: topic.partitions.length }
  })
  const changes = members
    .map((member, index) => [member, targets[index] as Assignment] as const)
    .filter(([member, target]) => target !== member.target)
  return { epoch: group.epochs.groupEpoch, assignor, changes }
}

function writeSlice(step: GroupStep, group: ConsumerGroup, plan: Plan): void {
  const length = sliceLength(plan.changes)
  const isLast = length === plan.changes.length
  if (isLast) finish(step, group, plan)
  else appendChanges(step, group, plan.changes.splice(0, length))
  step.afterAppend((next, errorCode) => {
    // After a failure the target is still due, and the next heartbeat begins again.
    if (isLast || errorCode !== 0) group.isAssigning = false
    else later(next, group, (last) => writeSlice(last, group, plan))
  })
}

/** A member's target is one record, so the last one may overfill the slice. */
function sliceLength(changes: Plan['changes']): number {
  let [length, partitionCount] = [0, 0]
  for (const [, target] of changes) {
    if (length === SLICE_MEMBERS || partitionCount >= SLICE_PARTITIONS) break
    length += 1
    for (const partitions of target.values()) partitionCount += partitions.length
  }
  return length
}

function appendChanges(step: GroupStep, group: ConsumerGroup, changes: Plan['changes']): void {
  for (const [{ memberId, instanceId }, target] of changes) {
    // It may have been replaced since. If it has left, that has raised the group epoch again.
    const member = group.members.get(memberId) ?? group.staticMembers.get(instanceId ?? '')
    if (member !== undefined) step.append(targetRecord(group.groupId, member.memberId, target))
  }
  step.isDivisible = true
}

function finish(step: GroupStep, group: ConsumerGroup, { epoch, assignor, changes }: Plan): void {
  const { groupId } = group
  appendChanges(step, group, changes)
  appendTarget(step, recordTypes, groupId, epoch, [], [])
  const fields = { group: groupId, epoch, members: group.members.size, assignor }
  step.note('info', 'group.target', `Group '${groupId}' has a new target assignment`, fields)
}

/** Goes on in a later turn of the loop, unless the group is gone by then. */
function later(step: GroupStep, group: ConsumerGroup, action: Action<GroupStep>): void {
  step.schedule(`consumer target/${group.groupId}`, 0, (next) => {
    if (consumerGroup(next, group.groupId) === group) action(next)
  })
}

/** Members with equal subscriptions share one list of topics, which the assignors reward. */
function subscribersOf(group: ConsumerGroup): Subscriber[] {
  const lists = new Map<string, Map<string, readonly string[]>>()
  return Array.from(group.members.values(), ({ memberId, names, profile, target }) => {
    const { instanceId, topicNames, regex } = profile
    const matches = group.matches.get(regex)
    if (matches === undefined) return { memberId, instanceId, topics: topicNames, target }
    const byNames = lists.get(regex) ?? new Map<string, readonly string[]>()
    const key = names?.key ?? ''
    const topics = byNames.get(key) ?? [...topicNames, ...matches]
    lists.set(regex, byNames.set(key, topics))
    return { memberId, instanceId, topics, target }
  })
}
