/**
 * Reads and moves the offsets of a group of any kind. A share group commits no offsets. It has a
 * start offset in each partition, which separate requests read and change (KIP-932).
 */
import { byTopic, comparePartitions, partitionName } from '#foundation/base'
import {
  AlterShareGroupOffsetsRequest,
  AlterShareGroupOffsetsResponse,
  DeleteShareGroupOffsetsRequest,
  DeleteShareGroupOffsetsResponse,
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse,
  errorCodes,
} from '#kafka/protocol'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError } from '../errors.ts'
import { commitOffsets, outsider } from '../offsets/commit.ts'
import type { Commit } from '../offsets/commit.ts'
import type { PartitionAnswer } from '../partitions.ts'
import { checkGroupFeature, mustServe } from './group-features.ts'
import { askCoordinator, committedOffsets } from './groups.ts'
import type { CommittedPartitionOffset, GroupRef } from './groups.ts'

/** Returns the committed offsets, or the start offsets of a share group, sorted. */
export function groupOffsets(
  client: ClusterClient,
  { group, kind }: GroupRef,
): Promise<CommittedPartitionOffset[]> {
  return kind === 'share' ? startOffsets(client, group) : committedOffsets(client, group, null)
}

function startOffsets(client: ClusterClient, group: string): Promise<CommittedPartitionOffset[]> {
  const action = `read the offsets of group '${group}'`
  return askCoordinator(client, group, async (node) => {
    mustServe(node, DescribeShareGroupOffsetsRequest, 'share', action)
    const { groups } = await node.send(
      DescribeShareGroupOffsetsRequest,
      DescribeShareGroupOffsetsResponse,
      { groups: [{ groupId: group, topics: null }] },
    )
    const { errorCode = -1, errorMessage, topics = [] } = groups[0] ?? {}
    checkGroupFeature(errorCode, 'share', action, errorMessage)
    const found: CommittedPartitionOffset[] = []
    for (const { topicName: topic, partitions } of topics) {
      for (const { partitionIndex: partition, startOffset: offset, lag, ...rest } of partitions) {
        // The topic was deleted, and the group's state in it is on its way out.
        if (rest.errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION) continue
        const name = partitionName(topic, partition)
        checkError(rest.errorCode, `read the offset of ${name}`, rest.errorMessage)
        if (offset >= 0)
          found.push({ topic, partition, offset, metadata: null, ...(lag >= 0 && { lag }) })
      }
    }
    return found.sort(comparePartitions)
  })
}

/**
 * Sets offsets of a group without members, and creates the group if it is missing. A share group
 * forgets what it has delivered in these partitions.
 *
 * @returns each partition's result; throws KafkaError if the whole request fails
 */
export function setGroupOffsets(
  client: ClusterClient,
  { group, kind }: GroupRef,
  offsets: readonly Commit[],
): Promise<PartitionAnswer[]> {
  const action = `move the offsets of group '${group}'`
  return askCoordinator(client, group, async (node) => {
    if (kind !== 'share') return commitOffsets(node, outsider(group), offsets)
    mustServe(node, AlterShareGroupOffsetsRequest, 'share', action)
    const answer = await node.send(AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, {
      groupId: group,
      topics: byTopic(offsets).map(({ topic, items }) => ({
        topicName: topic,
        partitions: items.map((it) => ({ partitionIndex: it.partition, startOffset: it.offset })),
      })),
    })
    checkGroupFeature(answer.errorCode, 'share', action, answer.errorMessage)
    return answer.responses.flatMap(({ topicName: topic, partitions }) =>
      partitions.map(({ partitionIndex: partition, errorCode }) => ({
        topic,
        partition,
        errorCode,
      })),
    )
  })
}

/**
 * Makes a share group without members forget whole topics.
 *
 * @returns each topic's result; throws KafkaError if the whole request fails
 */
export function deleteShareOffsets(
  client: ClusterClient,
  group: string,
  topics: readonly string[],
): Promise<Array<{ topic: string; errorCode: number; errorMessage: string | null }>> {
  const action = `delete offsets of group '${group}'`
  return askCoordinator(client, group, async (node) => {
    mustServe(node, DeleteShareGroupOffsetsRequest, 'share', action)
    const answer = await node.send(
      DeleteShareGroupOffsetsRequest,
      DeleteShareGroupOffsetsResponse,
      { groupId: group, topics: topics.map((topicName) => ({ topicName })) },
    )
    checkGroupFeature(answer.errorCode, 'share', action, answer.errorMessage)
    return answer.responses.map(({ topicName: topic, errorCode, errorMessage }) => ({
      topic,
      errorCode,
      errorMessage,
    }))
  })
}
