/** Random transactions, and the checks of their answers. No two runs of a function do the same. */
import { present } from '#foundation/base'
import type { Prng } from '#foundation/base'
import { LogError, TransactionError } from '#libraries/embedded-log'
import type { TableReader, Transaction } from '#libraries/embedded-log'
import { Violation } from '../violation.ts'
import { check, checkEqual } from './checks.ts'
import { rowsOf } from './messages.ts'
import type { Message, OutboxName } from './messages.ts'
import { grows, listOf } from './model.ts'
import type { Call, Rows, Run } from './model.ts'
import type { Store, StoreScene } from './scene.ts'
import type { Tables, Value } from './tables.ts'

const KEYS = [
  'a',
  'a/1',
  'a/10',
  'a/9',
  'ab',
  'B',
  'b',
  'b/1',
  '10',
  '9',
  '__proto__',
  'constructor',
]
const OTHER_ENDINGS = ['look', 'look', 'refuse', 'refuse', 'throw', 'INVALID'] as const
const THROWN = new Error('A bug in the function')

export interface Order {
  readonly id?: string | undefined
  readonly request?: number
  readonly signal?: AbortSignal
  /** Default: any. */
  readonly ending?: Run['ending']
  /** It only deletes rows, and this key, which has none. So it needs room on the disk, but none in the store. */
  readonly filler?: string
  /** With `filler`: the outboxes to which it sends all the same. */
  readonly sends?: readonly OutboxName[]
  /** Called each time that the function runs. */
  readonly onRun?: () => void
}

/** The program that runs a function. */
export interface Author {
  readonly prng: Prng
  /** Those that it declares. */
  readonly outboxes: readonly OutboxName[]
  readonly outboxesWithDone: readonly OutboxName[]
}

/** A new id, a recent one, an old one or none. */
export function drawOrder(scene: StoreScene, prng: Prng): Order {
  if (prng.chance(0.35)) return {}
  const isNew = prng.chance(0.55)
  const number = isNew ? ++scene.idCount : scene.idCount - prng.int(0, prng.pick([1, 5, 20]))
  return { id: `id-${Math.max(0, number)}`, request: prng.chance(0.07) ? 1 : 0 }
}

/**
 * Resolves with the run whose result or refusal it has got, or with null after another answer. Rejects
 * with LogError if there is no answer.
 */
export async function transact(
  scene: StoreScene,
  store: Store,
  author: Author,
  order: Order,
): Promise<Run | null> {
  const { id, request = 0, signal } = order
  const { model } = scene
  const call: Call = { id, request, depthMin: model.depth, startMs: scene.world.nowMs }
  const fields = author.prng.chance(0.5)
    ? { request, to: [{ a: 1, b: 2 }] }
    : { to: [{ b: 2, a: 1 }], request }
  try {
    const result = await store.transact(
      (tx) => scene.failing(() => work(scene, tx, author, call, order)),
      { signal, ...(id !== undefined && { id, request: fields }) },
    )
    return answered(scene, call, model.run(result.run), false)
  } catch (error) {
    if (error instanceof Violation) throw error
    if (error instanceof TransactionError && error.code === 'REFUSED')
      return answered(scene, call, model.run(error.message), true)
    scene.world.note(`program: ${call.lastRun?.number} with ${id} fails: ${String(error)}`)
    failed(scene, call, error)
    return null
  }
}

/** The function of a transaction, and of `done`. */
export function work(
  scene: StoreScene,
  tx: Transaction<Tables>,
  { prng, outboxes: declared, outboxesWithDone }: Author,
  call: Call,
  order: Order,
): { run: number } {
  const { model, world, plan } = scene
  order.onRun?.()
  const base = model.stateOf(tx)
  const found = model.messages.found(tx, declared, base.waiting, call.finishes)
  if (call.finishes) checkFinished(call.finishes, found)
  const ending = order.ending ?? drawEnding(prng)
  const rows = new Map(base.rows)
  const writes = new Map<string, Value | undefined>()
  const boxes: Boxes = {
    waiting: found.filter((it) => it !== call.finishes),
    sequences: new Map(base.sequences),
    sent: [],
  }
  const draft = { call, base, atMs: world.nowMs, ending, rows, writes, declared, found }
  const run = model.add({ ...draft, ...boxes })
  const { number } = run
  world.note(`program: ${number} with ${call.id} follows ${base.number}: ${ending}`)
  if (ending === 'look') return { run: number }

  tx.set('meta', 'head', number)
  for (let left = prng.int(0, 4); left > 0; left--) {
    const key = prng.pick(KEYS)
    if (order.filler === undefined && prng.chance(0.7)) {
      const parts = [`${number} "\n`, '.'.repeat(prng.pick([0, 20, 700]))]
      rows.set(key, { parts: [...parts] })
      const copy = prng.chance(0.5) ? tx.get('rows', key) : undefined
      tx.set('rows', key, Object.assign(copy ?? {}, { parts }))
      if (copy === undefined) parts.push('changed after set')
    } else {
      rows.delete(key)
      tx.delete('rows', key)
    }
    writes.set(key, rows.get(key))
    checkRanges(tx, rows, prng)
  }
  if (order.filler !== undefined) tx.delete('meta', order.filler)
  const sendTo = (outbox: OutboxName): void =>
    send(scene, tx, run, boxes, outbox, outboxesWithDone.includes(outbox))
  for (const outbox of order.sends ?? []) sendTo(outbox)
  while (order.filler === undefined && declared.length > 0 && prng.chance(plan.sendChance))
    sendTo(prng.pick(declared))

  if (ending === 'refuse') tx.refuse(String(number))
  if (ending === 'throw') throw THROWN
  if (ending === 'TOO_LARGE') tx.delete('meta', '.'.repeat(2 ** 20))
  if (ending !== 'INVALID') return { run: number }
  const unset = prng.chance(0.5) ? tx.list('rows', { limit: 1 })[0] : undefined
  if (unset === undefined) return { run: NaN }
  Object.assign(unset.value, { parts: ['changed without set'] })
  return { run: number }
}

