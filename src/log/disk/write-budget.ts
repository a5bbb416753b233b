import { DiskError } from '../../io/index.ts'
import type { Clock, Disk } from '../../io/index.ts'

/** At most this many bytes wait in memory for one log dir. */
const QUEUED_BYTES_MAX = 64 * 1024 * 1024
/** Bytes and inodes left free for the file system's own needs. */
const SPARE_BYTES = 64 * 1024
const SPARE_FILES = 16
/** With this much free space, one measurement stays valid for a while. */
const ROOMY_BYTES = 1024 * 1024 * 1024
const ROOMY_FOR_MS = 100

/**
 * Refuses a write before it is queued if memory or disk have no room for it. The caller can handle
 * that refusal; a queued write that fails takes the whole log dir offline.
 */
export class WriteBudget {
  readonly #disk: Disk
  readonly #clock: Clock
  readonly #dirPath: string
  #queuedBytes = 0
  #roomyUntilMs = -Infinity

  constructor(disk: Disk, clock: Clock, dirPath: string) {
    this.#disk = disk
    this.#clock = clock
    this.#dirPath = dirPath
  }

  /** Counts `sizeBytes` as queued, or throws DiskError NO_SPACE. */
  reserve(sizeBytes: number, path: string): void {
    const neededBytes = this.#queuedBytes + sizeBytes
    if (neededBytes > QUEUED_BYTES_MAX) {
      throw noSpace(path, `the device is slow, and ${this.#queuedBytes} bytes wait for it`)
    }
    const nowMs = this.#clock.monotonicMs()
    if (nowMs >= this.#roomyUntilMs) {
      const { freeBytes } = this.#disk.space(this.#dirPath)
      if (freeBytes >= ROOMY_BYTES) this.#roomyUntilMs = nowMs + ROOMY_FOR_MS
      if (freeBytes < neededBytes + SPARE_BYTES) {
        throw noSpace(path, `${freeBytes} bytes are free, and ${neededBytes} are to be written`)
      }
    }
    this.#queuedBytes = neededBytes
  }

  release(sizeBytes: number): void {
    this.#queuedBytes -= sizeBytes
  }

  /** Throws DiskError NO_SPACE unless a new file fits, even if each queued job creates one too. */
  checkNewFile(path: string, queuedJobs: number): void {
    this.reserve(0, path)
    const { freeFiles = Infinity } = this.#disk.space(this.#dirPath)
    if (freeFiles >= queuedJobs + SPARE_FILES) return
    throw noSpace(path, `the file system has room for ${freeFiles} more files (inodes)`)
  }
}

function noSpace(path: string, reason: string): DiskError {
  return new DiskError('NO_SPACE', 'write to', path, new Error(reason))
}
