/**
 * The four offset checkpoint files of a log dir, in Apache Kafka's format: recovery points, log
 * start offsets, high watermarks, and the cleaner's first dirty offsets.
 *
 * They serve as commit points: a change that spans several files first writes its new offset here,
 * and crash recovery completes the change from that offset. Each file is replaced atomically, and
 * concurrent callers share one write.
 *
 * Startup calls `load`, and then `retainEntries` for each partition directory that exists or should
 * exist. Opening a log calls `track`. A write drops the entries of all other partitions.
 */
import { TimeSlice, writeDurably } from '#foundation/io'
import type { AsyncDisk, Clock, Telemetry, Timer } from '#foundation/io'
import type { LogOffsets } from '../log-offsets.ts'
import {
  CLEANER_CHECKPOINT_FILE,
  HIGH_WATERMARK_CHECKPOINT_FILE,
  LOG_START_CHECKPOINT_FILE,
  RECOVERY_POINT_CHECKPOINT_FILE,
} from '../names.ts'
import { CoalescingTask } from '../tasks/coalescing-task.ts'
import { decodeOffsetCheckpoint, encodeCheckpoint, isEmptyCheckpoint } from './checkpoint-text.ts'
import type { DirHealth } from './dir-health.ts'

const FILE_NAMES = {
  recoveryPoint: RECOVERY_POINT_CHECKPOINT_FILE,
  logStart: LOG_START_CHECKPOINT_FILE,
  highWatermark: HIGH_WATERMARK_CHECKPOINT_FILE,
  firstDirtyOffset: CLEANER_CHECKPOINT_FILE,
} as const
export type CheckpointKind = keyof typeof FILE_NAMES
const KINDS = Object.keys(FILE_NAMES) as CheckpointKind[]

/** Minimum time between two background writes of the recovery points. */
const RECOVERY_POINT_INTERVAL_MS = 1000
/**
 * With many logs the interval is longer: this much for each log, because a write takes about 2
 * microseconds for each entry.
 */
const RECOVERY_POINT_MS_PER_LOG = 0.25
/** The backoff between attempts to remove entries from the files while the disk is full. */
const REMOVAL_RETRY_MS = 5000

/** The offsets of an open log that the checkpoints record. */
export interface CheckpointedLog {
  readonly name: string
  readonly offsets: Pick<LogOffsets, 'recoveryPoint' | 'checkpointLogStart' | 'highWatermark'>
  readonly compaction: { readonly firstDirtyOffset: number | null }
}

export interface CheckpointsEnv {
  readonly path: string
  readonly disk: AsyncDisk
  readonly clock: Clock
  readonly telemetry: Telemetry
  readonly health: DirHealth
}

interface CheckpointFile {
  /** What the file held at startup, by partition name. Null: it was missing or malformed. */
  loaded: Map<string, number> | null
  /** What the last write made durable. Null while a write runs, and after a failed one. */
  written: ReadonlyMap<string, number> | null
  timer: Timer | null
  readonly task: CoalescingTask
}

export class Checkpoints {
  readonly #env: CheckpointsEnv
  readonly #highWatermarkIntervalMs: number
  readonly #files: Record<CheckpointKind, CheckpointFile>
  /** The open log of each partition that has a directory here; null until the log is opened. */
  readonly #logs = new Map<string, CheckpointedLog | null>()
  /** Removed partitions that may still have an entry in a file on disk. */
  readonly #removed = new Set<string>()
  /** The callbacks that wait for {@link retryRemoval}. The timer runs while there are any. */
  readonly #removalCallbacks: Array<() => void> = []
  #removalTimer: Timer | null = null
  #nextRecoveryPointWriteMs = -Infinity
  #usesCleanerCheckpoint = false
  #isStopped = false

