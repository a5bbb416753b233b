/** Sends one Fetch request and decodes the batches in its response. */
import { partitionName, ZERO_UUID } from '#foundation/base'
import type { TopicPartition, Uuid } from '#foundation/base'
import type { Decoded } from '#kafka/codec'
import { FetchRequest, FetchResponse } from '#kafka/protocol'
import {
  isLogAppendTime,
  offsetEndOf,
  READ_LIMIT_BYTES,
  readRecords,
  verifyBatch,
  wholeBatches,
} from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import type { NodeConnection, SendOptions } from '#kafka/rpc'
import { isolationLevels } from '../offsets/list-offsets.ts'
import type { Isolation } from '../offsets/list-offsets.ts'
import type { ConsumedRecord, RecordSource } from '../record.ts'
import { AbortedFilter } from './aborted-filter.ts'

/** How long the broker may wait for records. Stopping the consumer can take this long too. */
const WAIT_MS = 500
const FETCH_BYTES_MAX = 16 * 1024 * 1024
/** The broker still returns a first batch that exceeds this limit (KIP-74). */
const PARTITION_BYTES_MAX = 4 * 1024 * 1024
/** The last version that uses topic names instead of ids. Newer brokers still support it. */
const LAST_VERSION_WITH_NAMES = 12

export interface FetchPosition extends TopicPartition {
  /** Lets a leader refuse the fetch if another topic has the name now. */
  readonly topicId?: Uuid
  /** In place of the request's limit for each partition. */
  readonly bytesMax?: number
  /** The offset of the next record to read. */
  readonly position: number
  /** A leader of another epoch refuses the fetch (KIP-320). Default: any leader serves it. */
  readonly currentLeaderEpoch?: number
  /** Of the record before. The leader says so if its log has another history (KIP-595). */
  readonly lastFetchedEpoch?: number
}

export type FetchedPartition = Decoded<
  typeof FetchResponse
>['responses'][number]['partitions'][number] & { readonly topic: string; readonly topicId: Uuid }

export interface Fetched {
  /** The top-level error code. */
  readonly errorCode: number
  readonly sessionId: number
  /** They have either their topic's name or its id, as in the request. */
  readonly partitions: readonly FetchedPartition[]
  /** A quota has emptied the response. The broker delays the next request by itself. */
  readonly isThrottled: boolean
}

interface FetchOptions extends SendOptions {
  readonly waitMs: number
  readonly isolation?: Isolation
  readonly partitionBytesMax?: number
  readonly session?:
    | { readonly id: number; readonly epoch: number; readonly forgotten: readonly FetchPosition[] }
    | undefined
}

/** Fetches by the topics' names. The broker responds when it has records, or after `maxWaitMs`. */
export function fetchOnce(
  node: NodeConnection,
  positions: readonly FetchPosition[],
  isolation: Isolation,
  partitionBytesMax = PARTITION_BYTES_MAX,
  maxWaitMs = WAIT_MS,
): Promise<Fetched> {
  const options = { waitMs: maxWaitMs, isolation, partitionBytesMax }
  return sendFetch(node, positions, { ...options, versionMax: LAST_VERSION_WITH_NAMES })
}

/** As {@link fetchOnce}, but a new topic of the same name refuses, if the broker fetches by ids. */
export async function fetchById(
  node: NodeConnection,
  positions: readonly FetchPosition[],
  isolation: Isolation,
): Promise<Fetched> {
  const fetched = await sendFetch(node, positions, { waitMs: WAIT_MS, isolation })
  const names = new Map(positions.map(({ topicId, topic }) => [topicId, topic]))
  for (const it of fetched.partitions)
    Object.assign(it, { topic: names.get(it.topicId) ?? it.topic })
  return fetched
}

