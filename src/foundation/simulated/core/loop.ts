/**
 * The event loop of a process whose work takes time. On a machine without {@link WorkCosts} it does
 * nothing, and each event runs when it is due.
 *
 * With costs, an event that is due waits for its phase, as in Node.js. A turn runs the timers, then
 * the I/O, then the callbacks of `soon`. Each phase takes what was waiting when it began.
 *
 * A callback runs at one moment of world time. What it costs puts the process ahead of the world:
 * its clocks show the later time, what it causes happens from then on, and its next callback waits
 * until the world has caught up. Each process has a core to itself.
 */
import type { Actor, ScheduledEvent, WorkCosts } from './timeline.ts'

/** The shortest turn, so that time passes for code that only yields. */
export const TURN_MS = 0.005
/** A shorter time is an error of rounding. */
const ROUNDING_MS = 1e-6
const PHASES = ['timers', 'io', 'soon'] as const

export class SimLoop {
  /** The time that all its work has taken. */
  busyMs = 0
  /** The time in which it had nothing to do, if its work takes time. */
  idleMs = 0
  readonly #process: Actor
  readonly #label: string
  readonly #waiting: Record<(typeof PHASES)[number], ScheduledEvent[]> = {
    timers: [],
    io: [],
    soon: [],
  }
  /** What is left of the current phase, the next event last. */
  #current: ScheduledEvent[] = []
  /** The phases of this turn that have not begun. */
  #phases: Array<(typeof PHASES)[number]> = []
  #waitingCount = 0
  #busyUntilMs = 0
  #isStepDue = false

  constructor(process: Actor) {
    this.#process = process
    this.#label = `loop ${process.name}`
  }

  /** How far its work has taken the process beyond world time. */
  get aheadMs(): number {
    return Math.max(0, this.#busyUntilMs - this.#process.world.nowMs)
  }

  /** Charges a call to a disk or a socket. */
  chargeCall(): void {
    this.#charge(this.#costs?.callMs ?? 0)
  }

  /** Charges bytes that move from or to a file or a socket. */
  chargeBytes(sizeBytes: number): void {
    this.#charge(sizeBytes * (this.#costs?.byteMs ?? 0))
  }

  /** Returns true if the event, which is due, must wait for its turn. The loop then runs it. */
  defers(event: ScheduledEvent): boolean {
    if (event.phase === 'kernel' || (this.#costs === null && this.#waitingCount === 0)) return false
    const idleMs = this.#process.world.nowMs - this.#busyUntilMs
    if (this.#waitingCount === 0 && idleMs > ROUNDING_MS) {
      this.idleMs += idleMs
      this.#beginTurn()
    }
    this.#waiting[event.phase].push(event)
    this.#waitingCount += 1
    this.goOn()
    return true
  }

  /** Schedules the next callback, if one waits, for the time when the work so far is done. */
  goOn(): void {
    if (this.#isStepDue || this.#waitingCount === 0) return
    this.#isStepDue = true
    const { world } = this.#process
    world.schedule(this.aheadMs, this.#label, () => this.#step(), this.#process, 'kernel')
  }

  get #costs(): WorkCosts | null {
    return this.#process.machine.costs
  }

  #charge(costMs: number): void {
    if (costMs === 0) return
    this.busyMs += costMs
    this.#busyUntilMs = Math.max(this.#busyUntilMs, this.#process.world.nowMs) + costMs
  }

  /** Begins a turn, or runs one callback. The world calls {@link goOn} after its microtasks. */
  #step(): void {
    this.#isStepDue = false
    // Sending is charged between two callbacks.
    if (this.aheadMs > ROUNDING_MS) return
    while (this.#current.length === 0) {
      const phase = this.#phases.shift()
      if (phase === undefined) return this.#beginTurn()
      this.#current = this.#waiting[phase].splice(0).toReversed()
    }
    const event = this.#current.pop() as ScheduledEvent
    this.#waitingCount -= 1
    if (event.isCancelled) return
    this.#process.world.note(event.label)
    this.#charge(this.#costs?.callbackMs ?? 0)
    event.run()
  }

  #beginTurn(): void {
    this.#phases = [...PHASES]
    this.#charge(Math.max(TURN_MS, this.#costs?.turnMs ?? 0))
  }
}
