/**
 * Writes a partition's directory from the batches of a backup, as a clean shutdown would have left
 * it: segments, indexes, leader epochs and producer snapshots. Opening it then reads almost
 * nothing, in Highwater and in Apache Kafka.
 *
 * A restore may interleave thousands of builders, so a builder keeps no file open between calls,
 * and buffers few index entries. It writes synchronously, so it must not be used in a running node.
 */
import { INT32_MAX } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { Disk, DiskFile } from '#foundation/io'
import {
  buildEmptyBatch,
  offsetEndOf,
  readBatchHeader,
  verifyBatch,
  wholeBatches,
} from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import type { LogConfig } from '../config.ts'
import { encodeEpochCheckpoint } from '../dirs/checkpoint-text.ts'
import { encodePartitionMetadata } from '../dirs/partition-metadata.ts'
import { LeaderEpochCache } from '../epochs/leader-epochs.ts'
import { LogError } from '../errors.ts'
import {
  INDEX_SUFFIX,
  LEADER_EPOCH_CHECKPOINT_FILE,
  LOG_SUFFIX,
  offsetFileName,
  offsetOfFileName,
  offsetsOfFileNames,
  PARTITION_METADATA,
  SNAPSHOT_SUFFIX,
  TIME_INDEX_SUFFIX,
  TXN_INDEX_SUFFIX,
} from '../names.ts'
import { encodeSnapshot } from '../producers/producer-snapshot.ts'
import { ProducerStateManager } from '../producers/producers.ts'
import { IndexBuilder } from '../segments/index-builder.ts'
import type { IndexContents } from '../segments/index-builder.ts'
import { encodeOffsetEntries } from '../segments/offset-index.ts'
import { encodeTimeEntries } from '../segments/time-index.ts'
import { encodeAbortedTxns } from '../segments/txn-index.ts'
import type { AbortedTxn } from '../segments/txn-index.ts'

/** Describes the log to build. `start` and `end` are its log start offset and log end offset. */
export interface LogSpec {
  /** The name of its directory: `topic-partition`. */
  readonly name: string
  /** If null, no `partition.metadata` file is written. */
  readonly topicId: Uuid | null
  readonly start: number
  readonly end: number
  readonly config: Pick<LogConfig, 'segmentBytes' | 'segmentMs' | 'indexIntervalBytes'>
  /**
   * Producers that wrote nothing after this time are expired, as a running node would have expired
   * them.
   */
  readonly expireProducersBeforeMs?: number
}

/** Index entries are written out once this many are buffered. */
const PENDING_ENTRIES_MAX = 64
const NO_BYTES = Buffer.alloc(0)

/** The segment that is being written. */
interface ActiveSegment {
  readonly baseOffset: number
  readonly index: IndexBuilder
  /** The aborted transactions that are not yet written to the transaction index. */
  readonly aborted: AbortedTxn[]
  sizeBytes: number
  firstTimestampMs: number
}

/**
 * Builds one log. The methods throw DiskError. After the last append, call `finishLogDir`, which
 * makes everything durable.
 */
export class LogBuilder {
  spec: LogSpec
  /** The batches below this offset were already on disk when {@link resume} ran. */
  logEndAtResume = 0
  /** True if some offsets have no batch, as after compaction. */
  hasOffsetGaps = false
  readonly #disk: Disk
  readonly #path: string
  readonly #epochs = new LeaderEpochCache()
  readonly #producers = new ProducerStateManager()
  #segment: ActiveSegment | null = null
  /** The offset after the last batch added so far. */
  #offsetEnd: number
  #lastTimestampMs = -1

