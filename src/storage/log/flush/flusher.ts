/**
 * The background flusher of one log dir, which keeps recovery short however large the logs are. It
 * runs "full flushes" (log-flush.ts), which fsync a log's records, indexes, leader epochs and
 * producer snapshots, and advance its recovery point. A log gets a full flush when:
 *
 * - it has many bytes above its recovery point,
 * - the log dir has many such bytes, and this log has the most,
 * - it is "aged": by the next tick it would be dirty for over five seconds, or its `flush.ms`, or
 * - the flush is "requested": the log has a new leader epoch, or `scheduleFullFlush` was called.
 *
 * A full flush takes several fsyncs, so each tick starts only a few for aged logs and a few for
 * requested flushes. A log that is far back in that queue gets a cheaper records-only flush
 * meanwhile, which advances its `durableEnd` (the offset below which records are fsynced). So does a
 * log whose `flush.ms` is shorter than a tick, by a timer of its own.
 */
import { msUntilNextMultiple } from '#foundation/base'
import type { Clock, Timer } from '#foundation/io'
import { LogError } from '../errors.ts'
import type { LogState } from '../log-state.ts'
import {
  FLUSH_REQUESTED_DIRTY_SINCE_MS,
  BYTES_SINCE_FULL_FLUSH_MAX,
  FLUSHER_TICK_MS,
} from './backlog.ts'
import { flushFully, whenDurable } from './log-flush.ts'

/**
 * When all logs together have this many bytes above their recovery points, the log with the most
 * gets a full flush.
 */
const DIR_RECOVERY_BYTES_MAX = 256 * 1024 * 1024
const DIRTY_AGE_MS_MAX = 5000
/**
 * How many full flushes one tick starts for aged logs, and how many more for requested flushes. Ten
 * thousand logs with one write each must not monopolize the disk.
 */
const FULL_FLUSHES_PER_TICK = 4
/** How many full flushes run at the same time. */
const CONCURRENT_FULL_FLUSHES = 2
/**
 * This many logs at the front of the queue get their full flush within the next second. A
 * records-only flush before that would only fsync them twice.
 */
const FULL_FLUSHES_PER_SECOND = 4 * FULL_FLUSHES_PER_TICK
/**
 * Limits the total weight of the background records-only flushes in flight, because a producer's
 * flush may have to wait behind them. One that joins a group commit of the journal (the log dir's
 * shared write-ahead file) weighs 1, so that about one journal write is in flight. One that fsyncs
 * the log's own segment weighs 8, so at most three run, and one of the device's four concurrent
 * fsyncs stays available to other callers.
 */
const RECORDS_FLUSH_WEIGHT_MAX = 24
const SEGMENT_FSYNC_WEIGHT = 8

export class Flusher {
  readonly #clock: Clock
  /**
   * The logs that need a full flush, in the order in which they get it. The value is a lower bound
   * on the monotonic time at which the log's oldest unflushed record was appended.
   */
  readonly #dirtyLogs = new Map<LogState, number>()
  readonly #fullFlushQueue = new Set<LogState>()
  readonly #flushing = new Set<LogState>()
  readonly #recordsFlushQueue = new Set<LogState>()
  readonly #recordsFlushTimers = new Map<LogState, Timer>()
  #recordsFlushWeight = 0
  #workerCount = 0
  #timer: Timer | null = null
  #isClosed = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Tracks a log until it is fully flushed. Starts that flush at once if recovery would have much
   * to verify.
   */
  track(log: LogState): void {
    if (this.#isClosed) return
    if (!this.#dirtyLogs.has(log)) this.#dirtyLogs.set(log, this.#clock.monotonicMs())
    this.#timer ??= this.#clock.after(FLUSHER_TICK_MS, () => this.#tick())
    if (log.config.flushMs < FLUSHER_TICK_MS) this.#flushRecordsWhenDue(log)
    if (log.flushState.bytesSinceFullFlush >= BYTES_SINCE_FULL_FLUSH_MAX)
      this.#enqueueFullFlush(log)
  }

  /** Starts no further work. */
  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#timer = null
    this.#dirtyLogs.clear()
    this.#fullFlushQueue.clear()
    this.#recordsFlushQueue.clear()
    for (const timer of this.#recordsFlushTimers.values()) timer.cancel()
    this.#recordsFlushTimers.clear()
  }

  /** A timer that runs already is for an older record, and its flush covers the newer ones. */
  #flushRecordsWhenDue(log: LogState): void {
    if (this.#recordsFlushTimers.has(log)) return
    const timer = this.#clock.after(log.config.flushMs, () => {
      this.#recordsFlushTimers.delete(log)
      if (log.offsets.durableEnd >= log.offsets.logEnd) return
      this.#recordsFlushQueue.add(log)
      this.#startRecordsFlushes()
    })
    this.#recordsFlushTimers.set(log, timer)
  }

