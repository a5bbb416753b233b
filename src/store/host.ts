/** What a store needs from the embedded or the replicated log, and the rules that it gives them. */
import { STORE_RULES, STORE_VERSION } from '../machine/index.ts'
import type {
  AnyStateMachine,
  LogEvent,
  LogIo,
  LogRecord,
  MachineOptions,
  ReadableStateMachine,
  Retention,
  StoreRules,
} from '../machine/index.ts'
import { decodeRecord, encodeRecord } from './format.ts'
import type { StoreRecord } from './format.ts'
import type { Settings } from './settings.ts'
import { decodeState, encodeState } from './snapshot.ts'
import { StoreState } from './state.ts'

export type StoreMachine = AnyStateMachine<StoreState, StoreRecord>
export type StoreMachineOptions = MachineOptions<StoreState, StoreRecord, void>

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
  /** How long a transaction goes on retrying. */
  readonly timeoutMs: number
  readonly onEvent: ((event: LogEvent) => void) | undefined
  open(rules: StoreMachineOptions): Promise<OpenedParts>
}

/** What the parts of an open store share. */
export interface StoreContext
  extends Omit<OpenedParts, 'machine'>, Pick<StoreHost, 'settings' | 'io' | 'timeoutMs'> {
  readonly machine: StoreMachine
  readonly report: (event: LogEvent) => void
}

/** @param onApplied gets each record, and null for a snapshot */
export function rulesOf(
  { mayCreate, snapshotBytes }: Settings,
  onApplied: (record: StoreRecord | null) => void,
): StoreMachineOptions & { readonly [STORE_RULES]: StoreRules } {
  /** This instance's last record, which it need not parse. */
  let own: { readonly bytes: Buffer; readonly record: StoreRecord } | null = null
  return {
    version: STORE_VERSION,
    snapshotBytes,
    copyResults: false,
    initial: () => new StoreState(),
    apply(state, record, offset) {
      state.apply(record, offset)
      onApplied(record)
    },
    changeFormat: {
      encode: (record) => (own = { bytes: encodeRecord(record), record }).bytes,
      decode: (bytes) => (own?.bytes.equals(bytes) ? own.record : decodeRecord(bytes)),
    },
    stateFormat: {
      encode: (state) => Buffer.concat([...encodeState(state)]),
      decode(bytes) {
        onApplied(null)
        return decodeState(bytes)
      },
    },
    [STORE_RULES]: { mayCreate, chunksOf: (state) => encodeState(state as StoreState) },
  }
}
