/** All that has happened to the records of the share group's topic, and the checks on it. */
import { Violation } from '../../violation.ts'
import type { SharePlan } from '../profile.ts'

export const ACKNOWLEDGE = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const
export type Verdict = keyof typeof ACKNOWLEDGE

/** One record. */
export interface Job {
  /** No two records have the same. */
  readonly value: string
  readonly key: string
  readonly writtenMs: number
  /** No member ever accepts or rejects it. */
  readonly isPoison: boolean
  /** False while its transaction is open, and after an abort. */
  mayBeCommitted: boolean
  readonly deliveries: Delivery[]
}

/** One time that a leader has locked a record for a member. */
export interface Delivery {
  readonly job: Job
  readonly offset: number
  readonly count: number
  readonly member: string
  /** The node, its start and its leader epoch. Null if they changed during the request. */
  readonly tenure: string | null
  readonly askedMs: number
  readonly answeredMs: number
  /** Until then the lock lasts, as long as the session and the tenure do. */
  lockEndMs: number
  /** What the member has said of it at last, unless the leader has refused that. */
  verdict: Verdict | null
  /** When the leader acknowledged the verdict. */
  storedMs: number
}

export class Jobs {
  readonly #plan: SharePlan
  readonly #byValue = new Map<string, Job>()
  /** Fetches that may have locked records which no member got, and until when they could. */
  readonly #blindFetches: { readonly key: string; readonly endMs: number }[] = []

  constructor(plan: SharePlan) {
    this.#plan = plan
  }

  create(key: string, writtenMs: number, isPoison: boolean, mayBeCommitted: boolean): Job {
    const value = `${isPoison ? 'poison' : 'job'} ${this.#byValue.size}`
    const job = { value, key, writtenMs, isPoison, mayBeCommitted, deliveries: [] }
    this.#byValue.set(value, job)
    return job
  }

  /** The job with this value, which was read from that partition. */
  find(key: string, value: string): Job {
    const job = this.#byValue.get(value)
    if (job?.key === key) return job
    throw new Violation('made up', `${key} has the value '${value}', which nobody wrote to it`)
  }

  fetchedBlindly(key: string, endMs: number): void {
    this.#blindFetches.push({ key, endMs })
  }

  delivered(delivery: Delivery): void {
    const { job, count, tenure, askedMs } = delivery
    const { deliveryLimit, isReadCommitted } = this.#plan
    const fail = (checker: string, why: string): never => {
      throw new Violation(checker, `${describe(delivery)}, ${why}`)
    }
    if (isReadCommitted && !job.mayBeCommitted) fail('aborted record', 'but it is not committed')
    if (count < 1 || count > deliveryLimit) fail('delivery limit', `of at most ${deliveryLimit}`)
    for (const earlier of job.deliveries) {
      const after = `after ${describe(earlier)}`
      const stored = earlier.storedMs < askedMs ? earlier.verdict : null
      if (stored === 'accept' || stored === 'reject') fail('done is done', `${after}: ${stored}`)
      if (stored === 'release' && count <= earlier.count)
        fail('delivery count', `${after}: release`)
      if (count !== earlier.count) continue
      // A leader stores a delivery when it ends, so its successor may repeat the count. Only the last
      // delivery is stored before it is sent.
      if (count === deliveryLimit) fail('delivery limit', after)
      if (tenure !== null && tenure === earlier.tenure) fail('delivery count', after)
    }
    job.deliveries.push(delivery)
  }

  /** Call it when the member learns that its session has lasted until now. */
  checkLock(delivery: Delivery): void {
    const { job, tenure, count, lockEndMs } = delivery
    const thief = job.deliveries.find(
      (one) => one.tenure === tenure && one.count > count && one.answeredMs < lockEndMs,
    )
    if (tenure === null || thief === undefined) return
    throw new Violation('one holder', `${describe(thief)}, while ${describe(delivery)} is locked`)
  }

  /**
   * Call it when the group has finished with the partition.
   *
   * @param values what a consumer with the group's isolation level reads from it, by offset
   * @param letters the offsets that have a dead letter; null if the group has no such topic
   */
  checkFinished(
    key: string,
    values: ReadonlyMap<number, string>,
    letters: ReadonlySet<number> | null,
  ): void {
    for (const job of this.#byValue.values()) {
      const stray = job.deliveries.find(({ offset }) => values.get(offset) !== job.value)
      if (job.key !== key || stray === undefined) continue
      throw new Violation('aborted record', `${describe(stray)}, but consumers do not read it`)
    }
    for (const [offset, value] of values) {
      const job = this.find(key, value)
      const what = `${value} at ${key}@${offset}, after ${job.deliveries.length} deliveries,`
      const mayBeAccepted = job.deliveries.some(({ verdict }) => verdict === 'accept')
      const hasLetter = letters?.has(offset)
      if (!this.#mayBeDead(job)) {
        if (hasLetter === true)
          throw new Violation('dead letter', `${what} has one, and is not dead`)
        if (!mayBeAccepted) throw new Violation('skipped', `${what} is neither accepted nor dead`)
      }
      if (!mayBeAccepted && hasLetter === false) {
        throw new Violation('dead letter', `${what} is dead, and has none`)
      }
    }
    const stray = [...(letters ?? [])].find((offset) => !values.has(offset))
    if (stray === undefined) return
    throw new Violation('dead letter', `${key}@${stray} has one, and is no record for the group`)
  }

  #mayBeDead({ key, writtenMs, deliveries }: Job): boolean {
    if (deliveries.some(({ verdict }) => verdict === 'reject')) return true
    // Each fetch whose answer was lost may have used up a delivery.
    const isEnough = (count: number, sinceMs: number): boolean => {
      const blind = this.#blindFetches.filter((one) => one.key === key && one.endMs >= sinceMs)
      return count + blind.length >= this.#plan.deliveryLimit
    }
    return isEnough(0, writtenMs) || deliveries.some((one) => isEnough(one.count, one.askedMs))
  }
}

export function describe({ job, offset, count, member, tenure }: Delivery): string {
  return `delivery ${count} of ${job.key}@${offset} to ${member} by ${tenure ?? 'a changing leader'}`
}
