/** `group list`: lists the groups of all brokers, with their lag. */

import type { Command } from 'commander'
import { findLeaders } from '#client'
import type { ClusterClient } from '#client'
import { lagOfGroups, listGroups, totalLag, unknownLags } from '#client/admin'
import type { GroupLag, GroupSummary } from '#client/admin'
import { collect } from '../../collect.ts'
import {
  examples,
  note,
  noteMissing,
  printJson,
  printTable,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions, Format } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import type { Column } from '../../text/table.ts'
import { lagText } from './lag-text.ts'

interface ListOptions extends CommonOptions {
  /** Undefined: the lag as far as it is known at once. */
  readonly lag?: boolean
  readonly topic?: readonly string[]
}

export function register(group: Command): void {
  withCommon(
    group.command('list').alias('ls').description('List the groups of all brokers, with their lag'),
  )
    .option(
      '-t, --topic <topic>',
      'only groups with offsets in this topic, and their lag there; may be repeated',
      collect,
    )
    .option('--lag', 'wait for leaders that do not answer at once, and say why a lag is unknown')
    .option('--no-lag', 'do not show the lag')
    .addHelpText(
      'after',
      examples(
        'highwater group list',
        'highwater group list --topic orders',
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

async function list(client: ClusterClient, options: ListOptions): Promise<void> {
  const { format, lag, topic: topics } = options
  // A misspelt topic must not look like one that nobody reads.
  if (topics !== undefined) await findLeaders(client, topics)
  const listed = await listGroups(client, noteMissing)
  if (lag === false && topics === undefined) return printPlain(listed, format)
  const all = await lagOfGroups(client, listed, { topics, isHasty: lag !== true })
  const chosen = topics === undefined ? all : all.filter(({ partitions }) => partitions.length > 0)
  if (lag === false) {
    const names = new Set(chosen.map(({ group }) => group))
    await printPlain(
      listed.filter(({ group }) => names.has(group)),
      format,
    )
  } else await printWithLag(chosen, format)
  const failures = all.flatMap(({ failure }) => failure ?? [])
  if (lag && format === 'text') for (const failure of failures) note(oneLine(failure))
  else if (failures.length > 0 && (topics !== undefined || format === 'text')) {
    const result = topics === undefined ? 'so their lag is unknown' : 'so they are left out'
    note(
      `the offsets of ${failures.length} groups cannot be read, ${result}: 'highwater group list --lag' says why`,
    )
  }
}

async function printPlain(groups: readonly GroupSummary[], format: Format): Promise<void> {
  if (format === 'json') return printJson({ groups })
  await printTable(COLUMNS, groups)
}

async function printWithLag(lags: readonly GroupLag[], format: Format): Promise<void> {
  const groups = lags.map(({ partitions, ...group }) => ({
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
  if (groups.some((it) => it.unknownLags > 0)) {
    note(
      "a + or 'unknown' means that the lag of some partitions is unknown: see 'highwater group describe'",
    )
  }
}
