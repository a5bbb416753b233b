/**
 * Implements {@link StoreView}, the read access to a store's tables (`get`, `list`, `count`), and
 * runs the program's functions that get such a view.
 */
import { checkOptions } from '#libraries/state-machine'
import type { OptionNames } from '#libraries/state-machine'
import type { ClearOptions, CountOptions, ListOptions, Row, StoreView } from './contracts.ts'
import { invalid } from './errors.ts'
import { parseEnvelope, valueIn } from './outbox/envelope.ts'
import { MESSAGE_KEY, messageTables, parseMessageKey } from './outbox/format.ts'
import { mergedMessages } from './outbox/messages.ts'
import type { StoreState } from './state.ts'

const COUNT_OPTIONS: OptionNames<CountOptions> = { prefix: true, after: true, before: true }
export const CLEAR_OPTIONS: OptionNames<ClearOptions> = { ...COUNT_OPTIONS, limit: true }
const LIST_OPTIONS: OptionNames<ListOptions> = { ...CLEAR_OPTIONS, reverse: true }

export type AnyTables = Record<string, unknown>
export type Entries = Generator<readonly [key: string, text: string], undefined>
export type OutboxNames = ReadonlyMap<string, unknown>

/** The keys from `first` on that lie below `end`. Without an `end`, all from `first` on. */
export interface KeyRange {
  readonly first: string
  readonly end: string | undefined
}

/** Reads the tables and outboxes that a program declares. Its calls throw LogError INVALID. */
export class Rows {
  protected readonly state: StoreState
  readonly #tables: ReadonlySet<string>
  readonly #outboxes: OutboxNames
  #isOver = false

  constructor(state: StoreState, tables: ReadonlySet<string>, outboxes: OutboxNames = new Map()) {
    this.state = state
    this.#tables = tables
    this.#outboxes = outboxes
  }

  /** Calls the program's function. These rows cannot be used afterwards. */
  lendTo<Argument, Result>(work: (argument: Argument) => Result, argument: Argument): Result {
    try {
      return synchronous(work(argument))
    } finally {
      this.#isOver = true
    }
  }

  get(table: string, key: string, options?: unknown): unknown {
    this.checkRow(table, key)
    refuseOptions('get a row', options)
    const text = this.textAt(table, key)
    return text === undefined ? undefined : this.copyOf(table, key, text)
  }

  list(name: string, options: ListOptions = {}): Row<unknown>[] {
    const isOutbox = this.#isOutbox(name)
    checkListOptions(`list the table '${name}'`, options, LIST_OPTIONS)
    if (isOutbox) checkMessageRange(name, options)
    const { first, end } = rangeOf(options)
    const { limit = Infinity, reverse = false } = options
    const rows: Row<unknown>[] = []
    if (limit === 0) return rows
    const read = (table: string): Entries =>
      reverse ? this.entriesBelow(table, end) : this.entriesFrom(table, first)
    for (const [key, text] of isOutbox ? mergedMessages(name, read, reverse) : read(name)) {
      if (key < first || (end !== undefined && key >= end)) break
      const row = isOutbox
        ? { key, value: valueIn(parseEnvelope(text)), ...parseMessageKey(key) }
        : { key, value: this.copyOf(name, key, text) }
      if (rows.push(row) === limit) break
    }
    return rows
  }

  count(name: string, options: CountOptions = {}): number {
    const isOutbox = this.#isOutbox(name)
    checkRange(`count the table '${name}'`, options, COUNT_OPTIONS)
    const range = rangeOf(options)
    if (!isOutbox) return this.countIn(name, range)
    checkMessageRange(name, options)
    return messageTables(name).reduce((sum, table) => sum + this.countIn(table, range), 0)
  }

  protected copyOf(_table: string, _key: string, text: string): unknown {
    return JSON.parse(text)
  }

  protected textAt(table: string, key: string): string | undefined {
    return this.state.tables.get(table)?.get(key)
  }

  protected *entriesFrom(table: string, first: string): Entries {
    return yield* this.state.tables.get(table)?.from(first) ?? []
  }

  /** In descending order. */
  protected *entriesBelow(table: string, end: string | undefined): Entries {
    return yield* this.state.tables.get(table)?.below(end) ?? []
  }

  protected countIn(table: string, { first, end }: KeyRange): number {
    return this.state.tables.get(table)?.count(first, end) ?? 0
  }

