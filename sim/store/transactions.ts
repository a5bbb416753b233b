/** Random transactions, and the checks of their answers. No two runs of a function do the same. */
import type { Prng } from '../../src/base/index.ts'
import { LogError, TransactionError } from '../../src/embedded/index.ts'
import type { Transaction } from '../../src/embedded/index.ts'
import { Violation } from '../violation.ts'
import { check, checkEqual, listOf, sizeOf } from './model.ts'
import type { Call, Rows, Run, Tables, Value } from './model.ts'
import type { Store, StoreScene } from './scene.ts'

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
  /** It emits only this, and only deletes rows. So it needs room on the disk, but none in the store. */
  readonly event?: string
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
  prng: Prng,
  order: Order,
): Promise<Run | null> {
  const { id, request = 0, signal } = order
  const { model } = scene
  const call: Call = { id, request, depthMin: model.depth }
  const fields = prng.chance(0.5)
    ? { request, to: [{ a: 1, b: 2 }] }
    : { to: [{ b: 2, a: 1 }], request }
  try {
    const result = await store.transact(
      (tx) => scene.failing(() => work(scene, tx, prng, call, order)),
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

function work(
  { model, world }: StoreScene,
  tx: Transaction<Tables, string>,
  prng: Prng,
  call: Call,
  order: Order,
): { run: number } {
  const base = model.stateOf(tx)
  const ending = order.ending ?? drawEnding(prng)
  const rows = new Map(base.rows)
  const writes = new Map<string, Value | undefined>()
  const events: string[] = []
  const { number } = model.add({ call, base, atMs: world.nowMs, ending, rows, writes, events })
  world.note(`program: ${number} with ${call.id} follows ${base.number}: ${ending}`)
  if (ending === 'look') return { run: number }

  tx.set('meta', 'head', number)
  for (let left = prng.int(0, 4); left > 0; left--) {
    const key = prng.pick(KEYS)
    if (order.event === undefined && prng.chance(0.7)) {
      const parts = [`${number} "\n`, '.'.repeat(prng.pick([0, 20, 700]))]
      rows.set(key, { parts: [...parts] })
      tx.set('rows', key, { parts })
      parts.push('changed after set')
    } else {
      rows.delete(key)
      tx.delete('rows', key)
    }
    writes.set(key, rows.get(key))
    checkOwnWrites(tx, rows, prng)
  }
  if (order.event !== undefined) events.push(order.event)
  else while (prng.chance(0.4)) events.push(`event ${events.length} of ${number}`)
  for (const event of events) tx.emit(event)

  if (ending === 'refuse') tx.refuse(String(number))
  if (ending === 'throw') throw THROWN
  if (ending === 'TOO_LARGE') tx.emit('.'.repeat(2 ** 20))
  return { run: ending === 'INVALID' ? NaN : number }
}

function drawEnding(prng: Prng): Run['ending'] {
  if (prng.chance(0.003)) return 'TOO_LARGE'
  return prng.chance(0.65) ? 'write' : prng.pick(OTHER_ENDINGS)
}

function checkOwnWrites(tx: Transaction<Tables, string>, rows: Rows, prng: Prng): void {
  const key = prng.pick(KEYS)
  checkEqual('rows', tx.get('rows', key), rows.get(key))
  const prefix = prng.pick(['', '', 'a', 'a/', key])
  const after = prng.chance(0.5) ? prng.pick(KEYS) : undefined
  const limit = prng.pick([undefined, 1, 3])
  const wanted = listOf(rows).filter((it) => it.key.startsWith(prefix) && it.key > (after ?? ''))
  checkEqual('rows', tx.list('rows', { prefix, after, limit }), wanted.slice(0, limit))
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
    const grows =
      run && (call.id !== undefined || (run.ending === 'write' && sizeOf(run) > sizeOf(run.base)))
    const isExplained =
      (code === 'ID_REUSED' && earlier.some((it) => it.call.request !== call.request)) ||
      (code === 'ANSWER_ERASED' && model.mayLackAnswers && earlier.length > 0) ||
      (code === 'STORE_FULL' && plan.sizeBytesMax < 2 ** 20 && grows === true)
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
