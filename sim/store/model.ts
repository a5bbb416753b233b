/**
 * The model of a store. Each run of a function that writes also puts its number into the row `head`.
 * So any view names the run whose rows it must show, and the runs form a tree. Once a program is told
 * of a run, that one and its ancestors are durable, and all durable runs must lie on one path.
 */
import type { StoreStats, StoreView, TableReader } from '#libraries/embedded-log'
import { check, checkEqual } from './checks.ts'
import { checkNoneIsBack, Messages } from './messages.ts'
import type { Message, OutboxName } from './messages.ts'
import type { StorePlan } from './profile.ts'
import type { Tables, Value } from './tables.ts'

/** Each of the two outboxes may have a row with its last error. */
const ERROR_ROW_BYTES_MAX = 1400

export type Rows = ReadonlyMap<string, Value>

/** A call of `transact`, or one run of `done`. */
export interface Call {
  readonly id: string | undefined
  readonly request: number
  /** What was durable when it began. */
  readonly depthMin: number
  readonly startMs: number
  /** The message for which `done` runs. */
  readonly finishes?: Message
  lastRun?: Run
  /** Its error has said so. */
  isNotStored?: boolean
}

export interface State {
  readonly number: number
  /** How many transactions have led to it. */
  readonly depth: number
  readonly rows: Rows
  /** Of all outboxes, the oldest first. Some may have vanished since: see `messages.ts`. */
  readonly waiting: readonly Message[]
  /** The last sequence of each outbox that has had a message. */
  readonly sequences: ReadonlyMap<OutboxName, number>
}

/** One run of a call's function, and the state after it. */
export interface Run extends State {
  readonly call: Call
  readonly base: State
  readonly atMs: number
  readonly ending: 'write' | 'look' | 'refuse' | 'throw' | 'INVALID' | 'TOO_LARGE'
  readonly writes: ReadonlyMap<string, Value | undefined>
  /** The outboxes of its program. */
  readonly declared: readonly OutboxName[]
  /** The messages that waited when it began. */
  readonly found: readonly Message[]
  readonly sent: readonly Message[]
}

/** All numbers have as many digits, so that `head` never grows. */
const EMPTY: State = {
  number: 100_000,
  depth: 0,
  rows: new Map(),
  waiting: [],
  sequences: new Map(),
}
/** As the documentation of `sizeBytesMax` counts. */
const ROW_BYTES = 64
const ID_BYTES = 45
/** Of the row which says that an outbox needs a `done`. */
const DONE_ROW_BYTES_MAX = ROW_BYTES + 'payouts'.length + 'true'.length
/** An erasure frees these of an id, with its answer. */
const REQUEST_BYTES = 23

export function listOf(rows: Rows): { key: string; value: Value }[] {
  return [...rows].map(([key, value]) => ({ key, value })).sort((a, b) => (a.key < b.key ? -1 : 1))
}

/** Of the rows, the messages, and the row in which each outbox keeps its last sequence. */
function sizeOf({ rows, depth, number, sequences }: State, waiting: readonly Message[]): number {
  const all = [
    ...listOf(rows),
    ...(depth > 0 ? [{ key: 'head', value: number }] : []),
    ...waiting,
    ...[...sequences].map(([key, value]) => ({ key, value })),
  ]
  return all.reduce(
    (sum, it) => sum + it.key.length + JSON.stringify(it.value).length + ROW_BYTES,
    0,
  )
}

export function grows(run: Run): boolean {
  return run.ending === 'write' && sizeOf(run, run.waiting) > sizeOf(run.base, run.found)
}

export class Model {
  /** An erasure that drops answers has begun. */
  mayLackAnswers = false
  readonly messages = new Messages()
  readonly #plan: StorePlan
  readonly #count: (what: string) => void
  readonly #runs: Run[] = []
  /** By depth. */
  readonly #durable: State[] = [EMPTY]
  readonly #depthsByPosition = new Map<string, number>()
  /** The positions that the store's own rows must explain. */
  readonly #ownPositions = new Set<string>()
  /** The reported failures after which a store may have written its last error. */
  storedErrorsMax = 0
  /** The runs that are known to have decided their calls. */
  readonly #decisions = new Set<Run>()

