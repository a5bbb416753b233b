/** `reassign status`: shows the replicas that are moving, and their progress. */

import { Option } from 'commander'
import type { Command } from 'commander'
import { formatSize, partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import type { ClusterClient } from '#client'
import {
  findThrottles,
  hasThrottles,
  listLogDirMoves,
  logDirsOf,
  selectedPartitions,
} from '#client/admin'
import type { LogDirMove } from '#client/admin'
import {
  durationArgument,
  examples,
  failPartly,
  note,
  printJson,
  printTable,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import { misplacedOf, misplacedText, namedDirs } from '../../reassign/log-dir-plan.ts'
import type { Misplaced } from '../../reassign/log-dir-plan.ts'
import { readPlan } from '../../reassign/plan-file.ts'
import type { Placement } from '../../reassign/planner.ts'
import { withProgress } from '../../reassign/sizes.ts'
import type { Moving } from '../../reassign/sizes.ts'
import { countOf, untilMoved } from '../../reassign/wait.ts'

interface StatusOptions extends CommonOptions {
  /** Milliseconds to wait; true means no limit. */
  readonly wait: number | boolean
}

export function register(reassign: Command): void {
  withCommon(
    reassign
      .command('status')
      .description('Show which replicas are moving, and how far they are')
      .argument(
        '[file]',
        'a plan: fail unless each of its partitions is where it should be, or moving',
      ),
  )
    .addOption(
      new Option('-w, --wait [duration]', 'until nothing moves; give up after the duration')
        .argParser(durationArgument)
        .default(false),
    )
    .addHelpText(
      'after',
      examples('highwater reassign status', 'highwater reassign status plan.json --wait 1h'),
    )
    .action((file: string | undefined, options: StatusOptions) =>
      runCommand(options, (client) => status(client, file, options)),
    )
}

async function status(
  client: ClusterClient,
  file: string | undefined,
  { wait, format }: StatusOptions,
): Promise<void> {
  const plan = file === undefined ? null : await readPlan(file)
  const waitMs = wait === true ? Infinity : wait === false ? 0 : wait
  const noteError = ({ message }: Error): void => note(oneLine(message))
  const found = await listLogDirMoves(client, null, plan, noteError)
  const left = await untilMoved(client, { partitions: plan, logDirMoves: found, waitMs, say: note })
  if (wait !== false && countOf(left) > 0) failPartly()
  const { logDirMoves } = left
  const { moving } = await withProgress(client, left.reassignments)
  const elsewhere = await notAsPlanned(client, plan ?? [], moving)
  const misplaced = await inOtherDirs(client, plan ?? [], [...moving, ...elsewhere])
  if (elsewhere.length + misplaced.length > 0) failPartly()
  const throttles = await findThrottles(client, noteError)
  if (format === 'json') return printJson({ moving, logDirMoves, elsewhere, misplaced, throttles })
  if (moving.length > 0) await printMoving(moving)
  if (moving.length > 0 && logDirMoves.length > 0) printText('')
  if (logDirMoves.length > 0) await printLogDirMoves(logDirMoves)
  if (countOf(left) === 0)
    printText(plan === null ? 'Nothing is moving' : 'Nothing of the plan is moving')
  for (const it of elsewhere) {
    const [found, wanted] = [it.replicas.join(','), it.wanted.join(',')]
    printText(`${partitionName(it)} is on ${found} and not moving; the plan says ${wanted}`)
  }
  for (const it of misplaced) printText(oneLine(misplacedText(it)))
  if (hasThrottles(throttles) && countOf(left) === 0)
    note('replication is still throttled: highwater reassign throttle none')
}

async function printMoving(moving: readonly Moving[]): Promise<void> {
  await printTable(
    [
      { title: 'partition', cell: (it) => partitionName(it) },
      { title: 'replicas', cell: ({ replicas }) => replicas.join(',') },
      { title: 'adding', cell: ({ adding }) => adding.join(',') },
      { title: 'removing', cell: ({ removing }) => removing.join(',') },
      { title: 'copied', align: 'right', cell: ({ copiedBytes }) => sizeText(copiedBytes) },
      { title: 'of', align: 'right', cell: ({ totalBytes }) => sizeText(totalBytes) },
    ],
    moving,
  )
}

function sizeText(sizeBytes: number | null): string | null {
  return sizeBytes === null ? null : formatSize(sizeBytes)
}

async function printLogDirMoves(moves: readonly LogDirMove[]): Promise<void> {
  await printTable(
    [
      { title: 'partition', cell: (it) => partitionName(it) },
      { title: 'broker', align: 'right', cell: ({ broker }) => broker },
      { title: 'from', cell: ({ from }) => from },
      { title: 'to', cell: ({ logDir }) => logDir },
      { title: 'copied', align: 'right', cell: ({ copiedBytes }) => formatSize(copiedBytes) },
      { title: 'of', align: 'right', cell: ({ totalBytes }) => formatSize(totalBytes) },
    ],
    moves,
  )
}

/** @param unconfirmed the partitions that may still lack a replica that the plan names */
async function inOtherDirs(
  client: ClusterClient,
  plan: readonly Placement[],
  unconfirmed: readonly TopicPartition[],
): Promise<Misplaced[]> {
  const wanted = namedDirs(plan)
  const ids = wanted.map(({ broker }) => broker)
  const names = new Set(unconfirmed.map(partitionName))
  return misplacedOf(wanted, await logDirsOf(client, ids, wanted, () => {})).filter(
    (it) => it.found !== null || !names.has(partitionName(it)),
  )
}

interface Elsewhere extends TopicPartition {
  readonly replicas: readonly number[]
  readonly wanted: readonly number[]
}

/**
 * Finds partitions that differ from the plan and are not moving: their reassignment never started,
 * or they were moved elsewhere.
 */
async function notAsPlanned(
  client: ClusterClient,
  plan: readonly Placement[],
  moving: readonly Moving[],
): Promise<Elsewhere[]> {
  const names = new Set(moving.map(partitionName))
  const still = plan.filter((it) => !names.has(partitionName(it)))
  const selections = still.map(({ topic, partition }) => ({ topic, partitions: [partition] }))
  const found = await selectedPartitions(client, selections)
  const current = new Map(found.map((it) => [partitionName(it), it.replicas]))
  return still.flatMap(({ topic, partition, replicas: wanted }) => {
    const replicas = current.get(partitionName(topic, partition)) ?? []
    return replicas.join() === wanted.join() ? [] : [{ topic, partition, replicas, wanted }]
  })
}
