/**
 * Reserved disk space that lets a node recover from a full disk. Starting a node and deleting data
 * both need to write: metadata records, checkpoints, an empty segment. The ballast file
 * `highwater.reserve` in each log dir ("the reserve") holds space for that, which no other program
 * can take.
 *
 * - When a write fails with ENOSPC, the file is shrunk a little and the write is retried
 *   (`disk-with-reserve.ts`). Another program that keeps filling the disk gets only the small part
 *   that was released and not used.
 * - Appends and partition creations call {@link DiskReserve.checkFreeSpace} first, so they are
 *   rejected before they would need the reserve. Only records that a deletion has to wait for may
 *   take a part of it.
 * - The file grows back as soon as there is free space.
 *
 * Its content is meaningless, so it is never fsynced. It is kept at shutdown, because a disk can
 * also fill up while the node is down.
 */
import { DiskError, sleep } from '#foundation/io'
import type { Clock, Disk, Entropy, Telemetry, Timer } from '#foundation/io'
import { RESERVE_FILE } from '../names.ts'

/** The reserve takes at most this fraction of its file system. */
const DISK_FRACTION_MAX = 1 / 16
/**
 * Appends must leave this much free, so that routine writes such as checkpoints do not need the
 * reserve.
 */
const SPARE_BYTES = 128 * 1024
/** With less free space than this, the next large fetch response of a follower may not fit. */
const NEARLY_FULL_BYTES = 16 * 1024 * 1024
/** A new reserve grows by one step per interval, so that a startup does not pay for all of it. */
const RESIZE_STEP_BYTES = 1024 * 1024
const RESIZE_INTERVAL_MS = 1000
const INODE_WAIT_MS = 50
const INODE_WAITS_MAX = 200

export interface ReserveOptions {
  readonly disk: Disk
  readonly clock: Clock
  readonly entropy: Entropy
  readonly telemetry: Telemetry
  /** Path of the log dir. */
  readonly path: string
  /** 0 removes an existing reserve. */
  readonly sizeBytesMax: number
  /** Gets the errors of background writes, except for a full disk. */
  readonly onError: (error: unknown) => void
}

export class DiskReserve {
  /** The current size of the file: the space that can still be released. */
  reservedBytes = 0
  readonly #options: ReserveOptions
  readonly #path: string
  readonly #freeSpace: FreeSpace
  #targetBytes = 0
  /** Space was released for a write, and the file has not grown back yet. */
  #needsRefill = false
  #isStarted = false
  #inodeWaits = 0
  #timer: Timer | null = null
  /**
   * The bytes to write, reused while the file grows: an idle node would be slow to garbage-collect
   * a new buffer for each step.
   */
  #filler: Buffer | null = null
  /**
   * The tail of the promise chain that serializes asynchronous changes of the file. Never rejects.
   */
  #lastChange: Promise<unknown> = Promise.resolve()

  constructor(options: ReserveOptions) {
    this.#options = options
    this.#path = `${options.path}/${RESERVE_FILE}`
    this.#freeSpace = new FreeSpace(options.disk, options.clock, options.path)
  }

