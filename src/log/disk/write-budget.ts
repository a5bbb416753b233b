import { DiskError } from '../../io/index.ts'
import type { Clock, Disk } from '../../io/index.ts'
import { SlowDevice } from '../errors.ts'
import { FreeSpace, noSpace } from './reserve.ts'
import type { Reserve } from './reserve.ts'

/** At most this many bytes wait in memory for one log dir. */
const QUEUED_BYTES_MAX = 64 * 1024 * 1024
/** Bytes and inodes left free for the file system's own needs. */
const SPARE_BYTES = 64 * 1024
const SPARE_FILES = 16

/**
 * Refuses a write before it is queued if memory or disk have no room for it. The caller can handle
 * that refusal; a queued write that fails takes the whole log dir offline.
 */
export class WriteBudget {
  readonly #disk: Disk
  readonly #free: FreeSpace
  readonly #reserve: Reserve | null
  readonly #dirPath: string
  #queuedBytes = 0
  /** The part of the queued bytes that will take disk space. */
  #pendingDiskBytes = 0

  constructor(disk: Disk, clock: Clock, dirPath: string, reserve: Reserve | null) {
    this.#disk = disk
    this.#free = new FreeSpace(disk, clock, dirPath)
    this.#reserve = reserve
    this.#dirPath = dirPath
  }

  /**
   * Call before writing records or creating a partition, which may not use the reserve. Throws
   * DiskError NO_SPACE.
   */
  checkRoomForData(sizeBytes: number, path: string): void {
    this.#reserve?.checkRoom(this.#pendingDiskBytes + sizeBytes, path)
  }

  /**
   * True if the reserve could take this write and all queued ones. They then succeed even if the
   * disk turns out to be full.
   */
  isCovered(sizeBytes: number): boolean {
    const coveredBytes = Math.min(this.#reserve?.heldBytes ?? 0, QUEUED_BYTES_MAX)
    return this.#queuedBytes + sizeBytes <= coveredBytes
  }

  /** Counts `sizeBytes` as queued, or throws DiskError NO_SPACE. */
  reserve(sizeBytes: number, path: string, needsSpace = true): void {
    if (this.#queuedBytes + sizeBytes > QUEUED_BYTES_MAX) {
      const reason = new SlowDevice(
        `the device is slow, and ${this.#queuedBytes} bytes wait for it`,
      )
      throw new DiskError('NO_SPACE', 'write to', path, reason)
    }
    if (needsSpace) {
      const neededBytes = this.#pendingDiskBytes + sizeBytes
      const freeBytes = this.#free.bytes() + (this.#reserve?.heldBytes ?? 0)
      if (freeBytes < neededBytes + SPARE_BYTES) {
        throw noSpace(path, `${freeBytes} bytes are free, and ${neededBytes} are to be written`)
      }
      this.#pendingDiskBytes = neededBytes
    }
    this.#queuedBytes += sizeBytes
  }

  /** Like {@link reserve}, for bytes of which {@link isCovered} is true. */
  reserveCovered(sizeBytes: number): void {
    this.#pendingDiskBytes += sizeBytes
    this.#queuedBytes += sizeBytes
  }

  release(sizeBytes: number, needsSpace = true): void {
    this.#queuedBytes -= sizeBytes
    if (needsSpace) this.#pendingDiskBytes -= sizeBytes
  }

  /** Throws DiskError NO_SPACE unless a new file fits, even if each queued job creates one too. */
  checkNewFile(path: string, queuedJobs: number): void {
    this.reserve(0, path)
    const { freeFiles = Infinity } = this.#disk.space(this.#dirPath)
    if (freeFiles >= queuedJobs + SPARE_FILES) return
    throw noSpace(path, `the file system has room for ${freeFiles} more files (inodes)`)
  }
}
