/** A user's program on either log. It starts again after each crash, and opens its store again and again. */
import { present } from '#foundation/base'
import type { Prng } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Machine, SimProcess } from '#foundation/simulated'
import { LogError } from '#libraries/embedded-log'
import type { LogEvent } from '#libraries/embedded-log'
import { check } from './checks.ts'
import { Handlers } from './handlers.ts'
import { checkNoneIsBack } from './messages.ts'
import type { Message } from './messages.ts'
import { DAY_MS } from './profile.ts'
import type { Store, StoreScene } from './scene.ts'
import { declaredSubscriber, Projection } from './subscribers.ts'
import type { Tables } from './tables.ts'
import { checkRanges, drawOrder, transact } from './transactions.ts'
import type { Order } from './transactions.ts'

export const JUMPS_MS = [900, 3_000, 2 * DAY_MS, 365 * DAY_MS].flatMap((it) => [it, -it])

interface Opening {
  readonly store: Store
  readonly handlers: Handlers
  /** What this instance has shown or answered. */
  depth: number
  shallClose: boolean
  isResting: boolean
}

interface Life {
  openAndWork(): Promise<void>
  /** Throws the error again unless the run explains it. */
  explain(error: unknown): unknown
  onDeath(): void
}

/** Returns the program's first process, and gives it a new one after each crash. */
export function keepStarting(
  program: Pick<Program, 'machine' | 'process' | 'starts'>,
  prng: Prng,
  life: Life,
): SimProcess {
  const { machine } = program
  if (!machine.isOn) machine.powerOn()
  program.starts += 1
  const process: SimProcess = machine.start('app', async () => {
    while (!process.isDead) {
      await life.openAndWork().catch((error: unknown) => process.isDead || life.explain(error))
      await sleep(process.io.clock, prng.int(1, 300))
    }
  })
  const restart = (): void => void (program.process = keepStarting(program, prng, life))
  process.own({
    die: () => {
      life.onDeath()
      machine.world.schedule(prng.int(1, 300), 'restart a program', restart)
    },
  })
  return process
}

export class Program {
  readonly machine: Machine
  readonly projection: Projection
  process: SimProcess
  starts = 0
  hasWrongClock = false
  /** Its callers end, and its store stays open. */
  shallRest = false
  #opening: Opening | null = null
  readonly #scene: StoreScene
  readonly #prng: Prng

  constructor(
    scene: StoreScene,
    machine: Machine,
    projection = new Projection(scene, machine.name),
  ) {
    this.machine = machine
    this.projection = projection
    this.#scene = scene
    this.#prng = scene.world.prng(`program ${machine.name}`)
    this.process = keepStarting(this, this.#prng, {
      openAndWork: () => this.#openAndWork(),
      explain: (error) => this.#explain(error),
      onDeath: () => void (this.#opening = null),
    })
  }

  get isResting(): boolean {
    return this.#opening?.isResting === true && this.#opening.handlers.isWanted
  }

  get store(): Store | undefined {
    return this.#opening?.store
  }

  /** How many messages wait in its view of the store. Null if it has none now. */
  waitingCount(): number | null {
    const opening = this.#opening
    if (opening === null || opening.shallClose || !this.isResting) return null
    return this.#read(opening).length
  }

  /** Closes its store, and opens it again. */
  reopen(): void {
    if (this.#opening !== null) this.#opening.shallClose = true
  }

  /** Tries one transaction. Resolves with false if a fault has prevented its answer. */
  async attempt(order: Order): Promise<boolean> {
    const opening = this.#opening
    if (opening === null || opening.shallClose) return false
    return this.#transact(opening, order).then(
      () => true,
      (error: unknown) => this.#explain(error, opening) ?? false,
    )
  }

