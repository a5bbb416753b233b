/** Loads the store that a command names. */
import { getHeapStatistics } from 'node:v8'
import { someOf } from '../../../base/index.ts'
import type { ClusterClient } from '../../../client/index.ts'
import { readStoreInDirectory } from '../../../embedded/description/index.ts'
import { nodeIo } from '../../../io/index.ts'
import { readStoreInCluster } from '../../../replicated/inspect/store/index.ts'
import type { LoadLimits, StoreContents } from '../../../store/description/index.ts'
import { useClient } from '../../command-kit.ts'
import type { ClusterOptions } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import { directoryOf } from '../log-argument.ts'

export const STORE_HELP = "a store's name on the cluster, or its directory with a slash in it"

/** Text that is not Latin-1 takes up to twice its size, and the garbage collector needs room too. */
const HEAP_PER_BYTE = 3
/** The part of V8's limit that is for young objects, and what the command itself needs. */
const HEAP_RESERVED_BYTES = 256 * 1024 * 1024

/** Rejects with LogError, and with the client's errors. */
export function readStore(store: string, options: ClusterOptions): Promise<StoreContents> {
  const path = directoryOf(store)
  if (path !== null) return readInDirectory(path)
  return useClient(options, (client) => readInCluster(client, store))
}

export function readInDirectory(path: string): Promise<StoreContents> {
  return readStoreInDirectory(nodeIo(), path, limits())
}

export function readInCluster(client: ClusterClient, name: string): Promise<StoreContents> {
  return readStoreInCluster(client, name, limits())
}

/** A store does not know its empty tables, so it cannot tell one from a misspelt name. */
export function noRowsText({ names }: StoreContents, table: string): string {
  const others = names.length > 0 ? `The store has ${someOf(names)}` : 'No table has any'
  return oneLine(`the table '${table}' has no rows. ${others}`)
}

/** A process that runs out of heap ends without a useful word. */
function limits(): LoadLimits {
  const heapBytes = getHeapStatistics().heap_size_limit
  const usableBytes = Math.max(heapBytes / 8, heapBytes - HEAP_RESERVED_BYTES)
  return {
    sizeBytesMax: Math.floor(usableBytes / HEAP_PER_BYTE),
    replayBytesMax: Infinity,
    advice: 'Give the command a larger heap, as with NODE_OPTIONS=--max-old-space-size=4096',
  }
}
