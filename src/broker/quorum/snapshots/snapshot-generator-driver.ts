/**
 * Decides when to write a snapshot of the metadata, and what to remove once the snapshot exists.
 */
import type { Timer } from '#foundation/io'
import type { MetadataImage } from '#kafka/metadata'
import { isFullDisk } from '../storage/files-driver.ts'
import type { MetadataLog } from '../storage/log-driver.ts'
import type { ControlState } from '../storage/metadata-batch.ts'
import { isBootstrap } from './snapshot-file.ts'
import type { SnapshotId } from './snapshot-file.ts'
import type { SnapshotDeps, Snapshots } from './snapshots-driver.ts'

export interface RetentionOptions {
  /**
   * `metadata.log.max.record.bytes.between.snapshots`: a snapshot is due at the latest after this
   * many new bytes.
   */
  readonly snapshotAfterBytes: number
  /** Delays a due snapshot, to keep it out of a startup or a burst. Default: five seconds. */
  readonly snapshotDelayMs?: number
  /**
   * `metadata.max.retention.bytes`: above this, the oldest snapshots and the log that they cover
   * are deleted.
   */
  readonly retainedBytes: number
}

/** Apache Kafka's defaults. */
export const RETENTION_DEFAULTS: RetentionOptions = {
  snapshotAfterBytes: 20 * 1024 * 1024,
  retainedBytes: 100 * 1024 * 1024,
}

const SNAPSHOT_DELAY_MS = 5000
/** Minimum log growth between snapshots, unless `snapshotAfterBytes` is lower. */
const LOG_SIZE_MIN = 1024 * 1024
/**
 * A snapshot is due when the new log is this many times larger than the last snapshot. Replaying it
 * would then be slower than loading a snapshot.
 */
const LOG_TO_SNAPSHOT = 2

/** Returns the current state to write into a snapshot. */
export type SnapshotSource = () => {
  readonly image: MetadataImage
  readonly controlState: ControlState
} | null

export interface GeneratorEvents {
  onWritten(id: SnapshotId): void
  /** The log begins where this snapshot ends. */
  onStartMoved(base: SnapshotId): void
  onFailure(error: unknown): void
}

export class SnapshotGenerator {
  readonly #deps: SnapshotDeps
  readonly #log: MetadataLog
  readonly #snapshots: Snapshots
  readonly #options: RetentionOptions
  readonly #source: SnapshotSource
  readonly #events: GeneratorEvents
  /** Committed bytes that no snapshot covers yet. */
  #logBytes = 0
  #dueAtBytes: number
  #timer: Timer | null = null
  #writing: Promise<void> | null = null
  #isClosed = false

  constructor(
    deps: SnapshotDeps,
    log: MetadataLog,
    snapshots: Snapshots,
    options: RetentionOptions,
    source: SnapshotSource,
    events: GeneratorEvents,
  ) {
    this.#deps = deps
    this.#log = log
    this.#snapshots = snapshots
    this.#options = options
    this.#source = source
    this.#events = events
    this.#dueAtBytes = this.#threshold()
  }

  /** Counts newly delivered bytes, and schedules a snapshot when one is due. */
  count(sizeBytes: number): void {
    this.#logBytes += sizeBytes
    if (this.#logBytes < this.#dueAtBytes || this.#timer !== null || this.#writing !== null) return
    if (this.#isClosed) return
    const delayMs = this.#options.snapshotDelayMs ?? SNAPSHOT_DELAY_MS
    this.#timer = this.#deps.clock.after(delayMs, () => {
      this.#timer = null
      this.#writing = this.#write()
        .catch((error: unknown) => this.#events.onFailure(error))
        .finally(() => {
          this.#writing = null
        })
    })
  }

  /** Cancels a scheduled snapshot and waits for a running one. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#timer?.cancel()
    await this.#writing
  }

  #threshold(): number {
    const newest = this.#snapshots.list().at(-1)
    const snapshotBytes = newest === undefined ? 0 : this.#snapshots.sizeBytes(newest)
    const worthwhile = Math.max(LOG_SIZE_MIN, LOG_TO_SNAPSHOT * snapshotBytes)
    return Math.min(this.#options.snapshotAfterBytes, worthwhile)
  }

  async #write(): Promise<void> {
    const source = this.#source()
    // The image is ahead of the log. The next delivery tries again.
    if (source === null) return
    this.#logBytes = 0
    const { image, controlState } = source
    try {
      // Roll, so that the old segment ends near this snapshot and can later be deleted whole.
      this.#log.roll()
      this.#events.onWritten(await this.#snapshots.write(image, controlState))
      await this.#enforceRetention()
    } catch (error) {
      if (!isFullDisk(error)) throw error
      const message = 'Cannot write a metadata snapshot: the disk is full; trying again later'
      this.#deps.telemetry.log('warn', 'quorum.snapshot.delayed', message)
      return
    }
    this.#dueAtBytes = this.#threshold()
  }

  /**
   * Removes the oldest snapshot and the log below the next one, until the rest fits or one snapshot
   * is left. As in Apache Kafka, the log start moves first, so a snapshot at or before it always
   * exists.
   */
  async #enforceRetention(): Promise<void> {
    const ids = this.#snapshots.list()
    while (ids.length > 1 && this.#retainedBytes(ids) > this.#options.retainedBytes) {
      const oldest = ids.shift() as SnapshotId
      const next = ids[0] as SnapshotId
      if (next.offsetEnd > this.#log.logStart) {
        const logStart = await this.#log.deleteRecordsBefore(next.offsetEnd)
        if (logStart === next.offsetEnd) this.#events.onStartMoved(next)
      }
      await this.#snapshots.remove(oldest)
      if (isBootstrap(oldest)) continue
      const message = `Removed the metadata snapshot at ${oldest.offsetEnd} and the log before ${next.offsetEnd}`
      this.#deps.telemetry.log('info', 'quorum.snapshot.removed', message)
    }
  }

  #retainedBytes(ids: readonly SnapshotId[]): number {
    return ids.reduce((sum, id) => sum + this.#snapshots.sizeBytes(id), this.#log.sizeBytes)
  }
}
