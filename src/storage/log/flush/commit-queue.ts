/**
 * Group commit for one log dir: callers wait here until their records are durable.
 *
 * A "round" runs at the end of an event loop iteration, and starts a flush for each log that has
 * waiters and no flush in flight. So the callers of one iteration share a flush, and callers that
 * arrive during their log's flush share the next one. Two frames may be in flight, but no log is in
 * both: a replay after a power cut relies on that.
 *
 * Logs with few unflushed bytes share one "frame": a single durable write to the log dir's commit
 * journal (a write-ahead file). All other logs fsync their own segments, concurrently. In both
 * cases the log's lock is held in the mode `shared`, so that no truncation runs meanwhile.
 */
import { assert } from '#foundation/base'
import type { Clock } from '#foundation/io'
import type { LogError } from '../errors.ts'
import { FrameBuilder } from '../journal/frame-builder.ts'
import type { Journal } from '../journal/journal.ts'
import { checkUsable } from '../log-state.ts'
import type { DurabilityWaiter, GroupCommit, LogState } from '../log-state.ts'
import { retryWithoutDescriptors } from './descriptor-retry.ts'
import { syncRecords } from './log-flush.ts'

export class GroupCommitQueue implements GroupCommit {
  readonly #clock: Clock
  readonly #journal: Journal | null
  /**
   * The waiters of each log, in arrival order. A log in this map is either in `#logsToFlush` or has
   * a flush in flight.
   */
  readonly #waiters = new Map<LogState, DurabilityWaiter[]>()
  /** The logs whose flush the next round should start. */
  readonly #logsToFlush = new Set<LogState>()
  readonly #beforeRoundCallbacks: (() => void)[] = []
  readonly #waitsForDescriptors: boolean
  #isScheduled = false

  constructor(clock: Clock, journal: Journal | null, waitsForDescriptors = false) {
    this.#waitsForDescriptors = waitsForDescriptors
    this.#clock = clock
    this.#journal = journal
    if (journal !== null)
      journal.onCanCommit = () => this.#scheduleRoundIf(this.#logsToFlush.size > 0)
  }

  add(log: LogState, waiter: DurabilityWaiter): void {
    assert(waiter.offsetEnd <= log.offsets.logEnd, 'Cannot wait for a flush beyond the log end')
    // `durableEnd` is the offset below which all records are fsynced.
    if (waiter.offsetEnd <= log.offsets.durableEnd) return waiter.resolve()
    const waiters = this.#waiters.get(log)
    if (waiters !== undefined) return void waiters.push(waiter)
    this.#waiters.set(log, [waiter])
    this.#enqueueLog(log)
  }

  /** Runs `append` at the start of the next round, so that its records share that flush. */
  beforeNextFlush(log: LogState, append: () => void): void {
    this.#beforeRoundCallbacks.push(append)
    // If the log has waiters, their flush is yet to begin, or its end schedules the round.
    this.#scheduleRoundIf(!this.#waiters.has(log))
  }

