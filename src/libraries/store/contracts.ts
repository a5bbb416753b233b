/** The public types that the embedded and the replicated store share. See docs/guides/store.md. */
import type { CallOptions, EraseOptions, ReaderStatus } from '#libraries/state-machine'

/** A value that is read-only at every depth. A store takes such values too, because it copies them. */
export type Frozen<Value> = Value extends string | number | boolean
  ? Value
  : Value extends object
    ? { readonly [Key in keyof Value]: Frozen<Value[Key]> }
    : Value

export interface Row<Value> {
  readonly key: string
  readonly value: Value
}

/**
 * Declares an outbox among a store's tables, as in `{ accounts: Account; mails: Outbox<Mail> }`. `Value`
 * is what `tx.send` takes, and `Result` what `handle` returns for `done`. No value has this type.
 */
// oxlint-disable-next-line no-explicit-any -- TypeScript cannot infer it beside an explicit `Tables`
export interface Outbox<Value, Result = any> {
  readonly 'highwater.outbox': { readonly value: Value; readonly result: Result }
}

/** The names of the outboxes in `Tables`. */
export type OutboxName<Tables> = keyof {
  [
    Name in keyof Tables as 0 extends 1 & Tables[Name]
      ? never
      : Tables[Name] extends Outbox<unknown>
        ? Name
        : never
  ]: true
} &
  string

/**
 * A string, or never for an outbox. Unlike a plain conditional type, it also takes a string if `Tables`
 * is a type parameter, because TypeScript then ignores the branch with `any`.
 */
export type RowKey<Tables, Table> = ({ row: string } & Record<string, never>)[[Table] extends [
  OutboxName<Tables>,
]
  ? any // oxlint-disable-line no-explicit-any -- as an index, it selects the `never`
  : 'row']

/** The type of the values that an outbox takes: anything if it has no type, and nothing for a table. */
export type MessageOf<Box> = unknown extends Box
  ? unknown
  : Box extends Outbox<infer Value>
    ? Value
    : never

/** What `list` gives for an outbox. `after` and `before` take the `key`, and `discard` the `id`. */
export interface WaitingMessage<Value> extends Row<Value> {
  readonly id: string
  readonly sequence: number
}

/** Any other option is refused. */
export interface SendOptions {
  /**
   * Tells this message from the others that its transaction sends to the outbox, such as 'fee' or a
   * recipient. If the request is applied again after a restore, the same part gets the same id. Messages
   * without a part are told apart by their order. In `transact` it needs an `id`.
   */
  readonly part?: string
  /**
   * The messages of one key are handled one after the other, at any `concurrency`. In a topic it is the
   * record's key, and chooses the partition as Java's producer does. Null is no key.
   */
  readonly key?: string | Uint8Array | null
  /**
   * The message enters the outbox at this time, a Date or milliseconds since 1970. Until then it holds up
   * nothing, and `cancel` takes it back. On a cluster a broker's clock counts.
   */
  readonly at?: Date | number
  /**
   * The record's headers in a topic. An array repeats a name. `hw.id` always has this message's id, so one
   * that is given here is left out.
   */
  readonly headers?:
    | Readonly<
        Record<string, string | Uint8Array | null | ReadonlyArray<string | Uint8Array | null>>
      >
    | undefined
}

/** What the function of an inbox gets. Each run gets its own copy of the bytes. */
export interface InboxRecord {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** -1 if the record has no time. */
  readonly timestampMs: number
  readonly key: Buffer | null
  readonly value: Buffer | null
  /** By name. One that is repeated has an array. */
  readonly headers: Readonly<Record<string, Buffer | null | ReadonlyArray<Buffer | null>>>
}

/**
 * A synchronous function that runs in the transaction that advances the inbox's position. If it throws or
 * refuses, the event `log.inbox.failed` reports that, and all that is later in the order waits for the retry.
 * To pass over a record, return, or give the inbox an `onFailure`.
 */
export interface InboxFunction<Tables> {
  (tx: Transaction<Tables>, record: InboxRecord): void
  /** Every function has this. Its usual type would keep TypeScript from inferring the parameters of the option `apply`. */
  readonly apply?: object
}