  protected checkRunning(): void {
    if (this.#isOver) throw this.onLateUse()
  }

  /** Returns the error for a use after the function has returned. */
  protected onLateUse(): Error {
    return invalid(
      'use a view',
      'its function has returned. Use it only there, and not after an await or in a callback',
    )
  }

  protected checkRow(table: unknown, key: unknown): void {
    this.checkRunning()
    if (!this.#tables.has(table as string)) {
      if (this.#outboxes.has(table as string)) {
        const problem = 'it is an outbox. Use send, list and count, or discard of the store'
        throw invalid(`get, set or delete a row of '${String(table)}'`, problem)
      }
      const known = [...this.#tables].join(', ') || 'none'
      throw invalid(`use the table '${String(table)}'`, `the option tables has ${known}`)
    }
    if (typeof key !== 'string')
      throw invalid(`use the table '${String(table)}'`, `the key is ${typeof key}, need a string`)
  }

  /** Throws unless the program declares the name. */
  #isOutbox(name: string): boolean {
    this.checkRunning()
    if (this.#outboxes.has(name)) return true
    this.checkRow(name, '')
    return false
  }
}

export function readRows<Result>(
  state: StoreState,
  { tables, outboxes }: { readonly tables: ReadonlySet<string>; readonly outboxes: OutboxNames },
  look: (view: StoreView<AnyTables>) => Result,
): Result {
  checkFunction('read', look)
  const rows = new Rows(state, tables, outboxes)
  return rows.lendTo(look, {
    position: state.position,
    get: (table, key, options?: unknown) => rows.get(table, key, options),
    list: (table: string, options?: ListOptions) => rows.list(table, options) as never[],
    count: (table, options) => rows.count(table, options),
  })
}

/** Throws LogError INVALID. */
export function checkFunction(call: string, work: unknown): void {
  if (typeof work !== 'function')
    throw invalid(call, `its first argument is ${typeof work}, need a function`)
  if (Reflect.get(work, Symbol.toStringTag) === 'AsyncFunction') throw notSynchronous()
}

/** Throws LogError INVALID if a program's function has returned a promise. */
export function synchronous<Result>(result: Result): Result {
  if (typeof (result as PromiseLike<unknown> | undefined)?.then !== 'function') return result
  // The function will reject when it uses its argument again. The error below tells the cause.
  if (result instanceof Promise) result.catch(() => undefined)
  throw notSynchronous()
}

function notSynchronous(): Error {
  return invalid(
    'run a function that is async or returns a promise',
    'await what it needs before the call, and send what must follow to an outbox',
  )
}

/** Throws LogError INVALID unless the program declares this outbox. */
export function checkOutbox(action: string, outboxes: OutboxNames, name: unknown): void {
  if (outboxes.has(name as string)) return
  throw invalid(action, `the option outboxes has ${[...outboxes.keys()].join(', ') || 'none'}`)
}

/**
 * For a call that has no options: throws LogError INVALID for an object with any. Other arguments pass,
 * because a callback of `map` or of an event gets some.
 */
export function refuseOptions(action: string, options: unknown): void {
  if (typeof options === 'object' && options !== null && !Array.isArray(options))
    checkOptions(action, options, {})
}

/** Throws LogError INVALID. */
export function checkListOptions(action: string, options: ListOptions, known: object): void {
  checkRange(action, options, known)
  const { limit = 0, reverse = false } = options
  if (!(limit >= 0 && Math.floor(limit) === limit))
    throw invalid(action, 'limit needs a whole number of at least 0')
  if (typeof reverse !== 'boolean')
    throw invalid(action, `reverse is ${typeof reverse}, need true or false`)
}

/** A message's id in place of its key would silently select all messages, or none. */
function checkMessageRange(outbox: string, { prefix, after, before }: CountOptions): void {
  if (!prefix && [after, before].every((key) => !key || MESSAGE_KEY.test(key))) return
  throw invalid(
    `select messages of the outbox '${outbox}'`,
    'after and before take the key that list gives, and not the id. An outbox has no prefixes',
  )
}

function checkRange(action: string, options: CountOptions, known: object): void {
  checkOptions(action, options, known)
  const { prefix = '', after = '', before = '' } = options
  if (![prefix, after, before].every((it) => typeof it === 'string'))
    throw invalid(action, 'prefix, after and before need strings')
}

export function rangeOf({ prefix = '', after, before }: CountOptions): KeyRange {
  const first = after === undefined || after < prefix ? prefix : `${after}\0`
  const end = endOfPrefix(prefix)
  return { first, end: before !== undefined && (end === undefined || before < end) ? before : end }
}

/** The lowest string above all that begin with `prefix`. Undefined if there is none. */
function endOfPrefix(prefix: string): string | undefined {
  for (let index = prefix.length - 1; index >= 0; index--) {
    const code = prefix.charCodeAt(index)
    if (code < 0xffff) return prefix.slice(0, index) + String.fromCharCode(code + 1)
  }
  return undefined
}
