/**
 * Decides whether a worker may start a job. While a queue has no shared state, or nobody has ever
 * paused it or cancelled a job, a job without a claim passes at once and costs no request.
 *
 * Whoever pauses or cancels first waits until each member of the share group has enrolled, that is,
 * has promised to ask before every job. A member that joins later reads the state before its first.
 */
import { partitionName } from '../../base/index.ts'
import { pause } from '../../client/consumer/index.ts'
import type { AssignedPartition } from '../../client/consumer/index.ts'
import { mayPass } from '../../client/index.ts'
import { QueueError } from '../errors.ts'
import type { JobRecord } from '../storage/job-record.ts'
import { Retries } from '../worker/retries.ts'
import type { WorkerContext } from '../worker/retries.ts'
import { Wakeup } from '../worker/wakeup.ts'
import { Batcher } from './batcher.ts'
import { refOf, WINNERS_MAX } from './machine.ts'
import type { JobRef, TakenEnds, Verdict } from './machine.ts'
import type { SharedState } from './shared-state.ts'

/** How often a worker looks whether the queue has got shared state. */
const LOOK_INTERVAL_MS = 5_000
/** The same for a user without the right to see it, because a broker logs each denial. */
const DENIED_INTERVAL_MS = 300_000
/** The same while it is paused, because nothing else tells it that the queue was made anew. */
const PAUSED_INTERVAL_MS = 1_000
/** A worker that has not looked for this long may have been dropped from its group meanwhile. */
const TRUST_MS = 20_000

interface Place {
  readonly partition: AssignedPartition
  readonly record: { readonly offset: number }
}

export class Gate {
  readonly #context: WorkerContext
  readonly #shared: SharedState
  readonly #onPausedOrResumed: () => void
  readonly #retries: Retries
  readonly #wakeup: Wakeup
  readonly #requests: Batcher<JobRef, Verdict[] | null>
  /** By topic: the worker's current members. */
  readonly #members = new Map<string, string>()
  /** By the index of a partition of the queue's own topic: the last job that it has taken. */
  readonly #taken = new Map<
    number,
    { readonly topicId: AssignedPartition['topicId']; end: number }
  >()
  /** When the last look began that has succeeded. */
  #lookedMs = -Infinity
  /** False until a look has begun after a delivery, and so after the worker has joined its group. */
  #isTrusted = false
  #looking: Promise<void> | null = null
  #isDenied = false
  #isPaused = false
  #overflowCount: number | null = null

