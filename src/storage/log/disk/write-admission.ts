/** Admission control for the write queue of a log dir. */
import { DiskError } from '#foundation/io'
import type { Clock, Disk } from '#foundation/io'
import { SlowDeviceError } from '../errors.ts'
import { FreeSpace, noSpaceError } from './reserve.ts'
import type { DiskReserve } from './reserve.ts'

/** The most bytes that one log dir's write queue may hold in memory. */
const QUEUED_BYTES_MAX = 64 * 1024 * 1024
/** Bytes and inodes left free for the file system's own needs. */
const SPARE_BYTES = 64 * 1024
const SPARE_FILES = 16

/**
 * Rejects a write before it is queued if there is no memory or disk space for it. The caller can
 * handle that error, whereas a queued write that fails takes the whole log dir offline.
 */
export class WriteAdmission {
  readonly #disk: Disk
  readonly #freeSpace: FreeSpace
  /** Disk space held in a ballast file, which is released when a write fails with ENOSPC. */
  readonly #reserve: DiskReserve | null
  readonly #dirPath: string
  #queuedBytes = 0
  /** The part of the queued bytes that will take disk space. */
  #pendingDiskBytes = 0

  constructor(disk: Disk, clock: Clock, dirPath: string, reserve: DiskReserve | null) {
    this.#disk = disk
    this.#freeSpace = new FreeSpace(disk, clock, dirPath)
    this.#reserve = reserve
    this.#dirPath = dirPath
  }

  /**
   * Call before appending records or creating a partition, which must not use the reserved disk
   * space. With `mayUseReserve` they may use half of it. Throws DiskError NO_SPACE.
   */
  checkSpaceForData(sizeBytes: number, path: string, nowMs?: number, mayUseReserve = false): void {
    const neededBytes = this.#pendingDiskBytes + sizeBytes
    if (mayUseReserve && this.#reserve?.canSpare(neededBytes)) return
    this.#reserve?.checkFreeSpace(neededBytes, path, nowMs)
  }

  /**
   * True if the reserved disk space covers this write and all queued writes. They then succeed even
   * if the disk turns out to be full.
   */
  isCoveredByReserve(sizeBytes: number): boolean {
    const coveredBytes = Math.min(this.#reserve?.reservedBytes ?? 0, QUEUED_BYTES_MAX)
    return this.#queuedBytes + sizeBytes <= coveredBytes
  }

  /** Counts `sizeBytes` as queued, or throws DiskError NO_SPACE. */
  admit(sizeBytes: number, path: string, needsSpace = true): void {
    if (this.#queuedBytes + sizeBytes > QUEUED_BYTES_MAX) {
      const reason = new SlowDeviceError(
        `the device is slow, and ${this.#queuedBytes} bytes are queued for writing`,
      )
      throw new DiskError('NO_SPACE', 'write to', path, reason)
    }
    if (needsSpace) {
      const neededBytes = this.#pendingDiskBytes + sizeBytes
      const freeBytes = this.#freeSpace.bytes() + (this.#reserve?.reservedBytes ?? 0)
      if (freeBytes < neededBytes + SPARE_BYTES) {
        throw noSpaceError(path, `${freeBytes} bytes are free, and ${neededBytes} are needed`)
      }
      this.#pendingDiskBytes = neededBytes
    }
    this.#queuedBytes += sizeBytes
  }

  /** Like {@link admit}, without the checks. Use it only if {@link isCoveredByReserve} is true. */
  admitUnchecked(sizeBytes: number): void {
    this.#pendingDiskBytes += sizeBytes
    this.#queuedBytes += sizeBytes
  }

  /** Undoes {@link admit} once the write has completed. */
  release(sizeBytes: number, needsSpace = true): void {
    this.#queuedBytes -= sizeBytes
    if (needsSpace) this.#pendingDiskBytes -= sizeBytes
  }

  /**
   * Throws DiskError NO_SPACE unless there is disk space and an inode for a new file, even if each
   * operation in the write queue creates one too.
   */
  checkSpaceForNewFile(path: string, queuedOperationCount: number): void {
    this.admit(0, path)
    const { freeFiles = Infinity } = this.#disk.space(this.#dirPath)
    if (freeFiles >= queuedOperationCount + SPARE_FILES) return
    throw noSpaceError(path, `the file system has room for ${freeFiles} more files (inodes)`)
  }
}