  constructor(plan: StorePlan, count: (what: string) => void) {
    this.#plan = plan
    this.#count = count
  }

  get depth(): number {
    return this.#durable.length - 1
  }

  get runs(): readonly Run[] {
    return this.#runs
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
    return run ?? EMPTY
  }

  read(view: StoreView<Tables>, depthMin: number): State {
    const state = this.stateOf(view)
    // No later read may show this.
    for (const { value } of view.list('rows')) Object.assign(value, { parts: [] })
    this.seen(state, depthMin)
    this.positioned(state.depth, view.position)
    return state
  }

  /** @param found the messages that wait. Only those of the `declared` outboxes were looked at */
  measured(
    state: State,
    found: readonly Message[],
    declared: readonly OutboxName[],
    { sizeBytes, idCount, rowCount }: StoreStats,
  ): void {
    const sure = found.filter((it) => declared.includes(it.outbox) || !this.messages.mayVanish(it))
    const messageCount = rowCount - state.rows.size - Math.min(state.depth, 1)
    const isCounted = messageCount >= sure.length && messageCount <= found.length
    check(isCounted, 'size', `${messageCount} rows are left for ${found.length} messages`)
    const answerBytes = (waiting: readonly Message[]): number =>
      sizeBytes - sizeOf(state, waiting) - idCount * ID_BYTES
    const ownBytesMax =
      DONE_ROW_BYTES_MAX * this.messages.mayNeedDone.size +
      ERROR_ROW_BYTES_MAX * Math.min(this.storedErrorsMax, 2)
    const isPossible =
      answerBytes(sure) >= (this.mayLackAnswers ? -REQUEST_BYTES * idCount : 0) &&
      answerBytes(found) <= 20 * idCount + ownBytesMax
    check(isPossible, 'size', `${answerBytes(found)} bytes are left for ${idCount} answers`)
  }

  /** A durable state has one position, and one more for each message that vanishes from it. Each outbox adds one, once, when it gets a `done`, and so does each stored error. */
  positioned(depth: number, position: string): void {
    const depths = this.#depthsByPosition
    const known = depths.get(position)
    if (known !== undefined)
      return check(known === depth, 'position', `two transactions have ${position}`)
    const waiting = this.#durable[depth]?.waiting ?? []
    const others = [...depths].filter(([it, at]) => at === depth && !this.#ownPositions.has(it))
    if (others.length > waiting.length - this.#lasting(waiting).length)
      this.#ownPositions.add(position)
    const isPossible =
      this.#ownPositions.size <= this.messages.mayNeedDone.size + this.storedErrorsMax
    check(isPossible, 'position', `transaction ${depth} has ${position}, and another one`)
    depths.set(position, depth)
  }

  /** A program was told of this state, so it must never be lost. */
  seen(state: State, depthMin = 0): void {
    const { depth, number } = state
    check(depth >= depthMin, 'stale read', `${number} has ${depth} of ${depthMin} transactions`)
    if (depth > this.depth) {
      const run = this.run(number)
      this.decided(run)
      this.#durable.push(run)
      if (run.call.finishes) this.#count('runs of done that were stored')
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
    checkNoneIsBack(
      run.found.filter(({ outbox }) => run.declared.includes(outbox)),
      call.startMs,
    )
    const fits = sizeOf(run, this.#lasting(run.waiting)) <= this.#plan.sizeBytesMax
    check(fits || !grows(run) || !!call.finishes, 'size', `${number} exceeds the limit`)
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

  checkDiscards(): void {
    const runs = this.#durable.slice(1).map(({ number }) => this.run(number))
    this.messages.checkDiscards(
      runs.flatMap(({ sent }) => sent),
      runs.flatMap(({ call }) => call.finishes ?? []),
    )
  }

  #lasting(messages: readonly Message[]): Message[] {
    return messages.filter((it) => !this.messages.mayVanish(it))
  }
}
