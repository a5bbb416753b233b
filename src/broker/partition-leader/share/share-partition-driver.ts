/**
 * Runs one share-partition under one leader epoch and one state epoch. The driver feeds the window
 * (window.ts) with events from the log, the clock and the requests, and has the share coordinator
 * store the changes. When either epoch ends the driver closes, and a new driver begins with the
 * stored state.
 */
import { assert } from '#foundation/base'
import type { Timer } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import { refusal } from './acknowledgements.ts'
import type { Acknowledgement, ShareRequestRefusal } from './acknowledgements.ts'
import type { SharePartitionStats, ShareCounts } from './census.ts'
import { DeadLetters } from './dead-letters.ts'
import type { LedShare, ShareEnv } from './environment.ts'
import { isLed, isSourceOfJobQueue, nameOf, NOT_LEADER } from './environment.ts'
import type { LoadedState } from './loading.ts'
import { LogReader } from './log-reader.ts'
import { rulesOf } from './rules.ts'
import type { ShareRules } from './rules.ts'
import { lengthOf } from './runs.ts'
import type { Selection, AcquireRequest } from './selection.ts'
import { StalenessCheck } from './staleness-check.ts'
import { StateWriter } from './state-writer.ts'
import { ShareWindow } from './window.ts'

/** The answers to a write which say that the stored state is no longer this driver's. */
const FENCES: ReadonlySet<number> = new Set([
  errorCodes.FENCED_LEADER_EPOCH,
  errorCodes.FENCED_STATE_EPOCH,
  errorCodes.INVALID_REQUEST,
])

export interface Delivery {
  /** Whole batches, in pooled memory that the caller owns. */
  readonly records: Buffer
  readonly selection: Selection
}

export class SharePartitionDriver {
  readonly #env: ShareEnv
  readonly #led: LedShare
  readonly #stateEpoch: number
  readonly #loadedAtMs: number
  readonly #window: ShareWindow
  readonly #writer: StateWriter
  readonly #reader: LogReader
  readonly #staleness: StalenessCheck
  readonly #deadLetters: DeadLetters
  readonly #events: { wake(): void; lost(): void }
  /** Each change of the metadata may change the rules. */
  #rules: { readonly image: unknown; readonly value: ShareRules } | null = null
  /** One timer serves all locks. It may be due before any of them. */
  #expiry: { readonly dueMs: number; readonly timer: Timer } | null = null
  /** The last read that found no batch: a gap reaches up to the end that was visible. */
  #barren = { offset: -1, visibleEnd: -1 }
  #isReading = false
  /** A fetch waits for a proof or for another's read, and must hear when that has ended. */
  #isAwaited = false
  #isClosed = false