  beginFrame(log: LogState, bytes: Buffer): FrameBuilder | null {
    const journal = this.#journal
    if (journal === null || this.#waiters.has(log) || !log.lock.isAvailable('shared')) return null
    if (!journal.wouldWriteAhead(log, bytes.length)) return null
    const frame = new FrameBuilder()
    frame.addAhead(log, bytes)
    this.#waiters.set(log, [])
    this.#writeFrame(journal, frame)
    return frame
  }

  /**
   * Runs the scheduled round now. Before the queued writes, its frame takes the bytes from their
   * memory, and the device writes it while they go to the segments.
   */
  runRoundIfDue(): void {
    if (this.#isScheduled) this.#runRound()
  }

  /** Rejects the log's waiters that wait for a record at or above `offset`. */
  rejectFrom(log: LogState, offset: number, error: LogError): void {
    for (const waiter of this.#waiters.get(log) ?? []) waiter.rejectFrom?.(offset, error)
    for (const waiter of this.#removeWaiters(log, offset, Infinity)) waiter.reject(error)
  }

  #enqueueLog(log: LogState): void {
    this.#logsToFlush.add(log)
    // If the log needs the journal and the journal is busy, its `onCanCommit` callback schedules
    // the round.
    this.#scheduleRoundIf(
      this.#journal?.canCommit !== false || !this.#journal.wouldAcceptCommit(log),
    )
  }

  #scheduleRoundIf(isNeeded: boolean): void {
    if (!isNeeded || this.#isScheduled) return
    this.#isScheduled = true
    this.#clock.soon(() => this.runRoundIfDue())
  }

  #runRound(): void {
    while (this.#beforeRoundCallbacks.length > 0) this.#beforeRoundCallbacks.shift()?.()
    this.#isScheduled = false
    const journal = this.#journal
    const frame = new FrameBuilder()
    for (const log of this.#logsToFlush) {
      const isUnlocked = log.lock.isAvailable('shared')
      if (isUnlocked && journal?.wouldAcceptCommit(log) === true) {
        if (journal.canCommit && frame.add(log)) this.#logsToFlush.delete(log)
        continue
      }
      this.#logsToFlush.delete(log)
      // A background flush, or closing the log, may have made all records durable meanwhile.
      if (isUnlocked && log.offsets.durableEnd === log.offsets.logEnd) {
        this.#completeWaiters(log, log.env.health.failure)
      } else {
        // The journal counts the commits that bypass it, to decide when to create its file.
        journal?.recordBypass(log)
        void this.#syncSegments(log)
      }
    }
    if (frame.logs.length > 0) this.#writeFrame(journal as Journal, frame)
  }

  #writeFrame(journal: Journal, frame: FrameBuilder): void {
    const lockReleases = frame.logs.map(({ log }) => log.lock.acquireNow('shared'))
    journal.commit(frame, (outcome) => {
      for (const release of lockReleases) release()
      for (const { log } of frame.logs) {
        // `declined`: the journal did not write the frame, for example because it is full.
        if (outcome === 'declined') void this.#syncSegments(log)
        else this.#completeWaiters(log, outcome === 'durable' ? null : outcome)
      }
    })
  }

  async #syncSegments(log: LogState): Promise<void> {
    let failure: LogError | null = null
    const flush = (): Promise<void> =>
      log.lock.run('shared', () => {
        checkUsable(log)
        return syncRecords(log)
      })
    try {
      await (this.#waitsForDescriptors ? retryWithoutDescriptors(log.env, flush) : flush())
    } catch (error) {
      failure = log.env.health.handleBackgroundError(error)
    }
    this.#completeWaiters(log, failure)
  }

  #completeWaiters(log: LogState, failure: LogError | null): void {
    const completedWaiters = this.#removeWaiters(
      log,
      -1,
      failure === null ? log.offsets.durableEnd : Infinity,
    )
    if (this.#waiters.get(log)?.length === 0) this.#waiters.delete(log)
    else this.#enqueueLog(log)
    this.#scheduleRoundIf(this.#beforeRoundCallbacks.length > 0)
    for (const waiter of completedWaiters) {
      if (failure === null) waiter.resolve()
      else waiter.reject(failure)
    }
  }

  /** Removes and returns the log's waiters whose `offsetEnd` is above `low`, and at most `high`. */
  #removeWaiters(log: LogState, low: number, high: number): readonly DurabilityWaiter[] {
    const waiters = this.#waiters.get(log)
    if (waiters === undefined) return []
    const removed: DurabilityWaiter[] = []
    let keptCount = 0
    for (const waiter of waiters) {
      if (waiter.offsetEnd > low && waiter.offsetEnd <= high) removed.push(waiter)
      else waiters[keptCount++] = waiter
    }
    waiters.length = keptCount
    return removed
  }
}
