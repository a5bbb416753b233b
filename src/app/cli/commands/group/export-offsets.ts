import type { Command } from 'commander'
import type { ClusterClient } from '#client'
import { describeGroup, groupOffsets, lagOfGroups, listGroups } from '#client/admin'
import type { OffsetLine } from '#client/groups'
import {
  askAboutEach,
  examples,
  note,
  noteMissing,
  useClient,
  withCluster,
} from '../../command-kit.ts'
import type { ClusterOptions } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { printOut } from '../../output.ts'
import { csvOf } from './offsets-file.ts'

interface ExportOptions extends ClusterOptions {
  readonly all?: true
}

type Line = OffsetLine & { readonly group: string }

export function register(group: Command): void {
  withCluster(
    group
      .command('export-offsets')
      .description('Print the offsets of groups in the CSV form of kafka-consumer-groups')
      .argument('[group...]', 'one gives topic,partition,offset; several give the group first'),
  )
    .option('--all', 'all groups except queues, each line with its group')
    .addHelpText(
      'after',
      examples(
        'highwater group export-offsets billing > billing.csv',
        'highwater group export-offsets --all > groups.csv',
      ),
    )
    .action((names: string[], options: ExportOptions) => {
      if (names.length > 0 === (options.all === true))
        throw new UsageError('Cannot export offsets: wanted either groups or --all')
      return useClient(options, async (client) => {
        const lines = await (options.all ? ofAll(client) : ofSome(client, [...new Set(names)]))
        if (lines.length === 0) note('no committed offset was found')
        printOut(csvOf(lines, names.length !== 1))
      })
    })
}

async function ofSome(client: ClusterClient, names: readonly string[]): Promise<Line[]> {
  const lists = await askAboutEach(names, async (group) => {
    const offsets = await groupOffsets(client, await describeGroup(client, group))
    return offsets.map((it) => ({ ...it, group }))
  })
  return lists.flat()
}

/** A file does not say which groups are queues, so importing it elsewhere would make them classic. */
async function ofAll(client: ClusterClient): Promise<Line[]> {
  const groups = (await listGroups(client, noteMissing)).filter(({ kind }) => kind !== 'share')
  const lags = await lagOfGroups(client, groups, { isHasty: true })
  return lags.flatMap(({ group, partitions, failure }) => {
    if (failure !== undefined) noteMissing(new Error(failure))
    return partitions.flatMap(({ topic, partition, committed: offset }) =>
      offset === null ? [] : [{ group, topic, partition, offset }],
    )
  })
}