  /**
   * Creates the partition's directory in the log dir `dirPath`. It may exist already only if
   * {@link resume} is called next.
   */
  constructor(disk: Disk, dirPath: string, spec: LogSpec) {
    this.spec = spec
    this.#disk = disk
    this.#path = `${dirPath}/${spec.name}`
    this.#offsetEnd = spec.start
    disk.makeDirectory(this.#path)
  }

  /**
   * Resumes an interrupted restore of the same batches. Call it before any other method.
   *
   * The existing files were never fsynced, so a power loss may have torn any of them. A batch is
   * kept only if it is valid, is in the segment that this builder would put it in, and all earlier
   * batches were kept. The indexes and all other files are rebuilt from the kept batches.
   */
  async resume(): Promise<void> {
    const disk = this.#disk
    const names = disk.list(this.#path).map(({ name }) => name)
    for (const name of names) {
      if (offsetOfFileName(name, LOG_SUFFIX) === null) disk.removeFile(`${this.#path}/${name}`)
    }
    let isValidPrefix = true
    for (const baseOffset of offsetsOfFileNames(names, LOG_SUFFIX)) {
      const path = `${this.#path}/${offsetFileName(baseOffset, LOG_SUFFIX)}`
      const file = disk.open(path, 'write')
      let keptBytes = 0
      try {
        if (isValidPrefix) keptBytes = await this.#resumeSegment(file, baseOffset)
        if (keptBytes < file.size()) {
          isValidPrefix = false
          await file.truncateAsync(keptBytes)
        }
      } finally {
        file.close()
      }
      if (keptBytes === 0) await disk.removeAsync(path)
    }
    if (this.#segment !== null) this.logEndAtResume = this.#offsetEnd
  }

  /** Raises the log end offset of the spec to `end`, if that is higher. */
  raiseTargetLogEnd(end: number): void {
    if (end > this.spec.end) this.spec = { ...this.spec, end }
  }

  /**
   * Appends complete batches whose checksums the caller has verified. Skips the batches below the
   * log start offset, and those that {@link resume} found on disk.
   *
   * @throws LogError UNREADABLE if a batch overlaps the previous batch, or extends beyond
   *   `spec.end`
   */
  append(bytes: Buffer): void {
    let from = 0
    let to = 0
    for (const header of wholeBatches(bytes)) {
      to = header.position + header.sizeBytes
      if (from === header.position && offsetEndOf(header) <= this.#skipBelowOffset) {
        from = to
        continue
      }
      if (!this.#hasValidOffsets(header)) {
        throw this.#unreadableError(
          `a batch from offset ${header.baseOffset} to ${offsetEndOf(header)}, expected one between ${this.#offsetEnd} and ${this.spec.end}`,
        )
      }
      if (this.#segment === null || !this.#fitsInSegment(this.#segment, header)) {
        this.#writeBatches(bytes.subarray(from, header.position))
        from = header.position
        this.#segment = this.#roll(header)
      }
      this.#applyBatch(this.#segment, header, bytes)
    }
    if (to < bytes.length)
      throw this.#unreadableError(`${bytes.length - to} trailing bytes that are not a batch`)
    this.#writeBatches(bytes.subarray(from))
  }

  /**
   * Writes the buffered index entries, the last producer snapshot, the leader epochs and the topic
   * id. Call it once, after the last batch.
   */
  finish(): void {
    const { start, end, topicId } = this.spec
    if (this.#offsetEnd < end) this.append(this.#emptyFinalBatch())
    this.#finishSegment(this.#segment ?? this.#newSegment(start), end)
    this.#segment = null
    this.#producers.clear()
    this.#epochs.truncateFromStart(start)
    this.#appendToFile(
      LEADER_EPOCH_CHECKPOINT_FILE,
      Buffer.from(encodeEpochCheckpoint(this.#epochs.entries)),
    )
    if (topicId !== null) this.#appendToFile(PARTITION_METADATA, encodePartitionMetadata(topicId))
  }

  /** Makes the directory's content durable, with one open file at a time. */
  async sync(): Promise<void> {
    for (const { name } of this.#disk.list(this.#path)) {
      const file = this.#disk.open(`${this.#path}/${name}`, 'write')
      try {
        await file.sync().finally(() => file.close())
      } catch (error) {
        // After a failed fsync the page cache may still hold data that never reached the disk, and
        // `resume` would trust it. So remove the file.
        await this.#disk.removeAsync(file.path)
        throw error
      }
    }
    await this.#disk.syncDirectory(this.#path)
  }

  get #skipBelowOffset(): number {
    return this.#segment === null ? this.spec.start : this.logEndAtResume
  }

  /**
   * Applies the batches of an existing segment file that can be kept, and returns their size in
   * bytes.
   */
  async #resumeSegment(file: DiskFile, baseOffset: number): Promise<number> {
    let segment: ActiveSegment | null = null
    for await (const bytes of validBatches(file)) {
      for (const header of wholeBatches(bytes)) {
        const belongsInSegment =
          segment === null
            ? this.#startsSegment(baseOffset, header)
            : this.#fitsInSegment(segment, header)
        if (!belongsInSegment || !this.#hasValidOffsets(header)) return segment?.sizeBytes ?? 0
        segment ??= this.#segment = this.#roll(header)
        this.#applyBatch(segment, header, bytes)
      }
      if (segment !== null) this.#maybeWriteIndexes(segment)
    }
    return segment?.sizeBytes ?? 0
  }

  /**
   * True if this builder would start a segment with this base offset for the batch. If so, no batch
   * is missing at the end of the previous segment.
   */
  #startsSegment(baseOffset: number, header: BatchHeader): boolean {
    const needsNewSegment =
      this.#segment === null
        ? offsetEndOf(header) > this.spec.start
        : !this.#fitsInSegment(this.#segment, header)
    return (
      needsNewSegment && baseOffset <= this.#offsetEnd && baseOffset === this.#baseOffsetFor(header)
    )
  }

  /** True if the batch neither overlaps the previous batch nor extends beyond `spec.end`. */
  #hasValidOffsets(header: BatchHeader): boolean {
    const { baseOffset } = header
    const offsetEnd = offsetEndOf(header)
    const overlaps = this.#segment !== null && baseOffset < this.#offsetEnd
    return !overlaps && offsetEnd > baseOffset && offsetEnd <= this.spec.end
  }

  #unreadableError(problem: string): LogError {
    return new LogError('UNREADABLE', `Cannot restore ${this.#path}: found ${problem}`)
  }