/** What a run changes in the outboxes. */
interface Boxes {
  readonly waiting: Message[]
  readonly sequences: Map<OutboxName, number>
  readonly sent: Message[]
}

function checkFinished(message: Message, found: readonly Message[]): void {
  const { id, outbox } = message
  check(found.includes(message), 'done twice', `done runs for ${id}, which no longer waits`)
  const isFirst = found.find((it) => it.outbox === outbox) === message
  check(isFirst || outbox !== 'mails', 'message order', `done runs for ${id} before an earlier one`)
}

function send(
  { model }: StoreScene,
  tx: Transaction<Tables>,
  { number, call }: Run,
  { waiting, sequences, sent }: Boxes,
  outbox: OutboxName,
  needsDone: boolean,
): void {
  const value = { run: number, index: sent.length }
  const id = tx.send(outbox, value)
  const origin =
    call.finishes?.id ?? (call.id === undefined ? number : `${call.id} ${call.request}`)
  model.messages.identified(id, `${origin} ${outbox} ${rowsOf(sent, outbox).length}`)
  const [newest] = tx.list(outbox, { reverse: true, limit: 1 })
  checkEqual('messages', [newest?.id, newest?.value], [id, value])
  const { key, sequence } = present(newest, 'It has an id')
  const last = sequences.get(outbox) ?? 0
  check(
    Number.isSafeInteger(sequence) && sequence > last,
    'sequence',
    `${sequence} follows ${last}`,
  )
  sequences.set(outbox, sequence)
  const message = { outbox, key, id, sequence, value, needsDone }
  waiting.push(message)
  sent.push(message)
}

function drawEnding(prng: Prng): Run['ending'] {
  if (prng.chance(0.003)) return 'TOO_LARGE'
  return prng.chance(0.65) ? 'write' : prng.pick(OTHER_ENDINGS)
}

/** Checks a random `get`, `list` and `count`. */
export function checkRanges(view: TableReader<Tables>, rows: Rows, prng: Prng): void {
  const key = prng.pick(KEYS)
  checkEqual('rows', view.get('rows', key), rows.get(key))
  const prefix = prng.pick(['', '', 'a', 'a/', key])
  const after = prng.chance(0.5) ? prng.pick(KEYS) : undefined
  const limit = prng.pick([undefined, 1, 3])
  const before = prng.chance(0.4) ? prng.pick(KEYS) : undefined
  const reverse = prng.chance(0.5)
  const wanted = listOf(rows).filter(
    (it) => it.key.startsWith(prefix) && it.key > (after ?? '') && it.key < (before ?? '~'),
  )
  if (reverse) wanted.reverse()
  const range = { prefix, after, before }
  checkEqual('rows', view.list('rows', { ...range, limit, reverse }), wanted.slice(0, limit))
  checkEqual('count', [view.count('rows', range), view.count('rows')], [wanted.length, rows.size])
}

function answered(
  { model, host, world }: StoreScene,
  call: Call,
  run: Run,
  isRefused: boolean,
): Run {
  const problem = `a call with ${call.id} has the answer of ${run.number}`
  world.note(`program: ${problem}`)
  check((isRefused ? ['refuse'] : ['write', 'look']).includes(run.ending), 'answer', problem)
  model.decided(run)
  if (run.ending === 'write') model.seen(run)
  if (run.call === call) {
    host.count(isRefused ? 'refusals' : 'transactions')
  } else {
    check(
      model.earlierRuns(call).includes(run) && run.call.request === call.request,
      'answer',
      problem,
    )
    model.notStored(call)
    host.count(isRefused ? 'repeated refusals' : 'repeats')
  }
  return run
}

/** Throws the error again unless it is the right answer. */
function failed({ model, host, plan }: StoreScene, call: Call, error: unknown): void {
  const run = call.lastRun
  if (error instanceof TransactionError) {
    const { code } = error
    const earlier = model.earlierRuns(call)
    const needsRoom = run !== undefined && (call.id !== undefined || grows(run))
    const isExplained =
      (code === 'ID_REUSED' && earlier.some((it) => it.call.request !== call.request)) ||
      (code === 'ANSWER_ERASED' && model.mayLackAnswers && earlier.length > 0) ||
      (code === 'STORE_FULL' && plan.sizeBytesMax < 2 ** 20 && needsRoom)
    check(isExplained, 'answer', `nothing explains ${code} for ${run?.number} with ${call.id}`)
    host.count(`${code} errors`)
    return model.notStored(call)
  }
  if (!(error instanceof LogError && error.mayBeStored)) model.notStored(call)
  const ending = error === THROWN ? 'throw' : error instanceof LogError ? error.code : null
  if (run?.ending !== ending) throw error
  // An error can tell its caller what the function has read.
  if (ending === 'throw') model.seen(run.base, call.depthMin)
  host.count('functions that failed')
}
