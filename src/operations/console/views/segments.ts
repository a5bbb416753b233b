/**
 * The view of one replica's files. Only the node that hosts the replica can see the files, so the
 * view asks that node.
 */
import * as v from 'valibot'
import { partitionName } from '#foundation/base'
import type { LogFiles, Views } from '../contract/index.ts'
import { topicFacts } from '../core/cluster.ts'
import { BadRequest, int32 } from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { filesQuery } from './segment-files.ts'

/** The other node may have to start its console's thread first. */
const FILES_TIMEOUT_MS = 30_000

export const segments: Endpoint<Views['segments']> = {
  query: v.object({ ...filesQuery.entries, node: v.nullable(int32) }),
  everyMs: 5_000,
  async run({ cluster, client }, query) {
    const { partitions } = await topicFacts(client, query.topic)
    const action = `Cannot show the segments of ${partitionName(query)}`
    const facts = partitions[query.partition]
    if (facts === undefined) {
      throw new BadRequest(`${action}: the topic has partitions 0 to ${partitions.length - 1}`)
    }
    const { leader, replicas } = facts
    const node = query.node ?? (leader >= 0 ? leader : (replicas[0] ?? -1))
    const { found, missing } = await cluster.nodes.get()
    const address = replicas.includes(node) ? found.get(node)?.address : undefined
    if (address === undefined) {
      throw new BadRequest(`${action} on node ${node}: ${missing.get(node) ?? 'it has no replica'}`)
    }
    const path = `/console/node/files?query=${encodeURIComponent(JSON.stringify(query))}`
    const log = await cluster.askNode<LogFiles | null>(address, path, FILES_TIMEOUT_MS)
    return { node, replicas, log }
  },
}
