/**
 * Rewrites a stored batch with fewer records, for compaction (MemoryRecords.filterTo in Apache
 * Kafka). Offsets, sequence numbers, producer, leader epoch and codec stay the same.
 */
import { INT32_MAX, varint, writeInt64 } from '#foundation/base'
import {
  AT,
  BATCH_HEADER_SIZE,
  BATCH_PREFIX_SIZE,
  CODEC_MASK,
  codecOf,
  DELETE_HORIZON_BIT,
  isLogAppendTime,
  readBatchHeader,
} from '../batch/header.ts'
import type { BatchHeader } from '../batch/header.ts'
import { sealBatch } from '../batch/stamp.ts'
import { compress, compressAsync } from '../compression/compress.ts'
import { READ_LIMIT_BYTES } from '../limits.ts'
import { buildBatch } from './build.ts'
import type { BatchOptions } from './build.ts'
import { damaged, recordBytesOf } from './read.ts'
import { RecordCursor } from './record-cursor.ts'

/** A `number` holds sums and differences of timestamps exactly up to this size. */
const EXACT_MS_MAX = 2 ** 51
/** A new timestamp delta, and the longer length field, add at most this much to a record. */
const GROWTH_BYTES_MAX = 10

/** Steps through the records of a batch, and collects those that the caller keeps. */
export class BatchFilter {
  /** The uncompressed records. The positions in {@link record} refer to these bytes. */
  readonly bytes: Buffer
  readonly record: RecordCursor
  keptCount = 0
  readonly #buffer: Buffer
  readonly #header: BatchHeader
  /** Start and end position of each run of kept records. */
  readonly #runs: number[] = []
  #keptBytes = 0
  #index = 0
  #recordStart = 0
  #maxTimestamp = -1
  #hasExactTimes = true

  /** @throws RecordsError */
  constructor(buffer: Buffer, header: BatchHeader) {
    this.#buffer = buffer
    this.#header = header
    this.bytes = recordBytesOf(buffer, header, READ_LIMIT_BYTES)
    this.record = new RecordCursor(this.bytes)
  }

  /** The offset of the current record. */
  get offset(): number {
    return this.#header.baseOffset + this.record.offsetDelta
  }

  get hasNext(): boolean {
    return this.#index !== this.#header.recordCount
  }

