/** Loads or summarizes the store that a `store` subcommand names, from a directory or a cluster. */
import { someOf } from '#foundation/base'
import { nodeIo } from '#foundation/io'
import type { ClusterClient } from '#client'
import { readStoreInDirectory } from '#libraries/embedded-log/description'
import { readStoreInCluster, withInboxLags } from '#libraries/replicated-log/inspect/store'
import type { LoadLimits, StoreContents, StoreSummary } from '#libraries/store/description'
import { note, useClient } from '../../command-kit.ts'
import type { ClusterOptions } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import { directoryOf } from '../log-argument.ts'

export const STORE_HELP = "a store's name on the cluster, or its directory with a slash in it"

/** A command loads any store, as its program does. */
const NO_LIMITS: LoadLimits = { sizeBytesMax: Infinity, replayBytesMax: Infinity, advice: '' }

/** Rejects with LogError, and with the client's errors. */
export function readStore(store: string, options: ClusterOptions): Promise<StoreContents> {
  const path = directoryOf(store)
  if (path !== null) return readInDirectory(path)
  return useClient(options, (client) => readInCluster(client, store))
}

export function readInDirectory(path: string): Promise<StoreContents> {
  return readStoreInDirectory(nodeIo(), path, NO_LIMITS)
}

export function readInCluster(client: ClusterClient, name: string): Promise<StoreContents> {
  return readStoreInCluster(client, name, NO_LIMITS)
}

/** With what is unread in the topics of its inboxes. */
export async function summarizeInCluster(
  client: ClusterClient,
  name: string,
): Promise<StoreSummary> {
  const summary = (await readInCluster(client, name)).summarize()
  const { waits, unknown } = await withInboxLags(client, summary.waits)
  for (const reason of unknown) note(oneLine(reason))
  return { ...summary, waits }
}

export async function summarizeStore(
  store: string,
  options: ClusterOptions,
): Promise<StoreSummary> {
  const path = directoryOf(store)
  if (path !== null) return (await readInDirectory(path)).summarize()
  return useClient(options, (client) => summarizeInCluster(client, store))
}

/** A store does not know its empty tables, so it cannot tell one from a misspelt name. */
export function noRowsText({ names }: StoreContents, table: string): string {
  const others = names.length > 0 ? `The store has ${someOf(names)}` : 'No table has any'
  return oneLine(`the table '${table}' has no rows. ${others}`)
}
