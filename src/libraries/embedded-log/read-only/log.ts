/**
 * Reads an embedded log that another process may be writing. Implements the public interface
 * {@link ReadOnlyLog}, which documents the members. `sync` here means refreshing the start and end
 * offsets from the files, not fsync.
 */
import { DiskError, withProcessKeptAlive, sleep } from '#foundation/io'
import { offsetEndOf } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import { checkNoUnfinishedRestore, CoalescingTask, LogError } from '#storage/log'
import {
  checkOptions,
  disableWriteMethods,
  emitOrWarn,
  keepAll,
  outOfRangeError,
} from '#libraries/state-machine'
import type {
  LogIo,
  LogRecord,
  OpenLogOptions,
  OptionNames,
  ReadOptions,
  ReadSnapshot,
  ReplaySource,
  SnapshotReader,
  StateAt,
} from '#libraries/state-machine'
import { NO_OPTIONS, READ_OPTIONS } from '../call-options.ts'
import { hasEmbeddedLog } from '../directory/internals.ts'
import { throwIfMoveMarkerExists } from '../directory/move-marker.ts'
import { corruptError, decodeRecords, EXPANSION_MAX, sizeOfRecord } from '../reading.ts'
import type { ReadOnlyLog, ReadOnlyOptions } from './contracts.ts'
import { cursorAfter, ReadOnlyLogFiles } from './files.ts'
import type { BatchCursor, BatchesRead } from './files.ts'

const READ_BYTES = 1024 * 1024
const POLL_MS = 50
const WRITE_METHODS = [
  'append',
  'appendAll',
  'commit',
  'commitAll',
  'erase',
  'flush',
  'retain',
  'roll',
  'saveSnapshot',
  'truncateBefore',
  'truncateFrom',
]

type Options = Pick<ReadOnlyOptions, 'onEvent' | 'durable'>
type OptionsOf<Call extends 'iterate' | 'tail'> = NonNullable<Parameters<ReadOnlyLog[Call]>[1]>
const ITERATE_OPTIONS: OptionNames<OptionsOf<'iterate'>> = { maxBytes: true, offsetEnd: true }
const TAIL_OPTIONS: OptionNames<OptionsOf<'tail'>> = { maxBytes: true, signal: true }

