/** The public API for read-only access to an embedded log and its state machine. */
import type {
  LogRecord,
  MachineOptions,
  OpenLogOptions,
  ReadableStateMachine,
  ReadOptions,
  StateAt,
} from '#libraries/state-machine'

/** The writer's options may be passed too, so that both can share them. */
export interface ReadOnlyOptions extends Omit<OpenLogOptions, 'readOnly'> {
  /**
   * Opens the log without a lock and writes nothing, so that another process may write meanwhile.
   */
  readonly readOnly: true
  /**
   * With false, it also shows records that a power cut can still take back. By default it fsyncs
   * them first, which on Windows needs the permission to write their files.
   */
  readonly durable?: boolean | undefined
}

export interface ReadOnlyMachineOptions<
  State extends object,
  Change,
  Result,
  Previous = State,
  Input = Change,
>
  extends ReadOnlyOptions, MachineOptions<State, Change, Result, Previous, Input> {}

/**
 * Shows the records that the writer has written to its files, once they survive a power cut. It has
 * every commit that has resolved, also while no writer runs.
 *
 * If the writer truncates the end of the log below records that this reader has seen, every later
 * call rejects with LogError OUT_OF_RANGE: open it again. The truncation goes undetected only if,
 * since the last call, the writer has also deleted that segment by advancing the log start. Other
 * errors are CORRUPT, FAILED (the disk) and CLOSED. There is no `onDamage` option to skip corrupt
 * records: a corrupt batch also makes the later records of its segment unreadable.
 *
 * Opening rejects with NOT_FOUND if the directory has no log, and with CORRUPT if its last records
 * are missing or corrupt. After a power cut, commits may be only in the commit journal, the log's write-ahead
 * file: opening can then reject with BUSY until a writer has opened the log.
 */
export interface ReadOnlyLog extends AsyncDisposable {
  readonly path: string
  /** Offset of the first record, as of the last {@link sync}. */
  readonly start: number
  /** The offset after the last record, as of the last {@link sync}. */
  readonly end: number
  /**
   * Refreshes `start` and `end` from the files (it is not an fsync). Every read does this first.
   */
  sync(): Promise<void>
  /** Records from `offset` on, about `maxBytes` of them; none at the end of the log. */
  read(offset: number, options?: ReadOptions): Promise<LogRecord[]>
  /** The records from `offset` (default: the start) to the end as it is now. */
  iterate(
    offset?: number,
    options?: ReadOptions & { readonly offsetEnd?: number },
  ): AsyncGenerator<LogRecord, void, undefined>
  /**
   * Yields the records from `offset` (default: the end), then each new one, until the signal fires
   * or the log closes. It polls for new ones every 50 ms, and keeps the process alive meanwhile.
   */
  tail(
    offset?: number,
    options?: ReadOptions & { readonly signal?: AbortSignal },
  ): AsyncGenerator<LogRecord, void, undefined>
  /**
   * The newest uncorrupted snapshot (`StateAt`: serialized state as of an offset) whose offset lies
   * between `start` and `end`; null if there is none and the log starts at offset 0.
   */
  loadSnapshot(): Promise<StateAt | null>
  /** Ends all `tail` iterators. */
  close(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

/**
 * The state of a state machine that another process may be writing. It changes only during
 * `sync`, `changes` and `waitFor`, which polls every 50 ms.
 */
export interface ReadOnlyStateMachine<
  State extends object,
  Change = unknown,
  Result = unknown,
> extends ReadableStateMachine<State, Change, Result> {
  /** The records, as they are stored. */
  readonly log: ReadOnlyLog
}
