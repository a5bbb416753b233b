import { DiskError } from '../../io/index.ts'
import type { Clock, Disk } from '../../io/index.ts'

/** With this much free space, one measurement stays valid for a while. */
const ROOMY_BYTES = 1024 * 1024 * 1024
const ROOMY_FOR_MS = 100

/** Tells the free space of a log dir's file system, cheaply enough to ask before each write. */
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
  bytes(): number {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs >= this.#validUntilMs) {
      this.#freeBytes = this.#disk.space(this.#dirPath).freeBytes
      if (this.#freeBytes >= ROOMY_BYTES) this.#validUntilMs = nowMs + ROOMY_FOR_MS
    }
    return this.#freeBytes
  }
}

/** The error for a write that is refused before it begins. */
export function noSpace(path: string, reason: string): DiskError {
  return new DiskError('NO_SPACE', 'write to', path, new Error(reason))
}
