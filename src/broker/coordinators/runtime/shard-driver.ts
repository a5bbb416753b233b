/**
 * Runs a coordinator's state machine on one partition of an internal topic that this node leads.
 *
 * The shard appends a decision's records and applies them at once, so that the next decision sees
 * them. Responses wait until the records are committed.
 *
 * A shard serves one leader epoch. When the epoch ends, all waiting requests fail. A commit in a
 * later epoch never acknowledges them, because the log may hold other records at the same offsets
 * by then (KAFKA-20634).
 *
 * The epoch may also end without this node's knowledge. A commit proves that the epoch had not
 * ended. A decision without records has no commit, so it asks the log to confirm the leadership.
 * While the partition may have a newer leader, the shard refuses all requests.
 */
import { assert } from '#foundation/base'
import { contain } from '#foundation/io'
import type { Clock, Telemetry, Timer } from '#foundation/io'
import type { DraftRecord } from '#kafka/coordinator-records'
import { errorCodes } from '#kafka/protocol'
import { readBatchHeader } from '#kafka/records'
import type { Codec } from '#kafka/records'
import { applyBatch, draftBatch, partsOf } from './batches.ts'
import type { Fold } from './batches.ts'
import { CommitWaiters } from './commit-queue.ts'
import { replayLog } from './load-driver.ts'
import type { Action, Counted, Decide, Machine, RecordsProducer, Step } from './machine.ts'
import { coordinatorError, ShardLogError } from './shard-log.ts'
import type { ShardLog } from './shard-log.ts'
import { TimerSet } from './timers.ts'

/** Pause before the shard tries again to load its log. */
const RELOAD_MS = 1_000

/**
 * - `loading`: replaying the log. Requests wait briefly, then get COORDINATOR_LOAD_IN_PROGRESS.
 * - `active`: serving requests.
 * - `failed`: the log could not be read or committed, or leadership was lost. If a reload is
 *   scheduled, requests are treated as during `loading`.
 * - `resigned`: stopped permanently.
 */
export type ShardPhase = 'loading' | 'active' | 'failed' | 'resigned'

/** A response, or an error code for the client. */
export type Outcome<Response> =
  | { readonly ok: true; readonly response: Response }
  | { readonly ok: false; readonly errorCode: number }

export interface ShardOptions {
  /** For log lines: topic and partition. */
  readonly name: string
  /** The epoch in which this node was elected. */
  readonly epoch: number
  /**
   * How long an answer waits for its commit (`offsets.commit.timeout.ms`), and a request for the
   * end of loading.
   */
  readonly commitTimeoutMs: number
  /** Compression of the batches that the shard writes (`offsets.topic.compression.codec`). */
  readonly codec: Codec
  readonly clock: Clock
  readonly telemetry: Telemetry
  /** Is told of each {@link Step.count}. */
  readonly count?: (what: Counted) => void
}

export class Shard<S extends Step> {
  readonly #machine: Machine<S>
  readonly #log: ShardLog
  readonly #options: ShardOptions
  readonly #onEmitted: (message: S['emitted'][number]) => void
  readonly #timers: TimerSet<Action<S>>
  readonly #commits = new CommitWaiters()
  readonly #unanswered = new Map<number, (outcome: Outcome<unknown>) => void>()
  /** Actions passed to {@link tell} during loading. */
  readonly #queued: Array<Action<S>> = []
  /** Requests that wait for the end of loading, oldest first. Each function handles its request. */
  readonly #held = new Set<() => void>()
  #deadline: Timer | null = null
  /** Set while a reload is scheduled. */
  #reload: Timer | null = null
  #phase: ShardPhase = 'loading'
  #state: S['state']
  /** False if the state may have changed since {@link checkInvariants}. */
  #isChecked = false
  #nextRequest = 1
  /** Increases with each load and reset. Callbacks from an earlier incarnation are ignored. */
  #incarnation = 0
  /** The state includes all records below this offset. */
  #appliedEnd = 0
  /** All records below this offset are known to be committed. */
  #committedEnd = 0
  /** True from a failed commit until a successful one. A second failure delays the next reload. */
  #hasCommitFailed = false

