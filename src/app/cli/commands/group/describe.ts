/** `group describe`: shows the state, members, offsets and lag of groups, and why they lag. */

import { Option } from 'commander'
import type { Command } from 'commander'
import type { ClusterClient } from '#client'
import { outOfRangeText, totalLag, unknownLags } from '#client/admin'
import type { GroupDescription, PartitionLag } from '#client/admin'
import { COMMIT_INTERVAL_MS, diagnose, watchGroup } from '#client/groups'
import type { Diagnosis } from '#client/groups'
import {
  askAboutEach,
  durationArgument,
  examples,
  httpOption,
  printJson,
  printTable,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions, HttpOptions } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import type { Column } from '../../text/table.ts'
import { connectionOf, noteDiagnosis } from './diagnosis-text.ts'
import { lagText } from './lag-text.ts'
import type { LagSum } from './lag-text.ts'
import { memberColumns, SUBTOPOLOGY_COLUMNS, WAIT_COLUMNS, waitRows } from './member-tables.ts'
import {
  deadLetterProblems,
  deadLettersOf,
  deadLettersText,
  queueColumns,
  queueFigures,
} from './queue-table.ts'
import type { QueueFigures } from './queue-table.ts'

interface DescribeOptions extends CommonOptions, HttpOptions {
  readonly members?: true
  readonly watch?: true
  readonly commitInterval?: number
}

export function register(group: Command): void {
  withCommon(
    group
      .command('describe')
      .alias('lag')
      .description(
        'Show state, members, offsets and lag of groups, why they lag, and what a queue has in flight',
      )
      .argument('<group...>', 'the groups to describe'),
  )
    .option('--members', "list the members, too, and a streams group's tasks and topology")
    .option(
      '-w, --watch',
      'look for three commit intervals or more, to tell what stands still or is too slow',
    )
    .addOption(
      new Option(
        '--commit-interval <duration>',
        'how often the consumers commit (default: 5s); implies --watch',
      )
        .argParser(durationArgument)
        .implies({ watch: true }),
    )
    .addOption(httpOption())
    .addHelpText(
      'after',
      examples(
        'highwater group describe billing',
        'highwater group describe billing --watch',
        "highwater group describe billing --format json | jq '.groups[0].lag'",
      ),
    )
    .action((names: string[], options: DescribeOptions) =>
      runCommand(options, (client) => describe(client, [...new Set(names)], options)),
    )
}

type Row = PartitionLag & Partial<QueueFigures>

type Described = GroupDescription &
  LagSum & {
    readonly partitions: readonly Row[]
    /** Only for the share group of a job queue. Null if they cannot be counted. */
    readonly deadLetters?: number | null
    readonly diagnosis: Diagnosis
  }

async function describe(
  client: ClusterClient,
  names: readonly string[],
  options: DescribeOptions,
): Promise<void> {
  const described = await askAboutEach(names, (name) => describeOne(client, name, options))
  if (options.format === 'json') return printJson({ groups: described })
  for (const [index, group] of described.entries()) {
    if (index > 0) printText('')
    await printGroup(group, options.members === true)
    noteDiagnosis(group, options)
  }
}

async function describeOne(
  client: ClusterClient,
  name: string,
  options: DescribeOptions,
): Promise<Described> {
  const { http = null, commitInterval = COMMIT_INTERVAL_MS } = options
  const watch = await watchGroup(client, name, options.watch ? commitInterval : 0)
  const { group, partitions: lags } = watch.last
  const partitions = group.kind === 'share' ? await queueFigures(client, group, lags, http) : lags
  const diagnosis = diagnose(watch, commitInterval, connectionOf(options))
  const ofQueue = group.kind === 'share' ? await deadLettersOf(client, name) : {}
  const sums = { lag: totalLag(lags), unknownLags: unknownLags(lags) }
  return { ...group, ...sums, partitions, ...ofQueue, diagnosis }
}

async function printGroup(group: Described, showMembers: boolean): Promise<void> {
  const { kind, members, partitions, waits, deadLetters } = group
  printText(oneLine(headline(group)))
  const columns =
    kind === 'share' ? queueColumns(partitions, deadLetters !== undefined) : PARTITION_COLUMNS
  const isAnyLost = partitions.some(({ outOfRange }) => outOfRange !== null)
  if (partitions.length > 0)
    await printTable<Row>(isAnyLost ? [...columns, OUT_OF_RANGE_COLUMN] : columns, partitions)
  if (deadLetters !== undefined) printText(oneLine(deadLettersText(group.group, deadLetters)))
  for (const line of deadLetterProblems(partitions)) printText(oneLine(line))
  if (waits.length > 0) {
    printText('')
    await printTable(WAIT_COLUMNS, waitRows(group))
  }
  if (showMembers && group.topology?.subtopologies.length) {
    printText('')
    await printTable(SUBTOPOLOGY_COLUMNS, group.topology.subtopologies)
  }
  if (!showMembers || members.length === 0) return
  printText('')
  await printTable(memberColumns(kind), members)
}

function headline(group: Described): string {
  const { kind, state, assignor, members, partitions, groupEpoch, assignmentEpoch } = group
  const offset = kind === 'share' ? 'start offset' : 'committed offset'
  const lost = partitions.filter(({ outOfRange }) => outOfRange !== null).length
  const unknown =
    group.unknownLags === 0
      ? ''
      : ` (${group.unknownLags} partitions have no ${offset} or no known end)`
  const isAhead = groupEpoch !== assignmentEpoch && members.length > 0
  const parts = [
    state,
    group.isServed ? `${members.length} members` : 'not served by this cluster',
    assignor === '' ? null : `assigned by ${assignor}`,
    `lag ${lagText(group)}${unknown}`,
    lost === 0 ? null : `${lost} ${offset}s out of range`,
    // Scripts read the line of a classic group, so it gains nothing.
    kind === 'classic' ? null : `type ${kind}`,
    groupEpoch === null ? null : `epoch ${groupEpoch}`,
    isAhead ? `last assigned at ${assignmentEpoch}` : null,
  ]
  return `Group ${group.group}: ${parts.filter((part) => part !== null).join(', ')}`
}

const PARTITION_COLUMNS: readonly Column<PartitionLag>[] = [
  { title: 'topic', cell: ({ topic }) => topic },
  { title: 'partition', align: 'right', cell: ({ partition }) => partition },
  { title: 'committed', align: 'right', cell: ({ committed }) => committed },
  { title: 'end', align: 'right', cell: ({ end }) => end },
  { title: 'lag', align: 'right', cell: ({ lag }) => lag },
  { title: 'client', cell: ({ clientId }) => clientId },
  { title: 'host', cell: ({ host }) => host },
]

const OUT_OF_RANGE_COLUMN: Column<PartitionLag> = { title: 'out of range', cell: outOfRangeText }
