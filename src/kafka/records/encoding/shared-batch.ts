/**
 * A batch that holds several independent appends, and can later be truncated between any two.
 *
 * The first record of each append but the first has a bit set in its attributes byte. Apache Kafka
 * defines no bit of that byte, and its readers skip it. So a batch without the bit is one append,
 * and the CRC and every copy of a batch include the boundaries.
 */
import { varint } from '#foundation/base'
import type { BufferPool } from '#foundation/base'
import { BATCH_HEADER_SIZE, codecOf, readBatchHeader } from '../batch/header.ts'
import type { Codec } from '../compression/codec.ts'
import { compress } from '../compression/compress.ts'
import { READ_LIMIT_BYTES } from '../limits.ts'
import { bodySizeOf, writeHeader, writeRecord } from './build.ts'
import type { BatchContent, BatchOptions, RecordDraft } from './build.ts'
import { damaged, recordBytesOf } from './read.ts'
import { RecordCursor } from './record-cursor.ts'

/** A low bit, so that the byte stays valid for a reader that takes it for a varint. */
const STARTS_APPEND_BIT = 0x01

/** Encodes appends as they come. It is reused for one batch after another. */
export class SharedBatchBuilder {
  readonly #bytes: Buffer
  readonly #spanMsMax: number
  #sizeBytes = 0
  #recordCount = 0
  #baseTimestamp = -1
  #maxTimestamp = -1

  /**
   * @param bytesMax the limit of a batch, with its header and before compression
   * @param spanMsMax how much newer than the first record another may be
   */
  constructor(bytesMax: number, spanMsMax: number) {
    this.#bytes = Buffer.allocUnsafe(Math.floor(bytesMax) - BATCH_HEADER_SIZE)
    this.#spanMsMax = spanMsMax
  }

  /** Copies all records into the batch. Returns false, and adds none, if they exceed a limit. */
  tryAppend(records: readonly RecordDraft[], nowMs: number): boolean {
    const bytes = this.#bytes
    let count = this.#recordCount
    let position = this.#sizeBytes
    let maxTimestamp = this.#maxTimestamp
    let attributes = count === 0 ? 0 : STARTS_APPEND_BIT
    if (count === 0) this.#baseTimestamp = records[0]?.timestampMs ?? nowMs
    for (const record of records) {
      const timestampMs = record.timestampMs ?? nowMs
      const delta = timestampMs - this.#baseTimestamp
      const length = bodySizeOf(record, count, delta)
      if (position + varint.varintSize(length) + length > bytes.length) return false
      if (delta > this.#spanMsMax) return false
      position = varint.writeVarint(bytes, length, position)
      bytes[position] = attributes
      position = writeRecord(bytes, position + 1, record, count++, delta)
      maxTimestamp = Math.max(maxTimestamp, timestampMs)
      attributes = 0
    }
    this.#recordCount = count
    this.#sizeBytes = position
    this.#maxTimestamp = maxTimestamp
    return true
  }

  /**
   * Returns the batch in a buffer from `pool`. The builder is empty afterwards, even if this throws.
   *
   * @throws RecordsError `CODEC_UNAVAILABLE`
   */
  build(codec: Codec, pool: BufferPool): Buffer {
    const records = this.#bytes.subarray(0, this.#sizeBytes)
    const content = {
      recordCount: this.#recordCount,
      lastOffsetDelta: this.#recordCount - 1,
      baseTimestamp: this.#baseTimestamp,
      maxTimestamp: this.#maxTimestamp,
    }
    this.#sizeBytes = this.#recordCount = 0
    this.#maxTimestamp = -1
    return batchOf(records, content, { codec }, pool)
  }
}

/**
 * Returns a batch of the records below `offset`. Returns null if `offset` is not inside the batch,
 * or would split an append. `buffer` begins with a batch whose CRC was verified.
 *
 * @throws RecordsError
 */
export function truncateBatch(
  buffer: Buffer,
  offset: number,
  { maySplitAppend }: { readonly maySplitAppend: boolean },
): Buffer | null {
  const header = readBatchHeader(buffer, 0)
  const { baseOffset, baseTimestamp, leaderEpoch } = header
  const recordCount = offset - baseOffset
  if (recordCount <= 0 || recordCount >= header.recordCount) return null
  const bytes = recordBytesOf(buffer, header, READ_LIMIT_BYTES)
  const cursor = new RecordCursor(bytes)
  let [sizeBytes, maxTimestamp] = [0, -1]
  for (let index = 0; ; index++) {
    if (!cursor.next()) throw damaged(header, `in record ${index} ${cursor.problem}`)
    if (index === recordCount) break
    sizeBytes = cursor.end
    maxTimestamp = Math.max(maxTimestamp, baseTimestamp + cursor.timestampDelta)
  }
  const startsAppend = (bytes.readUInt8(cursor.bodyStart) & STARTS_APPEND_BIT) !== 0
  if (!startsAppend && !maySplitAppend) return null
  const content = { recordCount, lastOffsetDelta: recordCount - 1, baseTimestamp, maxTimestamp }
  const codec = codecOf(header) ?? 'uncompressed'
  return batchOf(bytes.subarray(0, sizeBytes), content, { baseOffset, leaderEpoch, codec })
}

/** Compresses only if that saves space, so that the limit of a batch also holds on disk. */
function batchOf(
  records: Buffer,
  content: BatchContent,
  options: BatchOptions & { readonly codec: Codec },
  pool?: BufferPool,
): Buffer {
  const body = compress(options.codec, records)
  if (body.length > records.length)
    return batchOf(records, content, { ...options, codec: 'uncompressed' }, pool)
  const sizeBytes = BATCH_HEADER_SIZE + body.length
  const batch = pool?.take(sizeBytes) ?? Buffer.allocUnsafe(sizeBytes)
  batch.set(body, BATCH_HEADER_SIZE)
  writeHeader(batch, content, options)
  return batch
}
