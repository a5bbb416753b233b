/** Keeps an archive close behind its source: runs rounds, and starts anew after each failure. */
import { AssertionError, describeBug, present, retryDelayMs } from '../../base/index.ts'
import { within } from '../../io/index.ts'
import type { ObjectStore } from '../../io/index.ts'
import { ArchiveError, Divergence } from '../errors.ts'
import type { Deps } from '../folder.ts'
import { clauseOf } from '../format/lines.ts'
import type { Gap, Point } from '../point.ts'
import type { Source } from '../source.ts'
import { Connections, stopped } from './connections.ts'
import type { ArchiverEvent, ArchiverOptions, ArchiverStatus, Line } from './contracts.ts'
import { LineFinder } from './line-finder.ts'
import { Mirror } from './mirror.ts'
import { runRound } from './round.ts'
import type { RoundResult } from './round.ts'
import { periodMs } from './rules.ts'

const FIRST_RETRY_MS = 250
const COPY_MS_MIN = 10_000
const AWAY_MS_MIN = 60_000
/** Rounds that write nothing look this often whether the archive is still there. */
const CONFIRM_MS = 60_000
/** Upkeep may fetch this much after a round, or as much as the round itself. */
const UPKEEP_BYTES_MIN = 16 * 1024 * 1024
/** {@link Archiver.archiveNow} gives up after so many rounds that end with doubts. */
const DOUBTFUL_ROUNDS_MAX = 8

interface Waiter {
  doubtfulRounds: number
  resolve(point: Point): void
  reject(error: Error): void
}

export class Archiver {
  readonly #deps: Deps
  readonly #connections: Connections
  readonly #options: ArchiverOptions
  readonly #lines: LineFinder
  readonly #waiters = new Set<Waiter>()
  #state: 'new' | 'running' | 'stopped' = 'new'
  #mirror: Mirror | null = null
  #wake: (() => void) | null = null
  #hasNewWaiter = false
  #isCleaning = false
  #line: Line | null = null
  #point: Point | null = null
  /** When the source was last known to equal the point, by the monotonic clock. */
  #currentMs: number
  #gaps: readonly Gap[] = []
  #troubles: readonly string[] = []
  #failures = 0
  /** Rounds in a row without an exact point. */
  #retryCount = 0
  #unfinished = 0

  /** It closes neither `store` nor `source`. */
  constructor(deps: Deps, store: ObjectStore, source: Source, options: ArchiverOptions) {
    this.#deps = deps
    this.#connections = new Connections(store, source)
    this.#options = options
    this.#lines = new LineFinder(deps, this.#connections.store, this.#connections.source.ancestry)
    this.#currentMs = deps.clock.monotonicMs()
  }

