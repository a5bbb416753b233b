/** `log list`: lists the replicated logs and stores. */

import type { Command } from 'commander'
import { formatSize } from '#foundation/base'
import type { ClusterClient } from '#client'
import { listLogs, sizesOf, statusesOf } from '#libraries/replicated-log/inspect'
import type { LogStatus } from '#libraries/replicated-log/inspect'
import { findStores } from '#libraries/replicated-log/inspect/store'
import {
  examples,
  failPartly,
  note,
  printJson,
  printTable,
  runCommand,
  withCommon,
} from '../command-kit.ts'
import type { CommonOptions } from '../command-kit.ts'
import { oneLine } from '../output.ts'
import type { Column } from '../text/table.ts'

export function registerList(log: Command): void {
  const command = log
    .command('list')
    .alias('ls')
    .description(
      'List the replicated logs and stores with their states, offsets, sizes and readers',
    )
  withCommon(command)
    .addHelpText(
      'after',
      examples(
        'highwater log list',
        "highwater log list --format json | jq -r '.logs[] | select(.stop) | .log'",
      ),
    )
    .action((options: CommonOptions) => runCommand(options, (client) => list(client, options)))
}

type Row = LogStatus & { readonly sizeBytes: number | null; readonly isStore: boolean | null }

function figure(title: string, cell: (row: Row) => string | number | null): Column<Row> {
  return { title, align: 'right', cell: (row) => cell(row) ?? 'unknown' }
}

const COLUMNS: readonly Column<Row>[] = [
  { title: 'log', cell: ({ log }) => log },
  {
    title: 'state',
    cell: ({ state, stop }) => (state === 'stopped' ? `stopped at ${stop?.offset}` : state),
  },
  figure('start', ({ start }) => start),
  figure('end', ({ end }) => end),
  figure('size', ({ sizeBytes }) => (sizeBytes === null ? null : formatSize(sizeBytes))),
  figure('readers', ({ readers }) => readers && readers.length),
  figure('lag', ({ readers }) => readers && Math.max(0, ...readers.map(({ lag }) => lag))),
  {
    title: 'kind',
    cell: ({ isStore }) => (isStore === null ? 'unknown' : isStore ? 'store' : 'log'),
  },
]

async function list(client: ClusterClient, { format }: CommonOptions): Promise<void> {
  const found = await listLogs(client)
  const [statuses, sizes] = await Promise.all([statusesOf(client, found), sizesOf(client, found)])
  const kinds = await findStores(
    client,
    statuses.flatMap((it) => (it.readers === null ? [] : it.log)),
  )
  const logs = statuses.map((it, index) => ({
    ...it,
    sizeBytes: sizes[index] ?? null,
    isStore: kinds.get(it.log) ?? null,
  }))
  if (logs.some(({ state }) => state === 'unknown')) failPartly()
  if (format === 'json') return printJson({ logs })
  await printTable(COLUMNS, logs)
  for (const { log, problem, stop } of logs) {
    if (problem !== null) note(oneLine(problem))
    else if (stop !== null) note(`'highwater log describe ${log}' says why it has stopped`)
  }
}
