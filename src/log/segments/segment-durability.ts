import type { LogFile } from '../disk/log-file.ts'
import { CoalescingTask } from '../tasks/coalescing-task.ts'

interface SegmentFile {
  readonly log: LogFile
  readonly sizeBytes: number
}

/** Tracks how much of a segment's `.log` file survives a power cut, and syncs the file. */
export class SegmentDurability {
  /** A completed sync covers the file up to here. */
  syncedBytes = 0
  /** The commit journal holds the unsynced bytes up to here. */
  journaledBytes = 0
  /**
   * The file was synced since it was created, opened or truncated. Until then a power cut can bring
   * back old bytes after the last batch, so the journal declines the log.
   */
  isLengthSynced = false
  readonly #segment: SegmentFile
  #syncs: CoalescingTask | null = null
  #truncations = 0

  constructor(segment: SegmentFile) {
    this.#segment = segment
  }

  get durableBytes(): number {
    return Math.max(this.syncedBytes, this.journaledBytes)
  }

  /**
   * Runs fdatasync, one at a time. The kernel reports a failed write to only one caller (fsync(2)),
   * so a concurrent second sync could report success although data was lost. Rejects with
   * DiskError.
   */
  sync(): Promise<void> {
    this.#syncs ??= new CoalescingTask(
      () => this.#sync(),
      () => (this.#syncs = null),
    )
    return this.#syncs.request()
  }

  /** The whole file is known to be durable, although this object has not synced it. */
  assumeSynced(): void {
    this.syncedBytes = this.#segment.sizeBytes
    this.isLengthSynced = true
  }

  onTruncated(sizeBytes: number): void {
    this.syncedBytes = Math.min(this.syncedBytes, sizeBytes)
    this.journaledBytes = Math.min(this.journaledBytes, sizeBytes)
    this.isLengthSynced = false
    this.#truncations += 1
  }

  async #sync(): Promise<void> {
    const { log, sizeBytes } = this.#segment
    const truncations = this.#truncations
    await log.sync()
    // After a truncation, the same positions hold other bytes.
    if (this.#truncations !== truncations) return
    this.isLengthSynced = true
    this.syncedBytes = Math.max(this.syncedBytes, sizeBytes)
  }
}
