/** Implements {@link StoreView}, and runs the functions that get one. */
import type { ListOptions, Row, StoreView } from './contracts.ts'
import { invalid } from './errors.ts'
import type { StoreState } from './state.ts'
import { valueOf } from './values.ts'

export type AnyTables = Record<string, unknown>
export type Entries = Generator<readonly [key: string, text: string], undefined>

/** Its calls throw LogError INVALID. */
export class Rows {
  protected readonly state: StoreState
  readonly #tables: ReadonlySet<string>
  #isOver = false

  constructor(state: StoreState, tables: ReadonlySet<string>) {
    this.state = state
    this.#tables = tables
  }

  /** Calls the program's function. These rows cannot be used afterwards. */
  lendTo<Argument, Result>(work: (argument: Argument) => Result, argument: Argument): Result {
    try {
      const result = work(argument)
      if (typeof (result as PromiseLike<unknown> | undefined)?.then !== 'function') return result
      // Its late use of the argument will throw, and the caller hears of the cause already.
      if (result instanceof Promise) result.catch(() => undefined)
      throw notSynchronous()
    } finally {
      this.#isOver = true
    }
  }

  get(table: string, key: string): unknown {
    this.checkRow(table, key)
    const text = this.textAt(table, key)
    return text === undefined ? undefined : valueOf(text)
  }

  list(table: string, options: ListOptions = {}): Row<unknown>[] {
    this.checkRow(table, '')
    const { prefix = '', after, limit = Infinity } = checkedListOptions(table, options)
    const rows: Row<unknown>[] = []
    if (limit === 0) return rows
    const first = after === undefined || after < prefix ? prefix : `${after}\0`
    for (const [key, text] of this.entriesFrom(table, first)) {
      if (!key.startsWith(prefix) || rows.push({ key, value: valueOf(text) }) === limit) break
    }
    return rows
  }

  protected textAt(table: string, key: string): string | undefined {
    return this.state.tables.get(table)?.get(key)
  }

  protected *entriesFrom(table: string, first: string): Entries {
    return yield* this.state.tables.get(table)?.from(first) ?? []
  }

  protected checkRunning(): void {
    if (!this.#isOver) return
    throw invalid(
      'use a transaction or a view',
      'its function has returned. Use it only there, and not after an await or in a callback',
    )
  }

  protected checkRow(table: unknown, key: unknown): void {
    this.checkRunning()
    if (!this.#tables.has(table as string)) {
      const known = [...this.#tables].join(', ') || 'none'
      throw invalid(`use the table '${String(table)}'`, `the option tables has ${known}`)
    }
    if (typeof key !== 'string')
      throw invalid(`use the table '${String(table)}'`, `the key is ${typeof key}, need a string`)
  }
}

export function readRows<Result>(
  state: StoreState,
  tables: ReadonlySet<string>,
  look: (view: StoreView<AnyTables>) => Result,
): Result {
  checkFunction('read', look)
  const rows = new Rows(state, tables)
  return rows.lendTo(look, {
    position: state.position,
    get: (table, key) => rows.get(table, key),
    list: (table, options) => rows.list(table, options),
  })
}

/** Throws LogError INVALID. */
export function checkFunction(call: string, work: unknown): void {
  if (typeof work !== 'function')
    throw invalid(call, `its first argument is ${typeof work}, need a function`)
  if (Reflect.get(work, Symbol.toStringTag) === 'AsyncFunction') throw notSynchronous()
}

function notSynchronous(): Error {
  return invalid(
    'run a function that is async or returns a promise',
    'await what it needs before the call, and emit an event for what must follow',
  )
}

function checkedListOptions(table: string, options: ListOptions): ListOptions {
  const { prefix = '', after = '', limit = 0, ...rest } = Object(options) as ListOptions
  const hasOnlyKnown = Object(options) === options && Object.keys(rest).length === 0
  const isCount = limit >= 0 && Math.floor(limit) === limit
  if (hasOnlyKnown && typeof prefix === 'string' && typeof after === 'string' && isCount)
    return options
  throw invalid(
    `list the table '${table}'`,
    'its options are the strings prefix and after, and the whole number limit',
  )
}
