/** The view of the metrics that the nodes have kept for the last hour. */
import * as v from 'valibot'
import { readLagHistory, readTrafficHistory } from '#client/http'
import type { HttpNodes } from '#client/http'
import type { Views } from '../contract/index.ts'
import type { Cluster } from '../core/cluster.ts'
import { int32, topicName } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'

/** The nodes sample every 15 s. */
const EVERY_MS = 3_000

export const traffic: Endpoint<Views['traffic']> = {
  query: v.object({ topic: v.nullable(topicName), node: v.nullable(int32) }),
  everyMs: EVERY_MS,
  async run({ cluster, client }, { topic, node }) {
    const all = await cluster.nodes.get()
    const holders = topic === null ? null : await holdersOf(cluster, topic)
    return readTrafficHistory(client, node === null ? all : only(node, all), topic, holders)
  },
}

export const pastLag: Endpoint<Views['pastLag']> = {
  query: v.object({ group: v.string() }),
  everyMs: EVERY_MS,
  run: async ({ cluster, client }, { group }) =>
    readLagHistory(client, await cluster.nodes.get(), group),
}

/** The nodes with a replica of the topic. Null if the topic is not known. */
async function holdersOf(cluster: Cluster, topic: string): Promise<Set<number> | null> {
  const facts = (await cluster.topics.recent()).find((it) => it.topic === topic)
  return facts ? new Set(facts.partitions.flatMap(({ replicas }) => replicas)) : null
}

function only(node: number, { found, missing }: HttpNodes): HttpNodes {
  return {
    found: new Map([...found].filter(([id]) => id === node)),
    missing: new Map([...missing].filter(([id]) => id === node)),
  }
}