/** Any other option is refused. */
export interface InboxOptions<Tables> {
  readonly apply: InboxFunction<Tables>
  /**
   * Runs in place of `apply` for a record at which that has thrown, refused or written too much, as to send
   * a dead letter. Nothing that `apply` has written for the record is stored, and no event is reported.
   * If it fails too, the record waits. It does not run while the store is full or cannot write.
   */
  readonly onFailure?:
    | ((tx: Transaction<Tables>, record: InboxRecord, error: unknown) => void)
    | undefined
  /**
   * By default a store applies the records of all its inboxes, and the timers that they set, in the order
   * of their times. With false this inbox leaves that order: each of its partitions goes on by itself and
   * holds up no other, and its timers fire as soon as they are due.
   */
  readonly ordered?: boolean | undefined
  /**
   * A new inbox begins at the first record of this time or later, and waits if the time has yet to come.
   * Default: at the topic's start. It has no effect once the store has positions in the topic.
   */
  readonly from?: Date | number | undefined
}

/** Any other option is refused. */
export interface SeekOptions {
  /**
   * A Date, not in the future, means the first record from then on. A number is an offset, and needs
   * `partition`. 'none' ends the warnings about an inbox that no program has any more, and gives no positions.
   * If one has it again, it goes on where it was.
   */
  readonly to: 'start' | 'end' | 'none' | Date | number
  /** Default: all. */
  readonly partition?: number | undefined
  /**
   * Required if the seek goes back: the ids of the messages that are sent for records that count again. With
   * 'same' they are those of each record's last run, so a receiver that drops repeats keeps what it has. With
   * 'new' that receiver acts again: it takes a corrected total, but also pays twice.
   */
  readonly ids?: 'same' | 'new' | undefined
}

/** The offset that an inbox reads next. */
export interface InboxPosition {
  readonly partition: number
  readonly offset: number
}

/** What the handler of an outbox gets. */
export interface OutboxMessage<Value> {
  /**
   * 32 hexadecimal digits, as `tx.send` has returned them. Pass them to the receiver as an idempotency
   * key. If the transaction has an `id`, they are the same when its request is repeated after a restore.
   */
  readonly id: string
  /**
   * Greater than that of each earlier message of this outbox, and below 2 ** 53. An instance that was
   * paused can act late, so a receiver that overwrites a value should keep the one with the greatest.
   */
  readonly sequence: number
  readonly value: Value
  /** Only if it was sent with one. */
  readonly key?: Buffer
  /** By name, and only if it has any. One that is repeated has an array. */
  readonly headers?: Readonly<Record<string, Buffer | null | ReadonlyArray<Buffer | null>>>
  /** From 1. Each instance counts its own attempts, since it has opened the store. */
  readonly attempt: number
  /**
   * Fires after `timeoutMs`, when this instance loses the outbox to another, and 5 s after `close`. What
   * the handler returns after that is ignored, and the message is handled again.
   */
  readonly signal: AbortSignal
}

/** Any other option is refused. With none at all, this program only sends to the outbox. */
export interface OutboxOptions<Tables, Value, Result = unknown> {
  /**
   * On a cluster: publishes each message once to this topic, which must exist. A value becomes JSON, bytes
   * stay as they are, and null is no value. It takes no other option.
   */
  readonly topic?: string
  /**
   * Runs at least once for each message, after that is durable. When it returns, the message is deleted.
   * If it throws, returns an Error or times out, the event `log.outbox.failed` reports that, and it runs again after a
   * pause of 100 ms to 30 s. To give up, return.
   */
  readonly handle?: (message: OutboxMessage<Value>) => Result | PromiseLike<Result>
  /**
   * A synchronous function that runs in the transaction that deletes the message. It gets a copy
   * of the result of `handle`, which must then be JSON or undefined. Its writes are stored exactly once. They may exceed `sizeBytesMax`. If it fails, the event
   * `log.outbox.unfinished` reports that, and it is retried without `handle`. Once an instance with a `done`
   * has opened the outbox, no instance without one handles its messages. Without `handle` it runs as soon as
   * the message is in the outbox, which makes a timer of one that has `at`.
   */
  readonly done?:
    | ((tx: Transaction<Tables>, result: Result, message: OutboxMessage<Value>) => void)
    | undefined
  /**
   * How many messages are handled at a time, up to 10,000. With the default of 1 they keep their order,
   * and one that fails holds up the rest. With more, only those of one `key` do.
   */
  readonly concurrency?: number | undefined
  /** How long one call of `handle` may take, up to a day. Default 30 s. */
  readonly timeoutMs?: number | undefined
}

