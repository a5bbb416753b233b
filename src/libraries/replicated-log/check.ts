/**
 * Replays a replicated log into a temporary state: for the dry run `checkStateMachine`, and to
 * compare that state with the fingerprints (state checksums) that closed instances have stored.
 */
import type { ClusterClient } from '#client'
import {
  AppliedState,
  binds,
  defineMachine,
  differsFrom,
  receiveSnapshot,
  RuleCheck,
  RUNNING,
} from '#libraries/state-machine'
import type { Fingerprint, MachineCheck, MachineDefinition } from '#libraries/state-machine'
import type { LogSettings } from './api.ts'
import { abortable, asLogError, hasCode } from './errors.ts'
import { Reader } from './partition/reader.ts'
import { openStorage } from './storage/open.ts'
import type { LogStorage } from './storage/open.ts'

/** Takes the settings of a machine, and ends the client. Rejects with LogError. */
export async function checkMachine<State>(
  client: ClusterClient,
  name: string,
  settings: LogSettings,
): Promise<MachineCheck<State>> {
  try {
    const definition = defineMachine(`'${name}'`, settings)
    const applied = await abortable(settings.signal, async () =>
      replay(await openStorage(client, name, { ...settings, readOnly: true }), definition),
    )
    const isCurrent = applied.version === definition.version
    const state = isCurrent ? applied.state : applied.tryUpgrade(definition.version)
    return { logVersion: applied.version, state: state as State, appliedEnd: applied.end }
  } catch (error) {
    throw asLogError(error, `check the log '${name}'`)
  } finally {
    void client.end()
  }
}

async function replay(storage: LogStorage, definition: MachineDefinition): Promise<AppliedState> {
  const applied = new AppliedState(definition)
  applied.check = await storage.fingerprints.checkNew(
    (all) => new RuleCheck(definition, all, storage.report),
  )
  await replayInto(applied, storage, Infinity, () => false)
  applied.check.afterReplay('trial')
  return applied
}

/**
 * Call it before a snapshot, after which no opening compares its replay with the instances that have
 * closed. If one of them had another state, it stops all trimming. Rejects with LogError.
 */
export function checkClosedInstances(
  storage: LogStorage,
  definition: MachineDefinition,
): Promise<void> {
  return storage.fingerprints.checkNew(async (all) => {
    const checkable = all.filter(
      (it) =>
        it.fingerprint !== RUNNING &&
        it.checksum !== null &&
        binds(it, definition) &&
        it.offset > storage.records.start,
    )
    const offset =
      checkable.length === 0 ? null : await firstDifference(storage, definition, checkable)
    if (offset === null) return
    await storage.retention.holdForDispute()
    const message = `An instance of ${definition.path} has closed with another state at offset ${offset} than this program gives, so results that it has confirmed may be lost. Either apply is not deterministic, or its rules were edited without a new version. No instance trims the log until you call removeReader('highwater.diverged')`
    storage.report({ level: 'error', event: 'log.machine.differs', message })
  })
}

async function firstDifference(
  storage: LogStorage,
  definition: MachineDefinition,
  fingerprints: readonly Fingerprint[],
): Promise<number | null> {
  const applied = new AppliedState(definition)
  const offsets = fingerprints.map(({ offset }) => offset)
  const offsetEnd = Math.max(...offsets)
  let found: number | null = null
  try {
    await replayInto(applied, storage, Math.min(...offsets) - 1, () => {
      if (fingerprints.some((it) => differsFrom(it, applied))) found = applied.end
      return found !== null || applied.end >= offsetEnd
    })
  } catch (error) {
    // The snapshot before them is gone, or this program lacks the rules for those records.
    const codes = ['CORRUPT', 'INVALID', 'OUTDATED', 'FAILED'] as const
    if (!codes.some((code) => hasCode(error, code))) throw error
  }
  return found
}

/** From the newest snapshot up to `snapshotMax`, until the log ends or `isDone` holds after a record. */
async function replayInto(
  applied: AppliedState,
  storage: LogStorage,
  snapshotMax: number,
  isDone: () => boolean,
): Promise<void> {
  const { clock } = storage.records.client.io
  const snapshot = await storage.snapshots.load(
    (it) => receiveSnapshot(applied.definition, it, clock),
    snapshotMax,
  )
  if (snapshot !== null) applied.load(snapshot)
  const reader = new Reader(storage.records, {
    offset: applied.end,
    lastEpoch: snapshot?.lastEpoch ?? -1,
  })
  try {
    for (const { end } = storage.records; applied.end < end;) {
      for (const { header, records } of await reader.read()) {
        applied.lastEpoch = header.leaderEpoch
        for (const record of records) {
          applied.applyRecord(record)
          if (isDone()) return
        }
      }
    }
  } catch (error) {
    if (!hasCode(error, 'OUT_OF_RANGE')) throw error
    // A running instance has trimmed the log.
    await replayInto(applied, storage, snapshotMax, isDone)
  }
}