  /**
   * Applies the roll rules of a normal append, so that retention later finds segments of the usual
   * size and age.
   */
  #fitsInSegment(segment: ActiveSegment, header: BatchHeader): boolean {
    const { segmentBytes, segmentMs } = this.spec.config
    const { baseOffset, sizeBytes, firstTimestampMs } = segment
    return (
      sizeBytes + header.sizeBytes <= Math.min(segmentBytes, INT32_MAX) &&
      (firstTimestampMs < 0 || header.maxTimestamp - firstTimestampMs <= segmentMs) &&
      offsetEndOf(header) - baseOffset <= INT32_MAX
    )
  }

  /**
   * A segment begins where the previous segment ends, unless an offset gap would overflow the
   * index's 32-bit relative offsets.
   */
  #baseOffsetFor(header: BatchHeader): number {
    const fitsRelativeOffset = offsetEndOf(header) - this.#offsetEnd <= INT32_MAX
    return fitsRelativeOffset ? Math.min(this.#offsetEnd, header.baseOffset) : header.baseOffset
  }

  #roll(header: BatchHeader): ActiveSegment {
    const baseOffset = this.#baseOffsetFor(header)
    if (this.#segment !== null) this.#finishSegment(this.#segment, baseOffset)
    return this.#newSegment(baseOffset)
  }

  #newSegment(baseOffset: number): ActiveSegment {
    const index = new IndexBuilder(baseOffset, this.spec.config.indexIntervalBytes)
    return { baseOffset, index, aborted: [], sizeBytes: 0, firstTimestampMs: -1 }
  }

  #applyBatch(segment: ActiveSegment, header: BatchHeader, bytes: Buffer): void {
    const { baseOffset, leaderEpoch, maxTimestamp } = header
    if (baseOffset > this.#offsetEnd) this.hasOffsetGaps = true
    if (leaderEpoch > this.#epochs.latest) this.#epochs.assign(leaderEpoch, baseOffset)
    const aborted = this.#producers.apply(header, baseOffset, bytes, maxTimestamp)
    if (aborted !== null) segment.aborted.push(aborted)
    segment.index.addBatch(header, segment.sizeBytes)
    if (segment.sizeBytes === 0) segment.firstTimestampMs = maxTimestamp
    segment.sizeBytes += header.sizeBytes
    this.#offsetEnd = offsetEndOf(header)
    this.#lastTimestampMs = maxTimestamp
  }

  /** Writes batches to the active segment's file. `#applyBatch` must have run for each. */
  #writeBatches(batches: Buffer): void {
    const segment = this.#segment
    if (segment === null || batches.length === 0) return
    this.#appendToFile(offsetFileName(segment.baseOffset, LOG_SUFFIX), batches)
    this.#maybeWriteIndexes(segment)
  }

  #maybeWriteIndexes(segment: ActiveSegment): void {
    this.#producers.onHighWatermark(this.#offsetEnd)
    const entries = segment.index.drainEntries(PENDING_ENTRIES_MAX)
    if (entries !== null) this.#writeIndexes(segment, entries)
  }

  /** Writes the segment's remaining index entries, and a producer snapshot at `offsetEnd`. */
  #finishSegment(segment: ActiveSegment, offsetEnd: number): void {
    if (segment.sizeBytes === 0)
      this.#appendToFile(offsetFileName(segment.baseOffset, LOG_SUFFIX), NO_BYTES)
    this.#writeIndexes(segment, segment.index.finish())
    this.#producers.expire(this.spec.expireProducersBeforeMs ?? -Infinity)
    this.#appendToFile(
      offsetFileName(offsetEnd, SNAPSHOT_SUFFIX),
      encodeSnapshot(this.#producers.snapshotEntries()),
    )
  }

  #writeIndexes(
    { baseOffset, aborted }: ActiveSegment,
    { offsets, times }: Pick<IndexContents, 'offsets' | 'times'>,
  ): void {
    this.#appendToFile(
      offsetFileName(baseOffset, INDEX_SUFFIX),
      encodeOffsetEntries(offsets, baseOffset),
    )
    this.#appendToFile(
      offsetFileName(baseOffset, TIME_INDEX_SUFFIX),
      encodeTimeEntries(times, baseOffset),
    )
    if (aborted.length === 0) return
    this.#appendToFile(
      offsetFileName(baseOffset, TXN_INDEX_SUFFIX),
      encodeAbortedTxns(aborted.splice(0)),
    )
  }

  /**
   * Builds an empty batch at the log's last offset, like those that compaction retains. Without it,
   * consumers and new replicas could not reach the log end offset until the next append.
   */
  #emptyFinalBatch(): Buffer {
    return buildEmptyBatch({
      baseOffset: this.spec.end - 1,
      leaderEpoch: Math.max(this.#epochs.latest, 0),
      timestampMs: Math.max(this.#lastTimestampMs, 0),
    })
  }

  /** Appends to a file, and creates it if necessary. */
  #appendToFile(name: string, bytes: Buffer): void {
    const file = this.#disk.open(`${this.#path}/${name}`, 'create')
    try {
      if (bytes.length > 0) file.write([bytes], file.size())
    } finally {
      file.close()
    }
  }
}

const CHUNK_BYTES = 4 * 1024 * 1024

/**
 * Yields the batches of a segment file in chunks, up to the first batch that is incomplete or fails
 * its CRC.
 */
async function* validBatches(file: DiskFile): AsyncGenerator<Buffer> {
  const fileBytes = file.size()
  let position = 0
  let readSizeBytes = CHUNK_BYTES
  while (position < fileBytes) {
    const buffer = Buffer.allocUnsafe(Math.min(readSizeBytes, fileBytes - position))
    const chunk = buffer.subarray(0, await file.readAsync(buffer, position))
    let validBytes = 0
    let problem
    while ((problem = verifyBatch(chunk, validBytes, chunk.length)) === null) {
      validBytes += readBatchHeader(chunk, validBytes).sizeBytes
    }
    if (validBytes > 0) yield chunk.subarray(0, validBytes)
    if (problem.kind !== 'partial' || chunk.length < readSizeBytes) return
    position += validBytes
    // One batch may be larger than a chunk.
    if (validBytes === 0) readSizeBytes *= 2
  }
}
