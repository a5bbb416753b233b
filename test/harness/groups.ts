/** Puts a group into states that real consumers pass through. */
import type { TopicPartition } from '#foundation/base'
import {
  AddOffsetsToTxnRequest,
  AddOffsetsToTxnResponse,
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
  TxnOffsetCommitRequest,
  TxnOffsetCommitResponse,
} from '#kafka/protocol'
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import { askCoordinator } from '#client/admin'
import type { ManualProducer } from './transactions.ts'

/**
 * Adds a member that takes its partitions and reads nothing, until its session times out. Returns
 * the function with which it leaves.
 */
export async function joinIdly(
  client: ClusterClient,
  groupId: string,
  topic: string,
  memberId = 'idler',
): Promise<() => Promise<void>> {
  const member = { groupId, memberId, rebalanceTimeoutMs: 60_000 }
  const beat = (memberEpoch: number): Promise<void> =>
    askCoordinator(client, groupId, async (node) => {
      const request = { ...member, memberEpoch, subscribedTopicNames: [topic], topicPartitions: [] }
      const answer = await node.send(
        ConsumerGroupHeartbeatRequest,
        ConsumerGroupHeartbeatResponse,
        request,
      )
      checkError(answer.errorCode, 'send a heartbeat')
    })
  await beat(0)
  return () => beat(-1)
}

/** Adds an offset of the group to the producer's transaction, and leaves that open. On a single node. */
export function commitInTransaction(
  client: ClusterClient,
  { identity }: ManualProducer,
  groupId: string,
  { topic, partition, offset }: TopicPartition & { readonly offset: number },
): Promise<void> {
  const request = { ...identity, groupId }
  const partitions = [
    { partitionIndex: partition, committedOffset: offset, committedMetadata: null },
  ]
  return askCoordinator(client, groupId, async (node) => {
    const added = await node.send(AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, request)
    checkError(added.errorCode, 'add offsets')
    const commit = { ...request, topics: [{ name: topic, partitions }] }
    const { topics } = await node.send(TxnOffsetCommitRequest, TxnOffsetCommitResponse, commit, {
      versionMax: 4,
    })
    checkError(topics[0]?.partitions[0]?.errorCode ?? -1, 'commit an offset')
  })
}