  get status(): ArchiverStatus {
    return {
      line: this.#line,
      point: this.#point,
      ageMs: Math.max(0, Math.round(this.#deps.clock.monotonicMs() - this.#currentMs)),
      troubles: this.#troubles,
      gaps: this.#gaps,
      uploadedBytes: this.#connections.uploadedBytes,
      requests: this.#connections.requests,
      failures: this.#failures,
    }
  }

  /** Never throws. It tries again after every failure but a failed assertion. */
  start(): void {
    if (this.#state !== 'new') return
    this.#state = 'running'
    void this.#run()
  }

  /**
   * An exact point that holds all that was committed before the call. Rejects if the round for it
   * fails, if doubts last for several rounds, and when the archiver stops.
   */
  archiveNow(): Promise<Point> {
    if (this.#state === 'stopped') return Promise.reject(stopped())
    return new Promise((resolve, reject) => {
      this.#waiters.add({ doubtfulRounds: 0, resolve, reject })
      this.#hasNewWaiter = true
      this.#wake?.()
    })
  }

  /** Tries a last point for `finalPointMs`. Afterwards no call to the store or the source begins. */
  async stop({ finalPointMs = 0 }: { finalPointMs?: number } = {}): Promise<void> {
    if (this.#state === 'running' && finalPointMs > 0) {
      await within(this.#deps.clock, finalPointMs, this.archiveNow())
    }
    await this.#halt(stopped())
  }

  async #halt(reason: Error): Promise<void> {
    this.#state = 'stopped'
    this.#connections.close()
    this.#wake?.()
    this.#reject([...this.#waiters], reason)
    await this.#mirror?.writer.close()
  }

  async #run(): Promise<void> {
    const { clock } = this.#deps
    while (this.#state === 'running') {
      const waiters = [...this.#waiters]
      this.#hasNewWaiter = false
      const nextMs = await this.#step(waiters).catch((error: unknown) => this.#fail(error, waiters))
      await this.#rest(nextMs - clock.monotonicMs())
    }
  }

  /** Returns when the next round is due, by the monotonic clock. */
  async #step(waiters: readonly Waiter[]): Promise<number> {
    const { clock } = this.#deps
    const { intervalMs } = this.#options
    const mirror = this.#mirror ?? (await this.#open())
    const beganMs = clock.monotonicMs()
    const tools = {
      clock,
      source: this.#connections.source,
      copyMsMax: Math.max(intervalMs, COPY_MS_MIN),
      onEvent: (event: ArchiverEvent) => this.#onRoundEvent(mirror, event),
    }
    const result = await runRound(tools, mirror, this.#unfinished)
    await mirror.writer.confirmArchive(waiters.length > 0 ? beganMs : beganMs - CONFIRM_MS)
    const endedMs = clock.monotonicMs()
    this.#conclude(result, waiters)

    const upkeepEndMs = endedMs + Math.max(intervalMs, endedMs - beganMs) / 4
    const upkeepBytes = Math.max(UPKEEP_BYTES_MIN, result.fetchedBytes)
    await mirror.keepUp(
      (bytes) => bytes >= upkeepBytes || this.#hasNewWaiter || clock.monotonicMs() >= upkeepEndMs,
    )
    if (result.unfinished > 0) return endedMs
    if (result.doubts.length > 0) return endedMs + this.#retryDelayMs()
    return beganMs + periodMs(intervalMs, endedMs - beganMs)
  }

  async #open(): Promise<Mirror> {
    const { clock } = this.#deps
    const options = this.#options
    const { id, kind, key, retentionMs, intervalMs } = options
    const { writer, others, parting } = await this.#lines.open({
      id,
      kind,
      key,
      retentionMs,
      mayBegin: !options.isBegun(),
      followsFailure: this.#retryCount > 0,
      onWarning: (message) => this.#emit({ kind: 'warning', message }),
    })
    const mirror = new Mirror(clock, this.#connections.source, writer, {
      retentionMs,
      awayMs: Math.max(AWAY_MS_MIN, 3 * intervalMs),
      onRenewal: (log) => this.#emit({ kind: 'renewal', log }),
    })
    this.#mirror = mirror
    if (this.#state === 'stopped') throw stopped()
    const { lastExact, identity } = writer
    if (parting !== null && identity.id !== this.#line?.identity.id) {
      const message = `${parting.message}. The backup begins the new archive ${identity.id}, because ${clauseOf(parting.kind)}. It leaves ${others.join(', ')} untouched`
      this.#emit({ kind: 'fork', id: identity.id, cause: parting.kind, message })
    }
    this.#line = { identity, others }
    if (lastExact !== null && lastExact.id !== this.#point?.id) {
      this.#currentMs = clock.monotonicMs() - Math.max(0, clock.wallMs() - lastExact.timeMs)
    }
    this.#point = lastExact
    this.#gaps = writer.last?.gaps ?? []
    if (!options.isBegun()) await options.onBegun()
    return mirror
  }

  #onRoundEvent(mirror: Mirror, event: ArchiverEvent): void {
    if (event.kind === 'point') {
      this.#gaps = event.point.gaps
      this.#troubles = event.point.doubts
      this.#point = mirror.writer.lastExact
      if (!this.#isCleaning) void this.#clean(mirror)
    }
    this.#emit(event)
  }

  #conclude({ doubts, readingMs, unfinished }: RoundResult, waiters: readonly Waiter[]): void {
    this.#troubles = doubts
    this.#unfinished = unfinished
    if (doubts.length === 0) {
      this.#currentMs = readingMs
      this.#retryCount = 0
      for (const waiter of waiters) {
        this.#waiters.delete(waiter)
        waiter.resolve(present(this.#point, 'a round without doubts leaves an exact point'))
      }
    } else if (unfinished === 0) {
      const tired = waiters.filter((waiter) => ++waiter.doubtfulRounds >= DOUBTFUL_ROUNDS_MAX)
      const message = `Cannot write an exact point. ${doubts.join(' ')}`
      this.#reject(tired, new ArchiveError('NO_POINT', message))
    }
  }

  /** Drops the writer and all that no point has. Returns when to try again. */
  async #fail(thrown: unknown, waiters: readonly Waiter[]): Promise<number> {
    const error = thrown instanceof Divergence ? this.#leave(thrown) : await this.#report(thrown)
    this.#unfinished = 0
    if (this.#state === 'running') this.#troubles = [error.message]
    const isSuperseded = error instanceof ArchiveError && error.code === 'SUPERSEDED'
    if (!isSuperseded && !(error instanceof Divergence)) this.#reject(waiters, error)
    await this.#mirror?.writer.abandon()
    this.#mirror = null
    return this.#deps.clock.monotonicMs() + this.#retryDelayMs()
  }

  /** The line's points are of another history, so they back up nothing of this one. */
  #leave(reason: Divergence): Divergence {
    if (this.#mirror !== null) this.#lines.leave(reason)
    this.#point = null
    return reason
  }

  /** After a base: looks for lost packs, and deletes what has passed the retention. */
  async #clean(mirror: Mirror): Promise<void> {
    const { writer } = mirror
    this.#isCleaning = true
    try {
      const [{ points, packs }] = await Promise.all([writer.clean(), this.#makeUpForLosses(mirror)])
      if (points + packs > 0) this.#emit({ kind: 'cleaned', points, packs })
    } catch (error) {
      if (writer === this.#mirror?.writer || error instanceof AssertionError) {
        await this.#report(error)
      }
    } finally {
      this.#isCleaning = false
    }
  }

  /** Without this, one lost pack would break every later point that shares its records. */
  async #makeUpForLosses(mirror: Mirror): Promise<void> {
    const lost = await mirror.writer.findLostPacks()
    const [first] = lost
    if (first === undefined) return
    mirror.noteLost(lost)
    const others = lost.size > 1 ? ` and ${lost.size - 1} more` : ''
    const message = `The store has lost the pack ${first}${others}, so some points cannot be restored. The backup copies those logs anew`
    this.#emit({ kind: 'warning', message })
  }

  async #report(thrown: unknown): Promise<Error> {
    const error = thrown instanceof Error ? thrown : new Error(String(thrown))
    if (this.#state === 'stopped') return error
    this.#failures++
    this.#emit({ kind: 'failure', error })
    if (error instanceof AssertionError) {
      this.#troubles = [`The archiver has stopped: ${describeBug(error)}`]
      await this.#halt(error)
    }
    return error
  }

  #retryDelayMs(): number {
    const delayMs = retryDelayMs(this.#retryCount++, this.#options.intervalMs, FIRST_RETRY_MS)
    return delayMs * (0.75 + this.#deps.entropy.random() / 4)
  }

  /** Ends early for a new caller of {@link archiveNow}, and for a stop. */
  #rest(delayMs: number): Promise<void> {
    if (this.#hasNewWaiter || this.#state !== 'running') return Promise.resolve()
    return new Promise((resolve) => {
      const wake = (): void => {
        this.#wake = null
        timer.cancel()
        resolve()
      }
      const timer = this.#deps.clock.after(Math.max(0, delayMs), wake)
      this.#wake = wake
    })
  }

  #reject(waiters: readonly Waiter[], error: Error): void {
    for (const waiter of waiters) {
      this.#waiters.delete(waiter)
      waiter.reject(error)
    }
  }

  #emit(event: ArchiverEvent): void {
    if (this.#state !== 'stopped') this.#options.onEvent(event)
  }
}
