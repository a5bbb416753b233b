/**
 * Tracks the delivery state of one share-partition's records (KIP-932): acquires, acknowledges,
 * releases and archives them, and expires their locks. Does no I/O, and reads no clock.
 *
 * Every change takes effect at once and is never rolled back. The stored state follows later: each
 * change raises {@link ShareWindow.version}, and {@link ShareWindow.changesSince} returns the
 * changes that are not stored yet. For each offset the pair of delivery count and state only grows,
 * and the share coordinator keeps the highest pair. So a write may be repeated or arrive late.
 */
import { assert, INT32_MAX } from '#foundation/base'
import type { StateBatch } from '#kafka/coordinator-records/share-state'
import { errorCodes } from '#kafka/protocol'
import { ACCEPT, GAP, refusal, REJECT, RELEASE, RENEW } from './acknowledgements.ts'
import type { Acknowledgement, ShareRequestRefusal } from './acknowledgements.ts'
import type { LogBatch } from './batches.ts'
import { noCounts } from './census.ts'
import type { WindowCensus } from './census.ts'
import type { ShareRules } from './rules.ts'
import {
  ACKNOWLEDGED,
  ACQUIRED,
  ARCHIVED,
  ARCHIVING,
  AVAILABLE,
  isDone,
  lengthOf,
  Runs,
} from './runs.ts'
import type { OffsetRange, Run } from './runs.ts'
import { Selection } from './selection.ts'
import type { AcquireRequest } from './selection.ts'

/**
 * Taking a batch whole may exceed the limit of record locks by this much. A compressed batch can
 * have millions of records, whose states would not fit into one write.
 */
export const OVERSHOOT_MAX = 10_000

export interface StoredState {
  readonly startOffset: number
  readonly stateBatches: readonly StateBatch[]
}

export interface DeadRange extends OffsetRange {
  readonly deliveryCount: number
  readonly isRejected: boolean
}

export class ShareWindow {
  readonly counts = noCounts()
  readonly #runs: Runs
  #version = 0

  /** Offsets that the state leaves out were never delivered, as far as anybody knows. */
  constructor({ startOffset, stateBatches }: StoredState, rules: ShareRules) {
    this.#runs = new Runs(startOffset)
    for (const { firstOffset, lastOffset, deliveryState, deliveryCount } of stateBatches) {
      const isKept = deliveryState >= ACKNOWLEDGED && deliveryState <= ARCHIVED
      for (const run of this.#runs.within(firstOffset, lastOffset + 1)) {
        run.state = isKept ? deliveryState : AVAILABLE
        run.deliveryCount = Math.max(0, deliveryCount)
        if (run.state === AVAILABLE && deliveryCount > 0) run.company = lengthOf(run)
        // The cause is not stored.
        run.isRejected = run.state === ARCHIVING && deliveryCount < rules.deliveriesMax
      }
    }
    this.#markExhaustedDead(rules)
    this.#runs.normalize()
    if (this.start > startOffset) this.#version += 1
  }

  /** All records below are done. */
  get start(): number {
    return this.#runs.start
  }

  /** Rises with each change that must be stored. */
  get version(): number {
    return this.#version
  }

  /** When the first lock ends; Infinity if there is none. */
  get lockEndMs(): number {
    return this.#runs.all.reduce((endMs, run) => Math.min(endMs, run.lockEndMs), Infinity)
  }

  /** Where a fetch reads. Records that come again go before new ones. */
  get nextOffset(): number {
    return this.#runs.all.find(({ state }) => state === AVAILABLE)?.first ?? this.#runs.end
  }

  /** True if records wait for their dead letters. */
  get hasDead(): boolean {
    return this.#runs.all.some(({ state }) => state === ARCHIVING)
  }

  /** The first `countMax` records that wait for their dead letters. */
  dead(countMax: number): DeadRange[] {
    const ranges: DeadRange[] = []
    let room = countMax
    for (const run of this.#runs.all) {
      if (run.state !== ARCHIVING || room === 0) continue
      const count = Math.min(room, lengthOf(run))
      ranges.push({ ...run, end: run.first + count })
      room -= count
    }
    return ranges
  }

  /** How many offsets below `visibleEnd` wait for delivery. New ones count only while there is room. */
  backlog(visibleEnd: number, { locksMax }: ShareRules): number {
    const { load, end, all } = this.#runs
    let count = load < locksMax ? Math.max(0, visibleEnd - end) : 0
    for (const run of all) {
      if (run.state === AVAILABLE) count += Math.max(0, Math.min(run.end, visibleEnd) - run.first)
    }
    return count
  }

