/**
 * The embedded write-ahead log: implements the public interface {@link Log}, which documents the
 * members, on one PartitionLog. The file is long because appends, readers, truncations and
 * snapshots must each know which of the others is in flight.
 *
 * A "commit" is an append that resolves once it is durable. Commits are buffered briefly, so that
 * they share a batch, a write and an fsync (group commit). `StateAt` is a snapshot: the application's
 * serialized state as of an offset.
 */
import { DiskError, writeDurably } from '#foundation/io'
import type { Clock, Disk } from '#foundation/io'
import { readBatchHeader } from '#kafka/records'
import type { RecordDraft } from '#kafka/records'
import {
  applyRetention,
  checkpointRecoveryPoint,
  closedError,
  closeLog,
  LogError,
} from '#storage/log'
import type { LogManager, PartitionLog } from '#storage/log'
import {
  checkOptions,
  countFailedSnapshot,
  emitOrWarn,
  encodeRecords,
  measureSnapshot,
  outOfRangeError,
  toRecordDrafts,
  withoutIndex,
} from '#libraries/state-machine'
import type {
  Appended,
  IterateOptions,
  Log,
  LogIo,
  LogRecord,
  LogStats,
  OpenLogOptions,
  ReadOptions,
  ReadSnapshot,
  RecordInput,
  Recovery,
  Retention,
  SaveSnapshotOptions,
  SnapshotData,
  SnapshotHook,
  SnapshotReader,
  StateAt,
  TailOptions,
} from '#libraries/state-machine'
import {
  NO_OPTIONS,
  ITERATE_OPTIONS,
  READ_OPTIONS,
  SAVE_SNAPSHOT_OPTIONS,
  TAIL_OPTIONS,
} from './call-options.ts'
import { AppendedRecords, BufferedCommits } from './commits.ts'
import type { PendingCommit } from './commits.ts'
import {
  BACKUP_STATE_FILE,
  LOG_INTERNALS,
  BACKUP_TRUNCATION_MARKER_FILE,
} from './directory/internals.ts'
import type { LogInternals } from './directory/internals.ts'
import { eraseFiles } from './erasure.ts'
import { flatten } from './flatten.ts'
import { readChunks, readTail } from './iterators.ts'
import type { IteratedLog } from './iterators.ts'
import { confirmStart } from './losses/confirm-start.ts'
import { Reader } from './reader.ts'
import type { ChangeWaiters } from './reader.ts'
import { corruptError, lastBatchAfterTruncation, readChunk } from './reading.ts'
import { rollIfPossible } from './reserve.ts'
import type { Reserve } from './reserve.ts'
import { copyOfData } from './snapshot-file.ts'
import { finishSnapshotInstall, SNAPSHOT_INSTALL_OFFSET_MAX } from './snapshot-store.ts'
import type { SnapshotStore } from './snapshot-store.ts'
import { Truncations } from './truncations.ts'

export interface LogParts {
  readonly path: string
  readonly manager: LogManager
  readonly partition: PartitionLog
  readonly snapshots: SnapshotStore
  readonly retention: Retention
  readonly reserve: Reserve
  readonly recovery: Recovery
  readonly io: LogIo
  readonly options: OpenLogOptions
  readonly changeWaiters: ChangeWaiters
}

const DEFAULT_READ_BYTES = 1024 * 1024
/** After so many appended bytes, the log checks again how much the named readers hold back. */
const READER_CHECK_BYTES = 1024 * 1024

