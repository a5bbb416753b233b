/**
 * Reads what a share group has done with the records beyond its start offset. Only
 * ReadShareGroupState reveals that. That API is meant for partition leaders (KIP-932), so it needs
 * the ACL CLUSTER_ACTION.
 */
import type { TopicPartition } from '#foundation/base'
import {
  errorCodes,
  ReadShareGroupStateRequest,
  ReadShareGroupStateResponse,
} from '#kafka/protocol'
import { checkError, KafkaError, retry } from '#client'
import type { ClusterClient } from '#client'

/** The delivery state Available (KIP-932): no member has acquired or finished the record. */
const AVAILABLE = 0

/**
 * Clients whose request failed authorization. They do not send the request again, because a broker
 * logs each denial.
 */
const deniedClients = new WeakSet<ClusterClient>()

interface ShareState {
  /** The offset after the last finished record. */
  readonly finishedEnd: number
  /** The records that a member has acquired and lost. Another may have acquired them since. */
  readonly released: ReadonlyArray<{ readonly from: number; readonly to: number }>
}

/** Null if ACLs deny the request. Throws the client's errors. */
export async function fetchShareState(
  client: ClusterClient,
  groupId: string,
  partition: TopicPartition,
): Promise<ShareState | null> {
  if (deniedClients.has(client)) return null
  try {
    return await retry(client, () => readShareState(client, groupId, partition))
  } catch (error) {
    const isDenied =
      error instanceof KafkaError && error.errorCode === errorCodes.CLUSTER_AUTHORIZATION_FAILED
    if (!isDenied) throw error
    deniedClients.add(client)
    return null
  }
}

async function readShareState(
  client: ClusterClient,
  groupId: string,
  { topic, partition }: TopicPartition,
): Promise<ShareState> {
  const { topicId, partitions } = await client.topic(topic)
  // Apache Kafka requires a leader epoch. The current one fences only former leaders.
  const leaderEpoch = partitions.find((it) => it.partitionIndex === partition)?.leaderEpoch ?? 0
  const node = await client.shareCoordinator(groupId, topicId, partition)
  const { results } = await node.send(ReadShareGroupStateRequest, ReadShareGroupStateResponse, {
    groupId,
    topics: [{ topicId, partitions: [{ partition, leaderEpoch }] }],
  })
  const partitionState = results[0]?.partitions[0]
  const { errorCode = -1, errorMessage, startOffset = 0, stateBatches = [] } = partitionState ?? {}
  checkError(errorCode, `read the state of share group '${groupId}'`, errorMessage)
  return {
    finishedEnd: stateBatches
      .filter(({ deliveryState }) => deliveryState !== AVAILABLE)
      .reduce((end, { lastOffset }) => Math.max(end, lastOffset + 1), startOffset),
    released: stateBatches
      .filter(
        ({ deliveryState, deliveryCount }) => deliveryState === AVAILABLE && deliveryCount > 0,
      )
      .map((it) => ({ from: Math.max(it.firstOffset, startOffset), to: it.lastOffset + 1 })),
  }
}
