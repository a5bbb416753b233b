/** `cluster info`: shows the cluster id, the nodes, the features and the state of partitions. */

import type { Command } from 'commander'
import type { ClusterClient } from '#client'
import { healthOf, lookAtCluster, problemsOf } from '#client/admin'
import type { Broker, ClusterView, Health } from '#client/admin'
import {
  examples,
  printJson,
  printTable,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'

export function register(cluster: Command): void {
  withCommon(
    cluster
      .command('info')
      .alias('describe')
      .description('Show the cluster id, the nodes, features, and how partitions are'),
  )
    .addHelpText(
      'after',
      examples(
        'highwater cluster info',
        "highwater cluster info --format json | jq -r '.nodes[].host'",
      ),
    )
    .action((options: CommonOptions) => runCommand(options, (client) => info(client, options)))
}

/** Kafka's controller id when there is no controller. */
const NO_CONTROLLER = -1

interface NodeRow extends Broker {
  readonly isController: boolean
  readonly isReachable: boolean
  readonly leads: number
  readonly replicas: number
}

async function info(client: ClusterClient, { format }: CommonOptions): Promise<void> {
  const view = await lookAtCluster(client)
  const { metadata } = view
  const node = await client.any()
  // Prefer the quorum's leader: in KRaft, Metadata names an arbitrary broker as the controller.
  const controllerId =
    view.quorum === null ? NO_CONTROLLER : (view.quorum?.leaderId ?? metadata.controllerId)
  const nodes = nodesOf(view, controllerId)
  const features = (node.apiVersions?.finalizedFeatures ?? []).map(({ name, maxVersionLevel }) => ({
    name,
    level: maxVersionLevel,
  }))
  const health = healthOf(view)
  const voters = view.quorum?.voters.map(({ id }) => id) ?? []
  const { clusterId } = metadata
  const topics = metadata.topics.length
  if (format === 'json') {
    return printJson({ clusterId, controllerId, voters, nodes, features, topics, health })
  }
  printText(`Cluster ${clusterId ?? 'without an id'}`)
  if (voters.length > 0) printText(`Controller ${controllerId}, voters ${voters.join(', ')}`)
  printText(countsText(topics, nodes, health))
  for (const problem of problemsOf(health)) printText(problem)
  if (features.length > 0) {
    printText(`Features: ${features.map(({ name, level }) => `${name}=${level}`).join(', ')}`)
  }
  printText('')
  await printTable(
    [
      { title: 'node', align: 'right', cell: ({ id }) => id },
      { title: 'host', cell: ({ host }) => host },
      { title: 'port', align: 'right', cell: ({ port }) => port },
      { title: 'rack', cell: ({ rack }) => rack },
      { title: 'leads', align: 'right', cell: ({ leads }) => leads },
      { title: 'replicas', align: 'right', cell: ({ replicas }) => replicas },
      { title: 'state', cell: stateOf },
    ],
    nodes,
  )
}

function countsText(topics: number, nodes: readonly NodeRow[], health: Health): string {
  const { fenced, leaderless, partitions, underMinIsr, underReplicated } = health
  const counts = [
    `${nodes.length} brokers (${fenced.length} fenced)`,
    `${topics} topics`,
    `${partitions} partitions`,
    `${underReplicated.length} under-replicated`,
    `${underMinIsr.length} under min ISR`,
    `${leaderless.length} offline`,
  ]
  return counts.join(', ')
}

function stateOf({ isFenced, isReachable, isController }: NodeRow): string {
  if (isFenced) return 'fenced'
  if (!isReachable) return 'does not answer'
  return isController ? 'up, controller' : 'up'
}

function nodesOf({ metadata, brokers, unreachable }: ClusterView, controllerId: number): NodeRow[] {
  const leads = new Map<number, number>()
  const replicas = new Map<number, number>()
  const count = (counts: Map<number, number>, id: number): unknown =>
    counts.set(id, (counts.get(id) ?? 0) + 1)
  for (const { leaderId, replicaNodes } of metadata.topics.flatMap((it) => it.partitions)) {
    count(leads, leaderId)
    for (const id of replicaNodes) count(replicas, id)
  }
  return brokers.map((broker) => ({
    ...broker,
    isController: broker.id === controllerId,
    isReachable: !broker.isFenced && !unreachable.includes(broker.id),
    leads: leads.get(broker.id) ?? 0,
    replicas: replicas.get(broker.id) ?? 0,
  }))
}
