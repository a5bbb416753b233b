/**
 * The simulator's scheduler: it advances virtual time, and runs events in order.
 *
 * Everything that happens is an event in one queue, ordered by virtual time and then by the order
 * of scheduling. After each event the world waits until no microtask is left. That makes ordinary
 * `await` code deterministic: the same seed gives the same trace.
 */
import { MinHeap, Prng } from '#foundation/base'
import { KilledError, withoutKilledRejections } from './rejections.ts'
import { seedFor, Trace } from './trace.ts'

export interface TimelineOptions {
  readonly seed: number
  /** The wall clock at the beginning. */
  readonly wallStartMs?: number
  /** Records what happens; by default nothing does. */
  readonly trace?: Trace
  /** The real functions, if the global ones may be fake timers. */
  readonly eventLoop?: EventLoop
}

interface EventLoop {
  readonly setImmediate: (callback: () => void) => unknown
  readonly nextTick: (callback: () => void) => void
}

export interface RunBounds {
  /** Stop when this much virtual time has passed. */
  readonly forMs?: number
  /** Stop before the next event once this returns true. */
  readonly until?: () => boolean
  /** Throw after this many events. */
  readonly eventsMax?: number
}

/** What the work of a machine's processes costs in world time: see `loop.ts`. Each default is 0. */
export interface WorkCosts {
  /** Each turn of the event loop. */
  readonly turnMs?: number
  /** Each callback: of a timer, of `soon`, for a chunk or a connection that arrives, and so on. */
  readonly callbackMs?: number
  /** Each call to the disk, and each write to a socket. */
  readonly callMs?: number
  /** Each byte that is read, written, received or sent. */
  readonly byteMs?: number
}

/** When a busy process's event loop runs an event. What the `kernel` does never waits for it. */
export type Phase = 'timers' | 'io' | 'soon' | 'kernel'

/** An event in the queue. It is dropped if it is cancelled or its process dies. */
export interface ScheduledEvent {
  readonly label: string
  readonly owner: Actor | null
  readonly run: () => void
  readonly phase: Phase
  atMs: number
  /** Orders events that have the same time. */
  order: number
  isCancelled: boolean
}

/** A resource that dies with its process. */
export interface Owned {
  /**
   * The kernel closes the resource and runs no callback. After a power cut it does not tell the
   * peer either.
   */
  die(isPowerCut: boolean): void
}

/** A machine, as its disk, its clocks and the network see it. */
export interface Host {
  readonly world: Timeline
  readonly name: string
  readonly address: string
  readonly hosts: ReadonlySet<string>
  readonly clockRate: number
  readonly isOn: boolean
  readonly costs: WorkCosts | null
  readonly linkBytesPerSecond: number
  readonly monotonicMs: number
  readonly wallMs: number
  powerCut(): void
}

/** A process's event loop, as the queue and the seams see it. `loop.ts` implements it. */
interface Loop {
  readonly idleMs: number
  readonly aheadMs: number
  readonly busyMs: number
  chargeCall(): void
  chargeBytes(sizeBytes: number): void
  defers(event: ScheduledEvent): boolean
  goOn(): void
}

/** A process, as the queue and its own seams see it. */
export interface Actor {
  readonly world: Timeline
  readonly name: string
  readonly machine: Host
  readonly loop: Loop
  readonly isDead: boolean
  readonly isFrozen: boolean
  readonly thawedMs: number
  readonly afterStep: (() => void) | null
  kill(): void
  park(event: ScheduledEvent): void
  own(resource: Owned): void
  disown(resource: Owned): void
}

const WALL_START_MS = Date.UTC(2026, 0, 1)
const EVENTS_MAX = 50_000_000
/**
 * After this many events the world waits for a real macrotask, so that Node.js reports unhandled
 * rejections.
 */
const MACROTASK_EVERY = 32

export class Timeline {
  readonly seed: number
  readonly trace: Trace
  readonly wallStartMs: number
  /** World time: virtual milliseconds since the start. The machines' clocks drift against it. */
  nowMs = 0
  eventCount = 0
  /** The owner of the event that is happening, with its microtasks; else null. */
  running: Actor | null = null
  /** Called before an event is queued, so that a driver that sleeps can wake up. */
  beforeSchedule: () => void = () => {}
  readonly #queue = new MinHeap<ScheduledEvent>((a, b) => a.atMs - b.atMs || a.order - b.order)
  readonly #loop: EventLoop
  #scheduled = 0
  #failure: unknown = null

  constructor(options: TimelineOptions) {
    this.seed = options.seed
    this.#loop = options.eventLoop ?? { setImmediate, nextTick: process.nextTick.bind(process) }
    this.wallStartMs = options.wallStartMs ?? WALL_START_MS
    this.trace = options.trace ?? Trace.none
  }

  /** A generator for one part of the world. The same name gives the same numbers, whatever else happens. */
  prng(part: string): Prng {
    return new Prng(seedFor(this.seed, part))
  }

