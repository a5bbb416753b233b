/** The public types that the embedded and the replicated state machine share. */
import type { EraseOptions, MachineHistory } from './history/contracts.ts'

export interface CallOptions {
  /** Rejects the call with LogError ABORTED. What it has begun may still take effect. */
  readonly signal?: AbortSignal | undefined
}

export interface CommitOptions extends CallOptions {
  /**
   * Stores only if the log ends at this offset, and otherwise rejects with CONFLICT. Apache Kafka
   * cannot do that.
   */
  readonly ifEnd?: number | undefined
}

/** The type for code that only reads. It takes an embedded or a replicated machine, with or without `readOnly`. */
export interface ReadableStateMachine<State extends object, Stored = unknown, Result = unknown>
  extends Pick<MachineHistory<Stored, Result>, 'changes'>, AsyncDisposable {
  /**
   * The live state: read it, but change it only in `apply`. It may lag behind another instance: see
   * {@link sync}. Do not keep the object, because an upgrade or a snapshot may replace it. Throws
   * LogError if the machine has stopped.
   */
  readonly state: Readonly<State>
  /** The state includes exactly the changes below this offset. */
  readonly appliedEnd: number
  /**
   * The version of `state`, which is the log's. Only a program with `readOnly` can be ahead of the
   * log. Its `state` is then a migrated copy, unless it has `autoUpgrade: false`.
   */
  readonly version: number
  /** Resolves when the state has every change that was confirmed to anybody before the call. */
  sync(options?: CallOptions): Promise<void>
  /**
   * Resolves when `condition` holds, however long that takes. It is asked now, and after each group of
   * changes. Rejects with what it throws, and with LogError if the machine stops or closes.
   */
  waitFor(condition: (state: Readonly<State>) => boolean, options?: CallOptions): Promise<void>
  /** Finishes the commits and snapshots that have begun, and closes the log. */
  close(): Promise<void>
  /** `await using machine = await openStateMachine(...)` closes it. */
  [Symbol.asyncDispose](): Promise<void>
}

/**
 * The type for code that takes an embedded or a replicated machine. They differ only in `log`.
 *
 * `Change` is what `commit` takes. `Stored` is what `apply` and readers get: the output of `schema`.
 */
export interface AnyStateMachine<State extends object, Change, Result = void, Stored = unknown>
  extends ReadableStateMachine<State, Stored, Result>, MachineHistory<Stored, Result> {
  /**
   * Stores the change once, waits until it survives a power cut, applies it after all that came before,
   * and resolves with the result of `apply`. Changes are applied in the order of the calls. `apply` gets
   * a decoded copy, as it does in a replay.
   *
   * Rejects with LogError, as `Log.commit` does: see the error's `mayBeStored`. After FAILED, close the
   * machine and open it again. On a cluster, OUT_OF_RANGE means that the change is stored, but its result
   * is unknown, because this instance had to load a later snapshot.
   *
   * `toFixed` is no option. It lets `list.map(shop.commit, shop)` compile, whose index is ignored.
   */
  commit(change: Change, options?: CommitOptions & { readonly toFixed?: unknown }): Promise<Result>
  /**
   * Stores the state, with at least the changes that were applied before the call. Then removes the
   * records that the previous snapshot covers, unless `keepChangesMs` or a reader keeps them. Commits go
   * on meanwhile. Other instances compare their state only with the automatic snapshots. Rejects with
   * LogError; nothing is lost then.
   */
  snapshot(options?: CallOptions): Promise<void>
  /**
   * Leaves only the present state on disk. It stores and verifies a snapshot twice, deletes all earlier
   * changes and snapshots, and removes them from every file, on every broker. Commits go on meanwhile.
   *
   * Rejects with LogError BUSY if `keepChangesMs`, a named reader or a dispute holds those changes.
   * After any failure the state is whole, and you can call it again. See docs/operations/erase.md.
   */
  erase(options?: EraseOptions): Promise<void>
  /**
   * Upgrades the log to the program's version, unless it has that already. Commits wait for it.
   * Instances with that version follow, and older ones stop with OUTDATED. Rejects as {@link commit}
   * does, and with INVALID if `migrate` throws. It is safe to call again.
   */
  upgrade(options?: CallOptions): Promise<void>
}
