/**
 * Serves a group of inboxes under one lease, in one instance. All inboxes whose records are merged
 * in timestamp order (`merge.ts`) form one group. Each inbox that has left that order forms its own
 * group.
 *
 * It fetches while a transaction is being stored. While no other instance has the lease it watches the
 * topics, and claims the lease only when there is something to store.
 */
import { retryDelayMs } from '#foundation/base'
import { within } from '#foundation/io'
import { messageOfThrown } from '../errors.ts'
import { sha256 } from '../format.ts'
import { Loop, RETRY_MS } from '../loop.ts'
import type { Lease } from '../outbox/lease.ts'
import type { TimerClock } from '../outbox/timers.ts'
import type { SharedContext } from '../problems.ts'
import type { Settings } from '../settings.ts'
import type { Topics } from '../topics.ts'
import { Applier } from './applier.ts'
import { Fetcher } from './fetcher.ts'
import { inboxTable } from './format.ts'
import { Inbox, QUIET_FAILURES } from './inbox.ts'
import type { Wait } from './merge.ts'
import type { InboxSettings } from './settings.ts'

const CLOSE_WAIT_MS = 5000
/** The pause before a batch that cannot be decoded is fetched again. */
const UNREADABLE_MS = 2000

export interface GroupPlan {
  /** Also that of its lease. */
  readonly name: string
  readonly inboxes: ReadonlyArray<readonly [topic: string, settings: InboxSettings]>
  readonly isOrdered: boolean
  /** Those whose timers it fires. */
  readonly outboxes: readonly string[]
}

/**
 * The name of the order's lease derives from all that the order serves. So an instance with other inboxes or
 * outboxes, as in a deploy, has a lease of its own, and nothing waits for a holder that lacks it. The two
 * then race for what they share, and the positions' rows let each record count once.
 */
export function inboxGroupsOf({ inboxes, outboxes, outboxTopics }: Settings): GroupPlan[] {
  const ordered = [...inboxes].filter(([, it]) => it.isOrdered)
  const groups = [...inboxes]
    .filter(([, it]) => !it.isOrdered)
    .map((it): GroupPlan => ({
      name: inboxTable(it[0]),
      inboxes: [it],
      isOrdered: false,
      outboxes: [],
    }))
  if (ordered.length === 0) return groups
  const served = [...outboxes.keys()].filter((it) => outboxes.get(it) ?? outboxTopics.has(it))
  const hash = sha256(JSON.stringify([ordered.map(([topic]) => topic), served]), 'hex')
  const name = `order:${hash.slice(0, 16)}`
  return [{ name, inboxes: ordered, isOrdered: true, outboxes: served }, ...groups]
}

interface Services {
  readonly topics: () => Promise<Topics>
  readonly clock: TimerClock
  readonly lease: Lease
}

export class InboxGroup {
  readonly #context: SharedContext
  readonly #isOrdered: boolean
  readonly #clock: TimerClock
  readonly #lease: Lease
  readonly #loop: Loop
  readonly #inboxes: readonly Inbox[]
  readonly #fetcher: Fetcher
  readonly #applier: Applier
  #applying: Promise<void> | null = null
  #hasApplied = false
  /** When the broker's clock may be read. Infinity while that is under way. */
  #readClockAtMs = 0
  #clockFailureCount = 0

