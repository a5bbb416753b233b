/**
 * Performs the file changes of a log dir that an open log does not await: appends, segment rolls,
 * index entries.
 *
 * A change is made synchronously, on the event loop, unless the storage device is busy: an fsync in
 * flight or write throttling by the kernel might block the write. Then it is queued, and so are all
 * later changes. Changes thus reach the page cache in order, and a killed process leaves a prefix
 * of them. The exception is that an append may be merged into an earlier queued write to the same
 * file.
 *
 * Small appends are coalesced: if a segment gets several in one event loop iteration, they are
 * queued too, and share one write at the end of the iteration. Only appends to other segments may
 * overtake such a write.
 *
 * A queued change is not yet visible in the file system. Read segment files through `LogFile`,
 * which serves queued bytes from memory. Await {@link DirWriter.whenQueueDrained} before you list
 * or stat files.
 */
import { BufferPool } from '#foundation/base'
import { DiskError, nextTurn, writeWholeFile } from '#foundation/io'
import type { Clock, DirLock, Disk } from '#foundation/io'
import { StorageDevice } from './device.ts'
import { FileCache } from './file-cache.ts'
import type { DiskReserve } from './reserve.ts'
import { WriteAdmission } from './write-admission.ts'
import { WriteQueue } from './write-queue.ts'

export interface DirWriterOptions {
  readonly disk: Disk
  readonly clock: Clock
  /** Path of the log dir. */
  readonly path: string
  /** While it has no lease, changes are queued, and wait for its check there. */
  readonly lock?: DirLock
  readonly openFilesMax: number
  /**
   * Never queue: every change has reached the page cache on return, even if the event loop blocks.
   */
  readonly synchronousWrites?: boolean | undefined
  /** The buffer pool for queued bytes. By default buffers are not pooled. */
  readonly buffers?: BufferPool | undefined
  /** The reserved disk space that `disk` releases when a write fails with ENOSPC. */
  readonly reserve?: DiskReserve | null
  /**
   * Called when a queued change has failed permanently. The files then no longer match the logs'
   * state in memory.
   */
  readonly onFailure: (error: DiskError) => void
}

/**
 * One change, in a synchronous form for the event loop and an asynchronous one for the thread pool.
 * Either must be safe to repeat after a failure.
 */
export interface FileChange {
  readonly runSync: () => unknown
  readonly runAsync: () => Promise<unknown>
  /**
   * Set when the change creates this path, so that the writer checks for free space and inodes
   * first.
   */
  readonly createsPath?: string
  /**
   * The change is an append that is queued only to be coalesced with the other appends of this
   * event loop iteration.
   */
  readonly isCoalesced?: boolean
}

export class DirWriter {
  readonly device: StorageDevice
  readonly queue: WriteQueue
  /** Admission control: rejects a write if there is no memory or disk space for it. */
  readonly writeAdmission: WriteAdmission
  readonly files: FileCache
  readonly buffers: BufferPool
  readonly clock: Clock
  readonly #disk: Disk
  readonly #lock: DirLock | undefined
  readonly #synchronousWrites: boolean
  /** How many of the queued changes are coalesced appends. */
  #coalescedCount = 0
  #coalescedWrite: Promise<void> | null = null
  #iterationId = 0
  /**
   * - `endNotScheduled`: no macrotask is scheduled to detect the end of the current iteration.
   * - `endScheduled`: such a macrotask is scheduled.
   * - `ended`: it has run, so the next {@link eventLoopIterationId} returns a new id.
   */
  #iterationState: 'endNotScheduled' | 'endScheduled' | 'ended' = 'ended'
  /**
   * The event loop's total idle time at its last reading. An increase means that the loop was idle.
   */
  #lastIdleMs = 0

  constructor(options: DirWriterOptions) {
    const { disk, clock } = options
    this.device = new StorageDevice(clock)
    this.queue = new WriteQueue(clock, options.onFailure)
    this.writeAdmission = new WriteAdmission(disk, clock, options.path, options.reserve ?? null)
    this.files = new FileCache(disk, options.openFilesMax)
    this.buffers = options.buffers ?? new BufferPool(0)
    this.clock = clock
    this.#disk = disk
    this.#lock = options.lock
    this.#synchronousWrites = options.synchronousWrites ?? false
  }

  /** True when a change must be queued instead of being made synchronously. */
  mustQueue(nowMs = this.clock.monotonicMs()): boolean {
    return !this.#synchronousWrites && (!this.queue.isEmpty || this.#mustLeaveLoop(nowMs))
  }

