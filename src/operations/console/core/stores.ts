/**
 * Finds out which replicated logs are stores, and reads the status of those stores. A page waits at
 * most a second for each of the two results.
 */
import { within } from '#foundation/io'
import type { ClusterClient } from '#client'
import { findStores } from '#libraries/replicated-log/inspect/store'
import type { StoreReading } from '#libraries/replicated-log/inspect/store'
import type { Cluster } from './cluster.ts'
import { ownersOf } from './owners.ts'

const PATIENCE_MS = 1_000
const LOGS_MAX = 200

/** By name. A log is absent until it has been read once. */
export async function readingsOf(
  cluster: Cluster,
  logs: readonly string[],
): Promise<Map<string, StoreReading>> {
  const { stores, io } = cluster
  for (const log of logs) stores.look(log)
  await within(io.clock, PATIENCE_MS, stores.settled(logs))
  return new Map(
    logs.flatMap((log) => {
      const reading = stores.look(log)
      return reading ? [[log, reading] as const] : []
    }),
  )
}

/** By name, whether each log is a store, as far as that is known. */
export async function storesIn(cluster: Cluster): Promise<ReadonlyMap<string, boolean>> {
  return (
    (await within(cluster.io.clock, PATIENCE_MS, cluster.share(10_000, load).recent())) ?? new Map()
  )
}

async function load(client: ClusterClient, cluster: Cluster): Promise<Map<string, boolean>> {
  const logs = (await ownersOf(cluster)).filter(({ kind, isWhole }) => kind === 'log' && isWhole)
  return findStores(
    client,
    logs.slice(0, LOGS_MAX).map(({ name }) => name),
  )
}
