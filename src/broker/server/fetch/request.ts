/** Version-independent accessors for the fields of a Fetch request. */
import type { Decoded } from '#kafka/codec'
import type { FetchRequest } from '#kafka/protocol'
import type { TopicRef } from '#broker/partition-leader'
import type { PartitionFetchParams } from '#broker/replication'

export type Request = Decoded<typeof FetchRequest>

export const READ_COMMITTED = 1
/** The first version that identifies topics by id. */
export const TOPIC_IDS_SINCE = 13
/** From this version on, a follower sends its broker epoch (KIP-903). */
const REPLICA_STATE_SINCE = 15

/** Identifies the follower that sent a Fetch. */
export interface FetchingReplica {
  readonly nodeId: number
  /** -1 if the request has none. */
  readonly brokerEpoch: number
}

/** Returns the follower that sent the request, or null for a consumer. */
export function fetchingReplica(request: Request, apiVersion: number): FetchingReplica | null {
  const { replicaState } = request
  const nodeId = apiVersion >= REPLICA_STATE_SINCE ? replicaState.replicaId : request.replicaId
  if (nodeId < 0) return null
  const brokerEpoch = apiVersion >= REPLICA_STATE_SINCE ? replicaState.replicaEpoch : -1
  return { nodeId, brokerEpoch }
}

/** The fetch parameters of each partition that the request names. */
export function requestedPartitionsOf(request: Request): PartitionFetchParams[] {
  const fetchParams: PartitionFetchParams[] = []
  for (const { topic, topicId, partitions } of request.topics) {
    for (const requested of partitions) {
      // Copy field by field: a spread costs a microsecond, and there may be tens of thousands.
      fetchParams.push({
        topic,
        topicId,
        partition: requested.partition,
        currentLeaderEpoch: requested.currentLeaderEpoch,
        fetchOffset: requested.fetchOffset,
        lastFetchedEpoch: requested.lastFetchedEpoch,
        logStartOffset: requested.logStartOffset,
        partitionMaxBytes: requested.partitionMaxBytes,
      })
    }
  }
  return fetchParams
}

/** Identifies the partition's topic by id or by name, depending on the API version. */
export function topicRefOf({ topic, topicId }: PartitionFetchParams, apiVersion: number): TopicRef {
  return apiVersion >= TOPIC_IDS_SINCE ? { topicId } : { name: topic }
}
