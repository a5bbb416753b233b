/**
 * The outboxes of one opening of a store. Its handlers are slow, throw, hang and return late, and its
 * `done` fails. They check what they get, and when.
 */
import { present } from '#foundation/base'
import type { Prng } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { SimProcess } from '#foundation/simulated'
import { LogError } from '#libraries/embedded-log'
import type { LogEvent, OutboxMessage, Transaction } from '#libraries/embedded-log'
import { Violation } from '../violation.ts'
import { check, checkEqual } from './checks.ts'
import { OUTBOXES } from './messages.ts'
import type { Message, OutboxName } from './messages.ts'
import type { Attempt, Conduct, Deploy, Holder, Settings, Store, StoreScene } from './scene.ts'
import type { Note, Tables } from './tables.ts'
import { work } from './transactions.ts'
import type { Author } from './transactions.ts'

/** As the guide says. */
const CLOSE_WAIT_MS = 5_000
const OVERDUE_MS = 60_000
/** A process has run its overdue timers so long after a pause. */
const THAW_MS = 100

const isRunning = (it: Attempt): boolean => it.outcome === 'running' && !it.signal.aborted
const hasSucceeded = (it?: Attempt): boolean => it?.outcome === 'returned' && !it.signal.aborted

export class Handlers implements Holder {
  readonly process: SimProcess
  readonly declared: readonly OutboxName[]
  closedMs: number | null = null
  readonly #scene: StoreScene
  readonly #prng: Prng
  readonly #deploys: Readonly<Record<OutboxName, Deploy>>
  readonly #timeoutMs: number
  readonly #lastAttempts = new Map<Message, Attempt>()
  /** A result must be JSON, so a handler returns its attempt's index in this list. */
  readonly #returned: Attempt[] = []
  /** The messages whose results were reported as not stored. */
  readonly #unfinished = new Set<Message>()
  /** Failures of `handle`, less their reports. */
  #unreportedCount = 0
  #orphanCount = 0
  #closingMs = Infinity
  #hasLeftResults = false
  #store: Store | null = null
  /** The opening has reported that it cannot store which outboxes need a `done`. */
  #isDoneInDoubt = false

