/** The public types that the embedded and the replicated store share. See docs/guides/store.md. */
import type { CallOptions, EraseOptions, ReaderStatus } from '../machine/index.ts'

/** A value as a store returns it: read-only at every depth. */
export type Frozen<Value> = Value extends string | number | boolean
  ? Value
  : Value extends object
    ? { readonly [Key in keyof Value]: Frozen<Value[Key]> }
    : Value

export interface Row<Value> {
  readonly key: string
  readonly value: Frozen<Value>
}

export interface ListOptions {
  /** Only the keys that begin with this. */
  readonly prefix?: string | undefined
  /** Only the keys after this one. For the next page, pass the last key that you got. */
  readonly after?: string | undefined
  /** At most so many rows. Default: all. */
  readonly limit?: number | undefined
}

/** Its calls throw LogError INVALID for an unknown table, a key that is no string, and a late use. */
export interface TableReader<Tables> {
  /** Undefined if the table has no such row. */
  get<Table extends keyof Tables & string>(
    table: Table,
    key: string,
  ): Frozen<Tables[Table]> | undefined
  /** Rows in the order in which `<` puts their keys, so '10' comes before '9'. */
  list<Table extends keyof Tables & string>(
    table: Table,
    options?: ListOptions,
  ): Row<Tables[Table]>[]
}

/** What the function of `read` gets. It is valid until that function returns. */
export interface StoreView<Tables> extends TableReader<Tables> {
  /** That of the last transaction which these rows include. `subscribe` takes it. */
  readonly position: string
}

/**
 * What the function of `transact` gets. It sees its own writes, and is valid until that function
 * returns. Once one of its calls has thrown, the transaction fails, even if you catch the error.
 */
export interface Transaction<Tables, Event = unknown> extends TableReader<Tables> {
  /**
   * Stores a copy of the value, without the fields that are undefined. Throws LogError INVALID for
   * what JSON cannot keep, such as NaN, a Date or a bigint.
   */
  set<Table extends keyof Tables & string>(
    table: Table,
    key: string,
    value: Frozen<Tables[Table]>,
  ): void
  /** Removes the row, if there is one. */
  delete(table: keyof Tables & string, key: string): void
  /** Stores a JSON value for the subscribers. Throws LogError INVALID if the store has none. */
  emit(event: Frozen<Event>): void
  /**
   * Ends the function, and discards its writes and events. `transact` rejects with TransactionError
   * REFUSED, whose message is `reason`. So does each repeat of its `id`.
   */
  refuse(reason: string): never
}

/** Any other option is refused. */
export interface TransactOptions extends CallOptions {
  /**
   * Names one request, in the whole store and for ever. A repeat gets the first answer from any instance, and its
   * function does not run. It needs `request`. Pass several parts as an array, such as `[user, key]`.
   * An id or a part that is undefined or empty is refused, and so is a string that ends in 'undefined'.
   */
  readonly id?: string | readonly string[]
  /**
   * What was asked for, as a JSON value, or null if the id says it all. It needs `id`.
   * A repeat with another one rejects with
   * TransactionError ID_REUSED. The order of the fields does not matter.
   */
  readonly request?: unknown
}

/** A row as a transaction has left it. `value` is undefined if it was deleted. */
export type RowWrite<Tables> = {
  [Table in keyof Tables & string]: {
    readonly table: Table
    readonly key: string
    readonly value: Frozen<Tables[Table]> | undefined
  }
}[keyof Tables & string]

export interface EmittedEvent<Event> {
  /**
   * 32 hexadecimal digits, the same in each delivery. If the transaction has an `id`, they are also the
   * same when its request is repeated after a restore.
   */
  readonly id: string
  readonly value: Frozen<Event>
}

/** A durable transaction that has written or emitted something. */
export interface StoredTransaction<Tables, Event = unknown> {
  /** Each row once. Those of tables that only another program declares are among them. */
  readonly writes: readonly RowWrite<Tables>[]
  /** In the order of the calls of `emit`. */
  readonly events: readonly EmittedEvent<Event>[]
  /** Opaque, of at most 64 characters. No other transaction has it, not even after a restore. */
  readonly position: string
  /** The store's position before this transaction. A projection applies it only at that position. */
  readonly previous: string
}

/**
 * Gets one transaction at a time, in order and at least once. If it throws or rejects, the event
 * `log.subscriber.failed` reports that, and it gets the same transaction again. The signal fires when
 * its deliveries end in this instance.
 */
export type Subscriber<Tables, Event = unknown> = (
  transaction: StoredTransaction<Tables, Event>,
  context: { readonly signal: AbortSignal },
) => unknown

export interface SubscribeOptions {
  /**
   * The position that the projection has stored beside its rows, or a function that reads it. That is
   * called again after each failure of the subscriber, which then goes on from there. So it may throw
   * whenever its position is not `previous`. A failure after which it is further is not reported.
   */
  readonly after:
    | string
    | null
    | undefined
    | (() => string | null | undefined | Promise<string | null | undefined>)
}

