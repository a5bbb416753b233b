/**
 * DescribeProducers (61): the idempotent and transactional producers that have state in a partition
 * (KIP-664).
 */
import { Yielder } from '#foundation/io'
import type { Draft } from '#kafka/codec'
import { DescribeProducersApi, errorCodes, errorMessage } from '#kafka/protocol'
import type { DescribeProducersResponse } from '#kafka/protocol'
import { findLeaderEvenIfRestoring } from '#broker/partition-leader'
import type { PartitionOrError } from '#broker/partition-leader'
import { authorizeEachTopic, topicAuthorizerFor } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import { sumOf } from '../response-sizes.ts'
import { TopicPartitionSet } from '../topic-names.ts'

type TopicResponse = Draft<typeof DescribeProducersResponse>['topics'][number]
type PartitionResponse = TopicResponse['partitions'][number]

/** The estimated array elements per partition in the response, assuming a few producers each. */
const PARTITION_ELEMENTS = 4

export const describeProducers = defineHandler(DescribeProducersApi, {
  coalescesIdenticalRequests: true,
  estimateResponseElements: (_broker, { topics }) =>
    sumOf(topics, ({ partitionIndexes }) => partitionIndexes.length * PARTITION_ELEMENTS),
  authorize: authorizeEachTopic((authContext) => topicAuthorizerFor(authContext, 'READ')),
  async handle(broker, request, { scheduler, authorizeTopic }) {
    const yielder = new Yielder(scheduler)
    const topics: TopicResponse[] = []
    const seen = new TopicPartitionSet()
    for (const { name, partitionIndexes } of request.topics) {
      const partitions = await yielder.map(partitionIndexes, (index) => {
        // Reject duplicate partitions, which would multiply the size of the response: a partition
        // may have a hundred thousand producers.
        if (!seen.add(name, index)) return errorResponse(index, errorCodes.INVALID_REQUEST)
        // Also serve topics that are being restored from a backup, because admin tools query every
        // topic that DescribeTopicPartitions lists.
        const partitionOrError = findLeaderEvenIfRestoring(broker, { name }, index, authorizeTopic)
        return partitionOrError instanceof Promise
          ? partitionOrError.then((opened) => describePartition(opened, index))
          : describePartition(partitionOrError, index)
      })
      topics.push({ name, partitions })
    }
    return { topics }
  },
})

function errorResponse(partitionIndex: number, errorCode: number): PartitionResponse {
  return {
    partitionIndex,
    errorCode,
    errorMessage: errorMessage(errorCode),
    activeProducers: [],
  }
}

function describePartition(
  partitionOrError: PartitionOrError,
  partitionIndex: number,
): PartitionResponse {
  if (typeof partitionOrError === 'number') return errorResponse(partitionIndex, partitionOrError)
  // Neither the followers nor the controller have confirmed this leader recently, so it may be
  // stale.
  if (partitionOrError.isLeaseExpired)
    return errorResponse(partitionIndex, errorCodes.NOT_LEADER_OR_FOLLOWER)
  const activeProducers = partitionOrError.log
    .activeProducers()
    .map(({ lastTimestampMs, ...producer }) => ({ ...producer, lastTimestamp: lastTimestampMs }))
  return { partitionIndex, errorCode: 0, activeProducers }
}
