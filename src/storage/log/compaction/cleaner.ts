/**
 * The log cleaner (Kafka's LogCleaner, `log.cleaner.*`): compacts the logs of a node in the
 * background, highest dirty ratio first. A round is one compaction of one log. A pass scans all
 * logs and runs rounds on the dirty ones, until a scan leads to no successful round.
 */
import { AssertionError, partitionName } from '#foundation/base'
import { TimeSlice } from '#foundation/io'
import type { Clock, Telemetry, Timer } from '#foundation/io'
import { RecordsError } from '#kafka/records'
import type { StoredLog } from '../dirs/stored-log.ts'
import { ignoreLogError, LogError, SILENTLY_SKIPPED_CODES } from '../errors.ts'
import { segmentAt } from '../log-state.ts'
import { runCompaction } from '../maintenance.ts'
import type { CleanerSettings } from '../manager-options.ts'
import type { PartitionLog } from '../partition-log.ts'
import type { RetentionClock } from '../retention-clock.ts'
import { Throttler } from '../tasks/throttler.ts'
import type { CompactionContext, CompactionPlan } from './plan.ts'
import type { CompactionRoundResult } from './round.ts'

const BACKOFF_MS_MIN = 10
/** An uncleanable log is tried again after this many times `log.cleaner.backoff.ms`. */
const UNCLEANABLE_RETRY_BACKOFFS = 20
const CHUNK_BYTES_MIN = 4096

export interface CleanerOptions {
  /** Returns the current settings, which may change while the node runs. */
  readonly settings: () => CleanerSettings
  /** True if all replicas of the partition are in sync. */
  readonly isFullyReplicated: (topic: string, partition: number) => boolean
}

export interface CleanerDeps extends CleanerOptions {
  readonly clock: Clock
  readonly telemetry: Telemetry
  readonly logs: () => Iterable<StoredLog>
  readonly retentionClock: RetentionClock
}

export interface CleanerStats {
  /** Totals since the process started. */
  rounds: number
  bytesBefore: number
  bytesAfter: number
  lastRound: (CompactionRoundResult & { readonly tookMs: number }) | null
  /** When the cleaner last scanned all logs (monotonic), and the maxima that the scan found. */
  lastScan: {
    readonly atMs: number
    readonly dirtyRatio: number
    readonly compactionDelayMs: number
  }
}

export type CreateCleaner = (deps: Omit<CleanerDeps, keyof CleanerOptions>) => Cleaner

/**
 * Makes the option `cleaner` of a LogManager. The manager does not import the cleaner itself, so that
 * the bundle of the embedded log, which never compacts, leaves it out.
 */
export function cleanerWith(options: CleanerOptions): CreateCleaner {
  return (deps) => new Cleaner({ ...deps, ...options })
}

export class Cleaner {
  readonly stats: CleanerStats
  readonly #deps: CleanerDeps
  /** One throttler for each running worker. */
  readonly #throttlers = new Set<Throttler>()
  #scheduledScan: { readonly timer: Timer; readonly backoffMs: number } | null = null
  #runningPass: Promise<void> = Promise.resolve()
  #isStopped = false

  constructor(deps: CleanerDeps) {
    this.#deps = deps
    const lastScan = { atMs: deps.clock.monotonicMs(), dirtyRatio: 0, compactionDelayMs: 0 }
    this.stats = { rounds: 0, bytesBefore: 0, bytesAfter: 0, lastRound: null, lastScan }
  }