export interface Subscription extends AsyncDisposable {
  /** Ends the deliveries in this instance. The log still keeps the later transactions. */
  close(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

/** The options of a store on either log. */
export interface StoreSettings<Tables, Event = unknown> {
  /** The tables that this program uses. Any deploy may add one. One that is left out keeps its rows. */
  readonly tables: readonly (keyof Tables & string)[]
  /**
   * By their names, of up to 200 letters, digits, '.', '_' and '-'. A new one begins with the next
   * transaction. The log keeps all that it has not handled, until `removeSubscriber`.
   */
  readonly subscribers?: Readonly<Record<string, Subscriber<Tables, Event>>> | undefined
  /** With false, a missing store rejects with LogError NOT_FOUND. Default true. */
  readonly create?: boolean | undefined
  /**
   * The ids that this instance stores last at least so long. Only time in which a writer has the store
   * open counts. From a second to 366 days. Default: a day.
   */
  readonly keepIdsMs?: number | undefined
  /**
   * Beyond this size, this instance refuses growth with TransactionError STORE_FULL. A row counts its
   * key, its JSON and 64 bytes, and an id the JSON of its answer and 160 bytes, or 137 once erased.
   * Default 256 MiB, at most 1 GiB.
   */
  readonly sizeBytesMax?: number | undefined
  /**
   * A snapshot is taken once the log has grown by this many bytes, or by the size of the last snapshot
   * if that is larger. Default 4 MiB.
   */
  readonly snapshotBytes?: number | undefined
}

export interface StoreEraseOptions extends EraseOptions {
  /**
   * Also drops all remembered answers. Their ids stay, and a repeat rejects with TransactionError
   * ANSWER_ERASED. It first waits `waitMs` for the subscribers, and drops nothing if one is still
   * behind, unless `force` is set. The answers stay dropped if a later step fails. Default false.
   */
  readonly dropAnswers?: boolean | undefined
}

export interface StoreStats {
  /** Of rows and ids, as `sizeBytesMax` counts them. */
  readonly sizeBytes: number
  /** This instance's limit. */
  readonly sizeBytesMax: number
  /** In all tables. */
  readonly rowCount: number
  /** The ids that have not expired. */
  readonly idCount: number
}

/** What `openStore` gives with `readOnly`, and the type for code that only reads. */
export interface ReadableStore<Tables, Event = unknown> extends AsyncDisposable {
  /**
   * Calls a synchronous function with the durable rows, and returns its result. They include each
   * transaction that this instance has answered, and may lag behind another: see {@link sync}.
   */
  read<Result>(look: (view: StoreView<Tables>) => Result): Result
  /** Resolves when `read` shows every transaction that was answered to anybody before the call. */
  sync(options?: CallOptions): Promise<void>
  /**
   * Starts a subscriber that keeps its own position, as a projection does. Rejects with LogError
   * OUT_OF_RANGE if the store has lost that position, or there is none yet. Then begin with the rows
   * and the position of `read`: the log keeps what comes meanwhile. Rejects with BUSY if this instance
   * runs that name already, and with INVALID in a directory that is opened with `readOnly`.
   */
  subscribe(
    name: string,
    subscriber: Subscriber<Tables, Event>,
    options: SubscribeOptions,
  ): Promise<Subscription>
  /** How full the store is. */
  stats(): StoreStats
  /** Finishes the transactions that were called, gives the subscribers 5 s to catch up, and closes. */
  close(): Promise<void>
  /** `await using store = await openStore(...)` closes it. */
  [Symbol.asyncDispose](): Promise<void>
}

/** The type for code that takes an embedded or a replicated store. They differ only in `log`. */
export interface AnyStore<Tables, Event = unknown> extends ReadableStore<Tables, Event> {
  /**
   * Runs a synchronous function as one strictly serializable transaction of up to 1 MiB. Resolves with
   * a frozen copy of its result, which is JSON or undefined, when all that it has read and written
   * survives a power cut. The function runs again only after a conflict with another transaction, and
   * never after it was stored.
   *
   * Rejects with what the function throws, and nothing changes then. Also rejects with TransactionError
   * and LogError: their `mayBeStored` speaks of this call, and not of an earlier one with its id. After
   * FAILED, close the store and open it again.
   */
  transact<Result>(
    work: (tx: Transaction<Tables, Event>) => Result,
    options?: TransactOptions,
  ): Promise<Frozen<Result>>
  /** The subscribers of all instances, sorted by name. Their positions are stored once a second. */
  subscribers(): Promise<ReaderStatus[]>
  /**
   * Ends a subscriber. Resolves with false if there is none. Rejects with LogError BUSY if events wait
   * for it, unless `force` gives them up. On a cluster, a user who may not commit gets NOT_ALLOWED,
   * unless this instance has run the subscriber.
   */
  removeSubscriber(
    name: string,
    options?: { readonly force?: boolean | undefined },
  ): Promise<boolean>
  /** Stores a snapshot now. The store also does that by itself. */
  snapshot(options?: CallOptions): Promise<void>
  /**
   * Leaves only the present rows and the remembered answers on disk. Rejects with LogError BUSY if a
   * subscriber still needs earlier transactions. After any failure you can call it again.
   */
  erase(options?: StoreEraseOptions): Promise<void>
}
