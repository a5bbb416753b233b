import { assert } from '../../base/index.ts'
import type { Clock } from '../../io/index.ts'
import type { LogError } from '../errors.ts'

/** What makes a log durable for those who wait. */
export interface Committer {
  log(): {
    readonly logEnd: number
    readonly durableEnd: number
    readonly env: {
      readonly clock: Clock
      readonly journal: { readonly isReady: boolean } | null
    }
  }
  /** Moves the durable end to where the log ends now. Rejects with LogError. */
  commit(): Promise<void>
}

interface Waiting {
  readonly offsetEnd: number
  readonly resolve: () => void
  readonly reject: (error: LogError) => void
}

/**
 * Those who wait for a log to be durable share its commits. Who was served comes back with the next record, one after the other, and the commit that begins when
 * all are back serves the most at once. Where that takes longer than a commit, though, the disk would stand still meanwhile: there one half appends while the other is made
 * durable.
 */
export class GroupCommit {
  readonly #committer: Committer
  #waiting: Waiting[] = []
  #stage: 'idle' | 'gathering' | 'committing' = 'idle'
  /** How many waited at the same time, when last a commit ended. */
  #company = 0
  /** How long the last commit took. */
  #commitMs = Infinity
  /** When the gathering began, and how many were there already. */
  #sinceMs = 0
  #before = 0

  constructor(committer: Committer) {
    this.#committer = committer
  }

  /** Resolves when all below `offsetEnd` survives a power cut. */
  whenDurable(offsetEnd: number): Promise<void> {
    const log = this.#committer.log()
    assert(offsetEnd <= log.logEnd, `Cannot wait for ${offsetEnd}: the log ends at ${log.logEnd}`)
    if (offsetEnd <= log.durableEnd) return Promise.resolve()
    return new Promise((resolve, reject) => {
      this.#waiting.push({ offsetEnd, resolve, reject })
      if (this.#stage === 'idle') this.#gather()
      else if (this.#stage === 'gathering' && this.#isEnough()) void this.#commit()
    })
  }

  /** Refuses those who wait for offsets at and above `offset`. */
  refuseFrom(offset: number, error: LogError): void {
    const refused = this.#take(({ offsetEnd }) => offsetEnd > offset)
    for (const { reject } of refused) reject(error)
  }

  /** What is ready at this moment shares the next commit. A journal sees to that for all its logs together. */
  #gather(): void {
    const { clock, journal } = this.#committer.log().env
    if (journal?.isReady === true) {
      void this.#commit()
      return
    }
    this.#stage = 'gathering'
    this.#sinceMs = clock.monotonicMs()
    this.#before = this.#waiting.length
    clock.soon(() => {
      if (this.#stage !== 'gathering') return
      if (this.#waiting.length > 0) void this.#commit()
      else this.#stage = 'idle'
    })
  }

  /** Half of those who waited last time are here, and all would take longer than a commit. */
  #isEnough(): boolean {
    const { length } = this.#waiting
    if (length * 2 < this.#company || length >= this.#company) return false
    const gatheredMs = this.#committer.log().env.clock.monotonicMs() - this.#sinceMs
    return (gatheredMs / (length - this.#before)) * this.#company > this.#commitMs
  }

  async #commit(): Promise<void> {
    const log = this.#committer.log()
    const { clock } = log.env
    this.#stage = 'committing'
    const startedMs = clock.monotonicMs()
    try {
      await this.#committer.commit()
    } catch (error) {
      this.#stage = 'idle'
      this.refuseFrom(-1, error as LogError)
      return
    }
    this.#commitMs = clock.monotonicMs() - startedMs
    this.#company = this.#waiting.length
    const { durableEnd } = log
    const served = this.#take(({ offsetEnd }) => offsetEnd <= durableEnd)
    if (this.#waiting.length === 0) this.#stage = 'idle'
    else if (this.#waiting.length < served.length) this.#gather()
    else void this.#commit()
    for (const { resolve } of served) resolve()
  }

  /** Takes those out of the list who fit. */
  #take(isMeant: (waiting: Waiting) => boolean): Waiting[] {
    const meant: Waiting[] = []
    const others: Waiting[] = []
    for (const waiting of this.#waiting) (isMeant(waiting) ? meant : others).push(waiting)
    this.#waiting = others
    return meant
  }
}
