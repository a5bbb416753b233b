/** The public API of a state machine's past changes, on the embedded and the replicated log. */

/** The log stores both options. A program that leaves one out goes by the stored value. */
export interface HistoryOptions {
  /**
   * Keeps each change for at least this long, although snapshots cover it. Infinity keeps all. A
   * new log has 0.
   */
  readonly keepChangesMs?: number | undefined
  /**
   * How many changes a named reader may keep from being trimmed. Beyond that it loses them. A new
   * log has Infinity.
   */
  readonly readerLagMax?: number | undefined
}

/** A change that was given to `apply`, whatever the result was. */
export interface StoredChange<Change> {
  /**
   * Stays the same through restarts, moves and restores. A change that gets a lost one's offset has
   * another, so take this as a job's id. At most 40 letters, digits and `-`.
   */
  readonly id: string
  readonly offset: number
  /** When it was committed, by the clock of the program that committed it. */
  readonly timestampMs: number
  /** The version whose rules have applied it. `change` has that version's shape. */
  readonly version: number
  readonly change: Change
}

/** What a reader gets with `results: true`. */
export interface ChangeWithResult<Change, Result> extends StoredChange<Change> {
  /** A copy of what `apply` returned to the caller of `commit`. It has the shape of `version` too. */
  readonly result: Result
}

export interface FollowOptions {
  /** Also yields each new change, until the signal fires or the machine closes. Default false. */
  readonly follow?: boolean | undefined
  /** Ends an iteration with `follow`. Any other throws LogError ABORTED, as it is incomplete. */
  readonly signal?: AbortSignal | undefined
}

export interface ChangesOptions extends FollowOptions {
  /**
   * An offset, or a time: the first kept change that is not older. Default: the oldest kept change.
   */
  readonly from?: number | Date | undefined
  /**
   * Gives each change its result, by a replay into a second state, so `apply` and `decode` run again.
   * Unless the log starts at offset 0, only the changes after its oldest snapshot count as kept.
   */
  readonly results?: boolean | undefined
}

export interface OpenReaderOptions {
  /**
   * As for `changes`. From then on the log also keeps the snapshot before this reader's position, and
   * all after it, until the reader is removed or opened with false.
   */
  readonly results?: boolean | undefined
  /** Where a new reader begins, as for `changes`. A reader that exists keeps its position. */
  readonly from?: number | Date | undefined
  /**
   * For a program that stores its last change together with its own data: moves the reader to right
   * after that change. Null moves it to offset 0. With `timestampMs`, opening notices if a restored
   * log has another change at that offset. An `after` that is given but undefined is refused, unless
   * `from` is given.
   */
  readonly after?: { readonly offset: number; readonly timestampMs?: number } | null | undefined
}

/** A position in the log that outlasts restarts, and that trimming waits for. */
export interface ChangeReader<Change> extends AsyncDisposable {
  readonly name: string
  /** All changes below this offset are acknowledged. */
  readonly offset: number
  /** The changes from {@link offset} on. Throws as `changes` of the machine. */
  changes(options?: FollowOptions): AsyncGenerator<StoredChange<Change>, void, undefined>
  /**
   * Acknowledges the change at `offset` and all before it. The position is stored about a second
   * later, so the last changes come again after a crash. Throws LogError INVALID for an offset that
   * this reader has not yielded yet.
   */
  ack(offset: number): void
  /** Stores the position, and ends iterations. Trimming still waits. The machine's `close` calls it. */
  close(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

/** A named reader that was opened with `results: true`. */
export interface ResultReader<Change, Result> extends ChangeReader<Change> {
  /** The changes from {@link offset} on, with their results. Throws as `changes` of the machine. */
  changes(
    options?: FollowOptions,
  ): AsyncGenerator<ChangeWithResult<Change, Result>, void, undefined>
}

export interface ReaderStatus {
  readonly name: string
  /** The stored position. */
  readonly offset: number
  /** How many records the log has from there on. */
  readonly lag: number
  /** Changes that it has not acknowledged are deleted, or the snapshot that their results need. */
  readonly isLost: boolean
  /** Set if the log also keeps snapshots for it, because it was opened with `results: true`. */
  readonly results?: true
}

// TypeScript ignores type parameters when it compares overloads. So a wrapper or a `Pick` that was
// written before readers had results still fits. The plain overloads have none, or nobody could
// call them on a union of two machines.
/* oxlint-disable typescript/no-unnecessary-type-parameters -- see above */
export interface MachineHistory<Change, Result = unknown> {
  /**
   * The kept changes with their results. Also throws LogError FAILED if `apply` throws in the replay, and
   * DIVERGED if the replay differs from a snapshot. The machine goes on.
   */
  changes<Item extends ChangeWithResult<Change, Result>>(
    options: ChangesOptions & { readonly results: true },
  ): AsyncGenerator<NoInfer<Item>, void, undefined>
  /**
   * The kept changes in order, decoded, with all that were confirmed before the iteration begins.
   * The state includes each change when it is yielded. Throws LogError OUT_OF_RANGE if the next
   * change is deleted, FAILED if it cannot be decoded, INVALID if `previous` lacks its version, and
   * the errors of `log.read`.
   */
  changes(options?: ChangesOptions): AsyncGenerator<StoredChange<Change>, void, undefined>
  /** Opens a named reader whose changes have their results. */
  openReader<Opened extends ResultReader<Change, Result>>(
    name: string,
    options: OpenReaderOptions & { readonly results: true },
  ): Promise<NoInfer<Opened>>
  /**
   * Opens a named reader, and creates it if it is new. Rejects with LogError INVALID, BUSY (this
   * machine has it open), and OUT_OF_RANGE if the log lacks its position.
   */
  openReader(name: string, options?: OpenReaderOptions): Promise<ChangeReader<Change>>
  /** All named readers of the log, sorted by name. */
  readers(): Promise<ReaderStatus[]>
  /**
   * Trimming no longer waits for this reader. Resolves with false if there is none. On a cluster, a
   * user who may not commit gets LogError NOT_ALLOWED, unless this machine has opened the reader.
   */
  removeReader(name: string): Promise<boolean>
}

export interface EraseOptions {
  /**
   * Also deletes the changes that `keepChangesMs`, a named reader or a dispute holds. It still waits
   * for the readers first.
   */
  readonly force?: boolean | undefined
  /** How long to wait for named readers to pass the changes. Default 10 s. */
  readonly waitMs?: number | undefined
  /** Rejects the call with LogError ABORTED. An erasure that has begun goes on. */
  readonly signal?: AbortSignal | undefined
}
