/**
 * The private API of the replicated log for state machines that are part of Highwater. The job
 * queue's shared state is such a machine, and uses no other private API.
 */
import {
  ANY_OFFSET,
  encodeUpgrade,
  splitSnapshot,
  upgradeOf,
  versionOf,
} from '#libraries/state-machine'
import type { ReplicatedLog } from '../log.ts'
import { ReplicatedMachine } from '../state-machine.ts'

export interface BuiltInMachines {
  readonly open: typeof ReplicatedMachine.openBuiltIn
  /** Appends an upgrade that counts at any offset. No writer pauses for it, so `migrate` must not fail. */
  appendUpgrade(log: ReplicatedLog, version: number): Promise<unknown>
  /** Resolves when any instance has stored a snapshot after the upgrade. */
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
  open: (...all) => ReplicatedMachine.openBuiltIn(...all),
  appendUpgrade: (log, version) =>
    log.commit(encodeUpgrade({ version, at: ANY_OFFSET, pauseMs: 0 })),
  snapshotAfterUpgrade: (machine) => machine.snapshotAfterUpgrade(),
  loadFilteredSnapshot: (log, filter) => log.loadFilteredSnapshot(filter),
  splitSnapshot,
  upgradeOf,
  versionOf,
}