  /**
   * @param events `wake`: waiting fetches should look again; `lost`: the stored state is no longer
   * this driver's, so its owner must close it
   */
  constructor(
    env: ShareEnv,
    led: LedShare,
    state: LoadedState,
    events: { wake(): void; lost(): void },
  ) {
    const { stateEpoch } = state
    this.#env = env
    this.#led = led
    this.#stateEpoch = stateEpoch
    this.#loadedAtMs = env.node.io.clock.wallMs()
    this.#events = events
    this.#window = new ShareWindow(state, this.rules)
    this.#writer = new StateWriter(this.#window, state.storedStart, {
      clock: env.node.io.clock,
      contain: led.contain,
      write: (changes) =>
        env.states.write({ ...led.key, leaderEpoch: led.leader.epoch, stateEpoch, ...changes }),
      onAnswer: (answer) => this.#written(answer),
    })
    this.#reader = new LogReader(led.partition, env)
    const parts = { window: this.#window, writer: this.#writer, changed: () => this.#changed() }
    this.#staleness = new StalenessCheck(env, led, state, { ...parts, lost: () => events.lost() })
    this.#deadLetters = new DeadLetters(env, led, { ...parts, rules: () => this.rules })
    this.#changed()
  }

  get rules(): ShareRules {
    const { node } = this.#env
    const image = node.image()
    if (this.#rules?.image !== image) {
      this.#rules = { image, value: rulesOf(node, this.#led.key.groupId) }
    }
    return this.#rules.value
  }

  get counts(): Readonly<ShareCounts> {
    return this.#window.counts
  }

  /** True if dropping the driver would lose nothing. */
  get canBeDropped(): boolean {
    const window = this.#window
    return this.#writer.isPersisted && window.lockEndMs === Infinity && !window.hasDead
  }

  /**
   * About how many records wait for delivery. None are delivered before the start is stored, or
   * while writes fail: their acknowledgements would fail too.
   */
  get backlog(): number {
    const writer = this.#writer
    if (!this.#isLive || writer.isFailing || writer.storedStart < 0) return 0
    const { visibleEnd, offset } = this.#barren
    if (visibleEnd === this.#visibleEnd && offset === this.#window.nextOffset) return 0
    return this.#window.backlog(this.#visibleEnd, this.rules)
  }

  /** True if a follower is silent, so that {@link mayAcquire} may stay false for many seconds. */
  get isStalled(): boolean {
    return this.#staleness.isStalled
  }

  /** An estimate; Infinity before the first read. */
  get bytesPerRecord(): number {
    return this.#reader.bytesPerOffset
  }

  /**
   * True if {@link backlog} is right for a session that has named the partition at `addedMs`.
   * Otherwise the watchers hear when it is.
   */
  isCurrent(addedMs: number): boolean {
    return this.#orAwait(this.#staleness.hasStateEpoch(addedMs) && this.#writer.storedStart >= 0)
  }

  /** True if a fetch that arrived at `arrivedMs` may acquire now. Otherwise the watchers hear. */
  mayAcquire(arrivedMs: number): boolean {
    return this.#orAwait(this.#staleness.hasLead(arrivedMs) && !this.#isReading)
  }

  /** Asks whether the stored state is still this driver's. If not, it is lost. */
  checkStoredState(): void {
    this.#staleness.hasStateEpoch(this.#nowMs)
  }

  /**
   * Locks records for a member. Resolves with null if it gets none after all, and with the size of
   * the first batch if that exceeds the wish's room.
   */
  async acquire(
    wanted: AcquireRequest,
    isWanted: () => boolean,
  ): Promise<Delivery | ShareRequestRefusal | number | null> {
    assert(!this.#isReading, 'Cannot read for two fetches at once: they would find the same')
    const window = this.#window
    const place = { offset: window.nextOffset, visibleEnd: this.#visibleEnd }
    const recordsMax = Math.min(wanted.recordsMax, this.rules.locksMax)
    let outcome = this.#reader.read(
      place.offset,
      { ...wanted, recordsMax },
      this.rules.isReadCommitted,
    )
    if (outcome instanceof Promise) {
      this.#isReading = true
      outcome = await outcome.finally(() => (this.#isReading = false))
    }
    const { errorCode, records, oversizedBatchBytes } = outcome
    if (oversizedBatchBytes !== undefined) {
      // Other fetches have waited for the end of this read.
      this.#changed()
      return oversizedBatchBytes
    }
    // The log start has passed the offset meanwhile.
    const isFailed = errorCode !== 0 && errorCode !== errorCodes.OFFSET_OUT_OF_RANGE
    if (!isFailed && records.length === 0) this.#barren = place
    const batches = this.#isLive && isWanted() ? this.#reader.batchesOf(outcome) : []
    const selection = window.acquire(place.offset, batches, wanted, this.rules, this.#nowMs)
    this.#changed()
    const isRefused = selection.hasLastDelivery && (await this.#writer.stored()) !== null
    if (isRefused) {
      window.takeBack(wanted.memberId, selection)
      this.#changed()
    }
    if (isRefused || selection.recordCount === 0) {
      this.#env.buffers.release(records)
      return isFailed ? refusal(errorCode) : null
    }
    for (const range of selection.ranges) {
      window.counts.deliveries += lengthOf(range)
      if (range.deliveryCount > 1) window.counts.redeliveries += lengthOf(range)
    }
    return { records: await this.#reader.keep(records, selection), selection }
  }

  /** Takes effect at once. Resolves with null when that is committed. */
  acknowledge(
    memberId: string,
    acknowledgements: readonly Acknowledgement[],
  ): Promise<ShareRequestRefusal | null> {
    const refused = this.#window.acknowledge(memberId, acknowledgements, this.rules, this.#nowMs)
    if (refused !== null) return Promise.resolve(refused)
    this.#changed()
    return this.#writer.stored()
  }

  releaseAll(memberId: string): void {
    this.#led.contain(() => {
      this.#window.releaseAll(memberId, this.rules)
      this.#changed()
    })
  }

  /** Call it when the log's start or its visible end may have moved. */
  logChanged(isWatched: boolean): void {
    if (this.#led.partition.log.logStart > this.#window.start) this.#changed()
    else if (isWatched) this.#wakeFetches()
  }

  /** Passes over the records that a job queue has missed, and describes them. Null if there are none. */
  takeDeleted(): string | null {
    if (!this.#isLive || !this.#mustReportDeleted) return null
    const { logStart } = this.#led.partition.log
    const ranges = this.#window.availableBelow(logStart)
    const [lowest, highest] = [ranges[0], ranges.at(-1)]
    if (lowest === undefined || highest === undefined) return null
    this.#window.followLogStart(logStart)
    this.#changed()
    const count = ranges.reduce((sum, range) => sum + lengthOf(range), 0)
    const details = `Offsets ${lowest.first} to ${highest.end - 1} were deleted, with ${count} unfinished`
    this.#env.log.log('warn', 'share.records_deleted', `${details}, from ${nameOf(this.#led)}`)
    return details
  }

  close(): void {
    this.#isClosed = true
    this.#expiry?.timer.cancel()
    this.#writer.close(NOT_LEADER)
    this.#deadLetters.close()
  }

  census(): SharePartitionStats {
    const { key, partition, leader } = this.#led
    return {
      ...key,
      ...this.#window.census(),
      topic: partition.topic,
      leaderEpoch: leader.epoch,
      stateEpoch: this.#stateEpoch,
      deadLetterProblem: this.#deadLetters.problem,
      loadedAtMs: this.#loadedAtMs,
      counts: { ...this.counts },
    }
  }

  checkInvariants(): void {
    const window = this.#window
    window.checkInvariants()
    assert(this.#writer.storedStart <= window.start, 'The stored start skips no record')
    const dueMs = this.#expiry?.dueMs ?? Infinity
    assert(!this.#isLive || dueMs <= window.lockEndMs, 'A timer ends each lock')
  }

  get #nowMs(): number {
    return this.#env.node.io.clock.monotonicMs()
  }

  get #isLive(): boolean {
    return !this.#isClosed && isLed(this.#led)
  }

  get #mustReportDeleted(): boolean {
    const led = this.#led
    return led.partition.log.logStart > this.#window.start && isSourceOfJobQueue(this.#env, led)
  }

  get #visibleEnd(): number {
    const { partition } = this.#led
    return this.rules.isReadCommitted ? partition.lastStableOffset : partition.highWatermark
  }

  #orAwait(isReady: boolean): boolean {
    this.#isAwaited ||= !isReady
    return isReady
  }

  /** Does all that a change of the window may call for. */
  #changed(): void {
    if (!this.#isLive) return
    if (!this.#mustReportDeleted) this.#window.followLogStart(this.#led.partition.log.logStart)
    this.#writer.follow()
    this.#deadLetters.follow()
    this.#watchLocks()
    this.#wakeFetches()
  }

  #wakeFetches(): void {
    if (!this.#isAwaited && this.backlog === 0) return
    this.#isAwaited = false
    this.#events.wake()
  }

  #watchLocks(): void {
    const dueMs = this.#window.lockEndMs
    if (dueMs >= (this.#expiry?.dueMs ?? Infinity)) return
    this.#expiry?.timer.cancel()
    const delayMs = Math.max(0, Math.ceil(dueMs - this.#nowMs))
    const timer = this.#env.node.io.clock.after(delayMs, () =>
      this.#led.contain(() => this.#expireLocks()),
    )
    this.#expiry = { dueMs, timer }
  }

  #expireLocks(): void {
    this.#expiry = null
    this.#window.expire(this.#nowMs, this.rules)
    this.#changed()
  }

  #written({ errorCode, errorMessage }: ShareRequestRefusal): void {
    if (this.#isClosed) return
    if (FENCES.has(errorCode)) return this.#events.lost()
    if (errorCode !== 0) {
      const message = `Cannot store the state of ${nameOf(this.#led)}, which delivers nothing meanwhile: ${errorMessage ?? `error ${errorCode}`}`
      this.#env.log.log('warn', 'share.state_unavailable', message)
    }
    this.#wakeFetches()
  }
}
