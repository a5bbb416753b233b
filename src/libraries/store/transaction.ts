/**
 * Implements {@link Transaction}, the `tx` that a transaction's function gets. It reads the store's
 * state and the pending writes, and collects the writes of one run of the function.
 */
import { manualPage } from '#foundation/base'
import { hostInstrumentation } from '#foundation/io'
import { LogError } from '#storage/log'
import type { ClearOptions, ListOptions, Transaction } from './contracts.ts'
import { Copies } from './copies.ts'
import { invalid, TransactionError } from './errors.ts'
import { ERRORS_TABLE } from './format.ts'
import type { StoredError, Write } from './format.ts'
import type { StoreHost } from './host.ts'
import {
  DONE_TABLE,
  LACKS_DONE,
  messageTables,
  outboxTable,
  parseMessageKey,
  SEQUENCES_TABLE,
} from './outbox/format.ts'
import { mergedMessages } from './outbox/messages.ts'
import { Sender } from './outbox/sender.ts'
import type { RawRows } from './outbox/sender.ts'
import { SortedMap } from './sorted-map.ts'
import { growthOf } from './state.ts'
import type { StoreState } from './state.ts'
import { textOf } from './values.ts'
import {
  checkListOptions,
  CLEAR_OPTIONS,
  rangeOf,
  refuseOptions,
  Rows,
  synchronous,
} from './view.ts'
import type { AnyTables, Entries, KeyRange } from './view.ts'

const TRANSACTION_BYTES_MAX = 1024 * 1024
/**
 * What its messages and the keys that `clear` deletes may take on top of that. With it a record still fits
 * into a batch of the log.
 */
const EXTRA_BYTES_MAX = 6 * 1024 * 1024
/** The brackets, quotes and commas that a write adds to a record. */
const WRITE_BYTES = 9

export type Work = (tx: Transaction<AnyTables>) => unknown

/** What the store's own transactions get in place of a `tx`. It reaches every table. */
export interface OwnTransaction extends RawRows {
  readonly sender: Sender
  /** @param first the lowest key to give */
  readonly from: (table: string, first?: string) => Entries
  /** Writes nothing if there is no such row. */
  remove(table: string, key: string): void
  clear(table: string, range: KeyRange): void
  sizeBytes(): number
  /**
   * Runs a function of the program, under the rules of a transaction of its own.
   *
   * @param origin what the ids of its messages derive from
   */
  lend(origin: string, work: Work): void
}

/** The message that a transaction deletes before its function runs: one that was handled, or is discarded. */
export type Removal =
  | { readonly outbox: string; readonly key: string; readonly mustBeFirst: boolean }
  | { readonly outbox: string; readonly id: string }

/** The result of such a transaction. Unless it is 'removed', the function has not run. */
export type RemovalOutcome = 'removed' | 'missing' | 'notFirst'

/** What a transaction is asked to do. */
export interface Request {
  readonly work: Work
  readonly hashes: { readonly id: string; readonly request: string } | null
  readonly removal: Removal | null
  /** Set if `work` is the store's own, and takes an {@link OwnTransaction}. */
  readonly own: { readonly isBoundBySize: boolean } | null
}

export interface PendingWrite extends Write {
  text: string | undefined
  /** The row's durable value. */
  readonly storedText: string | undefined
  readonly owner: Run
  /** The write of an earlier transaction of the batch to the same row. */
  readonly replaced: PendingWrite | undefined
}

/** What the runs of one batch share. */
export interface RunContext {
  readonly state: StoreState
  readonly settings: StoreHost['settings']
  readonly io: StoreHost['io']
  /** The batch's writes, by table. The state gets them only when their stored record is applied. */
  readonly pending: Map<string, SortedMap<PendingWrite>>
  /** By table: how many rows the pending writes add, less those that they delete. */
  readonly addedRowCounts: Map<string, number>
  /** The function of this request has returned, and something still uses its `tx`. */
  onLateUse(request: Request): void
}

