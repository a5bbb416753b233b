/** Asserts that a share group's epochs, subscriptions and assignments are consistent. */
import { assert } from '#foundation/base'
import type { ShareGroup } from './stored.ts'

/** Throws AssertionError. These hold after every step, also after one that could not be appended. */
export function checkShareGroup({
  id,
  epochs,
  members,
  subscribed,
  statePartitions,
}: ShareGroup): void {
  const name = `share group '${id}'`
  assert(epochs.assignmentEpoch <= epochs.groupEpoch, `The target of ${name} is ahead of it`)
  const names = new Set<string>()
  for (const { memberId, subscription, current } of members.values()) {
    const member = `Member ${memberId} of ${name}`
    assert(current.memberEpoch <= epochs.assignmentEpoch, `${member} is ahead of the target`)
    assert(current.previousEpoch <= current.memberEpoch, `${member} has gone back`)
    for (const topic of subscription.topics) names.add(topic)
    for (const [topicId, partitions] of current.assigned) {
      // A deleted topic leaves the state partition metadata at once, and a member at its next heartbeat.
      const initialized = statePartitions.get(topicId)?.initialized
      const hasState = partitions.every((partition) => initialized?.has(partition) ?? true)
      assert(hasState, `${member} has a partition without state`)
    }
  }
  const isCounted = subscribed.size === names.size && [...names].every((one) => subscribed.has(one))
  assert(isCounted, `The topics of ${name} are not those of its members`)
}
