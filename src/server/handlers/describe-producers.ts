/**
 * DescribeProducers (61): the idempotent and transactional producers that a partition remembers
 * (KIP-664).
 */
import { Yielder } from '../../io/index.ts'
import { findLeader } from '../../leading/index.ts'
import type { FoundPartition } from '../../leading/index.ts'
import { DescribeProducersApi, errorCodes, errorMessage } from '../../protocol/index.ts'
import type { DescribeProducersResponse } from '../../protocol/index.ts'
import type { Draft } from '../../wire/index.ts'
import { sumOf } from '../response-sizes.ts'
import { defineHandler } from '../handler.ts'
import { gated, topicGate } from '../rights.ts'
import { NamedPartitions } from '../topic-names.ts'

type TopicResponse = Draft<typeof DescribeProducersResponse>['topics'][number]
type PartitionResponse = TopicResponse['partitions'][number]

/** A partition with the usual few producers. */
const PARTITION_ELEMENTS = 4

export const describeProducers = defineHandler(DescribeProducersApi, {
  sharesResponses: true,
  responseElements: (_broker, { topics }) =>
    sumOf(topics, ({ partitionIndexes }) => partitionIndexes.length * PARTITION_ELEMENTS),
  rights: gated((asking) => topicGate(asking, 'READ')),
  async handle(broker, request, { turns, useGate }) {
    const yielder = new Yielder(turns)
    const topics: TopicResponse[] = []
    const named = new NamedPartitions()
    for (const { name, partitionIndexes } of request.topics) {
      const partitions = await yielder.map(partitionIndexes, (index) => {
        // Refuse duplicates, because a partition may have a hundred thousand producers.
        if (!named.add(name, index)) return refusal(index, errorCodes.INVALID_REQUEST)
        // Tools ask about all topics that DescribeTopicPartitions shows, also those under restore.
        const found = findLeader(broker, { name }, index, useGate)
        return found instanceof Promise
          ? found.then((late) => describePartition(late, index))
          : describePartition(found, index)
      })
      topics.push({ name, partitions })
    }
    return { topics }
  },
})

function refusal(partitionIndex: number, errorCode: number): PartitionResponse {
  return {
    partitionIndex,
    errorCode,
    errorMessage: errorMessage(errorCode),
    activeProducers: [],
  }
}

function describePartition(found: FoundPartition, partitionIndex: number): PartitionResponse {
  if (typeof found === 'number') return refusal(partitionIndex, found)
  if (found.isInDoubt) return refusal(partitionIndex, errorCodes.NOT_LEADER_OR_FOLLOWER)
  const activeProducers = found.log
    .activeProducers()
    .map(({ lastTimestampMs, ...producer }) => ({ ...producer, lastTimestamp: lastTimestampMs }))
  return { partitionIndex, errorCode: 0, activeProducers }
}
