/**
 * The model of a store. Each run of a function that writes also puts its number into the row `head`.
 * So any view names the run whose rows it must show, and the runs form a tree. Once a program is told
 * of a run, that one and its ancestors are durable, and all durable runs must lie on one path.
 */
import { isDeepStrictEqual } from 'node:util'
import type { StoreStats, StoreView, TableReader } from '../../src/embedded/index.ts'
import { Violation } from '../violation.ts'
import type { StorePlan } from './profile.ts'

export type Value = { readonly parts: readonly string[] }
export type Tables = { rows: Value; meta: number }
export type Rows = ReadonlyMap<string, Value>

/** A call of `transact`. */
export interface Call {
  readonly id: string | undefined
  readonly request: number
  /** What was durable when it began. */
  readonly depthMin: number
  lastRun?: Run
  /** Its error has said so. */
  isNotStored?: boolean
}

export interface State {
  readonly number: number
  /** How many transactions have led to it. */
  readonly depth: number
  readonly rows: Rows
}

/** One run of a call's function, and the state after it. */
export interface Run extends State {
  readonly call: Call
  readonly base: State
  readonly atMs: number
  readonly ending: 'write' | 'look' | 'refuse' | 'throw' | 'INVALID' | 'TOO_LARGE'
  readonly writes: ReadonlyMap<string, Value | undefined>
  readonly events: readonly string[]
}

/** All numbers have as many digits, so that `head` never grows. */
const EMPTY: State = { number: 100_000, depth: 0, rows: new Map() }
/** As the documentation of `sizeBytesMax` counts. */
const ROW_BYTES = 64
const ID_BYTES = 160
/** An erasure frees these of an id, with its answer. */
const REQUEST_BYTES = 23

export function check(isTrue: boolean, checker: string, problem: string): asserts isTrue {
  if (!isTrue) throw new Violation(checker, problem)
}

export function checkEqual(checker: string, found: unknown, wanted: unknown): void {
  if (!isDeepStrictEqual(found, wanted))
    throw new Violation(checker, `found ${JSON.stringify(found)}, wanted ${JSON.stringify(wanted)}`)
}

export function listOf(rows: Rows): { key: string; value: Value }[] {
  return [...rows].map(([key, value]) => ({ key, value })).sort((a, b) => (a.key < b.key ? -1 : 1))
}

export function sizeOf({ rows, depth, number }: State): number {
  const all = [...listOf(rows), ...(depth > 0 ? [{ key: 'head', value: number }] : [])]
  return all.reduce(
    (sum, it) => sum + it.key.length + JSON.stringify(it.value).length + ROW_BYTES,
    0,
  )
}

export class Model {
  /** An erasure that drops answers has begun. */
  mayLackAnswers = false
  readonly #plan: StorePlan
  readonly #count: (what: string) => void
  readonly #runs: Run[] = []
  /** By depth. */
  readonly #durable: State[] = [EMPTY]
  readonly #positions: string[] = []
  /** The runs that are known to have decided their calls. */
  readonly #decisions = new Set<Run>()

  constructor(plan: StorePlan, count: (what: string) => void) {
    this.#plan = plan
    this.#count = count
  }

  get depth(): number {
    return this.#durable.length - 1
  }

  add(draft: Omit<Run, 'number' | 'depth'>): Run {
    const { call, base } = draft
    if (call.lastRun !== undefined) {
      check(!this.#decisions.has(call.lastRun), 'ran again', `${call.lastRun.number} is stored`)
      this.#count('functions that ran again')
    }
    call.lastRun = { ...draft, number: EMPTY.number + 1 + this.#runs.length, depth: base.depth + 1 }
    this.#runs.push(call.lastRun)
    return call.lastRun
  }

  run(number: unknown): Run {
    const run = this.#runs[Number(number) - EMPTY.number - 1]
    check(run !== undefined, 'phantom', `no function has made ${String(number)}`)
    return run
  }

  /** The runs of other calls with this id, whose answers the store may remember. */
  earlierRuns(call: Call): Run[] {
    return this.#runs.filter(
      ({ call: other, ending }) =>
        other !== call &&
        other.id !== undefined &&
        other.id === call.id &&
        !other.isNotStored &&
        ['write', 'look', 'refuse'].includes(ending),
    )
  }

  /** Checks all rows. In a transaction they need not be durable yet. */
  stateOf(view: TableReader<Tables>): State {
    const head = view.get('meta', 'head')
    const run = head === undefined ? null : this.run(head)
    check(!run || run.ending === 'write', 'discarded writes', `${head} ended with ${run?.ending}`)
    const rows = view.list('rows')
    checkEqual('rows', rows, listOf((run ?? EMPTY).rows))
    const isFrozen = rows.every(
      ({ value }) => Object.isFrozen(value) && Object.isFrozen(value.parts),
    )
    check(isFrozen, 'rows', 'a value can be changed')
    return run ?? EMPTY
  }

  read(view: StoreView<Tables>, depthMin: number): State {
    const state = this.stateOf(view)
    this.seen(state, depthMin)
    this.positioned(state.depth, view.position)
    return state
  }

  measured(state: State, { sizeBytes, idCount, rowCount }: StoreStats): void {
    checkEqual('size', rowCount, state.rows.size + Math.min(state.depth, 1))
    const answerBytes = sizeBytes - sizeOf(state) - idCount * ID_BYTES
    const isPossible =
      answerBytes >= (this.mayLackAnswers ? -REQUEST_BYTES * idCount : 0) &&
      answerBytes <= 20 * idCount
    check(isPossible, 'size', `${answerBytes} bytes are left for ${idCount} answers`)
    check(sizeOf(state) <= this.#plan.sizeBytesMax, 'size', 'the rows exceed the limit')
  }

  positioned(depth: number, position: string): void {
    checkEqual('position', position, (this.#positions[depth] ??= position))
    const isUnique = this.#positions.indexOf(position) === this.#positions.lastIndexOf(position)
    check(isUnique, 'position', `two transactions have ${position}`)
  }

  /** A program was told of this state, so it must never be lost. */
  seen(state: State, depthMin = 0): void {
    const { depth, number } = state
    check(depth >= depthMin, 'stale read', `${number} has ${depth} of ${depthMin} transactions`)
    if (depth > this.depth) {
      const run = this.run(number)
      this.decided(run)
      this.#durable.push(run)
    }
    const other = this.#durable[depth]
    check(
      other === state,
      'lost update',
      `${number} and ${other?.number} are both transaction ${depth}`,
    )
  }

  /** Its writes or its answer count. */
  decided(run: Run): void {
    if (this.#decisions.has(run)) return
    const { call, number } = run
    this.seen(run.base, call.depthMin)
    check(call.lastRun === run, 'ran again', `${number} is stored`)
    check(!call.isNotStored, 'refused transaction', `${number} is stored`)
    for (const other of this.earlierRuns(call).filter((it) => this.#decisions.has(it))) {
      const gapMs = Math.abs(run.atMs - other.atMs)
      const problem = `${other.number} and ${number} have decided ${call.id} within ${gapMs} ms`
      check(gapMs >= this.#plan.keepIdsMs, 'id forgotten', problem)
      this.#count('ids used again after their expiry')
    }
    this.#decisions.add(run)
  }

  notStored(call: Call): void {
    const run = call.lastRun
    check(!run || !this.#decisions.has(run), 'refused transaction', `${run?.number} is stored`)
    call.isNotStored = true
  }
}
