/** The public API of a state machine that is persisted in an embedded log. */
import type { HistoryOptions } from './history/contracts.ts'
import type { AnyStateMachine } from './interface.ts'
import type { Log } from './log/contracts.ts'
import type { Bytes } from './log/encoding.ts'
import type { OpenLogOptions } from './log/options.ts'

/** Turns a value into bytes and back. Text is stored as UTF-8. */
export interface Serializer<Value> {
  encode(value: Value): Bytes
  /** The result may keep a reference to `bytes`. */
  decode(bytes: Buffer): Value
}

/** These options of `openLog` would remove records that the state machine needs. */
export const RECORD_DELETING_OPTIONS = ['snapshot', 'retentionMs', 'retentionBytes'] as const

export interface StateMachineOptions<
  State extends object,
  Change,
  Result,
  Previous = State,
  Input = Change,
>
  extends
    Omit<OpenLogOptions, (typeof RECORD_DELETING_OPTIONS)[number]>,
    MachineOptions<State, Change, Result, Previous, Input> {}

/** The part of a Standard Schema (https://standardschema.dev) that a state machine uses. */
export interface ChangeSchema<Input, Output> {
  readonly '~standard': {
    readonly validate: (value: unknown) => SchemaResult | Promise<SchemaResult>
    readonly types?: { readonly input: Input; readonly output: Output } | undefined
  }
}

export interface SchemaResult {
  readonly value?: unknown
  readonly issues?:
    | ReadonlyArray<{
        readonly message: string
        readonly path?: ReadonlyArray<PropertyKey | { readonly key: PropertyKey }> | undefined
      }>
    | undefined
}

/** A {@link MachineVersion} of which only the state's type matters. */
export interface PreviousVersion<State> {
  readonly version?: number | undefined
  readonly initial: () => State
  readonly apply: (state: State, change: never, offset: number) => unknown
  readonly previous?: object | undefined
  readonly migrate?: ((state: never) => NoInfer<State>) | undefined
  readonly schema?: ChangeSchema<unknown, unknown> | undefined
  readonly changeFormat?: Serializer<unknown>
  readonly stateFormat?: Serializer<NoInfer<State>>
}

/**
 * One version of a state machine's rules. It begins at one offset of the log, and each change is
 * always applied by the version under which it was confirmed. See docs/guides/deploys.md.
 */
export interface MachineVersion<
  State extends object,
  Change,
  Result = void,
  Previous = State,
  Input = Change,
> {
  /**
   * Raise it whenever `initial`, `apply` or a format changes. Default 1. Opening rejects with
   * DIVERGED when it notices such a change within one version.
   */
  readonly version?: number | undefined
  /** The version before, unchanged and with its own formats. Keep it until the log is upgraded. */
  readonly previous?: PreviousVersion<Previous> | undefined
  /**
   * Turns the state of `previous` into this version's, and may change its argument. It must be
   * synchronous and deterministic. If it throws, the log keeps its version. Default: the state stays
   * as it is.
   */
  readonly migrate?: ((state: NoInfer<Previous>) => NoInfer<State>) | undefined
  /**
   * Any Standard Schema, such as zod's or valibot's. `commit` rejects a change that does not match
   * with INVALID, and otherwise stores the schema's output. A replay does not use it. An asynchronous
   * one has 30 seconds to answer. If `previous` has one, name this option too, if only as undefined.
   */
  readonly schema?: ChangeSchema<Input, Change> | undefined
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
   * the same object. Copies are decoded too, so your own `decode` must only return the state, and
   * needs a `version`. A snapshot that would lose a field or a class is refused.
   */
  readonly stateFormat?: Serializer<NoInfer<State>>
}

/** The options that define a state machine, for both the embedded and the replicated log. */
export interface MachineOptions<
  State extends object,
  Change,
  Result,
  Previous = State,
  Input = Change,
>
  extends MachineVersion<State, Change, Result, Previous, Input>, HistoryOptions {
  /**
   * By default each result of `apply` is copied before the next change is applied, so that it shares
   * nothing with the state: plain objects, arrays, Maps, Sets, Dates, bytes, errors and instances of classes
   * without methods. Constants stay as they are. For any other object, `commit` rejects although the change
   * is stored. With true, only a frozen object counts as a constant, so the state is never searched for
   * others. With false, the caller gets the object itself.
   */
  readonly copyResults?: boolean | undefined
  /**
   * By default, opening upgrades the log to `version`, and older programs get OUTDATED from then on.
   * With false, the machine runs the log's version, with its state and its results, until an
   * instance calls `upgrade`. A new log then begins at the oldest version, with a warning.
   */
  readonly autoUpgrade?: boolean | undefined
  /**
   * Opens with a warning, although the rules of a version have changed. One opening and a clean close
   * are enough: remove the option afterwards.
   */
  readonly acceptDifference?: boolean | undefined
  /**
   * Offsets of changes to pass over, because `apply` throws at them. This drops a stored change, even
   * one that was confirmed. The machine then takes a snapshot, from which later openings start.
   */
  readonly skip?: readonly number[] | undefined
  /**
   * A snapshot is taken once the log has grown by this many bytes, or by the size of the last
   * snapshot if that is larger. Infinity disables automatic snapshots. Default 4 MiB.
   */
  readonly snapshotBytes?: number
}

/** With `autoUpgrade: false`, the state may still be that of the previous version. */
export type StateOf<State, Previous, AutoUpgrade> = AutoUpgrade extends false
  ? State | Previous
  : State

/** What `checkStateMachine` has found. */
export interface MachineCheck<State> {
  /** The version that the log has, and keeps. */
  readonly logVersion: number
  /** The state as it would be after an upgrade to the program's version. */
  readonly state: State
  /** The state includes exactly the changes below this offset. */
  readonly appliedEnd: number
}

/**
 * State in memory that survives crashes. Made by `openStateMachine`.
 *
 * It is always the result of applying the log's changes in order, and includes only those that
 * survive a power cut. Any number of callers may commit at once.
 *
 * `Change` is what `commit` takes. `Stored` is what `apply` and readers get: the output of `schema`.
 */
export interface StateMachine<
  State extends object,
  Change,
  Result = void,
  Stored = unknown,
> extends AnyStateMachine<State, Change, Result, Stored> {
  /** For `recovery`, `stats()`, reading and backups. Never append to it or truncate it. */
  readonly log: Log
}
