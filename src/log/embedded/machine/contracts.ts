/** The public API of a state machine that is persisted in an embedded log. */
import type { Log } from '../contracts.ts'
import type { Bytes } from '../encoding.ts'
import type { OpenLogOptions } from '../options.ts'

/** Turns a value into bytes and back. Text is stored as UTF-8. */
export interface Serializer<Value> {
  encode(value: Value): Bytes
  /** The result may keep a reference to `bytes`. */
  decode(bytes: Buffer): Value
}

/** These options of `openLog` would remove records that the state machine needs. */
export const RECORD_DELETING_OPTIONS = ['snapshot', 'retentionMs', 'retentionBytes'] as const

export interface StateMachineOptions<State extends object, Change, Result>
  extends
    Omit<OpenLogOptions, (typeof RECORD_DELETING_OPTIONS)[number]>,
    MachineOptions<State, Change, Result> {}

/** The options that define a state machine, for both the embedded and the replicated log. */
export interface MachineOptions<State extends object, Change, Result> {
  /** Makes the state before the first change. */
  readonly initial: () => State
  /**
   * Changes `state` in place, for new changes and for replayed ones alike. The result goes to the
   * caller of {@link StateMachine.commit}.
   *
   * It must be synchronous, depend only on its arguments, and change nothing else. To refuse a
   * change, leave the state as it is and return a result that says so. If it throws, the state may
   * be half changed, so the machine fails.
   */
  readonly apply: (state: State, change: Change, offset: number) => Result
  /**
   * Default: JSON. Values that would not survive a round trip, such as a Map or a Date, are
   * rejected.
   */
  readonly changeFormat?: Serializer<NoInfer<Change>>
  /**
   * For snapshots. Default: JSON, as for changes. It also rejects a state with two references to
   * the same object.
   */
  readonly stateFormat?: Serializer<NoInfer<State>>
  /**
   * A snapshot is taken once the log has grown by this many bytes, or by the size of the last
   * snapshot if that is larger. Infinity disables automatic snapshots. Default 4 MiB.
   */
  readonly snapshotBytes?: number
}

/**
 * State in memory that survives crashes. Made by `openStateMachine`.
 *
 * It is always the result of applying the log's changes in order, and includes only those that
 * survive a power cut. Any number of callers may commit at once.
 */
export interface StateMachine<State extends object, Change, Result = void> extends AsyncDisposable {
  /**
   * The live state: read it, but change it only in `apply`. Throws LogError if `apply` has failed.
   */
  readonly state: Readonly<State>
  /** The state includes exactly the changes below this offset. */
  readonly appliedEnd: number
  /** For `recovery`, `stats()`, reading and backups. Never append to it or truncate it. */
  readonly log: Log
  /**
   * Stores the change, waits until it survives a power cut, applies it, and resolves with the
   * result of `apply`. Changes are applied in the order of the calls. `apply` gets a decoded copy,
   * as it does in a replay.
   *
   * Rejects with LogError. After INVALID, TOO_LARGE, NO_SPACE, TOO_MANY_FILES or CLOSED the change
   * was not stored. After FAILED it may have been stored: close the machine, and open it again to
   * find out.
   */
  commit(change: Change): Promise<Result>
  /**
   * Stores a snapshot of the state, with at least the changes that were applied before the call.
   * Then removes the records that the previous snapshot covers. Commits go on in the meantime.
   * Rejects with LogError; nothing is lost then.
   */
  snapshot(): Promise<void>
  /** Finishes the commits and snapshots that have begun, and closes the log as `Log.close` does. */
  close(): Promise<void>
  /** `await using machine = await openStateMachine(...)` closes it. */
  [Symbol.asyncDispose](): Promise<void>
}
