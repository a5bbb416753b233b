/**
 * Fetches batches from one leader for the archiver. Every request names the leader epoch in which
 * the partition's end offset was read, so the batches come from the same log as that end offset.
 */
import { byTopic, partitionKey, partitionName } from '#foundation/base'
import type { Decoded } from '#kafka/codec'
import {
  errorCodes,
  FetchRequest,
  FetchResponse,
  OffsetForLeaderEpochRequest,
  OffsetForLeaderEpochResponse,
} from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import type { Fetched, FetchRange } from '#storage/archive'
import { refusalBy } from './brokers.ts'
import type { LedPartition } from './view.ts'

/**
 * Batches beyond the reading's end offset are discarded, so the fetch size of each partition is
 * limited.
 */
const PARTITION_BYTES_MAX = 2 * 1024 * 1024
/** Old records come from the disk, which may be busy. */
const FETCH_TIMEOUT_MS = 30_000
/** A batch begins with its base offset and the size of the rest. */
const SIZE_POSITION = 8
const SIZE_END = 12
const NO_BYTES = Buffer.alloc(0)

export interface Wanted extends LedPartition {
  readonly want: FetchRange
}

/** The source must still ask where this log starts. */
export type OutOfRange = { readonly kind: 'out of range'; readonly wanted: Wanted }

type PartitionData = Decoded<typeof FetchResponse>['responses'][number]['partitions'][number]

/** Answers at least one of `all`. Rejects with RpcError. */
export async function fetchFrom(
  connection: NodeConnection,
  all: readonly Wanted[],
  bytesMax: number,
): Promise<Array<Fetched | OutOfRange>> {
  const checked = await checkPrevious(connection, all.filter(mayHaveDiverged))
  const answers: Array<Fetched | OutOfRange> = []
  const open: Wanted[] = []
  for (const wanted of all) {
    const { log, want } = wanted
    const verdict = checked.get(log)
    if (verdict !== undefined) answers.push(verdict)
    else if (want.offset < want.offsetEnd) open.push(wanted)
    else answers.push({ log, kind: 'batches', bytes: NO_BYTES })
  }
  return open.length === 0
    ? answers
    : answers.concat(await fetchBatches(connection, open, bytesMax))
}

/** A leader never replaces a batch of its own epoch. */
function mayHaveDiverged({ want: { previous, offsetEnd }, epoch }: Wanted): boolean {
  if (previous === null || previous.mark < 0) return false
  return previous.mark !== epoch || previous.offsetEnd > offsetEnd
}

/** Compares the last archived batches with the leader's epochs (KIP-320). Returns only bad news. */
async function checkPrevious(
  connection: NodeConnection,
  doubted: readonly Wanted[],
): Promise<Map<string, Fetched>> {
  const verdicts = new Map<string, Fetched>()
  if (doubted.length === 0) return verdicts
  const answer = await connection.send(OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, {
    replicaId: -1,
    topics: byTopic(doubted).map(({ topic, items }) => ({
      topic,
      partitions: items.map(({ partition, epoch, want }) => ({
        partition,
        currentLeaderEpoch: epoch,
        leaderEpoch: want.previous?.mark ?? -1,
      })),
    })),
  })
  const ends = new Map(
    answer.topics.flatMap(({ topic, partitions }) =>
      partitions.map((end) => [partitionName(topic, end.partition), end] as const),
    ),
  )
  for (const wanted of doubted) {
    const { log, leader, want } = wanted
    const end = ends.get(partitionName(wanted))
    if (end === undefined || end.errorCode !== 0 || end.endOffset < 0) {
      // A leader that does not know the epoch is older than the archived batch, and proves nothing.
      const reason = refusalBy(leader, end?.errorCode || errorCodes.UNKNOWN_LEADER_EPOCH)
      verdicts.set(log, { log, kind: 'failed', reason })
    } else if (end.leaderEpoch !== want.previous?.mark || end.endOffset < want.previous.offsetEnd) {
      verdicts.set(log, { log, kind: 'diverged' })
    }
  }
  return verdicts
}

async function fetchBatches(
  connection: NodeConnection,
  open: readonly Wanted[],
  bytesMax: number,
): Promise<Array<Fetched | OutOfRange>> {
  const topics = [...Map.groupBy(open, ({ topicId }) => topicId)]
  const request = {
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: bytesMax,
    topics: topics.map(([topicId, items]) => ({
      topicId,
      partitions: items.map(({ partition, epoch, want }) => ({
        partition,
        currentLeaderEpoch: epoch,
        fetchOffset: want.offset,
        partitionMaxBytes: Math.min(PARTITION_BYTES_MAX, want.expectedBytes ?? Infinity),
      })),
    })),
  }
  const options = { timeoutMs: FETCH_TIMEOUT_MS }
  const response = await connection.send(FetchRequest, FetchResponse, request, options)
  const read = new Map(
    response.responses.flatMap(({ topicId, partitions }) =>
      partitions.map((data) => [partitionKey(topicId, data.partitionIndex), data] as const),
    ),
  )
  const answers: Array<Fetched | OutOfRange> = []
  let hasBytes = false
  for (const wanted of topics.flatMap(([, items]) => items)) {
    const data = read.get(partitionKey(wanted.topicId, wanted.partition))
    const bytes = data?.records ?? NO_BYTES
    // Only the first partition with records is sure to get a whole batch (KIP-74).
    if (hasBytes && data?.errorCode === 0 && !beginsWithBatch(bytes)) continue
    hasBytes ||= bytes.length > 0
    answers.push(answerOf(wanted, data, response.errorCode))
  }
  return answers
}

function beginsWithBatch(bytes: Buffer): boolean {
  return bytes.length >= SIZE_END && bytes.length >= SIZE_END + bytes.readInt32BE(SIZE_POSITION)
}

function answerOf(
  wanted: Wanted,
  data: PartitionData | undefined,
  errorOfAll: number,
): Fetched | OutOfRange {
  const { log, leader, want } = wanted
  const failed = (errorCode: number): Fetched => {
    return { log, kind: 'failed', reason: refusalBy(leader, errorCode) }
  }
  // A broker that throttles a fetch leaves out the partitions.
  if (data === undefined) return failed(errorOfAll || errorCodes.THROTTLING_QUOTA_EXCEEDED)
  if (data.errorCode === errorCodes.OFFSET_OUT_OF_RANGE) return { kind: 'out of range', wanted }
  if (data.errorCode === errorCodes.CORRUPT_MESSAGE) {
    return { log, kind: 'damaged', reason: refusalBy(leader, data.errorCode) }
  }
  if (data.errorCode !== 0) return failed(data.errorCode)
  const bytes = data.records ?? NO_BYTES
  // No bytes would mean that compaction has removed all up to the end.
  const isBehind = bytes.length === 0 && data.highWatermark < want.offsetEnd
  return isBehind ? failed(errorCodes.OFFSET_NOT_AVAILABLE) : { log, kind: 'batches', bytes }
}
