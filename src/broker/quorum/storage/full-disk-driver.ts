/** Retries writes while the metadata log's disk is full. A full disk damages nothing. */
import { sleep } from '#foundation/io'
import type { Clock, Telemetry } from '#foundation/io'
import { messageOf } from '../error.ts'
import { isFullDisk } from './files-driver.ts'

/** Delay between attempts. */
const RETRY_MS = 500

export class FullDiskRetry {
  readonly #clock: Clock
  readonly #telemetry: Telemetry
  readonly #mayWait: () => boolean
  /** The last write found the disk full. */
  #isFull = false
  #isStopped = false

  /** @param mayWait returns false during startup, when a full disk is an error */
  constructor(clock: Clock, telemetry: Telemetry, mayWait: () => boolean) {
    this.#clock = clock
    this.#telemetry = telemetry
    this.#mayWait = mayWait
  }

  get isFull(): boolean {
    return this.#isFull
  }

  /** Retries `write` while the disk is full. Rejects with any other error. */
  async run(write: () => void | Promise<void>): Promise<void> {
    while (!this.#isStopped) {
      try {
        await write()
        return this.noteWritten()
      } catch (error) {
        if (!isFullDisk(error) || !this.#mayWait()) throw error
        this.noteFull(error)
      }
      await sleep(this.#clock, RETRY_MS)
    }
  }

  /** Ends all retries. */
  stop(): void {
    this.#isStopped = true
  }

  noteWritten(): void {
    this.#isFull = false
  }

  /** Logs the full disk, once until a write succeeds again. */
  noteFull(error: unknown): void {
    if (this.#isFull) return
    this.#isFull = true
    const message = `Waits for room on the disk of the metadata log: ${messageOf(error)}`
    this.#telemetry.log('error', 'quorum.disk.full', message)
  }
}
