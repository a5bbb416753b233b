/** Sends one Fetch request and decodes the batches in its response. */
import { byTopic, partitionName } from '../../base/index.ts'
import type { TopicPartition } from '../../base/index.ts'
import { FetchRequest, FetchResponse } from '../../protocol/index.ts'
import {
  isLogAppendTime,
  offsetEndOf,
  READ_LIMIT_BYTES,
  readRecords,
  verifyBatch,
  wholeBatches,
} from '../../records/index.ts'
import type { NodeConnection } from '../../rpc/index.ts'
import type { Decoded } from '../../wire/index.ts'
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
const VERSION_MAX = 12

export interface FetchPosition extends TopicPartition {
  /** The offset of the next record to read. */
  readonly position: number
  /** A leader of another epoch refuses the fetch (KIP-320). Default: any leader serves it. */
  readonly currentLeaderEpoch?: number
  /** Of the record before. The leader says so if its log has another history (KIP-595). */
  readonly lastFetchedEpoch?: number
}

export type FetchedPartition = Decoded<
  typeof FetchResponse
>['responses'][number]['partitions'][number] & { readonly topic: string }

export interface Fetched {
  /** The top-level error code. */
  readonly errorCode: number
  readonly partitions: readonly FetchedPartition[]
  /** A quota has emptied the response. The broker delays the next request by itself. */
  readonly isThrottled: boolean
}

/** Fetches without a session. The broker responds when it has records, or after `maxWaitMs`. */
export async function fetchOnce(
  node: NodeConnection,
  positions: readonly FetchPosition[],
  isolation: Isolation,
  partitionBytesMax = PARTITION_BYTES_MAX,
  maxWaitMs = WAIT_MS,
): Promise<Fetched> {
  const answer = await node.send(
    FetchRequest,
    FetchResponse,
    {
      maxWaitMs,
      minBytes: 1,
      maxBytes: FETCH_BYTES_MAX,
      isolationLevel: isolationLevels[isolation],
      topics: byTopic(positions).map(({ topic, items }) => ({
        topic,
        partitions: items.map(
          ({ partition, position, currentLeaderEpoch = -1, lastFetchedEpoch = -1 }) => ({
            partition,
            currentLeaderEpoch,
            lastFetchedEpoch,
            fetchOffset: position,
            partitionMaxBytes: partitionBytesMax,
          }),
        ),
      })),
    },
    { versionMax: VERSION_MAX },
  )
  const partitions = answer.responses.flatMap(({ topic, partitions }) =>
    partitions.map((partition) => ({ ...partition, topic })),
  )
  const isThrottled = partitions.length === 0 && answer.throttleTimeMs > 0
  return { errorCode: answer.errorCode, partitions, isThrottled }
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
  const filter = new AbortedFilter(fetched.abortedTransactions)
  const { topic, partitionIndex: partition } = fetched
  const wanted = { first: position, end: wantedEnd }
  for (const header of wholeBatches(buffer)) {
    const offsetEnd = offsetEndOf(header)
    const problem = verifyBatch(buffer, header.position, buffer.length)
    if (problem !== null) {
      const where = `${partitionName(topic, partition)} at offset ${header.baseOffset}`
      throw new DamagedBatchError(`Cannot read the batch of ${where}: ${problem.message}`)
    }
    const isVisible = filter.passes(buffer, header) && offsetEnd > position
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

/** True for what {@link batchesOf} throws at a batch that no consumer can read. */
export function isUnreadable(error: unknown): boolean {
  return error instanceof DamagedBatchError || (error as Error).name === 'RecordsError'
}
