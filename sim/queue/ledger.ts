/** The shadow of the queue profile: every job, what its handlers have seen, and what must hold. */
import type { Prng } from '../../src/base/index.ts'
import type { Job, StoredLetter } from '../../src/queue/index.ts'
import { Violation } from '../violation.ts'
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

export interface Entry {
  /** The job's value. */
  readonly number: number
  readonly kind: JobKind
  /** The cause of its failures is gone, so it behaves like a quick job. */
  isMended: boolean
  /** How many attempts of a flaky job fail. */
  readonly failures: number
  readonly delayMs: number
  id: string | null
  isConfirmed: boolean
  isDone: boolean
  /** How often somebody has asked to retry its dead letter. */
  retries: number
  /** By attempt: the earliest world time at which it may start. */
  readonly dueMs: number[]
  /** By attempt. */
  readonly starts: number[]
}

export class Ledger {
  readonly #scene: Scene
  readonly #prng: Prng
  readonly #entries: Entry[] = []
  readonly #ids = new Map<string, Entry>()
  #crashCount = 0

  constructor(scene: Scene) {
    this.#scene = scene
    this.#prng = scene.world.prng('jobs')
  }

  /** Nothing has happened so far that could interrupt a job. */
  get isUndisturbed(): boolean {
    return !hasFaults(this.#scene.profile) && this.#crashCount === 0
  }

  /** Delays are measured by the nodes' clocks, which drift apart. Those of the programs do not count. */
  get #clockErrorMs(): number {
    const { world, profile } = this.#scene
    if (profile.faults > 0 && profile.faultKinds.includes('clockJump')) return Infinity
    const driftPpm = Math.max(...profile.nodes.map((node) => Math.abs(node.driftPpm)))
    return (2 * world.nowMs * driftPpm) / 1e6
  }

  /** Makes up a job, which the caller adds at once. */
  draw(mayDelay: boolean): Entry {
    const { world, profile } = this.#scene
    const prng = this.#prng
    const delayMs = mayDelay && prng.chance(0.2) ? prng.int(1, profile.queue.delayMsMax) : 0
    const entry: Entry = {
      number: this.#entries.length,
      kind: this.#drawKind(),
      isMended: false,
      failures: prng.int(1, profile.queue.attempts - 1),
      delayMs,
      id: null,
      isConfirmed: false,
      isDone: false,
      retries: 0,
      dueMs: [Infinity, world.nowMs + delayMs],
      starts: [],
    }
    this.#entries.push(entry)
    return entry
  }

  entryOf(bytes: Buffer | null): Entry {
    const entry = /^\d+$/.test(String(bytes)) ? this.#entries[Number(bytes)] : undefined
    if (entry === undefined) throw new Violation('wrong job', `nobody has added ${String(bytes)}`)
    return entry
  }

  /** @param id null for a record of the existing topic */
  confirmed(entry: Entry, id: string | null): void {
    entry.isConfirmed = true
    if (id !== null) this.#checkId(entry, id)
    this.#scene.count(id === null ? 'records of a topic' : 'jobs')
    if (entry.delayMs > 0) this.#scene.count('delayed jobs')
    this.#scene.onConfirmed()
  }

  started({ value: entry, id, attempt }: Job<Entry>): void {
    const { world, profile } = this.#scene
    const what = `attempt ${attempt} of ${nameOf(entry)}`
    this.#checkId(entry, id)
    const dueMs = entry.dueMs[attempt]
    if (dueMs === undefined || attempt > profile.queue.attempts) {
      throw new Violation('attempts', `${what} is one too many`)
    }
    if (world.nowMs < dueMs - ROUNDING_MS - this.#clockErrorMs) {
      throw new Violation('early', `${what} starts ${Math.round(dueMs - world.nowMs)} ms too soon`)
    }
    const starts = (entry.starts[attempt] = (entry.starts[attempt] ?? 0) + 1)
    if (starts <= 1 + entry.retries) return
    if (this.isUndisturbed) throw new Violation('repeated', `${what} runs again without a fault`)
    this.#scene.count('repeats')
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
  checkEnd(letters: readonly StoredLetter[]): void {
    const dead = new Set(letters.map((letter) => this.checkLetter(letter)))
    this.#scene.count('dead letters', letters.length)
    for (const entry of this.#entries) {
      const hasBegun = entry.isConfirmed || entry.starts.length > 0
      if (!hasBegun || entry.isDone || dead.has(entry)) continue
      throw new Violation('lost job', `${nameOf(entry)} is neither done nor a dead letter`)
    }
  }

  /** Checks that the job was given up for a reason, and returns it. */
  checkLetter({ job, error }: StoredLetter): Entry {
    const entry = this.entryOf(job.value)
    this.#checkId(entry, job.id)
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

  #checkId(entry: Entry, id: string): void {
    entry.id ??= id
    if (entry.id === id && (this.#ids.get(id) ?? entry) === entry) this.#ids.set(id, entry)
    else throw new Violation('id', `${nameOf(entry)} has the id ${id}, which is not its own`)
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
