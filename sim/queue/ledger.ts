/** The shadow of the queue profile: every job, what its handlers have seen, and what must hold. */
import type { Prng } from '#foundation/base'
import type { Job, JobCounts, JobStatus, StoredDeadLetter } from '#libraries/queue'
import { Violation } from '../violation.ts'
import { Cancellations } from './cancellations.ts'
import { DueTimes } from './due-times.ts'
import { Emptyings } from './emptyings.ts'
import { hasFaults } from './profile.ts'
import type { JobKind } from './profile.ts'
import type { Scene } from './scene.ts'

/** As the guide promises. */
const INTERRUPTIONS_MAX = 5
/** Wall clocks count whole milliseconds. */
const ROUNDING_MS = 1
/** These take a slot for seconds, so a run has only a few. */
const LONG_KINDS: readonly JobKind[] = ['slow', 'hanging']
const LONG_JOBS_MAX = 3

/** One call of `add` or `schedule`. Calls with the same custom job id have different values. */
export interface Entry {
  /** The job's value. */
  readonly number: number
  readonly kind: JobKind
  /** The cause of its failures is gone, so it behaves like a quick job. */
  isFixed: boolean
  /** How many attempts of a flaky job fail. */
  readonly failures: number
  readonly delayMs: number
  readonly hasCustomId: boolean
  id: string | null
  /** In world time. The second is Infinity unless the call has succeeded. */
  readonly addedMs: number
  confirmedMs: number
  /** It has started, or was a dead letter. So the queue has not taken it for a duplicate. */
  isJob: boolean
  isDone: boolean
  /** How often somebody has asked to retry its dead letter. */
  retries: number
  /** By attempt: the earliest world time at which it may start. */
  readonly dueMs: number[]
  /** By attempt. */
  readonly starts: number[]
}

export class Ledger {
  readonly dueTimes: DueTimes
  /** When `pause` has resolved. Infinity from the next call of `resume`. */
  pausedMs = Infinity
  /** Also those whose process has died. */
  readonly running = new Set<Job<Entry>>()
  readonly #cancellations: Cancellations
  readonly #emptyings: Emptyings
  readonly #records = new Set<Entry>()
  readonly #scene: Scene
  readonly #prng: Prng
  readonly #entries: Entry[] = []
  readonly #ids = new Map<string, Entry>()
  /** The ids that `runNow` has got. A call that fails, or meets a later attempt, may end any delay. */
  readonly #earlyIds = new Set<string | null>()
  #crashCount = 0

  constructor(scene: Scene) {
    this.#scene = scene
    this.#prng = scene.world.prng('jobs')
    this.dueTimes = new DueTimes(scene)
    this.#emptyings = new Emptyings(scene)
    this.#cancellations = new Cancellations(scene.world, this.#emptyings)
  }

  /** Nothing has happened so far that could interrupt a job. */
  get isUndisturbed(): boolean {
    return !hasFaults(this.#scene.profile) && this.#crashCount === 0
  }

  /**
   * Delays are measured by the nodes' clocks, which drift apart, and a new leader goes on by its own.
   * Those of the programs do not count.
   */
  get #clockErrorMs(): number {
    const { profile, driftMs } = this.#scene
    const skewMs = hasFaults(profile) && profile.nodes.length > 1 ? profile.queue.nodeSkewMs : 0
    return 2 * skewMs + driftMs
  }

  /** The custom job ids so far. */
  get customIds(): Set<string> {
    return new Set(this.#entries.filter((it) => it.hasCustomId).map(({ id }) => String(id)))
  }

  /** The ids of the jobs that need not run any more, because they are done or may be cancelled. */
  get settledIds(): Set<string> {
    const settled = this.#entries.filter(
      (it) => it.isDone || this.#cancellations.mayBeCancelled(it),
    )
    return new Set(settled.map(({ id }) => String(id)))
  }

  /** A cancellation frees an id, and a dead letter is retried under another deduplication key. */
  mayHaveTwoJobs(id: string): boolean {
    return this.#entries.some(
      (it) => it.id === id && (it.retries > 0 || this.#cancellations.mayBeCancelled(it)),
    )
  }

  /** Makes up a job, which the caller adds at once with its delay and its custom job id. */
  drawJob(): Entry {
    const { delayMsMax, customIdChance } = this.#scene.profile.queue
    const prng = this.#prng
    const delayMs = prng.chance(0.2) ? prng.int(1, delayMsMax) : 0
    return this.enter(
      this.#drawKind(),
      delayMs,
      prng.chance(customIdChance) ? this.#drawId() : null,
    )
  }