  /**
   * Moves to the next record. Returns false after the last one.
   *
   * @throws RecordsError
   */
  next(): boolean {
    const { record } = this
    if (!this.hasNext) return false
    this.#recordStart = record.end
    if (!record.next()) throw damaged(this.#header, `in record ${this.#index} ${record.problem}`)
    this.#index += 1
    return true
  }

  /** Keeps the current record. */
  keep(): void {
    const { end, timestampDelta } = this.record
    const { baseTimestamp } = this.#header
    const runs = this.#runs
    if (runs.at(-1) === this.#recordStart) runs[runs.length - 1] = end
    else runs.push(this.#recordStart, end)
    this.keptCount += 1
    this.#keptBytes += end - this.#recordStart
    this.#maxTimestamp = Math.max(this.#maxTimestamp, baseTimestamp + timestampDelta)
    this.#hasExactTimes &&= Math.abs(baseTimestamp) + Math.abs(timestampDelta) < EXACT_MS_MAX
  }

  /** False if this delete horizon would round the timestamp of a kept record. */
  canSetDeleteHorizon(horizonMs: number): boolean {
    return this.#hasExactTimes && horizonMs < EXACT_MS_MAX
  }

  /**
   * Builds the batch of the kept records, of which there must be at least one. A new delete horizon
   * replaces the base timestamp (KIP-534), so the batch can grow. Rejects with RecordsError.
   */
  async build(horizonMs: number | null): Promise<Buffer> {
    const header = this.#header
    const keepsBytes = horizonMs === null && codecOf(header) === 'uncompressed'
    const body = keepsBytes ? null : await this.#encodeKept(horizonMs)
    const batch = copyHeader(this.#buffer, header, this.keptCount, body?.length ?? this.#keptBytes)
    if (body === null) this.#copyKept(batch.subarray(BATCH_HEADER_SIZE))
    else body.copy(batch, BATCH_HEADER_SIZE)
    if (horizonMs !== null) {
      batch.writeInt16BE(header.attributes | DELETE_HORIZON_BIT, AT.attributes)
      writeInt64(batch, horizonMs, AT.baseTimestamp)
    }
    if (this.#hasExactTimes && !isLogAppendTime(header)) {
      writeInt64(batch, this.#maxTimestamp, AT.maxTimestamp)
    }
    sealBatch(batch)
    return batch
  }

  #encodeKept(horizonMs: number | null): Promise<Buffer> {
    const header = this.#header
    let records =
      this.#runs.length === 2
        ? this.bytes.subarray(...this.#runs)
        : this.#copyKept(Buffer.allocUnsafe(this.#keptBytes))
    if (horizonMs !== null) {
      records = shiftTimestamps(records, this.keptCount, header.baseTimestamp - horizonMs)
    }
    return compressAsync(codecOf(header) ?? 'uncompressed', records)
  }

  /** Fills `target` with the kept records, and returns it. */
  #copyKept(target: Buffer): Buffer {
    const runs = this.#runs
    let position = 0
    for (let index = 0; index < runs.length; index += 2) {
      position += this.bytes.copy(target, position, runs[index], runs[index + 1])
    }
    return target
  }
}

/**
 * The rest of a batch from `offset` on, which lies inside it, as a batch that begins there. Its
 * records keep their offsets, timestamps and sequence numbers.
 *
 * @throws RecordsError
 */
export function batchFrom(buffer: Buffer, header: BatchHeader, offset: number): Buffer {
  const shift = offset - header.baseOffset
  const filter = new BatchFilter(buffer, header)
  const { bytes, record } = filter
  const kept = Buffer.allocUnsafe(bytes.length)
  let [count, position, maxTimestamp] = [0, 0, -1]
  while (filter.next()) {
    const { bodyStart, offsetDeltaStart, keyLengthStart, end } = record
    const delta = record.offsetDelta - shift
    if (delta < 0) continue
    const length = offsetDeltaStart - bodyStart + varint.varintSize(delta) + end - keyLengthStart
    position = varint.writeVarint(kept, length, position)
    position += bytes.copy(kept, position, bodyStart, offsetDeltaStart)
    position = varint.writeVarint(kept, delta, position)
    position += bytes.copy(kept, position, keyLengthStart, end)
    maxTimestamp = Math.max(maxTimestamp, header.baseTimestamp + record.timestampDelta)
    count += 1
  }
  const body = compress(codecOf(header) ?? 'uncompressed', kept.subarray(0, position))
  const batch =
    count === 0 ? emptiedBatch(buffer, header) : copyHeader(buffer, header, count, body.length)
  body.copy(batch, BATCH_HEADER_SIZE)
  writeInt64(batch, offset, AT.baseOffset)
  batch.writeInt32BE(header.lastOffsetDelta - shift, AT.lastOffsetDelta)
  if (header.baseSequence >= 0)
    batch.writeInt32BE((header.baseSequence + shift) % (INT32_MAX + 1), AT.baseSequence)
  const isExact = Math.abs(header.baseTimestamp) + maxTimestamp < EXACT_MS_MAX
  if (count > 0 && isExact && !isLogAppendTime(header))
    writeInt64(batch, maxTimestamp, AT.maxTimestamp)
  sealBatch(batch)
  return batch
}

/** The batch without any record. It still tells its offsets, its producer and its leader epoch. */
export function emptiedBatch(buffer: Buffer, header: BatchHeader): Buffer {
  const batch = copyHeader(buffer, header, 0, 0)
  batch.writeInt16BE(header.attributes & ~(CODEC_MASK | DELETE_HORIZON_BIT), AT.attributes)
  writeInt64(batch, -1, AT.baseTimestamp)
  sealBatch(batch)
  return batch
}

/** A batch without a record, as compaction leaves one at a log's end. By default it takes one offset. */
export function buildEmptyBatch(
  options: Pick<BatchOptions, 'baseOffset' | 'lastOffsetDelta' | 'leaderEpoch' | 'timestampMs'>,
): Buffer {
  const batch = buildBatch([{ key: null, value: null }], options)
  return emptiedBatch(batch, readBatchHeader(batch, 0))
}

/** Allocates a batch with this header, and with room for `bodyBytes` after it. */
function copyHeader(buffer: Buffer, header: BatchHeader, count: number, bodyBytes: number): Buffer {
  const batch = Buffer.allocUnsafe(BATCH_HEADER_SIZE + bodyBytes)
  buffer.copy(batch, 0, header.position, header.position + BATCH_HEADER_SIZE)
  batch.writeInt32BE(batch.length - BATCH_PREFIX_SIZE, AT.batchLength)
  batch.writeInt32BE(count, AT.recordCount)
  return batch
}

/** Copies `count` valid records, adding `shiftMs` to each timestamp delta. */
function shiftTimestamps(records: Buffer, count: number, shiftMs: number): Buffer {
  const shifted = Buffer.allocUnsafe(records.length + count * GROWTH_BYTES_MAX)
  const cursor = new RecordCursor(records)
  let position = 0
  while (cursor.remaining > 0 && cursor.next()) {
    const { bodyStart, offsetDeltaStart, end } = cursor
    const delta = cursor.timestampDelta + shiftMs
    const length = 1 + varint.varintSize(delta) + end - offsetDeltaStart
    position = varint.writeVarint(shifted, length, position)
    shifted[position++] = records[bodyStart] as number // attributes
    position = varint.writeVarint(shifted, delta, position)
    position += records.copy(shifted, position, offsetDeltaStart, end)
  }
  return shifted.subarray(0, position)
}