export class OpenedLog implements Log {
  readonly path: string
  readonly recovery: Recovery
  /** No part of {@link Log}. Lets a state machine first store a snapshot that covers the offset. */
  beforeTruncation: ((offset: number) => Promise<void>) | null = null
  /** No part of {@link Log}. */
  readonly retention: Retention
  /** No part of {@link Log}. */
  readonly reserve: Reserve
  /** No part of {@link Log}. All access to the log's directory must go through its disk. */
  readonly io: LogIo
  readonly #manager: LogManager
  readonly #partition: PartitionLog
  readonly #snapshots: SnapshotStore
  readonly #clock: Clock
  readonly #disk: Disk
  readonly #options: OpenLogOptions
  readonly #batchBytesMax: number
  readonly #changeWaiters: ChangeWaiters
  readonly #truncations = new Truncations()
  readonly #commits: BufferedCommits
  #isTruncating = false
  #closing: Promise<void> | null = null
  #appendedRecords = 0
  #appendedBytes = 0
  #readerCheckDueBytes = 0
  #bytesSinceSnapshot = 0
  #runningSnapshot: Promise<void> | null = null

  constructor(parts: LogParts) {
    this.path = parts.path
    this.recovery = parts.recovery
    this.retention = parts.retention
    this.reserve = parts.reserve
    this.io = parts.io
    this.#manager = parts.manager
    this.#partition = parts.partition
    this.#snapshots = parts.snapshots
    this.#clock = parts.io.clock
    this.#disk = parts.io.disk
    this.#options = parts.options
    this.#changeWaiters = parts.changeWaiters
    this.#commits = new BufferedCommits(
      parts.partition,
      parts.options.compression ?? 'uncompressed',
      {
        append: (batches, beginsFlush) => this.#appendBufferedBatches(batches, beginsFlush),
        failLog: (cause) => this.#failLog(cause),
      },
    )
    this.#batchBytesMax = parts.partition.config.maxMessageBytes
    this.#bytesSinceSnapshot = parts.partition.sizeBytes
    // Retention and `truncateBefore` stop at the high watermark. Without replicas, that is the log
    // end.
    this.#partition.highWatermark = this.#partition.logEnd
    parts.manager.eraser.ownPass = async () =>
      (this.start > 0 || this.#truncations.count > 0) && this.#erase(async () => {})
    const internals: LogInternals = {
      io: parts.io,
      partition: parts.partition,
      truncations: this.#truncations,
      state: () => (this.#closing !== null ? 'closed' : this.#isTruncating ? 'truncating' : 'open'),
    }
    Object.defineProperty(this, LOG_INTERNALS, { value: internals })
  }

  /** Writes the buffered commits to the partition, and returns the partition. */
  get #partitionWithCommitsWritten(): PartitionLog {
    this.#commits.write()
    return this.#partition
  }

  get start(): number {
    return this.#partition.logStart
  }

  get end(): number {
    return this.#partitionWithCommitsWritten.logEnd
  }

  get durableEnd(): number {
    return this.#partition.durableEnd
  }

  append(record: RecordInput, options?: unknown): Appended {
    return this.appendAll([record], withoutIndex(options))
  }

