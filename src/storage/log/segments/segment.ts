/**
 * One segment: a `.log` file of batches and its three indexes
 * (org.apache.kafka.storage.internals.log.LogSegment). It knows nothing about other segments.
 *
 * A segment is "sealed" once it takes no more appends. "Damage" is a range of flushed bytes that
 * fail validation. The "journal" is the log dir's shared write-ahead file, which makes small
 * appends durable without an fsync of the segment. The generator methods yield file reads
 * (disk/read-steps.ts), which may run on the event loop if `inPageCache` is true.
 */
import { INT32_MAX, NO_ITEMS } from '#foundation/base'
import { DiskError } from '#foundation/io'
import { BATCH_HEADER_SIZE, readBatchHeader } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import type { LogConfig } from '../config.ts'
import type { DirWriter } from '../disk/dir-writer.ts'
import { LogFile } from '../disk/log-file.ts'
import type { ReadSteps } from '../disk/read-steps.ts'
import { LogError } from '../errors.ts'
import { DELETED_SUFFIX, LOG_SUFFIX, offsetFileName, SEGMENT_SUFFIXES } from '../names.ts'
import type { CorruptRange } from '../results.ts'
import { SegmentDurability } from './segment-durability.ts'
import { SegmentIndexes } from './segment-indexes.ts'

/** The batch that is about to be appended, for {@link Segment.mustRoll}. */
export interface RollParams {
  readonly sizeBytes: number
  readonly maxTimestamp: number
  readonly lastOffset: number
}

export class Segment {
  readonly baseOffset: number
  readonly durability: SegmentDurability = new SegmentDurability(this)
  /** The size of the complete batches in the file. Readers see nothing beyond it. */
  sizeBytes = 0
  /**
   * False until the `.log` file is created. The first segment of an empty log gets it only at the
   * first append.
   */
  onDisk = false
  /** The segment was removed from its log, or replaced by compaction. Its files are closed. */
  isRemoved = false
  /**
   * This process has checked the whole segment once; everything outside {@link damage} was valid.
   */
  wasScannedForDamage = false
  /** Known corrupt ranges, ascending. */
  damage: readonly CorruptRange[] = NO_ITEMS
  /**
   * Counts the writes that repair corrupt ranges with bytes from another replica, so that a scan
   * for corruption can detect that the file changed while it ran.
   */
  repairWriteCount = 0
  /**
   * When this process last appended to the segment, or else when it opened or created the segment
   * (monotonic).
   */
  lastAppendAtMs: number

  readonly #writer: DirWriter
  readonly #dirPath: string
  #log: LogFile | null = null
  #indexes: SegmentIndexes | null = null
  /** When this process wrote the first batch, or else opened or created the segment (wall clock). */
  #begunMs: number
  #jitterMs = 0
  /** The max timestamp of the first batch, from which `segment.ms` counts; null while unknown. */
  #rollingBasedTimestamp: number | null = null
  #recentBytes: RecentBytes | null = null
  /**
   * The last event loop iteration that had an append which could be coalesced, and whether that
   * iteration had several such appends.
   */
  #lastAppendIteration = 0
  #hadSeveralAppends = false

  constructor(writer: DirWriter, dirPath: string, baseOffset: number) {
    this.baseOffset = baseOffset
    this.#writer = writer
    this.#dirPath = dirPath
    this.#begunMs = writer.clock.wallMs()
    // Round, because V8 stores a small integer without a heap allocation.
    this.lastAppendAtMs = Math.ceil(writer.clock.monotonicMs())
  }

