/**
 * OffsetForLeaderEpoch (23): returns the end offset of a leader epoch, with which a consumer or
 * follower detects log truncation (KIP-101, KIP-279, KIP-320).
 */
import { Yielder } from '#foundation/io'
import type { Decoded, Draft } from '#kafka/codec'
import { errorCodes, OffsetForLeaderEpochApi } from '#kafka/protocol'
import type { OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse } from '#kafka/protocol'
import { LogError } from '#storage/log'
import { withPartition } from '#broker/partition-leader'
import type { PartitionOrError } from '#broker/partition-leader'
import { authorizeEachTopic, topicAuthorizerFor } from '../authorization.ts'
import { defineHandler } from '../handler.ts'

type PartitionRequest = Decoded<
  typeof OffsetForLeaderEpochRequest
>['topics'][number]['partitions'][number]
type PartitionResponse = Draft<
  typeof OffsetForLeaderEpochResponse
>['topics'][number]['partitions'][number]

export const offsetForLeaderEpoch = defineHandler(OffsetForLeaderEpochApi, {
  // Identical concurrent requests may be answered with one shared response.
  coalescesIdenticalRequests: true,
  authorize: authorizeEachTopic((authContext) =>
    authContext.access.isAuthorizedUnaudited('CLUSTER_ACTION', 'CLUSTER')
      ? () => 0
      : topicAuthorizerFor(authContext, 'DESCRIBE'),
  ),
  async handle(broker, request, { scheduler, authorizeTopic }) {
    const yielder = new Yielder(scheduler)
    const topics: Draft<typeof OffsetForLeaderEpochResponse>['topics'][number][] = []
    for (const { topic, partitions } of request.topics) {
      const responses = await yielder.map(partitions, (requested) =>
        withPartition(
          broker,
          { name: topic },
          requested.partition,
          authorizeTopic,
          (partitionOrError) => lookUpEpochEnd(partitionOrError, requested),
        ),
      )
      topics.push({ topic, partitions: responses })
    }
    return { topics }
  },
})

function lookUpEpochEnd(
  partitionOrError: PartitionOrError,
  { partition, currentLeaderEpoch, leaderEpoch }: PartitionRequest,
): PartitionResponse {
  const errorCode =
    typeof partitionOrError === 'number'
      ? partitionOrError
      : partitionOrError.checkLeaderEpoch(currentLeaderEpoch)
  if (typeof partitionOrError === 'number' || errorCode !== 0) return { partition, errorCode }
  try {
    return { partition, errorCode: 0, ...partitionOrError.log.epochEndOffset(leaderEpoch) }
  } catch (error) {
    if (!(error instanceof LogError)) throw error
    return { partition, errorCode: errorCodes.KAFKA_STORAGE_ERROR }
  }
}
