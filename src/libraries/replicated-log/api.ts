/** The public types of `highwater/log/replicated`. docs/guides/replicated-log.md is the manual. */
import type { Codec } from '#kafka/records'
import type { ConnectionOptions } from '#client/options'
import type {
  AnyStateMachine,
  CallOptions,
  CommitOptions,
  LogEvent,
  LogRecord,
  MachineOptions,
  ReadOptions as EmbeddedReadOptions,
  RecordInput,
  SaveSnapshotOptions as EmbeddedSaveSnapshotOptions,
  StateAt,
} from '#libraries/state-machine'

export type { CallOptions, CommitOptions, EraseOptions } from '#libraries/state-machine'

/** The options that do not concern the connection. */
export interface LogSettings extends CallOptions {
  /**
   * Fences whoever has opened the log with this option before: once the log is open, none of their
   * commits is stored any more. Writers without the option are not affected. Needs Highwater.
   */
  readonly exclusive?: boolean | undefined
  /**
   * Accepts topics that confirm records before they are on disk, so that a power cut of all brokers can
   * lose commits. Only for Apache Kafka, if its policy refuses `flush.messages=1`. Without it opening
   * then rejects with UNSUITABLE.
   */
  readonly allowUnflushed?: boolean | undefined
  /**
   * How long a call goes on retrying before it rejects with UNAVAILABLE. Default 30,000. A request in
   * flight may add ten seconds. Opening waits 15 s for a first broker to answer.
   */
  readonly timeoutMs?: number | undefined
  /**
   * Maximum size of one commit, including the records' overhead. Default 8 MiB. It becomes the
   * `max.message.bytes` of a new topic, and that of an existing one limits it.
   */
  readonly batchBytesMax?: number | undefined
  /** Default 'uncompressed'. Reading needs no setting. */
  readonly compression?: Codec | undefined
  /** Receives events for the operator. By default they become warnings of the process. */
  readonly onEvent?: ((event: LogEvent) => void) | undefined
}

export interface OpenLogOptions extends ConnectionOptions, LogSettings {
  /** With `true`, you get a log that can only be read: see `ReadOnlyOptions`. */
  readonly readOnly?: false | undefined
}

export interface ReadOptions extends EmbeddedReadOptions, CallOptions {}

export interface IterateOptions extends ReadOptions {
  /** Stop before this offset. Default: the end of the log when the iteration begins. */
  readonly offsetEnd?: number | undefined
}

export interface TailOptions extends EmbeddedReadOptions {
  /** Ends the tail. */
  readonly signal?: AbortSignal | undefined
}

export interface SaveSnapshotOptions extends EmbeddedSaveSnapshotOptions, CallOptions {}

/**
 * An append-only sequence of records with offsets 0, 1, 2 ... in a cluster. Made by `openLog`. Any
 * number of programs may have it open. It keeps the process alive until it is closed.
 *
 * Every error is a LogError with a stable `code`. Each call may also reject with UNAVAILABLE,
 * NOT_ALLOWED, ABORTED, CLOSED, and with FAILED if the topic was replaced or has lost records.
 */
export interface Log extends AsyncDisposable {
  /** As given to `openLog`, and the name of its topic. */
  readonly name: string
  /** Offset of the first record that is there, as far as this instance knows. See {@link sync}. */
  readonly start: number
  /** The offset after the last confirmed record, as far as this instance knows. See {@link sync}. */
  readonly end: number
  /**
   * Stores one record, once, and resolves with its offset when the in-sync replicas have it on disk.
   * Concurrent commits share batches. Offsets follow the order of the calls, but a commit that has
   * rejected with `mayBeStored` may be stored after later ones.
   *
   * Rejects with LogError INVALID, TOO_LARGE, CONFLICT, FENCED, UNSUITABLE.
   */
  commit(record: RecordInput, options?: CommitOptions): Promise<number>
  /**
   * Like {@link commit}, for records that belong together: all are stored, or none. Resolves with the
   * offset of the first; the others follow without gaps.
   */
  commitAll(records: readonly RecordInput[], options?: CommitOptions): Promise<number>
  /** Updates {@link start} and {@link end}, which then covers all that was confirmed to anybody before the call. */
  sync(options?: CallOptions): Promise<void>
  /**
   * Records from `offset` on, a chunk of about `maxBytes`; none at the end of the log. Rejects with
   * LogError OUT_OF_RANGE (truncated away, or beyond the end), CORRUPT.
   */
  read(offset: number, options?: ReadOptions): Promise<LogRecord[]>
  /**
   * The records from `offset` (default: the start), with all that was confirmed before the iteration
   * begins. Reads on demand. Throws as {@link read}.
   */
  iterate(offset?: number, options?: IterateOptions): AsyncGenerator<LogRecord, void, undefined>
  /**
   * Yields the records from `offset` (default: {@link end}), then each new one, until the signal fires
   * or the log closes. Outlasts any outage. Throws as {@link read}.
   */
  tail(offset?: number, options?: TailOptions): AsyncGenerator<LogRecord, void, undefined>
  /**
   * Removes the records below `offset` for all readers, and resolves with the new start. Rejects with
   * LogError OUT_OF_RANGE (beyond the end), or INVALID if `openLog` has opened the log of a state machine
   * that needs those records.
   */
  truncateBefore(offset: number, options?: CallOptions): Promise<number>
  /**
   * Removes the records and snapshots below the log's start from every broker's disk. Rejects with
   * LogError UNSUITABLE on Apache Kafka. See docs/operations/erase.md.
   */
  erase(options?: CallOptions): Promise<void>
  /**
   * Stores the program's state in the cluster. The offset is the one after the last record that the
   * state includes. The data is copied at once. An undamaged snapshot at the same offset stays.
   * Rejects with LogError INVALID, OUT_OF_RANGE, SNAPSHOT_FAILED.
   */
  saveSnapshot(state: StateAt, options?: SaveSnapshotOptions): Promise<void>
  /**
   * The newest undamaged snapshot from which the log continues. Null if there is none: replay the
   * whole log. Rejects with LogError CORRUPT if records were truncated and no snapshot covers them.
   */
  loadSnapshot(options?: CallOptions): Promise<StateAt | null>
  /** Finishes the commits and snapshots that have begun, ends tails, and disconnects. */
  close(): Promise<void>
  /** `await using log = await openLog(...)` closes it. */
  [Symbol.asyncDispose](): Promise<void>
}

export interface MachineSettings<
  State extends object,
  Change,
  Result,
  Previous = State,
  Input = Change,
>
  extends LogSettings, MachineOptions<State, Change, Result, Previous, Input> {}

export interface StateMachineOptions<
  State extends object,
  Change,
  Result,
  Previous = State,
  Input = Change,
>
  extends OpenLogOptions, MachineOptions<State, Change, Result, Previous, Input> {}

/**
 * State in memory that any number of programs share. Made by `openStateMachine`.
 *
 * Each instance applies all confirmed changes in the order of the log, as they arrive. It stops with
 * LogError FAILED if `apply` throws, with DIVERGED if its state differs from another instance's, and with
 * OUTDATED if the log is upgraded to a version that it does not have.
 *
 * `Change` is what `commit` takes. `Stored` is what `apply` and readers get: the output of `schema`.
 */
export interface StateMachine<
  State extends object,
  Change,
  Result = void,
  Stored = unknown,
> extends AnyStateMachine<State, Change, Result, Stored> {
  /** For reading. Never commit to it or truncate it. */
  readonly log: Log
}