/** The transaction whose function is running now, in whichever store. */
let running: Run | null = null

/** Throws LogError INVALID inside a transaction's function, and fails that transaction. */
export function refuseInTransaction(call: string): void {
  running?.fail(
    invalid(`call ${call} inside a transaction`, 'pass its tx on, and read and write through that'),
  )
}

export class Run extends Rows {
  readonly writes: PendingWrite[] = []
  /** The JSON of the result, or of the refusal's reason. Empty for undefined. */
  answerText = ''
  refusal: TransactionError | null = null
  /** It has read a write of an earlier transaction of its batch, so it counts only if that is stored. */
  hasReadPending = false
  sizeBytes = 0
  readonly #context: RunContext
  /** The first error that a call of `tx` has thrown. It fails the run even if the function catches it. */
  #failure: unknown = null
  /** Set once its function has returned without an error. */
  #succeeded: Request | null = null
  #copies: Copies | undefined
  #sender: Sender | undefined
  /** What the ids of its messages derive from. Without it they are random. */
  #origin: string | undefined
  /** The part of `sizeBytes` that counts against {@link EXTRA_BYTES_MAX}. */
  #extraBytes = 0
  /** The durable row that was read last, because a write usually follows. */
  #last: Write | undefined
  /** The table that was set last, and so is known to be no outbox. */
  #setTable: string | undefined

  constructor(context: RunContext) {
    super(context.state, context.settings.tables, context.settings.outboxes)
    this.#context = context
  }

