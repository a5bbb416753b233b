/**
 * The one queue in which callers wait until the records of a log dir's logs are durable.
 *
 * This is group commit: a round runs at the end of a turn of the event loop, and begins a flush for
 * each log that has waiters and no flush under way. So the callers of one turn share a flush, and
 * those who come during a flush share the next.
 *
 * Logs with few new bytes share one frame of the journal. All others sync their own segments, side
 * by side. Either way the log's lock is held in mode `flush`, so that no truncation runs meanwhile.
 */
import { assert } from '../../base/index.ts'
import type { Clock } from '../../io/index.ts'
import type { LogError } from '../errors.ts'
import { JournalDraft } from '../journal/draft.ts'
import type { Journal } from '../journal/journal.ts'
import { checkUsable } from '../log-state.ts'
import type { DurabilityWaiter, DurabilityWaiters, LogState } from '../log-state.ts'
import { syncRecords } from './log-flush.ts'

export class CommitQueue implements DurabilityWaiters {
  readonly #clock: Clock
  readonly #journal: Journal | null
  /** The waiters of each log, in the order of their arrival. Such a log is due or being flushed. */
  readonly #waiters = new Map<LogState, DurabilityWaiter[]>()
  /** The logs that wait for a round. */
  readonly #due = new Set<LogState>()
  readonly #beforeRound: (() => void)[] = []
  #isScheduled = false

  constructor(clock: Clock, journal: Journal | null) {
    this.#clock = clock
    this.#journal = journal
    if (journal !== null) journal.onFree = () => this.#schedule(this.#due.size > 0)
  }

  add(log: LogState, waiter: DurabilityWaiter): void {
    assert(waiter.offsetEnd <= log.ends.logEnd, 'nobody waits for an offset beyond the log end')
    if (waiter.offsetEnd <= log.ends.durableEnd) return waiter.resolve()
    const waiters = this.#waiters.get(log)
    if (waiters !== undefined) return void waiters.push(waiter)
    this.#waiters.set(log, [waiter])
    this.#makeDue(log)
  }

  beforeNextFlush(append: () => void): void {
    this.#beforeRound.push(append)
    this.#schedule(true)
  }

  rejectFrom(log: LogState, offset: number, error: LogError): void {
    for (const waiter of this.#take(log, offset, Infinity)) waiter.reject(error)
  }

  #makeDue(log: LogState): void {
    this.#due.add(log)
    // A busy journal asks for the next round itself, when it is free again.
    this.#schedule(this.#journal?.isFree !== false || !this.#journal.wouldAcceptCommit(log))
  }

  #schedule(isNeeded: boolean): void {
    if (!isNeeded || this.#isScheduled) return
    this.#isScheduled = true
    this.#clock.soon(this.#round)
  }

  readonly #round = (): void => {
    while (this.#beforeRound.length > 0) this.#beforeRound.shift()?.()
    this.#isScheduled = false
    const journal = this.#journal
    const draft = new JournalDraft()
    for (const log of this.#due) {
      const isUnlocked = log.lock.isFree('flush')
      if (isUnlocked && journal?.wouldAcceptCommit(log) === true) {
        if (journal.isFree && draft.add(log)) this.#due.delete(log)
        continue
      }
      this.#due.delete(log)
      // A full flush or the close of the log may have done the work meanwhile.
      if (isUnlocked && log.ends.durableEnd === log.ends.logEnd) {
        this.#flushEnded(log, log.env.health.failure)
      } else {
        journal?.noteBypass(log)
        void this.#syncSegments(log)
      }
    }
    if (draft.members.length > 0) this.#writeFrame(journal as Journal, draft)
  }

  #writeFrame(journal: Journal, draft: JournalDraft): void {
    const releases = draft.members.map(({ log }) => log.lock.hold('flush'))
    journal.commit(draft, (outcome) => {
      for (const release of releases) release()
      for (const { log } of draft.members) {
        if (outcome === 'declined') void this.#syncSegments(log)
        else this.#flushEnded(log, outcome === 'durable' ? null : outcome)
      }
    })
  }

  async #syncSegments(log: LogState): Promise<void> {
    let failure: LogError | null = null
    try {
      await log.lock.run('flush', () => {
        checkUsable(log)
        return syncRecords(log)
      })
    } catch (error) {
      failure = log.env.health.handleBackgroundError(error)
    }
    this.#flushEnded(log, failure)
  }

  #flushEnded(log: LogState, failure: LogError | null): void {
    const answered = this.#take(log, -1, failure === null ? log.ends.durableEnd : Infinity)
    if (this.#waiters.get(log)?.length === 0) this.#waiters.delete(log)
    else this.#makeDue(log)
    for (const waiter of answered) {
      if (failure === null) waiter.resolve()
      else waiter.reject(failure)
    }
  }

  /** Removes and returns the log's waiters whose `offsetEnd` is above `low`, and at most `high`. */
  #take(log: LogState, low: number, high: number): readonly DurabilityWaiter[] {
    const waiters = this.#waiters.get(log)
    if (waiters === undefined) return []
    const taken: DurabilityWaiter[] = []
    let keptCount = 0
    for (const waiter of waiters) {
      if (waiter.offsetEnd > low && waiter.offsetEnd <= high) taken.push(waiter)
      else waiters[keptCount++] = waiter
    }
    waiters.length = keptCount
    return taken
  }
}
