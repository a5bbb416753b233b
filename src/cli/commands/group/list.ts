import type { Command } from 'commander'
import { lagOfAll, listGroups, totalLag, unknownLags } from '../../../client/admin/index.ts'
import type { GroupSummary } from '../../../client/admin/index.ts'
import type { ClusterClient } from '../../../client/index.ts'
import {
  examples,
  note,
  noteMissing,
  printJson,
  printTable,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import type { Column } from '../../text/table.ts'
import { lagText } from './lag-text.ts'

interface ListOptions extends CommonOptions {
  readonly lag?: true
}

export function register(group: Command): void {
  withCommon(group.command('list').alias('ls').description('List the groups of all brokers'))
    .option('--lag', 'show how far each is behind, and how many committed offsets are out of range')
    .addHelpText(
      'after',
      examples(
        'highwater group list',
        'highwater group list --lag',
        "highwater group list --format json | jq -r '.groups[].group'",
      ),
    )
    .action((options: ListOptions) => runCommand(options, (client) => list(client, options)))
}

const COLUMNS: readonly Column<GroupSummary>[] = [
  { title: 'group', cell: ({ group }) => group },
  { title: 'state', cell: ({ state }) => state },
  { title: 'type', cell: ({ type }) => type },
  { title: 'protocol', cell: ({ protocolType }) => protocolType },
  { title: 'coordinator', align: 'right', cell: ({ coordinator }) => coordinator },
]

async function list(client: ClusterClient, { format, lag }: ListOptions): Promise<void> {
  if (lag) return listWithLag(client, format)
  const groups = await listGroups(client, noteMissing)
  if (format === 'json') return printJson({ groups })
  await printTable(COLUMNS, groups)
}

async function listWithLag(client: ClusterClient, format: CommonOptions['format']): Promise<void> {
  const groups = (await lagOfAll(client, noteMissing)).map(({ partitions, ...group }) => ({
    ...group,
    lag: totalLag(partitions),
    unknownLags: unknownLags(partitions),
    outOfRange:
      group.failure === undefined
        ? partitions.filter(({ outOfRange }) => outOfRange !== null).length
        : null,
  }))
  if (format === 'json') return printJson({ groups })
  await printTable<(typeof groups)[number]>(
    [
      ...COLUMNS,
      {
        title: 'lag',
        align: 'right',
        cell: (it) => (it.failure === undefined ? lagText(it) : 'unknown'),
      },
      { title: 'out of range', align: 'right', cell: ({ outOfRange }) => outOfRange },
    ],
    groups,
  )
  for (const { failure } of groups) if (failure !== undefined) note(oneLine(failure))
  if (groups.some((it) => it.unknownLags > 0)) {
    note(
      "a + or 'unknown' means that the lag of some partitions is unknown: see 'highwater group describe'",
    )
  }
}
