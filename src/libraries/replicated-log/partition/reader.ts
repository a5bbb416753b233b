/** A cursor in a partition. It returns each committed record once, in order, and never skips one. */
import { assert } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import {
  isControl,
  isTransactional,
  READ_LIMIT_BYTES,
  readRecords,
  RecordsError,
  stampBatch,
  verifyBatch,
  wholeBatches,
} from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import { LogError } from '#storage/log'
import { checkError, KafkaError } from '#client'
import { sendFetch } from '#client/consumer'
import type { FetchedPartition, FetchPosition } from '#client/consumer'
import { outOfRangeError, voidRecord } from '#libraries/state-machine'
import type { LogRecord } from '#libraries/state-machine'
import { hasCode } from '../errors.ts'
import type { Partition } from './partition.ts'
import { syncOnce } from './sync.ts'

const READ_BYTES = 1024 * 1024
/** For records that are known to be committed, but perhaps not to a new leader yet. */
const CATCH_UP_MS = 100

/** A place in a log's history. Offsets alone do not name one, because a restored log uses them again. */
export interface Position {
  readonly offset: number
  /** The leader epoch of the record before; -1 if unknown. */
  readonly lastEpoch: number
}

export interface Batch {
  /** With the log's offset. */
  readonly header: BatchHeader
  /** Without those before the cursor. */
  readonly records: readonly LogRecord[]
}

/** A batch as it was sent, and where it is committed. */
export interface OwnBatch {
  readonly batch: Buffer
  readonly offset: number
  readonly leaderEpoch: number
}

export interface ReaderOptions {
  readonly maxBytes?: number | undefined
  /** A `Writer`'s. Its batches keep their timestamps, even if the leader sets others. */
  readonly ownBatchAt?: (offset: number) => Promise<OwnBatch | null>
  /** {@link Reader.wait} then begins in the shared Fetch, without a request of its own. */
  readonly isCaughtUp?: boolean
}

export class Reader {
  readonly #partition: Partition
  readonly #options: ReaderOptions
  #position: Position
  /** True if it has caught up, and so waits in the Fetch that the process shares. */
  #isFollowing: boolean
  #cancelWatch: (() => void) | null = null
  #isClosed = false

  constructor(partition: Partition, from: Position, options: ReaderOptions = {}) {
    this.#partition = partition
    this.#position = from
    this.#options = options
    this.#isFollowing = options.isCaughtUp ?? false
  }

  /** The offset that is read next. */
  get offset(): number {
    return this.#position.offset
  }

