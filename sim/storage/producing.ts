/** Shared by the operations that produce. */
import type { Prng } from '#foundation/base'
import type { Decoded } from '#kafka/codec'
import { errorCodes } from '#kafka/protocol'
import type { ProduceResponse } from '#kafka/protocol'
import type { Codec } from '#kafka/records'
import { encodeBatch } from './batch.ts'
import type { Sender, SentBatch } from './batch.ts'
import type { Incarnation, Target } from './incarnation.ts'
import { checkExcuse } from './operation.ts'
import type { BatchShadow, PartitionShadow } from './partition-shadow.ts'
import type { Shadow } from './shadow.ts'

const CODECS: readonly Codec[] = ['uncompressed', 'uncompressed', 'gzip', 'snappy', 'lz4', 'zstd']

export function pickPartition(shadow: Shadow, prng: Prng): Target | null {
  const topics = shadow.incarnations()
  if (topics.length === 0) return null
  const topic = prng.pick(topics)
  const index = prng.int(0, topic.partitions.length - 1)
  return { topic, index, partition: topic.partitions[index] as PartitionShadow }
}

export function sampleBatch(
  shadow: Shadow,
  prng: Prng,
  timestampMs: number,
  sender: Sender | null,
  baseSequence: number,
): SentBatch {
  const id = shadow.newBatchId()
  return {
    id,
    ...(shadow.hasLargeCommits ? largeContent(prng, id) : smallContent(prng)),
    timestampMs: shadow.hasOldTimestamps ? Math.floor(timestampMs / 1000) : timestampMs,
    sender,
    baseSequence,
  }
}

type Content = Pick<SentBatch, 'count' | 'valueBytes' | 'codec'>

function smallContent(prng: Prng): Content {
  return {
    count: prng.pick([1, 1, 2, 5, 20]),
    valueBytes: prng.pick([30, 100, 100, 1_000]),
    codec: prng.pick(CODECS),
  }
}

/**
 * In turns, 30 batches lie on both sides of the journal's limit for an entry, and 30 fit it on any
 * disk. Only a row of those gathers unsynced bytes on a slow one.
 */
function largeContent(prng: Prng, id: number): Content {
  const sizes = id % 60 < 30 ? [100, 60_000, 75_000, 75_000, 150_000] : [60_000]
  return { count: 1, valueBytes: prng.pick(sizes), codec: 'uncompressed' }
}

/** False if the topic was deleted while the request was in flight. */
export function isStillThere({ topic }: Target): boolean {
  return !topic.isGone
}

/** Notes a Produce response in the shadow, and returns its error code. */
export function enterProduced(
  shadow: Shadow,
  { topic, partition }: Target,
  batch: BatchShadow,
  answer: Decoded<typeof ProduceResponse>,
): number {
  const { errorCode, baseOffset } = answer.responses[0]?.partitionResponses[0] ?? {
    errorCode: errorCodes.UNKNOWN_SERVER_ERROR,
    baseOffset: -1,
  }
  if (errorCode === 0) {
    partition.acked(batch, baseOffset)
  } else if (errorCode === errorCodes.RECORD_LIST_TOO_LARGE && isTooLarge(topic, batch)) {
    batch.fate = 'refused'
  } else if (errorCode === errorCodes.INVALID_TIMESTAMP && shadow.mayJumpClocks) {
    // Like Kafka, the node checks timestamps before duplicates. So a retried batch may be in the
    // log.
    if (!batch.isRetried) batch.fate = 'refused'
  } else if (errorCode === errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER && partition.hasLostTail) {
    batch.fate = 'refused'
  } else {
    checkExcuse(shadow, topic, 'produce', errorCode)
  }
  return errorCode
}

/** A batch must fit into one segment. */
function isTooLarge({ configs, hasSureConfigs }: Incarnation, { sent }: BatchShadow): boolean {
  if (!hasSureConfigs) return true
  const isRebuilt = configs.has('compression.type')
  return isRebuilt || encodeBatch(sent).length > Number(configs.get('internal.segment.bytes'))
}
