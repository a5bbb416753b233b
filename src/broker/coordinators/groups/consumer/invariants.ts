/** Invariants of the consumer groups of a shard. The simulator and the tests check them after each step. */
import { assert, partitionKey } from '#foundation/base'
import { AWAY } from '../epochs/members.ts'
import { count } from '../epochs/target.ts'
import type { ConsumerGroup } from './group.ts'
import { UNREVOKED } from './records.ts'
import type { ConsumerGroups } from './stored.ts'

export function checkGroups({ groups, memberCount }: ConsumerGroups): void {
  let counted = 0
  for (const group of groups.values()) {
    counted += group.members.size
    checkEpochs(group)
    checkOwners(group)
    checkTargets(group)
    checkIndexes(group)
  }
  assert(counted === memberCount, 'The members of the consumer groups are miscounted')
}

function checkEpochs({ groupId, epochs, members }: ConsumerGroup): void {
  const { assignmentEpoch, groupEpoch } = epochs
  assert(assignmentEpoch <= groupEpoch, `The target of '${groupId}' is ahead of the group`)
  for (const { memberId, current } of members.values()) {
    assert(current.epoch <= assignmentEpoch, `'${memberId}' is ahead of the target of '${groupId}'`)
    const mayRevoke = current.state === UNREVOKED && current.epoch !== AWAY
    assert(mayRevoke || current.revoking.size === 0, `Nobody waits for '${memberId}' to revoke`)
  }
}

function checkOwners({ groupId, members, owners }: ConsumerGroup): void {
  let heldCount = 0
  for (const member of members.values()) {
    const { assigned, revoking } = member.current
    for (const [topicId, partitions] of [...assigned, ...revoking]) {
      heldCount += partitions.length
      const isOnlyOwner = partitions.every((index) => owners.get(topicId)?.get(index) === member)
      assert(isOnlyOwner, `A partition of '${member.memberId}' has another owner in '${groupId}'`)
    }
  }
  const ownedCount = [...owners.values()].reduce((sum, { size }) => sum + size, 0)
  assert(heldCount === ownedCount, `Group '${groupId}' miscounts the owners of its partitions`)
}

/** A target that is still due may have been written in part. */
function checkTargets({ groupId, epochs, members }: ConsumerGroup): void {
  if (epochs.assignmentEpoch < epochs.groupEpoch) return
  const names = [...members.values()].flatMap(({ target }) =>
    [...target].flatMap(([topicId, partitions]) =>
      partitions.map((index) => partitionKey(topicId, index)),
    ),
  )
  assert(new Set(names).size === names.length, `Two targets in '${groupId}' share a partition`)
}

function checkIndexes(group: ConsumerGroup): void {
  const { groupId } = group
  const topics = new Set([...group.matches.values()].flatMap((names) => [...names]))
  const regexes = new Map<string, number>()
  let [classicCount, staticCount] = [0, 0]
  for (const member of group.members.values()) {
    const { topicNames, regex, classic, instanceId } = member.profile
    for (const name of topicNames) topics.add(name)
    if (regex !== '') count(regexes, regex, 1)
    if (classic !== null) classicCount += 1
    if (instanceId === null) continue
    staticCount += 1
    assert(group.staticMembers.get(instanceId) === member, `'${instanceId}' has two members`)
  }
  const isRight =
    classicCount === group.classicCount &&
    staticCount === group.staticMembers.size &&
    topics.size === group.topics.size &&
    [...topics].every((name) => group.topics.has(name)) &&
    regexes.size === group.regexCounts.size &&
    [...regexes].every(([regex, members]) => group.regexCounts.get(regex) === members)
  assert(isRight, `The indexes of '${groupId}' disagree with its members`)
}
