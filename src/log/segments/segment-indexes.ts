import type { DirWriter } from '../disk/dir-writer.ts'
import type { LogFile } from '../disk/log-file.ts'
import type { EntryFile } from './entry-file.ts'
import type { IndexContents } from './index-builder.ts'
import { INDEX_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX } from '../names.ts'
import { OffsetIndex } from './offset-index.ts'
import type { ReadSteps } from '../disk/steps.ts'
import { TimeIndex } from './time-index.ts'
import type { TimesBelow, TimestampOffset } from './time-index.ts'
import { TxnIndex } from './txn-index.ts'

/** The entries that stay when the indexes are cut at an offset. */
export interface IndexCut {
  readonly offsetCount: number
  /** The position in the last of those offset entries; 0 if there is none. */
  readonly position: number
  readonly times: TimesBelow
  readonly txnCount: number
}

/**
 * The three indexes of one segment. Each is set up at its first use, so old segments stay small.
 */
export class SegmentIndexes {
  /**
   * This process built or checked the offset index. If it disagrees with the log, the log is
   * damaged.
   */
  offsetsTrusted = false
  /** This process checked the last entry of the time index. */
  timesTrusted = false
  /** The largest timestamp and the last offset of its batch; null while empty or not yet read. */
  largest: TimestampOffset | null = null
  readonly #writer: DirWriter
  readonly #stem: string
  readonly #baseOffset: number
  #offsets: OffsetIndex | null = null
  #times: TimeIndex | null = null
  #txns: TxnIndex | null = null
  /** The transaction index was dropped while it had no entries and no file. */
  #wereTxnsAbsent = false
  /** The position in the last entry of the offset index. */
  #indexedPosition = 0

  /** @param stem the path of the segment's files without their suffix */
  constructor(writer: DirWriter, stem: string, baseOffset: number) {
    this.#writer = writer
    this.#stem = stem
    this.#baseOffset = baseOffset
  }

  get offsets(): OffsetIndex {
    this.#offsets ??= new OffsetIndex(this.#writer, this.#stem + INDEX_SUFFIX, this.#baseOffset)
    return this.#offsets
  }

  get times(): TimeIndex {
    this.#times ??= new TimeIndex(this.#writer, this.#stem + TIME_INDEX_SUFFIX, this.#baseOffset)
    return this.#times
  }

