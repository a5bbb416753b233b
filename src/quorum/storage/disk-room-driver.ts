/** What to do while the disk of the metadata log is full: wait for room, and say so. Nothing is broken, so nothing is given up. */
import type { Clock, Telemetry } from '../../io/index.ts'
import { messageOf } from '../error.ts'
import { isFullDisk } from './files-driver.ts'

/** Between two attempts. */
const RETRY_MS = 500

export class DiskRoom {
  readonly #clock: Clock
  readonly #telemetry: Telemetry
  readonly #mayWait: () => boolean
  /** It was full the last time. */
  #isFull = false
  #isStopped = false

  /** @param mayWait false: a full disk is a failure like any other, because somebody waits for the start */
  constructor(clock: Clock, telemetry: Telemetry, mayWait: () => boolean) {
    this.#clock = clock
    this.#telemetry = telemetry
    this.#mayWait = mayWait
  }

  /** Calls `write` until there was room for it. Rejects with any other error of it. */
  async until(write: () => void | Promise<void>): Promise<void> {
    while (!this.#isStopped) {
      try {
        await write()
        return this.found()
      } catch (error) {
        if (!isFullDisk(error) || !this.#mayWait()) throw error
        this.missing(error)
      }
      await new Promise<void>((resolve) => this.#clock.after(RETRY_MS, resolve))
    }
  }

  /** Nobody waits any longer. */
  stop(): void {
    this.#isStopped = true
  }

  found(): void {
    this.#isFull = false
  }

  /** Says it once, until there was room again. */
  missing(error: unknown): void {
    if (this.#isFull) return
    this.#isFull = true
    const message = `Waits for room on the disk of the metadata log: ${messageOf(error)}`
    this.#telemetry.log('error', 'quorum.disk.full', message)
  }
}
