/** `checkStateMachine`: a replay and a migration that write nothing. */
import { CONNECT_MS, waitForCluster } from '../client/index.ts'
import type { ClusterClient } from '../client/index.ts'
import {
  AppliedState,
  LogError,
  MachineDefinition,
  RuleCheck,
} from '../log/embedded/machine/index.ts'
import type { MachineCheck } from '../log/embedded/machine/index.ts'
import { errorCodes } from '../protocol/index.ts'
import type { LogSettings } from './api.ts'
import { abortable, asLogError, hasCode } from './errors.ts'
import { Reader } from './partition/reader.ts'
import { openStore } from './storage/store.ts'
import type { Store } from './storage/store.ts'

/** Takes the settings of a machine, and ends the client. Rejects with LogError. */
export async function checkMachine<State>(
  client: ClusterClient,
  name: string,
  settings: LogSettings,
): Promise<MachineCheck<State>> {
  try {
    const definition = new MachineDefinition(`'${name}'`, settings)
    const applied = await abortable(settings.signal, async () =>
      replay(await openExisting(client, name, settings), definition),
    )
    const isCurrent = applied.version === definition.version
    if (!isCurrent && definition.autoUpgrade)
      applied.refuseHiddenUpgrade('changeFormat', 'stateFormat')
    const state = isCurrent ? applied.state : applied.tryUpgrade(definition.version)
    return { logVersion: applied.version, state: state as State, appliedEnd: applied.end }
  } catch (error) {
    throw asLogError(error, `check the log '${name}'`)
  } finally {
    void client.end()
  }
}

async function openExisting(
  client: ClusterClient,
  name: string,
  settings: LogSettings,
): Promise<Store> {
  await waitForCluster(client, Math.min(CONNECT_MS, settings.timeoutMs ?? Infinity))
  const { topics } = await client.metadata([name])
  if (topics[0]?.errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION) {
    throw new LogError(
      'NOT_FOUND',
      `Cannot check the log '${name}': the cluster has none of that name`,
    )
  }
  return openStore(client, name, {
    ...settings,
    exclusive: false,
    mustExist: true,
    keepsReaders: true,
  })
}

async function replay(store: Store, definition: MachineDefinition): Promise<AppliedState> {
  const applied = new AppliedState(definition)
  applied.check = new RuleCheck(definition, await store.fingerprints.read(), store.report)
  const snapshot = await store.snapshots.load()
  if (snapshot !== null) applied.load(snapshot)
  const reader = new Reader(store.records, {
    offset: applied.end,
    lastEpoch: snapshot?.lastEpoch ?? -1,
  })
  try {
    for (const { end } = store.records; applied.end < end;) {
      for (const { header, records } of await reader.read()) {
        applied.lastEpoch = header.leaderEpoch
        for (const record of records) applied.applyRecord(record)
      }
    }
    return applied
  } catch (error) {
    // A running copy has trimmed the log.
    if (hasCode(error, 'OUT_OF_RANGE')) return replay(store, definition)
    throw error
  }
}
