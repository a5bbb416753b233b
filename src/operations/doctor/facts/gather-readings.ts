/**
 * Reads from all nodes how far each replica is written and flushed, in the order that `exposureOf`
 * needs to calculate what a power cut would lose.
 */
import type { ClusterClient } from '#client'
import { readEndsOfAll } from '#client/http'
import type { HttpNodes, NodeReplicas } from '#client/http'
import { exposedTopics } from '../exposure.ts'

export interface Readings {
  /** Gives the high watermarks. */
  readonly first: readonly NodeReplicas[]
  /** Gives the durable ends: they were read later, or had reached those high watermarks already. */
  readonly second: readonly NodeReplicas[]
  /** Why a node could not be asked, by its id. */
  readonly missing: ReadonlyMap<number, string>
}

/** So many of the longest names fit into the 16 KiB that Node allows for the head of a request. */
const NAMED_MAX = 50

/** @param topics null: all */
export async function gatherReadings(
  client: ClusterClient,
  nodes: HttpNodes,
  topics: readonly string[] | null,
): Promise<Readings> {
  const missing = new Map(nodes.missing)
  const read = (some: readonly string[] | null): Promise<NodeReplicas[]> =>
    readEndsOfAll(client, nodes.found, some, missing)
  const first = await read(topics)
  // A single node reports each high watermark and durable end at the same moment.
  const exposed = first.length > 1 ? exposedTopics(first) : new Set<string>()
  if (exposed.size === 0) return { first, second: first, missing }
  if (exposed.size > NAMED_MAX) return { first, second: await read(topics), missing }
  const second = (await read([...exposed])).map(({ nodeId, replicas }) => {
    const earlier = first.find((it) => it.nodeId === nodeId)?.replicas ?? []
    return { nodeId, replicas: earlier.filter((it) => !exposed.has(it.topic)).concat(replicas) }
  })
  return { first, second, missing }
}