/** Fetches by the topics' ids, unless the version has none. */
export async function sendFetch(
  node: NodeConnection,
  positions: readonly FetchPosition[],
  options: FetchOptions,
): Promise<Fetched> {
  const {
    session,
    isolation = 'read_uncommitted',
    partitionBytesMax = PARTITION_BYTES_MAX,
  } = options
  const request = {
    maxWaitMs: options.waitMs,
    minBytes: 1,
    maxBytes: Math.max(FETCH_BYTES_MAX, positions[0]?.bytesMax ?? 0),
    isolationLevel: isolationLevels[isolation],
    sessionId: session?.id ?? 0,
    sessionEpoch: session?.epoch ?? -1,
    topics: topicsOf(positions, (it) => ({
      partition: it.partition,
      currentLeaderEpoch: it.currentLeaderEpoch ?? -1,
      lastFetchedEpoch: it.lastFetchedEpoch ?? -1,
      fetchOffset: it.position,
      partitionMaxBytes: it.bytesMax ?? partitionBytesMax,
    })),
    forgottenTopicsData: topicsOf(session?.forgotten ?? [], (it) => it.partition),
  }
  const answer = await node.send(FetchRequest, FetchResponse, request, options)
  const partitions = answer.responses.flatMap(({ topic, topicId, partitions }) =>
    partitions.map((partition) => Object.assign(partition, { topic, topicId })),
  )
  const isThrottled = partitions.length === 0 && answer.throttleTimeMs > 0
  return { errorCode: answer.errorCode, sessionId: answer.sessionId, partitions, isThrottled }
}

function topicsOf<T>(positions: readonly FetchPosition[], describe: (at: FetchPosition) => T) {
  const topics = new Map<string, { topic: string; topicId: Uuid; partitions: T[] }>()
  for (const at of positions) {
    const { topic, topicId = ZERO_UUID } = at
    const key = topicId === ZERO_UUID ? topic : topicId
    const entry = topics.get(key) ?? { topic, topicId, partitions: [] }
    topics.set(key, entry)
    entry.partitions.push(describe(at))
  }
  return [...topics.values()]
}

/** The records of one batch that a consumer may see, from the wanted offset on. */
export interface FetchedBatch {
  readonly source: RecordSource
  readonly records: readonly ConsumedRecord[]
  /** The offset to fetch after this batch. */
  readonly offsetEnd: number
}

/** A fetched batch failed verification. */
export class DamagedBatchError extends Error {
  override readonly name = 'DamagedBatchError'
  readonly code = 'DAMAGED_BATCH'
}

/**
 * Yields one partition's batches in order. Aborted and control batches have empty `records`.
 *
 * @param wantedEnd records from this offset on are left out, as are those before `position`
 * @throws DamagedBatchError or RecordsError
 */
export function* batchesOf(
  fetched: Pick<FetchedPartition, 'topic' | 'partitionIndex' | 'records' | 'abortedTransactions'>,
  position: number,
  nodeId: number,
  wantedEnd = Infinity,
): Generator<FetchedBatch> {
  const buffer = fetched.records
  if (buffer === null) return
  const { topic, partitionIndex: partition } = fetched
  const wanted = { first: position, end: wantedEnd }
  for (const { header, isVisible } of verifiedBatchesOf(fetched, position)) {
    const offsetEnd = offsetEndOf(header)
    const records = isVisible ? readRecords(buffer, header, READ_LIMIT_BYTES, wanted) : []
    const timestampType = isLogAppendTime(header) ? 'logappend' : 'create'
    const source = {
      topic,
      partition,
      leaderEpoch: header.leaderEpoch,
      timestampType,
      nodeId,
    } as const
    yield { source, records, offsetEnd }
  }
}

/**
 * Yields the headers of one partition's batches, and decodes no record. A batch is visible unless it is
 * aborted, a control batch, or wholly before `position`.
 *
 * @throws DamagedBatchError
 */
export function* verifiedBatchesOf(
  fetched: Pick<FetchedPartition, 'topic' | 'partitionIndex' | 'records' | 'abortedTransactions'>,
  position: number,
): Generator<{ readonly header: BatchHeader; readonly isVisible: boolean }> {
  const { topic, partitionIndex, records: buffer } = fetched
  if (buffer === null) return
  const filter = new AbortedFilter(fetched.abortedTransactions)
  for (const header of wholeBatches(buffer)) {
    const problem = verifyBatch(buffer, header.position, buffer.length)
    if (problem !== null) {
      const where = `${partitionName(topic, partitionIndex)} at offset ${header.baseOffset}`
      throw new DamagedBatchError(`Cannot read the batch of ${where}: ${problem.message}`)
    }
    yield { header, isVisible: filter.passes(buffer, header) && offsetEndOf(header) > position }
  }
}

/** True for what {@link batchesOf} throws at a batch that no consumer can read. */
export function isUnreadable(error: unknown): boolean {
  return error instanceof DamagedBatchError || (error as Error).name === 'RecordsError'
}