  /** Runs the function, and keeps a refusal in `refusal`. If it throws, call {@link discard}. */
  execute(request: Request): void {
    const { work, hashes, removal, own } = request
    this.#origin = hashes?.request
    if (removal !== null) {
      const outcome = this.#remove(removal)
      this.answerText = JSON.stringify(outcome)
      if (outcome !== 'removed') return
    }
    // oxlint-disable-next-line no-this-alias -- functions are synchronous, so one runs at a time
    running = this
    try {
      const result = this.lendTo(work, (own ? this.#ownFacade() : this.#facade()) as never)
      this.#checkFinished()
      this.#sender?.finish()
      if (result !== undefined && removal === null)
        this.answerText = textOf(result, 'return the result')
      this.#succeeded = request
    } catch (error) {
      if (this.refusal === null || error !== this.refusal) throw error
      this.discard()
      this.answerText = JSON.stringify(this.refusal.message)
    } finally {
      running = null
      this.#copies = undefined
    }
    this.#countBytes(Buffer.byteLength(this.answerText))
  }

  #checkFinished(): void {
    if (this.#failure !== null) throw this.#failure
    this.#copies?.checkAllSet((table, key) => this.textAt(table, key) === undefined)
    this.#copies = undefined
  }

  /** By how much its writes change the size of the rows. */
  growthBytes(): number {
    let bytes = 0
    for (const write of this.writes) bytes += growthOf(write.key, textBefore(write), write.text)
    return bytes
  }

  discard(): void {
    for (const write of this.writes.splice(0)) {
      pendingOf(this.#context, write.table).put(write.key, write.replaced)
      this.#countRows(write.table, write.text, textBefore(write))
    }
    this.sizeBytes = this.#extraBytes = 0
    this.#succeeded = null
  }

  /** Throws the run's first error. So a function that catches one cannot go on to refuse or to commit. */
  fail(error: unknown): never {
    throw (this.#failure ??= error)
  }

  protected override onLateUse(): LogError {
    if (this.#succeeded !== null) this.#context.onLateUse(this.#succeeded)
    return invalid(
      'use a transaction',
      'its function has returned, and what that has written may be stored alone. Use tx only there, and not after an await or in a callback, as with forEach(async ...)',
    )
  }

  protected override copyOf(table: string, key: string, text: string): unknown {
    const value: unknown = JSON.parse(text)
    if (typeof value === 'object' && value !== null)
      (this.#copies ??= new Copies()).add(table, key, text, value)
    return value
  }

  protected override textAt(table: string, key: string): string | undefined {
    const write = this.#context.pending.get(table)?.get(key)
    return write === undefined ? this.#storedText(table, key) : this.#read(write)
  }

  #storedText(table: string, key: string): string | undefined {
    if (this.#last?.key !== key || this.#last.table !== table)
      this.#last = { table, key, text: super.textAt(table, key) }
    return this.#last.text
  }

  protected override entriesFrom(table: string, first: string): Entries {
    const pending = this.#context.pending.get(table)?.from(first) ?? []
    return this.#merge(super.entriesFrom(table, first), pending, false)
  }

  protected override entriesBelow(table: string, end: string | undefined): Entries {
    const pending = this.#context.pending.get(table)?.below(end) ?? []
    return this.#merge(super.entriesBelow(table, end), pending, true)
  }

  protected override countIn(table: string, range: KeyRange): number {
    const { first, end } = range
    const { pending, addedRowCounts } = this.#context
    let count = super.countIn(table, range)
    if (first === '' && end === undefined) {
      this.hasReadPending ||= (pending.get(table)?.size ?? 0) > 0
      return count + (addedRowCounts.get(table) ?? 0)
    }
    for (const [key, write] of pending.get(table)?.from(first) ?? []) {
      if (end !== undefined && key >= end) break
      count += rowsAdded(write.storedText, this.#read(write))
    }
    return count
  }

  /** The durable rows as the pending writes leave them. Both come in the same order. */
  *#merge(
    stored: Entries,
    pending: Iterable<readonly [string, PendingWrite]>,
    isDescending: boolean,
  ): Entries {
    let row = stored.next().value
    for (const [key, write] of pending) {
      while (row !== undefined && (isDescending ? row[0] >= key : row[0] <= key)) {
        if (row[0] !== key) yield row
        row = stored.next().value
      }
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

  /** The `tx` that the function gets. It hides this class, and its members work without `this`. */
  #facade(): Transaction<AnyTables> {
    return {
      get: (table, key, options?: unknown) => this.#guard(() => this.get(table, key, options)),
      list: (table: string, options?: ListOptions) =>
        this.#guard(() => this.list(table, options) as never[]),
      count: (table, options) => this.#guard(() => this.count(table, options)),
      set: (table, key, value, options?: unknown) =>
        this.#guard(() => this.#set(table, key, value, options)),
      delete: (table: string, key: string, options?: unknown) =>
        this.#guard(() => this.#delete(table, key, options)),
      clear: (table, options) => this.#guard(() => this.#clearRows(table, options)),
      send: (outbox, value, options) => this.#guard(() => this.#mail.send(outbox, value, options)),
      cancel: (outbox, id) => this.#guard(() => this.#mail.cancel(outbox, id)),
      refuse: (reason) => this.#guard(() => this.#refuse(reason)),
    }
  }

  #ownFacade(): OwnTransaction {
    const tx = this.#facade()
    const sender = this.#mail
    return {
      ...this.#rawRows(),
      sender,
      from: (table, first = '') => this.entriesFrom(table, first),
      remove: (table, key) => {
        if (this.textAt(table, key) !== undefined) this.#write(table, key, undefined)
      },
      clear: (table, range) => void this.#clear(table, range, Infinity),
      sizeBytes: () => this.sizeBytes,
      lend: (origin, work) => {
        sender.begin(origin, hostInstrumentation() !== null)
        const result = synchronous(work(tx))
        if (result instanceof Error) throw result
        this.#checkFinished()
      },
    }
  }

  #rawRows(): RawRows {
    return {
      get: (table, key) => this.textAt(table, key),
      put: (table, key, text) => this.#write(table, key, text),
      add: (table, key, text) => this.#addMessage(table, key, text),
      count: (table) => this.countIn(table, { first: '', end: undefined }),
    }
  }

  /** Made at its first use, because most transactions send nothing. */
  get #mail(): Sender {
    if (this.#sender === undefined) {
      this.#sender = new Sender(this.#rawRows(), this.#context, this.state.storeId)
      this.#sender.begin(this.#origin)
    }
    return this.#sender
  }

  #guard<T>(call: () => T): T {
    this.checkRunning()
    try {
      return call()
    } catch (error) {
      return this.fail(error)
    }
  }

  #set(table: string, key: string, value: unknown, options: unknown): void {
    const text = textOf(value, 'set the row')
    this.checkRow(table, key)
    if (table !== this.#setTable && this.textAt(SEQUENCES_TABLE, table) !== undefined)
      throw invalid(
        `set a row of '${table}'`,
        'that is the name of an outbox in this store. Declare it in outboxes and use send, or give the table another name',
      )
    if (options !== undefined)
      throw invalid(
        `set a row of '${table}'`,
        `set takes no options, and rows do not expire. In place of a ttl, send a timer: ${manualPage('docs/guides/store.md', 'Expire keys after a time (TTL)')}`,
      )
    this.#setTable = table
    this.#copies?.onSet(table, key, value, text, () => this.textAt(table, key))
    this.#write(table, key, text)
  }

  #delete(table: string, key: string, options: unknown): void {
    this.checkRow(table, key)
    refuseOptions('delete a row', options)
    this.#write(table, key, undefined)
  }

  #clearRows(table: string, options: ClearOptions = {}): number {
    this.checkRow(table, '')
    checkListOptions(`clear the table '${table}'`, options, CLEAR_OPTIONS)
    // An undefined bound, as from a missing parameter, would widen the range to the whole table.
    const [missing] =
      Object.entries(options).find(([name, it]) => it === undefined && name !== 'limit') ?? []
    if (missing !== undefined)
      throw invalid(`clear the table '${table}'`, `${missing} is undefined, need a string`)
    return this.#clear(table, rangeOf(options), options.limit ?? Infinity)
  }

  /** The record has an ordinary deletion for each row, so subscribers hear of each. */
  #clear(table: string, { first, end }: KeyRange, limit: number): number {
    const rows: Array<readonly [string, string]> = []
    for (const row of this.entriesFrom(table, first)) {
      const [key] = row
      if (rows.length === limit || (end !== undefined && key >= end)) break
      this.#extraBytes += WRITE_BYTES + table.length + Buffer.byteLength(key)
      if (this.#extraBytes > EXTRA_BYTES_MAX) {
        const message = `Cannot clear the table '${table}': the keys have more than ${EXTRA_BYTES_MAX} bytes. Pass a limit of at most ${rows.length}, and repeat the transaction until clear gives 0`
        throw new LogError('TOO_LARGE', message)
      }
      rows.push(row)
    }
    for (const [key, text] of rows) this.#write(table, key, undefined, text)
    return rows.length
  }

