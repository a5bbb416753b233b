/**
 * AssignReplicasToDirs (ReplicationControlManager in Apache Kafka, KIP-858): a broker reports which
 * log dir holds each of its replicas.
 *
 * Beyond Apache Kafka: a replica with a degraded disk asks to leave the ISR by reporting a reserved
 * directory id. The broker may have decided that on older metadata, so the controller ignores the
 * request unless enough other replicas are in sync now. Even then, a leader whose disk hangs hands
 * over leadership, if that lets another replica catch up.
 */
import { partitionKey } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import {
  diskFaultOfDirectory,
  blocksCatchingUp,
  directoryIds,
  hasDirectory,
  isDirectoryOnline,
  minIsrOf,
  LOG_DIRECTORIES_SINCE,
  replicasToRemain,
} from '#kafka/metadata'
import type { MetadataImage, MetadataRecord, PartitionImage } from '#kafka/metadata'
import { AssignReplicasToDirsApi, errorCodes } from '#kafka/protocol'
import type { AssignReplicasToDirsRequest, AssignReplicasToDirsResponse } from '#kafka/protocol'
import type { ControllerContext, Decision, RequestOf, ResponseOf } from '../decision.ts'
import { changePartition } from '../partitions/partition-change.ts'
import { rulesByTopic } from '../partitions/topic-rules.ts'
import { brokerEpochError } from './register-broker.ts'

type Request = RequestOf<typeof AssignReplicasToDirsRequest>
type Response = ResponseOf<typeof AssignReplicasToDirsResponse>

export function assignReplicasToDirs(
  image: MetadataImage,
  request: Request,
  { broker: settings, isAlive }: ControllerContext,
): Decision<Response> {
  const { brokerId, brokerEpoch } = request
  if (image.features.metadataVersion < LOG_DIRECTORIES_SINCE) {
    return {
      records: [],
      response: AssignReplicasToDirsApi.refuse(request, errorCodes.UNSUPPORTED_VERSION),
    }
  }
  const errorCode = brokerEpochError(image.cluster, brokerId, brokerEpoch)
  if (errorCode !== errorCodes.NONE) {
    return { records: [], response: AssignReplicasToDirsApi.refuse(request, errorCode) }
  }
  const rulesOf = rulesByTopic(image, settings, { election: 'online' })
  const isActive = (id: number): boolean => id !== brokerId && image.cluster.isActive(id)
  const withoutBroker = rulesByTopic(image, settings, { isActive })
  // Each record is based on the image, so only the last one for a partition may be written.
  const changes = new Map<string, MetadataRecord | null>()
  const directories = request.directories.map(({ id, topics }) => {
    const isOnline = hasDirectory(image.cluster, brokerId, id)
    const assigned = {
      brokerId,
      id,
      isOnline,
      isAlive,
      rulesOf: isOnline ? rulesOf : withoutBroker,
    }
    return {
      id,
      topics: topics.map(({ topicId, partitions }) => ({
        topicId,
        partitions: partitions.map(({ partitionIndex }) => {
          const change = assignOne(image, assigned, topicId, partitionIndex)
          if (typeof change === 'number') return { partitionIndex, errorCode: change }
          changes.set(partitionKey(topicId, partitionIndex), change)
          return { partitionIndex, errorCode: errorCodes.NONE }
        }),
      })),
    }
  })
  const records = [...changes.values()].filter((change) => change !== null)
  const response = { errorCode: errorCodes.NONE, directories }
  return { records, response, divisible: true }
}

/** A log dir to which a broker assigns replicas. */
interface Assigned {
  readonly brokerId: number
  readonly id: Uuid
  readonly isOnline: boolean
  readonly isAlive: ControllerContext['isAlive']
  readonly rulesOf: ReturnType<typeof rulesByTopic>
}

/**
 * Returns the record, an error code, or null if nothing changes. A replica in an offline directory
 * leaves the ISR and cannot lead.
 */
function assignOne(
  image: MetadataImage,
  assigned: Assigned,
  topicId: Uuid,
  index: number,
): MetadataRecord | null | number {
  const { brokerId, id, isOnline, rulesOf } = assigned
  const topic = image.topics.byId(topicId)
  if (topic === undefined) return errorCodes.UNKNOWN_TOPIC_ID
  const partition = topic.partitions[index]
  if (partition === undefined) return errorCodes.UNKNOWN_TOPIC_OR_PARTITION
  if (!partition.replicas.includes(brokerId)) return errorCodes.NOT_LEADER_OR_FOLLOWER
  const minInSyncReplicas = rulesOf(topic).minInSyncReplicas ?? minIsrOf(null, partition)
  if (!isAllowed(image, assigned, partition, minInSyncReplicas)) {
    // These rules elect another leader, and the ISR stays.
    return handsOver(image, assigned, partition, minInSyncReplicas)
      ? changePartition(topicId, partition, {}, rulesOf(topic))
      : null
  }
  const target = {
    directories: new Map([[brokerId, id]]),
    ...(isOnline ? {} : { isr: partition.isr.filter((other) => other !== brokerId) }),
  }
  return changePartition(topicId, partition, target, rulesOf(topic))
}

/** False for a replica that asks to leave the ISR because of its disk, but must stay. */
function isAllowed(
  { cluster }: MetadataImage,
  { brokerId, id, isAlive }: Assigned,
  partition: PartitionImage,
  minInSyncReplicas: number,
): boolean {
  const cause = diskFaultOfDirectory(id)
  if (cause === null) return true
  const { isr, leader, replicas, directories } = partition
  const current = directories[replicas.indexOf(brokerId)]
  // The other reserved ids must not get lost: they say that the log is gone, short or not created.
  const mayReplace =
    isDirectoryOnline(cluster, partition, brokerId) &&
    (isr.includes(brokerId) || current !== directoryIds.UNASSIGNED)
  if (leader < 0 || !(mayReplace || diskFaultOfDirectory(current) !== null)) return false
  const others = isr.filter((other) => other !== brokerId)
  // If the others are dead, this log may be the only one that is left. A full disk is reported only
  // once, so it cannot wait until a new controller has heard from them.
  const canTakeOver = (other: number): boolean =>
    cause === 'full' || (isAlive(other) && isDirectoryOnline(cluster, partition, other))
  return others.length >= replicasToRemain(cause, minInSyncReplicas) && others.every(canTakeOver)
}

/** True for a leader whose disk hangs, and that must stay in sync until another replica has joined. */
function handsOver(
  { cluster }: MetadataImage,
  { brokerId, id, isAlive }: Assigned,
  partition: PartitionImage,
  minInSyncReplicas: number,
): boolean {
  const canLead = (other: number): boolean =>
    isAlive(other) && cluster.isActive(other) && isDirectoryOnline(cluster, partition, other)
  return (
    diskFaultOfDirectory(id) === 'hanging' &&
    blocksCatchingUp(partition, brokerId, minInSyncReplicas) &&
    partition.isr.every((other) => other === brokerId || canLead(other))
  )
}