  get txns(): TxnIndex {
    if (this.#txns !== null) return this.#txns
    this.#txns = new TxnIndex(this.#writer, this.#stem + TXN_INDEX_SUFFIX)
    if (this.#wereTxnsAbsent) this.#txns.file.assumeMissing()
    return this.#txns
  }

  /** False if the transaction index is known to be empty. */
  get mayHaveAborts(): boolean {
    if (this.#txns === null) return !this.#wereTxnsAbsent
    return !this.#txns.file.isOpen || this.#txns.file.count > 0
  }

  /** The largest timestamp, or -Infinity for none; null until it is read and checked. */
  get checkedLargestMs(): number | null {
    if (!this.timesTrusted) return null
    if (this.largest !== null) return this.largest.timestampMs
    const { file } = this.times
    return file.isOpen && file.count === 0 ? -Infinity : null
  }

  /** True if {@link spill}, {@link takeIsTxnFileNew} and {@link sync} have nothing to do. */
  get isFullySynced(): boolean {
    const isSynced = (index: { readonly file: EntryFile } | null): boolean =>
      index?.file.isFullySynced !== false
    const isTxnFileNew = this.#txns?.file.isNew === true
    return isSynced(this.#offsets) && isSynced(this.#times) && isSynced(this.#txns) && !isTxnFileNew
  }

  /** Starts the empty indexes of a new segment, without looking at the disk. */
  create(): void {
    for (const { file } of [this.offsets, this.times, this.txns]) file.assumeMissing()
    this.reset()
    this.offsetsTrusted = true
  }

  /**
   * Empties all three indexes. Unless the segment is new, {@link cut} must follow, which resets
   * {@link largest} and the last indexed position.
   */
  reset(): void {
    this.offsets.file.reset()
    this.times.reset()
    this.txns.file.reset()
    this.#dropAbsentTxns()
  }

  /**
   * Reads what {@link indexBatch} needs to continue existing indexes. {@link cut} must also have run
   * once: it sets the last indexed position.
   */
  *open(hot: boolean): ReadSteps<void> {
    yield* this.offsets.file.open(hot)
    yield* this.times.open(hot)
    yield* this.readLargest(hot)
  }

  /** Returns {@link largest}, from the time index if necessary. */
  *readLargest(hot: boolean): ReadSteps<TimestampOffset | null> {
    if (this.largest !== null) return this.largest
    const last = yield* this.times.last(hot)
    // A rebuild may have set it during the read.
    this.largest ??= last
    return this.largest
  }

  /** Indexes the segment's next batch. `IndexBuilder` applies the same rule to a whole segment. */
  indexBatch(
    position: number,
    lastOffset: number,
    maxTimestamp: number,
    intervalBytes: number,
  ): void {
    if (this.largest === null || maxTimestamp > this.largest.timestampMs) {
      this.largest = { timestampMs: maxTimestamp, offset: lastOffset }
    }
    if (position - this.#indexedPosition <= intervalBytes) return
    this.offsets.add(lastOffset, position)
    this.addTimeEntry()
    this.#indexedPosition = position
  }

  /**
   * Adds the largest timestamp so far to the time index. A sealed time index must end with such an
   * entry.
   */
  addTimeEntry(): void {
    const { largest } = this
    if (largest !== null && largest.timestampMs >= 0)
      this.times.add(largest.timestampMs, largest.offset)
  }

  isFull(sizeMaxBytes: number): boolean {
    return this.offsets.isFull(sizeMaxBytes) || this.times.isFull(sizeMaxBytes)
  }

  /** Finds the entries below `offset`. Only reads, so a failure leaves the indexes as they are. */
  *planCut(offset: number, hot: boolean): ReadSteps<IndexCut> {
    const offsetCount = yield* this.offsets.countBelow(offset, hot)
    const position = (yield* this.offsets.floor(offset - 1, hot))?.position ?? 0
    const times = yield* this.times.below(offset, hot)
    return { offsetCount, position, times, txnCount: yield* this.txns.countBelow(offset, hot) }
  }

  /** Removes all other entries. The batches from `plan.position` on must then be indexed again. */
  cut(plan: IndexCut): void {
    this.offsets.file.cut(plan.offsetCount)
    this.times.cut(plan.times)
    this.txns.file.cut(plan.txnCount)
    this.#dropAbsentTxns()
    this.largest = plan.times.last
    this.#indexedPosition = plan.position
  }

  /** Replaces the contents of the offset and time indexes. */
  replace(contents: IndexContents): void {
    this.offsets.file.reset()
    for (const { offset, position } of contents.offsets) this.offsets.add(offset, position)
    this.times.reset()
    for (const { timestampMs, offset } of contents.times) this.times.add(timestampMs, offset)
    this.spill()
    this.#indexedPosition = contents.indexedPosition
    this.largest = contents.times.at(-1) ?? this.largest
  }

  /** Writes the entries that wait in memory to their files. */
  spill(): void {
    for (const file of this.#usedFiles()) file.spill()
  }

  /** See {@link EntryFile.takeIsNew}. */
  takeIsTxnFileNew(): boolean {
    return this.#txns?.file.takeIsNew() ?? false
  }

  spillIfNeeded(): void {
    if (this.#offsets?.file.needsSpill === true) this.spill()
  }

  /** Adds the final time entry and brings each file to its true size. */
  seal(): void {
    this.addTimeEntry()
    this.offsets.file.seal()
    this.times.file.seal()
    this.#txns?.file.spill()
  }

  /** Syncs the files that changed. Call {@link spill} first. */
  sync(): Promise<void>[] {
    return this.#usedFiles().map((file) => file.sync())
  }

  /** All three, whether they exist or not. */
  get files(): LogFile[] {
    return [this.offsets, this.times, this.txns].map(({ file }) => file.logFile)
  }

  /** See {@link EntryFile.continueFrom}. */
  continueFrom(other: SegmentIndexes): void {
    this.offsetsTrusted = other.offsetsTrusted
    this.timesTrusted = other.timesTrusted
    this.largest = other.largest
    this.#indexedPosition = other.#indexedPosition
    this.offsets.file.continueFrom(other.offsets.file)
    this.times.continueFrom(other.times)
    this.txns.file.continueFrom(other.txns.file)
    this.#dropAbsentTxns()
  }

  close(): void {
    for (const { file } of [this.offsets, this.times, this.txns]) file.close()
  }

  /** Most segments never have an aborted transaction, so they keep no index for them in memory. */
  #dropAbsentTxns(): void {
    if (!this.txns.file.isAbsent) return
    this.#txns = null
    this.#wereTxnsAbsent = true
  }

  #usedFiles(): EntryFile[] {
    return [this.#offsets, this.#times, this.#txns].flatMap((index) => index?.file ?? [])
  }
}
