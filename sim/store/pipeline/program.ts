/** A program of a pipeline, on either log. Its handler checks what it gets, and when. */
import type { Prng } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Machine, SimProcess } from '#foundation/simulated'
import { LogError, TransactionError } from '#libraries/embedded-log'
import type { AnyStore, OutboxMessage, Transaction } from '#libraries/embedded-log'
import type { InboxPosition, InboxRecord, SeekOptions } from '#libraries/store'
import type { Store } from '../../../src/libraries/replicated-log/open-store.ts'
import { check, checkEqual } from '../checks.ts'
import { JUMPS_MS, keepStarting } from '../program.ts'
import type { Message, Run } from './model.ts'
import type { PipelineScene } from './scene.ts'
import { BALLAST, INPUT, OUTPUT, SIZE_BYTES_MAX } from './tables.ts'
import type { Tables } from './tables.ts'
import { kindOf, textOf } from './topics.ts'
import { work } from './work.ts'
import type { Order } from './work.ts'

type Given = OutboxMessage<unknown>

export class PipelineProgram {
  readonly machine: Machine
  process: SimProcess
  starts = 0
  hasWrongClock = false
  readonly #scene: PipelineScene
  readonly #prng: Prng
  readonly #snapshotBytes: number
  #store: AnyStore<Tables> | null = null
  #hasInbox = false
  #isCalling = false
  #requestCount = 0

  constructor(scene: PipelineScene, machine: Machine, snapshotBytes: number) {
    this.machine = machine
    this.#scene = scene
    this.#prng = scene.world.prng(`program ${machine.name}`)
    this.#snapshotBytes = snapshotBytes
    this.process = keepStarting(this, this.#prng, {
      openAndWork: () => this.#openAndWork(),
      explain: (error) => this.#explain(error),
      onDeath: () => void (this.#store = null),
    })
  }

  /** It is deployed as the scene says, and makes no call of its own. */
  get isResting(): boolean {
    return this.#store !== null && !this.#isCalling && this.#hasInbox === this.#scene.readsInput
  }

