/**
 * Emulates `kafka-consumer-groups` with `--list`, `--describe` and `--delete`. The output of the
 * first two is that of ConsumerGroupCommand.
 */
import { partitionName } from '#foundation/base'
import type { ClusterClient } from '#client'
import {
  committedOffsets,
  describeInBulk,
  findGroup,
  groupLag,
  lagOfGroups,
  listGroups,
} from '#client/admin'
import type { GroupDescription, GroupSummary, PartitionLag } from '#client/admin'
import { oneLine } from '../output.ts'
import { missing } from './arguments.ts'
import type { Arguments } from './arguments.ts'
import type { Step, Task } from './form.ts'

const TITLES =
  'GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID'.split(' ')
const COLUMN_WIDTH_MIN = 15

export function listConsumerGroups(): Task {
  return async (client) => (await groupNames(client)).map(oneLine)
}

export async function groupNames(client: ClusterClient): Promise<string[]> {
  return (await consumerGroups(client)).map((it) => it.group)
}

async function consumerGroups(client: ClusterClient): Promise<GroupSummary[]> {
  // A group that only commits offsets has no protocol.
  return (await listGroups(client)).filter((it) => ['consumer', ''].includes(it.protocolType))
}

export function describeConsumerGroups(args: Arguments): Task {
  const named = args.has('--all-groups') ? null : groupsOf(args)
  // It names the default view.
  args.has('--offsets')
  return async (client) => {
    const listed = named === null ? await consumerGroups(client) : []
    const described = await describeInBulk(client, listed)
    const lags = new Map(
      (await lagOfGroups(client, listed, { described })).map((it) => [it.group, it]),
    )
    const blocks: string[][] = []
    for (const group of named ?? lags.keys()) {
      const [found, lag] = [described.get(group), lags.get(group)]
      const isKnown = found !== undefined && lag !== undefined && lag.failure === undefined
      blocks.push(
        [''],
        isKnown ? offsetTable(found, lag.partitions) : await describeAlone(client, group),
      )
    }
    return blocks.flat()
  }
}

async function describeAlone(client: ClusterClient, group: string): Promise<string[]> {
  const found = await findGroup(client, group)
  // Kafka's tool exits with 0 after these errors.
  if (found === null) return [oneLine(`Error: Consumer group '${group}' does not exist.`)]
  if (found.kind === 'share' || found.kind === 'streams')
    return [oneLine(`Error: Group ${group} is not a consumer group.`)]
  const committed = await committedOffsets(client, group, null)
  return offsetTable(found, await groupLag(client, found.members, committed))
}

function offsetTable(
  { group, members }: GroupDescription,
  partitions: readonly PartitionLag[],
): string[] {
  const owners = new Map(
    members.flatMap(({ memberId, partitions }) =>
      partitions.map((partition) => [partitionName(partition), memberId]),
    ),
  )
  const rows = partitions.map(({ topic, partition, committed, end, lag, host, clientId }) => {
    const owner = owners.get(partitionName(topic, partition))
    const cells = [group, topic, partition, committed, end, lag, owner, host, clientId]
    return cells.map((cell) => oneLine(String(cell ?? '-')))
  })
  return aligned([TITLES, ...rows])
}

function aligned(rows: readonly string[][]): string[] {
  const widths = TITLES.map((_, column) =>
    rows.reduce((width, row) => Math.max(width, row[column]?.length ?? 0), COLUMN_WIDTH_MIN),
  )
  return rows.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join(' ')
      .trimEnd(),
  )
}

export function deleteConsumerGroups(args: Arguments): Step {
  return ['group', 'delete', '--', ...groupsOf(args)]
}

export function groupsOf(args: Arguments): string[] {
  const groups = args.values('--group')
  return groups.length > 0 ? groups : missing('--group')
}
