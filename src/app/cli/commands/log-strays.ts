/** `log strays`: lists or deletes the partition directories that are not replicas of a node. */

import { resolve } from 'node:path'
import type { Command } from 'commander'
import { formatSize } from '#foundation/base'
import { nodeIo } from '#foundation/io'
import type { Stray, StrayReason } from '#app/node'
import { collect } from '../collect.ts'
import {
  examples,
  failPartly,
  note,
  printJson,
  printTable,
  printText,
  tellingFailure,
  withFormat,
} from '../command-kit.ts'
import { confirmed, withConfirmation } from '../confirm.ts'
import type { ConfirmOptions, Destruction } from '../confirm.ts'
import { UsageError } from '../failure.ts'

interface Options extends ConfirmOptions {
  readonly delete?: boolean
  readonly only?: readonly string[]
}

interface Row {
  readonly stray: Stray
  /** Only after `--delete`: why the directory stays, or null. */
  readonly refusal?: string | null
}

const REASONS: Readonly<Record<StrayReason, string>> = {
  'unknown-topic': 'no topic has this name: it was deleted, or belongs to another cluster',
  'other-topic-id': 'it belongs to another topic with the same name',
  'not-assigned': 'the topic exists, but this node has no replica of the partition',
  'set-aside': 'the node has set it aside, and never uses it again',
  'unfinished-move': 'Apache Kafka was moving the replica between log dirs',
  'not-a-log': 'it has the name of a partition, but holds no log',
}

const HELP = `
It reads the metadata log on disk, so name the node's metadata.log.dir too. Listing is safe beside a running node.
--delete removes directories named *-stray at any time, and the others only after a clean stop of the node.
It never removes a directory that holds no log. If a directory stays, the exit code is 1.
${examples(
  'highwater log strays data',
  'highwater log strays /disk1/kafka /disk2/kafka --format json',
  'highwater log strays data --delete --dry-run',
  'highwater log strays data --delete --only orders-0',
)}`

export function registerStrays(log: Command): void {
  const command = withFormat(
    log
      .command('strays')
      .description('List the partition directories that are no replicas of a node, or delete them')
      .argument('<dir...>', 'the log directories of one node'),
  )
  withConfirmation(command)
    .option('--delete', 'delete the listed directories for good')
    .option('--only <name>', 'only the directory with this name; may be repeated', collect)
    .addHelpText('after', HELP)
    .action((dirs: string[], options: Options) =>
      tellingFailure(options, () => strays(dirs, options)),
    )
}

async function strays(dirs: readonly string[], options: Options): Promise<void> {
  // Loaded here, so that `log verify` does not pay for the code of a whole node.
  const { deleteStrays, findStrays } = await import('#app/node')
  const io = nodeIo()
  const logDirs = [...new Set(dirs.map((dir) => resolve(dir)))]
  let choose = (all: readonly Stray[]): readonly Stray[] => chosen(all, options.only)
  const findLoss = async (): Promise<Destruction> => {
    const planned = await deleteStrays(io, logDirs, choose, { dryRun: true })
    const kept = planned.filter(({ refusal }) => refusal !== null)
    const doomed = planned.filter(({ refusal }) => refusal === null)
    for (const row of kept) note(`Would keep ${pathOf(row)}: ${row.refusal}`)
    if (kept.length > 0) failPartly()
    // The user agrees to these, and not to what becomes deletable while the question is open.
    const agreed = new Set(doomed.map(pathOf))
    if (agreed.size > 0) choose = (all) => all.filter((stray) => agreed.has(pathOf({ stray })))
    return {
      question: `Delete ${total(doomed)}?`,
      lines: doomed.map(
        (row) =>
          `Would delete ${pathOf(row)} (${formatSize(row.stray.sizeBytes)}): ${REASONS[row.stray.reason]}`,
      ),
    }
  }
  if (options.delete === true && !(await confirmed(options, findLoss))) return
  const rows: readonly Row[] =
    options.delete === true
      ? await deleteStrays(io, logDirs, choose)
      : choose(findStrays(io.disk, logDirs)).map((stray) => ({ stray }))
  if (rows.some(({ refusal }) => typeof refusal === 'string')) failPartly()
  if (options.format === 'json') printJson({ strays: rows.map(asJson) })
  else await printRows(rows)
}

function chosen(all: readonly Stray[], names: readonly string[] | undefined): readonly Stray[] {
  if (names === undefined) return all
  const unknown = names.find((name) => !all.some((stray) => stray.name === name))
  if (unknown !== undefined) {
    throw new UsageError(`Cannot use --only ${unknown}: no stray directory has this name`)
  }
  return all.filter(({ name }) => names.includes(name))
}

function asJson({ stray, refusal }: Row): unknown {
  const { logDir, name, topic, partition, topicId, sizeBytes, reason } = stray
  const outcome = refusal === undefined ? {} : { deleted: refusal === null, refusal }
  return { logDir, name, topic, partition, topicId, sizeBytes, reason, ...outcome }
}

async function printRows(rows: readonly Row[]): Promise<void> {
  if (rows.length === 0) return printText('No stray directories')
  await printTable<Row>(
    [
      { title: 'DIRECTORY', cell: pathOf },
      { title: 'SIZE', align: 'right', cell: ({ stray }) => formatSize(stray.sizeBytes) },
      { title: 'REASON', cell: ({ stray }) => REASONS[stray.reason] },
    ],
    rows,
  )
  if (rows[0]?.refusal === undefined) return printText(`${total(rows)}; --delete removes them`)
  for (const row of rows) if (row.refusal !== null) note(`Kept ${pathOf(row)}: ${row.refusal}`)
  printText(`Deleted ${total(rows.filter(({ refusal }) => refusal === null))}`)
}

function pathOf({ stray }: Row): string {
  return `${stray.logDir}/${stray.name}`
}

function total(rows: readonly Row[]): string {
  const sizeBytes = rows.reduce((sum, { stray }) => sum + stray.sizeBytes, 0)
  return `${rows.length} ${rows.length === 1 ? 'directory' : 'directories'}, ${formatSize(sizeBytes)}`
}
