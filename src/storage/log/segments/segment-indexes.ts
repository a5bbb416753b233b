import type { DirWriter } from '../disk/dir-writer.ts'
import type { LogFile } from '../disk/log-file.ts'
import type { IndexFile } from './index-file.ts'
import type { IndexContents } from './index-builder.ts'
import { INDEX_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX } from '../names.ts'
import { OffsetIndex } from './offset-index.ts'
import type { ReadSteps } from '../disk/read-steps.ts'
import { TimeIndex } from './time-index.ts'
import type { TimeEntriesBelow, TimestampOffset } from './time-index.ts'
import { TxnIndex } from './txn-index.ts'

/** How many entries each index keeps when the indexes are truncated at an offset. */
export interface IndexTruncationPlan {
  readonly offsetCount: number
  /** The file position in the last kept entry of the offset index; 0 if there is none. */
  readonly position: number
  readonly times: TimeEntriesBelow
  readonly txnCount: number
}

/**
 * The offset, time and transaction index of one segment. Each is created lazily, so that old
 * segments take little memory. The generator methods yield file reads (disk/read-steps.ts), which
 * may run on the event loop if `inPageCache` is true.
 */
export class SegmentIndexes {
  /**
   * True once this process has built or verified the offset index. If such an index disagrees with
   * the `.log` file, the `.log` file is corrupt.
   */
  isOffsetIndexVerified = false
  /** True once this process has verified the last entry of the time index. */
  isTimeIndexVerified = false
  /**
   * Recovery has left many batches after the last entry of the time index unread. If the index was
   * short, entries are missing in its middle by now. So it is rebuilt before its first use.
   */
  mayLackTimeEntries = false
  /** The largest timestamp and the last offset of its batch; null while empty or not yet read. */
  maxTimestampSoFar: TimestampOffset | null = null
  readonly #writer: DirWriter
  readonly #pathPrefix: string
  readonly #baseOffset: number
  #offsets: OffsetIndex | null = null
  #times: TimeIndex | null = null
  #txns: TxnIndex | null = null
  /** True if `#txns` was released because the index had no entries and no file. */
  #isTxnIndexKnownAbsent = false
  /** The position in the last entry of the offset index. */
  #lastIndexedPosition = 0

  /** @param pathPrefix the path of the segment's files without their suffix */
  constructor(writer: DirWriter, pathPrefix: string, baseOffset: number) {
    this.#writer = writer
    this.#pathPrefix = pathPrefix
    this.#baseOffset = baseOffset
  }

