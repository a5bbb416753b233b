/** Reads a partition for one share group: about as many bytes as the wanted records take. */
import type { BufferPool } from '#foundation/base'
import { BatchFilter, codecOf, readBatchHeader, RecordsError } from '#kafka/records'
import type { ReadCache } from '#storage/log'
import type { FetchOutcome, Partition } from '#broker/replication'
import { batchesOf } from './batches.ts'
import type { LogBatch } from './batches.ts'
import type { ShareEnv } from './environment.ts'
import { lengthOf } from './runs.ts'
import type { AcquireRequest, Selection } from './selection.ts'

/** The first read knows nothing about the size of the records. */
const FIRST_READ_BYTES = 1024 * 1024
const READ_BYTES_MIN = 16 * 1024
/** Even cached bytes must be copied, which blocks the event loop. */
export const READ_BYTES_MAX = 8 * 1024 * 1024
/** Records vary in size. A read that falls short costs a round trip, a long one only a copy. */
const READ_MARGIN = 1.125
/** A slice may keep this many times its size in memory. The pool alone may double it. */
const SLICE_WASTE_MAX = 4
/** A smaller batch costs less to send than to filter. */
const FILTERED_BYTES_MIN = 4 * 1024

export class LogReader {
  /** Of the last read; Infinity before the first. */
  bytesPerOffset = Infinity
  readonly #partition: Partition
  readonly #buffers: BufferPool
  readonly #cache: ReadCache
  #batchBytes = 0

  constructor(
    partition: Partition,
    { buffers, readCache }: Pick<ShareEnv, 'buffers' | 'readCache'>,
  ) {
    this.#partition = partition
    this.#buffers = buffers
    this.#cache = readCache
  }

  /** The caller owns the outcome's pooled buffer. It holds at least one batch, if there is room for one. */
  read(
    offset: number,
    {
      recordsMax,
      bytesMax,
      roomBytes = Infinity,
    }: Pick<AcquireRequest, 'recordsMax' | 'bytesMax' | 'roomBytes'>,
    readCommitted: boolean,
  ): FetchOutcome | Promise<FetchOutcome> {
    const neededBytes =
      this.#batchBytes === 0
        ? FIRST_READ_BYTES
        : Math.ceil(recordsMax * this.bytesPerOffset * READ_MARGIN) + this.#batchBytes
    return this.#partition.fetchForConsumer({
      offset,
      maxBytes: Math.min(Math.max(neededBytes, READ_BYTES_MIN), bytesMax, READ_BYTES_MAX),
      // With few records in each fetch, a read from the disk would be most of its cost.
      neededNowBytes: 2 * neededBytes <= READ_BYTES_MIN ? neededBytes : undefined,
      minOneBatch: true,
      firstBatchBytesMax: roomBytes,
      readCommitted,
      currentLeaderEpoch: -1,
      lastFetchedEpoch: -1,
      buffers: this.#buffers,
      cache: this.#cache,
    })
  }

  /** Lists the batches of a read, and learns the size of the next read from them. */
  batchesOf(outcome: FetchOutcome): LogBatch[] {
    const batches = batchesOf(outcome)
    if (batches.length === 0) return batches
    const offsetCount = batches.reduce((sum, batch) => sum + lengthOf(batch), 0)
    this.bytesPerOffset = outcome.records.length / offsetCount
    this.#batchBytes = Math.ceil(outcome.records.length / batches.length)
    return batches
  }

  /**
   * Exchanges the buffer of a read for the part that the member gets. A small part is copied: an
   * answer is charged only for its records, and may have one record each from the long reads of many
   * partitions.
   */
  async keep(records: Buffer, selection: Selection): Promise<Buffer> {
    const slice = records.subarray(selection.position, selection.positionEnd)
    let copy = await onlyAcquired(slice, selection)
    if (copy === null) {
      if (slice.length * SLICE_WASTE_MAX >= records.buffer.byteLength) return slice
      copy = this.#buffers.take(slice.length)
      slice.copy(copy)
    }
    this.#buffers.release(records)
    return copy
  }
}

/**
 * A member that takes one record at a time would get a large batch once for each of its records. So
 * it gets the batch without the others, as compaction would leave it. Null if that is not worth it.
 */
async function onlyAcquired(batches: Buffer, selection: Selection): Promise<Buffer | null> {
  if (batches.length < FILTERED_BYTES_MIN) return null
  const header = readBatchHeader(batches, 0)
  const isOneBatch = header.sizeBytes === batches.length
  const isMostlyUnused = selection.recordCount * SLICE_WASTE_MAX <= header.recordCount
  if (!isOneBatch || !isMostlyUnused || codecOf(header) !== 'uncompressed') return null
  try {
    const filter = new BatchFilter(batches, header)
    let hasRecord = filter.next()
    for (const { first, end } of selection.ranges) {
      for (; hasRecord && filter.offset < end; hasRecord = filter.next()) {
        if (filter.offset >= first) filter.keep()
      }
    }
    return filter.keptCount > 0 ? await filter.build(null) : null
  } catch (error) {
    // The member finds that out from the whole batch.
    if (error instanceof RecordsError) return null
    throw error
  }
}