  constructor(scene: StoreScene, process: SimProcess, prng: Prng) {
    this.process = process
    this.#scene = scene
    this.#prng = prng
    const usual = scene.openingCount++ < scene.plan.openingsWithoutDone ? 'has no done' : 'handles'
    const draw = (): Deploy =>
      scene.deploy ??
      (prng.chance(0.75) ? usual : prng.pick(['has no done', 'only sends', 'lacks it']))
    this.#deploys = { mails: draw(), payouts: draw() }
    this.declared = OUTBOXES.filter((outbox) => this.#deploys[outbox] !== 'lacks it')
    this.#timeoutMs = prng.pick([300, 1_000, 30_000])
    for (const outbox of this.author.outboxesWithDone) scene.model.messages.mayNeedDone.add(outbox)
  }

  /** Call it as soon as the store is open. */
  onOpened(store: Store): void {
    this.#store = store
    if (this.#isDoneInDoubt) return
    for (const it of this.author.outboxesWithDone) this.#scene.model.messages.needDone.add(it)
  }

  get author(): Author {
    const outboxesWithDone = OUTBOXES.filter((outbox) => this.#deploys[outbox] === 'handles')
    return { prng: this.#prng, outboxes: this.declared, outboxesWithDone }
  }

  /** False if the scene asks for another deploy by now. */
  get isWanted(): boolean {
    const { deploy } = this.#scene
    return deploy === null || OUTBOXES.every((outbox) => this.#deploys[outbox] === deploy)
  }

  get settings(): NonNullable<Settings['outboxes']> {
    return Object.fromEntries(this.declared.map((outbox) => [outbox, this.#optionsOf(outbox)]))
  }

  /** Closes the store. Whatever was handled is then deleted, unless an event has said otherwise. */
  async close(store: Store): Promise<void> {
    const { world } = this.#scene
    this.#closingMs = Math.min(this.#closingMs, world.nowMs)
    await store.close()
    if (this.process.isDead) return
    this.closedMs ??= world.nowMs
    const attempts = [...this.#lastAttempts.values()]
    check(!attempts.some(isRunning), 'signal', 'a handler outlasts close, and is not aborted')
    checkEqual('report', { unreported: this.#unreportedCount }, { unreported: 0 })
    if (this.#hasLeftResults) return
    const handled = attempts.filter(hasSucceeded)
    for (const { message } of handled) message.goneMs ??= world.nowMs
    const dropped = handled.filter((it) => !it.hasReachedDone && !it.message.isHandledWithoutDone)
    const problem = `done lacks ${dropped.length} results, and ${this.#orphanCount} are reported`
    check(dropped.length <= this.#orphanCount, 'report', problem)
  }

  onEvent({ event, message: text }: Pick<LogEvent, 'event' | 'message'>): void {
    if (!event.startsWith('log.outbox.')) return
    const { host, model, world } = this.#scene
    host.count(`${event} events`)
    if (/^(Attempt (?![123] )|Cannot run done)/.test(text)) model.storedErrorsMax += 1
    if (text.includes('this outbox needs a done'))
      host.count('messages left to an instance with done')
    else if (event === 'log.outbox.failed') this.#unreportedCount -= 1
    this.#isDoneInDoubt ||= text.startsWith('Cannot store that the outboxes')
    if (event === 'log.outbox.orphaned') this.#orphanCount += 1
    if (event === 'log.outbox.unfinished') {
      check(!text.includes('sizeBytesMax'), 'size', `done may exceed the limit: ${text}`)
      this.#hasLeftResults ||= this.#closingMs < Infinity
      const named = [...this.#lastAttempts.values()].filter((it) => text.includes(it.message.id))
      if (named.length === 1) this.#unfinished.add(present(named[0], 'It has one').message)
    }
    if (event === 'log.outbox.overdue') {
      const sender = model.runs.find(({ sent }) => sent.some(({ id }) => text.includes(id)))
      check(sender !== undefined && world.nowMs - sender.atMs >= OVERDUE_MS, 'report', text)
      this.#scene.overdueCount += 1
    }
  }

  #concurrencyOf(outbox: OutboxName): number {
    return outbox === 'mails' ? 1 : this.#scene.plan.concurrency
  }

  #optionsOf(outbox: OutboxName) {
    const scene = this.#scene
    if (this.#deploys[outbox] === 'only sends') return {}
    const done = (tx: Transaction<Tables>, result: number, given: OutboxMessage<Note>) =>
      scene.failing(() => this.#done(tx, result, given))
    return {
      ...(outbox !== 'mails' && { concurrency: this.#concurrencyOf(outbox) }),
      ...(this.#deploys[outbox] === 'handles' && { done }),
      timeoutMs: this.#timeoutMs,
      handle: (given: OutboxMessage<Note>) =>
        this.#handle(scene.failing(() => this.#begin(outbox, given))),
    }
  }

  #begin(outbox: OutboxName, given: OutboxMessage<Note>): Attempt {
    const { model, world, running } = this.#scene
    const { id, sequence, value, signal } = given
    world.note(`program: ${this.process.machine.name} handles ${id} of ${value.run} in ${outbox}`)
    const sender = model.run(value.run)
    check(sender.ending === 'write', 'discarded writes', `${value.run} ended with ${sender.ending}`)
    model.seen(sender)
    const message = present(sender.sent[value.index], 'Its run has sent it')
    checkEqual('messages', [outbox, id, sequence], [message.outbox, message.id, message.sequence])
    check(this.#closingMs === Infinity && !signal.aborted, 'signal', `${id} starts too late`)
    const mayHandle = !message.needsDone || this.#deploys[outbox] === 'handles'
    check(mayHandle, 'lost message', `${id} needs a done, which this program lacks`)

    const last = this.#lastAttempts.get(message)
    checkEqual('attempt', given.attempt, (last?.number ?? 0) + 1)
    check(!last || !(isRunning(last) || hasSucceeded(last)), 'handled again', `${id} comes again`)
    this.#checkTurn(message)
    const { process } = this
    const attempt: Attempt = { message, number: given.attempt, signal, process, outcome: 'running' }
    this.#lastAttempts.set(message, attempt)
    running.add(attempt)
    return attempt
  }

  /** May this message start now, in this instance? */
  #checkTurn(message: Message): void {
    const { model, world, running } = this.#scene
    const { outbox, id } = message
    const waiting = present(this.#store, 'A handler may use the variable that gets the store')
      .read((view) => model.messages.found(view, [outbox], model.read(view, 0).waiting))
      .filter((it) => it.outbox === outbox)
    check(waiting.includes(message), 'handled again', `${id} no longer waits`)
    if (this.#concurrencyOf(outbox) === 1) {
      for (const earlier of waiting.slice(0, waiting.indexOf(message))) {
        const isHandled = hasSucceeded(this.#lastAttempts.get(earlier))
        check(isHandled, 'message order', `${id} starts before ${earlier.id} is handled`)
      }
    }

    let busyCount = waiting.filter((it) => this.#unfinished.has(it)).length
    for (const other of running) {
      const { process } = other
      if (!isRunning(other) || process.isDead) running.delete(other)
      else if (other.message.outbox !== outbox) continue
      else if (process === this.process) busyCount += 1
      else {
        const isPaused = process.isFrozen || world.nowMs < process.thawedMs + THAW_MS
        check(isPaused, 'two holders', `${id} starts while ${process.machine.name} has ${outbox}`)
        this.#scene.host.count('handlers beside a paused holder')
      }
    }
    const problem = `${id} starts beside ${busyCount} that run or cannot be stored`
    check(busyCount < this.#concurrencyOf(outbox), 'concurrency', problem)
  }

  async #handle(attempt: Attempt): Promise<number> {
    const scene = this.#scene
    const { clock } = this.process.io
    const { message, signal } = attempt
    const startMs = scene.world.nowMs
    signal.addEventListener('abort', () => this.#onAbort(startMs))
    const late = clock.after(this.#timeoutMs + 1, () =>
      scene.failing(() => check(signal.aborted, 'signal', `${message.id} is past its timeout`)),
    )
    const { forMs, heedsSignal, throws } = scene.direct?.(this) ?? this.#drawConduct()
    if (forMs > 0) {
      await new Promise<void>((resolve) => {
        void sleep(clock, forMs).then(resolve)
        if (heedsSignal) signal.addEventListener('abort', () => resolve())
      })
    }
    late.cancel()
    attempt.outcome = throws ? 'thrown' : 'returned'
    if (signal.aborted) scene.host.count('handlers that ended after their signal')
    else if (throws) this.#unreportedCount += 1
    else if (this.#deploys[message.outbox] === 'has no done')
      message.isHandledWithoutDone ||= !scene.model.messages.needDone.has(message.outbox)
    if (throws) throw new Error('The receiver is down')
    scene.host.count('handled messages')
    return this.#returned.push(attempt) - 1
  }

  #drawConduct(): Conduct {
    const prng = this.#prng
    if (this.#scene.deploy !== null || prng.chance(0.8)) return { forMs: prng.pick([0, 0, 2, 50]) }
    if (prng.chance(0.5)) return { forMs: prng.pick([0, 20]), throws: true }
    const forMs = prng.pick([400, 400, 1_200, CLOSE_WAIT_MS + 500])
    return { forMs, heedsSignal: prng.chance(0.5), throws: prng.chance(0.3) }
  }

  #onAbort(startMs: number): void {
    const { world, host } = this.#scene
    // The clocks of the world and of the process round differently.
    const nowMs = world.nowMs + 0.01
    const isTimeout = nowMs >= startMs + this.#timeoutMs
    if (isTimeout) this.#unreportedCount += 1
    if (isTimeout || nowMs >= this.#closingMs + CLOSE_WAIT_MS || host.isShared) return
    if (!this.#hasStoreFailed()) world.fail(new Violation('signal', 'it fires without a cause'))
  }

  #hasStoreFailed(): boolean {
    try {
      this.#store?.stats()
      return false
    } catch (error) {
      if (error instanceof LogError) return true
      throw error
    }
  }

  #done(tx: Transaction<Tables>, index: number, { id }: OutboxMessage<Note>): void {
    const scene = this.#scene
    const prng = this.#prng
    const result = present(this.#returned[index], 'done gets what a handler has returned')
    const { message } = result
    const isRight = id === message.id && this.#lastAttempts.get(message) === result
    check(
      isRight && hasSucceeded(result),
      'late result',
      `done gets attempt ${result.number}: ${id}`,
    )
    result.hasReachedDone = true
    const fails = scene.deploy === null && prng.chance(0.1)
    const ending = fails ? prng.pick(['throw', 'refuse'] as const) : 'write'
    const call = { id: undefined, request: 0, depthMin: 0, startMs: 0, finishes: message }
    work(scene, tx, this.author, call, { ending })
  }
}
