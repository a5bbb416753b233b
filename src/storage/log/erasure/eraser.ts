/**
 * Removes deleted records from the disk: from the first segment of each log, and from the commit
 * journals. It does that once a day, and on request.
 */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { DiskError, TimeSlice } from '#foundation/io'
import type { Clock, Telemetry } from '#foundation/io'
import type { Cleaner } from '../compaction/cleaner.ts'
import type { LogDir } from '../dirs/log-dir.ts'
import type { StoredLog } from '../dirs/stored-log.ts'
import { LogError, SILENTLY_SKIPPED_CODES } from '../errors.ts'
import { flushFully } from '../flush/log-flush.ts'
import { LOG_SUFFIX, parseSuffixedDirName } from '../names.ts'
import type { PartitionLog } from '../partition-log.ts'
import { Throttler } from '../tasks/throttler.ts'
import { busy, eraseBelow, removeDeletedFiles, rollPast } from './first-segment.ts'

/** The first pass is early, so that a process which is restarted every day has one too. */
const FIRST_PASS_MS = 10 * 60_000
const PASS_INTERVAL_MS = 24 * 3_600_000
const PASS_BYTES_PER_SECOND = 32 * 1024 * 1024

export interface Erasure extends TopicPartition {
  /** Null if this node has no replica. It may have had one. */
  readonly log: PartitionLog | null
  /** The records below this offset are deleted. */
  readonly start: number
  /** A compacted log is compacted up to this offset. */
  readonly end: number
}

interface EraserDeps {
  readonly clock: Clock
  readonly telemetry: Telemetry
  readonly dirs: readonly LogDir[]
  readonly logs: () => Iterable<StoredLog>
  readonly cleaner: Cleaner | null
}

type Task = () => Promise<unknown>

export class Eraser {
  /** Replaces the work of a pass. An embedded log must order it with its truncations. */
  ownPass: Task | null = null
  readonly #deps: EraserDeps
  readonly #throttler: Throttler
  #nextPassMs: number
  #isFirstPass = true
  /** What the last pass could not do. Each check tries it again. */
  #unfinished: Task[] = []
  #pass: Promise<unknown> | null = null
  #request: Promise<unknown> | null = null
  #isStopped = false

  constructor(deps: EraserDeps) {
    this.#deps = deps
    this.#throttler = new Throttler(deps.clock, () => PASS_BYTES_PER_SECOND)
    this.#nextPassMs = deps.clock.monotonicMs() + FIRST_PASS_MS
  }

