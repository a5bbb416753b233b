/**
 * DescribeTopicPartitions (75): a paginated description of topics, including the eligible leader
 * replicas (KIP-966).
 */
import { ZERO_UUID } from '#foundation/base'
import type { Decoded, Draft } from '#kafka/codec'
import type { MetadataImage, TopicImage } from '#kafka/metadata'
import { DescribeTopicPartitionsApi, errorCodes } from '#kafka/protocol'
import type {
  DescribeTopicPartitionsRequest,
  DescribeTopicPartitionsResponse,
} from '#kafka/protocol'
import { ALL_TOPIC_OPERATIONS } from '../authorized-operations.ts'
import { defineHandler } from '../handler.ts'
import { offlineReplicas } from '../offline-replicas.ts'
import { sumOf } from '../response-sizes.ts'
import { isInternalTopic } from '../topic-names.ts'
import { topicDescribeAuthorizerFor, withAuthorizedOperations } from './metadata.ts'

type Request = Decoded<typeof DescribeTopicPartitionsRequest>
type Response = Draft<typeof DescribeTopicPartitionsResponse>
type TopicResponse = Response['topics'][number]

export const describeTopicPartitions = defineHandler(DescribeTopicPartitionsApi, {
  coalescesIdenticalRequests: true,
  estimateResponseElements(broker, { topics: requested, responsePartitionLimit }) {
    const { topics } = broker.image()
    const partitionCount =
      requested.length === 0
        ? topics.partitionCount
        : sumOf(requested, ({ name }) => topics.byName(name)?.partitions.length ?? 0)
    const pageSize = Math.min(
      broker.settings.describedPartitionsMax,
      Math.max(1, responsePartitionLimit),
    )
    // A partition has twice as many arrays in this response as in a Metadata response.
    return requested.length + 2 * Math.min(partitionCount, pageSize)
  },
  async authorize(request, authContext) {
    const response = await authContext.runHandler(request, {
      authorizeTopic: topicDescribeAuthorizerFor(authContext, request.topics),
    })
    const topics = response.topics.map((topic) =>
      withAuthorizedOperations(authContext.access, topic),
    )
    return { ...response, topics }
  },
  handle(broker, request, { authorizeTopic }) {
    const image = broker.image()
    const errorCode = validateCursor(request)
    if (errorCode !== 0) return DescribeTopicPartitionsApi.refuse(request, errorCode)
    const { describedPartitionsMax } = broker.settings
    let remainingPartitions = Math.min(
      describedPartitionsMax,
      Math.max(1, request.responsePartitionLimit),
    )
    const topics: TopicResponse[] = []
    for (const name of topicNamesFromCursor(image, request)) {
      const authorizationError = authorizeTopic?.(name) ?? 0
      if (authorizationError !== 0) {
        // When listing all topics, skip an unauthorized topic, so that not even the cursor reveals
        // its name.
        if (request.topics.length > 0) topics.push(topicError(name, authorizationError))
        continue
      }
      const from = request.cursor?.topicName === name ? request.cursor.partitionIndex : 0
      if (remainingPartitions === 0)
        return { topics, nextCursor: { topicName: name, partitionIndex: from } }
      const topic = image.topics.byName(name)
      if (topic === undefined) {
        topics.push(topicError(name, errorCodes.UNKNOWN_TOPIC_OR_PARTITION))
        continue
      }
      const to = Math.min(topic.partitions.length, from + remainingPartitions)
      topics.push(topicResponse(image, topic, from, to))
      remainingPartitions -= Math.max(0, to - from)
      if (to < topic.partitions.length)
        return { topics, nextCursor: { topicName: name, partitionIndex: to } }
    }
    return { topics, nextCursor: null }
  },
})

/** The sorted names of the requested topics, or of all topics, starting at the cursor. */
function topicNamesFromCursor(
  image: MetadataImage,
  { topics, cursor }: Request,
): readonly string[] {
  const names =
    topics.length > 0 ? [...new Set(topics.map(({ name }) => name))].sort() : allTopicNames(image)
  return cursor === null ? names : names.filter((name) => name >= cursor.topicName)
}

/** Caches the sorted topic names per metadata image, because every page of a listing needs them. */
const sortedNames = new WeakMap<MetadataImage['topics'], readonly string[]>()

function allTopicNames({ topics }: MetadataImage): readonly string[] {
  return sortedNames.getOrInsertComputed(topics, () =>
    Array.from(topics, ({ name }) => name).sort(),
  )
}

/** Returns 0 if the cursor is absent or valid. It must point into one of the requested topics. */
function validateCursor({ topics, cursor }: Request): number {
  if (cursor === null) return 0
  const isRequested = topics.length === 0 || topics.some(({ name }) => name === cursor.topicName)
  return isRequested && cursor.partitionIndex >= 0 ? 0 : errorCodes.INVALID_REQUEST
}

function topicError(name: string, errorCode: number): TopicResponse {
  return {
    errorCode,
    name,
    topicId: ZERO_UUID,
    partitions: [],
    topicAuthorizedOperations: ALL_TOPIC_OPERATIONS,
  }
}

function topicResponse(
  image: MetadataImage,
  topic: TopicImage,
  from: number,
  to: number,
): TopicResponse {
  return {
    errorCode: 0,
    name: topic.name,
    topicId: topic.id,
    isInternal: isInternalTopic(topic.name),
    partitions: topic.partitions.slice(from, to).map((partition) => ({
      errorCode: partition.leader >= 0 ? 0 : errorCodes.LEADER_NOT_AVAILABLE,
      partitionIndex: partition.index,
      leaderId: partition.leader,
      leaderEpoch: partition.leaderEpoch,
      replicaNodes: [...partition.replicas],
      isrNodes: [...partition.isr],
      eligibleLeaderReplicas: [...partition.elr],
      lastKnownElr: [...partition.lastKnownElr],
      offlineReplicas: offlineReplicas(image, partition),
    })),
    topicAuthorizedOperations: ALL_TOPIC_OPERATIONS,
  }
}