  /**
   * Locks records for a member, and archives the offsets on the way that have no record for it.
   *
   * @param batches what the log has from `readOffset` on, which was {@link nextOffset}
   */
  acquire(
    readOffset: number,
    batches: readonly LogBatch[],
    wanted: AcquireRequest,
    rules: ShareRules,
    nowMs: number,
  ): Selection {
    const runs = this.#runs
    this.#markExhaustedDead(rules)
    const limitEnd = runs.end + rules.locksMax - runs.load
    const firstEnd = Math.max(runs.end, limitEnd)
    const lastEnd = Math.max(runs.end, limitEnd + (wanted.isExact ? 0 : OVERSHOOT_MAX))
    const selection = new Selection(wanted, rules.deliveriesMax)
    let offset = readOffset
    for (const batch of batches) {
      if (offset >= firstEnd || !selection.wants(batch)) break
      this.#passOver(offset, batch.isDeliverable ? batch.first : batch.end)
      offset = batch.end
      if (!batch.isDeliverable || batch.first >= firstEnd) continue
      selection.offer(batch, runs.within(batch.first, Math.min(batch.end, lastEnd)))
    }
    for (const range of selection.ranges) {
      assert(range.deliveryCount <= rules.deliveriesMax, 'Cannot deliver beyond the limit')
      for (const run of runs.within(range.first, range.end)) {
        assert(run.state === AVAILABLE, 'Cannot acquire a record that is locked or done')
        this.#lock(run, wanted.memberId, nowMs + rules.lockMs)
        run.deliveryCount = range.deliveryCount
        run.company = lengthOf(range)
        // Only the last delivery is stored, so that no later leader repeats it.
        if (run.deliveryCount === rules.deliveriesMax) run.version = ++this.#version
      }
    }
    runs.normalize()
    return selection
  }

  /** Undoes an acquisition that the member never heard of. */
  takeBack(memberId: string, { ranges }: Selection): void {
    for (const { first, end, deliveryCount } of ranges) {
      for (const run of this.#runs.within(first, end)) {
        if (run.memberId !== memberId || run.deliveryCount !== deliveryCount) continue
        this.#unlock(run, AVAILABLE)
        run.deliveryCount -= 1
        if (run.deliveryCount === 0) run.company = 0
      }
    }
    this.#runs.normalize()
  }

  /**
   * Applies all acknowledgements, or none. Offsets below the start are passed over, as in Kafka.
   * Unlike in Kafka, a member whose lock has ended may still acknowledge a record that nobody has
   * acquired since: to refuse would only have finished work done again. Nor is a renewal
   * below the start passed over, so that its sender learns that the lock is gone.
   */
  acknowledge(
    memberId: string,
    acknowledgements: readonly Acknowledgement[],
    rules: ShareRules,
    nowMs: number,
  ): ShareRequestRefusal | null {
    let refused: ShareRequestRefusal | null = null
    for (const one of acknowledgements) refused ??= this.#check(memberId, one, rules)
    for (const { first, end, type } of refused === null ? acknowledgements : []) {
      for (const run of this.#runs.within(first, end))
        this.#apply(run, memberId, type, rules, nowMs)
    }
    this.#runs.normalize()
    return refused
  }

  /** Releases all that a member holds, because its session has ended. */
  releaseAll(memberId: string, rules: ShareRules): void {
    for (const run of this.#runs.all) {
      if (run.memberId !== memberId) continue
      this.counts.released += lengthOf(run)
      this.#endLock(run, rules)
    }
    this.#runs.normalize()
  }

  /** Releases the records whose locks have ended. */
  expire(nowMs: number, rules: ShareRules): void {
    for (const run of this.#runs.all) {
      if (run.lockEndMs > nowMs) continue
      this.counts.lockTimeouts += lengthOf(run)
      this.#endLock(run, rules)
    }
    this.#runs.normalize()
  }

  /** The offsets that {@link followLogStart} would archive. */
  availableBelow(logStart: number): OffsetRange[] {
    const { all, end } = this.#runs
    return [...all.filter(({ state }) => state === AVAILABLE), { first: end, end: logStart }]
      .filter(({ first }) => first < logStart)
      .map((range) => ({ first: range.first, end: Math.min(range.end, logStart) }))
  }

  /** Archives what the log has deleted. A member may still acknowledge what it holds of that. */
  followLogStart(logStart: number): void {
    if (logStart <= this.start) return
    this.#passOver(this.start, logStart)
    this.#runs.normalize()
  }

  /** Archives records whose dead letters are written. */
  archive(ranges: readonly OffsetRange[]): void {
    for (const { first, end } of ranges) {
      for (const run of this.#runs.within(first, end)) {
        assert(run.state === ARCHIVING, 'Cannot archive a record that is not dead')
        this.#finish(run, ARCHIVED)
      }
    }
    this.#runs.normalize()
  }

  /** What a store lacks that has all up to `version`. A lock is stored as a release. */
  changesSince(version: number): StoredState & { readonly deliveryCompleteCount: number } {
    const stateBatches: StateBatch[] = []
    let doneCount = 0
    for (const run of this.#runs.all) {
      if (isDone(run)) doneCount += lengthOf(run)
      if (run.version <= version) continue
      stateBatches.push({
        firstOffset: run.first,
        lastOffset: run.end - 1,
        deliveryState: run.state === ACQUIRED ? AVAILABLE : run.state,
        deliveryCount: run.deliveryCount,
      })
    }
    const deliveryCompleteCount = Math.min(doneCount, INT32_MAX)
    return { startOffset: this.start, deliveryCompleteCount, stateBatches }
  }

  census(): WindowCensus {
    const { start, end, all } = this.#runs
    const count = (runs: readonly Run[]) => runs.reduce((sum, run) => sum + lengthOf(run), 0)
    const locked = all.filter(({ state }) => state === ACQUIRED)
    const byMember = Map.groupBy(locked, ({ memberId }) => memberId ?? '')
    return {
      startOffset: start,
      endOffset: end,
      acquired: count(locked),
      members: Array.from(byMember, ([memberId, runs]) => ({ memberId, acquired: count(runs) })),
      waiting: count(all.filter(({ state }) => state === AVAILABLE)),
      archiving: count(all.filter(({ state }) => state === ARCHIVING)),
      done: count(all.filter(isDone)),
    }
  }

  checkInvariants(): void {
    this.#runs.checkInvariants()
  }

  #check(memberId: string, one: Acknowledgement, rules: ShareRules): ShareRequestRefusal | null {
    const { first, end, type } = one
    const refuse = (errorCode: number, problem: string): ShareRequestRefusal =>
      refusal(errorCode, `Cannot acknowledge offsets ${first} to ${end - 1}: ${problem}`)
    if (end > this.#runs.end) {
      return refuse(errorCodes.INVALID_REQUEST, `none from ${this.#runs.end} on was acquired`)
    }
    if (type === RENEW && !rules.mayRenew) {
      return refuse(errorCodes.INVALID_RECORD_STATE, 'share.renew.acknowledge.enable is false')
    }
    if (type === RENEW && first < this.start) {
      return refuse(errorCodes.INVALID_RECORD_STATE, `offset ${first} is finished`)
    }
    const foreign = this.#runs
      .within(first, end)
      .find((run) => (run.memberId ?? run.formerMemberId) !== memberId)
    if (foreign === undefined) return null
    return refuse(errorCodes.INVALID_RECORD_STATE, `the member has no lock on ${foreign.first}`)
  }

