/**
 * The one writer of a log dir, for the changes that an open log makes without waiting: appends,
 * rolls, index entries.
 *
 * While the device is idle, a change happens at once, on the event loop. Otherwise it joins a
 * queue, and so do all changes after it. A killed process therefore leaves what it would have left
 * a moment earlier, except that an append may join an earlier queued write to its file.
 *
 * Small appends are gathered (write coalescing): a segment that gets several in one turn of the
 * event loop uses the queue too, so that they share one write at the end of the turn. Only the
 * batches of other segments may overtake such a write.
 *
 * The file system does not show a queued change. Read segment files through `LogFile`, which serves
 * queued bytes from memory. Await {@link DirWriter.whenWritten} before you list or look up files.
 */
import { BufferPool } from '../../base/index.ts'
import { DiskError, nextTurn, writeWholeFile } from '../../io/index.ts'
import type { Clock, Disk } from '../../io/index.ts'
import { Device } from './device.ts'
import { FileCache } from './file-cache.ts'
import type { DiskReserve } from './reserve.ts'
import { WriteBudget } from './write-budget.ts'
import { WriteQueue } from './write-queue.ts'

export interface DirWriterOptions {
  readonly disk: Disk
  readonly clock: Clock
  /** Path of the log dir. */
  readonly path: string
  readonly openFilesMax: number
  /**
   * Never queue: every change has reached the page cache on return, even if the event loop blocks.
   */
  readonly synchronousWrites?: boolean | undefined
  /** Memory for queued bytes. By default it is not reused. */
  readonly buffers?: BufferPool | undefined
  /** The reserve that `disk` draws on. */
  readonly reserve?: DiskReserve | null
  /** A queued change failed for good. The files no longer match what the logs believe. */
  readonly onFailure: (error: DiskError) => void
}

/**
 * One change, in a synchronous form for the event loop and an asynchronous one for the thread pool.
 * Either must be safe to repeat after a failure.
 */
export interface FileChange {
  readonly runSync: () => unknown
  readonly runAsync: () => Promise<unknown>
  /** Set when the change creates this path, so that the writer checks for room first. */
  readonly createsPath?: string
  /** It is queued only so that the other appends of this turn can join it. */
  readonly isCoalesced?: boolean
}

export class DirWriter {
  readonly device: Device
  readonly queue: WriteQueue
  readonly budget: WriteBudget
  readonly files: FileCache
  readonly buffers: BufferPool
  readonly clock: Clock
  readonly #disk: Disk
  readonly #synchronousWrites: boolean
  /** How many of the queued changes are gathered appends. */
  #coalescedCount = 0
  #coalescedWrite: Promise<void> | null = null
  #turn = 0
  #turnState: 'open' | 'ending' | 'over' = 'over'
  #idleMs = 0

  constructor(options: DirWriterOptions) {
    const { disk, clock } = options
    this.device = new Device(clock)
    this.queue = new WriteQueue(clock, options.onFailure)
    this.budget = new WriteBudget(disk, clock, options.path, options.reserve ?? null)
    this.files = new FileCache(disk, options.openFilesMax)
    this.buffers = options.buffers ?? new BufferPool(0)
    this.clock = clock
    this.#disk = disk
    this.#synchronousWrites = options.synchronousWrites ?? false
  }

  /** True when a change must join the queue instead of happening now. */
  mustQueue(nowMs = this.clock.monotonicMs()): boolean {
    return !this.#synchronousWrites && (!this.queue.isEmpty || this.device.isBusy(nowMs))
  }

