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
 * queued bytes from memory. Await {@link DirWriter.written} before you list or look up files.
 */
import { BufferPool } from '../../base/index.ts'
import { DiskError, nextTurn, writeWholeFile } from '../../io/index.ts'
import type { Clock, Disk } from '../../io/index.ts'
import { Device } from './device.ts'
import { FileCache } from './file-cache.ts'
import type { Reserve } from './reserve.ts'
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
  readonly writesNow?: boolean | undefined
  /** Memory for queued bytes. By default it is not reused. */
  readonly buffers?: BufferPool | undefined
  /** The reserve that `disk` draws on. */
  readonly reserve?: Reserve | null
  /** A queued change failed for good. The files no longer match what the logs believe. */
  readonly onFailure: (error: DiskError) => void
}

/**
 * One change, in a synchronous form for the event loop and an asynchronous one for the thread pool.
 * Either must be safe to repeat after a failure.
 */
export interface Change {
  readonly onLoop: () => unknown
  readonly offLoop: () => Promise<unknown>
  /** Set when the change creates this path, so that the writer checks for room first. */
  readonly creates?: string
  /** It is queued only so that the other appends of this turn can join it. */
  readonly isGathered?: boolean
}

export class DirWriter {
  readonly device: Device
  readonly queue: WriteQueue
  readonly budget: WriteBudget
  readonly files: FileCache
  readonly buffers: BufferPool
  readonly clock: Clock
  readonly #disk: Disk
  readonly #writesNow: boolean
  /** How many of the queued changes are gathered appends. */
  #gatheredCount = 0
  #gathering: Promise<void> | null = null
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
    this.#writesNow = options.writesNow ?? false
  }

  /** True when a change must join the queue instead of happening now. */
  mustQueue(nowMs = this.clock.monotonicMs()): boolean {
    return !this.#writesNow && (!this.queue.isEmpty || this.device.isBusy(nowMs))
  }

  /** Like {@link mustQueue}, for the batches of a segment that has no queued change. */
  mustQueueBatches(nowMs: number): boolean {
    const { added, done } = this.queue
    return !this.#writesNow && (added - done > this.#gatheredCount || this.device.isBusy(nowMs))
  }

  /** True if an append of this size may wait for the end of the turn. */
  mayGather(sizeBytes: number): boolean {
    return !this.#writesNow && this.budget.isCovered(sizeBytes)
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
  get gathering(): Promise<void> | null {
    return this.#gathering
  }

  /** Queues a change. `onDone` runs after it has reached the page cache. Throws DiskError. */
  enqueue({ onLoop, offLoop, creates, isGathered = false }: Change, onDone?: () => void): void {
    const { queue, device, clock } = this
    if (creates !== undefined) this.budget.checkNewFile(creates, queue.added - queue.done)
    // Write on the event loop again as soon as possible: under load, the slower thread pool never
    // catches up.
    const run = (): unknown => (device.isBusy(clock.monotonicMs()) ? offLoop() : onLoop())
    queue.add(run, () => {
      if (isGathered) this.#gatheredCount -= 1
      onDone?.()
    })
    if (!isGathered) return
    this.#gatheredCount += 1
    this.#gathering ??= nextTurn(clock).then(() => {
      this.#gathering = null
    })
  }

  /** Resolves when all earlier changes are in the page cache. Rejects with DiskError. */
  written(): Promise<void> {
    return this.queue.drained()
  }

  makeDirectory(path: string): void {
    this.#apply({
      creates: path,
      onLoop: () => this.#disk.makeDirectory(path),
      offLoop: () => this.#disk.makeDirectoryAsync(path),
    })
  }

  /** Creates or overwrites a small file. The caller must leave `content` unchanged. */
  writeFile(path: string, content: Uint8Array): void {
    this.#apply({
      creates: path,
      onLoop: () => this.#disk.writeFile(path, content),
      offLoop: () => writeWholeFile(this.#disk, path, content),
    })
  }

  /** Renames a file if it exists. */
  rename(from: string, to: string): void {
    const disk = this.#disk
    this.#changeName({
      onLoop: () => disk.exists(from) && disk.rename(from, to),
      offLoop: () => disk.renameAsync(from, to).catch(ignoreMissing),
    })
  }

  /** Removes a file if it exists. */
  remove(path: string): void {
    this.#changeName({
      onLoop: () => this.#disk.removeFile(path),
      offLoop: () => this.#disk.removeAsync(path),
    })
  }

  /** Makes all earlier changes to the names in a directory durable. Rejects with DiskError. */
  async syncDirectory(path: string): Promise<void> {
    await this.written()
    await this.device.sync(() => this.#disk.syncDirectory(path))
  }

  /**
   * Holds all later changes back until the earlier changes to the names in a directory are durable.
   * Does nothing if this writer never queues: its user must sync those names in advance.
   */
  syncDirectoryFirst(path: string): void {
    if (this.#writesNow) return
    const sync = (): Promise<void> => this.device.sync(() => this.#disk.syncDirectory(path))
    this.queue.add(() =>
      sync().catch((error: unknown) => {
        // The queue would try again after a full disk, but a failed sync must never be repeated.
        const isFull = error instanceof DiskError && error.code === 'NO_SPACE'
        throw isFull ? new DiskError('IO', 'sync', path, error.cause) : error
      }),
    )
  }

  /**
   * Makes an earlier {@link writeFile} durable, unless the file is gone. Rejects with DiskError.
   */
  async syncFile(path: string): Promise<void> {
    await this.written()
    const sync = async (): Promise<void> => {
      const file = this.#disk.open(path, 'write')
      await file.sync().finally(() => file.close())
    }
    await this.device.sync(sync).catch(ignoreMissing)
  }

  #apply(change: Change): void {
    if (this.mustQueue()) this.enqueue(change)
    else change.onLoop()
  }

  /**
   * A rename or removal that may have to wait for a file that another program holds open never
   * happens on the event loop.
   */
  #changeName(change: Change): void {
    if (this.#disk.holdsFiles === true && !this.#writesNow) this.queue.add(change.offLoop)
    else this.#apply(change)
  }
}

function ignoreMissing(error: unknown): void {
  if (!(error instanceof DiskError) || error.code !== 'NOT_FOUND') throw error
}