  appendAll(records: readonly RecordInput[], options?: unknown): Appended {
    checkOptions('append', options, NO_OPTIONS)
    const buffer = this.#encode(records)
    const partition = this.#partitionWithCommitsWritten
    const { logEnd: offset } = partition
    this.reserve.admitAppend(partition)
    partition.append({ buffer, header: readBatchHeader(buffer, 0) }, APPEND_OPTIONS)
    this.#onAppended(offset, buffer.length)
    return new AppendedRecords(partition, this.#truncations, offset, partition.logEnd)
  }

  commit(record: RecordInput, options?: unknown): Promise<number> {
    return this.commitAll([record], withoutIndex(options))
  }

  commitAll(records: readonly RecordInput[], options?: unknown): Promise<number> {
    return new Promise((resolve, reject) => {
      checkOptions('commit', options, NO_OPTIONS)
      this.#throwIfTruncating('append to')
      this.#commits.add(toRecordDrafts(records), this.#clock.wallMs(), {
        index: 0,
        resolve,
        reject,
      })
    })
  }

  /** No part of {@link Log}. Like `commit`, for a record that needs no validation. */
  commitDraft(record: RecordDraft, commit: PendingCommit): void {
    try {
      this.#throwIfTruncating('append to')
      this.#commits.add([record], this.#clock.wallMs(), commit)
    } catch (error) {
      commit.reject(error)
    }
  }

  /** Encodes the records as one batch. Throws if appends are currently refused. */
  #encode(records: readonly RecordInput[]): Buffer {
    this.#throwIfTruncating('append to')
    return encodeRecords(records, {
      nowMs: this.#clock.wallMs(),
      codec: this.#options.compression ?? 'uncompressed',
      bytesMax: this.#batchBytesMax,
    })
  }

  #appendBufferedBatches(batches: readonly Buffer[], beginsFlush: boolean): number {
    const { logEnd: offset } = this.#partition
    this.reserve.admitAppend(this.#partition)
    const count = this.#partition.appendLeaderBatches(batches, { leaderEpoch: 0, beginsFlush })
    let sizeBytes = 0
    for (let index = 0; index < count; index++) sizeBytes += batches[index]?.length ?? 0
    this.#onAppended(offset, sizeBytes)
    return count
  }

  /** Does the bookkeeping for the new records from `offset` to the end. */
  #onAppended(offset: number, sizeBytes: number): void {
    const { logEnd } = this.#partition
    this.#partition.highWatermark = logEnd
    this.#appendedRecords += logEnd - offset
    this.#appendedBytes += sizeBytes
    this.reserve.noteAppended(sizeBytes)
    if (this.#appendedBytes >= this.#readerCheckDueBytes) this.#checkReaders()
    this.#maybeScheduleSnapshot(sizeBytes)
    this.#changeWaiters.wake()
  }

  #checkReaders(): void {
    this.#readerCheckDueBytes = this.#appendedBytes + READER_CHECK_BYTES
    if (!this.retention.hasReaders) return
    const { logStart: start, logEnd, sizeBytes, state } = this.#partition
    this.retention.heldBytes.check({
      log: this.path,
      start,
      snapshotOffset: this.#snapshots.latest ?? start,
      recordBytes: sizeBytes / (logEnd - (state.segments[0]?.baseOffset ?? start)),
      freeBytes: this.reserve.freeBytes,
    })
  }

  async flush(): Promise<void> {
    await this.#partitionWithCommitsWritten.flush()
  }

  async read(offset: number, options: ReadOptions = {}): Promise<LogRecord[]> {
    checkOptions('read', options, READ_OPTIONS)
    const { maxBytes = DEFAULT_READ_BYTES } = options
    const chunk = await readChunk(this.#partitionWithCommitsWritten, offset, Infinity, maxBytes)
    if (chunk.kind === 'damaged') throw corruptError(this.path, chunk.range)
    return chunk.records
  }

  iterate(
    offset: number = this.start,
    options: IterateOptions = {},
  ): AsyncGenerator<LogRecord, void, undefined> {
    checkOptions('iterate', options, ITERATE_OPTIONS)
    const reader = this.#createReader(offset, options)
    const chunks = readChunks(this.#iterated, reader, options.offsetEnd ?? this.end)
    return flatten(chunks, (record) => reader.validateOrRewind(record))
  }

  tail(
    offset: number = this.end,
    options: TailOptions = {},
  ): AsyncGenerator<LogRecord, void, undefined> {
    checkOptions('call tail', options, TAIL_OPTIONS)
    return readTail(this.#iterated, this.#createReader(offset, options), options)
  }

  async truncateBefore(offset: number, options?: unknown): Promise<number> {
    checkOptions('call truncateBefore', options, NO_OPTIONS)
    this.#throwIfTruncating('truncate the start of')
    this.#throwIfBeyondEnd('truncate before', offset)
    this.#checkOffset(offset)
    if (this.beforeTruncation !== null) {
      await this.beforeTruncation(offset)
      this.#throwIfTruncating('truncate the start of')
    }
    const start = await this.reserve.trim(this.#partition, offset)
    await confirmStart(this.#partition)
    return start
  }

  async truncateFrom(offset: number): Promise<void> {
    this.#throwIfTruncating('truncate')
    this.#isTruncating = true
    try {
      // A snapshot in progress may remove records. No new one can begin now.
      await this.#runningSnapshot
      this.#checkOffset(offset, this.start)
      const lastBatch = await lastBatchAfterTruncation(this.#partition, this.path, offset)
      // Remove the snapshots first, so that no failure or crash leaves a snapshot beyond the end: a
      // replay from it would skip the new records that reuse those offsets.
      await this.#snapshots.dropAbove(offset)
      await this.#writeTruncationMarker()
      const undo = this.#truncations.add(offset)
      try {
        await this.#partition.truncateTo(offset, lastBatch)
      } catch (error) {
        if (this.failure !== null) throw error
        // If the records are still there, the truncation had no effect. Otherwise it failed after
        // removing them. Appends are safe even then: this log has no producer state that could be
        // incomplete, and their flush also fsyncs the shortened file and the directory.
        if (this.end > offset) undo()
        throw error
      }
      // The recovery point went back to the start of that batch, which may lie below a snapshot.
      if (lastBatch !== undefined) await checkpointRecoveryPoint(this.#partition, this.end)
      if (this.retention.hasReaders) await this.retention.rewindToEnd()
    } finally {
      this.#truncations.completedCount = this.#truncations.count
      this.#isTruncating = false
      this.#changeWaiters.wake()
    }
  }

  roll(): void {
    this.#throwIfTruncating('roll')
    this.#partitionWithCommitsWritten.roll()
  }

  /** Deletes the segments that exceed the retention limits, without waiting for the next check. */
  async retain(): Promise<number> {
    return applyRetention(this.#partitionWithCommitsWritten, this.#clock.wallMs())
  }

  async erase(options?: unknown): Promise<void> {
    checkOptions('erase', options, NO_OPTIONS)
    return this.eraseAfter(async () => {})
  }

  /** No part of {@link Log}. No snapshot is stored or pruned while `trim` runs. */
  eraseAfter(trim: (snapshots: SnapshotStore) => Promise<void>): Promise<void> {
    return this.#erase((snapshots) => trim(snapshots).then(() => snapshots.removeStrays()))
  }

  async #erase(trim: (snapshots: SnapshotStore) => Promise<void>): Promise<void> {
    while (this.#runningSnapshot !== null) await this.#runningSnapshot
    if (this.#closing !== null) throw closedError(this.path)
    this.#throwIfTruncating('erase')
    const erase = () => eraseFiles(this.#manager, this.#partition, this.#snapshots)
    return this.#trackSnapshot(trim(this.#snapshots).then(erase))
  }

  async saveSnapshot(state: StateAt, options: SaveSnapshotOptions = {}): Promise<void> {
    checkOptions('call saveSnapshot', options, SAVE_SNAPSHOT_OPTIONS)
    this.#throwIfClosing()
    // Copy before the first `await`, because the application may then change its buffer.
    return this.saveSnapshotData(state.offset, copyOfData(state.data), options)
  }

  /** No part of {@link Log}. Like `saveSnapshot`, for data that nobody changes meanwhile. */
  async saveSnapshotData(
    offset: number,
    data: SnapshotData,
    options: SaveSnapshotOptions = {},
  ): Promise<void> {
    this.#throwIfClosing()
    if (options.truncate === true && this.#isBeyondEnd(offset))
      return this.#truncateFullyAndStartAt(offset, data)
    while (this.#runningSnapshot !== null) await this.#runningSnapshot
    this.#throwIfTruncating('save a snapshot of')
    this.#throwIfBeyondEnd('save a snapshot at', offset)
    this.#checkOffset(offset, this.start)
    return this.#trackSnapshot(this.#storeSnapshot(offset, data, options))
  }

  loadSnapshot(options?: unknown): StateAt | null {
    checkOptions('call loadSnapshot', options, NO_OPTIONS)
    return this.#covering(this.#snapshots.readAtOnce(this.start, this.end))
  }

  /** No part of {@link Log}. Like `loadSnapshot`, but in chunks and off the event loop. */
  async readSnapshot<T>(reader: SnapshotReader<T>): Promise<ReadSnapshot<T> | null> {
    return this.#covering(await this.#snapshots.read(this.start, this.end, reader))
  }

  #covering<T>(state: T | null): T | null {
    const { start } = this
    if (state !== null || start === 0) return state
    const message = `Cannot load a snapshot of ${this.path}: the log starts at ${start}, and no valid snapshot covers the earlier records. Put back its snapshot files, or restore a backup`
    throw new LogError('CORRUPT', message)
  }

  /** No part of {@link Log}. See {@link dropFallback}. */
  get hasFallback(): boolean {
    return this.#snapshots.hasFallback
  }

  /**
   * No part of {@link Log}. For a full disk: deletes the files and records that only stand in for the
   * newest snapshot if that is damaged. Resolves with false if nothing could go.
   */
  async dropFallback(): Promise<boolean> {
    while (this.#runningSnapshot !== null) await this.#runningSnapshot
    this.#throwIfClosing()
    const { start, hasFallback } = this
    const drop = async (): Promise<void> => {
      const offset = await this.#snapshots.keepOnlyLatest()
      if (offset !== null) await this.retention.trim(offset)
    }
    if (hasFallback || start < (this.#snapshots.latest ?? 0)) await this.#trackSnapshot(drop())
    if (this.start === start && this.hasFallback === hasFallback) return false
    const message = `The disk of ${this.path} is full, so it keeps only its newest snapshot until the next one is stored. Enlarge the disk, or delete rows`
    emitOrWarn({ level: 'warn', event: 'log.snapshot.single', message }, this.#options.onEvent)
    return true
  }

  /**
   * No part of {@link Log}. Ends the active segment if it has this size, so that a trim up to here frees
   * it. The buffered commits go to the next one. On a full or busy disk it does nothing.
   */
  rollIfLarger(sizeBytes: number): void {
    const partition = this.#partition
    if (this.failure !== null || (partition.state.segments.at(-1)?.sizeBytes ?? 0) < sizeBytes)
      return
    rollIfPossible(partition, partition.logEnd)
  }

  /** No part of {@link Log}. Only for a log that a move is filling. */
  async dropSnapshots(): Promise<void> {
    await this.#snapshots.dropAbove(-1)
  }

  stats(): LogStats {
    const partition = this.#partitionWithCommitsWritten
    const { failure } = this
    const valueOrUnknown = (getValue: () => number): number => (failure === null ? getValue() : -1)
    return {
      start: valueOrUnknown(() => partition.logStart),
      end: valueOrUnknown(() => partition.logEnd),
      durableEnd: valueOrUnknown(() => partition.durableEnd),
      sizeBytes: valueOrUnknown(() => partition.sizeBytes),
      dirtyBytes: partition.unflushedBytes,
      segments: valueOrUnknown(() => partition.segmentCount),
      appendedRecords: this.#appendedRecords,
      appendedBytes: this.#appendedBytes,
      snapshotOffset: this.#snapshots.latest,
      failure,
    }
  }

  get failure(): LogError | null {
    return this.#manager.dirs[0]?.failure ?? null
  }

  /** For the simulation tests; not part of {@link Log}. */
  checkInvariants(): void {
    this.#manager.checkInvariants()
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    this.#changeWaiters.wake()
    // Wait for queued snapshots too: after the close, another process may own the directory.
    while (this.#runningSnapshot !== null) await this.#runningSnapshot
    try {
      await this.#partitionWithCommitsWritten.flush()
    } catch (error) {
      // A running truncation may reject the flush. The remaining records are flushed below.
      if (!(error instanceof LogError && error.code === 'TRUNCATED')) throw error
    } finally {
      // The manager has forgotten a log that has failed.
      if (this.failure !== null) await closeLog(this.#partition)
      await this.#manager.close()
    }
  }

  #failLog(cause: LogError): LogError {
    return this.#manager.failDir(this.#partition.logDir, cause)
  }

  /** Throws LogError OUT_OF_RANGE if `offset` is invalid or outside the log. */
  #checkOffset(offset: number, offsetMin = -Infinity): void {
    const { start, end } = this
    if (Number.isSafeInteger(offset) && offset >= offsetMin && offset <= end) return
    throw outOfRangeError(offset, start, end)
  }

  #isBeyondEnd(offset: number): boolean {
    return Number.isInteger(offset) && offset > this.end && offset <= SNAPSHOT_INSTALL_OFFSET_MAX
  }

  /**
   * Throws LogError OUT_OF_RANGE, if `offset` is beyond the log end. The message explains how to
   * empty the log and start it at that offset.
   */
  #throwIfBeyondEnd(action: string, offset: number): void {
    if (!this.#isBeyondEnd(offset)) return
    const message = `Cannot ${action} offset ${offset}: ${this.path} ends at ${this.end}. To remove all records and start the log at that offset, call saveSnapshot with truncate`
    throw new LogError('OUT_OF_RANGE', message)
  }

  #throwIfClosing(): void {
    if (this.#closing === null) return
    throw new LogError('CLOSED', `Cannot save a snapshot of ${this.path}: the log is closed`)
  }

  /** Throws LogError BUSY while the end is being truncated: no records may be added or removed. */
  #throwIfTruncating(action: string): void {
    if (!this.#isTruncating) return
    throw new LogError('BUSY', `Cannot ${action} ${this.path}: its end is being truncated`)
  }

  get #iterated(): IteratedLog {
    return {
      partition: this.#partition,
      changeWaiters: this.#changeWaiters,
      end: () => this.end,
      isTruncating: () => this.#isTruncating,
      isClosing: () => this.#closing !== null,
      checkOffset: (offset) => this.#checkOffset(offset),
    }
  }

  #createReader(
    offset: number,
    { maxBytes = DEFAULT_READ_BYTES, onDamage }: IterateOptions,
  ): Reader {
    const { path } = this
    return new Reader(offset, {
      path,
      partition: this.#partition,
      truncations: this.#truncations,
      maxBytes,
      onDamage,
    })
  }

  /** Registers `work` as the running snapshot until it settles, and returns it. */
  #trackSnapshot(work: Promise<void>): Promise<void> {
    const done = (): void => {
      this.#runningSnapshot = null
    }
    // The next snapshot waits for this one, but does not share its failure.
    this.#runningSnapshot = work.then(done, done)
    return work
  }

  async #storeSnapshot(
    offset: number,
    data: SnapshotData,
    { truncate }: SaveSnapshotOptions,
  ): Promise<void> {
    // Advance the recovery point too. With only a flush, a bit flip below the snapshot would make
    // recovery truncate the log there and drop the snapshot.
    await checkpointRecoveryPoint(this.#partition, offset)
    const disk = this.reserve.diskFor(data.sizeBytes)
    await measureSnapshot(this.path, () => this.#snapshots.write(offset, data, { disk }))
    this.#bytesSinceSnapshot = 0
    if (truncate === true) await this.retention.trim(offset)
    if (truncate === 'toPrevious') {
      const previous = await this.#snapshots.findWhole(this.start, offset - 1)
      if (previous !== null) await this.retention.trim(previous)
    }
    const heldStart = this.retention.hasResultReaders
      ? await this.retention.replayStart(this.#snapshots.offsets[1] ?? 0)
      : Infinity
    await this.#snapshots.prune(this.#partition.logStart, heldStart)
  }

  /**
   * Installs a snapshot that lies beyond the log end: removes all records, and starts the log at
   * the snapshot's offset. Appends are rejected from this call on: they would get old offsets, and
   * be removed immediately.
   */
  async #truncateFullyAndStartAt(offset: number, data: SnapshotData): Promise<void> {
    this.#throwIfTruncating('save a snapshot of')
    this.#isTruncating = true
    const { end } = this
    try {
      while (this.#runningSnapshot !== null) await this.#runningSnapshot
      await this.#trackSnapshot(this.#installSnapshot(offset, data))
    } finally {
      this.#isTruncating = false
      this.#changeWaiters.wake()
    }
    const message = `${this.path} ended at offset ${end}, and was emptied to install a snapshot at ${offset}`
    emitOrWarn({ level: 'info', event: 'log.restarted', message }, this.#options.onEvent)
  }

  async #installSnapshot(offset: number, data: SnapshotData): Promise<void> {
    // Flush first, so that earlier commits resolve as usual, and are durable if the install fails.
    await this.#partition.flush()
    // After a failed `truncateFrom`, a power cut could bring back records beyond the snapshot,
    // which would be mistaken for new ones.
    if (this.#partition.isTruncationIncomplete) await this.#partition.truncateTo(this.end)
    this.reserve.noteSnapshot(data.sizeBytes)
    let isStored = false
    try {
      await measureSnapshot(this.path, () =>
        this.#snapshots.write(offset, data, { isPending: true }),
      )
      isStored = true
      await finishSnapshotInstall(this.#partition, this.#snapshots)
    } catch (error) {
      if (!(error instanceof LogError) || (!isStored && this.#snapshots.pending === null))
        throw error
      // The pending snapshot may be on disk. The next startup would then finish the install and
      // remove whatever was appended until then, so fail the log.
      throw this.#failLog(error)
    }
    this.#bytesSinceSnapshot = 0
  }

  /**
   * If the log has a backup, writes the marker file that tells the backup that records were
   * truncated on purpose and not lost.
   */
  async #writeTruncationMarker(): Promise<void> {
    const disk = this.#disk
    const has = (name: string): boolean => disk.exists(`${this.path}/${name}`)
    if (!has(BACKUP_STATE_FILE) || has(BACKUP_TRUNCATION_MARKER_FILE)) return
    try {
      await writeDurably(disk, this.path, BACKUP_TRUNCATION_MARKER_FILE, '')
    } catch (error) {
      // A full disk must not prevent a truncation. The backup then begins a new archive.
      if (!(error instanceof DiskError)) throw error
    }
  }

  #maybeScheduleSnapshot(sizeBytes: number): void {
    const hook = this.#options.snapshot
    this.#bytesSinceSnapshot += sizeBytes
    if (hook === undefined || this.#bytesSinceSnapshot < hook.everyBytes) return
    if (this.#runningSnapshot !== null || this.#closing !== null) return
    this.#bytesSinceSnapshot = 0
    this.#clock.soon(() => void this.#takeSnapshot(hook))
  }

  async #takeSnapshot({ everyBytes, take: captureState }: SnapshotHook): Promise<void> {
    if (this.#closing !== null || this.failure !== null) return
    try {
      this.#throwIfTruncating('take a snapshot of')
      const state = captureState()
      if (state.offset <= this.start) return
      await this.saveSnapshot(state, { truncate: 'toPrevious' })
    } catch (error) {
      if (error instanceof LogError && error.code === 'BUSY') {
        // Retry the snapshot at the next append.
        this.#bytesSinceSnapshot = everyBytes
        return
      }
      countFailedSnapshot(this.path, error)
      const message = `Cannot take a snapshot of ${this.path}: ${String(error)}`
      emitOrWarn({ level: 'error', event: 'log.snapshot.failed', message }, this.#options.onEvent)
    }
  }
}

const APPEND_OPTIONS = { leaderEpoch: 0 } as const