/** Which rows of a table to take. Keys compare as `<` compares strings. */
export interface CountOptions {
  /** Only the keys that begin with this. */
  readonly prefix?: string | undefined
  /** Only the keys greater than this one. */
  readonly after?: string | undefined
  /** Only the keys less than this one. */
  readonly before?: string | undefined
}

export interface ClearOptions extends CountOptions {
  /** At most so many rows, those with the lowest keys. Default: all. */
  readonly limit?: number | undefined
}

/** For the next page, pass the last key that you got as `after`, or with `reverse` as `before`. */
export interface ListOptions extends CountOptions {
  /** Begins with the greatest key. Default false. */
  readonly reverse?: boolean | undefined
  /** At most so many rows. Default: all. */
  readonly limit?: number | undefined
}

/** Its calls throw LogError INVALID for an unknown table, a key that is no string, and a late use. */
export interface TableReader<Tables> {
  /** A copy of the row's value, or undefined if the table has no such row. */
  get<Table extends keyof Tables & string>(table: Table, key: string): Tables[Table] | undefined
  /** The messages that wait in an outbox, the oldest first. */
  list<Name extends OutboxName<Tables> & keyof Tables>(
    outbox: Name,
    options?: ListOptions,
  ): WaitingMessage<MessageOf<Tables[Name]>>[]
  /** Rows in the order in which `<` puts their keys, so '10' comes before '9'. */
  list<Table extends keyof Tables & string>(
    table: Table,
    options?: ListOptions,
  ): Row<Tables[Table]>[]
  /** The number of rows, or of the messages that wait in an outbox. It reads none of them. */
  count(table: keyof Tables & string, options?: CountOptions): number
}

/** What the function of `read` gets. It is valid until that function returns. */
export interface StoreView<Tables> extends TableReader<Tables> {
  /** That of the last transaction which these rows include. `subscribe` takes it. */
  readonly position: string
}

/**
 * What the function of `transact` gets. It sees its own writes, and is valid until that function
 * returns. Once one of its calls has thrown, the transaction fails, even if you catch the error.
 * You may change a value that `get` or `list` has given, and must then `set` its row, or the
 * transaction fails with LogError INVALID.
 */
export interface Transaction<Tables> extends TableReader<Tables> {
  /**
   * Stores a copy of the value, without the fields that are undefined. Throws LogError INVALID for
   * what JSON cannot keep, such as NaN, a Date or a bigint.
   */
  set<Table extends keyof Tables & string>(
    table: Table,
    key: string,
    value: Tables[Table] | Frozen<Tables[Table]>,
  ): void
  /** Removes the row, if there is one. */
  delete<Table extends string>(table: Table & keyof Tables, key: RowKey<Tables, Table>): void
  /**
   * Removes all rows of a table or a range, and returns their number. Their keys share 6 MiB with the
   * transaction's messages, beside its 1 MiB. Each counts with the table's name and 9 bytes. Beyond that,
   * pass `limit`.
   */
  clear(table: Exclude<keyof Tables, OutboxName<Tables>> & string, options?: ClearOptions): number
  /**
   * Adds a JSON value or bytes to an outbox, and returns the message's id. Its handler gets it once this
   * transaction is durable. Throws LogError INVALID for an unknown outbox.
   */
  send<Name extends keyof Tables & string>(
    outbox: Name,
    value: MessageOf<Tables[Name]> | Frozen<MessageOf<Tables[Name]>>,
    options?: SendOptions,
  ): string
  /** Takes back a message that waits for its `at`. False if there is none, as when it is in the outbox already. */
  cancel(outbox: keyof Tables & string, id: string): boolean
  /**
   * Ends the function, and discards its writes and messages. `transact` rejects with TransactionError
   * REFUSED, whose message is `reason`. So does each repeat of its `id`.
   */
  refuse(reason: string): never
}