  /** Schedules the next scan for dirty logs, after `log.cleaner.backoff.ms`. */
  start(): void {
    if (this.#isStopped) return
    const backoffMs = this.#backoffMs
    const timer = this.#deps.clock.after(backoffMs, () => {
      this.#scheduledScan = null
      this.#runningPass = this.#cleanAll().then(() => this.start())
    })
    this.#scheduledScan = { timer, backoffMs }
  }

  /** Call this when the settings may have changed, so that a new backoff applies at once. */
  reconfigure(): void {
    if (this.#scheduledScan === null || this.#scheduledScan.backoffMs === this.#backoffMs) return
    this.#scheduledScan.timer.cancel()
    this.start()
  }

  /** Cancels the running rounds. Resolves when they have removed their unfinished files. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#scheduledScan?.timer.cancel()
    for (const throttler of this.#throttlers) throttler.stop()
    await this.#runningPass
  }

  /** Runs a round, however clean the log is, if it can get further. Rejects with LogError. */
  async compactNow(log: PartitionLog): Promise<void> {
    const { clock, settings } = this.#deps
    const plan = await log.planCompaction(this.#compactionContextOf(log))
    const { threads } = settings()
    const cleanableEnd = segmentAt(log.state, plan.firstUncleanableOffset)?.baseOffset ?? 0
    const canAdvance = cleanableEnd > (log.state.compaction.firstDirtyOffset ?? 0)
    if (!canAdvance || threads === 0 || this.#isStopped) return
    const throttler = new Throttler(clock, () => settings().bytesPerSecond / this.#throttlers.size)
    this.#throttlers.add(throttler)
    try {
      await this.#clean(log, throttler, threads, { ...plan, needsCompaction: true })
    } catch (error) {
      throw error instanceof RecordsError ? new LogError('UNREADABLE', error.message, error) : error
    } finally {
      this.#throttlers.delete(throttler)
    }
  }

  get #backoffMs(): number {
    return Math.max(BACKOFF_MS_MIN, this.#deps.settings().backoffMs)
  }

  async #cleanAll(): Promise<void> {
    for (let roundsBeforeScan = -1; roundsBeforeScan < this.stats.rounds;) {
      const { threads } = this.#deps.settings()
      if (threads === 0) return
      roundsBeforeScan = this.stats.rounds
      const logsToClean = await this.#findLogsToClean()
      const length = Math.min(threads, logsToClean.length)
      await Promise.all(Array.from({ length }, () => this.#runWorker(logsToClean, threads)))
    }
  }

  async #findLogsToClean(): Promise<PartitionLog[]> {
    const { clock } = this.#deps
    const scan = { atMs: clock.monotonicMs(), dirtyRatio: 0, compactionDelayMs: 0 }
    const logsToClean: { log: PartitionLog; dirtyRatio: number }[] = []
    const timeSlice = new TimeSlice(clock, 'background')
    for (const stored of this.#deps.logs()) {
      if (timeSlice.isSpent()) await timeSlice.yield()
      if (this.#isStopped) return []
      if (!stored.config.cleanupCompact) continue
      // The retention task (housekeeping.ts) reports a log that cannot be opened.
      const log = await stored.open().catch(ignoreLogError)
      if (log === undefined) continue
      const plan = await this.#planOrSkip(log)
      if (plan === null) continue
      scan.dirtyRatio = Math.max(scan.dirtyRatio, plan.dirtyRatio)
      scan.compactionDelayMs = Math.max(scan.compactionDelayMs, plan.compactionDelayMs)
      if (plan.needsCompaction) logsToClean.push({ log, dirtyRatio: plan.dirtyRatio })
    }
    this.stats.lastScan = scan
    return logsToClean.sort((a, b) => b.dirtyRatio - a.dirtyRatio).map(({ log }) => log)
  }

  /** Returns null if planning fails, or if the log is still backing off after a failure. */
  async #planOrSkip(log: PartitionLog): Promise<CompactionPlan | null> {
    const failedAtMs = log.state.compaction.failure?.atMs ?? -Infinity
    if (this.#deps.clock.monotonicMs() < failedAtMs + UNCLEANABLE_RETRY_BACKOFFS * this.#backoffMs)
      return null
    try {
      const plan = await log.planCompaction(this.#compactionContextOf(log))
      if (!plan.needsCompaction) log.state.compaction.failure = null
      return plan
    } catch (error) {
      this.#markUncleanable(log, error)
      return null
    }
  }

  /**
   * Compacts logs from the shared list until it is empty. The workers share the I/O quota and the
   * buffers equally.
   */
  async #runWorker(logsToClean: PartitionLog[], threads: number): Promise<void> {
    const { clock, settings } = this.#deps
    const throttler = new Throttler(clock, () => settings().bytesPerSecond / this.#throttlers.size)
    this.#throttlers.add(throttler)
    while (logsToClean.length > 0 && !this.#isStopped) {
      const log = logsToClean.shift() as PartitionLog
      await this.#clean(log, throttler, threads).catch((error: unknown) =>
        this.#markUncleanable(log, error),
      )
    }
    this.#throttlers.delete(throttler)
  }

  async #clean(
    log: PartitionLog,
    throttler: Throttler,
    threads: number,
    givenPlan?: CompactionPlan,
  ): Promise<void> {
    // The log or its configuration may have changed while it waited for a worker.
    const plan = log.config.cleanupCompact ? (givenPlan ?? (await this.#planOrSkip(log))) : null
    if (plan?.needsCompaction !== true) return
    const { clock, settings } = this.#deps
    const { dedupeBufferBytes, dedupeBufferLoadFactor, ioBufferBytes } = settings()
    const startedMs = clock.monotonicMs()
    const result = await runCompaction(log, {
      ...this.#compactionContextOf(log),
      firstUncleanableOffset: plan.firstUncleanableOffset,
      dedupeBufferBytes: dedupeBufferBytes / threads,
      dedupeBufferLoadFactor,
      chunkBytes: Math.max(CHUNK_BYTES_MIN, Math.floor(ioBufferBytes / threads / 2)),
      throttle: async (sizeBytes) => {
        if ((await throttler.acquire(sizeBytes)) && log.config.cleanupCompact) return
        throw new LogError(
          'CLOSED',
          'The node is shutting down, or the topic is no longer compacted',
        )
      },
    })
    this.#recordSuccess(log, result, clock.monotonicMs() - startedMs)
  }

  #compactionContextOf({ topic, partition, config }: PartitionLog): CompactionContext {
    const { retentionClock, isFullyReplicated } = this.#deps
    return {
      nowMs: retentionClock.nowMsForDeadline(config.deleteRetentionMs),
      wallTime: retentionClock.now(),
      isFullyReplicated: isFullyReplicated(topic, partition),
    }
  }

  #recordSuccess(log: PartitionLog, result: CompactionRoundResult, tookMs: number): void {
    const { stats } = this
    const { firstDirtyOffset, bytesBefore, bytesAfter } = result
    log.state.compaction.failure = null
    stats.rounds += 1
    stats.bytesBefore += bytesBefore
    stats.bytesAfter += bytesAfter
    stats.lastRound = { ...result, tookMs }
    const partition = partitionName(log)
    const message = `${partition}: compacted below offset ${firstDirtyOffset}, from ${bytesBefore} to ${bytesAfter} bytes in ${Math.round(tookMs)} ms`
    // The log event's field `cleanEnd` is the first dirty offset.
    const fields = { partition, cleanEnd: firstDirtyOffset, bytesBefore, bytesAfter }
    this.#deps.telemetry.log('info', 'log.compacted', message, fields)
  }

  /**
   * Marks the log as uncleanable, whatever the error (even a failed allocation), so that the
   * cleaner continues with the other logs. Only an AssertionError is rethrown.
   */
  #markUncleanable(log: PartitionLog, error: unknown): void {
    if (error instanceof AssertionError || !(error instanceof Error)) throw error
    if (error instanceof LogError && SILENTLY_SKIPPED_CODES.has(error.code)) return
    const { clock, telemetry } = this.#deps
    const isFirstFailure = !log.isUncleanable
    log.state.compaction.failure = { message: error.message, atMs: clock.monotonicMs() }
    if (!isFirstFailure) return
    const partition = partitionName(log)
    const message = `${partition} cannot be compacted, so its log keeps growing: ${error.message}`
    const code =
      error instanceof LogError || error instanceof RecordsError ? error.code : error.name
    telemetry.log('warn', 'log.uncleanable', message, { partition, code })
  }
}
