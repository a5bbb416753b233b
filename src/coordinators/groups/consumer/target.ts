/**
 * Keeps the group epoch and the target up to date. Any heartbeat does that, and costs nothing more
 * while both are.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupMetadataManager (`updateSubscriptionMetadata`,
 * `maybeUpdateTargetAssignment`).
 */
import { present } from '../../../base/index.ts'
import type { Subscriber } from '../assignment/assignment.ts'
import { consumerAssignors } from '../assignment/assignors.ts'
import type { GroupConfig } from '../config.ts'
import { appendTarget, targetDueInMs } from '../epochs/target.ts'
import type { GroupStep } from '../kind.ts'
import type { ConsumerGroup } from './group.ts'
import { groupEpochRecord, recordTypes, tombstone } from './records.ts'

/** Apache Kafka also takes an assignor by the name of its class. */
const CLASS_NAME = /^org\.apache\.kafka\.coordinator\.group\.assignor\.(\w+)Assignor$/

/** The names that members may ask for. The first is the default. */
export function offeredAssignors(config: GroupConfig): string[] {
  const names = config.settings().get('group.consumer.assignors')
  const known = names
    .map((name) => CLASS_NAME.exec(name)?.[1]?.toLowerCase() ?? name)
    .filter((name) => consumerAssignors.has(name))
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
}

/** Notes that subscribed topics have come, gone or changed. */
export function refreshHash(step: GroupStep, group: ConsumerGroup): void {
  const { groupId, epochs } = group
  const hash = group.topics.hash(step.config.image())
  if (hash !== epochs.hash) {
    // One reason to assign anew is as good as two.
    const epoch = Math.max(epochs.groupEpoch, epochs.assignmentEpoch + 1)
    step.append(groupEpochRecord(groupId, epoch, hash))
  }
  if (group.hasTopicsRecord) step.append(tombstone(recordTypes.topics, groupId))
}

/** Null if the target is up to date. */
export function nextTargetInMs(step: GroupStep, { groupId, epochs }: ConsumerGroup): number | null {
  if (epochs.assignmentEpoch >= epochs.groupEpoch) return null
  const intervalMs = step.config.settingsOf(groupId).get('consumer.assignment.interval.ms')
  return targetDueInMs(epochs, intervalMs, step.nowMs)
}

export function assignIfDue(step: GroupStep, group: ConsumerGroup): void {
  if (nextTargetInMs(step, group) !== 0) return
  const { groupId, epochs } = group
  const assignor = chosenAssignor(step, group.assignorCounts)
  const members = subscribersOf(group)
  const targets = present(consumerAssignors.get(assignor), 'An offered assignor exists')(
    members,
    (name) => {
      const topic = step.topics.byName(name)
      return topic && { id: topic.id, partitionCount: topic.partitions.length }
    },
  )
  appendTarget(step, recordTypes, groupId, epochs.groupEpoch, members, targets)
  const fields = { group: groupId, epoch: epochs.groupEpoch, members: members.length, assignor }
  step.note('info', 'group.target', `Group '${groupId}' has a new target assignment`, fields)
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