  /**
   * The next batches, at least one. Call it only below the partition's known end. Rejects with
   * LogError, such as OUT_OF_RANGE, CORRUPT and UNAVAILABLE.
   */
  read(): Promise<Batch[]> {
    return this.#partition.retry('read', async () => {
      const batches = await this.#fetch(CATCH_UP_MS)
      if (batches.length > 0) return batches
      throw new KafkaError(errorCodes.OFFSET_NOT_AVAILABLE, `fetch offset ${this.offset}`)
    })
  }

  /** The batches that the leader has now, without a retry. Also rejects with the client's errors. */
  poll(): Promise<Batch[]> {
    return this.#fetch(0)
  }

  /** As {@link read}, but waits for new batches, through any outage. None once it is closed. */
  async wait(): Promise<Batch[]> {
    const partition = this.#partition
    while (!this.#isClosed) {
      try {
        const watched = this.#isFollowing ? await this.#watch() : []
        if (watched.length > 0) return watched
        // A request of its own finds out what is wrong, and the leader.
        this.#isFollowing = false
        const waitMs = this.offset < partition.end ? CATCH_UP_MS : 0
        const batches = await partition.retry('read', () => this.#fetch(waitMs))
        this.#isFollowing = batches.length === 0 || this.offset >= partition.end
        if (batches.length > 0) return batches
      } catch (error) {
        if (!hasCode(error, 'UNAVAILABLE') && !this.#isClosed) throw error
      }
    }
    return []
  }

  /** False if the log has other records before the cursor than those that it stands for. */
  async isInHistory(): Promise<boolean> {
    const { errorCode, divergingEpoch } = await this.#partition.retry('read', () => this.#ask(0))
    return errorCode === 0 && divergingEpoch.epoch < 0
  }

  /** Ends {@link wait} soon. */
  close(): void {
    this.#isClosed = true
    this.#cancelWatch?.()
  }

  async #watch(): Promise<Batch[]> {
    const own = await this.#options.ownBatchAt?.(this.offset)
    // Within one epoch a log only grows, so the batch continues the history that was read.
    if (own?.offset === this.offset && own.leaderEpoch === this.#position.lastEpoch) {
      assert(
        own.offset < this.#partition.end,
        'An instance applies its own batch only once it is committed',
      )
      const batch = Buffer.from(own.batch)
      stampBatch(batch, 0, own.offset - this.#partition.base, own.leaderEpoch)
      return this.#batchesIn(batch)
    }
    if (this.#isClosed) return []
    const { answer, cancel } = this.#partition.watch(this.#wanted())
    this.#cancelWatch = cancel
    const fetched = await answer
    this.#cancelWatch = null
    if (fetched?.errorCode !== 0 || fetched.divergingEpoch.epoch >= 0) return []
    this.#noteEnds(fetched)
    return this.#batchesIn(fetched.records)
  }

  async #fetch(waitMs: number): Promise<Batch[]> {
    if (this.#isClosed) return []
    const partition = this.#partition
    const { errorCode, divergingEpoch, records } = await this.#ask(waitMs)
    if (errorCode === 0 && divergingEpoch.epoch < 0) return this.#batchesIn(records)
    throw partition.historyIsLost(`it no longer has the records before offset ${this.offset}`)
  }

  /** Only the proven leader is believed that it lacks the cursor's position. */
  async #ask(waitMs: number): Promise<FetchedPartition> {
    const partition = this.#partition
    this.#checkStart()
    const first = await this.#send(waitMs)
    if (first.errorCode === 0 && first.divergingEpoch.epoch < 0) return first
    await syncOnce(partition)
    this.#checkStart()
    const second = await this.#send(0)
    if (second.errorCode === 0) return second
    // The log may have been trimmed between the two requests.
    await syncOnce(partition)
    this.#checkStart()
    return second
  }

  #checkStart(): void {
    const { start, end } = this.#partition
    if (this.offset < start) throw outOfRangeError(this.offset, start, end)
  }

  /** Throws every error code but OFFSET_OUT_OF_RANGE. */
  async #send(waitMs: number): Promise<FetchedPartition> {
    const options = { waitMs, timeoutMs: waitMs + this.#partition.client.timeoutMs }
    const { errorCode, partitions } = await this.#partition.atLeader((node, { leaderEpoch }) =>
      sendFetch(node, [{ currentLeaderEpoch: leaderEpoch, ...this.#wanted() }], options),
    )
    const [fetched] = partitions
    const action = `fetch offset ${this.offset}`
    checkError(errorCode, action)
    // A quota empties the response.
    if (fetched === undefined) throw new KafkaError(errorCodes.THROTTLING_QUOTA_EXCEEDED, action)
    if (fetched.errorCode === errorCodes.OFFSET_OUT_OF_RANGE) return fetched
    checkError(fetched.errorCode, action)
    this.#noteEnds(fetched)
    return fetched
  }

  #wanted(): FetchPosition {
    const { topic, topicId, index, base } = this.#partition
    const { maxBytes = READ_BYTES } = this.#options
    return {
      topic: topic.name,
      topicId,
      partition: index,
      position: this.offset - base,
      lastFetchedEpoch: this.#position.lastEpoch,
      // A leader returns one batch even if that is larger (KIP-74).
      bytesMax: Math.max(1, Math.min(Math.trunc(maxBytes), 64 * READ_BYTES)),
    }
  }

  #noteEnds({ logStartOffset, highWatermark }: FetchedPartition): void {
    const { base } = this.#partition
    this.#partition.noteEnds(base + logStartOffset, base + highWatermark)
  }

  /** Moves the cursor. The batches before a damaged one come first; the next call throws. */
  #batchesIn(buffer: Buffer | null): Batch[] {
    const batches: Batch[] = []
    if (buffer === null) return batches
    for (const stored of wholeBatches(buffer)) {
      const header = { ...stored, baseOffset: this.#partition.base + stored.baseOffset }
      const offsetEnd = header.baseOffset + header.lastOffsetDelta + 1
      if (offsetEnd <= this.offset) continue
      const records = this.#recordsIn(buffer, header)
      if (typeof records === 'string') {
        if (batches.length > 0) break
        const message = `Cannot read offset ${this.offset} of '${this.#partition.topic.name}': ${records}`
        throw new LogError('CORRUPT', message)
      }
      batches.push({ header, records })
      this.#position = { offset: offsetEnd, lastEpoch: header.leaderEpoch }
    }
    return batches
  }

  /** Returns the problem instead, if there is one. */
  #recordsIn(buffer: Buffer, header: BatchHeader): LogRecord[] | string {
    const problem = verifyBatch(buffer, header.position, buffer.length)
    if (problem !== null) return problem.message
    if (header.baseOffset > this.offset || header.recordCount !== header.lastOffsetDelta + 1) {
      return 'records are missing, as after compaction or a restore from a damaged backup'
    }
    if (isControl(header) || isTransactional(header)) {
      // No log writes these, and whether they are committed shows only later.
      const length = header.baseOffset + header.recordCount - this.offset
      return Array.from({ length }, (_, at) => voidRecord(this.offset + at, header.maxTimestamp))
    }
    try {
      return readRecords(buffer, header, READ_LIMIT_BYTES, { first: this.offset, end: Infinity })
    } catch (error) {
      if (!(error instanceof RecordsError)) throw error
      // A codec that this machine lacks does not mean that the batch is damaged.
      if (error.code === 'CODEC_UNAVAILABLE') throw new LogError('UNREADABLE', error.message, error)
      return error.message
    }
  }
}

/** The records from `offset` to `offsetEnd`, which must not exceed the partition's known end. */
export async function* recordsOf(
  partition: Partition,
  offset: number,
  offsetEnd: number,
  maxBytes?: number,
): AsyncGenerator<LogRecord, void, undefined> {
  for (const record of partition.prefetched) {
    if (record.offset !== offset || offset < partition.start || offset >= offsetEnd) continue
    yield record
    offset += 1
  }
  const reader = new Reader(partition, { offset, lastEpoch: -1 }, { maxBytes })
  while (reader.offset < offsetEnd) {
    for (const { records } of await reader.read()) {
      for (const record of records) if (record.offset < offsetEnd) yield record
    }
  }
}
