/** Moves the timed messages of one outbox into it when they are due. It looks only at the first. */
import { retryDelayMs } from '../../base/index.ts'
import { hasCode, messageOfThrown } from '../errors.ts'
import type { StoreContext } from '../host.ts'
import { Loop, RETRY_MS } from '../loop.ts'
import type { ServiceContext } from '../problems.ts'
import { dueMsOf, timersTable } from './format.ts'
import type { Lease } from './lease.ts'

/** A clock may jump, so no sleep is longer. */
const LOOK_MS = 1000
/** While another instance has the lease, it gets so long to move a timer without a race. */
const HEAD_START_MS = 2000
const MOVE_BYTES = 256 * 1024
/** How old a reading of the broker's clock may be: to move a timer by it, and to go on waiting. */
const READING_AGE_MS = { due: 30_000, waiting: 300_000 }

/** The time by which timers are due: on a cluster a broker's, of which it never runs ahead. */
export class TimerClock {
  readonly #context: StoreContext
  #reading = { wallMs: -Infinity, atMs: -Infinity }
  #pending: Promise<void> | null = null

  constructor(context: StoreContext) {
    this.#context = context
  }

  /** Null if the broker must be asked first, to tell whether `dueMs` has come. */
  nowMs(dueMs: number): number | null {
    const { io, topics, nowMs } = this.#context
    if (nowMs !== undefined) return nowMs()
    if (topics === undefined) return io.clock.wallMs()
    const ageMs = io.clock.monotonicMs() - this.#reading.atMs
    const wallMs = this.#reading.wallMs + ageMs
    return ageMs <= READING_AGE_MS[wallMs >= dueMs ? 'due' : 'waiting'] ? wallMs : null
  }

  read(): Promise<void> {
    const { io, topics } = this.#context
    const read = async (): Promise<void> => {
      const wallMs = (await (await topics?.())?.readClock()) ?? io.clock.wallMs()
      this.#reading = { wallMs, atMs: io.clock.monotonicMs() }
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
    this.#loop = new Loop(context, () => this.#step())
  }

  close(): Promise<void> {
    this.#loop.stop()
    return Promise.resolve()
  }

  #step(): number {
    const { machine, io, problems } = this.#context
    const [key] = machine.state.tables.get(this.#table)?.from('').next().value ?? []
    if (key === undefined) problems.clear(this.#table)
    if (key === undefined || this.#isBusy) return Infinity
    const monotonicMs = io.clock.monotonicMs()
    if (monotonicMs < this.#retryMs) return this.#retryMs
    const dueMs = dueMsOf(key) + (this.#lease?.isTaken ? HEAD_START_MS : 0)
    const nowMs = this.#clock.nowMs(dueMs)
    if (nowMs !== null && nowMs < dueMs) return monotonicMs + Math.min(LOOK_MS, dueMs - nowMs)
    void this.#attempt(nowMs)
    return Infinity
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
        sizeBytes += Buffer.byteLength(text) + 4 * (key.length + name.length)
        if (dueMsOf(key) > nowMs || (due.length > 0 && sizeBytes > this.#moveBytes)) break
        due.push([key, text])
      }
      for (const [key, text] of due) own.sender.fire(name, key, text)
    })
  }
}
