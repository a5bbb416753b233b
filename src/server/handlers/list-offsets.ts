/**
 * ListOffsets (2): offsets by time, and the special timestamps (KIP-79, KIP-734, KIP-405).
 */
import { Yielder } from '../../io/index.ts'
import { findLeader, findPartition, findRecovered } from '../../leading/index.ts'
import type { FoundPartition } from '../../leading/index.ts'
import { LogError } from '../../log/index.ts'
import { errorCodes, ListOffsetsApi } from '../../protocol/index.ts'
import type { ListOffsetsRequest, ListOffsetsResponse } from '../../protocol/index.ts'
import type { Partition } from '../../replication/index.ts'
import { offsetTimestamps } from '../../rpc/index.ts'
import type { Decoded, Draft } from '../../wire/index.ts'
import { defineHandler } from '../handler.ts'
import type { RequestContext } from '../handler.ts'
import { gated, isArchiver, topicGate } from '../rights.ts'
import type { Broker } from '../services.ts'
import { NamedPartitions } from '../topic-names.ts'

type Request = Decoded<typeof ListOffsetsRequest>
type PartitionRequest = Request['topics'][number]['partitions'][number]
type PartitionResponse = Draft<typeof ListOffsetsResponse>['topics'][number]['partitions'][number]

const LATEST = -1
const EARLIEST = -2
const MAX_TIMESTAMP = -3
const EARLIEST_LOCAL = -4
/** These two ask about tiered storage, which Highwater lacks, so they find nothing. */
const LATEST_TIERED = -5
const EARLIEST_PENDING_UPLOAD = -6
const { EXPIRED_END } = offsetTimestamps
const READ_COMMITTED = 1
const CONSUMER = -1

/** The first version with OFFSET_NOT_AVAILABLE. Older clients get LEADER_NOT_AVAILABLE. */
const NOT_AVAILABLE_SINCE = 5

/** The special timestamps, each with the version that brought it. */
const SPECIAL_SINCE: ReadonlyMap<number, number> = new Map([
  [LATEST, 0],
  [EARLIEST, 0],
  [MAX_TIMESTAMP, 7],
  [EARLIEST_LOCAL, 8],
  [LATEST_TIERED, 9],
  [EARLIEST_PENDING_UPLOAD, 11],
  [EXPIRED_END, 0],
])

export const listOffsets = defineHandler(ListOffsetsApi, {
  sharesResponses: true,
  rights: gated((asking) => (isArchiver(asking) ? () => 0 : topicGate(asking, 'DESCRIBE'))),
  handle: listAll,
})

async function listAll(
  broker: Broker,
  request: Request,
  context: RequestContext,
): Promise<Draft<typeof ListOffsetsResponse>> {
  const yielder = new Yielder(context.turns)
  const topics: Draft<typeof ListOffsetsResponse>['topics'][number][] = []
  const named = new NamedPartitions()
  for (const { name, partitions } of request.topics) {
    const answers = await yielder.map(partitions, (asked) => {
      const { partitionIndex } = asked
      // Each entry costs a search of the log, so refuse duplicates, as Kafka does.
      if (!named.add(name, partitionIndex))
        return { partitionIndex, errorCode: errorCodes.INVALID_REQUEST }
      return listPartition(broker, request, context, name, asked)
    })
    topics.push({ name, partitions: answers })
  }
  return { topics }
}

function listPartition(
  broker: Broker,
  request: Request,
  context: RequestContext,
  name: string,
  asked: PartitionRequest,
): PartitionResponse | Promise<PartitionResponse> {
  const { partitionIndex, timestamp } = asked
  const { apiVersion, useGate } = context
  if (timestamp < 0 && apiVersion < (SPECIAL_SINCE.get(timestamp) ?? Infinity)) {
    return { partitionIndex, errorCode: errorCodes.UNSUPPORTED_VERSION }
  }
  const view = viewOf(request)
  const findForClient = needsHighWatermark(view, timestamp) ? findRecovered : findPartition
  const find = view === 'replica' ? findLeader : findForClient
  const found = find(broker, { name }, partitionIndex, useGate)
  return found instanceof Promise
    ? found.then((late) => lookUpOffset(late, view, apiVersion, asked))
    : lookUpOffset(found, view, apiVersion, asked)
}

