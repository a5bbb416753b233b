/** Invariants of the streams groups of a shard. The simulator and the tests check them after each step. */
import { assert } from '#foundation/base'
import { overlaps } from '../assignment/assignment.ts'
import { AWAY } from '../epochs/members.ts'
import type { StreamsGroup } from './group.ts'
import { UNREVOKED } from './records.ts'
import { hasTasks } from './roles.ts'
import type { StreamsGroups } from './stored.ts'

export function checkGroups({ groups, memberCount }: StreamsGroups): void {
  let counted = 0
  for (const group of groups.values()) {
    counted += group.members.size
    checkMembers(group)
    checkOwners(group)
    checkTargets(group)
    checkIndexes(group)
  }
  assert(counted === memberCount, 'The members of the streams groups are miscounted')
}

function checkMembers({ groupId, epochs, members }: StreamsGroup): void {
  const { assignmentEpoch, groupEpoch } = epochs
  assert(assignmentEpoch <= groupEpoch, `The target of '${groupId}' is ahead of the group`)
  for (const { memberId, current } of members.values()) {
    const { epoch, state, assigned, revoking } = current
    assert(epoch <= assignmentEpoch, `'${memberId}' is ahead of the target of '${groupId}'`)
    const mayRevoke = state === UNREVOKED && epoch !== AWAY
    assert(mayRevoke || !hasTasks(revoking), `Nobody waits for '${memberId}' to revoke`)
    assert(!overlaps(assigned.active, assigned.standby), `'${memberId}' has a task in two roles`)
  }
}

/** No task is active twice. */
function checkOwners({ groupId, members, owners }: StreamsGroup): void {
  let heldCount = 0
  for (const member of members.values()) {
    const { assigned, revoking } = member.current
    for (const [id, partitions] of [...assigned.active, ...revoking.active]) {
      heldCount += partitions.length
      const isOnlyOwner = partitions.every((index) => owners.get(id)?.get(index) === member)
      assert(isOnlyOwner, `A task of '${member.memberId}' is active twice in '${groupId}'`)
    }
  }
  const ownedCount = [...owners.values()].reduce((sum, { size }) => sum + size, 0)
  assert(heldCount === ownedCount, `Group '${groupId}' miscounts the owners of its tasks`)
}

/** A target that is still due may have been written in part, or for other process ids. */
function checkTargets({ groupId, epochs, members }: StreamsGroup): void {
  if (epochs.assignmentEpoch < epochs.groupEpoch) return
  const seen = new Set<string>()
  const once = (...place: Array<string | number>): void => {
    const name = JSON.stringify(place)
    assert(!seen.has(name), `The target of '${groupId}' has the task ${name} twice`)
    seen.add(name)
  }
  for (const { target, profile } of members.values()) {
    for (const role of ['active', 'standby'] as const) {
      for (const [id, partitions] of target?.[role] ?? []) {
        for (const index of partitions) {
          if (role === 'active') once(id, index)
          once(id, index, profile.processId)
        }
      }
    }
  }
}

function checkIndexes({ groupId, members, staticMembers, processes }: StreamsGroup): void {
  let staticCount = 0
  for (const member of members.values()) {
    const { instanceId, processId } = member.profile
    assert(processes.get(processId)?.has(member) === true, `'${processId}' lacks a member`)
    if (instanceId === null) continue
    staticCount += 1
    assert(staticMembers.get(instanceId) === member, `'${instanceId}' has two members`)
  }
  const inProcesses = [...processes.values()].reduce((sum, { size }) => sum + size, 0)
  const isRight = staticCount === staticMembers.size && inProcesses === members.size
  assert(isRight, `The indexes of '${groupId}' disagree with its members`)
}