  /** The same without options, for the existing topic. */
  drawRecord(): Entry {
    const entry = this.enter(this.#drawKind())
    this.#records.add(entry)
    return entry
  }

  enter(kind: JobKind, delayMs = 0, customId: string | null = null): Entry {
    const { world, profile } = this.#scene
    const entry: Entry = {
      number: this.#entries.length,
      kind,
      isFixed: false,
      failures: this.#prng.int(1, profile.queue.attempts - 1),
      delayMs,
      hasCustomId: customId !== null,
      id: customId,
      addedMs: world.nowMs,
      confirmedMs: Infinity,
      isJob: false,
      isDone: false,
      retries: 0,
      dueMs: [Infinity, world.nowMs + delayMs],
      starts: [],
    }
    this.#entries.push(entry)
    return entry
  }

  /**
   * Mostly a job that waits for its time or for a worker. Null if there is none with a kncustom job
   * id.
   */
  pickToCancel(): Entry | null {
    const { nowMs } = this.#scene.world
    const known = this.#entries.filter(({ id }) => id !== null)
    const delayed = known.filter(({ dueMs }) => (dueMs.at(-1) ?? 0) > nowMs)
    const unstarted = known.filter(({ isJob }) => !isJob)
    const choices = [delayed, delayed, unstarted, known].filter(({ length }) => length > 0)
    return choices.length === 0 ? null : this.#prng.pick(this.#prng.pick(choices).slice(-6))
  }

  /** Call it right before `cancel`. Returns the function that takes the answer. */
  cancelling(entry: Entry): (isCancelled: boolean) => void {
    const { world } = this.#scene
    // A custom job id may belong to another call's job.
    const wasStored = !entry.hasCustomId && entry.confirmedMs < world.nowMs
    const wasDone = wasStored && entry.isDone
    const knownState = this.#watch(String(entry.id))
    const note = this.#cancellations.begin(String(entry.id))
    world.note(`operator: cancels ${entry.id}`)
    return (isCancelled) => {
      note(isCancelled)
      const known = entry.hasCustomId ? knownState(Number(isCancelled)) : null
      if (known !== null && isCancelled !== (known === 'delayed')) {
        throw new Violation('cancel', `it says ${isCancelled} of ${entry.id}, which is ${known}`)
      }
      world.note(`operator: cancel of ${entry.id} says ${isCancelled}`)
      this.#scene.count(isCancelled ? 'cancelled jobs' : 'cancels that came too late')
      if (isCancelled && wasDone && this.isUndisturbed) {
        throw new Violation('cancel', `it says true of ${nameOf(entry)}, which is done`)
      }
      if (wasStored && this.#isDelayed(entry) && !this.#cancellations.mayBeCancelled(entry)) {
        throw new Violation('cancel', `it says false of ${nameOf(entry)}, which is delayed`)
      }
    }
  }

  /** Call it right before `runNow`. Returns the function that takes the answer. */
  runningNow(entry: Entry): (isDue: boolean) => void {
    const { world, profile } = this.#scene
    const isOnlyCall = !this.#earlyIds.has(entry.id)
    const wasStored = !entry.hasCustomId && entry.confirmedMs < world.nowMs
    this.#earlyIds.add(entry.id)
    world.note(`operator: runs ${entry.id} now`)
    return (isDue) => {
      world.note(`operator: runNow of ${entry.id} says ${isDue}`)
      this.#scene.count(isDue ? 'jobs that ran early' : 'early runs that came too late')
      const mustBeDelayed =
        wasStored &&
        isOnlyCall &&
        !profile.queue.mishapKinds.includes('clockJump') &&
        !this.#cancellations.mayBeCancelled(entry) &&
        this.#isBeforeItsTime(entry)
      if (mustBeDelayed && !isDue)
        throw new Violation('runNow', `it says false of ${nameOf(entry)}, which is delayed`)
    }
  }

  /** Call it right before `cancelAll`. Returns the function that takes the answer, or null for none. */
  cancellingAll(): (count: number | null) => void {
    const { world, profile } = this.#scene
    const stored = this.#entries.filter((it) => it.confirmedMs < Infinity && !this.#records.has(it))
    const note = this.#emptyings.begin()
    this.dueTimes.emptiedUntilMs = Infinity
    world.note('operator: cancels all jobs')
    return (count) => {
      world.note(`operator: cancelAll says ${count}`)
      if (count === null) return note(null)
      const unstarted = stored.filter((it) => !it.isJob)
      // Without a row, a job that a dead worker had received counts as running.
      const isExact = (it: Entry): boolean => this.isUndisturbed || it.hasCustomId
      const cancelled = unstarted.filter(
        (it) => this.#isDelayed(it) || (it.addedMs > this.pausedMs && isExact(it)),
      )
      const slotCount = profile.queue.workers.reduce((sum, it) => sum + it, 0)
      note({
        cancelled: new Set(cancelled),
        unstarted: new Set(unstarted),
        takenMax: this.isUndisturbed ? slotCount : Infinity,
      })
      this.#scene.count('emptyings')
      this.#scene.count('emptied jobs', cancelled.length)
    }
  }

  /**
   * Call it right before `schedules`. Returns the function that takes the next due time. Its job may be
   * stored already, but the later ones come after each `cancelAll` that has ended by now.
   */
  readingSchedule(): (nextDueMs: number) => void {
    const { count, haveEnded } = this.#emptyings
    return (nextDueMs) => {
      if (!haveEnded || count !== this.#emptyings.count) return
      this.dueTimes.emptiedUntilMs = Math.min(this.dueTimes.emptiedUntilMs, nextDueMs)
    }
  }

  /** Call it with `get` of a custom job id. Returns the function that checks the answer. */
  getting(id: string): (status: JobStatus | null) => JobStatus | null {
    const knownState = this.#watch(id)
    const before = this.#entriesOf(id)
    const hasRow = before.some((it) => it.confirmedMs < Infinity)
    return (status) => {
      const [entries, known, state] = [
        this.#entriesOf(id),
        knownState(0),
        status?.state ?? ('unknown' as const),
      ]
      const isPossible = {
        unknown: !hasRow,
        delayed:
          (known ?? 'delayed') === 'delayed' && entries.some((it) => it.delayMs > 0 || it.isJob),
        waiting: known === null,
        // The row changes after the handler has returned.
        running: known !== 'delayed',
        done: entries.some((it) => it.isDone),
        dead: known === null && (!this.isUndisturbed || entries.some((it) => it.kind !== 'quick')),
        cancelled: this.#cancellations.possibleCount(id) > 0,
      }[state]
      if (!isPossible) throw new Violation('get', `it says ${state} of ${id}; known is ${known}`)
      this.#scene.count(`gets of ${state} jobs`)
      return status
    }
  }

  /** Call it with `counts`. Jobs move meanwhile, so the ledger has only bounds. */
  counting(): (counts: JobCounts) => void {
    const { profile } = this.#scene
    const { customIdChance, cancels, retriesLetters, timing, mishapKinds } = profile.queue
    const running = [...this.running]
    const stored = this.#entries.filter((it) => it.confirmedMs < Infinity)
    return (counts) => {
      // A job that is cancelled or a duplicate can be subtracted from a figure that was read earlier.
      const mayBeDropped = (it: Entry): boolean =>
        this.#cancellations.mayBeCancelled(it) ||
        (it.hasCustomId && this.#entriesOf(String(it.id)).length > 1)
      const retryCount = this.#entries.reduce((sum, { retries }) => sum + retries, 0)
      const delayed = stored.filter((it) => this.#isDelayed(it))
      const delayedMin =
        mishapKinds.includes('clockJump') || (timing !== null && !this.isUndisturbed)
          ? 0
          : delayed.length - this.#entries.filter(mayBeDropped).length - retryCount
      // Without faults, only an attempt, a pause or a restart writes a job again.
      const writesOnce =
        this.isUndisturbed &&
        timing === null &&
        !profile.queue.pauses &&
        profile.queue.restarts === 0
      const waitingMax = writesOnce
        ? this.#entries.reduce((sum, it) => sum + it.dueMs.length * (1 + it.retries), 0)
        : Infinity
      if (counts.delayed < delayedMin || counts.waiting > waitingMax) {
        const bounds = `at least ${delayedMin} are delayed, and at most ${waitingMax} wait`
        throw new Violation('counts', `${JSON.stringify(counts)}, but ${bounds}`)
      }
      this.#scene.count('checked counts')
      const hasDiscards = customIdChance > 0 || cancels || retriesLetters || profile.queue.empties
      const waitingMin = hasDiscards ? 0 : running.filter((it) => this.#stillRuns(it)).length
      const mayDie = this.#entries.filter(({ kind }) => kind !== 'quick')
      const deadMax = this.isUndisturbed && !retriesLetters ? mayDie.length : Infinity
      if (counts.waiting >= waitingMin && counts.delayed >= 0 && counts.dead <= deadMax) return
      throw new Violation('counts', `${JSON.stringify(counts)} with ${waitingMin} running jobs`)
    }
  }

  /**
   * The returned function tells the state that the id's job has certainly had since this call, or null.
   * It takes how many of the cancellations that may have succeeded are the caller's own.
   */
  #watch(id: string): (ownCount: number) => 'delayed' | 'running' | 'done' | null {
    const before = this.#entriesOf(id)
    const [wasStored, wasDone] = [
      before.some((it) => it.confirmedMs < Infinity),
      before.some((it) => it.isDone),
    ]
    const running = [...this.running].filter((it) => it.id === id)
    return (ownCount) => {
      if (this.#cancellations.possibleCount(id) > ownCount) return null
      if (running.some((it) => this.#stillRuns(it))) return 'running'
      if (wasDone && this.isUndisturbed) return 'done'
      if (this.#scene.profile.queue.mishapKinds.includes('clockJump')) return null
      return wasStored && before.every((it) => this.#isDelayed(it)) ? 'delayed' : null
    }
  }

  #isDelayed(entry: Entry): boolean {
    return this.#isBeforeItsTime(entry) && !this.#earlyIds.has(entry.id)
  }

  #isBeforeItsTime({ addedMs, delayMs }: Entry): boolean {
    return this.#scene.world.nowMs < addedMs + delayMs - this.#clockErrorMs - ROUNDING_MS
  }

  #stillRuns(job: Job<Entry>): boolean {
    return this.isUndisturbed && this.running.has(job) && !job.signal.aborted
  }

  #entriesOf(id: string): Entry[] {
    return this.#entries.filter((it) => it.id === id)
  }

  entryOf(bytes: Buffer | null): Entry {
    const entry = /^\d+$/.test(String(bytes)) ? this.#entries[Number(bytes)] : undefined
    if (entry === undefined) throw new Violation('wrong job', `nobody has added ${String(bytes)}`)
    return entry
  }

  /** @param id null for a record of the existing topic */
  confirmed(entry: Entry, id: string | null): void {
    entry.confirmedMs = this.#scene.world.nowMs
    if (id !== null) this.#checkId(entry, id)
    this.#scene.count(id === null ? 'records of a topic' : 'jobs')
    if (entry.delayMs > 0) this.#scene.count('delayed jobs')
    this.#scene.onConfirmed()
  }

  started({ value: entry, id, attempt }: Job<Entry>): void {
    const { world, profile } = this.#scene
    const what = `attempt ${attempt} of ${nameOf(entry)}`
    if (entry.addedMs > this.pausedMs && entry.kind !== 'scheduled') {
      throw new Violation('paused', `${what} starts, and was added during the pause`)
    }
    const isNew = this.#found(entry, id)
    if (entry.kind === 'scheduled') return isNew ? undefined : this.#repeated(id)
    // After a fault, the letter of a job may outlast the copy that was cancelled.
    const mayBeRetried = entry.retries > 0 && !this.isUndisturbed
    if (this.#cancellations.cancelledMs(entry) < world.nowMs && !mayBeRetried) {
      throw new Violation('cancel', `${what} starts, although cancel has said true`)
    }
    if (entry.retries === 0) this.#emptyings.checkStart(entry, what)
    const dueMs = entry.dueMs[attempt]
    if (dueMs === undefined || attempt > profile.queue.attempts) {
      throw new Violation('attempts', `${what} is one too many`)
    }
    if (world.nowMs < dueMs - ROUNDING_MS - this.#clockErrorMs && !this.#earlyIds.has(id)) {
      throw new Violation('early', `${what} starts ${Math.round(dueMs - world.nowMs)} ms too soon`)
    }
    const starts = (entry.starts[attempt] = (entry.starts[attempt] ?? 0) + 1)
    if (starts > 1 + entry.retries) this.#repeated(what)
  }

  /** The attempt fails, in `afterMs` at the earliest. */
  fails({ value: { dueMs }, attempt }: Job<Entry>, afterMs: number): void {
    const { world, profile } = this.#scene
    const nextMs = world.nowMs + afterMs + profile.queue.pauseMs * 2 ** (attempt - 1)
    dueMs[attempt + 1] = Math.min(dueMs[attempt + 1] ?? Infinity, nextMs)
    this.#scene.count('failed attempts')
  }

  crashed(): void {
    this.#crashCount += 1
    this.#scene.count('crashes by a job')
  }

  /** Call it when the queue is empty. A job that the trimmer has deleted too early is lost, too. */
  checkEnd(letters: readonly StoredDeadLetter[]): void {
    const dead = new Set(letters.map((letter) => this.checkLetter(letter)))
    this.#scene.count('dead letters', letters.length)
    this.dueTimes.checkEnd()
    for (const entry of this.#entries) {
      const hasBegun = entry.confirmedMs < Infinity || entry.isJob
      if (!hasBegun || entry.isDone || dead.has(entry)) continue
      if (this.#cancellations.mayBeCancelled(entry)) continue
      if (this.#isDuplicate(entry)) this.#scene.count('duplicates')
      else throw new Violation('lost job', `${nameOf(entry)} is neither done nor a dead letter`)
    }
  }

  /** Checks that the job was given up for a reason, and returns it. */
  checkLetter({ job, error }: StoredDeadLetter): Entry {
    const entry = this.entryOf(job.value)
    this.#found(entry, job.id)
    if (this.#hasFailedForGood(entry, job.attempts)) return entry
    const mayBeInterrupted = hasFaults(this.#scene.profile) || this.#crashCount >= INTERRUPTIONS_MAX
    if (job.interruptions < INTERRUPTIONS_MAX || !mayBeInterrupted) {
      throw new Violation('needless letter', `${nameOf(entry)} was given up: ${error}`)
    }
    this.#scene.count(`letters of ${entry.kind === 'crashing' ? 'crashing' : 'innocent'} jobs`)
    return entry
  }

  #hasFailedForGood({ kind, dueMs }: Entry, attempts: number): boolean {
    if (kind === 'undecodable' || kind === 'final') return attempts === 1
    return attempts === this.#scene.profile.queue.attempts && dueMs[attempts + 1] !== undefined
  }

  /** The queue has treated this call as a job. Returns true the first time. */
  #found(entry: Entry, id: string): boolean {
    if (entry.kind === 'scheduled') return this.dueTimes.found(id, entry.number)
    this.#checkId(entry, id)
    if (entry.isJob) return false
    entry.isJob = true
    const rival = this.#rivalsOf(entry).find((it) => !this.#cancellations.mayBeCancelled(it))
    if (rival === undefined || this.#cancellations.mayBeCancelled(entry)) return true
    throw new Violation('two jobs', `${nameOf(rival)} and ${nameOf(entry)} have the id ${id}`)
  }

  /** Another job has its id, and was not cancelled before this one was added. */
  #isDuplicate(entry: Entry): boolean {
    const holdsId = (rival: Entry): boolean =>
      rival.retries > 0 || this.#cancellations.cancelledMs(rival) >= entry.addedMs
    return !entry.isJob && this.#rivalsOf(entry).some(holdsId)
  }

  #rivalsOf(entry: Entry): Entry[] {
    return this.#entries.filter((it) => it !== entry && it.isJob && it.id === entry.id)
  }

  #repeated(what: string): void {
    if (this.isUndisturbed) throw new Violation('repeated', `${what} runs again without a fault`)
    this.#scene.count('repeats')
  }

  #checkId(entry: Entry, id: string): void {
    if (entry.hasCustomId && entry.id === id) return
    entry.id ??= id
    if (entry.id === id && (this.#ids.get(id) ?? entry) === entry) this.#ids.set(id, entry)
    else throw new Violation('id', `${nameOf(entry)} has the id ${id}, which is not its own`)
  }

  /** Often that of a call without an answer, as after a crash, or that of a recent one. */
  #drawId(): string {
    const earlier = this.#entries.filter(({ hasCustomId }) => hasCustomId)
    const unanswered = earlier.filter(({ confirmedMs }) => confirmedMs === Infinity)
    const choice = this.#prng.pick([[], [], unanswered, earlier.slice(-8)])
    return choice.length === 0 ? `order ${earlier.length}` : String(this.#prng.pick(choice).id)
  }

  #drawKind(): JobKind {
    const { oddKinds, crashingJobs } = this.#scene.profile.queue
    const prng = this.#prng
    const countOf = (kinds: readonly JobKind[]): number =>
      this.#entries.filter(({ kind }) => kinds.includes(kind)).length
    if (prng.chance(0.1) && countOf(['crashing']) < crashingJobs) return 'crashing'
    if (oddKinds.length === 0 || prng.chance(0.7)) return 'quick'
    const kind = prng.pick(oddKinds)
    return LONG_KINDS.includes(kind) && countOf(LONG_KINDS) >= LONG_JOBS_MAX ? 'quick' : kind
  }
}

export function nameOf({ number, kind }: Entry): string {
  return `job ${number} (${kind})`
}