  /**
   * Reads the file's size and computes the target size, without writing. Call it under the log
   * dir's lock. Throws DiskError.
   */
  open(): void {
    const { disk, path, sizeBytesMax } = this.#options
    this.reservedBytes = this.#fileBytes()
    if (sizeBytesMax === 0) return
    this.#targetBytes = Math.min(
      sizeBytesMax,
      Math.floor(disk.space(path).totalBytes * DISK_FRACTION_MAX),
    )
  }

  /** Starts resizing the file to its target size in the background. */
  start(): void {
    this.#isStarted = true
    this.#scheduleResize(0)
  }

  /** Stops the background resizing. Space can still be released. */
  async stop(): Promise<void> {
    this.#isStarted = false
    this.#timer?.cancel()
    await this.#lastChange
  }

  /**
   * Throws DiskError NO_SPACE unless the disk has space for `sizeBytes` in addition to the reserve
   * at its target size.
   */
  checkFreeSpace(sizeBytes: number, path: string, nowMs?: number): void {
    if (this.#hasFreeSpace(sizeBytes, nowMs)) return
    const reason = `the disk is full, except for the space reserved for deleting data. Delete a topic or its old records, lower its retention, or add space`
    throw noSpaceError(path, reason)
  }

  /** True if half of the reserve would be left, even if it had to supply all of `sizeBytes`. */
  canSpare(sizeBytes: number): boolean {
    return this.reservedBytes - sizeBytes >= this.#targetBytes / 2
  }

  /** True if appends are rejected for lack of space, or will be soon. Throws DiskError. */
  get isDiskNearlyFull(): boolean {
    return !this.#hasFreeSpace(NEARLY_FULL_BYTES)
  }

  /**
   * Shrinks the file by `sizeBytes`, or to 0 if it is smaller than that. Returns false if releasing
   * space cannot help the failed write. Throws DiskError.
   */
  releaseSpace(sizeBytes: number): boolean {
    if (!this.#canReleaseSpace()) return false
    this.#markNeedsRefill()
    this.reservedBytes = Math.max(0, this.reservedBytes - sizeBytes)
    const file = this.#options.disk.open(this.#path, 'write')
    try {
      file.truncate(this.reservedBytes)
    } finally {
      file.close()
    }
    return true
  }

  /** Like {@link releaseSpace}, off the event loop. */
  releaseSpaceAsync(sizeBytes: number): Promise<boolean> {
    return this.#serialize(async () => {
      if (!this.#canReleaseSpace()) return this.#waitForInode()
      this.#markNeedsRefill()
      await this.#shrinkTo(Math.max(0, this.reservedBytes - sizeBytes))
      return true
    })
  }

  #hasFreeSpace(sizeBytes: number, nowMs?: number): boolean {
    if (this.#targetBytes === 0) return true
    // Under a disk quota, statfs reports free space that writes cannot use. So after an ENOSPC,
    // only regrowing the file proves that there is space.
    if (this.#needsRefill) return false
    const missingBytes = Math.max(0, this.#targetBytes - this.reservedBytes)
    return this.#freeSpace.bytes(nowMs) >= sizeBytes + missingBytes + SPARE_BYTES
  }

  #fileBytes(): number {
    return this.#options.disk.stat(this.#path)?.sizeBytes ?? 0
  }

  /** Reads the file's size again, because an operator who needs space may have removed the file. */
  #refreshReservedBytes(): void {
    this.reservedBytes = Math.min(this.reservedBytes, this.#fileBytes())
    this.#scheduleResize(RESIZE_INTERVAL_MS)
  }

  #canReleaseSpace(): boolean {
    const { disk, path } = this.#options
    this.#refreshReservedBytes()
    if (this.reservedBytes === 0) return false
    const { freeFiles: freeInodes, freeBytes } = disk.space(path)
    const lacksOnlyInodes = freeInodes === 0 && freeBytes >= SPARE_BYTES
    // Removing the file frees only one inode. Save that inode for startup, which must replace
    // files.
    return !lacksOnlyInodes || !this.#isStarted
  }

  /**
   * Waits briefly for a free inode. Startup replaces several files concurrently, and each
   * replacement frees an inode when it completes. Returns false if waiting cannot help.
   */
  async #waitForInode(): Promise<boolean> {
    const { disk, clock, path } = this.#options
    const mayWait = this.#needsRefill && this.#inodeWaits < INODE_WAITS_MAX
    if (!mayWait || (disk.space(path).freeFiles ?? Infinity) > 1) return false
    this.#inodeWaits += 1
    await sleep(clock, INODE_WAIT_MS)
    return true
  }

  /** Records that a write has used reserved space, and warns once. */
  #markNeedsRefill(): void {
    if (this.#needsRefill) return
    this.#needsRefill = true
    const { path, telemetry } = this.#options
    const message = `The disk of ${path} is full. The node rejects appends, and uses its reserved space so that you can delete a topic or its old records, or lower its retention`
    telemetry.log('warn', 'log.reserve.drawn', message, { dir: path })
    this.#scheduleResize(RESIZE_INTERVAL_MS)
  }

  #scheduleResize(delayMs: number): void {
    if (!this.#isStarted || this.#timer !== null) return
    if (this.reservedBytes === this.#targetBytes && !this.#needsRefill) return
    this.#timer = this.#options.clock.after(delayMs, () => void this.#runResize())
  }

  /** Resizes the file by one step towards the target size, and schedules the next step. */
  async #runResize(): Promise<void> {
    const { path, telemetry, onError } = this.#options
    const hasChanged = await this.#serialize(() => this.#resizeOneStep()).catch(
      (error: unknown) => {
        onError(error)
        return false
      },
    )
    if (this.#needsRefill && hasChanged && this.reservedBytes === this.#targetBytes) {
      this.#needsRefill = false
      const message = `The reserve file of ${path} is back at its full size`
      telemetry.log('info', 'log.reserve.restored', message, { dir: path })
    }
    if (this.reservedBytes === this.#targetBytes) this.#filler = null
    this.#timer = null
    // After space was released, appends are rejected until the file is back at its target size, so
    // take the next step without a delay.
    this.#scheduleResize(this.#needsRefill && hasChanged ? 0 : RESIZE_INTERVAL_MS)
  }

  /** Returns false if the disk has no room for the step. */
  async #resizeOneStep(): Promise<boolean> {
    const { disk, path } = this.#options
    this.#refreshReservedBytes()
    const position = this.reservedBytes
    if (position >= this.#targetBytes) {
      await this.#shrinkTo(this.#targetBytes)
      return true
    }
    const sizeBytes = Math.min(RESIZE_STEP_BYTES, this.#targetBytes - position)
    const { freeBytes, freeFiles: freeInodes = Infinity } = disk.space(path)
    if (freeBytes < sizeBytes + SPARE_BYTES || (position === 0 && freeInodes < 2)) return false
    try {
      const file = await disk.openAsync(this.#path, 'create')
      await file.writeAsync([this.#nextFiller(sizeBytes)], position).finally(() => file.close())
      // If a synchronous `releaseSpace` truncated the file during the write, the file is now
      // sparse, and is truncated again below.
      if (this.reservedBytes === position) {
        this.reservedBytes += sizeBytes
        return true
      }
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== 'NO_SPACE') throw error
    }
    await this.#shrinkTo(this.reservedBytes)
    return false
  }

  /**
   * Returns the bytes for the next write. They are random, and shifted by one byte for each write,
   * so that the file system cannot compress or deduplicate the blocks.
   */
  #nextFiller(sizeBytes: number): Buffer {
    if (this.#filler?.length === sizeBytes) return this.#filler.copyWithin(0, 1)
    return (this.#filler = this.#options.entropy.randomBytes(sizeBytes))
  }

  async #shrinkTo(sizeBytes: number): Promise<void> {
    const { disk } = this.#options
    this.reservedBytes = sizeBytes
    if (sizeBytes === 0) return disk.removeAsync(this.#path)
    const file = await disk.openAsync(this.#path, 'write')
    try {
      // A synchronous `releaseSpace` may lower `reservedBytes` during the await.
      while (file.size() > this.reservedBytes) await file.truncateAsync(this.reservedBytes)
    } finally {
      file.close()
    }
  }

  #serialize<T>(change: () => Promise<T>): Promise<T> {
    const done = this.#lastChange.then(change)
    this.#lastChange = done.catch(() => undefined)
    return done
  }
}

/** With this much free space, the result of statfs is cached for {@link FREE_SPACE_CACHE_MS}. */
const AMPLE_FREE_BYTES = 1024 * 1024 * 1024
const FREE_SPACE_CACHE_MS = 100

/**
 * Reports the free space of a log dir's file system. It caches the value, so that it is cheap
 * enough to call before each write.
 */
export class FreeSpace {
  readonly #disk: Disk
  readonly #clock: Clock
  readonly #dirPath: string
  #freeBytes = 0
  #validUntilMs = -Infinity

  constructor(disk: Disk, clock: Clock, dirPath: string) {
    this.#disk = disk
    this.#clock = clock
    this.#dirPath = dirPath
  }

  /** Throws DiskError. */
  bytes(nowMs = this.#clock.monotonicMs()): number {
    if (nowMs >= this.#validUntilMs) {
      this.#freeBytes = this.#disk.space(this.#dirPath).freeBytes
      if (this.#freeBytes >= AMPLE_FREE_BYTES) this.#validUntilMs = nowMs + FREE_SPACE_CACHE_MS
    }
    return this.#freeBytes
  }
}

/** The error for a write that is refused before it begins. */
export function noSpaceError(path: string, reason: string): DiskError {
  return new DiskError('NO_SPACE', 'write to', path, new Error(reason))
}