  #apply(run: Run, memberId: string, type: number, rules: ShareRules, nowMs: number): void {
    const { counts } = this
    switch (type) {
      case GAP:
        return this.#finish(run, ARCHIVED)
      case ACCEPT:
        counts.accepted += lengthOf(run)
        return this.#finish(run, ACKNOWLEDGED)
      case RELEASE:
        counts.released += lengthOf(run)
        return this.#release(run, rules)
      case REJECT:
        counts.rejected += lengthOf(run)
        return this.#markDead(run, rules, true)
      default:
        counts.renewed += lengthOf(run)
        this.#lock(run, memberId, nowMs + rules.lockMs)
    }
  }

  /** Releases a run whose owner has not acknowledged it, and may yet do so. */
  #endLock(run: Run, rules: ShareRules): void {
    const { memberId } = run
    this.#release(run, rules)
    if (run.state === AVAILABLE) run.formerMemberId = memberId
  }

  #release(run: Run, rules: ShareRules): void {
    if (run.deliveryCount >= rules.deliveriesMax) return this.#markDead(run, rules, false)
    this.#unlock(run, AVAILABLE)
    run.version = ++this.#version
  }

  /** The limit may have been lowered, or an earlier leader has made the last delivery. */
  #markExhaustedDead(rules: ShareRules): void {
    for (const run of this.#runs.all) {
      const isExhausted = run.state === AVAILABLE && run.deliveryCount >= rules.deliveriesMax
      if (isExhausted) this.#markDead(run, rules, false)
    }
  }

  #markDead(run: Run, { deadLetterTopic }: ShareRules, isRejected: boolean): void {
    this.counts.dead += lengthOf(run)
    this.#finish(run, deadLetterTopic === null ? ARCHIVED : ARCHIVING)
    run.isRejected = isRejected && run.state === ARCHIVING
  }

  /** Archives the available offsets of a range in which the log has nothing to deliver. */
  #passOver(first: number, end: number): void {
    for (const run of this.#runs.within(first, end)) {
      if (run.state === AVAILABLE) this.#finish(run, ARCHIVED)
    }
  }

  /** The run is never delivered again. */
  #finish(run: Run, state: number): void {
    this.#unlock(run, state)
    run.company = 0
    run.isRejected = false
    run.version = ++this.#version
  }

  #lock(run: Run, memberId: string, lockEndMs: number): void {
    run.state = ACQUIRED
    run.memberId = memberId
    run.formerMemberId = null
    run.lockEndMs = lockEndMs
  }

  #unlock(run: Run, state: number): void {
    run.state = state
    run.memberId = run.formerMemberId = null
    run.lockEndMs = Infinity
  }
}
