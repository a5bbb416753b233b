/**
 * The console's endpoints for one topic's partitions: the log end, durable end and high watermark of
 * each replica, and which failures the topic survives.
 */
import * as v from 'valibot'
import { partitionName } from '#foundation/base'
import { isRetriable } from '#client'
import type { NodeReplicas, ReplicaEnds } from '#client/http'
import { END, listOffsets } from '#client/offsets'
import {
  effectiveMinIsr,
  explainDurability,
  exposureOf,
  isFlushedBeforeAck,
} from '#operations/doctor'
import type { PartitionFacts } from '#operations/doctor'
import type { PartitionReplicas, Replica, Views } from '../contract/index.ts'
import { parseOrder } from '../contract/order.ts'
import { hasSettings, topicFacts, topicIdOf } from '../core/cluster.ts'
import { BadRequest, inOrder, int32, listQuery, topicName } from '../core/endpoint.ts'
import type { Context, Endpoint } from '../core/endpoint.ts'
import { serviceOfPartition, sumServices, troubleOf } from '../core/service.ts'

const OFFSET_COLUMNS = {
  watermark: (it: PartitionReplicas) => it.highWatermark,
  'no-disk': (it: PartitionReplicas) => it.onNoDisk,
}

export const replicas: Endpoint<Views['replicas']> = {
  query: v.object({ ...listQuery, topic: topicName }),
  async run(context, { topic, search, limit, order }) {
    const facts = await topicFacts(context.client, topic)
    if (!hasSettings(facts)) {
      throw new BadRequest(
        `Cannot judge the replicas of ${topic}: that needs the permission DESCRIBE_CONFIGS on it`,
      )
    }
    const nodes = await context.cluster.nodes.get()
    const { racks } = nodes
    const services = facts.partitions.map((it) => serviceOfPartition(facts, it, nodes))
    const serviceAt = (partition: number) => services[partition] ?? 'whole'
    const lacking = ({ partition, replicas, inSync }: PartitionFacts): number =>
      troubleOf(sumServices([serviceAt(partition)])) + replicas.length - inSync.length
    const all = facts.partitions
      .filter(({ partition }) => String(partition).startsWith(search))
      .sort((a, b) => lacking(b) - lacking(a))
    const ordered = inOrder(all, order, {
      partition: (it) => it.partition,
      state: (it) => -lacking(it),
    })
    // Only an order by offsets needs those of partitions that the page does not show.
    const byOffsets = Object.hasOwn(OFFSET_COLUMNS, parseOrder(order).column)
    const read = await readPartitions(context, topic, byOffsets ? all : ordered.slice(0, limit))
    const rows = inOrder(read, order, OFFSET_COLUMNS)
      .slice(0, limit)
      .map((it) => ({ ...it, service: serviceAt(it.partition) }))
    return {
      minInSync: facts.partitions.reduce(
        (min, it) => Math.min(min, effectiveMinIsr(facts, it)),
        Infinity,
      ),
      flushBeforeAck: facts.partitions.every((it) => isFlushedBeforeAck(facts, it, racks)),
      survival: explainDurability(facts, racks, 'all').statements,
      service: sumServices(services),
      partitions: { rows, total: all.length },
    }
  },
}

/** Tells the message browser when there is more to read, and which records are on disk. */
export const ends: Endpoint<Views['ends']> = {
  query: v.object({ topic: topicName, partition: v.nullable(int32) }),
  async run(context, { topic, partition: only }) {
    const { partitions } = await topicFacts(context.client, topic)
    const wanted = partitions.filter(({ partition }) => only === null || partition === only)
    const rows = await readPartitions(context, topic, wanted)
    const found = rows.map(({ partition, highWatermark, replicas }) => {
      const leader = replicas.find(({ state }) => state === 'leader')
      return {
        partition,
        leader: leader?.node ?? -1,
        highWatermark,
        uncommitted: Math.max(0, (leader?.logEnd ?? 0) - (highWatermark ?? Infinity)),
        durableEnds: replicas.map(({ durableEnd }) => durableEnd),
      }
    })
    // Last, so that the ends of a new topic never come with the id of the old one.
    return { topicId: await topicIdOf(context.client, topic), partitions: found }
  },
}

export async function readPartitions(
  context: Context,
  topic: string,
  partitions: readonly PartitionFacts[],
): Promise<PartitionReplicas[]> {
  const { cluster, client } = context
  const { racks, down } = await cluster.nodes.get()
  const { first, second } = await cluster.readReplicas(client, [topic])
  const exposure = new Map(
    exposureOf(first, second, racks, null, down).map((it) => [it.partition, it]),
  )
  const reports = byReplica(second)
  const unreported = partitions.filter(
    ({ partition, leader }) => !exposure.has(partition) && leader >= 0 && !down.has(leader),
  )
  const asked = await askHighWatermarks(context, topic, unreported)
  return partitions.map((facts) => {
    const { partition } = facts
    const known = exposure.get(partition)
    return {
      partition,
      logStart: known?.logStart ?? null,
      highWatermark: known?.highWatermark ?? asked.get(partitionName(topic, partition)) ?? null,
      onNoDisk: known?.onNoDisk ?? null,
      replicas: facts.replicas.map((node) => {
        const { logEnd = null, durableEnd = null } = reports.get(`${node} ${partition}`) ?? {}
        const state = down.has(node) ? 'down' : roleOf(node, facts)
        return { node, rack: racks.get(node) ?? null, state, logEnd, durableEnd }
      }),
    }
  })
}

/**
 * For partitions that no leader reported over HTTP. Either its HTTP port is out of reach, or it
 * has not opened the log yet. ListOffsets works in both cases, and opens the log for the next update.
 */
async function askHighWatermarks(
  { client }: Context,
  topic: string,
  partitions: readonly PartitionFacts[],
): Promise<Map<string, number>> {
  try {
    return await listOffsets(
      client,
      partitions.map(({ partition }) => ({ topic, partition })),
      END,
    )
  } catch (error) {
    if (isRetriable(error)) return new Map()
    throw error
  }
}

function byReplica(nodes: readonly NodeReplicas[]): Map<string, ReplicaEnds> {
  return new Map(
    nodes.flatMap(({ nodeId, replicas }) =>
      replicas.map((it) => [`${nodeId} ${it.partition}`, it] as const),
    ),
  )
}

function roleOf(node: number, { leader, inSync }: PartitionFacts): Replica['state'] {
  if (node === leader) return 'leader'
  return inSync.includes(node) ? 'in sync' : 'out of sync'
}