  get offsets(): OffsetIndex {
    this.#offsets ??= new OffsetIndex(
      this.#writer,
      this.#pathPrefix + INDEX_SUFFIX,
      this.#baseOffset,
    )
    return this.#offsets
  }

  get times(): TimeIndex {
    this.#times ??= new TimeIndex(
      this.#writer,
      this.#pathPrefix + TIME_INDEX_SUFFIX,
      this.#baseOffset,
    )
    return this.#times
  }

  get txns(): TxnIndex {
    if (this.#txns !== null) return this.#txns
    this.#txns = new TxnIndex(this.#writer, this.#pathPrefix + TXN_INDEX_SUFFIX)
    if (this.#isTxnIndexKnownAbsent) this.#txns.file.assumeMissing()
    return this.#txns
  }

  /**
   * The largest timestamp, or -Infinity if there is none; null until the time index has been read
   * and verified.
   */
  get verifiedMaxTimestampMs(): number | null {
    if (!this.isTimeIndexVerified) return null
    if (this.maxTimestampSoFar !== null) return this.maxTimestampSoFar.timestampMs
    const { file } = this.times
    return file.isOpen && file.count === 0 ? -Infinity : null
  }

  /**
   * True if {@link writePending}, {@link getAndClearIsTxnFileNew} and {@link sync} have nothing to
   * do.
   */
  get isFullySynced(): boolean {
    const isSynced = (index: { readonly file: IndexFile } | null): boolean =>
      index?.file.isFullySynced !== false
    const isTxnFileNew = this.#txns?.file.isNew === true
    return isSynced(this.#offsets) && isSynced(this.#times) && isSynced(this.#txns) && !isTxnFileNew
  }

  /** Starts the empty indexes of a new segment, without looking at the disk. */
  create(): void {
    for (const { file } of [this.offsets, this.times, this.txns]) file.assumeMissing()
    this.reset()
    this.isOffsetIndexVerified = true
  }

  /**
   * Empties all three indexes. Unless the segment is new, {@link applyTruncation} must follow,
   * which resets {@link maxTimestampSoFar} and the last indexed position.
   */
  reset(): void {
    this.offsets.file.reset()
    this.times.reset()
    this.txns.file.reset()
    this.releaseAbsentTxnIndex()
  }

  /**
   * Reads what {@link indexBatch} needs to continue existing indexes. {@link applyTruncation} must
   * also have run once: it sets the last indexed position.
   */
  *open(inPageCache: boolean): ReadSteps<void> {
    yield* this.offsets.file.open(inPageCache)
    yield* this.times.open(inPageCache)
    yield* this.readMaxTimestamp(inPageCache)
  }

  /** Returns {@link maxTimestampSoFar}, from the time index if necessary. */
  *readMaxTimestamp(inPageCache: boolean): ReadSteps<TimestampOffset | null> {
    if (this.maxTimestampSoFar !== null) return this.maxTimestampSoFar
    const last = yield* this.times.last(inPageCache)
    // An index rebuild may have set the field during the read.
    this.maxTimestampSoFar ??= last
    return this.maxTimestampSoFar
  }

  /** Indexes the segment's next batch. `IndexBuilder` applies the same rule to a whole segment. */
  indexBatch(
    position: number,
    lastOffset: number,
    maxTimestamp: number,
    intervalBytes: number,
  ): void {
    if (this.maxTimestampSoFar === null || maxTimestamp > this.maxTimestampSoFar.timestampMs) {
      this.maxTimestampSoFar = { timestampMs: maxTimestamp, offset: lastOffset }
    }
    if (position - this.#lastIndexedPosition <= intervalBytes) return
    this.offsets.add(lastOffset, position)
    this.addTimeEntry()
    this.#lastIndexedPosition = position
  }

  /**
   * Adds the largest timestamp so far to the time index. The time index of a rolled segment must
   * end with such an entry.
   */
  addTimeEntry(): void {
    const { maxTimestampSoFar } = this
    if (maxTimestampSoFar !== null && maxTimestampSoFar.timestampMs >= 0)
      this.times.add(maxTimestampSoFar.timestampMs, maxTimestampSoFar.offset)
  }

  isFull(sizeMaxBytes: number): boolean {
    return this.offsets.isFull(sizeMaxBytes) || this.times.isFull(sizeMaxBytes)
  }

  /** Plans a truncation at `offset`. Only reads, so a failure leaves the indexes unchanged. */
  *planTruncation(offset: number, inPageCache: boolean): ReadSteps<IndexTruncationPlan> {
    const offsetCount = yield* this.offsets.countBelow(offset, inPageCache)
    const position = (yield* this.offsets.floor(offset - 1, inPageCache))?.position ?? 0
    const times = yield* this.times.entriesBelow(offset, inPageCache)
    return {
      offsetCount,
      position,
      times,
      txnCount: yield* this.txns.countBelow(offset, inPageCache),
    }
  }

  /**
   * Applies the result of {@link planTruncation}. The batches from `plan.position` on must then be
   * indexed again.
   */
  applyTruncation(plan: IndexTruncationPlan): void {
    this.offsets.file.truncateToEntries(plan.offsetCount)
    this.times.truncate(plan.times)
    this.txns.file.truncateToEntries(plan.txnCount)
    this.releaseAbsentTxnIndex()
    this.maxTimestampSoFar = plan.times.last
    this.#lastIndexedPosition = plan.position
  }

  /** Replaces the contents of the offset and time indexes. */
  replace(contents: IndexContents): void {
    this.offsets.file.reset()
    for (const { offset, position } of contents.offsets) this.offsets.add(offset, position)
    this.times.reset()
    for (const { timestampMs, offset } of contents.times) this.times.add(timestampMs, offset)
    this.writePending()
    this.mayLackTimeEntries = false
    this.#lastIndexedPosition = contents.lastIndexedPosition
    this.maxTimestampSoFar = contents.times.at(-1) ?? this.maxTimestampSoFar
  }

  /** Writes the entries that are buffered in memory to their files. */
  writePending(): void {
    for (const file of this.#instantiatedFiles()) file.writePending()
  }

  /**
   * True if the transaction index file was created since the last call, so that the directory needs
   * an fsync.
   */
  getAndClearIsTxnFileNew(): boolean {
    return this.#txns?.file.getAndClearIsNew() ?? false
  }

  writePendingIfMany(): void {
    if (this.#offsets?.file.hasManyPending === true) this.writePending()
  }

  /**
   * Adds the final time entry and trims each file to its valid size, as at a roll or a clean
   * shutdown.
   */
  seal(): void {
    this.addTimeEntry()
    this.offsets.file.seal()
    this.times.file.seal()
    this.#txns?.file.writePending()
  }

  /** Fsyncs the files that changed. Call {@link writePending} first. */
  sync(): Promise<void>[] {
    return this.#instantiatedFiles().map((file) => file.sync())
  }

  /** The files of all three indexes, whether or not they exist on disk. */
  get files(): LogFile[] {
    return [this.offsets, this.times, this.txns].map(({ file }) => file.logFile)
  }

  /** Copies the in-memory state of `other`, whose files were copied here from another log dir. */
  copyStateFrom(other: SegmentIndexes): void {
    this.isOffsetIndexVerified = other.isOffsetIndexVerified
    this.isTimeIndexVerified = other.isTimeIndexVerified
    this.mayLackTimeEntries = other.mayLackTimeEntries
    this.maxTimestampSoFar = other.maxTimestampSoFar
    this.#lastIndexedPosition = other.#lastIndexedPosition
    this.offsets.file.copyStateFrom(other.offsets.file)
    this.times.copyStateFrom(other.times)
    this.txns.file.copyStateFrom(other.txns.file)
    this.releaseAbsentTxnIndex()
  }

  close(): void {
    for (const { file } of [this.offsets, this.times, this.txns]) file.close()
  }

  /** Most segments never have an aborted transaction, so they keep no index for them in memory. */
  releaseAbsentTxnIndex(): void {
    if (!this.txns.file.isAbsent) return
    this.#txns = null
    this.#isTxnIndexKnownAbsent = true
  }

  #instantiatedFiles(): IndexFile[] {
    return [this.#offsets, this.#times, this.#txns].flatMap((index) => index?.file ?? [])
  }
}
