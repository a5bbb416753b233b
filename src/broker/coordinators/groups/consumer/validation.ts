/**
 * Validates a ConsumerGroupHeartbeat. No function here changes any state, so a refused request
 * leaves no trace.
 *
 * Rules: org.apache.kafka.coordinator.group.GroupCoordinatorService
 * (`throwIfConsumerGroupHeartbeatRequestIsInvalid`), GroupMetadataManager
 * (`consumerGroupHeartbeat`).
 */
import type { Decoded } from '#kafka/codec'
import { GROUP_VERSION } from '#kafka/metadata'
import type { ConsumerGroupHeartbeatRequest } from '#kafka/protocol'
import type { GroupConfig } from '../config.ts'
import { excessOf, REGEXES_MAX } from '../epochs/heartbeat.ts'
import { flawInCaller, JOINS, refusal } from '../epochs/members.ts'
import type { MemberRefusal } from '../epochs/members.ts'
import type { ConsumerGroup } from './group.ts'
import { regexProblem } from './regex.ts'
import { offeredAssignors } from './target.ts'

export type Heartbeat = Decoded<typeof ConsumerGroupHeartbeatRequest>

/** From this version on, a member chooses its own id (KIP-1082). */
const CUSTOM_ID_SINCE = 1

/** What is wrong with the request whatever the group's state. */
export function checkForm(
  call: Heartbeat,
  apiVersion: number,
  config: GroupConfig,
): MemberRefusal | null {
  const closed = whyNotServed(config)
  if (closed !== null) return refusal('UNSUPPORTED_VERSION', closed)
  const getsId = apiVersion < CUSTOM_ID_SINCE && call.memberEpoch === JOINS && call.memberId === ''
  const flaw = flawInCaller(call, getsId) ?? flawInFields(call)
  if (flaw !== null) return refusal('INVALID_REQUEST', flaw)
  const { serverAssignor } = call
  if (serverAssignor === null || offeredAssignors(config).includes(serverAssignor)) return null
  const message = `Cannot use the assignor '${serverAssignor.slice(0, 255)}': allowed are ${offeredAssignors(config).join(', ')}`
  return refusal('UNSUPPORTED_ASSIGNOR', message)
}

function flawInFields(call: Heartbeat): string | null {
  const { memberEpoch, subscribedTopicNames: names } = call
  const excess = names === null ? null : excessOf(names)
  if (excess !== null) return `Cannot subscribe to ${excess}`
  if (memberEpoch !== JOINS) return null
  if (call.rebalanceTimeoutMs === -1) return 'RebalanceTimeoutMs must be provided in first request.'
  if (call.topicPartitions?.length !== 0) return 'TopicPartitions must be empty when (re-)joining.'
  return names === null && call.subscribedTopicRegex === null
    ? 'Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.'
    : null
}

/** @param regex the one that the member would have after this request */
export function checkRegex(group: ConsumerGroup, regex: string): MemberRefusal | null {
  if (regex === '' || group.matches.has(regex)) return null
  const excess = group.searches.get(regex)?.excess ?? null
  let flaw = excess === null ? null : `it matches ${excess}`
  if (!group.regexCounts.has(regex)) {
    const isOneTooMany = group.regexCounts.size >= REGEXES_MAX
    flaw = isOneTooMany
      ? `the group has ${REGEXES_MAX} different ones already`
      : regexProblem(regex)
  }
  if (flaw === null) return null
  return refusal(
    'INVALID_REGULAR_EXPRESSION',
    `Cannot subscribe to the regular expression: ${flaw}`,
  )
}

/** Returns null if consumer groups are served, otherwise the reason and the way out. */
export function whyNotServed(config: GroupConfig): string | null {
  const protocols = config.settings().get('group.coordinator.rebalance.protocols')
  if (!protocols.some((name) => name.toLowerCase() === 'consumer')) {
    return 'Cannot serve group.protocol=consumer: group.coordinator.rebalance.protocols of this broker does not list "consumer"'
  }
  if (config.featureLevel(GROUP_VERSION) >= 1) return null
  return `Cannot serve group.protocol=consumer: the cluster has ${GROUP_VERSION} 0. Run "highwater feature upgrade ${GROUP_VERSION}=1", or use group.protocol=classic`
}
