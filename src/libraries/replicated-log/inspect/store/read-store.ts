/** Loads a store's rows from a cluster for inspection, and finds out which logs are stores. */
import { slices } from '#foundation/base'
import { LogError } from '#storage/log'
import type { ClusterClient } from '#client'
import { isOfStore, isStoreVersion, loadStore } from '#libraries/store/description'
import type { LoadLimits, StoreContents, StoreSource } from '#libraries/store/description'
import { recordsOf } from '../../partition/reader.ts'
import { sync } from '../../partition/sync.ts'
import { inspectLog } from '../inspected-log.ts'
import type { InspectedLog } from '../inspected-log.ts'
import { findLog, incomplete, LOGS_AT_ONCE, stateOf } from '../logs.ts'

/** Small, because all batches of a response are decompressed at once. */
const FETCH_BYTES = 128 * 1024

/**
 * The rows after every transaction that was answered before the call. It writes nothing, and needs
 * READ on both topics. Rejects as `loadStore`, and with the client's errors.
 */
export async function readStoreInCluster(
  client: ClusterClient,
  name: string,
  limits: LoadLimits,
): Promise<StoreContents> {
  const { isWhole } = await findLog(client, name)
  if (!isWhole) throw new LogError('UNSUITABLE', incomplete(name))
  return inspectLog(client, name, (log) => loadStore(sourceOf(name, log), limits))
}

/** By name, whether each log is a store. It reads one record of each, and leaves out a log that it cannot read. */
export async function findStores(
  client: ClusterClient,
  names: readonly string[],
): Promise<Map<string, boolean>> {
  const found = new Map<string, boolean>()
  const look = async (name: string): Promise<void> => {
    try {
      found.set(name, await inspectLog(client, name, holdsStore))
    } catch (error) {
      if (!(error instanceof LogError)) throw error
    }
  }
  for (const some of slices(names, LOGS_AT_ONCE)) await Promise.all(some.map(look))
  return found
}

export async function holdsStore(log: InspectedLog): Promise<boolean> {
  const { start, end } = log.records
  if (start < end)
    for await (const record of recordsOf(log.records, end - 1, end, 1)) return isOfStore(record)
  return isStoreVersion((await log.describe({ from: null, count: 0 })).version)
}

/** Throws LogError UNSUITABLE. */
export function sourceOf(name: string, log: InspectedLog): StoreSource {
  const { records, snapshots } = log
  const { state, problem } = stateOf(name, log)
  // What a move has left behind is out of date, and what it has brought so far is not all.
  if (state === 'moved' || state === 'incomplete') throw new LogError('UNSUITABLE', `${problem}`)
  return {
    name: `'${name}'`,
    clock: records.client.io.clock,
    newestSnapshot: (reader) => snapshots.load(reader),
    async *records(offset) {
      await sync(records)
      yield* recordsOf(records, offset, records.end, FETCH_BYTES)
    },
  }
}
