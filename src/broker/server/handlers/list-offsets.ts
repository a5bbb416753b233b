/**
 * ListOffsets (2): looks up offsets by timestamp, or by a sentinel timestamp such as EARLIEST and
 * LATEST (KIP-79, KIP-734, KIP-405).
 */
import { Yielder } from '#foundation/io'
import type { Decoded, Draft } from '#kafka/codec'
import { errorCodes, ListOffsetsApi } from '#kafka/protocol'
import type { ListOffsetsRequest, ListOffsetsResponse } from '#kafka/protocol'
import { offsetTimestamps } from '#kafka/rpc'
import { LogError } from '#storage/log'
import {
  findLeaderEvenIfRestoring,
  findPartition,
  findLeaderAwaitingHighWatermark,
} from '#broker/partition-leader'
import type { PartitionOrError } from '#broker/partition-leader'
import type { Partition } from '#broker/replication'
import { authorizeEachTopic, isBackupArchiver, topicAuthorizerFor } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import type { RequestContext } from '../handler.ts'
import type { Broker } from '../services.ts'
import { TopicPartitionSet } from '../topic-names.ts'

type Request = Decoded<typeof ListOffsetsRequest>
type PartitionRequest = Request['topics'][number]['partitions'][number]
type PartitionResponse = Draft<typeof ListOffsetsResponse>['topics'][number]['partitions'][number]

const LATEST = -1
const EARLIEST = -2
const MAX_TIMESTAMP = -3
const EARLIEST_LOCAL = -4
/** These two query tiered storage, which Highwater does not have, so they return offset -1. */
const LATEST_TIERED = -5
const EARLIEST_PENDING_UPLOAD = -6
/**
 * Highwater's own sentinel: the end offset of the records that retention may have deleted. Records
 * from there up to the log start offset were deleted by clients.
 */
const { RETENTION_DELETED_END } = offsetTimestamps
const READ_COMMITTED = 1
/** The replica id that consumers send. */
const CONSUMER_REPLICA_ID = -1

/** The first version with OFFSET_NOT_AVAILABLE. Older clients get LEADER_NOT_AVAILABLE. */
const OFFSET_NOT_AVAILABLE_MIN_VERSION = 5

/** The sentinel timestamps, each with the first API version that supports it. */
const MIN_VERSION_BY_TIMESTAMP: ReadonlyMap<number, number> = new Map([
  [LATEST, 0],
  [EARLIEST, 0],
  [MAX_TIMESTAMP, 7],
  [EARLIEST_LOCAL, 8],
  [LATEST_TIERED, 9],
  [EARLIEST_PENDING_UPLOAD, 11],
  [RETENTION_DELETED_END, 0],
])

export const listOffsets = defineHandler(ListOffsetsApi, {
  coalescesIdenticalRequests: true,
  authorize: authorizeEachTopic((authContext) =>
    // The backup archiver, which copies logs to the backup storage, needs no topic ACLs.
    isBackupArchiver(authContext) ? () => 0 : topicAuthorizerFor(authContext, 'DESCRIBE'),
  ),
  handle: handleListOffsets,
})

async function handleListOffsets(
  broker: Broker,
  request: Request,
  context: RequestContext,
): Promise<Draft<typeof ListOffsetsResponse>> {
  const yielder = new Yielder(context.scheduler)
  const topics: Draft<typeof ListOffsetsResponse>['topics'][number][] = []
  const seen = new TopicPartitionSet()
  for (const { name, partitions } of request.topics) {
    const responses = await yielder.map(partitions, (requested) => {
      const { partitionIndex } = requested
      // Each entry costs a search of the log, so refuse duplicates, as Kafka does.
      if (!seen.add(name, partitionIndex))
        return { partitionIndex, errorCode: errorCodes.INVALID_REQUEST }
      return listOffsetOfPartition(broker, request, context, name, requested)
    })
    topics.push({ name, partitions: responses })
  }
  return { topics }
}

function listOffsetOfPartition(
  broker: Broker,
  request: Request,
  context: RequestContext,
  name: string,
  requested: PartitionRequest,
): PartitionResponse | Promise<PartitionResponse> {
  const { partitionIndex, timestamp } = requested
  const { apiVersion, authorizeTopic } = context
  if (timestamp < 0 && apiVersion < (MIN_VERSION_BY_TIMESTAMP.get(timestamp) ?? Infinity)) {
    return { partitionIndex, errorCode: errorCodes.UNSUPPORTED_VERSION }
  }
  const isolation = isolationOf(request)
  // If the result depends on the high watermark, wait briefly for a new leader's high watermark to
  // catch up. Only replicas may query a partition that is being restored from a backup.
  const findForClient = needsHighWatermark(isolation, timestamp)
    ? findLeaderAwaitingHighWatermark
    : findPartition
  const find = isolation === 'replica' ? findLeaderEvenIfRestoring : findForClient
  const partitionOrError = find(broker, { name }, partitionIndex, authorizeTopic)
  return partitionOrError instanceof Promise
    ? partitionOrError.then((opened) => lookUpOffset(opened, isolation, apiVersion, requested))
    : lookUpOffset(partitionOrError, isolation, apiVersion, requested)
}

