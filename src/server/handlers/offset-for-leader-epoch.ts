/**
 * OffsetForLeaderEpoch (23): where an epoch ended, so that a consumer or follower finds out what of
 * its log was truncated (KIP-101, KIP-279, KIP-320).
 */
import { Yielder } from '../../io/index.ts'
import { withPartition } from '../../leading/index.ts'
import type { FoundPartition } from '../../leading/index.ts'
import { LogError } from '../../log/index.ts'
import { errorCodes, OffsetForLeaderEpochApi } from '../../protocol/index.ts'
import type {
  OffsetForLeaderEpochRequest,
  OffsetForLeaderEpochResponse,
} from '../../protocol/index.ts'
import type { Decoded, Draft } from '../../wire/index.ts'
import { defineHandler } from '../handler.ts'
import { gated, topicGate } from '../rights.ts'

type PartitionRequest = Decoded<
  typeof OffsetForLeaderEpochRequest
>['topics'][number]['partitions'][number]
type PartitionResponse = Draft<
  typeof OffsetForLeaderEpochResponse
>['topics'][number]['partitions'][number]

export const offsetForLeaderEpoch = defineHandler(OffsetForLeaderEpochApi, {
  sharesResponses: true,
  rights: gated((asking) =>
    asking.access.has('CLUSTER_ACTION', 'CLUSTER') ? () => 0 : topicGate(asking, 'DESCRIBE'),
  ),
  async handle(broker, request, { turns, useGate }) {
    const yielder = new Yielder(turns)
    const topics: Draft<typeof OffsetForLeaderEpochResponse>['topics'][number][] = []
    for (const { topic, partitions } of request.topics) {
      const answers = await yielder.map(partitions, (asked) =>
        withPartition(broker, { name: topic }, asked.partition, useGate, (found) =>
          lookUpEpochEnd(found, asked),
        ),
      )
      topics.push({ topic, partitions: answers })
    }
    return { topics }
  },
})

function lookUpEpochEnd(
  found: FoundPartition,
  { partition, currentLeaderEpoch, leaderEpoch }: PartitionRequest,
): PartitionResponse {
  const errorCode = typeof found === 'number' ? found : found.checkEpoch(currentLeaderEpoch)
  if (typeof found === 'number' || errorCode !== 0) return { partition, errorCode }
  try {
    return { partition, errorCode: 0, ...found.log.epochEndOffset(leaderEpoch) }
  } catch (error) {
    if (!(error instanceof LogError)) throw error
    return { partition, errorCode: errorCodes.KAFKA_STORAGE_ERROR }
  }
}