  /**
   * The `.log` file. Created lazily, as are the indexes, because the segment of an empty log has no
   * files.
   */
  get log(): LogFile {
    return (this.#log ??= new LogFile(this.#writer, this.#pathOf(LOG_SUFFIX)))
  }

  get indexes(): SegmentIndexes {
    return (this.#indexes ??= new SegmentIndexes(this.#writer, this.#pathOf(''), this.baseOffset))
  }

  /** The time since {@link lastAppendAtMs}. */
  get msSinceLastAppend(): number {
    return this.#writer.clock.monotonicMs() - this.lastAppendAtMs
  }

  /** True if the bytes, the file's length and the indexes are all durable. */
  get isFullySynced(): boolean {
    const { isLengthSynced, syncedBytes } = this.durability
    return isLengthSynced && syncedBytes >= this.sizeBytes && this.#indexes?.isFullySynced !== false
  }

  /** Creates the `.log` file. `random` in [0, 1) picks this segment's `segment.jitter.ms`. */
  create(config: LogConfig, random: number): void {
    this.log.create()
    this.indexes.create()
    if (config.preallocate) this.log.preallocate(config.segmentBytes)
    this.onDisk = true
    this.#jitterMs = random * Math.min(config.segmentJitterMs, config.segmentMs)
  }

  /**
   * Reads what {@link indexBatch} and {@link mustRoll} need to continue an existing segment. Its
   * indexes must also have been truncated once, as {@link truncateIndexesTo} does: that finds the
   * last indexed position.
   */
  *loadAppendState(inPageCache: boolean): ReadSteps<void> {
    yield* this.indexes.open(inPageCache)
    if (this.#rollingBasedTimestamp !== null || this.sizeBytes < BATCH_HEADER_SIZE) return
    const first = yield {
      file: this.log,
      position: 0,
      sizeBytes: BATCH_HEADER_SIZE,
      inPageCache,
    }
    if (first.length === BATCH_HEADER_SIZE) {
      this.#rollingBasedTimestamp = readBatchHeader(first, 0).maxTimestamp
    }
  }

  /**
   * Writes batches to the file; {@link indexBatch} then makes them visible. `isForJournal` keeps a
   * copy in memory for the journal. With `mayCoalesce`, the write may be deferred to the end of
   * this event loop iteration, and combined with other appends.
   */
  append(bytes: Buffer, nowMs: number, isForJournal: boolean, mayCoalesce: boolean): void {
    const { log, sizeBytes } = this
    if (mayCoalesce && log.tryCoalesce(bytes, sizeBytes)) {
      this.#hadSeveralAppends = true
      return
    }
    log.appendBatches(bytes, sizeBytes, nowMs, mayCoalesce && this.#expectsMoreAppends())
    // The journal finds the bytes of a queued write in the queue.
    if (isForJournal && !log.hasQueuedChanges)
      (this.#recentBytes ??= new RecentBytes()).add(bytes, this.sizeBytes)
  }

  /**
   * Removes and returns the in-memory copy of the bytes from position `start` to the end; null if
   * there is none.
   */
  takeRecentBytes(start: number): readonly Buffer[] | null {
    return this.#recentBytes?.take(start, this.sizeBytes) ?? null
  }

  /**
   * Makes the next batch in the `.log` file part of the segment: indexes its offset and time, and
   * moves `sizeBytes` past it. The caller adds to the transaction index. Pass `lastOffset` if
   * `header` was read before the leader gave the batch its offsets.
   */
  indexBatch(
    header: BatchHeader,
    position: number,
    config: LogConfig,
    lastOffset = header.baseOffset + header.lastOffsetDelta,
  ): void {
    if (position === 0) {
      this.#rollingBasedTimestamp = header.maxTimestamp
      this.#begunMs = this.#writer.clock.wallMs()
    }
    this.indexes.indexBatch(position, lastOffset, header.maxTimestamp, config.indexIntervalBytes)
    this.sizeBytes = position + header.sizeBytes
  }

  /** True when the batch must go into a new segment. */
  mustRoll(params: RollParams, config: LogConfig): boolean {
    const { sizeBytes, maxTimestamp, lastOffset } = params
    if (lastOffset - this.baseOffset > INT32_MAX) return true
    if (this.sizeBytes === 0) return false
    const first = this.#rollingBasedTimestamp
    // Timestamps that stand still must not keep the segment open: each append renews its age.
    const ageMs = Math.max(
      first !== null && first >= 0 ? maxTimestamp - first : 0,
      this.#writer.clock.wallMs() - this.#begunMs,
    )
    return (
      this.sizeBytes + sizeBytes > config.segmentBytes ||
      ageMs > config.segmentMs - this.#jitterMs ||
      this.indexes.isFull(config.indexSizeMaxBytes)
    )
  }

  /**
   * The wall-clock time of the last append, which the file's modification time keeps across
   * restarts. It cannot lie after {@link lastAppendAtMs}, whatever the file says. Throws DiskError.
   */
  lastAppendWallMs(): number {
    const { clock, files } = this.#writer
    const latestMs = clock.wallMs() - this.msSinceLastAppend
    return Math.min(files.disk.stat(this.log.path)?.modifiedMs ?? this.#begunMs, latestMs)
  }

  /**
   * Adds the final time index entry and trims the files to their valid size, as Kafka's
   * `LogSegment.onBecomeInactiveSegment` does. Fsyncs nothing.
   */
  seal(): void {
    if (!this.onDisk) return
    this.indexes.seal()
    this.log.trim(this.sizeBytes)
    this.durability.onTruncated(this.sizeBytes)
  }

  /**
   * Removes the entries of all three indexes from `offset` on, and lowers `sizeBytes` to the last
   * offset entry that stays. Returns that position, from which the caller must {@link indexBatch}
   * the batches again. The `.log` file and the aborted transactions below `offset` are unchanged.
   */
  *truncateIndexesTo(offset: number, inPageCache: boolean): ReadSteps<number> {
    const plan = yield* this.indexes.planTruncation(offset, inPageCache)
    this.indexes.applyTruncation(plan)
    this.sizeBytes = plan.position
    return this.sizeBytes
  }

  /** Truncates the `.log` file to `sizeBytes`. */
  truncateLogFile(): void {
    const { sizeBytes } = this
    this.log.truncate(sizeBytes)
    this.durability.onTruncated(sizeBytes)
    this.#recentBytes = null
    if (sizeBytes === 0) this.#rollingBasedTimestamp = null
    this.damage = this.damage.filter(({ positionEnd }) => positionEnd <= sizeBytes)
  }

  /**
   * Renames the file at `path` over the `.log` file. Both must be equal up to `sizeBytes`. Needs
   * `synchronousWrites`.
   */
  replaceLogFile(path: string): void {
    const old = this.log
    old.close()
    this.#log = null
    this.#writer.files.disk.rename(path, old.path)
    this.durability.onTruncated(this.sizeBytes)
    this.#recentBytes = null
  }

  /**
   * Overwrites corrupt bytes with repaired ones. This extends a sealed segment that had lost its
   * tail.
   */
  overwriteDamage(bytes: Buffer, position: number): void {
    this.repairWriteCount += 1
    this.log.overwrite(bytes, position)
    this.sizeBytes = Math.max(this.sizeBytes, position + bytes.length)
  }

  /** Fsyncs the `.log` file if it has unsynced appends. */
  async syncAppends(): Promise<void> {
    if (this.durability.syncedBytes < this.sizeBytes) await this.sync()
  }

  /**
   * Like {@link syncAppends}, and also makes the file's length durable. The file may once have been
   * longer, by preallocation or a failed write. If a power loss brought those bytes back, readers
   * would mistake them for corruption, and Apache Kafka's recovery would drop all later segments.
   */
  syncSealed(): Promise<void> {
    if (this.onDisk && !this.durability.isLengthSynced) return this.sync()
    // No test can see this flush: the fsync of a sealed segment's length has covered its appends.
    return this.syncAppends()
  }

  /** Fsyncs the `.log` file unconditionally, as is needed after a truncation or a repair. */
  sync(): Promise<void> {
    // Drop the in-memory copy of the latest appends: the journal will not need these bytes, and a
    // small Buffer keeps a whole slab of Node's Buffer pool from being garbage collected.
    this.#recentBytes = null
    return this.#ignoreErrorIfRemoved(this.durability.sync())
  }

  /** Begins an fsync for each index that has changed. */
  syncIndexes(): Promise<void>[] {
    return this.indexes.sync().map((sync) => this.#ignoreErrorIfRemoved(sync))
  }

  /** Marks the segment as removed, and deletes its files. */
  deleteFiles(): void {
    this.markRemoved()
    for (const suffix of SEGMENT_SUFFIXES) this.#writer.remove(this.#pathOf(suffix))
  }

  /** Marks the segment as removed, and moves its files into another directory. */
  moveTo(directory: string): void {
    this.markRemoved()
    for (const suffix of SEGMENT_SUFFIXES) {
      const target = `${directory}/${offsetFileName(this.baseOffset, suffix)}`
      this.#writer.rename(this.#pathOf(suffix), target)
    }
  }

  /**
   * Marks the segment as removed, and renames its files to `*.deleted`. Returns the paths to remove
   * later.
   */
  markDeleted(): string[] {
    this.markRemoved()
    const paths = SEGMENT_SUFFIXES.map((suffix) => this.#pathOf(suffix))
    try {
      for (const path of paths) this.#writer.rename(path, path + DELETED_SUFFIX)
    } catch (error) {
      // A rename to a longer name can fail with ENOSPC. Deleting needs no space, so delete the
      // files now.
      if (!(error instanceof DiskError) || error.code !== 'NO_SPACE') throw error
      this.deleteFiles()
    }
    return paths.map((path) => path + DELETED_SUFFIX)
  }

  /**
   * Returns a Segment for an identical copy of the files in another directory, after a move between
   * log dirs.
   */
  cloneForDir(writer: DirWriter, dirPath: string): Segment {
    const clone = new Segment(writer, dirPath, this.baseOffset)
    clone.sizeBytes = this.sizeBytes
    clone.onDisk = this.onDisk
    clone.wasScannedForDamage = this.wasScannedForDamage
    clone.damage = this.damage
    clone.lastAppendAtMs = this.lastAppendAtMs
    clone.durability.syncedBytes = this.durability.syncedBytes
    clone.durability.isLengthSynced = this.durability.isLengthSynced
    clone.#begunMs = this.#begunMs
    clone.#jitterMs = this.#jitterMs
    clone.#rollingBasedTimestamp = this.#rollingBasedTimestamp
    clone.indexes.copyStateFrom(this.indexes)
    return clone
  }

  /** Closes the files permanently. Readers that still use them get LogError CLOSED. */
  close(): void {
    this.log.close()
    this.indexes.close()
  }

  /** Marks the segment as removed from its log, and closes its files. */
  markRemoved(): void {
    this.isRemoved = true
    this.close()
  }

  /**
   * Records an append, and predicts whether more will follow in this event loop iteration. True if
   * this iteration already had an append, or if the last iteration with appends had several.
   */
  #expectsMoreAppends(): boolean {
    const iteration = this.#writer.eventLoopIterationId()
    const hadSeveralAppends = this.#hadSeveralAppends
    this.#hadSeveralAppends = iteration === this.#lastAppendIteration
    this.#lastAppendIteration = iteration
    return this.#hadSeveralAppends || hadSeveralAppends
  }

  #pathOf(suffix: string): string {
    // `join` returns a flat string. A template literal would make V8 keep a rope of its parts, at
    // twice the size.
    return [this.#dirPath, offsetFileName(this.baseOffset, suffix)].join('/')
  }

  /**
   * Retention may delete the segment while an fsync is queued. That fsync's error then does not
   * matter.
   */
  #ignoreErrorIfRemoved(sync: Promise<void>): Promise<void> {
    return sync.catch((error: unknown) => {
      if (!this.isRemoved || !(error instanceof LogError)) throw error
    })
  }
}

/** Above this size, reading the bytes back from the file is cheaper than keeping a copy. */
const RECENT_BYTES_MAX = 2 * 1024

/** A copy of a segment's latest appends, so that the journal need not read them back. */
export class RecentBytes {
  #parts: Buffer[] = []
  #position = 0
  #sizeBytes = 0

  /** Copies `bytes`, which were written at `position`. */
  add(bytes: Buffer, position: number): void {
    if (position !== this.#position + this.#sizeBytes) {
      this.#parts = []
      this.#position = position
      this.#sizeBytes = 0
    }
    this.#sizeBytes += bytes.length
    if (this.#sizeBytes <= RECENT_BYTES_MAX) this.#parts.push(Buffer.from(bytes))
    else this.#parts.length = 0
  }

  /** Empties the copy. Returns its parts if they cover exactly `start` to `end`, else null. */
  take(start: number, end: number): readonly Buffer[] | null {
    const parts = this.#parts
    const coversRange = start === this.#position && end === start + this.#sizeBytes
    this.#parts = []
    this.#position = end
    this.#sizeBytes = 0
    return coversRange && parts.length > 0 ? parts : null
  }
}
