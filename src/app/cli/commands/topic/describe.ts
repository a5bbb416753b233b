/** `topic describe`: shows the partitions, leaders, replicas, offsets and settings of topics. */

import type { Command } from 'commander'
import { formatSize, partitionName } from '#foundation/base'
import { isRetriable } from '#client'
import type { ClusterClient } from '#client'
import {
  describeTopicConfigs,
  describeTopics,
  isUnderMinIsr,
  minInsyncReplicas,
} from '#client/admin'
import type { PartitionState, TopicState } from '#client/admin'
import { gatherReplicas } from '#client/http'
import type { ReplicaRow } from '#client/http'
import { listStartAndEndOffsets } from '#client/offsets'
import type { LogEnds } from '#client/offsets'
import {
  askAboutEach,
  examples,
  httpOption,
  note,
  noteMissing,
  printJson,
  printTable,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions, HttpOptions } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import { valueToShow } from '../../setting-values.ts'
import type { Column } from '../../text/table.ts'
import { COMPACTION_COLUMNS, compactionOf } from './compaction-table.ts'
import type { CompactionRow } from './compaction-table.ts'

interface Filters {
  readonly underReplicated?: true
  readonly underMinIsr?: true
  readonly offline?: true
}

interface DescribeOptions extends CommonOptions, HttpOptions, Filters {
  readonly durability?: true
}

export function register(topic: Command): void {
  withCommon(
    topic
      .command('describe')
      .description('Show partitions, leaders, replicas, offsets and configuration of topics')
      .argument('[topic...]', 'default: all'),
  )
    .option('--under-replicated', 'only partitions some of whose replicas are not in sync')
    .option('--under-min-isr', 'only partitions with fewer in sync than min.insync.replicas')
    .option('--offline', 'only partitions without a leader')
    .option(
      '-d, --durability',
      'also what of each replica is on its disk, from the HTTP ports of Highwater nodes',
    )
    .addOption(httpOption())
    .addHelpText(
      'after',
      '\nSeveral of these filters show what any of them would. ELR: replicas that are not in sync but have everything that was committed.\n',
    )
    .addHelpText(
      'after',
      examples(
        'highwater topic describe orders',
        'highwater topic describe --under-min-isr --offline',
        'highwater topic describe orders --durability',
        "highwater topic describe orders --format json | jq '.topics[0].partitions'",
      ),
    )
    .action((names: string[], options: DescribeOptions) =>
      runCommand(options, (client) => describe(client, [...new Set(names)], options)),
    )
}

interface Partition extends Omit<PartitionState, 'topic'> {
  /** Null if the partition has no reachable leader. */
  readonly start: number | null
  readonly end: number | null
}

interface Topic extends Omit<TopicState, 'partitions'> {
  readonly partitions: readonly Partition[]
  /** The values set on the topic itself, without defaults. Null if the user may not read them. */
  readonly configs: Readonly<Record<string, string | null>> | null
  /** Set with `--durability`. Includes only replicas on reachable nodes. */
  readonly replicas?: readonly ReplicaRow[]
  /** Set for a compacted topic. Includes only replicas on reachable Highwater nodes. */
  readonly compaction?: readonly CompactionRow[]
}

async function describe(
  client: ClusterClient,
  names: readonly string[],
  options: DescribeOptions,
): Promise<void> {
  const found =
    names.length === 0
      ? await describeTopics(client, null)
      : (await askAboutEach(names.toSorted(), (name) => describeTopics(client, [name]))).flat()
  const chosen = await filtered(client, found, options)
  const { configs, compacted } = await configsOf(client, chosen)
  const compaction = await compactionOf(client, compacted, options.http)
  const isCompacted = new Set(compacted)
  const partitions = await withOffsets(client, chosen)
  const replicas = options.durability ? await replicasOf(client, chosen, options.http) : null
  const topics: Topic[] = chosen.map((topic) => ({
    ...topic,
    partitions: partitions.get(topic.name) ?? [],
    configs: configs.get(topic.name) ?? null,
    ...(replicas === null ? {} : { replicas: replicas.get(topic.name) ?? [] }),
    ...(isCompacted.has(topic) ? { compaction: compaction.get(topic.name) ?? [] } : {}),
  }))
  if (options.format === 'json') return printJson({ topics })
  for (const [index, topic] of topics.entries()) {
    if (index > 0) printText('')
    printText(`Topic ${topic.name}, id ${topic.topicId}`)
    for (const [key, value] of Object.entries(topic.configs ?? {}))
      printText(oneLine(`  ${key}=${valueToShow(key, value) ?? ''}`))
    await printTable(COLUMNS, topic.partitions)
    if (topic.compaction?.[0] !== undefined) await printTable(COMPACTION_COLUMNS, topic.compaction)
    if (topic.replicas !== undefined) await printTable(REPLICA_COLUMNS, topic.replicas)
  }
}