  /**
   * Like {@link mustQueue}, for appending record batches to a segment that has no queued change.
   * Ignores other segments' coalesced appends, which such an append may overtake.
   */
  mustQueueSegmentAppend(nowMs: number): boolean {
    const { addedCount, doneCount } = this.queue
    return (
      !this.#synchronousWrites &&
      (addedCount - doneCount > this.#coalescedCount || this.#mustLeaveLoop(nowMs))
    )
  }

  /**
   * True if an append of this size may be deferred to the end of the event loop iteration, because
   * the reserved disk space covers it, so that it cannot fail with ENOSPC.
   */
  mayCoalesce(sizeBytes: number): boolean {
    return !this.#synchronousWrites && this.writeAdmission.isCoveredByReserve(sizeBytes)
  }

  /**
   * An id of the current event loop iteration. Detecting the end of an iteration costs a macrotask.
   * The first call after the event loop was idle skips that macrotask, so its id stays current
   * until the event loop is idle again, or until the end of the iteration of the next call.
   */
  eventLoopIterationId(): number {
    if (this.#iterationState === 'endScheduled') return this.#iterationId
    const idleMs = this.clock.idleMs?.() ?? 0
    const wasIdle = idleMs !== this.#lastIdleMs
    this.#lastIdleMs = idleMs
    if (wasIdle || this.#iterationState === 'ended') this.#iterationId += 1
    this.#iterationState = wasIdle ? 'endNotScheduled' : 'endScheduled'
    if (!wasIdle) this.clock.soon(() => (this.#iterationState = 'ended'))
    return this.#iterationId
  }

  /**
   * Resolves after the queue's next run, which writes the coalesced appends unless the device is
   * too slow for that. Null if this event loop iteration has no coalesced appends.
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
      this.writeAdmission.checkSpaceForNewFile(createsPath, queue.addedCount - queue.doneCount)
    // Return to synchronous writes as soon as the device is no longer busy: under load, the slower
    // thread pool would never drain the queue.
    const run = (): unknown =>
      this.#mustLeaveLoop(clock.monotonicMs()) ? device.waits.track(runAsync()) : runSync()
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
  whenQueueDrained(): Promise<void> {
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

  /** Waits for the queued changes, and then fsyncs the directory. Rejects with DiskError. */
  async syncDirectory(path: string): Promise<void> {
    await this.whenQueueDrained()
    await this.device.sync(() => this.#disk.syncDirectory(path))
  }

  /**
   * Queues a directory fsync as a barrier: later changes run only after it. Does nothing with
   * `synchronousWrites`, where there is no queue, and the caller must fsync the directory in
   * advance.
   */
  enqueueDirectorySyncBarrier(path: string): void {
    if (this.#synchronousWrites) return
    const sync = (): Promise<void> => this.device.sync(() => this.#disk.syncDirectory(path))
    this.queue.add(() =>
      sync().catch((error: unknown) => {
        // Report ENOSPC as an I/O error: the queue retries ENOSPC, but a failed fsync must never be
        // retried.
        const isNoSpace = error instanceof DiskError && error.code === 'NO_SPACE'
        throw isNoSpace ? new DiskError('IO', 'sync', path, error.cause) : error
      }),
    )
  }

  /**
   * Makes an earlier {@link writeFile} durable, unless the file no longer exists. Rejects with
   * DiskError.
   */
  async syncFile(path: string): Promise<void> {
    await this.whenQueueDrained()
    const sync = async (): Promise<void> => {
      const file = this.#disk.open(path, 'write')
      await file.sync().finally(() => file.close())
    }
    await this.device.sync(sync).catch(ignoreMissing)
  }

  #mustLeaveLoop(nowMs: number): boolean {
    return this.device.isBusy(nowMs) || this.#lock?.hasLease() === false
  }

  #apply(change: FileChange): void {
    if (this.mustQueue()) this.enqueue(change)
    else change.runSync()
  }

  /**
   * On Windows (`holdsFiles`), a rename or removal blocks while another program holds the file
   * open. So there it is queued for the thread pool, unless `synchronousWrites` is set.
   */
  #renameOrRemove(change: FileChange): void {
    if (this.#disk.holdsFiles === true && !this.#synchronousWrites) this.queue.add(change.runAsync)
    else this.#apply(change)
  }
}

function ignoreMissing(error: unknown): void {
  if (!(error instanceof DiskError) || error.code !== 'NOT_FOUND') throw error
}
