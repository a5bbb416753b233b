/** The public types of a replicated log or state machine that is opened with `readOnly`. */
import type { ConnectionOptions } from '#client/options'
import type {
  MachineHistory,
  MachineOptions,
  ReadableStateMachine,
  Serializer,
} from '#libraries/state-machine'
import type { Log, LogSettings } from '../api.ts'

/** The writer's options may be passed too, so that both can share them. Those for writing do nothing. */
export interface ReadOnlyOptions extends ConnectionOptions, LogSettings {
  /**
   * Creates no topic, and stores nothing but the positions of its named readers. It needs READ and
   * DESCRIBE_CONFIGS on both topics, and for named readers WRITE on `NAME.meta`.
   */
  readonly readOnly: true
}

export interface ReadOnlyMachineOptions<
  State extends object,
  Change,
  Result,
  Previous = State,
  Input = Change,
>
  extends ReadOnlyOptions, MachineOptions<State, Change, Result, Previous, Input> {}

/** For a program that reads a state machine's changes, and does not have its rules. */
export interface ReadOnlyHistoryOptions<Change> extends ReadOnlyOptions {
  /** Decodes the changes of all versions. Default: JSON. */
  readonly changeFormat?: Pick<Serializer<Change>, 'decode'> | Serializer<Change> | undefined
  /** The offsets that the writer passes over. The log does not store them. */
  readonly skip?: readonly number[] | undefined
  /** With `initial` and `apply` you get a state too: see `ReadOnlyMachineOptions`. */
  readonly apply?: undefined
}

/** A {@link Log} without the calls that write. Made by `openLog` with `readOnly`. */
export interface ReadOnlyLog extends Omit<
  Log,
  'commit' | 'commitAll' | 'truncateBefore' | 'erase' | 'saveSnapshot'
> {}

/**
 * A state machine's changes and named readers, without a state or results. It follows the log through all
 * upgrades. Made by `openStateMachine` with `readOnly`, and without `initial` and `apply`.
 */
export interface ReadOnlyHistory<Change = unknown, Result = unknown>
  extends Omit<MachineHistory<Change, Result>, 'removeReader'>, AsyncDisposable {
  /** The records, as they are stored. */
  readonly log: ReadOnlyLog
  /** Stores the positions of the open readers, and disconnects. */
  close(): Promise<void>
  /** `await using machine = await openStateMachine(...)` closes it. */
  [Symbol.asyncDispose](): Promise<void>
}

/**
 * Applies the changes that others commit, as they arrive. Made by `openStateMachine` with `readOnly`.
 * It stops with LogError FAILED if `apply` throws, and with OUTDATED if the log is upgraded to a version
 * that it does not have. Neither affects another instance.
 */
export interface ReadOnlyStateMachine<State extends object, Change = unknown, Result = unknown>
  extends ReadOnlyHistory<Change, Result>, ReadableStateMachine<State, Change, Result> {}
