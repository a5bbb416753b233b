/**
 * What a state machine whose rules come with Highwater may do beyond the public API. The job queue's
 * shared state is such a machine, and uses no other private way.
 */
import type { ClusterClient } from '../../client/index.ts'
import {
  ANY_OFFSET,
  ENCODE_IN_PARTS,
  encodeUpgrade,
  splitSnapshot,
  TAKES_EARLIER_CHANGE,
  upgradeOf,
  versionOf,
} from '../../machine/index.ts'
import type { MachineSettings } from '../api.ts'
import type { ReplicatedLog } from '../log.ts'
import { ReplicatedMachine } from '../state-machine.ts'

/** Settings that only built-in rules have. */
interface BuiltInSettings<State> {
  /** Gives the bytes of `stateFormat` as views on the state, which saves a copy. */
  readonly encodeInParts: (state: State) => Buffer[]
  /** Tells which changes count although they name an earlier version. */
  readonly takesEarlierChange: (bytes: Buffer | null) => boolean
}

export interface BuiltInMachines {
  /** As `ReplicatedMachine.open`, with {@link ReplicatedMachine.TRUSTED_RULES}. */
  open<State extends object, Change, Previous>(
    client: ClusterClient,
    name: string,
    settings: MachineSettings<State, Change, unknown, Previous>,
    builtIn: BuiltInSettings<State>,
  ): Promise<ReplicatedMachine<State, Change, unknown>>
  /** Appends an upgrade that counts at any offset. No writer pauses for it, so `migrate` must not fail. */
  appendUpgrade(log: ReplicatedLog, version: number): Promise<unknown>
  /** Resolves when any copy has stored the snapshot for which commits wait after an upgrade. */
  snapshotAfterUpgrade(machine: { snapshotAfterUpgrade(): Promise<void> }): Promise<void>
  /** Loads the newest snapshot, but keeps only what passes the filter. */
  loadFilteredSnapshot(
    log: ReplicatedLog,
    filter: Parameters<ReplicatedLog['loadFilteredSnapshot']>[0],
  ): ReturnType<ReplicatedLog['loadFilteredSnapshot']>
  /** These three decode what a machine has stored, for a reader that opens only its log. */
  readonly splitSnapshot: typeof splitSnapshot
  readonly upgradeOf: typeof upgradeOf
  readonly versionOf: typeof versionOf
}

export const builtInMachines: BuiltInMachines = {
  open(client, name, settings, { encodeInParts, takesEarlierChange }) {
    const all = {
      ...settings,
      [ENCODE_IN_PARTS]: encodeInParts,
      [TAKES_EARLIER_CHANGE]: takesEarlierChange,
      [ReplicatedMachine.TRUSTED_RULES]: true as const,
    }
    return ReplicatedMachine.open(client, name, all)
  },
  appendUpgrade: (log, version) =>
    log.commit(encodeUpgrade({ version, at: ANY_OFFSET, pauseMs: 0 })),
  snapshotAfterUpgrade: (machine) => machine.snapshotAfterUpgrade(),
  loadFilteredSnapshot: (log, filter) => log.loadFilteredSnapshot(filter),
  splitSnapshot,
  upgradeOf,
  versionOf,
}
