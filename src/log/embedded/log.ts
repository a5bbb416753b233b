/**
 * Implements {@link Log}, where the members are documented. The file is long because appends, readers,
 * truncations and snapshots must each know which of the others is under way.
 */
import { DiskError, writeDurably } from '../../io/index.ts'
import type { Clock, Disk } from '../../io/index.ts'
import { readBatchHeader } from '../../records/index.ts'
import { LogError } from '../errors.ts'
import type { LogManager } from '../log-manager.ts'
import { applyRetention, checkpointRecoveryPoint } from '../maintenance.ts'
import type { PartitionLog } from '../partition-log.ts'
import { AppendedRecords, UnwrittenCommits } from './commits.ts'
import type {
  Appended,
  IterateOptions,
  Log,
  LogStats,
  ReadOptions,
  Recovery,
  SaveSnapshotOptions,
  TailOptions,
} from './contracts.ts'
import { Truncations } from './truncations.ts'
import { encodeRecords } from './encoding.ts'
import type { RecordInput } from './encoding.ts'
import { LINEAGE_FILE, LOG_INSIDE, TRUNCATED_FILE } from './inside.ts'
import type { LogInside } from './inside.ts'
import type { LogIo, OpenLogOptions, SnapshotHook, StateAt } from './options.ts'
import { Reader } from './reader.ts'
import { corrupt, outOfRange, readChunk, validBatchAt } from './reading.ts'
import type { LogRecord } from './reading.ts'
import { encodeSnapshot, finishRestart, RESTART_OFFSET_MAX } from './snapshot-store.ts'
import type { SnapshotStore } from './snapshot-store.ts'
import type { Watchers } from './reader.ts'

export interface LogParts {
  readonly path: string
  readonly manager: LogManager
  readonly partition: PartitionLog
  readonly snapshots: SnapshotStore
  readonly recovery: Recovery
  readonly io: LogIo
  readonly options: OpenLogOptions
  readonly watchers: Watchers
}

const READ_BYTES = 1024 * 1024

export class OpenedLog implements Log {
  readonly path: string
  readonly recovery: Recovery
  readonly #manager: LogManager
  readonly #partition: PartitionLog
  readonly #snapshots: SnapshotStore
  readonly #clock: Clock
  readonly #disk: Disk
  readonly #options: OpenLogOptions
  readonly #batchBytesMax: number
  readonly #watchers: Watchers
  readonly #truncations = new Truncations()
  readonly #commits: UnwrittenCommits
  #truncating = false
  #closing: Promise<void> | null = null
  #appendedRecords = 0
  #appendedBytes = 0
  #unsnapshottedBytes = 0
  #snapshotting: Promise<void> | null = null