  #remove(removal: Removal): RemovalOutcome {
    const { outbox } = removal
    if ('id' in removal && this.#mail.cancel(outbox, removal.id)) return 'removed'
    const tables = messageTables(outbox)
    const key = 'key' in removal ? removal.key : this.#findMessage(outbox, removal.id)
    const table = key && tables.find((it) => this.textAt(it, key) !== undefined)
    if (!key || !table) return 'missing'
    if ('key' in removal) {
      if (removal.mustBeFirst && !tables.every((it) => this.#isFirstMessage(it, key)))
        return 'notFirst'
      // Another instance may have brought a `done` while the handler ran.
      const hasDone = this.#context.settings.outboxes.get(outbox)?.done !== undefined
      if (!hasDone && this.textAt(DONE_TABLE, outbox))
        throw invalid('delete the message', LACKS_DONE)
    }
    this.#origin = parseMessageKey(key).id
    this.#write(table, key, undefined)
    const error = this.textAt(ERRORS_TABLE, outboxTable(outbox))
    if (error !== undefined && (JSON.parse(error) as StoredError).id === this.#origin)
      this.#write(ERRORS_TABLE, outboxTable(outbox), undefined)
    return 'removed'
  }

  #findMessage(outbox: string, id: string): string | undefined {
    for (const [key] of mergedMessages(outbox, (table) => this.entriesFrom(table, '')))
      if (key.endsWith(id)) return key
    return undefined
  }

  /** New messages come after a durable one, so each pending write before its key deletes a row. */
  #isFirstMessage(table: string, key: string): boolean {
    const deletedCount = this.#context.pending.get(table)?.count('', key) ?? 0
    this.hasReadPending ||= deletedCount > 0
    return super.countIn(table, { first: '', end: key }) === deletedCount
  }

  /** @param textNow the row's value, if the caller has just read it */
  #write(table: string, key: string, text: string | undefined, textNow?: string): void {
    const replaced = this.#context.pending.get(table)?.get(key)
    if (replaced?.owner === this) {
      this.#countBytes(Buffer.byteLength(text ?? '') - Buffer.byteLength(replaced.text ?? ''))
      this.#countRows(table, replaced.text, text)
      replaced.text = text
      return
    }
    const storedText = replaced ? replaced.storedText : (textNow ?? this.#storedText(table, key))
    this.#addWrite(table, key, text, storedText, replaced)
  }

  #addMessage(table: string, key: string, text: string): void {
    this.#extraBytes += WRITE_BYTES + table.length + key.length + Buffer.byteLength(text)
    if (this.#extraBytes > EXTRA_BYTES_MAX) {
      const message = `Cannot store the transaction: its messages and the keys that it clears take more than ${EXTRA_BYTES_MAX} bytes as JSON. Split it`
      throw new LogError('TOO_LARGE', message)
    }
    this.#addWrite(table, key, text, undefined, undefined)
  }

