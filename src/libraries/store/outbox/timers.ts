/**
 * Moves the timed messages (timers) of one outbox into it when they are due, on a cluster by a
 * broker's clock. It leaves to `inbox/merge.ts` the timers that this instance merges with its
 * inboxes' records in time order.
 */
import { retryDelayMs } from '#foundation/base'
import { hasCode, messageOfThrown } from '../errors.ts'
import type { StoreContext } from '../host.ts'
import { Loop, RETRY_MS } from '../loop.ts'
import type { ServiceContext } from '../problems.ts'
import type { Entries } from '../view.ts'
import { dueMsOf, isOrderedTimer, timersTable } from './format.ts'
import type { Lease } from './lease.ts'

/** A clock may jump, so no sleep is longer. */
export const LOOK_MS = 1000
/** While another instance has the lease, it gets so long to move a timer without a race. */
const HEAD_START_MS = 2000
const MOVE_BYTES = 256 * 1024
/** After it has passed over the timers of the order, it pauses 1 ms for so many of them. */
const PASSED_A_MS = 100
/** How old a reading of the broker's clock may be: to move a timer by it, and to go on waiting. */
const READING_AGE_MS = { due: 30_000, waiting: 300_000 }

/** The time by which timers are due: on a cluster a broker's, of which it never runs ahead. */
export class TimerClock {
  readonly #context: StoreContext
  #reading: { readonly wallMs: number; readonly atMs: number } | null = null
  #lagMs = 0
  #pending: Promise<void> | null = null

  constructor(context: StoreContext) {
    this.#context = context
  }

  /** By how much the broker's clock may be ahead, because its answer has taken time. */
  get lagMs(): number {
    return this.#lagMs
  }

  /** The time by the last reading, however old that is. -Infinity before the first. */
  estimateMs(): number {
    const { io, topics, nowMs } = this.#context
    if (nowMs !== undefined) return nowMs()
    if (topics === undefined) return io.clock.wallMs()
    const reading = this.#reading
    return reading === null ? -Infinity : reading.wallMs + io.clock.monotonicMs() - reading.atMs
  }

  /** Null if the broker must be asked first, to tell whether `dueMs` has come. */
  nowMs(dueMs: number): number | null {
    const wallMs = this.estimateMs()
    if (this.#reading === null) return wallMs === -Infinity ? null : wallMs
    const ageMs = this.#context.io.clock.monotonicMs() - this.#reading.atMs
    return ageMs <= READING_AGE_MS[wallMs >= dueMs ? 'due' : 'waiting'] ? wallMs : null
  }

  read(): Promise<void> {
    const { io, topics } = this.#context
    const read = async (): Promise<void> => {
      const startMs = io.clock.monotonicMs()
      const wallMs = (await (await topics?.())?.readClock()) ?? io.clock.wallMs()
      this.#reading = { wallMs, atMs: io.clock.monotonicMs() }
      // The broker has rounded down to a millisecond.
      this.#lagMs = this.#reading.atMs - startMs + 1
    }
    return (this.#pending ??= read().finally(() => (this.#pending = null)))
  }
}

export class Timers {
  readonly #context: ServiceContext
  readonly #clock: TimerClock
  readonly #lease: Lease | null
  readonly #loop: Loop
  readonly #table: string
  readonly #hasOrder: boolean
  #isBusy = false
  #failureCount = 0
  #retryMs = 0
  /** Less than {@link MOVE_BYTES} in a log that takes only small batches. */
  #moveBytes = MOVE_BYTES

  constructor(context: ServiceContext, clock: TimerClock, lease: Lease | null) {
    this.#context = context
    this.#clock = clock
    this.#lease = lease
    this.#table = timersTable(context.name)
    this.#hasOrder = context.settings.inboxes.values().some((it) => it.isOrdered)
    this.#loop = new Loop(context, () => this.#step())
  }

  close(): Promise<void> {
    this.#loop.stop()
    return Promise.resolve()
  }

  #step(): number {
    const { machine, io, problems } = this.#context
    const rows = machine.state.tables.get(this.#table)
    if (!rows?.size) problems.clear(this.#table)
    if (!rows?.size || this.#isBusy) return Infinity
    const monotonicMs = io.clock.monotonicMs()
    if (monotonicMs < this.#retryMs) return this.#retryMs
    const key = this.#firstKey(rows.from(''))
    if (key === undefined) return Infinity
    const dueMs = dueMsOf(key) + (this.#lease?.isTaken ? HEAD_START_MS : 0)
    const nowMs = this.#clock.nowMs(dueMs)
    if (nowMs !== null && nowMs < dueMs) return monotonicMs + Math.min(LOOK_MS, dueMs - nowMs)
    void this.#attempt(nowMs)
    return Infinity
  }

  /** Passes over the timers of the order that are due. During a backlog they may be many. */
  #firstKey(rows: Entries): string | undefined {
    const nowMs = this.#clock.estimateMs()
    let passedCount = 0
    let key = rows.next().value?.[0]
    for (; key !== undefined && this.#isOfOrder(key) && dueMsOf(key) <= nowMs; passedCount++)
      key = rows.next().value?.[0]
    this.#retryMs = this.#context.io.clock.monotonicMs() + Math.floor(passedCount / PASSED_A_MS)
    return key
  }

  #isOfOrder(key: string): boolean {
    return this.#hasOrder && isOrderedTimer(key)
  }

  async #attempt(nowMs: number | null): Promise<void> {
    const { io, label, report, problems } = this.#context
    this.#isBusy = true
    try {
      await (nowMs === null ? this.#clock.read() : this.#move(nowMs))
      this.#failureCount = 0
      if (!this.#loop.isStopped) problems.clear(this.#table)
    } catch (error) {
      if (hasCode(error, 'TOO_LARGE') && this.#moveBytes > 1) {
        this.#moveBytes /= 2
        return
      }
      const delayMs = retryDelayMs(this.#failureCount++, RETRY_MS.max, RETRY_MS.first)
      this.#retryMs = io.clock.monotonicMs() + delayMs * (1 - io.entropy.random() / 2)
      // Instances that read the clock at the same moment disturb each other.
      if (this.#loop.isStopped || (nowMs === null && this.#failureCount < 4)) return
      const step = nowMs === null ? "read the broker's clock for" : 'move'
      const message = `Cannot ${step} the timed messages of ${label}. They wait, and it is tried again: ${messageOfThrown(error)}`
      report({ level: 'error', event: 'log.outbox.failed', message })
      problems.note(this.#table, message, () => this.#failureCount > 0)
    } finally {
      this.#isBusy = false
      this.#loop.wake()
    }
  }

  #move(nowMs: number): Promise<void> {
    const { name, transactor } = this.#context
    return transactor.transactOwn((own) => {
      const due: Array<[key: string, text: string]> = []
      let sizeBytes = 0
      for (const [key, text] of own.from(this.#table)) {
        if (dueMsOf(key) > nowMs) break
        if (this.#isOfOrder(key)) continue
        sizeBytes += Buffer.byteLength(text) + 4 * (key.length + name.length)
        if (due.length > 0 && sizeBytes > this.#moveBytes) break
        due.push([key, text])
      }
      for (const [key, text] of due) own.sender.fire(name, key, text)
    })
  }
}
