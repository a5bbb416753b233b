/** The view that lists one node's replicas, each with its role, size and log dir. */
import * as v from 'valibot'
import { partitionName } from '#foundation/base'
import type { LogCopy } from '#broker/http'
import { isRetriable } from '#client'
import { describeLogDirs, rolesOn } from '#client/admin'
import type { NodeReplica, NodeReplicas, Views } from '../contract/index.ts'
import { missingTexts } from '../core/cluster.ts'
import { firstOf, inOrder, int32, listQuery, matches } from '../core/endpoint.ts'
import type { Context, Endpoint } from '../core/endpoint.ts'
import { serviceOfPartition, sumServices } from '../core/service.ts'

/** The worst first. */
function rankOf({ service, role }: NodeReplica): number {
  if (service === 'offline') return 0
  if (service === 'endUnknown' || service === 'readOnly') return 1
  return role === 'out of sync' ? 2 : 3
}

export const nodeReplicas: Endpoint<Views['nodeReplicas']> = {
  query: v.object({ ...listQuery, node: int32 }),
  everyMs: 2_000,
  async run(context, { node, search, limit, order }) {
    const [nodes, topics, answer] = await Promise.all([
      context.cluster.nodes.get(),
      context.cluster.topics.recent(),
      copiesOn(context, node),
    ])
    const placements = topics
      .toSorted((a, b) => Number(a.isInternal) - Number(b.isInternal))
      .flatMap((facts) =>
        facts.partitions
          .filter(({ replicas }) => replicas.includes(node))
          .map((it) => {
            const service = serviceOfPartition(facts, it, nodes)
            return { ...it, topic: facts.topic, isr: it.inSync, service }
          }),
      )
    const services = new Map(placements.map((it) => [partitionName(it), it.service]))
    const roles = rolesOn(node, placements)
    // DescribeLogDirs also names the topics that the user may not describe.
    const copies = typeof answer === 'string' ? null : answer.filter((it) => roles.roleOf(it))
    const byName = Map.groupBy(copies ?? [], (it) => partitionName(it))
    const rows = roles.replicas
      .filter((it) => matches(partitionName(it), search))
      .map((it) => ({
        ...it,
        role: nodes.down.has(node) ? ('down' as const) : it.role,
        service: services.get(partitionName(it)) ?? 'whole',
        ...placeOf(copies && (byName.get(partitionName(it)) ?? [])),
      }))
      .sort((a, b) => rankOf(a) - rankOf(b))
    const sorted = inOrder(rows, order, {
      topic: (it) => it.topic,
      partition: (it) => it.partition,
      role: (it) => it.role,
      size: (it) => it.sizeBytes,
      dir: (it) => it.logDir,
    })
    return {
      ...firstOf(sorted, limit),
      replicaCount: roles.replicas.length,
      leads: nodes.down.has(node) ? 0 : roles.leads,
      service: sumServices([...services.values()]),
      outOfSync: roles.outOfSync,
      logDirs: copies && logDirsOf(copies),
      unknown: typeof answer === 'string' ? missingTexts(new Map([[node, answer]])) : [],
    }
  },
}

/** The logs of a node, or why it could not be asked. */
async function copiesOn({ cluster, client }: Context, node: number): Promise<LogCopy[] | string> {
  const { found, down, brokers } = await cluster.nodes.get()
  if (down.has(node)) return 'it is down'
  if (!brokers.some(({ id }) => id === node)) return []
  const http = found.get(node)
  try {
    // The route opens no log. DescribeLogDirs opens every one, and creates those never used.
    if (http) return await cluster.askNode<LogCopy[]>(http.address, '/console/node/copies')
    return (await describeLogDirs(client, node)).flatMap(({ path, replicas }) =>
      replicas.map((it) => ({ ...it, logDir: path })),
    )
  } catch (error) {
    if (!isRetriable(error)) throw error
    return (error as Error).message
  }
}

/** @param copies those of one replica; null if they are unknown */
function placeOf(
  copies: readonly LogCopy[] | null,
): Pick<NodeReplica, 'sizeBytes' | 'logDir' | 'movesTo'> {
  const current = copies?.find(({ isFuture }) => !isFuture)
  return {
    sizeBytes: copies && (current ? current.sizeBytes : 0),
    logDir: current?.logDir ?? null,
    movesTo: copies?.find(({ isFuture }) => isFuture)?.logDir ?? null,
  }
}

function logDirsOf(copies: readonly LogCopy[]): NodeReplicas['logDirs'] {
  return Array.from(
    Map.groupBy(copies, ({ logDir }) => logDir),
    ([path, inDir]) => ({
      path,
      replicas: inDir.length,
      sizeBytes: inDir.some(({ sizeBytes }) => sizeBytes === null)
        ? null
        : inDir.reduce((sum, { sizeBytes }) => sum + (sizeBytes ?? 0), 0),
    }),
  )
}
