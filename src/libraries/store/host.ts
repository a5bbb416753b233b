/**
 * The interfaces through which a store uses the embedded or the replicated log, and `rulesOf`,
 * which defines the store as a built-in state machine for either log.
 */
import { LogError } from '#storage/log'
import type {
  AnyStateMachine,
  BuiltInMachine,
  LogEvent,
  LogIo,
  LogRecord,
  ReadableStateMachine,
  Retention,
  VersionCode,
} from '#libraries/state-machine'
import { missingStore } from './errors.ts'
import { decodeRecord, encodeRecord, STORE_VERSIONS } from './format.ts'
import type { StoreRecord } from './format.ts'
import { hasLost } from './revisions.ts'
import type { Settings } from './settings.ts'
import { Shrinking } from './shrinking.ts'
import { freezeState, stateDecoder } from './snapshot.ts'
import { StoreState } from './state.ts'
import type { Topics } from './topics.ts'

export type StoreMachine = AnyStateMachine<StoreState, StoreRecord>

export interface OpenedParts {
  /** A {@link StoreMachine}, unless the store is read-only. */
  readonly machine: ReadableStateMachine<object>
  readonly log: { readonly start: number; read(offset: number): Promise<LogRecord[]> }
  /** Null in a directory that is opened with `readOnly`. */
  readonly retention: Retention | null
}

export interface StoreHost {
  readonly settings: Settings
  readonly io: Pick<LogIo, 'clock' | 'entropy'>
  /** Other instances may write the store at the same time. */
  readonly isShared: boolean
  /** How long a transaction goes on retrying. */
  readonly timeoutMs: number
  readonly onEvent: ((event: LogEvent) => void) | undefined
  open(rules: BuiltInMachine): Promise<OpenedParts>
  /** Rejects with LogError if an erasure is sure to fail. */
  readonly checkErasable?: () => Promise<void>
  /** Only on a cluster. The first call loads their code. */
  readonly topics?: () => Promise<Topics>
  /** A test cluster's time, by which timers are due in place of a broker's. */
  readonly nowMs?: (() => number) | undefined
}

/** What the parts of an open store share. */
export interface StoreContext
  extends
    Omit<OpenedParts, 'machine'>,
    Pick<
      StoreHost,
      'settings' | 'io' | 'isShared' | 'timeoutMs' | 'checkErasable' | 'topics' | 'nowMs'
    > {
  readonly machine: StoreMachine
  readonly report: (event: LogEvent) => void
  /** Closes the store, whose calls then fail with this error. */
  readonly fail: (error: LogError) => void
}

/**
 * Both versions of the format have the same code, because a record says itself whether it names a
 * revision. The store upgrades a log of the first itself, so that it also opens where that fails.
 *
 * @param onApplied is called after each record, even one that has lost a race and so has changed
 *   nothing, and with null when a snapshot is loaded
 */
export function rulesOf(
  { mayCreate, snapshotBytes }: Settings,
  onApplied: (record: StoreRecord | null, isLost: boolean) => void,
  leases: readonly {
    onApplied(record: StoreRecord, offset: number, state: StoreState): void
  }[] = [],
  /** Lets the state give memory back between turns. */
  soon: StoreState['compactor']['soon'] = null,
): BuiltInMachine<StoreState, StoreRecord> {
  const code: Omit<VersionCode<StoreState, StoreRecord>, 'version'> = {
    initial: () => new StoreState(),
    apply(state, record, offset) {
      state.compactor.soon = soon
      const isLost = hasLost(record, state)
      if (!isLost) state.apply(record, offset)
      onApplied(record, isLost)
      for (const lease of leases) lease.onApplied(record, offset, state)
    },
    changeFormat: { encode: encodeRecord, decode: decodeRecord },
    reusesChanges: true,
    stateFormat: {
      freeze: freezeState,
      decoder() {
        const decoder = stateDecoder()
        return {
          write: (chunk) => decoder.write(chunk),
          end() {
            onApplied(null, false)
            return decoder.end()
          },
        }
      },
      sizeOf: (state) => state.sizeBytes,
    },
  }
  return {
    ...code,
    version: STORE_VERSIONS.second,
    sharesCode: true,
    earlierVersions: [{ ...code, version: STORE_VERSIONS.first }],
    autoUpgrade: false,
    snapshotBytes,
    upkeep: (host) => new Shrinking(host),
    onlyFrees: ({ transactions = [] }) =>
      transactions.every(
        ({ writes }) => writes.length > 0 && writes.every((it) => it.text === undefined),
      ),
    missingError: mayCreate ? undefined : missingStore,
    otherVersionError: notThisStore,
  }
}

/** @param version that of the log, which is none of those that this release gives a store */
function notThisStore(path: string, version: number): LogError {
  if (version > STORE_VERSIONS.second)
    return new LogError('OUTDATED', `Cannot use the store ${path}: it needs a newer Highwater`)
  const message = `Cannot open ${path} as a store: it has the records of a log or a state machine. Open it as that, and give the store another name`
  return new LogError('UNSUITABLE', message)
}
