/** Takes the shared state from version 1 to version 2. */
import { assert } from '../../base/index.ts'
import type { ReplicatedLog, ReplicatedMachine } from '../../replicated/client/index.ts'
import { formatOf, ROW_FORMAT } from '../state/format.ts'
import { loadReplicatedLog } from '../state/replicated-log.ts'
import type { QueueCommand } from '../state/row-machine.ts'
import type { RowState } from '../state/rows.ts'

/** It counts at any offset: those who add jobs would not pause for it, and `migrate` cannot fail. */
export async function appendUpgrade(log: ReplicatedLog): Promise<void> {
  await (await loadReplicatedLog()).builtInMachines.appendUpgrade(log, 2)
}

/** Stops every program of Highwater 0.3 that has loaded the state. Rejects with LogError. */
export async function upgradeMachine(
  machine: ReplicatedMachine<RowState, QueueCommand, unknown>,
  { isNew = false } = {},
): Promise<void> {
  if (machine.version < 2) await appendUpgrade(machine.log)
  await machine.sync()
  assert(formatOf(machine.state) === ROW_FORMAT, 'An upgrade that is stored counts')
  const { builtInMachines } = await loadReplicatedLog()
  // The commits of all copies wait for it. All workers of a new queue get here at once.
  await (isNew ? builtInMachines.snapshotAfterUpgrade(machine) : machine.snapshot())
}