  /** Like {@link mustQueue}, for the batches of a segment that has no queued change. */
  mustQueueBatches(nowMs: number): boolean {
    const { addedCount, doneCount } = this.queue
    return (
      !this.#synchronousWrites &&
      (addedCount - doneCount > this.#coalescedCount || this.device.isBusy(nowMs))
    )
  }

  /** True if an append of this size may wait for the end of the turn. */
  mayCoalesce(sizeBytes: number): boolean {
    return !this.#synchronousWrites && this.budget.fitsInReserve(sizeBytes)
  }

  /**
   * A number that is the same for all calls in one turn of the event loop. Detecting the end of a
   * turn takes a macrotask. The first call after an idle time does without it, so its number stays
   * the same until the event loop is idle again, or until the end of the next call's turn.
   */
  currentTurn(): number {
    if (this.#turnState === 'ending') return this.#turn
    const idleMs = this.clock.idleMs?.() ?? 0
    const wasIdle = idleMs !== this.#idleMs
    this.#idleMs = idleMs
    if (wasIdle || this.#turnState === 'over') this.#turn += 1
    this.#turnState = wasIdle ? 'open' : 'ending'
    if (!wasIdle) this.clock.soon(() => (this.#turnState = 'over'))
    return this.#turn
  }

  /**
   * Resolves after the queue's next run, which writes the gathered appends unless the device is too
   * slow for that. Null if this turn has gathered none.
   */
  get coalescedWrite(): Promise<void> | null {
    return this.#coalescedWrite
  }

  /** Queues a change. `onDone` runs after it has reached the page cache. Throws DiskError. */
  enqueue(
    { runSync, runAsync, createsPath, isCoalesced = false }: FileChange,
    onDone?: () => void,
  ): void {
    const { queue, device, clock } = this
    if (createsPath !== undefined)
      this.budget.checkNewFile(createsPath, queue.addedCount - queue.doneCount)
    // Write on the event loop again as soon as possible: under load, the slower thread pool never
    // catches up.
    const run = (): unknown => (device.isBusy(clock.monotonicMs()) ? runAsync() : runSync())
    queue.add(run, () => {
      if (isCoalesced) this.#coalescedCount -= 1
      onDone?.()
    })
    if (!isCoalesced) return
    this.#coalescedCount += 1
    this.#coalescedWrite ??= nextTurn(clock).then(() => {
      this.#coalescedWrite = null
    })
  }

  /** Resolves when all earlier changes are in the page cache. Rejects with DiskError. */
  whenWritten(): Promise<void> {
    return this.queue.drained()
  }

  makeDirectory(path: string): void {
    this.#apply({
      createsPath: path,
      runSync: () => this.#disk.makeDirectory(path),
      runAsync: () => this.#disk.makeDirectoryAsync(path),
    })
  }

  /** Creates or overwrites a small file. The caller must leave `content` unchanged. */
  writeFile(path: string, content: Uint8Array): void {
    this.#apply({
      createsPath: path,
      runSync: () => this.#disk.writeFile(path, content),
      runAsync: () => writeWholeFile(this.#disk, path, content),
    })
  }

  /** Renames a file if it exists. */
  rename(from: string, to: string): void {
    const disk = this.#disk
    this.#renameOrRemove({
      runSync: () => disk.exists(from) && disk.rename(from, to),
      runAsync: () => disk.renameAsync(from, to).catch(ignoreMissing),
    })
  }

  /** Removes a file if it exists. */
  remove(path: string): void {
    this.#renameOrRemove({
      runSync: () => this.#disk.removeFile(path),
      runAsync: () => this.#disk.removeAsync(path),
    })
  }

  /** Makes all earlier changes to the names in a directory durable. Rejects with DiskError. */
  async syncDirectory(path: string): Promise<void> {
    await this.whenWritten()
    await this.device.sync(() => this.#disk.syncDirectory(path))
  }

  /**
   * Holds all later changes back until the earlier changes to the names in a directory are durable.
   * Does nothing if this writer never queues: its user must sync those names in advance.
   */
  enqueueDirectorySyncBarrier(path: string): void {
    if (this.#synchronousWrites) return
    const sync = (): Promise<void> => this.device.sync(() => this.#disk.syncDirectory(path))
    this.queue.add(() =>
      sync().catch((error: unknown) => {
        // The queue would try again after a full disk, but a failed sync must never be repeated.
        const isNoSpace = error instanceof DiskError && error.code === 'NO_SPACE'
        throw isNoSpace ? new DiskError('IO', 'sync', path, error.cause) : error
      }),
    )
  }

  /**
   * Makes an earlier {@link writeFile} durable, unless the file is gone. Rejects with DiskError.
   */
  async syncFile(path: string): Promise<void> {
    await this.whenWritten()
    const sync = async (): Promise<void> => {
      const file = this.#disk.open(path, 'write')
      await file.sync().finally(() => file.close())
    }
    await this.device.sync(sync).catch(ignoreMissing)
  }

  #apply(change: FileChange): void {
    if (this.mustQueue()) this.enqueue(change)
    else change.runSync()
  }

  /**
   * A rename or removal that may have to wait for a file that another program holds open never
   * happens on the event loop.
   */
  #renameOrRemove(change: FileChange): void {
    if (this.#disk.holdsFiles === true && !this.#synchronousWrites) this.queue.add(change.runAsync)
    else this.#apply(change)
  }
}

function ignoreMissing(error: unknown): void {
  if (!(error instanceof DiskError) || error.code !== 'NOT_FOUND') throw error
}