  /**
   * Schedules `run` in `delayMs`. With an owner, it waits while that process is frozen and is
   * dropped if it dies. The delay begins when the running process has done its work so far.
   */
  schedule(
    delayMs: number,
    label: string,
    run: () => void,
    owner: Actor | null = null,
    phase: Phase = 'io',
  ): ScheduledEvent {
    this.beforeSchedule()
    const atMs = this.nowMs + (this.running?.loop.aheadMs ?? 0) + Math.max(0, delayMs)
    const event = { label, owner, run, phase, atMs, order: this.#scheduled++, isCancelled: false }
    this.#queue.push(event)
    return event
  }

  /** Queues an event of a thawed process again, to run now. */
  reschedule(event: ScheduledEvent): void {
    this.beforeSchedule()
    event.atMs = this.nowMs
    event.order = this.#scheduled++
    this.#queue.push(event)
  }

  /** Adds to the trace. */
  note(text: string): void {
    this.trace.record(this.nowMs, text)
  }

  /** Makes the current {@link run} throw this error. */
  fail(error: unknown): void {
    if (error instanceof KilledError) return
    this.#failure ??= error ?? new Error('A process failed without an error')
  }

  /**
   * Runs events until a bound is reached or none is left. Throws the error of a process that fails.
   */
  async run(bounds: RunBounds = {}): Promise<void> {
    const endMs = this.nowMs + (bounds.forMs ?? Infinity)
    const eventsEnd = this.eventCount + (bounds.eventsMax ?? EVENTS_MAX)
    await withoutKilledRejections(async () => {
      try {
        await this.#runUntil(endMs, eventsEnd, bounds)
      } finally {
        await macrotask(this.#loop)
      }
    })
  }

  async #runUntil(endMs: number, eventsEnd: number, bounds: RunBounds): Promise<void> {
    while (bounds.until?.() !== true) {
      const next = this.#queue.peek()
      if (next === undefined || next.atMs > endMs) {
        if (endMs !== Infinity) this.nowMs = endMs
        return
      }
      if (this.eventCount >= eventsEnd) throw new Error(`No end after ${this.eventCount} events`)
      this.#queue.pop()
      if (!this.#happen(next)) continue
      await this.#afterEvent()
      this.#endStep()
    }
  }

  /** When the next event is due; Infinity if there is none. */
  get nextAtMs(): number {
    while (this.#queue.peek()?.isCancelled === true) this.#queue.pop()
    return this.#queue.peek()?.atMs ?? Infinity
  }

  /** Runs the next event, for a driver that sets its own pace. Throws what a process failed with. */
  async step(): Promise<void> {
    const next = this.#queue.pop()
    if (next !== undefined && this.#happen(next)) await this.#afterEvent()
    this.#endStep()
  }

  #afterEvent(): Promise<void> {
    return this.eventCount % MACROTASK_EVERY === 0 ? macrotask(this.#loop) : quiescence(this.#loop)
  }

  /** Runs events until `promise` settles, and returns its result. */
  async settle<T>(promise: Promise<T>, bounds: RunBounds = {}): Promise<T> {
    let isSettled = false
    const mark = (): void => {
      isSettled = true
    }
    promise.then(mark, mark)
    await macrotask(this.#loop)
    await this.run({ ...bounds, until: () => isSettled || bounds.until?.() === true })
    if (!isSettled) {
      throw new Error(`Cannot settle the promise: nothing more happens at ${this.nowMs} ms`)
    }
    return promise
  }

  /** Runs the event. Returns false if it was cancelled, or its process is dead, frozen or busy. */
  #happen(event: ScheduledEvent): boolean {
    const { owner } = event
    if (event.isCancelled || owner?.isDead === true) return false
    if (event.atMs > this.nowMs) this.nowMs = event.atMs
    if (owner?.isFrozen === true) {
      owner.park(event)
      return false
    }
    if (owner?.loop.defers(event) === true) return false
    this.eventCount += 1
    this.running = owner
    this.note(event.label)
    try {
      event.run()
    } catch (error) {
      this.fail(error)
    }
    return true
  }

  /** Throws what a process or its {@link Actor.afterStep} failed with. */
  #endStep(): void {
    const { running } = this
    try {
      if (running?.isDead === false) running.afterStep?.()
    } catch (error) {
      this.fail(error)
    }
    this.running = null
    running?.loop.goOn()
    const failure = this.#failure
    this.#failure = null
    if (failure !== null) throw failure
  }
}

function macrotask({ setImmediate }: EventLoop): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve))
}

/**
 * Resolves when no microtask is left. Node runs a tick only then, and a tick costs a tenth of a
 * macrotask. The second tick runs after those that the last microtasks have queued.
 */
function quiescence({ nextTick }: EventLoop): Promise<void> {
  return new Promise((resolve) => nextTick(() => nextTick(resolve)))
}