  async #openAndWork(): Promise<void> {
    const scene = this.#scene
    const { clock } = this.process.io
    const { callers, keepIdsMs, sizeBytesMax, snapshotBytes, erases } = scene.plan
    const { depth } = scene.model
    // A deploy may leave the subscriber out. The log must then keep its transactions.
    const hasSubscriber = depth === 0 || this.shallRest || this.#prng.chance(0.85)
    const bank = declaredSubscriber(scene, clock, this.#prng, erases || snapshotBytes < 2 ** 20)
    const handlers = new Handlers(scene, this.process, this.#prng)
    const startMs = scene.world.nowMs
    const store = await scene.host.open<Tables>(this.process, {
      tables: ['rows', 'meta'],
      subscribers: hasSubscriber ? { bank } : {},
      onOvertaken() {},
      outboxes: handlers.settings,
      keepIdsMs,
      sizeBytesMax,
      snapshotBytes,
      onEvent: (event) => this.#checkEvent(event, handlers),
    })
    handlers.onOpened(store)
    const opening = { store, handlers, depth, shallClose: false, isResting: false }
    try {
      this.#note('has opened the store')
      checkNoneIsBack(this.#read(opening), startMs)
      if (store.log.start > 0) scene.host.count('openings of a trimmed log')
      await this.projection.follow(store, clock)
      this.#opening = opening
      const calling = Array.from({ length: callers }, () => this.#keepCalling(opening))
      // It may close in the middle of the other calls.
      await Promise.race(calling)
      if (opening.shallClose) calling.push(handlers.close(store))
      await Promise.all(calling)
      opening.shallClose ||= !hasSubscriber
      opening.isResting = true
      while (!opening.shallClose && handlers.isWanted) await sleep(clock, 200)
    } catch (error) {
      this.#explain(error)
    }
    opening.shallClose = true
    this.#opening = null
    await handlers.close(store)
  }

  async #keepCalling(opening: Opening): Promise<void> {
    const prng = this.#prng
    const { clock } = this.process.io
    while (!opening.shallClose && !this.shallRest) {
      if (this.hasWrongClock && prng.chance(0.1)) {
        this.machine.jumpWall(prng.pick(JUMPS_MS))
        this.#scene.host.count('jumps of a clock')
      }
      const calls = Array.from({ length: prng.pick([1, 1, 2, 4]) }, async (_, index) => {
        const stop = new AbortController()
        if (index > 0 && prng.chance(0.4)) await sleep(clock, 3 * prng.float())
        if (prng.chance(0.05)) clock.after(prng.pick([0, 1, 5, 500]), () => stop.abort())
        await this.#call(opening, stop.signal).catch((error: unknown) =>
          this.#explain(error, opening, stop.signal),
        )
      })
      await Promise.all(calls)
      if (!opening.shallClose) await sleep(clock, prng.int(0, this.#scene.plan.thinkMs))
    }
  }

  async #call(opening: Opening, signal: AbortSignal): Promise<void> {
    const { model, plan, host } = this.#scene
    const prng = this.#prng
    const dice = prng.float()
    if (dice < 0.015) {
      opening.shallClose = true
    } else if (dice < 0.04 && plan.erases) {
      const dropAnswers = prng.chance(0.6)
      model.mayLackAnswers ||= dropAnswers
      await opening.store.erase({ dropAnswers, waitMs: 1_500, signal })
      host.count('erasures')
    } else if (dice < 0.15) {
      const { depth } = model
      await opening.store.sync({ signal })
      opening.depth = Math.max(opening.depth, depth)
    } else if (dice > 0.2) {
      await this.#transact(opening, { ...drawOrder(this.#scene, prng), signal })
      // Most messages wait only for a moment after their transaction.
      if (!opening.shallClose && prng.chance(0.12)) await this.#discard(opening)
    }
    this.#read(opening)
  }

  async #transact(opening: Opening, order: Order): Promise<void> {
    const run = await transact(this.#scene, opening.store, opening.handlers.author, order)
    if (run === null) return
    opening.depth = Math.max(opening.depth, run.ending === 'write' ? run.depth : run.base.depth)
    this.#scene.host.onConfirmed()
  }

  async #discard(opening: Opening): Promise<void> {
    const { model, world, host } = this.#scene
    const waiting = this.#read(opening)
    if (waiting.length === 0) return
    const { outbox, id } = this.#prng.pick(waiting)
    // Of several with one id, the oldest goes.
    const message = present(
      waiting.find((it) => it.id === id),
      'It waits',
    )
    const discards = model.messages.discardsOf(id)
    this.#note(`discards ${id}`)
    discards.possible += 1
    const wasThere = await opening.store.discard(outbox, id).catch((error: unknown) => {
      if (error instanceof LogError && !error.mayBeStored) discards.possible -= 1
      throw error
    })
    if (wasThere) discards.confirmed += 1
    else discards.possible -= 1
    host.count(wasThere ? 'discards' : 'discards that came too late')
    message.goneMs ??= world.nowMs
    check(!this.#read(opening).includes(message), 'discard', `${id} still waits`)
  }

  /** Checks all that it can see. Returns the messages that wait in the outboxes that it declares. */
  #read(opening: Opening): Message[] {
    const { model } = this.#scene
    const {
      store,
      handlers: { declared },
    } = opening
    const { state, found } = store.read((view) => {
      const state = model.read(view, opening.depth)
      checkRanges(view, state.rows, this.#prng)
      return { state, found: model.messages.found(view, declared, state.waiting) }
    })
    model.measured(state, found, declared, store.stats())
    opening.depth = state.depth
    return found.filter(({ outbox }) => declared.includes(outbox))
  }

  /** Throws the error again unless the run explains it. */
  #explain(error: unknown, opening?: Opening, signal?: AbortSignal): undefined {
    if (!(error instanceof LogError)) throw error
    const { code, message } = error
    this.#note(`is told ${code}: ${message}`)
    this.#scene.host.count(`${code} errors`)
    const isExplained =
      (code === 'ABORTED' && signal?.aborted) ||
      (code === 'CLOSED' && opening?.shallClose) ||
      (code === 'BUSY' && message.startsWith('Cannot erase')) ||
      this.#scene.host.explains(error)
    check(isExplained, 'error', `${code}: ${message}`)
    if (opening && code === 'FAILED') opening.shallClose = true
  }

  #checkEvent({ event, message }: LogEvent, handlers: Handlers): void {
    // A stack would make the trace depend on the checkout.
    this.#note(`${event}: ${message.split('\n', 1)[0]}`)
    if (event === 'log.subscriber.failed') this.#scene.host.count('reported handlers')
    this.#scene.failing(() => {
      check(!event.startsWith('log.machine.'), 'error', `${event}: ${message}`)
      handlers.onEvent({ event, message })
    })
  }

  #note(what: string): void {
    this.#scene.world.note(`program: ${this.machine.name} ${what}`)
  }
}
