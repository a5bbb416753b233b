/**
 * Keeps an archive up to date with its source (a cluster or an embedded log). It runs rounds of
 * copying, and starts again with a new writer after each failure.
 */
import { AssertionError, describeBug, present, retryDelayMs } from '#foundation/base'
import { ObjectStoreError, within } from '#foundation/io'
import type { ObjectStore } from '#foundation/io'
import { Check } from '../checking/check.ts'
import { ArchiveError, Divergence, isDamage } from '../errors.ts'
import type { Deps } from '../folder.ts'
import { clauseOf } from '../format/lines.ts'
import { holesOf } from '../point.ts'
import type { Gap, Point } from '../point.ts'
import type { Source } from '../source.ts'
import type { ArchiveWriter } from '../writing/writer.ts'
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
const HOLES_NAMED_MAX = 3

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
  #retentionMs: number
  /** The retention with which the last writer was opened. */
  #writerRetentionMs: number
  /** Of the last writer that was opened. */
  #check: Check | null = null
  /** The last failure says that the archive is gone, or cannot be opened for damage. */
  #isArchiveLost = false
  #wake: (() => void) | null = null
  /** A caller waits, or there is damage to repair, so the next round begins at once. */
  #isUrgent = false
  #isCleaning = false
  #line: Line | null = null
  #point: Point | null = null
  /** When the source was last known to equal the point, by the monotonic clock. */
  #currentMs: number
  #gaps: readonly Gap[] = []
  #holes: readonly Gap[] = []
  /** The holes of the newest exact point, as sentences. */
  #lacks: readonly string[] = []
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
    this.#retentionMs = this.#writerRetentionMs = options.retentionMs
    this.#lines = new LineFinder(deps, this.#connections.store, this.#connections.source.ancestry)
    this.#currentMs = deps.clock.monotonicMs()
  }

  get status(): ArchiverStatus {
    const damage = this.#check?.damageOf(this.#point) ?? null
    const doubt = this.#check?.doubt ?? null
    const isBroken = damage !== null || this.#isArchiveLost
    const troubles = [...this.#troubles, ...this.#lacks]
    if (damage !== null && !this.#isArchiveLost) troubles.unshift(damage)
    else if (doubt !== null && !isBroken) troubles.unshift(`Cannot check the archive: ${doubt}`)
    return {
      line: this.#line,
      point: isBroken ? null : this.#point,
      condition: isBroken ? 'broken' : doubt === null ? 'whole' : 'unconfirmed',
      checkedAtMs: this.#check?.checkedAtMs ?? null,
      ageMs: Math.max(0, Math.round(this.#deps.clock.monotonicMs() - this.#currentMs)),
      troubles,
      gaps: this.#gaps,
      holes: this.#holes,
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
   * fails, if doubts last for several rounds, if the source cannot read some records, and when the archiver stops.
   */
  archiveNow(): Promise<Point> {
    if (this.#state === 'stopped') return Promise.reject(stopped())
    return new Promise((resolve, reject) => {
      this.#waiters.add({ doubtfulRounds: 0, resolve, reject })
      this.#hurry()
    })
  }

  /** No cleaning begins with the old retention any more. The next round opens a writer with the new one. */
  setRetention(retentionMs: number): void {
    this.#retentionMs = retentionMs
  }

  /** Resolves when {@link status} rests on a listing of the last few seconds. Never rejects. */
  async look(): Promise<void> {
    await this.#check?.lookNow()
  }

  /** Tries a last point for `finalPointMs`. Afterwards no call to the store or the source begins. */
  async stop({ finalPointMs = 0 }: { finalPointMs?: number } = {}): Promise<void> {
    if (this.#state === 'running' && finalPointMs > 0) {
      await within(this.#deps.clock, finalPointMs, this.archiveNow())
    }
    if (this.#check?.isWriting === true) await this.#check.finish()
    await this.#halt(stopped())
  }

  async #halt(reason: Error): Promise<void> {
    this.#state = 'stopped'
    this.#connections.close()
    this.#check?.close()
    this.#wake?.()
    this.#reject([...this.#waiters], reason)
    await this.#mirror?.writer.close()
  }

  async #run(): Promise<void> {
    const { clock } = this.#deps
    while (this.#state === 'running') {
      const waiters = [...this.#waiters]
      this.#isUrgent = false
      const nextMs = await this.#step(waiters).catch((error: unknown) => this.#fail(error, waiters))
      await this.#rest(nextMs - clock.monotonicMs())
    }
  }

  /** Returns when the next round is due, by the monotonic clock. */
  async #step(waiters: readonly Waiter[]): Promise<number> {
    const { clock } = this.#deps
    const { intervalMs } = this.#options
    if (this.#isWriterOutdated) await this.#dropWriter()
    const mirror = this.#mirror ?? (await this.#open())
    const check = present(this.#check, 'an open writer has a check')
    if (check.isArchiveLost) await this.#findArchiveAgain(mirror.writer, check)
    await mirror.leave(check.badPacks)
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
    check.noteRound()
    this.#conclude(result, waiters)

    const upkeepEndMs = endedMs + Math.max(intervalMs, endedMs - beganMs) / 4
    const upkeepBytes = Math.max(UPKEEP_BYTES_MIN, result.fetchedBytes)
    const mustPause = (): boolean => this.#isUrgent || clock.monotonicMs() >= upkeepEndMs
    await mirror.keepUp((bytes) => bytes >= upkeepBytes || mustPause())
    if (mirror.sweep.isDue) await mirror.sweepOn(mustPause)
    if (result.unfinished > 0) return endedMs
    if (result.doubts.length > 0) return endedMs + this.#retryDelayMs()
    return beganMs + periodMs(intervalMs, endedMs - beganMs)
  }

  get #isWriterOutdated(): boolean {
    return this.#writerRetentionMs !== this.#retentionMs
  }

  /** Drops all that no point has. A cleaning that is under way ends too. */
  async #dropWriter(): Promise<void> {
    const mirror = this.#mirror
    this.#mirror = null
    await mirror?.writer.abandon()
  }

  async #open(): Promise<Mirror> {
    const { clock } = this.#deps
    const options = this.#options
    const { id, kind, key, intervalMs } = options
    const retentionMs = (this.#writerRetentionMs = this.#retentionMs)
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
      repairMs: options.repairMs ?? 0,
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
    await this.#beginCheck(writer)
    if (lastExact !== null && lastExact.id !== this.#point?.id) {
      this.#currentMs = clock.monotonicMs() - Math.max(0, clock.wallMs() - lastExact.timeMs)
    }
    this.#isArchiveLost = false
    this.#takePointsOf(writer)
    if (!options.isBegun()) await options.onBegun()
    return mirror
  }

  /** Until it resolves, the status speaks of the last writer's point, and by its check. */
  async #beginCheck(writer: ArchiveWriter): Promise<void> {
    const { checkIntervalMs, intervalMs } = this.#options
    const check = new Check(writer, {
      passMs: checkIntervalMs < 0 ? Infinity : checkIntervalMs,
      pointMs: intervalMs,
      badPacks: this.#check?.badPacks,
      onDamage: (message) => {
        this.#emit({ kind: 'damage', message })
        this.#hurry()
      },
      onLoss: () => this.#hurry(),
      onBug: (error) => void this.#report(asBug(error)),
    })
    await check.start()
    this.#check?.close()
    this.#check = check
    if (this.#state === 'running') return
    check.close()
    throw stopped()
  }

  /** Rejects unless the archive is back, or the writer can write its file anew. */
  async #findArchiveAgain(writer: ArchiveWriter, check: Check): Promise<void> {
    await writer.confirmArchive(Infinity)
    await check.lookAgain()
  }

  #takePointsOf({ last, lastExact }: ArchiveWriter): void {
    this.#point = lastExact
    this.#gaps = last?.gaps ?? []
    this.#holes = last === null ? [] : holesOf(last)
    this.#lacks = lacksOf(lastExact === null ? [] : holesOf(lastExact))
  }

  #onRoundEvent(mirror: Mirror, event: ArchiverEvent): void {
    if (event.kind === 'point') {
      this.#troubles = event.point.doubts
      this.#takePointsOf(mirror.writer)
      if (!this.#isCleaning && mirror.isProven && !this.#isWriterOutdated) void this.#clean(mirror)
    }
    this.#emit(event)
  }

  #conclude({ doubts, readingMs, unfinished }: RoundResult, waiters: readonly Waiter[]): void {
    this.#troubles = doubts
    this.#unfinished = unfinished
    if (doubts.length === 0) {
      // Damage that was found during the round is repaired by the next round.
      if (this.#check?.damageOf(this.#point) !== null) return
      this.#currentMs = readingMs
      this.#retryCount = 0
      if (this.#lacks.length > 0) {
        const message = `Cannot write a complete point. ${this.#lacks.join(' ')}`
        return this.#reject(waiters, new ArchiveError('NO_POINT', message))
      }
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
    this.#isArchiveLost = isLossOfArchive(error)
    this.#check?.lookSoon()
    const isSuperseded = error instanceof ArchiveError && error.code === 'SUPERSEDED'
    if (!isSuperseded && !(error instanceof Divergence)) this.#reject(waiters, error)
    await this.#mirror?.writer.abandon()
    this.#mirror = null
    return this.#deps.clock.monotonicMs() + this.#retryDelayMs()
  }

  /** The line's points are of another history, so they back up nothing of this one. */
  #leave(reason: Divergence): Divergence {
    if (this.#mirror !== null) this.#lines.leave(reason)
    this.#check?.close()
    this.#point = this.#check = null
    return reason
  }

  /** After a base: deletes what has passed the retention. */
  async #clean(mirror: Mirror): Promise<void> {
    const { writer } = mirror
    this.#isCleaning = true
    try {
      const { points, packs } = await writer.clean((floor) => mirror.noteFloor(floor))
      if (points + packs > 0) this.#emit({ kind: 'cleaned', points, packs })
    } catch (error) {
      if (writer === this.#mirror?.writer || error instanceof AssertionError) {
        await this.#report(error)
      }
    } finally {
      this.#isCleaning = false
    }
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

  #hurry(): void {
    this.#isUrgent = true
    this.#wake?.()
  }

  /** Ends early for {@link hurry}, and for a stop. */
  #rest(delayMs: number): Promise<void> {
    if (this.#isUrgent || this.#state !== 'running') return Promise.resolve()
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

function isLossOfArchive(error: Error): boolean {
  if (error instanceof ObjectStoreError) return error.code === 'NO_STORE'
  return isDamage(error) || (error instanceof ArchiveError && error.code === 'NO_ARCHIVE')
}

function lacksOf(holes: readonly Gap[]): string[] {
  const lacks = holes.slice(0, HOLES_NAMED_MAX).map(({ log, offset, offsetEnd }) => {
    return `The log ${log} is damaged, so the backup lacks its offsets ${offset} to ${offsetEnd - 1}.`
  })
  const otherCount = holes.length - lacks.length
  return otherCount > 0 ? [...lacks, `It lacks ${otherCount} more damaged ranges.`] : lacks
}

/** An archiver without its check would promise what nobody confirms, so it must stop. */
function asBug(cause: unknown): AssertionError {
  if (cause instanceof AssertionError) return cause
  return new AssertionError(`the check handles its errors, but not ${String(cause)}`, { cause })
}