function needsHighWatermark(view: View, timestamp: number): boolean {
  const isAboutStart =
    timestamp === EARLIEST || timestamp === EARLIEST_LOCAL || timestamp === EXPIRED_END
  return view !== 'replica' && !isAboutStart
}

function lookUpOffset(
  found: FoundPartition,
  view: View,
  apiVersion: number,
  asked: PartitionRequest,
): PartitionResponse | Promise<PartitionResponse> {
  const { partitionIndex, timestamp } = asked
  if (typeof found === 'number') return { partitionIndex, errorCode: found }
  const fenced = found.checkEpoch(asked.currentLeaderEpoch)
  if (fenced !== 0) return { partitionIndex, errorCode: fenced }
  if (found.isEndUnknown && needsHighWatermark(view, timestamp)) {
    const { LEADER_NOT_AVAILABLE, OFFSET_NOT_AVAILABLE } = errorCodes
    const errorCode = apiVersion < NOT_AVAILABLE_SINCE ? LEADER_NOT_AVAILABLE : OFFSET_NOT_AVAILABLE
    return { partitionIndex, errorCode }
  }
  const failed = (error: unknown): PartitionResponse => {
    if (!(error instanceof LogError)) throw error
    return { partitionIndex, errorCode: errorCodes.KAFKA_STORAGE_ERROR }
  }
  try {
    const special = specialOffset(found, timestamp, view)
    if (special !== null) return { partitionIndex, errorCode: 0, ...special }
  } catch (error) {
    return failed(error)
  }
  return search(found, timestamp, view).then(
    (result): PartitionResponse => ({ partitionIndex, errorCode: 0, ...result }),
    failed,
  )
}

/** How far the caller may see: a consumer by its isolation level, a follower to the log end. */
type View = 'committed' | 'uncommitted' | 'replica'

function viewOf({ replicaId, isolationLevel }: Request): View {
  if (replicaId !== CONSUMER) return 'replica'
  return isolationLevel === READ_COMMITTED ? 'committed' : 'uncommitted'
}

interface Found {
  readonly offset: number
  readonly timestamp: number
  readonly leaderEpoch: number
}

const NOT_FOUND: Found = { offset: -1, timestamp: -1, leaderEpoch: -1 }

/** Answers the special timestamps that need no search. Returns null for all others. */
function specialOffset(partition: Partition, timestamp: number, view: View): Found | null {
  const { log, leaderEpoch } = partition
  switch (timestamp) {
    case LATEST:
      return { offset: endOf(partition, view), timestamp: -1, leaderEpoch }
    case EARLIEST:
    case EARLIEST_LOCAL:
      return { offset: log.logStart, timestamp: -1, leaderEpoch: log.epochAt(log.logStart) }
    case EXPIRED_END:
      return { ...NOT_FOUND, offset: log.expiredEnd }
    case LATEST_TIERED:
    case EARLIEST_PENDING_UPLOAD:
      return NOT_FOUND
    default:
      return null
  }
}

function endOf(partition: Partition, view: View): number {
  switch (view) {
    case 'committed':
      return partition.lastStableOffset
    case 'uncommitted':
      return partition.highWatermark
    case 'replica':
      return partition.log.logEnd
  }
}

async function search(partition: Partition, timestamp: number, view: View): Promise<Found> {
  const { log } = partition
  const found =
    timestamp === MAX_TIMESTAMP
      ? await log.offsetOfMaxTimestamp()
      : await log.offsetForTimestamp(timestamp)
  if (found === null || found.offset >= endOf(partition, view)) return NOT_FOUND
  return { offset: found.offset, timestamp: found.timestampMs, leaderEpoch: found.leaderEpoch }
}
