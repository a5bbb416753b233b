import { assert } from '../../base/index.ts'
import type { Clock } from '../../io/index.ts'
import type { LogError } from '../errors.ts'

/** The log that a {@link GroupCommit} flushes. */
export interface Committer {
  /** Returns the live log, not a copy. */
  log(): {
    readonly ends: { readonly logEnd: number; readonly durableEnd: number }
    readonly env: {
      readonly clock: Clock
      readonly journal: {
        readonly isReady: boolean
        readonly isShared: boolean
        readonly isBlocking: boolean
      } | null
    }
  }
  /** Moves the durable end to where the log ends now. Rejects with LogError. */
  commit(): Promise<void>
  /** Tries the same while the loop waits. False if it has done nothing. Throws LogError. */
  commitNow(): boolean
}

interface Waiting {
  readonly offsetEnd: number
  readonly resolve: () => void
  readonly reject: (error: LogError) => void
}

/**
 * Lets all callers that wait for a log's durability share commits.
 *
 * After a commit, its callers typically return one by one with their next records. Waiting for all
 * of them gives the largest group, but leaves the disk idle. So if gathering would take longer than
 * a commit, the commit starts with half of them, while the other half appends. The halves
 * join again as soon as that no longer holds, because each would wait for the other's commit.
 */
export class GroupCommit {
  readonly #committer: Committer
  #waiting: Waiting[] = []
  #stage: 'idle' | 'gathering' | 'committing' = 'idle'
  /** The number of waiting callers when the last commit ended. */
  #lastGroupSize = 0
  /** How long the last commit took. */
  #commitMs = Infinity
  /** When the last commit or pause ended, and how many callers have come since. */
  #sinceMs = 0
  #arrivals = 0
  /** The mean time between these callers. */
  #callerMs = 0

  constructor(committer: Committer) {
    this.#committer = committer
  }

  /** Resolves when all records below `offsetEnd` survive a power cut. */
  whenDurable(offsetEnd: number): Promise<void> {
    const { logEnd, durableEnd } = this.#committer.log().ends
    assert(offsetEnd <= logEnd, 'nobody waits for an offset beyond the log end')
    if (offsetEnd <= durableEnd) return Promise.resolve()
    return new Promise((resolve, reject) => {
      this.#waiting.push({ offsetEnd, resolve, reject })
      if (!this.#doesJournalGather()) this.#arrived()
      else if (this.#stage === 'idle') void this.#commit()
    })
  }

  /** Rejects the callers that wait for offsets at or above `offset`. */
  refuseFrom(offset: number, error: LogError): void {
    const refused = this.#take(({ offsetEnd }) => offsetEnd > offset)
    for (const { reject } of refused) reject(error)
  }

  #arrived(): void {
    const nowMs = this.#committer.log().env.clock.monotonicMs()
    if (this.#stage === 'idle') {
      this.#restartPace(nowMs)
      this.#gather()
      return
    }
    this.#arrivals += 1
    this.#callerMs = (nowMs - this.#sinceMs) / this.#arrivals
    if (this.#stage === 'gathering' && this.#isEnough()) void this.#commit()
  }

  /** Lets the callers of this turn join the next commit. */
  #gather(): void {
    this.#stage = 'gathering'
    this.#committer.log().env.clock.soon(() => {
      if (this.#stage !== 'gathering') return
      if (this.#waiting.length > 0) void this.#commit()
      else this.#stage = 'idle'
    })
  }

  /** A journal that several logs share gathers the callers of all of them. */
  #doesJournalGather(): boolean {
    const { journal } = this.#committer.log().env
    return journal?.isShared === true && journal.isReady
  }

  /** Measures the callers' pace anew from now on. */
  #restartPace(nowMs: number): void {
    this.#sinceMs = nowMs
    this.#arrivals = 0
    this.#callerMs = 0
  }

  /**
   * True if at least half as many callers wait as in the last group, and waiting for all of them
   * would take longer than a commit.
   */
  #isEnough(): boolean {
    const { length } = this.#waiting
    if (length * 2 < this.#lastGroupSize || length >= this.#lastGroupSize) return false
    // Nobody can append during a blocking commit, so an early one gains nothing.
    if (this.#committer.log().env.journal?.isBlocking === true) return false
    return this.#callerMs * this.#lastGroupSize > this.#commitMs
  }

  async #commit(): Promise<void> {
    const log = this.#committer.log()
    const { clock, journal } = log.env
    this.#stage = 'committing'
    const startedMs = clock.monotonicMs()
    try {
      const isDone = journal?.isBlocking === true && this.#committer.commitNow()
      if (!isDone) await this.#committer.commit()
    } catch (error) {
      this.#stage = 'idle'
      this.refuseFrom(-1, error as LogError)
      return
    }
    const nowMs = clock.monotonicMs()
    this.#commitMs = nowMs - startedMs
    this.#lastGroupSize = this.#waiting.length
    const { durableEnd } = log.ends
    const served = this.#take(({ offsetEnd }) => offsetEnd <= durableEnd)
    this.#goOn()
    this.#restartPace(nowMs)
    for (const { resolve } of served) resolve()
  }

  /** Decides what follows a commit, before its callers run. */
  #goOn(): void {
    const hasCallers = this.#waiting.length > 0
    const doesJournalGather = this.#doesJournalGather()
    if (doesJournalGather ? hasCallers : this.#isEnough()) void this.#commit()
    // The return of a group is timed from now on. A single caller cannot be halved.
    else if (hasCallers || (!doesJournalGather && this.#lastGroupSize > 1)) this.#gather()
    else this.#stage = 'idle'
  }

  /** Removes and returns the matching waiters. */
  #take(isMeant: (waiting: Waiting) => boolean): Waiting[] {
    const meant: Waiting[] = []
    const others: Waiting[] = []
    for (const waiting of this.#waiting) (isMeant(waiting) ? meant : others).push(waiting)
    this.#waiting = others
    return meant
  }
}
