/** Keeps some records of a batch as bytes, for a reader that holds many batches and needs one record at a time. */
import { BATCH_HEADER_SIZE, codecOf, isLogAppendTime } from '../batch/header.ts'
import type { BatchHeader } from '../batch/header.ts'
import { tryKept } from '../compression/compress.ts'
import { READ_LIMIT_BYTES } from '../limits.ts'
import { damaged, readHeaders, recordBytesOf } from './read.ts'
import type { RecordView } from './read.ts'
import { RecordCursor } from './record-cursor.ts'

/** About what a slice takes in the heap: for itself, and for each record. */
const HEAP_BYTES = { slice: 512, record: 16 }

export interface SliceLimits {
  /** Records before this offset are left out. */
  readonly firstOffset: number
  /** As {@link RecordSlice.sizeBytes} counts. */
  readonly bytesMax: number
  /** It has the first record whatever the size of that. */
  readonly takesFirst: boolean
}

export class RecordSlice {
  /** The first record of the batch that has not fitted. */
  readonly following: { readonly offset: number; readonly timestampMs: number } | null = null
  /** The memory that it takes besides the batch. */
  readonly sizeBytes: number = HEAP_BYTES.slice
  readonly count: number = 0
  readonly #baseOffset: number
  readonly #epoch: number
  readonly #bytes: Buffer
  /** For each record its position in `#bytes`, and its timestamp. */
  readonly #index: number[] = []

  /**
   * Checks all records of the batch at `header.position`. Use `verifyBatch` first to check the CRC. If the
   * batch is not compressed, `buffer` must not change afterwards.
   *
   * @throws RecordsError
   */
  constructor(buffer: Buffer, header: BatchHeader, limits: SliceLimits) {
    const { firstOffset, bytesMax, takesFirst } = limits
    const isCompressed = codecOf(header) !== 'uncompressed'
    const bytes = briefBytesOf(buffer, header)
    const cursor = new RecordCursor(bytes)
    let [first, end] = [0, 0]
    const appendTimeMs = isLogAppendTime(header) ? header.maxTimestamp : null
    this.#baseOffset = header.baseOffset
    this.#epoch = header.leaderEpoch
    for (let index = 0; index < header.recordCount; index++) {
      const start = cursor.end
      if (!cursor.next()) throw damaged(header, `in record ${index} ${cursor.problem}`)
      const offset = header.baseOffset + cursor.offsetDelta
      if (offset < firstOffset || this.following !== null) continue
      const timestampMs = appendTimeMs ?? header.baseTimestamp + cursor.timestampDelta
      const sizeBytes = HEAP_BYTES.record + (isCompressed ? cursor.end - start : 0)
      if (this.sizeBytes + sizeBytes > bytesMax && !(takesFirst && this.count === 0)) {
        this.following = { offset, timestampMs }
        continue
      }
      if (this.count === 0) first = start
      end = cursor.end
      this.sizeBytes += sizeBytes
      this.count += 1
      this.#index.push(start - first, timestampMs)
    }
    if (cursor.remaining > 0)
      throw damaged(header, `${cursor.remaining} bytes are left over behind the last record`)
    const own = bytes.subarray(first, end)
    this.#bytes = isCompressed ? Buffer.from(own) : own
  }

  timestampAt(index: number): number {
    return this.#index[2 * index + 1] as number
  }

  /** Each call gives new copies of the bytes. `epoch` is the batch's leader epoch. */
  recordAt(index: number): RecordView & { readonly epoch: number } {
    const bytes = this.#bytes
    const cursor = new RecordCursor(bytes, (this.#index[2 * index] as number) | 0)
    cursor.next()
    const headers = readHeaders(bytes, cursor)
    return {
      offset: this.#baseOffset + cursor.offsetDelta,
      epoch: this.#epoch,
      timestampMs: this.timestampAt(index),
      key: copyOf(bytes, cursor.keyStart, cursor.keyLength),
      value: copyOf(bytes, cursor.valueStart, cursor.valueLength),
      headers:
        headers.length === 0
          ? headers
          : headers.map(({ key, value }) => ({ key, value: value && Buffer.from(value) })),
    }
  }
}

/** The uncompressed records, which the next decompression may overwrite. That spares the garbage. */
function briefBytesOf(buffer: Buffer, header: BatchHeader): Buffer {
  const codec = codecOf(header)
  const body = buffer.subarray(
    header.position + BATCH_HEADER_SIZE,
    header.position + header.sizeBytes,
  )
  const isCompressed = codec !== null && codec !== 'uncompressed' && header.recordCount > 0
  const kept = isCompressed ? tryKept(codec, body, READ_LIMIT_BYTES, true) : null
  return kept ?? recordBytesOf(buffer, header, READ_LIMIT_BYTES)
}

function copyOf(bytes: Buffer, start: number, length: number): Buffer | null {
  if (length < 0) return null
  const copy = Buffer.allocUnsafe(length)
  bytes.copy(copy, 0, start, start + length)
  return copy
}
