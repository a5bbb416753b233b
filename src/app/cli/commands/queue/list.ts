import type { Command } from 'commander'
import { slices } from '#foundation/base'
import type { ClusterClient } from '#client'
import { listQueues } from '#libraries/queue'
import type { QueueLayout, QueueStatus } from '#libraries/queue'
import { examples, note, printJson, printTable, runCommand, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import type { Column } from '../../text/table.ts'
import { withAdmin } from './arguments.ts'

const QUEUES_AT_ONCE = 10

export function register(queue: Command): void {
  withCommon(
    queue
      .command('list')
      .alias('ls')
      .description('List the job queues, and count the jobs that are waiting, delayed and dead'),
  )
    .addHelpText(
      'after',
      examples(
        'highwater queue list',
        "highwater queue list --format json | jq -r '.queues[] | select(.dead > 0) | .queue'",
      ),
    )
    .action((options: CommonOptions) => runCommand(options, (client) => list(client, options)))
}

/** Scripts read `due`, which is the same as `waiting`. */
type Row = QueueStatus & { readonly queue: string; readonly due: number | null }

const COLUMNS: readonly Column<Row>[] = [
  { title: 'queue', cell: ({ queue }) => queue },
  ...(['waiting', 'delayed', 'dead'] as const).map((title): Column<Row> => ({
    title,
    align: 'right',
    cell: (row) => row[title] ?? 'unknown',
  })),
  { title: 'schedules', align: 'right', cell: ({ scheduleCount }) => scheduleCount ?? 'unknown' },
  {
    title: 'paused',
    cell: ({ isPaused }) => (isPaused === null ? 'unknown' : isPaused ? 'yes' : 'no'),
  },
]

async function list(client: ClusterClient, { format }: CommonOptions): Promise<void> {
  const queues: Row[] = []
  for (const some of slices(await listQueues(client), QUEUES_AT_ONCE)) {
    queues.push(...(await Promise.all(some.map((layout) => rowOf(client, layout)))))
  }
  if (format === 'json') printJson({ queues })
  else await printTable(COLUMNS, queues)
}

async function rowOf(client: ClusterClient, layout: QueueLayout): Promise<Row> {
  const onMissing = ({ message }: Error): void => note(oneLine(message))
  const status = await withAdmin(client, layout, (admin) => admin.status(onMissing))
  return { queue: layout.name, ...status, due: status.waiting }
}
