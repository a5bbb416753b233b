/** The function of a pipeline's transactions, of its inbox and of `done`. No two runs do the same. */
import type { Prng } from '#foundation/base'
import type { Transaction } from '#libraries/embedded-log'
import { checkEqual } from '../checks.ts'
import { DAY_MS } from '../profile.ts'
import type { Message, Run } from './model.ts'
import type { PipelineScene } from './scene.ts'
import { NAME_HEADER } from './tables.ts'
import type { Outbox, Tables } from './tables.ts'

const ROWS = ['a', 'a/1', 'a/2', 'ab', 'b', 'b/1']
const KEYS = ['ada', 'bob', 'zoë', '', undefined]
/** No clock jumps so far. */
export const NEVER_MS = 100_000 * DAY_MS
const DELAYS_MS = [-1_000, 0, 50, 500, 2_000, 6_000, NEVER_MS]

export interface Order extends Pick<Run, 'finishes' | 'record'> {
  /** All on which the ids of its messages may depend. Without it they are random. */
  readonly origin?: string | undefined
  /** In place of random messages and cancellations. */
  readonly steps?: (work: Work) => void
}

export class Work {
  readonly tx: Transaction<Tables>
  readonly run: Run
  readonly #scene: PipelineScene
  readonly #origin: string | undefined
  /** By outbox: the messages without a part. */
  readonly #counts = new Map<Outbox, number>()

  constructor(scene: PipelineScene, tx: Transaction<Tables>, order: Order) {
    this.tx = tx
    this.run = scene.model.begin(scene.model.headOf(tx), order)
    this.#scene = scene
    this.#origin = order.origin
  }

  send(outbox: Outbox, draft: Partial<Message> & { part?: string }): Message {
    const { model } = this.#scene
    const { key, atMs, form = 'json', part, padding } = draft
    const name = `${this.run.number}.${this.run.sent.length}`
    const value = { json: name, bytes: Buffer.from(name), null: null }[form]
    const id = this.tx.send(outbox, value, {
      // Text and its bytes are one key.
      ...(key !== undefined && { key: form === 'bytes' ? Buffer.from(key) : key }),
      ...(atMs !== undefined && { at: atMs }),
      ...(part !== undefined && { part }),
      ...(form === 'null' && { headers: { [NAME_HEADER]: name } }),
      ...(padding !== undefined && { headers: { padding } }),
    })
    const count = this.#counts.get(outbox) ?? 0
    if (part === undefined) this.#counts.set(outbox, count + 1)
    model.ids.identified(id, `${this.#origin ?? name} ${outbox} ${part ?? count}`)
    const { record, finishes } = this.run
    const isByOrder = record !== undefined || (finishes?.outbox === 'alarms' && finishes.isInOrder)
    const isInOrder = atMs !== undefined && isByOrder && this.#scene.isOrdered
    const message = { outbox, id, name, form, key, atMs, isInOrder, padding, sender: this.run }
    model.add(message)
    return message
  }

  cancel(message: Message): void {
    const scene = this.#scene
    this.run.timers.delete(message)
    if (this.tx.cancel(message.outbox, message.id)) this.run.cancelled.push(message)
    else if (!scene.model.ids.mayVanish(message)) scene.checkDue(message, 'cannot be cancelled')
  }

  changeRows(prng: Prng): void {
    const { tx } = this
    const { rows, number } = this.run
    tx.set('meta', 'head', number)
    for (const key of [prng.pick(ROWS), prng.pick(ROWS)]) {
      tx.set('rows', key, number)
      rows.set(key, number)
    }
    if (!prng.chance(0.2)) return
    const prefix = prng.pick(['', '', 'a', 'a/'])
    const [after, before, limit] = [prng.pick(['', 'a']), prng.pick(['b', '~']), prng.pick([1, 9])]
    const keys = [...rows.keys()]
      .filter((key) => key.startsWith(prefix) && key > after && key < before)
      .sort()
      .slice(0, limit)
    checkEqual('clear', tx.clear('rows', { prefix, after, before, limit }), keys.length)
    for (const key of keys) rows.delete(key)
  }

  sendAndCancel(prng: Prng): void {
    const scene = this.#scene
    const { timers, record, finishes } = this.run
    if (timers.size > 0 && prng.chance(0.2)) this.cancel(prng.pick([...timers].slice(-4)))
    const chance = finishes === undefined ? 0.55 : scene.isCalm ? 0 : 0.2
    for (let index = 0; index < 4 && prng.chance(chance); index++) {
      const outbox = prng.pick(scene.outboxes)
      const mayBeTimed = record === undefined || scene.recordsSetTimers
      const isTimed = mayBeTimed && prng.chance(outbox === 'alarms' ? 0.9 : 0.3)
      this.send(outbox, {
        key: prng.pick(KEYS),
        atMs: isTimed
          ? (record?.timestampMs ?? scene.latestMs()) + prng.pick(DELAYS_MS)
          : undefined,
        form: prng.pick(['json', 'json', 'bytes', outbox === 'events' ? 'null' : 'json']),
        ...(this.#origin !== undefined && prng.chance(0.3) && { part: `part ${index}` }),
      })
    }
  }
}

/** At times it fails after its writes, unless the scene is calm. */
export function work(scene: PipelineScene, tx: Transaction<Tables>, prng: Prng, order: Order): Run {
  return scene.failing(() => {
    const own = new Work(scene, tx, order)
    const { run } = own
    if (order.record !== undefined) run.earliestMs = scene.earliestMs()
    const cause = order.origin ?? 'a caller'
    scene.world.note(`program: ${run.number} follows ${run.base?.number} for ${cause}`)
    for (const timer of run.timers) {
      const isListed = (): boolean => tx.list(timer.outbox).some(({ id }) => id === timer.id)
      if (prng.chance(0.1) && isListed()) scene.checkDue(timer, 'is listed')
    }
    own.changeRows(prng)
    if (order.steps === undefined) own.sendAndCancel(prng)
    else order.steps(own)
    if (!scene.isCalm && prng.chance(0.04)) tx.refuse('by chance')
    run.isWhole = true
    return run
  })
}
