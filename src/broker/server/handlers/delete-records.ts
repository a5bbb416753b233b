/**
 * DeleteRecords (21): advances the log start offset on the leader, and waits until the other
 * replicas have done the same (KIP-107). Disk space is reclaimed when whole segments lie below that
 * offset, and the rest by `storage/log/erasure/`.
 */
import { Yielder } from '#foundation/io'
import type { Clock } from '#foundation/io'
import type { Decoded, Draft } from '#kafka/codec'
import { DeleteRecordsApi, errorCodes } from '#kafka/protocol'
import type { DeleteRecordsRequest, DeleteRecordsResponse } from '#kafka/protocol'
import { LogError } from '#storage/log'
import { findLeaderAwaitingHighWatermark } from '#broker/partition-leader'
import type { TopicAuthorizer } from '#broker/partition-leader'
import { awaitLowWatermark } from '#broker/replication'
import type { Partition } from '#broker/replication'
import { authorizeEachTopic, topicAuthorizerFor } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import type { Broker } from '../services.ts'
import { isInternalTopic } from '../topic-names.ts'

type Request = Decoded<typeof DeleteRecordsRequest>
type PartitionResponse = Draft<typeof DeleteRecordsResponse>['topics'][number]['partitions'][number]

/** The requested offset that means "up to the high watermark". */
const HIGH_WATERMARK = -1

export const deleteRecords = defineHandler(DeleteRecordsApi, {
  authorize: authorizeEachTopic((authContext) => topicAuthorizerFor(authContext, 'DELETE')),
  async handle(broker, request, { scheduler, authorizeTopic }) {
    const { clock } = broker.io
    const deadlineMs = clock.monotonicMs() + request.timeoutMs
    const yielder = new Yielder(scheduler)
    const topics: Array<{ name: string; partitions: LocalDeletion[] }> = []
    for (const [name, offsets] of offsetsByTopic(request)) {
      const partitions = await yielder.map([...offsets], ([partitionIndex, offset]) =>
        deleteOnLeader(broker, name, partitionIndex, offset, authorizeTopic),
      )
      topics.push({ name, partitions })
    }
    // Wait for the followers of all partitions in parallel.
    return {
      topics: await Promise.all(
        topics.map(async ({ name, partitions }) => ({
          name,
          partitions: await Promise.all(
            partitions.map((deletion) => awaitFollowers(deletion, clock, deadlineMs)),
          ),
        })),
      ),
    }
  },
})

/** The result of the local deletion. Followers may still have the records. */
interface LocalDeletion {
  readonly response: PartitionResponse
  /** Null if the deletion failed, so that there is no need to wait for followers. */
  readonly partition: Partition | null
}

async function awaitFollowers(
  { response, partition }: LocalDeletion,
  clock: Clock,
  deadlineMs: number,
): Promise<PartitionResponse> {
  if (partition === null) return response
  const timeoutMs = Math.max(0, deadlineMs - clock.monotonicMs())
  const errorCode =
    (await awaitLowWatermark(partition, response.lowWatermark ?? 0, clock, timeoutMs)) ||
    (await flushRemainingRecords(partition))
  return errorCode === 0 ? response : { ...response, errorCode, lowWatermark: -1 }
}

/**
 * Flushes all records that a replica can have which has missed the deletion. Otherwise its log could
 * be the longest after a power cut, lead, and serve the deleted records. Returns 0 or the error code.
 */
async function flushRemainingRecords(partition: Partition): Promise<number> {
  try {
    await partition.log.flush()
    return 0
  } catch (error) {
    if (!(error instanceof LogError)) throw error
    // A deletion is the way out of a full disk.
    return error.code === 'NO_SPACE' ? 0 : errorCodes.KAFKA_STORAGE_ERROR
  }
}

/**
 * Topic → partition → offset. As in Kafka, only the last entry for a partition is used, because
 * each deletion costs a disk write.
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

async function deleteOnLeader(
  broker: Broker,
  name: string,
  partitionIndex: number,
  offset: number,
  authorizeTopic: TopicAuthorizer | undefined,
): Promise<LocalDeletion> {
  const errorResult = (errorCode: number): LocalDeletion => ({
    response: { partitionIndex, lowWatermark: -1, errorCode },
    partition: null,
  })
  if (isInternalTopic(name))
    return errorResult(authorizeTopic?.(name) || errorCodes.INVALID_TOPIC_EXCEPTION)
  // On a newly elected leader, this waits briefly for the high watermark to reach the start offset
  // of the leader epoch.
  const partitionOrError = await findLeaderAwaitingHighWatermark(
    broker,
    { name },
    partitionIndex,
    authorizeTopic,
  )
  if (typeof partitionOrError === 'number') return errorResult(partitionOrError)
  const { cleanupCompact, cleanupDelete } = partitionOrError.log.config
  if (cleanupCompact && !cleanupDelete) return errorResult(errorCodes.POLICY_VIOLATION)
  // A new or possibly stale leader's high watermark may be too low, so the client must retry.
  if (
    partitionOrError.isHighWatermarkUnconfirmed &&
    (offset === HIGH_WATERMARK || offset > partitionOrError.highWatermark)
  ) {
    return errorResult(errorCodes.LEADER_NOT_AVAILABLE)
  }
  const newLogStart = offset === HIGH_WATERMARK ? partitionOrError.highWatermark : offset
  if (newLogStart < 0 || newLogStart > partitionOrError.highWatermark)
    return errorResult(errorCodes.OFFSET_OUT_OF_RANGE)
  return advanceLogStart(partitionOrError, newLogStart).then(
    (lowWatermark): LocalDeletion => ({
      response: { partitionIndex, lowWatermark, errorCode: 0 },
      partition: partitionOrError,
    }),
    (error: unknown) => {
      if (error instanceof LogError) return errorResult(errorCodes.KAFKA_STORAGE_ERROR)
      throw error
    },
  )
}

/** A closed log throws synchronously; `async` turns that into a rejection. */
async function advanceLogStart(partition: Partition, offset: number): Promise<number> {
  return partition.log.deleteRecordsForClient(offset)
}
