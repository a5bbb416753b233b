/**
 * Tells the operator, or an embedded log's program, that the disk of a log dir hangs or is slow. It
 * checks once a second while the disk is in use, and only reports: it takes no action.
 *
 * It measures a wait by how many of these checks have seen it, and not by the clock. So a process
 * that was paused does not report the pause as a hanging disk.
 */
import { diskStateText, formatAgo } from '#foundation/base'
import type { DiskReading, DiskState } from '#foundation/base'
import { withoutJumps } from '#foundation/io'
import type { Clock, Telemetry, Timer } from '#foundation/io'
import type { WaitTracker } from './waits.ts'

const LOOK_MS = 1_000
/** The disk hangs if an operation waits for so many looks, and no flush ends meanwhile. */
const HANGING_LOOKS = 5
/** While other flushes end, the operation may just be a large one. */
const HANGING_ALONE_LOOKS = 30
const REPEAT_LOOKS = 60
const SLOW_FLUSH_MS = 100
const SLOW_LOOKS = 5
/** An event loop that has rested less between two looks delays the end of each flush itself. */
const RESTED_MS_MIN = 100
const BLOCKED_MS = 2_000

interface WatchedDir {
  readonly path: string
  readonly clock: Clock
  readonly telemetry: Telemetry
}

export class DiskWatch {
  readonly #dir: WatchedDir
  readonly #clock: Clock
  readonly #waits: WaitTracker
  readonly #expectsSlowDisk: boolean
  #state: DiskState = 'ok'
  #timer: Timer | null = null
  #last = { flushCount: 0, idleMs: 0, oldestSinceMs: NaN }
  /** How often the oldest operation was seen again: in all, and since a flush has ended. */
  #waitingLooks = 0
  #silentLooks = 0
  /** Rises with each look at slow flushes, up to {@link SLOW_LOOKS}, and falls with fast ones. */
  #slowness = 0

  constructor(dir: WatchedDir, waits: WaitTracker, expectsSlowDisk = false) {
    this.#dir = dir
    this.#clock = withoutJumps(dir.clock)
    this.#waits = waits
    this.#expectsSlowDisk = expectsSlowDisk
    waits.onUse = () => this.#lookLater()
  }

  get reading(): DiskReading {
    const flushMs = this.#waits.recentFlushMs()
    return {
      state: this.#state,
      oldestWaitMs: Math.round(this.#waits.oldestWaitMs()),
      recentFlushMs: flushMs === null ? null : Math.round(flushMs),
    }
  }

  close(): void {
    this.#waits.onUse = null
    this.#timer?.cancel()
  }

  #lookLater(): void {
    this.#timer ??= this.#clock.after(LOOK_MS, () => this.#look())
  }

  #look(): void {
    const before = this.#state
    const blocked = this.#waits.takeBlocked()
    this.#count(blocked.sumMs)
    this.#state = this.#judge()
    this.#timer = null
    if (this.#slowness > 0 || this.#waits.oldestSinceMs !== undefined) this.#lookLater()
    if (blocked.longestMs >= BLOCKED_MS) this.#logBlocked(Math.round(blocked.longestMs))
    const isDueAgain = this.#state === 'hanging' && this.#waitingLooks % REPEAT_LOOKS === 0
    if (this.#state !== before || isDueAgain) this.#logState()
  }

  #count(blockedMs: number): void {
    const { flushCount, oldestSinceMs = NaN } = this.#waits
    const idleMs = this.#clock.idleMs?.() ?? 0
    const last = this.#last
    this.#last = { flushCount, idleMs, oldestSinceMs }
    const isWaiting = oldestSinceMs === last.oldestSinceMs
    const hasFlushed = flushCount !== last.flushCount
    this.#waitingLooks = isWaiting ? this.#waitingLooks + 1 : 0
    this.#silentLooks = isWaiting && !hasFlushed ? this.#silentLooks + 1 : 0

    const flushMs = this.#waits.recentFlushMs()
    const hasRested = idleMs === 0 || idleMs - last.idleMs + blockedMs >= RESTED_MS_MIN
    if (flushMs === null || flushMs < SLOW_FLUSH_MS)
      this.#slowness = Math.max(0, this.#slowness - 1)
    else if (hasFlushed && hasRested) this.#slowness = Math.min(SLOW_LOOKS, this.#slowness + 1)
  }

  #judge(): DiskState {
    const looksMax = this.#state === 'hanging' ? 1 : HANGING_ALONE_LOOKS
    if (this.#silentLooks >= HANGING_LOOKS || this.#waitingLooks >= looksMax) return 'hanging'
    return this.#slowness >= (this.#state === 'slow' ? 1 : SLOW_LOOKS) ? 'slow' : 'ok'
  }

  #logState(): void {
    const { state, oldestWaitMs, recentFlushMs } = this.reading
    const { path: dir, telemetry } = this.#dir
    const message = `The disk of ${dir} ${diskStateText({ state, oldestWaitMs, recentFlushMs })}`
    if (state === 'ok') telemetry.log('info', 'log.dir.recovered', `${message} again`, { dir })
    else if (state === 'hanging')
      telemetry.log('warn', 'log.dir.hanging', message, { dir, oldestWaitMs })
    else
      telemetry.log(this.#expectsSlowDisk ? 'info' : 'warn', 'log.dir.slow', message, {
        dir,
        oldestWaitMs,
        recentFlushMs,
      })
  }

  #logBlocked(blockedMs: number): void {
    const { path: dir, telemetry } = this.#dir
    const message = `A write to ${dir} has blocked the event loop for ${formatAgo(blockedMs)}`
    telemetry.log('warn', 'log.dir.blocked', message, { dir, blockedMs })
  }
}