  /** Begins a pass if one is due. Call it after each retention check. */
  check(): void {
    if (this.#pass !== null || this.#isStopped) return
    const nowMs = this.#deps.clock.monotonicMs()
    if (nowMs >= this.#nextPassMs) {
      this.#nextPassMs = nowMs + PASS_INTERVAL_MS
      this.#unfinished = this.#tasksOfPass()
      this.#isFirstPass = false
    }
    if (this.#unfinished.length === 0) return
    this.#pass = this.#run(this.#unfinished.splice(0)).finally(() => (this.#pass = null))
  }

  /**
   * Resolves when no file of the log dirs has the deleted records of these partitions. Rejects with
   * LogError; after BUSY and CLOSED, a later call may succeed.
   */
  async erase(erasures: readonly Erasure[]): Promise<void> {
    this.#checkRunning()
    if (this.#request !== null) throw new LogError('BUSY', 'Another erasure is running')
    await (this.#request = this.#erase(erasures).finally(() => (this.#request = null)))
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    this.#throttler.stop()
    await Promise.allSettled([this.#pass, this.#request].filter((it) => it !== null))
  }

  async #erase(erasures: readonly Erasure[]): Promise<void> {
    for (const { log, start, end } of erasures) {
      if (log === null) continue
      this.#checkRunning()
      await eraseBelow(log, start, async () => this.#checkRunning())
      if (log.config.cleanupCompact) await this.#compact(log, end)
      await log.whenUnpaused(removeDeletedFiles)
    }
    const names = new Set(erasures.map((it) => partitionName(it)))
    for (const dir of this.#deps.dirs) {
      dir.health.throwIfFailed()
      await dir.trash.removeNow((path) => {
        const deleted = parseSuffixedDirName(path.slice(dir.path.length + 1))
        return deleted !== null && names.has(partitionName(deleted))
      })
      await dir.health.withErrorHandling(async () => checkNoOtherCopies(dir, names))
      await dir.health.awaitOrTakeOffline(dir.syncLogDirEntries())
      await dir.journal?.erase()
    }
  }

  async #compact(log: PartitionLog, end: number): Promise<void> {
    const cleanEnd = (): number =>
      Math.max(log.state.compaction.firstDirtyOffset ?? 0, log.logStart)
    while (cleanEnd() < end) {
      const before = cleanEnd()
      if (log.highWatermark < end) throw busy(log.state, 'this replica is behind')
      rollPast(log, end)
      await log.whenUnpaused(flushFully)
      await this.#deps.cleaner?.compactNow(log)
      if (cleanEnd() > before) continue
      const causes = 'an open transaction, min.compaction.lag.ms or a disabled cleaner'
      throw busy(log.state, `${causes} stops its compaction at offset ${before}`)
    }
  }

  #tasksOfPass(): Task[] {
    if (this.ownPass !== null) return [this.ownPass]
    const { dirs, logs } = this.#deps
    // A startup removes the journal.
    const journals = this.#isFirstPass ? [] : dirs.flatMap(({ journal }) => journal ?? [])
    return [
      ...Array.from(logs(), (stored) => () => this.#eraseInBackground(stored)),
      ...journals.map((journal) => () => journal.erase()),
    ]
  }

  async #eraseInBackground({ openedLog: log }: StoredLog): Promise<void> {
    // The retention check has opened every log that can be opened.
    if (log?.isUsable !== true) return
    await eraseBelow(log, log.logStart, async (sizeBytes) => {
      await this.#throttler.acquire(sizeBytes)
      this.#checkRunning()
    })
    // Only an append rolls otherwise, and the cleaner never takes the active segment.
    const { cleanupCompact, maxCompactionLagMs } = log.config
    if (cleanupCompact && maxCompactionLagMs < Infinity) rollPast(log, log.logEnd)
  }

  async #run(tasks: readonly Task[]): Promise<void> {
    const { clock, telemetry } = this.#deps
    const timeSlice = new TimeSlice(clock, 'background')
    for (const task of tasks) {
      if (timeSlice.isSpent()) await timeSlice.yield()
      if (this.#isStopped) return
      try {
        await task()
      } catch (error) {
        if (!(error instanceof LogError)) throw error
        const { code, message } = error
        this.#unfinished.push(task)
        if (code === 'BUSY' || SILENTLY_SKIPPED_CODES.has(code)) continue
        telemetry.log('warn', 'log.erase.failed', `Deleted records stay on disk: ${message}`, {
          code,
        })
      }
    }
  }

  #checkRunning(): void {
    if (this.#isStopped) throw new LogError('CLOSED', 'Cannot erase: the logs are being closed')
  }
}

/** Throws LogError if the log dir has another directory of one of these partitions. */
function checkNoOtherCopies(dir: LogDir, partitions: ReadonlySet<string>): void {
  for (const { name: dirName } of dir.disk.list(dir.path)) {
    const suffixed = parseSuffixedDirName(dirName)
    const name = suffixed === null ? dirName : partitionName(suffixed)
    if (!partitions.has(name) || (suffixed === null && !dir.hasStray(dirName))) continue
    if (suffixed === null || suffixed.suffix === 'stray') {
      // A power cut right after the creation of a partition leaves an empty one.
      if (!hasRecords(dir, dirName)) continue
      const message = `Cannot erase ${name}: the directory ${dirName} may have a copy of its records. See 'highwater log strays'`
      throw new LogError('INVALID', message)
    }
    if (suffixed.suffix === 'future') throw busy({ name }, 'it is moving to another log dir')
    throw busy({ name }, `${dirName} is still being removed`)
  }
}

function hasRecords({ disk, path }: LogDir, dirName: string): boolean {
  const sizeOf = (name: string): number => disk.stat(`${path}/${dirName}/${name}`)?.sizeBytes ?? 0
  try {
    const entries = disk.list(`${path}/${dirName}`)
    return entries.some(({ name }) => name.includes(LOG_SUFFIX) && sizeOf(name) > 0)
  } catch (error) {
    // A stray that cannot be read must not take the log dir offline.
    if (error instanceof DiskError) return true
    throw error
  }
}
