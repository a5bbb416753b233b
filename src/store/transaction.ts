/** Implements {@link Transaction}: one run of a function, on the state and the pending writes. */
import { LogError } from '../log/index.ts'
import type { Transaction } from './contracts.ts'
import { invalid, TransactionError } from './errors.ts'
import type { Write } from './format.ts'
import type { SortedMap } from './sorted-map.ts'
import { growthOf, tableOf } from './state.ts'
import type { StoreState } from './state.ts'
import { textOf } from './values.ts'
import { Rows } from './view.ts'
import type { AnyTables, Entries } from './view.ts'

const TRANSACTION_BYTES_MAX = 1024 * 1024
/** The punctuation around a write. */
const WRITE_BYTES = 9

export type Work = (tx: Transaction<AnyTables>) => unknown

export interface PendingWrite extends Write {
  text: string | undefined
  readonly owner: Run
  /** That of an earlier transaction of the batch. */
  readonly replaced: PendingWrite | undefined
}

/** What the runs of one batch share. */
export interface RunContext {
  readonly state: StoreState
  readonly tables: ReadonlySet<string>
  /** The writes that are not durable yet. They never enter the state from here. */
  readonly pending: Map<string, SortedMap<PendingWrite>>
  mayEmit(): boolean
}

/** Of any store. */
let running: Run | null = null

/** Throws LogError INVALID inside a transaction's function, and fails that transaction. */
export function refuseInTransaction(call: string): void {
  running?.fail(
    invalid(`call ${call} inside a transaction`, 'pass its tx on, and read and write through that'),
  )
}

export class Run extends Rows {
  readonly writes: PendingWrite[] = []
  readonly events: string[] = []
  /** The JSON of the result, or of the refusal's reason. Empty for undefined. */
  answerText = ''
  refusal: TransactionError | null = null
  /** Its outcome holds only if the earlier transactions of its batch are stored. */
  hasReadPending = false
  sizeBytes = 0
  readonly #context: RunContext
  /** A function that catches it must not commit the rest. */
  #failure: unknown = null

  constructor(context: RunContext) {
    super(context.state, context.tables)
    this.#context = context
  }

  /** Throws what fails the transaction, which a refusal does not. Call {@link discard} then. */
  execute(work: Work): void {
    // oxlint-disable-next-line no-this-alias -- functions are synchronous, so one runs at a time
    running = this
    try {
      const result = this.lendTo(work, this.#facade())
      if (this.#failure !== null) throw this.#failure
      if (result !== undefined) this.answerText = textOf(result, 'return the result')
    } catch (error) {
      if (this.refusal === null || error !== this.refusal) throw error
      this.discard()
      this.answerText = JSON.stringify(this.refusal.message)
    } finally {
      running = null
    }
    this.#count(Buffer.byteLength(this.answerText))
  }

  /** By how much its writes change the size of the rows. */
  growthBytes(): number {
    let bytes = 0
    for (const { table, key, text, replaced } of this.writes)
      bytes += growthOf(key, replaced ? replaced.text : super.textAt(table, key), text)
    return bytes
  }

  discard(): void {
    for (const { table, key, replaced } of this.writes.splice(0))
      tableOf(this.#context.pending, table).put(key, replaced)
    this.sizeBytes = this.events.length = 0
  }

  /** The first failure counts. So a function cannot turn a bug into a remembered refusal. */
  fail(error: unknown): never {
    throw (this.#failure ??= error)
  }

  protected override textAt(table: string, key: string): string | undefined {
    const write = this.#context.pending.get(table)?.get(key)
    return write === undefined ? super.textAt(table, key) : this.#read(write)
  }

  protected override *entriesFrom(table: string, first: string): Entries {
    const stored = super.entriesFrom(table, first)
    let row = stored.next().value
    for (const [key, write] of this.#context.pending.get(table)?.from(first) ?? []) {
      for (; row !== undefined && row[0] <= key; row = stored.next().value)
        if (row[0] !== key) yield row
      const text = this.#read(write)
      if (text !== undefined) yield [key, text]
    }
    if (row !== undefined) yield row
    return yield* stored
  }

  #read({ owner, text }: PendingWrite): string | undefined {
    this.hasReadPending ||= owner !== this
    return text
  }

  /** It shows nothing else, and its members work without `this`. */
  #facade(): Transaction<AnyTables> {
    return {
      get: (table, key) => this.#guard(() => this.get(table, key)),
      list: (table, options) => this.#guard(() => this.list(table, options)),
      set: (table, key, value) =>
        this.#guard(() => this.#write(table, key, textOf(value, 'set the row'))),
      delete: (table, key) => this.#guard(() => this.#write(table, key, undefined)),
      emit: (event) => this.#guard(() => this.#emit(event)),
      refuse: (reason) => this.#guard(() => this.#refuse(reason)),
    }
  }

  #guard<T>(call: () => T): T {
    this.checkRunning()
    try {
      return call()
    } catch (error) {
      return this.fail(error)
    }
  }

  #write(table: string, key: string, text: string | undefined): void {
    this.checkRow(table, key)
    const pending = tableOf(this.#context.pending, table)
    const replaced = pending.get(key)
    const textBytes = Buffer.byteLength(text ?? '')
    if (replaced?.owner === this) {
      this.#count(textBytes - Buffer.byteLength(replaced.text ?? ''))
      replaced.text = text
      return
    }
    this.#count(WRITE_BYTES + table.length + Buffer.byteLength(key) + textBytes)
    const write = { table, key, text, owner: this, replaced }
    pending.put(key, write)
    this.writes.push(write)
  }

  #emit(event: unknown): void {
    const text = textOf(event, 'emit the event')
    if (!this.#context.mayEmit())
      throw invalid('emit the event', 'nobody would get it. Open the store with subscribers')
    this.#count(Buffer.byteLength(text) + 1)
    this.events.push(text)
  }

  #refuse(reason: unknown): never {
    if (typeof reason !== 'string')
      throw invalid('refuse', `the reason is ${typeof reason}, need a string`)
    throw (this.refusal ??= new TransactionError('REFUSED', reason))
  }

  #count(bytes: number): void {
    this.sizeBytes += bytes
    if (this.sizeBytes <= TRANSACTION_BYTES_MAX) return
    const message = `Cannot store the transaction: its writes, events and result have more than ${TRANSACTION_BYTES_MAX} bytes. Split it`
    throw new LogError('TOO_LARGE', message)
  }
}