export class OpenedReadOnlyLog implements ReadOnlyLog {
  readonly path: string
  readonly #io: LogIo
  readonly #onEvent: OpenLogOptions['onEvent']
  readonly #isDurable: boolean
  readonly #files: ReadOnlyLogFiles
  readonly #refreshTask = new CoalescingTask(() =>
    this.#withErrorHandling(() => this.#refreshStartAndEnd()),
  )
  #start = 0
  #end: BatchCursor | null = null
  /**
   * Where the last read ended. A sequential reader continues there, without scanning the segment
   * again.
   */
  #lastReadEnd: BatchCursor | null = null
  /** Set once the log was closed, or truncated by the writer. All later calls throw it. */
  #failure: LogError | null = null

  private constructor(path: string, io: LogIo, { onEvent, durable = true }: Options) {
    this.path = path
    this.#io = io
    this.#onEvent = onEvent
    this.#isDurable = durable
    this.#files = new ReadOnlyLogFiles(io.disk, path)
    disableWriteMethods(this, WRITE_METHODS)
  }

  /** Rejects with LogError NOT_FOUND, UNREADABLE, BUSY, CORRUPT, FAILED. */
  static async open(path: string, io: LogIo, options: Options = {}): Promise<OpenedReadOnlyLog> {
    const log = new OpenedReadOnlyLog(path, io, options)
    await log.#withErrorHandling(async () => {
      checkNoUnfinishedRestore(io.disk, path)
      if (!hasEmbeddedLog(io.disk, path))
        throw new LogError('NOT_FOUND', `Cannot read ${path}: it has no log`)
      await log.#files.checkRecovered()
    })
    await log.sync()
    return log
  }

  get start(): number {
    return this.#start
  }

  get end(): number {
    return this.#end?.offset ?? 0
  }

  async sync(options?: unknown): Promise<void> {
    checkOptions('sync', options, NO_OPTIONS)
    return this.#refreshTask.request()
  }

  async read(offset: number, options: ReadOptions = {}): Promise<LogRecord[]> {
    checkOptions('read', options, READ_OPTIONS)
    const { maxBytes } = options
    await this.sync()
    this.#checkOffset(offset)
    return offset === this.end ? [] : this.#readRecords(this.end, offset, maxBytes)
  }

  async *iterate(
    offset?: number,
    options: OptionsOf<'iterate'> = {},
  ): AsyncGenerator<LogRecord, void, undefined> {
    checkOptions('iterate', options, ITERATE_OPTIONS)
    await this.sync()
    let next = offset ?? this.start
    this.#checkOffset(next)
    const offsetEnd = Math.min(options.offsetEnd ?? Infinity, this.end)
    while (next < offsetEnd) {
      const records = await this.#readRecords(offsetEnd, next, options.maxBytes)
      next = (records.at(-1)?.offset ?? offsetEnd) + 1
      yield* records
    }
  }

  tail(
    offset = this.end,
    options: OptionsOf<'tail'> = {},
  ): AsyncGenerator<LogRecord, void, undefined> {
    // A program may share these options with the writer's `tail`.
    checkOptions('call tail', options, {
      ...TAIL_OPTIONS,
      ...(this.#isDurable && { durable: true }),
    })
    return this.#tail(offset, options)
  }

  async *#tail(
    offset: number,
    { signal, maxBytes = READ_BYTES }: OptionsOf<'tail'>,
  ): AsyncGenerator<LogRecord, void, undefined> {
    const shouldStop = (): boolean => signal?.aborted === true || this.#failure?.code === 'CLOSED'
    for (let next = offset; !shouldStop();) {
      const records = await this.read(next, { maxBytes }).catch((error: unknown) => {
        if (shouldStop()) return []
        throw error
      })
      next = (records.at(-1)?.offset ?? next - 1) + 1
      for (const record of records) if (!shouldStop()) yield record
      // The clock's timers are unref'd, so keep the process from exiting between two polls.
      if (records.length === 0) await withProcessKeptAlive(() => sleep(this.#io.clock, POLL_MS))
    }
  }

  async loadSnapshot(options?: unknown): Promise<StateAt | null> {
    checkOptions('call loadSnapshot', options, NO_OPTIONS)
    return this.readSnapshot(keepAll)
  }

  /** No part of {@link ReadOnlyLog}. Like `loadSnapshot`, but in chunks. */
  async readSnapshot<T>(reader: SnapshotReader<T>): Promise<ReadSnapshot<T> | null> {
    const state = await this.#readSnapshot(0, Infinity, reader)
    if (state !== null || this.start === 0) return state
    const message = `Cannot load a snapshot of ${this.path}: the log starts at ${this.start}, and no valid snapshot covers the earlier records. Put back its snapshot files, or restore a backup`
    throw new LogError('CORRUPT', message)
  }

  /** No part of {@link ReadOnlyLog}. */
  get replaySource(): ReplaySource {
    const offsets = () => this.#withErrorHandling(async () => this.#files.snapshotOffsets())
    const snapshots = { offsets, read: this.#readSnapshot.bind(this) }
    return { label: this.path, log: this, clock: this.#io.clock, snapshots }
  }

  #readSnapshot<T>(
    offsetMin: number,
    offsetMax: number,
    reader: SnapshotReader<T>,
  ): Promise<ReadSnapshot<T> | null> {
    return this.#withErrorHandling(async () => {
      const files = this.#files
      for (;;) {
        // List the snapshots first, so that no snapshot of the list lies beyond the end.
        const offsets = files.snapshotOffsets()
        await this.sync()
        for (const offset of offsets.filter(
          (it) => it >= Math.max(offsetMin, this.start) && it <= Math.min(offsetMax, this.end),
        )) {
          const state = await files.readSnapshot(offset, reader)
          if (state !== null) return state
          if (!files.snapshotOffsets().includes(offset)) continue
          const message = `Cannot use the snapshot of ${this.path} at offset ${offset}: it is damaged`
          emitOrWarn({ level: 'warn', event: 'log.snapshot.damaged', message }, this.#onEvent)
        }
        // Start over if the writer has added or removed snapshots in the meantime.
        if (files.snapshotOffsets().join() === offsets.join()) return null
      }
    })
  }

  async close(): Promise<void> {
    this.#failure = new LogError('CLOSED', `Cannot read ${this.path}: it is closed`)
    await this.#refreshTask.idle()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /**
   * The log ends where recovery would truncate it: at the first batch that is incomplete or
   * invalid.
   */
  async #refreshStartAndEnd(): Promise<void> {
    const files = this.#files
    // `highwater log move` may be migrating the log to or from a cluster, or may have done so.
    throwIfMoveMarkerExists(this.#io.disk, this.path)
    for (let start = files.logStart(); ; start = files.logStart()) {
      const flushedEnd = files.recoveryPoint()
      let end = this.#end
      if (end === null || end.offset < start)
        end = files.cursorAtSegmentOf(Math.max(start, flushedEnd - 1))
      const segments = new Set<number>()
      for (;;) {
        const batches = await files.read(end, READ_BYTES)
        if (batches === null) throw this.#failAsTruncated()
        if (batches.headers.length === 0) break
        end = batches.next
        segments.add(end.segment)
      }
      // The writer may have removed the segments that we were about to read.
      if (end.offset < files.logStart() && files.logStart() > start) continue
      if (end.offset < Math.min(flushedEnd, files.recoveryPoint()))
        throw this.#corruptError(end.offset)
      if (this.#isDurable && segments.size > 0) await files.makeDurable(segments, end)
      this.#start = Math.min(start, end.offset)
      this.#end = end
      return
    }
  }

  /**
   * Reads from `offset` up to `offsetEnd` (exclusive), at least one record if there is one: a restore
   * writes empty batches in the place of lost records. Requires `offset < offsetEnd <= this.end`.
   */
  #readRecords(offsetEnd: number, offset: number, maxBytes = READ_BYTES): Promise<LogRecord[]> {
    return this.#withErrorHandling(async () => {
      if (Number.isNaN(Math.trunc(maxBytes))) {
        throw new LogError('INVALID', `Cannot read: maxBytes is ${String(maxBytes)}, need a number`)
      }
      let cursor = this.#files.cursorAtSegmentOf(offset)
      const last = this.#lastReadEnd
      if (last !== null && last.offset <= offset && last.offset > cursor.offset) cursor = last
      for (;;) {
        const batches = await (cursor.offset < offset
          ? this.#files.read(cursor, READ_BYTES, offset)
          : this.#files.read(cursor, Math.trunc(maxBytes), offsetEnd))
        // Trust the bytes only if the writer has not truncated the log during the read. `sync`
        // throws if it has.
        await this.sync()
        this.#checkOffset(offset)
        if (batches === null) throw this.#failAsTruncated()
        if (batches.headers.length === 0) throw this.#corruptError(cursor.offset)
        if (batches.next.offset > offset) {
          const records = this.#decode(batches, { first: offset, end: offsetEnd }, maxBytes)
          if (records.length > 0 || batches.next.offset >= offsetEnd) return records
        }
        this.#lastReadEnd = cursor = batches.next
      }
    })
  }

  /** Leaves `#lastReadEnd` after the last batch that has no records left to return. */
  #decode(
    batches: BatchesRead,
    wanted: { first: number; end: number },
    maxBytes: number,
  ): LogRecord[] {
    const records: LogRecord[] = []
    let decodedBytes = 0
    let lastFinished: BatchHeader | null = null
    for (const header of batches.headers) {
      if (offsetEndOf(header) <= wanted.end) lastFinished = header
      if (offsetEndOf(header) <= wanted.first) continue
      const decoded = decodeRecords(batches.buffer, header, wanted)
      if (typeof decoded === 'string') throw this.#corruptError(header.baseOffset)
      for (const record of decoded) {
        records.push(record)
        decodedBytes += sizeOfRecord(record)
      }
      if (decodedBytes > EXPANSION_MAX * maxBytes) break
    }
    if (lastFinished !== null) this.#lastReadEnd = cursorAfter(batches, lastFinished)
    return records
  }

  async #withErrorHandling<T>(work: () => Promise<T>): Promise<T> {
    if (this.#failure !== null) throw this.#failure
    try {
      return await work()
    } catch (error) {
      throw error instanceof DiskError ? new LogError('FAILED', error.message, error) : error
    }
  }

  #checkOffset(offset: number): void {
    if (Number.isSafeInteger(offset) && offset >= this.start && offset <= this.end) return
    throw outOfRangeError(offset, this.start, this.end)
  }

  #failAsTruncated(): LogError {
    const message = `Cannot continue reading ${this.path}: the writer has truncated it to below offset ${this.end}. Open it again`
    return (this.#failure ??= new LogError('OUT_OF_RANGE', message))
  }

  #corruptError(offset: number): LogError {
    return corruptError(this.path, {
      offset,
      offsetEnd: offset + 1,
      reason: 'they are damaged or missing',
    })
  }
}