/** Any other option is refused. */
export interface TransactOptions extends CallOptions {
  /**
   * Names one request in the whole store. For at least `keepIdsMs`, a day by default, a repeat gets the first
   * answer from any instance, and its function does not run. A later repeat is applied again.
   * It needs `request`. Pass several parts as an array, such as `[user, key]`.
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
    readonly value: Tables[Table] | undefined
  }
}[keyof Tables & string]

/** An event in a stored transaction. No call writes new ones. */
export interface EmittedEvent<Event> {
  /**
   * 32 hexadecimal digits, the same in each delivery. If the transaction has an `id`, they are also the
   * same when its request is repeated after a restore.
   */
  readonly id: string
  readonly value: Event
}

/** A durable transaction that has written something. Its writes to outboxes are left out. */
export interface StoredTransaction<Tables, Event = unknown> {
  /** Each row once. Those of tables that only another program declares are among them. */
  readonly writes: readonly RowWrite<Tables>[]
  /** Empty, unless the transaction was stored with events. */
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
   * The outboxes that this program sends to or handles, by their names, which `tables` must not have.
   * One that is left out keeps its messages. See docs/guides/outboxes.md.
   */
  readonly outboxes?:
    | {
        readonly [Name in Extract<keyof Tables, string>]?: unknown extends Tables[Name]
          ? OutboxOptions<Tables, unknown, unknown>
          : Tables[Name] extends Outbox<infer Value, infer Result>
            ? OutboxOptions<Tables, Value, Result>
            : never
      }
    | undefined
  /**
   * By their names, of up to 200 letters, digits, '.', '_' and '-'. A new one begins with the next
   * transaction. The log keeps all that it has not handled, until `removeSubscriber`.
   */
  readonly subscribers?: Readonly<Record<string, Subscriber<Tables, Event>>> | undefined
  /**
   * Called with a subscriber's name if it has missed transactions in this instance, which the log no
   * longer has. Clear its cache. If it fails, it is called again. Without it the store then closes,
   * and its calls fail with LogError FAILED. That happens only where several instances run the subscriber.
   */
  readonly onOvertaken?: ((name: string) => unknown) | undefined
  /** With false, a missing store rejects with LogError NOT_FOUND. Default true. */
  readonly create?: boolean | undefined
  /**
   * The ids that this instance stores last at least so long. Only time in which a writer has the store
   * open counts. From a second to 366 days. Default: a day.
   */
  readonly keepIdsMs?: number | undefined
  /**
   * Beyond this size, this instance refuses growth with TransactionError STORE_FULL. A row counts its
   * key, its JSON and 64 bytes, and an id the JSON of its answer and 45 bytes, or 22 once erased.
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
   * Whether the remembered answers go too. They are the results and refusals of transactions with an id,
   * and may hold what you have deleted. With true their ids stay, and a repeat rejects with
   * TransactionError ANSWER_ERASED. It first waits `waitMs` for the subscribers, and drops nothing if one
   * is still behind, unless `force` is set. The answers stay dropped if a later step fails.
   */
  readonly dropAnswers: boolean
}

export interface StoreStats {
  /** Of rows and ids, as `sizeBytesMax` counts them. */
  readonly sizeBytes: number
  /** This instance's limit. */
  readonly sizeBytesMax: number
  /** In all tables and outboxes. */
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
  /**
   * Finishes the transactions that were called, and closes. Subscribers get 5 s to catch up, and the
   * running handlers of outboxes 5 s to end. No further message is handed out.
   */
  close(): Promise<void>
  /** `await using store = await openStore(...)` closes it. */
  [Symbol.asyncDispose](): Promise<void>
}

/** The type for code that takes an embedded or a replicated store. They differ in `log` and `seek`. */
export interface AnyStore<Tables, Event = unknown> extends ReadableStore<Tables, Event> {
  /**
   * Runs a synchronous function as one strictly serializable transaction of up to 1 MiB. Resolves with
   * a copy of its result, which is JSON or undefined, when all that it has read and written
   * survives a power cut. The function may run again if another transaction comes first or fails, but
   * never after it was stored.
   *
   * Rejects with what the function throws, and nothing changes then. Also rejects with TransactionError
   * and LogError: their `mayBeStored` speaks of this call, and not of an earlier one with its id. After
   * FAILED, close the store and open it again.
   */
  transact<Result>(
    work: (tx: Transaction<Tables>) => Result,
    options?: TransactOptions,
  ): Promise<Result>
  /**
   * Gives up a message, also a timed one: it is deleted, and `done` does not run. It may have been handled, or be with a
   * handler right now. Resolves with false if no such message waits. Rejects as {@link transact} does.
   */
  discard(outbox: keyof Tables & string, id: string): Promise<boolean>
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
   * Leaves only the present rows on disk, and the remembered answers unless it drops them. Rejects with LogError BUSY if a
   * subscriber still needs earlier transactions. After any failure you can call it again. On Apache
   * Kafka it rejects with UNSUITABLE.
   */
  erase(options: StoreEraseOptions): Promise<void>
}