  constructor(parts: LogParts) {
    this.path = parts.path
    this.recovery = parts.recovery
    this.#manager = parts.manager
    this.#partition = parts.partition
    this.#snapshots = parts.snapshots
    this.#clock = parts.io.clock
    this.#disk = parts.io.disk
    this.#options = parts.options
    this.#watchers = parts.watchers
    this.#commits = new UnwrittenCommits(parts.partition, {
      append: (batches) => this.#appendTogether(batches),
      fail: (cause) => this.#fail(cause),
    })
    this.#batchBytesMax = parts.partition.config.maxMessageBytes
    this.#unsnapshottedBytes = parts.partition.sizeBytes
    // Retention and front deletion stop at the high watermark. Without replicas, that is the end.
    this.#partition.highWatermark = this.#partition.logEnd
    const inside: LogInside = {
      io: parts.io,
      partition: parts.partition,
      cuts: this.#truncations,
      state: () => (this.#closing !== null ? 'closed' : this.#truncating ? 'truncating' : 'open'),
    }
    Object.defineProperty(this, LOG_INSIDE, { value: inside })
  }

  /** The partition, after the waiting commits have been written to it. */
  get #written(): PartitionLog {
    this.#commits.write()
    return this.#partition
  }

  get start(): number {
    return this.#partition.logStart
  }

  get end(): number {
    return this.#written.logEnd
  }

  get durableEnd(): number {
    return this.#partition.durableEnd
  }

  append(record: RecordInput): Appended {
    return this.appendAll([record])
  }

  appendAll(records: readonly RecordInput[]): Appended {
    const buffer = this.#encode(records)
    const partition = this.#written
    const { logEnd: offset } = partition
    partition.append({ buffer, header: readBatchHeader(buffer, 0) }, LEADER)
    this.#appended(offset, buffer.length)
    return new AppendedRecords(partition, this.#truncations, offset, partition.logEnd)
  }

  commit(record: RecordInput): Promise<number> {
    return this.commitAll([record])
  }

  commitAll(records: readonly RecordInput[]): Promise<number> {
    try {
      return this.#commits.add(this.#encode(records), records.length)
    } catch (error) {
      return Promise.reject(error)
    }
  }

  /** Encodes the records as one batch. Throws if the log takes no appends now. */
  #encode(records: readonly RecordInput[]): Buffer {
    this.#refuseWhileTruncating('append to')
    return encodeRecords(records, {
      nowMs: this.#clock.wallMs(),
      codec: this.#options.compression ?? 'uncompressed',
      bytesMax: this.#batchBytesMax,
    })
  }

  #appendTogether(batches: readonly Buffer[]): number {
    const { logEnd: offset } = this.#partition
    const count = this.#partition.appendTogether(batches, LEADER)
    let sizeBytes = 0
    for (let index = 0; index < count; index++) sizeBytes += batches[index]?.length ?? 0
    this.#appended(offset, sizeBytes)
    return count
  }

  /** Does the bookkeeping for the new records from `offset` to the end. */
  #appended(offset: number, sizeBytes: number): void {
    const { logEnd } = this.#partition
    this.#partition.highWatermark = logEnd
    this.#appendedRecords += logEnd - offset
    this.#appendedBytes += sizeBytes
    this.#noteForSnapshot(sizeBytes)
    this.#watchers.wake()
  }

  async flush(): Promise<void> {
    await this.#written.flush()
  }

  async read(offset: number, options: ReadOptions = {}): Promise<LogRecord[]> {
    const { maxBytes = READ_BYTES } = options
    const chunk = await readChunk(this.#written, offset, Infinity, maxBytes)
    if (chunk.kind === 'damaged') throw corrupt(this.path, chunk.range)
    return chunk.records
  }

  iterate(
    offset: number = this.start,
    options: IterateOptions = {},
  ): AsyncGenerator<LogRecord, void, undefined> {
    return this.#iterate(this.#reader(offset, options), options.offsetEnd ?? this.end)
  }

  async *#iterate(reader: Reader, offsetEnd: number): AsyncGenerator<LogRecord, void, undefined> {
    this.#checkOffset(reader.next)
    while (reader.next < offsetEnd) {
      reader.check()
      if (reader.next === this.end) return
      if (this.#truncating) {
        await this.#watchers.wait(undefined)
        continue
      }
      for (const record of await reader.read(offsetEnd)) {
        if (!reader.mayYield(record)) break
        yield record
      }
    }
  }

  tail(
    offset: number = this.end,
    options: TailOptions = {},
  ): AsyncGenerator<LogRecord, void, undefined> {
    return this.#tail(this.#reader(offset, options), options)
  }

  async *#tail(
    reader: Reader,
    { signal, durable = false }: TailOptions,
  ): AsyncGenerator<LogRecord, void, undefined> {
    while (!isAborted(signal) && this.#closing === null) {
      reader.check()
      const { end } = this
      if (reader.next === end || this.#truncating) {
        await this.#watchers.wait(signal)
        continue
      }
      if (durable && !(await this.#awaitDurable(end))) continue
      for (const record of await this.#readOrClosed(reader, end)) {
        if (isAborted(signal)) return
        if (!reader.mayYield(record)) break
        yield record
      }
    }
  }

  async truncateBefore(offset: number): Promise<number> {
    this.#refuseWhileTruncating('truncate the front of')
    this.#refuseBeyondEnd('truncate before', offset)
    this.#checkOffset(offset)
    return this.#partition.deleteRecordsBefore(offset)
  }

  async truncateFrom(offset: number): Promise<void> {
    this.#refuseWhileTruncating('truncate')
    this.#truncating = true
    try {
      // A snapshot in progress may remove records. No new one can begin now.
      await this.#snapshotting
      this.#checkOffset(offset, this.start)
      await this.#checkBoundary(offset)
      // Remove the snapshots first, so that no failure or crash leaves a snapshot that would hide
      // new records.
      await this.#snapshots.dropAbove(offset)
      await this.#announceTruncation()
      const undo = this.#truncations.add(offset)
      try {
        await this.#partition.truncateTo(offset)
      } catch (error) {
        if (this.failure !== null) throw error
        // If the records are still there, the truncation was refused. Otherwise it failed after the
        // cut. Appends may follow even then: this log has no producer state to leave incomplete,
        // and their flush also syncs the shortened file and the directory.
        if (this.end > offset) undo()
        throw error
      }
    } finally {
      this.#truncations.ended = this.#truncations.count
      this.#truncating = false
      this.#watchers.wake()
    }
  }

  roll(): void {
    this.#refuseWhileTruncating('roll')
    this.#written.roll()
  }

  async retain(): Promise<number> {
    return applyRetention(this.#written, this.#clock.wallMs())
  }

  async saveSnapshot(state: StateAt, options: SaveSnapshotOptions = {}): Promise<void> {
    if (this.#closing !== null) {
      throw new LogError('CLOSED', `Cannot save a snapshot of ${this.path}: the log is closed`)
    }
    const { offset } = state
    // Copy before the first `await`, because the program may then change its buffer.
    const bytes = encodeSnapshot(state)
    if (options.truncate === true && this.#isBeyondEnd(offset))
      return this.#restartAt(offset, bytes)
    while (this.#snapshotting !== null) await this.#snapshotting
    this.#refuseWhileTruncating('save a snapshot of')
    this.#refuseBeyondEnd('save a snapshot at', offset)
    this.#checkOffset(offset, this.start)
    return this.#noteSnapshotting(this.#save(offset, bytes, options))
  }

  loadSnapshot(): StateAt | null {
    const { start, end } = this
    const state = this.#snapshots.read(start, end)
    if (state !== null || start === 0) return state
    const message = `Cannot load a snapshot of ${this.path}: the log starts at ${start}, and no whole snapshot covers what was before`
    throw new LogError('CORRUPT', message)
  }

  stats(): LogStats {
    const partition = this.#written
    const { failure } = this
    const of = (figure: () => number): number => (failure === null ? figure() : -1)
    return {
      start: of(() => partition.logStart),
      end: of(() => partition.logEnd),
      durableEnd: of(() => partition.durableEnd),
      sizeBytes: of(() => partition.sizeBytes),
      dirtyBytes: partition.unflushedBytes,
      segments: of(() => partition.segmentCount),
      appendedRecords: this.#appendedRecords,
      appendedBytes: this.#appendedBytes,
      snapshotOffset: this.#snapshots.latest,
      failure,
    }
  }

  get failure(): LogError | null {
    return this.#manager.dirs[0]?.failure ?? null
  }

  /** For the simulator; no part of {@link Log}. */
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
    this.#watchers.wake()
    // Wait for queued snapshots too: after the close, another process may own the directory.
    while (this.#snapshotting !== null) await this.#snapshotting
    try {
      await this.#written.flush()
    } catch (error) {
      // A running truncation may reject the flush. The remaining records are flushed below.
      if (!(error instanceof LogError && error.code === 'TRUNCATED')) throw error
    } finally {
      await this.#manager.close()
    }
  }

  #fail(cause: LogError): LogError {
    return this.#manager.failDir(this.#partition.logDir, cause)
  }

  /** Throws LogError OUT_OF_RANGE if `offset` is invalid or outside the log. */
  #checkOffset(offset: number, offsetMin = -Infinity): void {
    const { start, end } = this
    if (Number.isSafeInteger(offset) && offset >= offsetMin && offset <= end) return
    throw outOfRange(offset, start, end)
  }

  #isBeyondEnd(offset: number): boolean {
    return Number.isInteger(offset) && offset > this.end && offset <= RESTART_OFFSET_MAX
  }

  /** Throws LogError OUT_OF_RANGE, and names the one way to go beyond the end. */
  #refuseBeyondEnd(action: string, offset: number): void {
    if (!this.#isBeyondEnd(offset)) return
    const message = `Cannot ${action} offset ${offset}: ${this.path} ends at ${this.end}. To remove all records and begin anew there, call saveSnapshot with truncate`
    throw new LogError('OUT_OF_RANGE', message)
  }

  /** Throws LogError BUSY while the end is being truncated: no records may be added or removed. */
  #refuseWhileTruncating(action: string): void {
    if (!this.#truncating) return
    throw new LogError('BUSY', `Cannot ${action} ${this.path}: its end is being truncated`)
  }

  /** False when the log was truncated while it waited: look at its end again. */
  async #awaitDurable(end: number): Promise<boolean> {
    try {
      await this.#partition.whenDurable(end)
      return true
    } catch (error) {
      if (error instanceof LogError && (error.code === 'TRUNCATED' || error.code === 'CLOSED')) {
        return false
      }
      throw error
    }
  }

  /** Reads the next records. If the log closes meanwhile, the tail ends without an error. */
  async #readOrClosed(reader: Reader, end: number): Promise<readonly LogRecord[]> {
    try {
      return await reader.read(end)
    } catch (error) {
      if (error instanceof LogError && error.code === 'CLOSED') return []
      throw error
    }
  }

  #reader(offset: number, { maxBytes = READ_BYTES, onDamage }: IterateOptions): Reader {
    const { path } = this
    return new Reader(offset, {
      path,
      partition: this.#partition,
      truncations: this.#truncations,
      maxBytes,
      onDamage,
    })
  }

  /** Throws INSIDE_BATCH when the records before and at `offset` were appended together. */
  async #checkBoundary(offset: number): Promise<void> {
    if (offset === this.start || offset === this.end) return
    const found = await validBatchAt(this.#partition, offset)
    if (found === offset) return
    const what = found === null ? 'the record is damaged' : 'it was appended with the ones before'
    const message = `Cannot truncate ${this.path} from ${offset}: ${what}`
    throw new LogError('INSIDE_BATCH', message)
  }

  #noteSnapshotting(work: Promise<void>): Promise<void> {
    const done = (): void => {
      this.#snapshotting = null
    }
    // The next snapshot waits for this one, but does not share its failure.
    this.#snapshotting = work.then(done, done)
    return work
  }

  async #save(offset: number, bytes: Buffer, { truncate }: SaveSnapshotOptions): Promise<void> {
    // A flush is not enough: recovery would truncate at a flipped bit below the snapshot, and drop
    // it.
    await checkpointRecoveryPoint(this.#partition, offset)
    await this.#snapshots.write(offset, bytes)
    this.#unsnapshottedBytes = 0
    if (truncate === true) await this.#partition.deleteRecordsBefore(offset)
    if (truncate === 'toPrevious') {
      const previous = this.#snapshots.read(this.start, offset - 1)?.offset
      if (previous !== undefined) await this.#partition.deleteRecordsBefore(previous)
    }
    this.#snapshots.prune(this.#partition.logStart)
  }

  /** Refuses appends from the call on: they would get old offsets, and be removed at once. */
  async #restartAt(offset: number, bytes: Buffer): Promise<void> {
    this.#refuseWhileTruncating('save a snapshot of')
    this.#truncating = true
    const { end } = this
    try {
      while (this.#snapshotting !== null) await this.#snapshotting
      await this.#noteSnapshotting(this.#replaceBySnapshot(offset, bytes))
    } finally {
      this.#truncating = false
      this.#watchers.wake()
    }
    const message = `${this.path} ended at offset ${end}, and begins anew with a snapshot at ${offset}`
    this.#options.onEvent?.({ level: 'info', event: 'log.restarted', message })
  }

  async #replaceBySnapshot(offset: number, bytes: Buffer): Promise<void> {
    // Earlier commits resolve as usual, and hold if the old log stays.
    await this.#partition.flush()
    // After a failed `truncateFrom`, a power cut could bring back records beyond the snapshot,
    // which would be mistaken for new ones.
    if (this.#partition.isTruncationIncomplete) await this.#partition.truncateTo(this.end)
    let isStored = false
    try {
      await this.#snapshots.write(offset, bytes, { isPending: true })
      isStored = true
      await finishRestart(this.#partition, this.#snapshots)
    } catch (error) {
      if (!(error instanceof LogError) || (!isStored && this.#snapshots.pending === null))
        throw error
      // The next startup may finish the work, and would remove whatever was appended until then.
      throw this.#fail(error)
    }
    this.#unsnapshottedBytes = 0
  }

  async #announceTruncation(): Promise<void> {
    const disk = this.#disk
    const has = (name: string): boolean => disk.exists(`${this.path}/${name}`)
    if (!has(LINEAGE_FILE) || has(TRUNCATED_FILE)) return
    try {
      await writeDurably(disk, this.path, TRUNCATED_FILE, '')
    } catch (error) {
      // A full disk must not prevent a truncation. The backup then begins a new archive.
      if (!(error instanceof DiskError)) throw error
    }
  }

  #noteForSnapshot(sizeBytes: number): void {
    const hook = this.#options.snapshot
    this.#unsnapshottedBytes += sizeBytes
    if (hook === undefined || this.#unsnapshottedBytes < hook.everyBytes) return
    if (this.#snapshotting !== null || this.#closing !== null) return
    this.#unsnapshottedBytes = 0
    this.#clock.soon(() => void this.#takeSnapshot(hook))
  }

  async #takeSnapshot({ everyBytes, take }: SnapshotHook): Promise<void> {
    if (this.#closing !== null || this.failure !== null) return
    try {
      this.#refuseWhileTruncating('take a snapshot of')
      const state = take()
      if (state.offset <= this.start) return
      await this.saveSnapshot(state, { truncate: 'toPrevious' })
    } catch (error) {
      if (error instanceof LogError && error.code === 'BUSY') {
        // Ask the program again at the next append.
        this.#unsnapshottedBytes = everyBytes
        return
      }
      const message = `Cannot take a snapshot of ${this.path}: ${String(error)}`
      this.#options.onEvent?.({ level: 'error', event: 'log.snapshot.failed', message })
    }
  }
}

const LEADER = { leaderEpoch: 0 } as const

function isAborted(signal: AbortSignal | undefined): boolean {
  return signal?.aborted === true
}