  constructor(context: WorkerContext, shared: SharedState, onPausedOrResumed: () => void) {
    const { client, layout } = shared
    this.#context = context
    this.#shared = shared
    this.#onPausedOrResumed = onPausedOrResumed
    this.#retries = new Retries(context, `read the shared state of queue '${layout.name}'`)
    this.#wakeup = new Wakeup(client.io.clock)
    this.#requests = new Batcher(client.io.clock, (jobs) => {
      const nowMs = client.io.clock.wallMs()
      return shared.commitIfOpen('take', { jobs, ends: this.#takenEnds(), nowMs })
    })
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  /** Call it for each member of the share group that the worker makes. */
  readonly noteMember = (topic: string, memberId: string): void => {
    this.#members.set(topic, memberId)
    this.#isTrusted = false
    if (this.#unenrolled().length > 0) this.#wakeup.wake()
  }

  /** Follows the state until the queue closes. Never rejects. */
  async run(): Promise<void> {
    const { stopping } = this.#context
    const { client, listeners } = this.#shared
    listeners.add(this.#onChange)
    // Another worker of this program may have opened the state already.
    this.#isPaused = this.#shared.current?.isPaused ?? false
    stopping.addEventListener('abort', this.#wakeup.wake)
    for (let lookedTurn = -1; !stopping.aborted;) {
      // All queues of a process look at the same moment, and so share a request.
      const intervalMs = this.#lookIntervalMs()
      const turn = Math.floor(client.nowMs() / intervalMs)
      try {
        if (turn !== lookedTurn) await this.#look(turn)
        await this.#enrol()
      } catch (error) {
        // This only reports: the next turn is soon enough. The worker's other parts tell of outages.
        if (!stopping.aborted && !mayPass(error)) this.#retries.pauseMsAfter(error)
      }
      lookedTurn = turn
      await this.#wakeup.sleep(Math.max(1, (turn + 1) * intervalMs - client.nowMs()))
    }
    listeners.delete(this.#onChange)
  }

  /** Waits through outages, and never rejects. Most jobs of most queues get no promise. */
  admit(job: JobRecord, place: Place): Verdict | Promise<Verdict> {
    this.#noteTaken(place)
    const mayPass = job.claim === null && this.#isFresh() && !this.#shared.current?.asksForAll
    return mayPass ? 'run' : this.#askPatiently(job)
  }

  async #askPatiently(job: JobRecord): Promise<Verdict> {
    const { stopping } = this.#context
    while (!stopping.aborted) {
      try {
        const verdict = await this.#ask(job)
        if (verdict !== null) return verdict
      } catch (error) {
        if (stopping.aborted) break
        await pause(this.#shared.client.io.clock, this.#retries.pauseMsAfter(error), stopping)
      }
    }
    return 'return'
  }

  /** Null if the state was dropped meanwhile. */
  async #ask(job: JobRecord): Promise<Verdict | null> {
    const missesState = job.claim !== null && this.#shared.current === null
    if (!this.#isFresh() || (missesState && !this.#isDenied)) await this.#lookThoroughly()
    const state = this.#shared.current
    if (state === null && this.#isDenied && job.claim?.key === job.id) this.#reportDenied(job)
    if (state === null) return this.#isFresh() ? 'run' : null
    if (job.claim === null && !state.asksForAll) return 'run'
    const { index, outcome } = this.#requests.add(refOf(job))
    return (await outcome)?.[index] ?? null
  }

  #lookIntervalMs(): number {
    if (this.#isDenied) return DENIED_INTERVAL_MS
    return this.#isPaused ? PAUSED_INTERVAL_MS : LOOK_INTERVAL_MS
  }

  #isFresh(): boolean {
    if (!this.#isTrusted) return false
    return this.#isDenied || this.#shared.client.nowMs() - this.#lookedMs < TRUST_MS
  }

  /** Callers share a look, but only one that begins after their call. */
  async #lookThoroughly(): Promise<void> {
    // Its own callers get its failure.
    await this.#looking?.catch(() => {})
    this.#looking ??= this.#look().finally(() => (this.#looking = null))
    await this.#looking
    this.#isTrusted = true
  }

  async #look(turn?: number): Promise<void> {
    const beganMs = this.#shared.client.nowMs()
    try {
      this.#isDenied = !(await this.#shared.refresh(turn))
    } catch (error) {
      // A worker with the rights for the queue's three topics goes on, as it always did.
      if (!(error instanceof QueueError) || error.code !== 'NOT_ALLOWED') throw error
      this.#isDenied = true
    }
    this.#lookedMs = Math.max(this.#lookedMs, beganMs)
  }

  readonly #onChange = (): void => {
    const state = this.#shared.current
    // The state has failed or was deleted. Only a look tells which.
    if (state === null) this.#isTrusted = false
    if (this.#unenrolled().length > 0) this.#wakeup.wake()
    this.#noteOverflow(state?.overflowCount ?? null)
    if (this.#isPaused === (state?.isPaused ?? false)) return
    this.#isPaused = !this.#isPaused
    this.#wakeup.wake()
    this.#onPausedOrResumed()
  }

  #unenrolled(): string[] {
    const state = this.#shared.current
    if (!state?.asksForAll) return []
    return [...this.#members.values()].filter((member) => !state.members.has(member))
  }

  async #enrol(): Promise<void> {
    const members = this.#unenrolled()
    if (members.length === 0) return
    await this.#shared.commitIfOpen('enrol', { members, ends: this.#takenEnds() })
  }

  #noteTaken({ partition: { topic, topicId, partition }, record: { offset } }: Place): void {
    if (topic !== this.#shared.layout.name) return
    const taken = this.#taken.get(partition)
    if (taken?.topicId === topicId) taken.end = Math.max(taken.end, offset + 1)
    else this.#taken.set(partition, { topicId, end: offset + 1 })
  }

  #takenEnds(): TakenEnds {
    return Array.from(this.#taken, ([index, it]) => [partitionName(it.topicId, index), it.end])
  }

  #reportDenied({ id: jobId }: JobRecord): void {
    const { name, state } = this.#shared.layout
    const message = `Job ${jobId} of queue '${name}' runs although it may be a duplicate: this worker needs READ, WRITE, DELETE and DESCRIBE_CONFIGS on the topics '${state}' and '${state}.meta'`
    this.#context.report(new QueueError('NOT_ALLOWED', message, { jobId }))
  }

  #noteOverflow(count: number | null): void {
    const hasGrown = count !== null && count > (this.#overflowCount ?? count)
    this.#overflowCount = count
    if (!hasGrown) return
    const message = `Queue '${this.#shared.layout.name}' has over ${WINNERS_MAX} own ids, and forgets the oldest early. Lower uniqueForMs, or use several queues`
    this.#context.report(new QueueError('TOO_LARGE', message))
  }
}
