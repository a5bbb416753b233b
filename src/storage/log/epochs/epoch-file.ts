import { replaceAtomically } from '#foundation/io'
import type { AsyncDisk } from '#foundation/io'
import { decodeEpochCheckpoint, encodeEpochCheckpoint } from '../dirs/checkpoint-text.ts'
import { LEADER_EPOCH_CHECKPOINT_FILE } from '../names.ts'
import type { EpochEntry, LeaderEpochCache } from './leader-epochs.ts'

/**
 * A partition's `leader-epoch-checkpoint`. The file may lag behind the log, because recovery reads
 * newer epochs from the batches. It must not be ahead of the log when a follower appends.
 */
export class EpochFile {
  readonly #disk: AsyncDisk
  readonly #dirPath: string
  readonly #epochs: LeaderEpochCache
  /**
   * The entries in the file; null if unknown. LeaderEpochCache creates a new array for each change, so
   * a comparison by identity shows whether the file is stale.
   */
  #saved: readonly EpochEntry[] | null
  /** The highest epoch that the file has, or will have after a running save. */
  #savedEpochMax = -1

  constructor(disk: AsyncDisk, dirPath: string, epochs: LeaderEpochCache) {
    this.#disk = disk
    this.#dirPath = dirPath
    this.#epochs = epochs
    this.#saved = epochs.entries
  }

  get isStale(): boolean {
    return this.#saved !== this.#epochs.entries
  }

  /**
   * True if the file still lists an epoch that was truncated. If records of an older epoch were
   * appended now, they would contradict the file after a crash and look corrupt.
   */
  get hasTruncatedEpoch(): boolean {
    return this.#savedEpochMax > this.#epochs.latest
  }

  /**
   * Loads the file's entries into the LeaderEpochCache cache. Returns false when it is missing or
   * malformed.
   */
  load(): boolean {
    if (!this.#disk.exists(this.#path)) return false
    const entries = decodeEpochCheckpoint(this.#disk.readFile(this.#path).toString('utf8'))
    if (entries === null) return false
    for (const { epoch, startOffset } of entries) this.#epochs.assign(epoch, startOffset)
    this.#saved = this.#epochs.entries
    this.#savedEpochMax = this.#epochs.latest
    return true
  }

  /**
   * Returns an instance for the copy of the file in another directory, after a move between log
   * dirs. It starts out stale, because the copy may predate the last save.
   */
  cloneForDir(disk: AsyncDisk, dirPath: string): EpochFile {
    const clone = new EpochFile(disk, dirPath, this.#epochs)
    clone.markStale()
    clone.#savedEpochMax = this.#savedEpochMax
    return clone
  }

  markStale(): void {
    this.#saved = null
  }

  /**
   * Replaces the file; the caller fsyncs the directory. Calls must not overlap. Rejects with
   * DiskError.
   */
  async save(): Promise<void> {
    const { entries, latest } = this.#epochs
    this.#savedEpochMax = Math.max(this.#savedEpochMax, latest)
    await replaceAtomically(this.#disk, this.#path, Buffer.from(encodeEpochCheckpoint(entries)))
    this.#saved = entries
    this.#savedEpochMax = latest
  }

  get #path(): string {
    return `${this.#dirPath}/${LEADER_EPOCH_CHECKPOINT_FILE}`
  }
}
