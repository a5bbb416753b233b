/**
 * DeleteRecords (21): moves the log start, here and on all replicas that are alive; the space comes
 * back when whole segments lie below it (KIP-107).
 */
import { Yielder } from '../../io/index.ts'
import type { Clock } from '../../io/index.ts'
import { findRecovered } from '../../leading/index.ts'
import type { TopicGate } from '../../leading/index.ts'
import { LogError } from '../../log/index.ts'
import { DeleteRecordsApi, errorCodes } from '../../protocol/index.ts'
import type { DeleteRecordsRequest, DeleteRecordsResponse } from '../../protocol/index.ts'
import { awaitLogStart } from '../../replication/index.ts'
import type { Partition } from '../../replication/index.ts'
import type { Decoded, Draft } from '../../wire/index.ts'
import { defineHandler } from '../handler.ts'
import { gated, topicGate } from '../rights.ts'
import type { Broker } from '../services.ts'
import { isInternalTopic } from '../topic-names.ts'

type Request = Decoded<typeof DeleteRecordsRequest>
type PartitionResponse = Draft<typeof DeleteRecordsResponse>['topics'][number]['partitions'][number]

const HIGH_WATERMARK = -1

export const deleteRecords = defineHandler(DeleteRecordsApi, {
  rights: gated((asking) => topicGate(asking, 'DELETE')),
  async handle(broker, request, { turns, useGate }) {
    const { clock } = broker.io
    const endMs = clock.monotonicMs() + request.timeoutMs
    const yielder = new Yielder(turns)
    const topics: Array<{ name: string; partitions: LocalDeletion[] }> = []
    for (const [name, offsets] of offsetsByTopic(request)) {
      const partitions = await yielder.map([...offsets], ([partitionIndex, offset]) =>
        deleteUpTo(broker, name, partitionIndex, offset, useGate),
      )
      topics.push({ name, partitions })
    }
    // Wait for the followers of all partitions in parallel.
    return {
      topics: await Promise.all(
        topics.map(async ({ name, partitions }) => ({
          name,
          partitions: await Promise.all(
            partitions.map((moved) => awaitFollowers(moved, clock, endMs)),
          ),
        })),
      ),
    }
  },
})

/** The result of the local deletion. Followers may still have the records. */
interface LocalDeletion {
  readonly answer: PartitionResponse
  /** Null: there is nothing to wait for. */
  readonly partition: Partition | null
}

async function awaitFollowers(
  { answer, partition }: LocalDeletion,
  clock: Clock,
  endMs: number,
): Promise<PartitionResponse> {
  if (partition === null) return answer
  const timeoutMs = Math.max(0, endMs - clock.monotonicMs())
  const errorCode = await awaitLogStart(partition, answer.lowWatermark ?? 0, clock, timeoutMs)
  return errorCode === 0 ? answer : { ...answer, errorCode, lowWatermark: -1 }
}

/**
 * Topic → partition → offset. As in Kafka, only the last entry for a partition counts, because each
 * costs a disk write.
 */
function offsetsByTopic({ topics }: Request): Map<string, Map<number, number>> {
  const byTopic = new Map<string, Map<number, number>>()
  for (const { name, partitions } of topics) {
    const offsets = byTopic.get(name) ?? new Map<number, number>()
    for (const { partitionIndex, offset } of partitions) offsets.set(partitionIndex, offset)
    byTopic.set(name, offsets)
  }
  return byTopic
}

async function deleteUpTo(
  broker: Broker,
  name: string,
  partitionIndex: number,
  offset: number,
  gate: TopicGate | undefined,
): Promise<LocalDeletion> {
  const refuse = (errorCode: number): LocalDeletion => ({
    answer: { partitionIndex, lowWatermark: -1, errorCode },
    partition: null,
  })
  if (isInternalTopic(name)) return refuse(gate?.(name) || errorCodes.INVALID_TOPIC_EXCEPTION)
  const found = await findRecovered(broker, { name }, partitionIndex, gate)
  if (typeof found === 'number') return refuse(found)
  const { cleanupCompact, cleanupDelete } = found.log.config
  if (cleanupCompact && !cleanupDelete) return refuse(errorCodes.POLICY_VIOLATION)
  if (found.isEndUnknown && (offset === HIGH_WATERMARK || offset > found.highWatermark)) {
    return refuse(errorCodes.LEADER_NOT_AVAILABLE)
  }
  const target = offset === HIGH_WATERMARK ? found.highWatermark : offset
  if (target < 0 || target > found.highWatermark) return refuse(errorCodes.OFFSET_OUT_OF_RANGE)
  return moveLogStart(found, target).then(
    (lowWatermark): LocalDeletion => ({
      answer: { partitionIndex, lowWatermark, errorCode: 0 },
      partition: found,
    }),
    (error: unknown) => {
      if (error instanceof LogError) return refuse(errorCodes.KAFKA_STORAGE_ERROR)
      throw error
    },
  )
}

/** A closed log throws synchronously; `async` turns that into a rejection. */
async function moveLogStart(partition: Partition, offset: number): Promise<number> {
  return partition.log.trimBefore(offset)
}