  #addWrite(
    table: string,
    key: string,
    text: string | undefined,
    storedText: string | undefined,
    replaced: PendingWrite | undefined,
  ): void {
    const textBytes = Buffer.byteLength(text ?? '')
    this.#countBytes(WRITE_BYTES + table.length + Buffer.byteLength(key) + textBytes)
    const write = { table, key, text, storedText, owner: this, replaced }
    this.#countRows(table, textBefore(write), text)
    pendingOf(this.#context, table).put(key, write)
    this.writes.push(write)
  }

  #countRows(table: string, before: string | undefined, after: string | undefined): void {
    const { addedRowCounts } = this.#context
    const added = rowsAdded(before, after)
    if (added !== 0) addedRowCounts.set(table, (addedRowCounts.get(table) ?? 0) + added)
  }

  #refuse(reason: unknown): never {
    if (typeof reason !== 'string')
      throw invalid('refuse', `the reason is ${typeof reason}, need a string`)
    throw (this.refusal ??= new TransactionError('REFUSED', reason))
  }

  #countBytes(bytes: number): void {
    this.sizeBytes += bytes
    if (this.sizeBytes - this.#extraBytes <= TRANSACTION_BYTES_MAX) return
    const message = `Cannot store the transaction: its writes and result have more than ${TRANSACTION_BYTES_MAX} bytes. Split it`
    throw new LogError('TOO_LARGE', message)
  }
}

/** The row's value before the transaction that owns this write. */
function textBefore({ replaced, storedText }: PendingWrite): string | undefined {
  return replaced ? replaced.text : storedText
}

/** 1 for a write that creates a row, -1 for one that deletes it, and otherwise 0. */
function rowsAdded(before: string | undefined, after: string | undefined): number {
  return Number(after !== undefined) - Number(before !== undefined)
}

/** Creates them if the table has none. */
function pendingOf({ pending }: RunContext, table: string): SortedMap<PendingWrite> {
  let writes = pending.get(table)
  if (writes === undefined) pending.set(table, (writes = new SortedMap()))
  return writes
}
