/**
 * The interface with which Highwater defines its built-in state machines: the store and the job
 * queue's state. Their code is tested with each release, so it runs without the checks that
 * `guarded-rules.ts` adds to a program's rules. Programs cannot use this interface, because it is
 * passed as an internal argument and not as an option.
 */
import type { LogError } from '#storage/log'
import type { Serializer } from './contracts.ts'

/** For a state that cannot change while it is encoded, and whose snapshot is held in one Buffer. */
export interface WholeFormat<State> {
  /**
   * The parts of a snapshot, which may be views on the state. The event loop may turn between the
   * parts of a generator, so a large state should use one. Nothing is applied meanwhile.
   */
  encode(state: State): Iterable<Buffer>
  decode(bytes: Buffer): State
}

/**
 * For a state whose snapshot is written while changes are applied, and is never in memory as a whole.
 * Equal states must give equal bytes, because the copies of a replicated machine compare them.
 */
export interface StreamedFormat<State> {
  /** It must be quick at any size. Several frozen states may exist at once. */
  freeze(state: State): FrozenState
  decoder(): StateDecoder<State>
  /** About the size of the state's snapshot. It is asked after each change. */
  sizeOf(state: State): number
}

/** A state as it was at one moment, whatever has been applied since. */
export interface FrozenState {
  /**
   * Each call gives the same bytes, also while another is being iterated. A part takes a few
   * milliseconds at most, and is never changed afterwards.
   */
  parts(): Iterable<Buffer>
  /** It is called once, and no part is taken after it. */
  release(): void
}

/** A snapshot's checksum is known only at its end. So a decoder may get garbage, and be dropped. */
export interface StateDecoder<State> {
  /** The chunks are cut anywhere. It must keep no reference to them. */
  write(chunk: Buffer): void
  /** It is called only for a whole snapshot. */
  end(): State
}

/** The code of one version. No function may change its behaviour once it is released. */
export interface VersionCode<State extends object = object, Change = unknown> {
  readonly version: number
  initial(): State
  apply(state: State, change: Change, offset: number): unknown
  /** Takes the state of the version before. Without it, the state stays as it is. */
  migrate?(state: never): State
  /**
   * This version has the same code as the previous version, and exists only to lock out older
   * releases. So an upgrade copies no state, and a change is encoded once for both.
   */
  readonly sharesCode?: boolean
  /** `encode` returns bytes of its own, and the result of `decode` keeps no reference to its bytes. */
  readonly changeFormat: Serializer<Change>
  readonly stateFormat: WholeFormat<State> | StreamedFormat<State>
  /**
   * The writer applies the very object that it has committed, and does not decode its record. That
   * object must have the same effect as the decoded one, and nobody may modify it.
   */
  readonly reusesChanges?: boolean
  /** True for a change that must be applied although it was written for an earlier version. */
  takesEarlierChange?(bytes: Buffer | null): boolean
}

export interface UpkeepHost {
  /** As `AppliedState` has them now. */
  readonly applied: {
    readonly end: number
    readonly stateBytes: number | null
    readonly lastSnapshot: { readonly offset: number; readonly sizeBytes: number }
    readonly earlierSnapshotBytes: number
    readonly definition: { readonly snapshotBytes: number }
  }
  /** It also works while the machine closes. Rejects with LogError. */
  commit(change: unknown): Promise<unknown>
  /** Stores a snapshot, or reports why it cannot. */
  snapshot(): Promise<unknown>
}

export interface Upkeep {
  /** It is called after this instance's own changes and snapshots. */
  check(): void
  /** The machine's `close` waits for it. */
  close(): Promise<void>
}

export interface BuiltInMachine<
  State extends object = object,
  Change = unknown,
> extends VersionCode<State, Change> {
  /** The versions before this one, the oldest first. */
  readonly earlierVersions?: readonly VersionCode[]
  /** These two are as in `MachineOptions`. */
  readonly autoUpgrade?: boolean
  readonly snapshotBytes?: number
  /** If set, opening creates no log, and fails with this error where it finds an empty one. */
  readonly missingError?: ((path: string) => LogError) | undefined
  /** The error for a log whose version is none of these. Default: the advice that a program gets. */
  readonly otherVersionError?: (path: string, version: number) => LogError
  /**
   * On a replicated log: the owner reports all errors. So the machine stores neither why it has
   * stopped nor a fingerprint, and does not warn that its user may not write.
   */
  readonly ownerReportsErrors?: boolean
  /** Starts the owner's work beside an instance that may write. */
  upkeep?(host: UpkeepHost): Upkeep
  /**
   * With a streamed format: true for a change that only deletes, and so may use a full disk's last
   * space.
   */
  onlyFrees?(change: Change): boolean
  /** On a replicated log: a replay takes at most one snapshot, at its end. */
  readonly snapshotsAfterReplay?: boolean
}