  constructor(
    machine: Machine<S>,
    log: ShardLog,
    options: ShardOptions,
    onEmitted: (message: S['emitted'][number]) => void = () => {},
  ) {
    this.#onEmitted = onEmitted
    this.#machine = machine
    this.#log = log
    this.#options = options
    this.#state = machine.blank()
    this.#timers = new TimerSet(options.clock, (action) => this.#timedOut(action))
  }

  get phase(): ShardPhase {
    return this.#phase
  }

  get epoch(): number {
    return this.#options.epoch
  }

  /** The machine's state, or null unless the shard is active. Callers must not change it. */
  get state(): S['state'] | null {
    return this.#phase === 'active' ? this.#state : null
  }

  /**
   * Replays the log, then becomes active. Never rejects: a log that cannot be read makes the shard
   * `failed`. Nothing happens once it has resigned.
   */
  async load(): Promise<void> {
    if (this.#phase === 'resigned') return
    this.#phase = 'loading'
    const incarnation = ++this.#incarnation
    const { clock, telemetry, name } = this.#options
    const state = this.#machine.blank()
    const startMs = clock.monotonicMs()
    try {
      await this.#log.open()
      const loaded = await replayLog(this.#log, this.#foldInto(state), {
        clock,
        mustStop: () => incarnation !== this.#incarnation,
      })
      if (incarnation !== this.#incarnation || loaded === null) return
      const importing = this.#machine.missingCode?.(state) ?? null
      if (importing !== null) {
        await importing
        return incarnation === this.#incarnation ? await this.load() : undefined
      }
      this.#activate(state, loaded.offsetEnd)
      const durationMs = Math.round(clock.monotonicMs() - startMs)
      telemetry.log(
        loaded.recordCount > 0 ? 'info' : 'debug',
        'coordinator.loaded',
        `${name} loaded`,
        {
          shard: name,
          epoch: this.epoch,
          records: loaded.recordCount,
          durationMs,
        },
      )
    } catch (error) {
      if (incarnation !== this.#incarnation) return
      this.#reset('failed')
      const message = error instanceof Error ? error.message : String(error)
      const level = isLeaderChange(error) ? 'info' : 'error'
      telemetry.log(level, 'coordinator.load.failed', `Cannot load ${name}: ${message}`, {
        shard: name,
        epoch: this.epoch,
      })
      if (error instanceof ShardLogError) this.#loadLater()
    }
    this.#releaseHeld()
  }

  /** Schedules a reload. A log error can be temporary: the log may be busy or under repair. */
  #loadLater(): void {
    this.#reload = this.#options.clock.after(RELOAD_MS, () => {
      this.#reload = null
      void this.load()
    })
  }

  #foldInto(state: S['state']): Fold {
    return {
      apply: (record) => this.#machine.apply(state, record),
      applyMarker: (marker) => this.#machine.applyMarker?.(state, marker),
    }
  }

  #activate(state: S['state'], offsetEnd: number): void {
    this.#state = state
    this.#appliedEnd = offsetEnd
    this.#committedEnd = Math.min(this.#log.highWatermark, offsetEnd)
    this.#phase = 'active'
    // The state includes an earlier leader's uncommitted records. Responses must wait for those
    // too.
    if (this.#committedEnd < offsetEnd)
      this.#awaitCommit(this.#incarnation, offsetEnd, this.#log.whenCommitted(offsetEnd))
    this.#decide((step) => this.#machine.loaded(step, this.#log.mayHaveLostRecords))
    for (const action of this.#queued.splice(0)) this.tell(action)
  }

  /**
   * Handles one request. Resolves with the machine's response or an error code. Rejects only if
   * `decide` throws, and then none of its records is written.
   *
   * @param holdMsMax how long the request may wait for the end of loading. Loading usually takes
   *   milliseconds, and some clients give up at the first COORDINATOR_LOAD_IN_PROGRESS.
   */
  handle<Answer>(
    decide: Decide<S, Answer>,
    holdMsMax = this.#options.commitTimeoutMs,
  ): Promise<Outcome<Answer>> {
    if (this.isLoading && holdMsMax > 0) {
      return new Promise((resolve) => this.#hold(holdMsMax, () => resolve(this.handle(decide, 0))))
    }
    const pause = holdMsMax > 0 ? this.#log.pause : null
    if (pause) return pause.then(() => this.handle(decide, 0))
    const refusal = this.#refusal() || (this.isInDoubt ? errorCodes.NOT_COORDINATOR : 0)
    if (refusal !== 0) return Promise.resolve({ ok: false, errorCode: refusal })
    const request = this.#nextRequest++
    return new Promise((resolve) => {
      this.#unanswered.set(request, resolve as (outcome: Outcome<unknown>) => void)
      try {
        this.#decide((step) => decide(step, request))
      } catch (error) {
        this.#unanswered.delete(request)
        this.#startOver()
        throw error
      }
    })
  }

  /**
   * Handles an event that needs no response. The event is queued during loading, and dropped if
   * this node no longer leads the partition.
   */
  tell(action: Action<S>): void {
    if (this.isLoading) this.#queued.push(action)
    else if (this.#refusal() === 0) this.#decideAlone(action)
  }

  /**
   * Appends and applies a batch with a transaction marker, in order with the machine's own records.
   * Resolves with 0 when it is committed, or with an error code.
   */
  appendMarker(batch: Buffer): Promise<number> {
    const errorCode = this.#refusal() || this.#appendBatch(batch)
    if (errorCode === 0)
      applyBatch(this.#foldInto(this.#state), batch, readBatchHeader(batch, 0), 0)
    return new Promise((resolve) => this.#afterCommit(errorCode, resolve))
  }

  /** For a log that is not compacted. The records from `offset` on must give the same state. */
  deleteBefore(offset: number): void {
    assert(offset <= this.#committedEnd, 'Only committed records replace older ones')
    this.#log.deleteBefore(offset)
  }

  /** True if another node may have taken over. The shard then refuses all requests. */
  get isInDoubt(): boolean {
    return this.#log.isInDoubt
  }

  /** Runs the machine's costly checks, unless the state has passed them already. */
  checkInvariants(): void {
    if (this.#isChecked || this.#phase !== 'active') return
    this.#machine.checkInvariants(this.#state)
    this.#isChecked = true
  }

  /** Stops the shard permanently. Waiting requests fail with NOT_COORDINATOR. */
  resign(): void {
    this.#reset('resigned')
    this.#releaseHeld()
  }

  #hold(holdMsMax: number, handle: () => void): void {
    const release = (): void => {
      timer.cancel()
      this.#held.delete(release)
      handle()
    }
    const timer = this.#options.clock.after(holdMsMax, release)
    this.#held.add(release)
  }

  #releaseHeld(): void {
    // A request can make the shard load again. The others then keep waiting.
    for (const release of this.#held) if (!this.isLoading) release()
  }

  /** True while the log is replayed, or will soon be replayed again. */
  get isLoading(): boolean {
    return this.#phase === 'loading' || this.#reload !== null
  }

  #refusal(): number {
    if (this.isLoading) return errorCodes.COORDINATOR_LOAD_IN_PROGRESS
    const isLeader = this.#phase === 'active' && this.#log.currentEpoch === this.epoch
    return isLeader ? 0 : errorCodes.NOT_COORDINATOR
  }

  #timedOut(action: Action<S>): void {
    if (this.#refusal() === 0) this.#decideAlone(action)
  }

  /** Takes a step for which no request can fail: a timer's, an event's or a follow-up's. */
  #decideAlone(action: Action<S>): void {
    const { telemetry, name } = this.#options
    const decide = (): void => this.#decide(action)
    contain(telemetry, `a step of ${name}`, decide, () => this.#startOver())
  }

  /** A step that throws may have changed half of the state, so no later one may build on that. */
  #startOver(): void {
    if (this.#phase !== 'active') return
    this.#reset('failed')
    this.#loadLater()
  }

  #decide(action: Action<S>): void {
    this.#isChecked = false
    const step = this.#machine.step(this.#state, this.#options.clock.wallMs())
    action(step)
    this.#perform(step)
  }

  /** Appends and applies the records, sets the timers, and sends or queues the responses. */
  #perform(decision: S): void {
    const incarnation = this.#incarnation
    const errorCode = this.#append(decision)
    if (incarnation !== this.#incarnation) return
    for (const { level, event, message, fields } of decision.notes) {
      this.#options.telemetry.log(level, event, message, fields)
    }
    if (errorCode === 0) for (const what of decision.counted) this.#options.count?.(what)
    for (const { key, delayMs, action } of decision.timers) {
      if (action === null) this.#timers.cancel(key)
      else this.#timers.schedule(key, delayMs, action as Action<S>)
    }
    const seenEnd = this.#appliedEnd
    for (const { to, response, whenCommitted } of decision.answers) {
      const settle = (code: number): void =>
        this.#settle(to, code, response, whenCommitted ? seenEnd : 0)
      if (!whenCommitted) settle(0)
      else if (decision.records.length > 0) this.#afterCommit(errorCode, settle)
      else this.#afterProof(settle)
    }
    for (const message of decision.emitted) this.#onEmitted(message)
    const goOn = (next: (step: never, code: number) => void, code: number): void => {
      if (incarnation !== this.#incarnation || this.#phase !== 'active') return
      this.#decideAlone((step) => next(step as never, code))
    }
    for (const sequel of decision.sequels) goOn(sequel, errorCode)
    const { followUp } = decision
    if (followUp !== null) this.#afterCommit(errorCode, (code) => goOn(followUp, code))
  }

  /** @param neededEnd the response depends on the records below this offset */
  #settle(request: number, errorCode: number, response: unknown, neededEnd: number): void {
    const resolve = this.#unanswered.get(request)
    if (resolve === undefined) return
    assert(errorCode !== 0 || neededEnd <= this.#committedEnd, 'An answer waits for its commit')
    this.#unanswered.delete(request)
    resolve(errorCode === 0 ? { ok: true, response } : { ok: false, errorCode })
  }

  /** @returns 0, or the error code for the client if some of the records could not be appended */
  #append({ records, isDivisible, producer }: S): number {
    if (records.length === 0) return 0
    if (this.#log.currentEpoch !== this.epoch) return errorCodes.NOT_COORDINATOR
    const parts = isDivisible ? partsOf(records, this.#log.batchBytesMax) : [records]
    for (const part of parts) {
      const errorCode = this.#appendRecords(part, producer)
      if (errorCode !== 0) return errorCode
    }
    return 0
  }

  #appendRecords(records: readonly DraftRecord[], producer: RecordsProducer | null): number {
    const { clock, codec } = this.#options
    const errorCode = this.#appendBatch(draftBatch(records, clock.wallMs(), codec, producer))
    if (errorCode !== 0) return errorCode
    const baseOffset = this.#appliedEnd - records.length
    const transactionalProducerId = producer?.producerId ?? -1
    records.forEach(({ key, value }, index) => {
      const offset = baseOffset + index
      this.#machine.apply(this.#state, { offset, key, value, transactionalProducerId })
    })
    return 0
  }

  /** If this returns 0, the caller must apply the batch at once. */
  #appendBatch(batch: Buffer): number {
    assert(this.#phase === 'active', 'Only a shard that has replayed its log appends to it')
    this.#isChecked = false
    if (batch.length > this.#log.batchBytesMax) {
      return this.#refused(errorCodes.MESSAGE_TOO_LARGE, `a batch of ${batch.length} bytes`)
    }
    const incarnation = this.#incarnation
    let appended
    try {
      appended = this.#log.append(batch)
    } catch (error) {
      if (!(error instanceof ShardLogError)) throw error
      return this.#refused(error.errorCode, error.message)
    }
    const isCommitted = this.#log.highWatermark >= appended.offsetEnd
    if (!isCommitted) this.#awaitCommit(incarnation, appended.offsetEnd, appended.committed)
    // The append itself can stop this shard: a failed log dir gives up its partitions at once.
    if (incarnation !== this.#incarnation) return errorCodes.NOT_COORDINATOR
    assert(appended.offsetEnd > this.#appliedEnd, 'A batch lands behind all applied records')
    if (isCommitted) this.#committedEnd = appended.offsetEnd
    this.#appliedEnd = appended.offsetEnd
    return 0
  }

  #refused(logErrorCode: number, why: string): number {
    const { name, telemetry } = this.#options
    const fields = { shard: name, epoch: this.epoch, errorCode: logErrorCode }
    const level = logErrorCode === errorCodes.NOT_LEADER_OR_FOLLOWER ? 'info' : 'warn'
    telemetry.log(level, 'coordinator.append.failed', `Cannot append to ${name}: ${why}`, fields)
    return coordinatorError(logErrorCode)
  }

  #awaitCommit(incarnation: number, offsetEnd: number, committed: Promise<void>): void {
    committed.then(
      () => {
        if (incarnation === this.#incarnation) this.#committed(offsetEnd)
      },
      (error: unknown) => {
        if (incarnation === this.#incarnation) this.#commitFailed(error)
      },
    )
  }

  #committed(offsetEnd: number): void {
    // In another epoch, these offsets may hold other records than the ones this shard appended.
    if (this.#log.currentEpoch !== this.epoch) return this.#reset('failed')
    assert(offsetEnd <= this.#appliedEnd, 'Records are applied before they count as committed')
    this.#hasCommitFailed = false
    this.#committedEnd = Math.max(this.#committedEnd, offsetEnd)
    this.#commits.committed(this.#committedEnd)
    this.#armDeadline()
  }

  /** Discards the state, which includes records that failed to commit. Reloads if still leader. */
  #commitFailed(error: unknown): void {
    const { name, telemetry } = this.#options
    const message = error instanceof Error ? error.message : String(error)
    const level = isLeaderChange(error) ? 'info' : 'error'
    telemetry.log(level, 'coordinator.commit.failed', `${name} lost its log: ${message}`, {
      shard: name,
      epoch: this.epoch,
    })
    const isLed = this.#log.currentEpoch === this.epoch
    const isFirst = !this.#hasCommitFailed
    this.#hasCommitFailed = true
    this.#reset(isLed && isFirst ? 'loading' : 'failed')
    if (!isLed) return
    if (isFirst) void this.load()
    else this.#loadLater()
  }

  /** Calls `done` when all applied records are committed, or at once if `errorCode` is not 0. */
  #afterCommit(errorCode: number, done: (errorCode: number) => void): void {
    if (errorCode !== 0 || this.#committedEnd >= this.#appliedEnd) return done(errorCode)
    const deadlineMs = this.#options.clock.monotonicMs() + this.#options.commitTimeoutMs
    this.#commits.add({ offsetEnd: this.#appliedEnd, deadlineMs, done })
    if (this.#deadline === null) this.#armDeadline()
  }

  /** Like {@link #afterCommit}, but also waits for the proof that this node coordinates right now. */
  #afterProof(done: (errorCode: number) => void): void {
    const proof = this.#log.confirm(this.#options.commitTimeoutMs)
    const doneIf = (isConfirmed: boolean): void =>
      done(isConfirmed ? 0 : errorCodes.COORDINATOR_NOT_AVAILABLE)
    this.#afterCommit(0, (errorCode) => {
      if (errorCode !== 0) done(errorCode)
      else if (proof instanceof Promise) void proof.then(doneIf)
      else doneIf(proof)
    })
  }

  #armDeadline(): void {
    this.#deadline?.cancel()
    this.#deadline = null
    const { clock } = this.#options
    const next = this.#commits.nextDeadlineMs
    if (next === null) return
    this.#deadline = clock.after(Math.max(0, next - clock.monotonicMs()), () => {
      this.#deadline = null
      this.#commits.expire(clock.monotonicMs(), coordinatorError(errorCodes.REQUEST_TIMED_OUT))
      if (this.#deadline === null) this.#armDeadline()
    })
  }

  /** Ends the current incarnation: cancels timers, fails waiting requests and clears the state. */
  #reset(phase: ShardPhase): void {
    this.#incarnation += 1
    this.#phase = phase
    this.#reload?.cancel()
    this.#reload = null
    this.#timers.cancelAll()
    this.#commits.failAll(errorCodes.NOT_COORDINATOR)
    this.#armDeadline()
    const unanswered = [...this.#unanswered.values()]
    this.#unanswered.clear()
    for (const resolve of unanswered) resolve({ ok: false, errorCode: errorCodes.NOT_COORDINATOR })
    this.#state = this.#machine.blank()
  }
}

/** Every planned restart can cause this, and the next leader takes over. */
function isLeaderChange(error: unknown): boolean {
  return error instanceof ShardLogError && error.errorCode === errorCodes.NOT_LEADER_OR_FOLLOWER
}