  /** Tells the model what it sees, and returns how many messages wait. Null if it has no store now. */
  look(): number | null {
    const { model, outboxes } = this.#scene
    try {
      return (
        this.#store?.read((view) => {
          model.seen(model.headOf(view))
          return outboxes.reduce((sum, it) => sum + view.count(it), 0)
        }) ?? null
      )
    } catch (error) {
      return this.#explain(error)
    }
  }

  /** Resolves with null unless the transaction is confirmed. */
  async transact(steps?: Order['steps']): Promise<Run | null> {
    const scene = this.#scene
    const id = this.#prng.chance(0.5) ? `${this.machine.name} ${this.#requestCount++}` : undefined
    const last: { run: Run | null } = { run: null }
    const order = { origin: id, ...(steps && { steps }) }
    try {
      await this.#store?.transact(
        (tx) => void (last.run = work(scene, tx, this.#prng, order)),
        id === undefined ? {} : { id, request: id },
      )
    } catch (error) {
      const isRefused = error instanceof TransactionError && error.code === 'REFUSED'
      return isRefused ? null : this.#explain(error)
    }
    scene.model.seen(last.run)
    if (last.run !== null) scene.host.onConfirmed()
    return last.run
  }

  /** Resolves with false if a fault has prevented its answer. */
  async discard({ outbox, id }: Message): Promise<boolean> {
    const store = this.#store
    if (store === null) return false
    const discards = this.#scene.model.ids.discardsOf(id)
    this.#note(`discards ${id}`)
    discards.possible += 1
    try {
      if (await store.discard(outbox, id)) {
        discards.confirmed += 1
        this.#scene.host.count('discards')
      } else discards.possible -= 1
      return true
    } catch (error) {
      if (error instanceof LogError && !error.mayBeStored) discards.possible -= 1
      return this.#explain(error) ?? false
    }
  }

  /** Resolves with null if a fault has prevented its answer. */
  async seek(options: SeekOptions): Promise<InboxPosition[] | null> {
    const store = this.#store as Store<Tables> | null
    this.#note(`seeks ${JSON.stringify(options)}`)
    return store?.seek(INPUT, options).catch((error: unknown) => this.#explain(error)) ?? null
  }

  async #openAndWork(): Promise<void> {
    const scene = this.#scene
    const prng = this.#prng
    const { clock } = this.process.io
    const hasInbox = scene.readsInput
    const running = new Set<Given>()
    const done = (tx: Transaction<Tables>, _: unknown, given: Given): void =>
      void work(scene, tx, prng, { finishes: this.#messageOf(given), origin: given.id })
    const handle = (given: Given) => this.#handle(store, running, given)
    const apply = (tx: Transaction<Tables>, record: InboxRecord) => this.#apply(tx, record)
    const store: AnyStore<Tables> = await scene.host.open<Tables>(this.process, {
      tables: ['rows', 'meta', 'ballast'],
      outboxes: {
        jobs: { handle, done, concurrency: 4 },
        alarms: { done },
        ...(scene.host.isShared && { events: { topic: OUTPUT } }),
      },
      ...(hasInbox && {
        inboxes: { [INPUT]: { apply, from: scene.fromMs, ordered: scene.isOrdered } },
      }),
      sizeBytesMax: SIZE_BYTES_MAX,
      snapshotBytes: this.#snapshotBytes,
      onEvent: ({ event, message }) => this.#onEvent(event, message),
    })
    this.#store = store
    this.#hasInbox = hasInbox
    while (this.#store === store && hasInbox === scene.readsInput) {
      this.#isCalling = !scene.isCalm
      if (this.#isCalling) await this.#call()
      if (this.#isCalling && prng.chance(0.03)) break
      await sleep(clock, scene.isCalm ? 200 : prng.int(0, scene.host.isShared ? 1_000 : 200))
    }
    this.#store = null
    await store.close()
  }

  async #call(): Promise<void> {
    const scene = this.#scene
    const prng = this.#prng
    if (this.hasWrongClock && prng.chance(0.2)) {
      this.machine.jumpWall(prng.pick(JUMPS_MS))
      scene.latestMs()
      scene.host.count('jumps of a clock')
    }
    await this.transact()
    const open = scene.model.sent.filter((it) => scene.model.isOpen(it)).slice(-5)
    if (open.length > 0 && prng.chance(0.15)) await this.discard(prng.pick(open))
  }

  #apply(tx: Transaction<Tables>, record: InboxRecord): void {
    const scene = this.#scene
    const kind = kindOf(record)
    const origin = textOf(record)
    scene.failing(() => check(kind !== 'aborted', 'aborted record', `the inbox gets ${origin}`))
    work(scene, tx, this.#prng, { record, origin })
    if (kind === 'large') tx.set('ballast', 'record', BALLAST)
    if (kind === 'poison' && scene.isPoisonous) {
      scene.poisonedOffset ??= record.offset
      throw new Error('The record is poisoned')
    }
  }

  #messageOf({ id, value, key }: Given): Message {
    const scene = this.#scene
    return scene.failing(() => {
      const message = scene.model.message(String(value))
      const wanted = [message.id, message.key, message.form === 'bytes']
      checkEqual('messages', [id, key?.toString(), Buffer.isBuffer(value)], wanted)
      scene.checkDue(message, 'comes')
      return message
    })
  }

  async #handle(store: AnyStore<Tables>, running: Set<Given>, given: Given): Promise<void> {
    const scene = this.#scene
    const { model } = scene
    const message = this.#messageOf(given)
    const { name, key } = message
    this.#note(`handles ${name}`)
    scene.failing(() => {
      model.seen(message.sender)
      check(message.fate !== 'cancelled', 'cancel', `${name} is handled all the same`)
      message.wasHandled = true
      if (key === undefined) return
      const waiting = store.read((view) => view.list('jobs'))
      const first = waiting.find(({ value }) => model.message(String(value)).key === key)
      check(String(first?.value) === name, 'key order', `${name} starts before ${first?.id}`)
      const isBusy = [...running].some((it) => it.key?.toString() === key && !it.signal.aborted)
      check(!isBusy, 'key order', `${name} starts while another of its key runs`)
    })
    running.add(given)
    await sleep(this.process.io.clock, this.#prng.pick([0, 2, 50, 300]))
    running.delete(given)
    if (key === scene.failingKey || (!scene.isCalm && this.#prng.chance(0.1)))
      throw new Error('The receiver is down')
  }

  #onEvent(event: string, message: string): void {
    const scene = this.#scene
    // A stack would make the trace depend on the checkout.
    const report = `${event}: ${message.split('\n', 1)[0]}`
    this.#note(report)
    scene.reports.push(report)
    if (event.startsWith('log.inbox.')) scene.host.count(`${event} events`)
    scene.failing(() => check(!event.startsWith('log.machine.'), 'error', report))
  }

  /** Throws the error again unless the run explains it. */
  #explain(error: unknown): null {
    if (!(error instanceof LogError)) throw error
    const { code, message } = error
    this.#note(`is told ${code}: ${message}`)
    check(code === 'CLOSED' || this.#scene.host.explains(error), 'error', `${code}: ${message}`)
    if (code === 'FAILED') this.#store = null
    return null
  }

  #note(what: string): void {
    this.#scene.world.note(`program: ${this.machine.name} ${what}`)
  }
}
