import type { Machine, World } from '#foundation/simulated'
import { check } from '../checks.ts'
import { failing } from '../scene.ts'
import type { Host } from '../scene.ts'
import { Model } from './model.ts'
import type { Message } from './model.ts'
import type { Outbox } from './tables.ts'

/** What all programs of a pipeline share. It outlives their processes. */
export class PipelineScene {
  readonly world: World
  readonly host: Host
  readonly model: Model
  readonly outboxes: readonly Outbox[]
  /** What the programs have reported, as `event: message`. */
  readonly reports: string[] = []
  /** The callers have ended, nothing fails by chance, and `done` sends nothing. */
  isCalm = false
  /** While it is false, the programs are deployed without their inbox. */
  readsInput: boolean
  isOrdered = true
  /** The inbox's function sets timers. A record that counts again would give two timers one id. */
  recordsSetTimers = false
  /** From when on the inbox reads. */
  fromMs: number | undefined
  /** Poisoned records throw, and so does the handler for this key. */
  isPoisonous = false
  /** That of the first record whose function has thrown for it. */
  poisonedOffset: number | null = null
  failingKey: string | null = null
  readonly #clocks: readonly Machine[]
  #aheadMs = 0
  #behindMs = 0

  /** @param clocks the machines whose time counts for timers */
  constructor(world: World, host: Host, clocks: readonly Machine[]) {
    this.world = world
    this.host = host
    this.model = new Model(host.count)
    this.outboxes = host.isShared ? ['jobs', 'alarms', 'events', 'events'] : ['jobs', 'alarms']
    this.readsInput = host.isShared
    this.#clocks = clocks
  }

  /** No clock that counts has been further ahead. Ask before and after one of them jumps. */
  latestMs(): number {
    const trueMs = this.world.wallStartMs + this.world.nowMs
    this.#aheadMs = Math.max(this.#aheadMs, ...this.#clocks.map(({ wallMs }) => wallMs - trueMs))
    this.#behindMs = Math.max(this.#behindMs, ...this.#clocks.map(({ wallMs }) => trueMs - wallMs))
    return Math.ceil(trueMs + this.#aheadMs) + 1
  }

  /** No clock that counts has been further behind. */
  earliestMs(): number {
    this.latestMs()
    return this.world.wallStartMs + this.world.nowMs - this.#behindMs
  }

  /** Call it for a message that has left the timers. */
  checkDue({ name, atMs = 0 }: Message, what: string): void {
    const earlyMs = atMs - this.latestMs()
    check(earlyMs <= 0, 'early', `${name} ${what} ${earlyMs} ms before its time`)
  }

  failing<T>(checks: () => T): T {
    return failing(this.world, checks)
  }
}
