import type { LogFile } from '../disk/log-file.ts'
import { CoalescingTask } from '../tasks/coalescing-task.ts'

interface SegmentFile {
  readonly log: LogFile
  readonly sizeBytes: number
}

/** Tracks how much of a segment's `.log` file survives a power loss, and fsyncs the file. */
export class SegmentDurability {
  /** A completed fsync covers the file up to here. */
  syncedBytes = 0
  /**
   * The commit journal (the log dir's shared write-ahead file) durably holds the bytes from
   * `syncedBytes` up to this position.
   */
  journaledBytes = 0
  /**
   * True if the file was fsynced since it was created, opened or truncated, so that its length is
   * durable. Until then a power loss can bring back old bytes after the last batch, so the log must
   * not use the journal.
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
   * so a concurrent second fsync could report success although data was lost. Rejects with
   * DiskError.
   */
  sync(): Promise<void> {
    this.#syncs ??= new CoalescingTask(
      () => this.#sync(),
      () => (this.#syncs = null),
    )
    return this.#syncs.request()
  }

  /**
   * Records that the whole file is durable without an fsync, for example because it lies below the
   * recovery point.
   */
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
