/**
 * A consumer group in which only classic members are left becomes a classic group. Rules:
 * org.apache.kafka.coordinator.group.GroupMetadataManager (`convertToClassicGroup`).
 */
import { groupMetadataRecord } from '#kafka/coordinator-records'
import { cancelTimers } from '../epochs/timeouts.ts'
import { findGroup } from '../kind.ts'
import type { GroupStep } from '../kind.ts'
import { assignmentBytes, PROTOCOL_TYPE } from './consumer-protocol.ts'
import type { ConsumerGroup } from './group.ts'
import { migrationPolicy } from './policy.ts'

/** If the records cannot be written, the group goes on as it is, which serves its members as well. */
export function downgradeIfAllClassic(step: GroupStep, group: ConsumerGroup): void {
  const { groupId, classicCount } = group
  if (classicCount === 0 || classicCount < group.members.size) return
  if (!migrationPolicy(step).mayDowngrade || classicCount > step.config.groupSizeMax) return
  const protocol = [...group.protocolCounts].find(([, count]) => count === classicCount)?.[0]
  if (protocol === undefined) return

  let generation = 0
  const members = Array.from(group.members.values(), ({ memberId, profile, current }) => {
    // A member of another generation would be fenced, and could not commit before it joins again.
    generation = Math.max(generation, current.epoch)
    const { classic } = profile
    const subscription =
      classic?.protocols.find(({ name }) => name === protocol)?.metadata ?? Buffer.alloc(0)
    return {
      memberId,
      groupInstanceId: profile.instanceId,
      clientId: profile.clientId,
      clientHost: profile.clientHost,
      rebalanceTimeout: profile.rebalanceTimeoutMs,
      sessionTimeout: classic?.sessionTimeoutMs ?? 0,
      subscription,
      assignment: assignmentBytes(current.assigned, subscription, step.topics),
    }
  })
  findGroup(step, groupId)?.makeWayFor('classic')
  step.append(
    groupMetadataRecord(groupId, {
      protocolType: PROTOCOL_TYPE,
      generation,
      protocol,
      // Tells the next coordinator that the rebalance below is still due.
      leader: null,
      currentStateTimestamp: step.nowMs,
      members,
    }),
  )
  step.afterAppend((next, errorCode) => {
    if (errorCode !== 0) return
    for (const { memberId } of members) cancelTimers(next, 'consumer', groupId, memberId)
    const message = `Group '${groupId}' goes on as a classic group`
    next.note('info', 'group.downgraded', message, { group: groupId, members: members.length })
    // No member knows that it leads, and only a leader notices new partitions.
    findGroup(next, groupId)?.classic?.restart('only classic members are left')
  })
}