  #tick(): void {
    this.#timer = null
    const nowMs = this.#clock.monotonicMs()
    const untilNextTickMs = msUntilNextMultiple(nowMs, FLUSHER_TICK_MS)
    const nextTickMs = nowMs + untilNextTickMs
    let sumBytes = 0
    const queueLengths = { aged: 0, requested: 0 }
    let largest: LogState | null = null
    for (const [log, unflushedSinceMs] of this.#dirtyLogs) {
      if (log.phase !== 'open' || log.flushState.dirtySinceMs === null) {
        this.#dirtyLogs.delete(log)
        continue
      }
      sumBytes += log.flushState.bytesSinceFullFlush
      if (log.flushState.bytesSinceFullFlush > (largest?.flushState.bytesSinceFullFlush ?? 0))
        largest = log
      const { flushMs } = log.config
      const isRequested =
        log.flushState.dirtySinceMs === FLUSH_REQUESTED_DIRTY_SINCE_MS || hasNewEpoch(log)
      const isAged = nextTickMs - log.flushState.dirtySinceMs > Math.min(flushMs, DIRTY_AGE_MS_MAX)
      if (!isRequested && !isAged) continue
      const queuePosition = isRequested ? queueLengths.requested++ : queueLengths.aged++
      const flushRecordsAfterMs =
        queuePosition < FULL_FLUSHES_PER_SECOND ? flushMs : Math.min(flushMs, DIRTY_AGE_MS_MAX)
      if (queuePosition < FULL_FLUSHES_PER_TICK) this.#enqueueFullFlush(log)
      else if (
        log.offsets.durableEnd < log.offsets.logEnd &&
        nextTickMs - unflushedSinceMs > flushRecordsAfterMs
      ) {
        this.#recordsFlushQueue.add(log)
      }
    }
    this.#startRecordsFlushes()
    if (sumBytes >= DIR_RECOVERY_BYTES_MAX && largest !== null) this.#enqueueFullFlush(largest)
    if (this.#dirtyLogs.size > 0)
      this.#timer = this.#clock.after(untilNextTickMs, () => this.#tick())
  }

  #startRecordsFlushes(): void {
    for (const log of this.#recordsFlushQueue) {
      const weight = log.env.journal?.wouldAcceptCommit(log) === true ? 1 : SEGMENT_FSYNC_WEIGHT
      if (this.#recordsFlushWeight + weight > RECORDS_FLUSH_WEIGHT_MAX) return
      this.#recordsFlushQueue.delete(log)
      if (log.phase === 'open' && this.#dirtyLogs.has(log)) void this.#flushRecords(log, weight)
    }
  }

  async #flushRecords(log: LogState, weight: number): Promise<void> {
    this.#dirtyLogs.set(log, this.#clock.monotonicMs())
    this.#recordsFlushWeight += weight
    try {
      await whenDurable(log, log.offsets.logEnd)
    } catch (error) {
      // The log was truncated or closed, its log dir has failed, or the disk is full. If the log
      // still needs a flush, a later tick tries again.
      if (!(error instanceof LogError)) throw error
    }
    this.#recordsFlushWeight -= weight
    this.#startRecordsFlushes()
  }

  #enqueueFullFlush(log: LogState): void {
    this.#fullFlushQueue.add(log)
    if (this.#workerCount >= CONCURRENT_FULL_FLUSHES) return
    this.#workerCount += 1
    void this.#runFlushWorker()
  }

  async #runFlushWorker(): Promise<void> {
    for (;;) {
      const log = this.#fullFlushQueue.values().next().value
      if (log === undefined) break
      this.#fullFlushQueue.delete(log)
      if (log.phase !== 'open' || this.#flushing.has(log)) continue
      this.#flushing.add(log)
      const startedMs = this.#clock.monotonicMs()
      try {
        await flushFully(log)
      } catch (error) {
        if (!(error instanceof LogError)) throw error
        // A failed log dir has logged its error already. After ENOSPC the log still needs its
        // flush, so restart its dirty time, and a later tick retries.
        log.flushState.dirtySinceMs = this.#clock.monotonicMs()
      }
      this.#flushing.delete(log)
      // A log that got appends meanwhile goes to the back of the queue, or busy logs would starve
      // the others.
      if (this.#dirtyLogs.delete(log) && log.flushState.dirtySinceMs !== null)
        this.#dirtyLogs.set(log, startedMs)
    }
    this.#workerCount -= 1
  }
}

/**
 * A log with a new leader epoch gets its full flush early. After a power loss, some file systems
 * (ext4 with data=writeback) show the old content of a newly allocated block, which may be
 * truncated batches. Once the epoch's first records are below the recovery point, recovery knows
 * that no older epoch can follow them.
 */
function hasNewEpoch({ epochFile, epochs }: LogState): boolean {
  return epochFile.isStale && epochs.entries.length > 1
}