  constructor(env: CheckpointsEnv, highWatermarkIntervalMs: number) {
    this.#env = env
    this.#highWatermarkIntervalMs = highWatermarkIntervalMs
    const file = (kind: CheckpointKind): CheckpointFile => {
      const task = new CoalescingTask(() => env.health.withErrorHandling(() => this.#write(kind)))
      return { loaded: null, written: null, timer: null, task }
    }
    this.#files = {
      recoveryPoint: file('recoveryPoint'),
      logStart: file('logStart'),
      highWatermark: file('highWatermark'),
      firstDirtyOffset: file('firstDirtyOffset'),
    }
  }

  /**
   * True if startup found the recovery point checkpoint. In that case, a partition without an entry
   * has never advanced its recovery point.
   */
  get hasRecoveryPointCheckpoint(): boolean {
    return this.#files.recoveryPoint.loaded !== null
  }

  /** Reads the files. A malformed one is ignored, as in Kafka. Throws DiskError. */
  load(): void {
    const { disk, telemetry } = this.#env
    for (const kind of KINDS) {
      const path = `${this.#env.path}/${FILE_NAMES[kind]}`
      if (!disk.exists(path)) continue
      this.#usesCleanerCheckpoint ||= kind === 'firstDirtyOffset'
      const text = disk.readFile(path).toString('utf8')
      if (isEmptyCheckpoint(text)) continue
      const loaded = decodeOffsetCheckpoint(text)
      this.#files[kind].loaded = loaded
      if (loaded !== null) continue
      const message = `Cannot read ${path}: it is not a valid checkpoint file, and is ignored`
      telemetry.log('warn', 'log.checkpoint.unreadable', message)
    }
  }

  /**
   * The offset that the next write records for a partition; null when it gets no entry. Until
   * {@link track} that is the offset which the file held at startup. After it, it is the current
   * offset of the open log.
   */
  offsetOf(name: string, kind: CheckpointKind): number | null {
    const log = this.#logs.get(name) ?? null
    if (log === null) return this.#files[kind].loaded?.get(name) ?? null
    if (kind === 'firstDirtyOffset') return log.compaction.firstDirtyOffset
    return kind === 'logStart' ? log.offsets.checkpointLogStart : log.offsets[kind]
  }

  /** The partitions that had an entry at startup, except those removed since. */
  loadedPartitionNames(): Set<string> {
    return new Set(KINDS.flatMap((kind) => [...(this.#files[kind].loaded?.keys() ?? [])]))
  }

  /**
   * The highest of a partition's recovery point, high watermark and log start offset; 0 if it has
   * no entries.
   */
  highestOffsetOf(name: string): number {
    const kinds = ['recoveryPoint', 'highWatermark', 'logStart'] as const
    return Math.max(...kinds.map((kind) => this.offsetOf(name, kind) ?? 0))
  }

  /** True if a file may have an offset above 0 for the partition, as after a failed {@link remove}. */
  mayShowRecordsOf(name: string): boolean {
    return this.highestOffsetOf(name) > 0 || this.#removed.has(name)
  }

  /** Keeps the entries of a partition unchanged until its log is opened. */
  retainEntries(name: string): void {
    this.#logs.set(name, null)
  }

  /**
   * Sets the recovery point of an unopened log to 0, unless it already has one.
   */
  ensureRecoveryPoint(name: string): void {
    const recoveryPoints = (this.#files.recoveryPoint.loaded ??= new Map())
    if (!recoveryPoints.has(name)) recoveryPoints.set(name, 0)
  }

  /** Takes the partition's offsets from its open log from now on. Returns an undo function. */
  track(log: CheckpointedLog): () => void {
    const previous = this.#logs.get(log.name) ?? null
    this.#logs.set(log.name, log)
    return () => void this.#logs.set(log.name, previous)
  }

  /**
   * Durably adds the entries of a log that is about to move to this log dir. Rejects with LogError.
   */
  async add(log: CheckpointedLog): Promise<void> {
    this.track(log)
    this.#usesCleanerCheckpoint ||= log.compaction.firstDirtyOffset !== null
    const writes = this.#usedKinds.map((kind) => this.writeIfChanged(log.name, kind))
    await Promise.allSettled(writes)
    await Promise.all(writes)
  }

  /**
   * Removes a partition's entries, durably, so that a new log with this name inherits nothing.
   * Writes nothing if it has none. Rejects with LogError; the next call then tries again.
   */
  async remove(name: string): Promise<void> {
    if (this.#logs.delete(name)) this.#removed.add(name)
    for (const kind of KINDS) if (this.#files[kind].loaded?.delete(name)) this.#removed.add(name)
    if (!this.#removed.has(name)) return
    await Promise.all(this.#usedKinds.map((kind) => this.write(kind)))
    this.#removed.delete(name)
  }

  /**
   * After a {@link remove} has failed, writes the files again with a backoff until that succeeds.
   * Never calls `onRemoved` if the log dir fails or stops first.
   */
  retryRemoval(onRemoved: () => void): void {
    if (this.#isStopped || this.#removalCallbacks.push(onRemoved) > 1) return
    this.#removalTimer = this.#env.clock.after(REMOVAL_RETRY_MS, () => {
      const callbacks = this.#removalCallbacks.splice(0)
      Promise.all(this.#usedKinds.map((kind) => this.write(kind))).then(
        () => {
          if (!this.#isStopped) for (const callback of callbacks) callback()
        },
        (error: unknown) => {
          if (this.#env.health.handleError(error).code === 'FAILED') return
          for (const callback of callbacks) this.retryRemoval(callback)
        },
      )
    })
  }

  /** Resolves when the current offsets survive a power cut. Rejects with LogError. */
  write(kind: CheckpointKind): Promise<void> {
    this.#usesCleanerCheckpoint ||= kind === 'firstDirtyOffset'
    return this.#files[kind].task.request()
  }

  /** Like {@link write}, but does nothing if the partition's offset is known to be durable. */
  writeIfChanged(name: string, kind: CheckpointKind): Promise<void> {
    const { written } = this.#files[kind]
    const isSaved = written !== null && (written.get(name) ?? null) === this.offsetOf(name, kind)
    return isSaved ? Promise.resolve() : this.write(kind)
  }

  async writeAll(): Promise<void> {
    for (const kind of this.#usedKinds) await this.write(kind)
  }

  /** Schedules a background write, unless one is scheduled already. */
  scheduleWrite(kind: 'recoveryPoint' | 'highWatermark'): void {
    const file = this.#files[kind]
    if (file.timer !== null || this.#isStopped) return
    const { clock, health, telemetry } = this.#env
    let delayMs = this.#highWatermarkIntervalMs
    if (kind === 'recoveryPoint') {
      const nowMs = clock.monotonicMs()
      delayMs = Math.max(0, this.#nextRecoveryPointWriteMs - nowMs)
      const scaledIntervalMs = Math.ceil(this.#logs.size * RECOVERY_POINT_MS_PER_LOG)
      this.#nextRecoveryPointWriteMs =
        nowMs + delayMs + Math.max(RECOVERY_POINT_INTERVAL_MS, scaledIntervalMs)
    }
    file.timer = clock.after(delayMs, () => {
      file.timer = null
      this.write(kind).catch((error: unknown) => {
        const { code, message } = health.handleError(error)
        if (code !== 'FAILED') telemetry.log('warn', 'log.checkpoint.failed', message, { code })
      })
    })
  }

  /** Cancels the scheduled background writes, and waits for the running ones. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#removalTimer?.cancel()
    const files = Object.values(this.#files)
    for (const { timer } of files) timer?.cancel()
    for (const { task } of files) await task.idle()
  }

  /** A log dir gets a cleaner checkpoint only when one of its logs needs it. */
  get #usedKinds(): CheckpointKind[] {
    return KINDS.filter((kind) => kind !== 'firstDirtyOffset' || this.#usesCleanerCheckpoint)
  }

  /**
   * Rewrites one file. An offset that changes after its entry was collected is left to the next
   * write.
   */
  async #write(kind: CheckpointKind): Promise<void> {
    const { disk, path, health, clock } = this.#env
    health.throwIfFailed()
    const file = this.#files[kind]
    file.written = null
    const offsets = new Map<string, number>()
    const lines: string[] = []
    const names = [...this.#logs.keys()]
    const timeSlice = new TimeSlice(clock, 'background')
    for (const name of names) {
      if (timeSlice.isSpent()) {
        await timeSlice.yield()
        health.throwIfFailed()
      }
      const offset = this.offsetOf(name, kind)
      if (offset === null) continue
      const dash = name.lastIndexOf('-')
      lines.push(`${name.slice(0, dash)} ${name.slice(dash + 1)} ${offset}`)
      offsets.set(name, offset)
    }
    await writeDurably(disk, path, FILE_NAMES[kind], encodeCheckpoint(lines))
    file.written = offsets
  }
}
