/** `topic list`: lists topics and their sizes. */

import type { Command } from 'commander'
import { formatSize } from '#foundation/base'
import type { ClusterClient, TopicMetadata } from '#client'
import { topicSizes } from '#client/admin'
import { examples, note, printJson, printTable, runCommand, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import type { Column } from '../../text/table.ts'

interface ListOptions extends CommonOptions {
  readonly internal?: true
  readonly size: boolean
}

const HELP = `
SIZE is one copy of the records, and ALL-REPLICAS what all copies take on the brokers' disks. They need DESCRIBE on the
cluster, and are unknown while a broker that they count is down.
`

export function register(topic: Command): void {
  withCommon(topic.command('list').alias('ls').description('List topics and their sizes'))
    .option('--internal', 'also internal topics, such as __consumer_offsets')
    .option('--no-size', 'leave the sizes out, and ask only one broker')
    .addHelpText('after', HELP)
    .addHelpText(
      'after',
      examples(
        'highwater topic list',
        'highwater topic list --internal -b kafka-1:9092,kafka-2:9092',
        "highwater topic list --format json | jq -r '.topics[].name'",
      ),
    )
    .action((options: ListOptions) => runCommand(options, (client) => list(client, options)))
}

async function list(client: ClusterClient, options: ListOptions): Promise<void> {
  const all = (await client.metadata(null)).topics
  const topics = all.filter(({ isInternal }) => options.internal || !isInternal)
  const problems: Error[] = []
  const sizes = options.size
    ? await topicSizes(client, topics, (error) => problems.push(error), { areAll: true })
    : null
  const rows = topics
    .map((topic) => {
      const { sizeBytes = null, allReplicasBytes = null } = sizes?.get(topic.name ?? '') ?? {}
      return { ...summaryOf(topic), ...(sizes && { sizeBytes, allReplicasBytes }) }
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1))
  if (options.format === 'json') printJson({ topics: rows })
  else await printTable(sizes === null ? COLUMNS : [...COLUMNS, ...SIZE_COLUMNS], rows)
  // Every broker reports the same missing permission, so one reason of each kind is enough.
  for (const [first] of Map.groupBy(problems, (it) => ('code' in it ? it.code : it.name)).values())
    note(oneLine(`sizes are unknown: ${first?.message}`))
}

interface Row {
  readonly name: string
  readonly topicId: string
  readonly partitions: number
  readonly replicas: number
  readonly isInternal: boolean
  /** Null: not known. Missing with `--no-size`. */
  readonly sizeBytes?: number | null
  readonly allReplicasBytes?: number | null
}

function summaryOf({ name, topicId, isInternal, partitions }: TopicMetadata): Row {
  const replicas = Math.max(0, ...partitions.map(({ replicaNodes }) => replicaNodes.length))
  return { name: name ?? '', topicId, partitions: partitions.length, replicas, isInternal }
}

const COLUMNS: readonly Column<Row>[] = [
  { title: 'name', cell: ({ name }) => name },
  { title: 'partitions', align: 'right', cell: ({ partitions }) => partitions },
  { title: 'replicas', align: 'right', cell: ({ replicas }) => replicas },
]

const SIZE_COLUMNS: readonly Column<Row>[] = [
  { title: 'size', align: 'right', cell: ({ sizeBytes }) => sizeWord(sizeBytes) },
  { title: 'all-replicas', align: 'right', cell: (row) => sizeWord(row.allReplicasBytes) },
]

/** One word, so that a script can split the line at its blanks. */
function sizeWord(sizeBytes: number | null = null): string {
  return sizeBytes === null ? 'unknown' : formatSize(sizeBytes).replace(' ', '')
}