/** Returns the durability of each replica, by topic. */
async function replicasOf(
  client: ClusterClient,
  topics: readonly TopicState[],
  http: DescribeOptions['http'],
): Promise<ReadonlyMap<string, readonly ReplicaRow[]>> {
  const { rows, missing } = await gatherReplicas(client, topics, http ?? null)
  for (const [id, why] of missing) {
    note(`broker ${id} does not say what is on its disk: ${why}`)
  }
  return rows
}

/** Keeps the partitions that match any filter, and drops topics that have none. */
async function filtered(
  client: ClusterClient,
  topics: readonly TopicState[],
  { underReplicated, underMinIsr, offline }: Filters,
): Promise<readonly TopicState[]> {
  if (!underReplicated && !underMinIsr && !offline) return topics
  const names = topics.map(({ name }) => name)
  const minIsr = underMinIsr
    ? await minInsyncReplicas(client, names, noteMissing)
    : new Map<string, number>()
  const matches = ({ topic, leader, isr, replicas }: PartitionState): boolean =>
    (underReplicated === true && isr.length < replicas.length) ||
    (underMinIsr === true && isUnderMinIsr(isr.length, replicas.length, minIsr.get(topic) ?? 1)) ||
    (offline === true && leader < 0)
  return topics
    .map((topic) => ({ ...topic, partitions: topic.partitions.filter(matches) }))
    .filter(({ partitions }) => partitions.length > 0)
}

async function configsOf(
  client: ClusterClient,
  topics: readonly TopicState[],
): Promise<{ configs: Map<string, Topic['configs']>; compacted: TopicState[] }> {
  const names = topics.map(({ name }) => name)
  const all = await describeTopicConfigs(client, names, null, ({ message }) => note(message))
  const configs = new Map(
    [...all].map(([topic, values]) => {
      const set = values.filter(({ source }) => source === 'topic')
      return [topic, Object.fromEntries(set.map(({ name, value }) => [name, value]))]
    }),
  )
  const compacted = topics.filter((topic) =>
    all
      .get(topic.name)
      ?.some(({ name, value }) => name === 'cleanup.policy' && value?.includes('compact')),
  )
  return { configs, compacted }
}

/** Returns the partitions with their start and end offsets, by topic. */
async function withOffsets(
  client: ClusterClient,
  topics: readonly TopicState[],
): Promise<Map<string, Partition[]>> {
  const ends = await knownEnds(
    client,
    topics.flatMap(({ partitions }) => partitions),
  )
  const withEnds = ({ topic, ...partition }: PartitionState): Partition => {
    const known = ends.get(partitionName(topic, partition.partition))
    return { ...partition, start: known?.start ?? null, end: known?.end ?? null }
  }
  return new Map(topics.map(({ name, partitions }) => [name, partitions.map(withEnds)]))
}

/** Asks each leader separately, so an unreachable one affects only its own partitions. */
async function knownEnds(
  client: ClusterClient,
  partitions: readonly PartitionState[],
): Promise<Map<string, LogEnds>> {
  const groups = Map.groupBy(
    partitions.filter(({ leader }) => leader >= 0),
    ({ leader }) => leader,
  )
  const ends = await Promise.all(
    [...groups.values()].map(async (group) => {
      try {
        return [...(await listStartAndEndOffsets(client, group))]
      } catch (error) {
        if (!isRetriable(error)) throw error
        note((error as Error).message)
        return []
      }
    }),
  )
  return new Map(ends.flat())
}

const COLUMNS: readonly Column<Partition>[] = [
  { title: 'partition', align: 'right', cell: ({ partition }) => partition },
  { title: 'leader', align: 'right', cell: ({ leader }) => (leader < 0 ? 'none' : leader) },
  { title: 'epoch', align: 'right', cell: ({ leaderEpoch }) => leaderEpoch },
  { title: 'replicas', cell: ({ replicas }) => replicas.join(',') },
  { title: 'in sync', cell: ({ isr }) => isr.join(',') },
  { title: 'ELR', cell: ({ elr }) => elr?.join(',') },
  { title: 'offline', cell: ({ offline }) => offline.join(',') },
  { title: 'start', align: 'right', cell: ({ start }) => start },
  { title: 'high watermark', align: 'right', cell: ({ end }) => end },
]

const REPLICA_COLUMNS: readonly Column<ReplicaRow>[] = [
  { title: 'partition', align: 'right', cell: ({ partition }) => partition },
  { title: 'broker', align: 'right', cell: ({ broker }) => broker },
  { title: 'log end', align: 'right', cell: ({ logEnd }) => logEnd },
  { title: 'durable end', align: 'right', cell: ({ durableEnd }) => durableEnd },
  { title: 'dirty', align: 'right', cell: ({ dirtyBytes }) => formatSize(dirtyBytes) },
  {
    title: 'last flush',
    cell: ({ flushedAtMs }) => (flushedAtMs === null ? null : new Date(flushedAtMs).toISOString()),
  },
  { title: 'flush before ack', cell: ({ flushBeforeAck }) => (flushBeforeAck ? 'yes' : 'no') },
  { title: 'log dir', cell: ({ logDir }) => logDir },
]