function needsHighWatermark(isolation: FetchIsolation, timestamp: number): boolean {
  const isLogStartQuery =
    timestamp === EARLIEST || timestamp === EARLIEST_LOCAL || timestamp === RETENTION_DELETED_END
  return isolation !== 'replica' && !isLogStartQuery
}

function lookUpOffset(
  partitionOrError: PartitionOrError,
  isolation: FetchIsolation,
  apiVersion: number,
  requested: PartitionRequest,
): PartitionResponse | Promise<PartitionResponse> {
  const { partitionIndex, timestamp } = requested
  if (typeof partitionOrError === 'number') return { partitionIndex, errorCode: partitionOrError }
  const epochError = partitionOrError.checkLeaderEpoch(requested.currentLeaderEpoch)
  if (epochError !== 0) return { partitionIndex, errorCode: epochError }
  // A new or possibly stale leader's high watermark may be too low, and offsets must not appear to
  // go backwards (KIP-207).
  if (partitionOrError.isHighWatermarkUnconfirmed && needsHighWatermark(isolation, timestamp)) {
    const { LEADER_NOT_AVAILABLE, OFFSET_NOT_AVAILABLE } = errorCodes
    const errorCode =
      apiVersion < OFFSET_NOT_AVAILABLE_MIN_VERSION ? LEADER_NOT_AVAILABLE : OFFSET_NOT_AVAILABLE
    return { partitionIndex, errorCode }
  }
  const toStorageError = (error: unknown): PartitionResponse => {
    if (!(error instanceof LogError)) throw error
    return { partitionIndex, errorCode: errorCodes.KAFKA_STORAGE_ERROR }
  }
  try {
    const sentinelResult = resolveSentinelTimestamp(partitionOrError, timestamp, isolation)
    if (sentinelResult !== null) return { partitionIndex, errorCode: 0, ...sentinelResult }
  } catch (error) {
    return toStorageError(error)
  }
  return searchByTimestamp(partitionOrError, timestamp, isolation).then(
    (result): PartitionResponse => ({ partitionIndex, errorCode: 0, ...result }),
    toStorageError,
  )
}

/**
 * Which offsets the caller may see: a consumer up to the last stable offset (`readCommitted`) or
 * the high watermark (`readUncommitted`), and a follower up to the log end offset.
 */
type FetchIsolation = 'readCommitted' | 'readUncommitted' | 'replica'

function isolationOf({ replicaId, isolationLevel }: Request): FetchIsolation {
  if (replicaId !== CONSUMER_REPLICA_ID) return 'replica'
  return isolationLevel === READ_COMMITTED ? 'readCommitted' : 'readUncommitted'
}

interface TimestampAndOffset {
  readonly offset: number
  readonly timestamp: number
  readonly leaderEpoch: number
}

const NOT_FOUND: TimestampAndOffset = { offset: -1, timestamp: -1, leaderEpoch: -1 }

/**
 * Resolves the sentinel timestamps that need no log search. Returns null for all other timestamps.
 */
function resolveSentinelTimestamp(
  partition: Partition,
  timestamp: number,
  isolation: FetchIsolation,
): TimestampAndOffset | null {
  const { log, leaderEpoch } = partition
  switch (timestamp) {
    case LATEST:
      return { offset: visibleEndOffset(partition, isolation), timestamp: -1, leaderEpoch }
    case EARLIEST:
    case EARLIEST_LOCAL:
      return { offset: log.logStart, timestamp: -1, leaderEpoch: log.epochAt(log.logStart) }
    case RETENTION_DELETED_END:
      return { ...NOT_FOUND, offset: log.retentionDeletedEnd }
    case LATEST_TIERED:
    case EARLIEST_PENDING_UPLOAD:
      return NOT_FOUND
    default:
      return null
  }
}

function visibleEndOffset(partition: Partition, isolation: FetchIsolation): number {
  switch (isolation) {
    case 'readCommitted':
      return partition.lastStableOffset
    case 'readUncommitted':
      return partition.highWatermark
    case 'replica':
      return partition.log.logEnd
  }
}

async function searchByTimestamp(
  partition: Partition,
  timestamp: number,
  isolation: FetchIsolation,
): Promise<TimestampAndOffset> {
  const { log } = partition
  const match =
    timestamp === MAX_TIMESTAMP
      ? await log.offsetOfMaxTimestamp()
      : await log.offsetForTimestamp(timestamp)
  if (match === null || match.offset >= visibleEndOffset(partition, isolation)) return NOT_FOUND
  return { offset: match.offset, timestamp: match.timestampMs, leaderEpoch: match.leaderEpoch }
}
