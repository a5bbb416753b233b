/**
 * AlterPartition (ReplicationControlManager in Apache Kafka; KIP-497, KIP-841, KIP-903): a leader
 * asks for another ISR.
 *
 * Beyond Apache Kafka, which answers INVALID_REQUEST: a leader may ask for an ISR without itself,
 * and so hand the partition over.
 */
import { partitionKey, present } from '#foundation/base'
import { applyRecords } from '#kafka/metadata'
import type { MetadataImage, MetadataRecord, PartitionImage } from '#kafka/metadata'
import { AlterPartitionApi, errorCodes } from '#kafka/protocol'
import type { AlterPartitionRequest, AlterPartitionResponse } from '#kafka/protocol'
import { brokerEpochError } from '../brokers/register-broker.ts'
import type { ControllerContext, Decision, RequestOf, ResponseOf } from '../decision.ts'
import { changePartition } from './partition-change.ts'
import { rulesByTopic } from './topic-rules.ts'

type Request = RequestOf<typeof AlterPartitionRequest>
type Response = ResponseOf<typeof AlterPartitionResponse>
type Asked = Request['topics'][number]['partitions'][number]
type PartitionResponse = Response['topics'][number]['partitions'][number]

/** A member of the proposed ISR. Broker epoch -1 matches any incarnation. */
interface Member {
  readonly brokerId: number
  readonly brokerEpoch: number
}

export function alterPartition(
  image: MetadataImage,
  request: Request,
  context: ControllerContext,
): Decision<Response> {
  const errorCode = brokerEpochError(image.cluster, request.brokerId, request.brokerEpoch)
  if (errorCode !== errorCodes.NONE) {
    return { records: [], response: AlterPartitionApi.refuse(request, errorCode) }
  }
  const changes = new Map<string, MetadataRecord>()
  const refused = new Map<Asked, number>()
  const rulesOf = rulesByTopic(image, context.broker)
  for (const { topicId, partitions } of request.topics) {
    for (const asked of partitions) {
      const key = partitionKey(topicId, asked.partitionIndex)
      // An earlier change in this request has outdated the partition epoch.
      const altered = changes.has(key)
        ? errorCodes.INVALID_UPDATE_VERSION
        : alterOne(image, request.brokerId, topicId, asked, rulesOf, context)
      if (typeof altered === 'number') refused.set(asked, altered)
      else if (altered !== null) changes.set(key, altered)
    }
  }
  const records = [...changes.values()]
  const after = records.length === 0 ? image : applyRecords(image, records)
  const topics = request.topics.map(({ topicId, partitions }) => ({
    topicId,
    partitions: partitions.map((asked) => {
      const errorCode = refused.get(asked)
      if (errorCode !== undefined) return refusal(asked.partitionIndex, errorCode)
      const partition = present(
        after.topics.partition(topicId, asked.partitionIndex),
        'An altered partition exists',
      )
      return answerOf(partition, request.brokerId)
    }),
  }))
  return { records, response: { errorCode: errorCodes.NONE, topics }, divisible: true }
}

/** Returns the record, an error code, or null if nothing changes. */
function alterOne(
  image: MetadataImage,
  brokerId: number,
  topicId: string,
  asked: Asked,
  rulesOf: ReturnType<typeof rulesByTopic>,
  { isAlive }: ControllerContext,
): MetadataRecord | null | number {
  const topic = image.topics.byId(topicId)
  if (topic === undefined) return errorCodes.UNKNOWN_TOPIC_ID
  const before = topic.partitions[asked.partitionIndex]
  if (before === undefined) return errorCodes.UNKNOWN_TOPIC_OR_PARTITION
  const members = membersOf(asked)
  const errorCode = alterationError(image, brokerId, before, asked, members)
  if (errorCode !== errorCodes.NONE) return errorCode
  const target = {
    isr: members.map((member) => member.brokerId),
    leaderRecovering: asked.leaderRecoveryState === RECOVERING,
  }
  const record = changePartition(topicId, before, target, rulesOf(topic))
  if (target.isr.includes(brokerId)) return record
  // The leader cannot tell whether its followers are cut off from it or dead. If they are dead, its
  // log may be the only one that is left.
  const successor = record?.type === 'partitionChange' ? record.value.leader : -1
  const hasSuccessor = successor >= 0 && successor !== brokerId
  return hasSuccessor && target.isr.every(isAlive) ? record : errorCodes.INELIGIBLE_REPLICA
}

const RECOVERING = 1

/** Version 2 names no epochs. */
function membersOf({ newIsr, newIsrWithEpochs }: Asked): readonly Member[] {
  if (newIsrWithEpochs.length > 0) return newIsrWithEpochs
  return newIsr.map((brokerId) => ({ brokerId, brokerEpoch: -1 }))
}

function alterationError(
  { cluster }: MetadataImage,
  brokerId: number,
  before: PartitionImage,
  { leaderEpoch, partitionEpoch, leaderRecoveryState }: Asked,
  members: readonly Member[],
): number {
  // A newer epoch can only come from a newer controller, so this one is no longer active.
  if (leaderEpoch > before.leaderEpoch) return errorCodes.NOT_CONTROLLER
  if (partitionEpoch > before.partitionEpoch) return errorCodes.NOT_CONTROLLER
  if (leaderEpoch < before.leaderEpoch) return errorCodes.FENCED_LEADER_EPOCH
  if (brokerId !== before.leader) return errorCodes.INVALID_REQUEST
  if (partitionEpoch < before.partitionEpoch) return errorCodes.INVALID_UPDATE_VERSION
  const ids = members.map((member) => member.brokerId)
  const isIsr = new Set(ids).size === ids.length && ids.every((id) => before.replicas.includes(id))
  const isHandover = ids.length > 0 && ids.every((id) => before.isr.includes(id))
  if (!isIsr || !(ids.includes(before.leader) || isHandover)) return errorCodes.INVALID_REQUEST
  const isRecovering = leaderRecoveryState === RECOVERING
  if (isRecovering && (ids.length > 1 || !before.leaderRecovering)) {
    return errorCodes.INVALID_REQUEST
  }
  const isEligible = ({ brokerId: id, brokerEpoch }: Member): boolean =>
    cluster.isActive(id) && (brokerEpoch === -1 || cluster.broker(id)?.epoch === brokerEpoch)
  return members.every(isEligible) ? errorCodes.NONE : errorCodes.INELIGIBLE_REPLICA
}

function answerOf(partition: PartitionImage, askedBy: number): PartitionResponse {
  // The change was a handover, or completed a reassignment that took the leadership away.
  if (partition.leader !== askedBy) {
    return refusal(partition.index, errorCodes.NEW_LEADER_ELECTED)
  }
  return {
    partitionIndex: partition.index,
    errorCode: errorCodes.NONE,
    leaderId: partition.leader,
    leaderEpoch: partition.leaderEpoch,
    isr: [...partition.isr],
    leaderRecoveryState: partition.leaderRecovering ? RECOVERING : 0,
    partitionEpoch: partition.partitionEpoch,
  }
}

function refusal(partitionIndex: number, errorCode: number): PartitionResponse {
  return {
    partitionIndex,
    errorCode,
    leaderId: 0,
    leaderEpoch: 0,
    isr: [],
    leaderRecoveryState: 0,
    partitionEpoch: 0,
  }
}
