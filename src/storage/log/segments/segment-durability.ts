import type { LogFile } from '../disk/log-file.ts'
import { CoalescingTask } from '../tasks/coalescing-task.ts'

interface SegmentFile {
  readonly log: LogFile
  readonly sizeBytes: number
}

/** Tracks how much of a segment's `.log` file survives a power loss, and fsyncs the file. */
export class SegmentDurability {
  /** The bytes below this file position have been fsynced. */
  syncedBytes = 0
  /**
   * The commit journal (the log dir's shared write-ahead file) durably holds the bytes from
   * `syncedBytes` up to this position.
   */
  journaledBytes = 0
  /**
   * True if the file was fsynced since it was created, opened or truncated, so that its length is
   * durable. Until then a power loss can bring back old bytes after the last batch, so appends must
   * be made durable by an fsync of this file, not by the journal.
   */
  isLengthSynced = false
  readonly #segment: SegmentFile
  #syncTask: CoalescingTask | null = null
  #truncationCount = 0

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
    this.#syncTask ??= new CoalescingTask(
      () => this.#sync(),
      () => (this.#syncTask = null),
    )
    return this.#syncTask.request()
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
    this.#truncationCount += 1
  }

  async #sync(): Promise<void> {
    const { log, sizeBytes } = this.#segment
    const truncationCountBefore = this.#truncationCount
    const { syncedBytes, journaledBytes } = this
    await log.sync({
      sizeBytes: sizeBytes - syncedBytes,
      isJournaled: journaledBytes > syncedBytes,
    })
    // If the file was truncated during the fsync, positions below `sizeBytes` may now hold new,
    // unsynced bytes.
    if (this.#truncationCount !== truncationCountBefore) return
    this.isLengthSynced = true
    this.syncedBytes = Math.max(this.syncedBytes, sizeBytes)
  }
}
