/** `kafka-consumer-groups`. The output of `--list` and `--describe` is that of ConsumerGroupCommand. */
import { partitionName } from '../../base/index.ts'
import { committedOffsets, findGroup, groupLag, listGroups } from '../../client/admin/index.ts'
import type { GroupDescription } from '../../client/admin/index.ts'
import type { ClusterClient } from '../../client/index.ts'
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
  const groups = await listGroups(client)
  // A group that only commits offsets has no protocol.
  return groups.filter((it) => ['consumer', ''].includes(it.protocolType)).map((it) => it.group)
}

export function describeConsumerGroups(args: Arguments): Task {
  const named = args.has('--all-groups') ? null : groupsOf(args)
  // It names the default view.
  args.has('--offsets')
  return async (client) => {
    const lines: string[] = []
    for (const group of named ?? (await groupNames(client))) {
      const found = await findGroup(client, group)
      // Kafka's tool exits with 0 after these errors.
      if (found === null) {
        lines.push('', oneLine(`Error: Consumer group '${group}' does not exist.`))
      } else if (found.kind === 'share' || found.kind === 'streams') {
        lines.push('', oneLine(`Error: Group ${group} is not a consumer group.`))
      } else lines.push('', ...aligned([TITLES, ...(await offsetRows(client, found))]))
    }
    return lines
  }
}

async function offsetRows(
  client: ClusterClient,
  { group, members }: GroupDescription,
): Promise<string[][]> {
  const owners = new Map(
    members.flatMap(({ memberId, partitions }) =>
      partitions.map((partition) => [partitionName(partition), memberId]),
    ),
  )
  const partitions = await groupLag(client, members, await committedOffsets(client, group, null))
  return partitions.map(({ topic, partition, committed, end, lag, host, clientId }) => {
    const owner = owners.get(partitionName(topic, partition))
    const cells = [group, topic, partition, committed, end, lag, owner, host, clientId]
    return cells.map((cell) => oneLine(String(cell ?? '-')))
  })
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