  constructor(context: SharedContext, plan: GroupPlan, { topics, clock, lease }: Services) {
    const { name, isOrdered, outboxes } = plan
    const loop = new Loop(context, () => this.#step())
    const inboxes = plan.inboxes.map(([topic, settings]) => {
      const label = `the inbox '${topic}' of ${context.settings.label}`
      return new Inbox({ ...context, name: topic, label }, settings, topics, loop)
    })
    this.#context = context
    this.#isOrdered = isOrdered
    this.#clock = clock
    this.#lease = lease
    this.#loop = loop
    this.#inboxes = inboxes
    this.#fetcher = new Fetcher({
      name,
      inboxes,
      isOrdered,
      topics,
      loop,
      clock: context.io.clock,
      timerClock: clock,
    })
    this.#applier = new Applier(context, { inboxes, isOrdered, outboxes, clock })
  }

  /** It never rejects. */
  async close(): Promise<void> {
    const { io, machine } = this.#context
    this.#loop.stop()
    if (this.#applying !== null) await within(io.clock, CLOSE_WAIT_MS, this.#applying)
    await this.#lease.close(machine)
  }

  #step(): number {
    const { machine, io } = this.#context
    const lease = this.#lease
    const nowMs = io.clock.monotonicMs()
    lease.noticeSnapshot(machine.state, machine.appliedEnd)
    const wait = this.#applying === null ? this.#findWait(nowMs) : null
    if (wait === null && lease.isHeld) this.#applying ??= this.#apply()
    this.#pauseUnreadable(nowMs)
    const times = [
      lease.isTaken ? lease.takenUntilMs : this.#fetcher.run(nowMs, wait?.isTooOld),
      wait?.needsClock ? this.#readClockIfDue(nowMs) : (wait?.untilMs ?? Infinity),
      ...this.#inboxes.map((it) => it.describeIfDue(nowMs)),
      lease.maintain(machine, wait === null, this.#loop.wake, true),
    ]
    return Math.min(...times)
  }

  /**
   * Null if there is something to store.
   *
   * An instance with another lease may move a position all the time. If this one dropped its cursor at each
   * move, it might never know the next record of every partition. So the holder first uses what it has
   * fetched. A cursor that is out of date only holds up more than it must, and its records do not count.
   */
  #findWait(nowMs: number): Wait | null {
    const lease = this.#lease
    const follow = (): boolean => this.#inboxes.filter((it) => it.followRows(nowMs)).length > 0
    if (this.#hasApplied || !lease.isHeld || !this.#isOrdered) follow()
    this.#hasApplied = false
    if (lease.isTaken) return { kind: 'wait' }
    const wait = this.#applier.findWait(nowMs)
    if (wait === null || this.#fetcher.isReading) return wait
    return follow() ? this.#applier.findWait(nowMs) : wait
  }

  async #apply(): Promise<void> {
    await this.#applier.apply()
    this.#applying = null
    this.#hasApplied = true
    this.#loop.wake()
  }

  #pauseUnreadable(nowMs: number): void {
    for (const inbox of this.#inboxes) {
      for (const cursor of inbox.cursors.values()) {
        if (cursor.unreadable === null) continue
        inbox.reportUnread(cursor, cursor.unreadable.error)
        cursor.unreadable = null
        cursor.fetchAtMs = nowMs + UNREADABLE_MS
      }
    }
  }

  /** Returns the time at which to call again. */
  #readClockIfDue(nowMs: number): number {
    if (nowMs >= this.#readClockAtMs) void this.#readClock()
    return this.#readClockAtMs
  }

  async #readClock(): Promise<void> {
    const { io, settings, report } = this.#context
    this.#readClockAtMs = Infinity
    try {
      await this.#clock.read()
      this.#readClockAtMs = this.#clockFailureCount = 0
    } catch (error) {
      const delayMs = retryDelayMs(this.#clockFailureCount++, RETRY_MS.max, RETRY_MS.first)
      // Instances that read the clock at the same moment disturb each other.
      this.#readClockAtMs = io.clock.monotonicMs() + delayMs * (1 - io.entropy.random() / 2)
      const message = `Cannot read the broker's clock for the timers that the inboxes of ${settings.label} have set. They and the records after them wait, and it is tried again: ${messageOfThrown(error)}`
      if (this.#clockFailureCount >= QUIET_FAILURES && !this.#loop.isStopped)
        report({ level: 'error', event: 'log.inbox.failed', message })
    }
    this.#loop.wake()
  }
}
