/**
 * Frees disk space when a store shrinks. Snapshots fall due by the bytes of the changes, and
 * deletions take few bytes. So without this, the two large snapshots that a log keeps could stay
 * for ever.
 */
import { LogError } from '#storage/log'
import type { Upkeep, UpkeepHost } from '#libraries/state-machine'
import type { StoreRecord } from './format.ts'

/** A kept snapshot may be so many times as large as the state, and `snapshotBytes` more. */
const OVERSIZE_FACTOR = 1.5
/** A record without effect, which gives a snapshot a new offset. */
const EMPTY_RECORD: StoreRecord = { writer: '0'.repeat(16) }

export class Shrinking implements Upkeep {
  readonly #host: UpkeepHost
  #running: Promise<void> | null = null
  /** After a failure, the next attempt waits for another snapshot, or until the state shrinks again. */
  #failed = { snapshotOffset: -1, sizeBytes: 0 }
  #isClosed = false

  constructor(host: UpkeepHost) {
    this.#host = host
  }

  check(): void {
    if (this.#running !== null || this.#isClosed || !this.#isDue()) return
    this.#running = this.#replaceSnapshots().finally(() => (this.#running = null))
  }

  /** Waits for the snapshots, so that a program which deletes rows and ends has freed their space. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#running
  }

  #isDue(): boolean {
    const { stateBytes, lastSnapshot, earlierSnapshotBytes, definition } = this.#host.applied
    if (stateBytes === null) return false
    const keptBytes =
      this.#failed.snapshotOffset === lastSnapshot.offset
        ? this.#failed.sizeBytes
        : Math.max(lastSnapshot.sizeBytes, earlierSnapshotBytes)
    return keptBytes > OVERSIZE_FACTOR * stateBytes + definition.snapshotBytes
  }

  async #replaceSnapshots(): Promise<void> {
    const { applied } = this.#host
    do {
      const { offset } = applied.lastSnapshot
      const sizeBytes = applied.stateBytes ?? 0
      try {
        // A snapshot at the same offset would replace the newest one, and leave the one before it.
        if (applied.end === offset) await this.#host.commit(EMPTY_RECORD)
        await this.#host.snapshot()
      } catch (error) {
        if (!(error instanceof LogError)) throw error
      }
      if (applied.lastSnapshot.offset === offset)
        this.#failed = { snapshotOffset: offset, sizeBytes }
    } while (this.#isDue())
  }
}
