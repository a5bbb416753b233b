/** `reassign plan`: proposes replica moves that load the brokers evenly. It changes nothing. */

import type { Command } from 'commander'
import { InvalidArgumentError, Option } from 'commander'
import { formatSize, partitionName } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { KafkaError } from '#client'
import type { ClusterClient } from '#client'
import {
  brokersWith,
  describeTopics,
  isBrokerCordoned,
  listBrokers,
  listReassignments,
  logDirsOf,
} from '#client/admin'
import type { Broker, LogDirs } from '#client/admin'
import {
  countArgument,
  examples,
  note,
  printJson,
  printTable,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { orUsageError, UsageError } from '../../failure.ts'
import { planEmptyingDirs, planOfDirs, withPresentDirs } from '../../reassign/log-dir-plan.ts'
import { planAsJson } from '../../reassign/plan-file.ts'
import { copyBytesOf, planMoves, targetsOf } from '../../reassign/planner.ts'
import type { Move, Placement, Sizes } from '../../reassign/planner.ts'
import { sizesIn } from '../../reassign/sizes.ts'
import { balanceOption } from './balance-option.ts'
import type { Balance } from './balance-option.ts'

interface PlanOptions extends CommonOptions {
  readonly brokers?: readonly number[]
  readonly remove?: readonly number[]
  readonly replicas?: number
  readonly balance: Balance
  readonly emptyCordonedDirs?: true
}

const HELP = `
As few replicas move as an even spread needs, and replicas of a partition stand in as many racks as there are. With
--format json the plan is what 'reassign start' and Kafka's own tool read; 'rollback' in it is the plan that undoes it.
A cordoned broker keeps its replicas, unless --remove names it, and gets no new ones.
`

export function register(reassign: Command): void {
  withCommon(
    reassign
      .command('plan')
      .description(
        'Show which replicas should move so that brokers are evenly loaded; changes nothing',
      )
      .argument('[topic...]', 'default: all, internal ones too'),
  )
    .option('--brokers <ids>', 'those that may hold replicas: 1,2,4; default: all', idsArgument)
    .option('--remove <ids>', 'those that may not', idsArgument)
    .option('-r, --replicas <count>', 'copies of each partition; default: as now', countArgument(1))
    .addOption(balanceOption())
    .addOption(
      new Option(
        '--empty-cordoned-dirs',
        "instead: move the replicas of cordoned log dirs into their broker's other dirs",
      ).conflicts(['brokers', 'remove', 'replicas', 'balance']),
    )
    .addHelpText('after', HELP)
    .addHelpText(
      'after',
      examples(
        'highwater reassign plan                                           after a broker was added',
        'highwater reassign plan --remove 3 --format json > plan.json      before one is taken away',
        'highwater reassign plan --balance bytes                           when some disks are fuller',
        'highwater reassign plan --empty-cordoned-dirs                     before a disk is taken away',
        'highwater reassign plan orders --replicas 3',
      ),
    )
    .action((topics: string[], options: PlanOptions) =>
      runCommand(options, (client) => plan(client, [...new Set(topics)], options)),
    )
}

function idsArgument(text: string): readonly number[] {
  if (!/^\d{1,9}(,\d{1,9})*$/.test(text))
    throw new InvalidArgumentError('It must be ids of brokers such as 1,2,4.')
  return [...new Set(text.split(',').map(Number))]
}

async function plan(
  client: ClusterClient,
  names: readonly string[],
  options: PlanOptions,
): Promise<void> {
  if ((await listReassignments(client)).length > 0) {
    throw new KafkaError(
      errorCodes.REASSIGNMENT_IN_PROGRESS,
      'plan',
      'replicas are moving already: see highwater reassign status',
    )
  }
  const registered = await listBrokers(client)
  const topics = await describeTopics(client, names.length === 0 ? null : names)
  const partitions = topics.flatMap((topic) => topic.partitions)
  const planner = options.emptyCordonedDirs ? planLogDirs : planBrokers
  await planner(client, registered, partitions, options)
}

async function planBrokers(
  client: ClusterClient,
  registered: readonly Broker[],
  partitions: readonly Placement[],
  options: PlanOptions,
): Promise<void> {
  const chosen = chosenBrokers(registered, options)
  const cordoned = cordonedIn(await logDirsOf(client, idsUp(chosen), []))
  for (const id of cordoned)
    note(
      `broker ${id} is cordoned: it keeps its replicas and gets no others; --remove ${id} empties it`,
    )
  const brokers = chosen.map((it) => ({ ...it, isClosed: cordoned.includes(it.id) }))
  // A broker may have to open a log to tell its size, so ask only about those that matter.
  const all =
    options.balance === 'bytes' ? await logDirsOf(client, idsUp(registered), partitions) : null
  const moves = orUsageError(() =>
    planMoves(partitions, brokers, options.replicas ?? null, sizesIn(all ?? new Map())),
  )
  const holders = registered.filter(({ id }) => moves.some(({ from }) => from.includes(id)))
  const logDirs = all ?? (await logDirsOf(client, idsUp(holders), moves))
  const sizes = sizesIn(logDirs)
  const copyBytes = copyBytesOf(moves, sizes)
  if (options.format === 'json') {
    const before = moves.map(({ from, ...rest }) => ({ ...rest, replicas: from }))
    return printPlan(moves, copyBytes, withPresentDirs(before, logDirs))
  }
  if (moves.length === 0) return printText('Nothing needs to move')
  await printMoves(moves, sizes)
  if (all !== null) await printLoads(registered, partitions, moves, sizes)
  const copies = moves.flatMap(targetsOf).length
  printEnd(
    `${moves.length} partitions change, ${copies} replicas (${formatSize(copyBytes)}) are copied`,
  )
}

async function planLogDirs(
  client: ClusterClient,
  registered: readonly Broker[],
  partitions: readonly Placement[],
  { format }: PlanOptions,
): Promise<void> {
  const bare = await logDirsOf(client, idsUp(registered), [])
  const ids = [...bare].filter(([, dirs]) => dirs.some((it) => it.isCordoned)).map(([id]) => id)
  if (ids.length === 0) note('no running broker has a cordoned log dir: highwater broker cordon')
  for (const id of cordonedIn(bare))
    note(
      `broker ${id} has no log dir that takes replicas; --remove ${id} moves them to other brokers`,
    )
  const logDirs = await logDirsOf(client, ids, partitions)
  const moves = orUsageError(() => planEmptyingDirs(logDirs))
  const copyBytes = moves.reduce((sum, { totalBytes }) => sum + totalBytes, 0)
  if (format === 'json') {
    const planned = planOfDirs(partitions, moves)
    return printPlan(planned, copyBytes, withPresentDirs(planned, logDirs))
  }
  if (moves.length === 0) return printText('Nothing needs to move')
  await printTable(
    [
      { title: 'partition', cell: (it) => partitionName(it) },
      { title: 'broker', align: 'right', cell: ({ broker }) => broker },
      { title: 'from', cell: ({ from }) => from },
      { title: 'to', cell: ({ logDir }) => logDir },
      { title: 'size', align: 'right', cell: ({ totalBytes }) => formatSize(totalBytes) },
    ],
    moves,
  )
  printEnd(`${moves.length} replicas (${formatSize(copyBytes)}) are copied`)
}

function idsUp(brokers: readonly Broker[]): number[] {
  return brokers.filter(({ isFenced }) => !isFenced).map(({ id }) => id)
}

function cordonedIn(logDirs: LogDirs): number[] {
  return [...logDirs].filter(([, dirs]) => isBrokerCordoned(dirs)).map(([id]) => id)
}

/** Throws UsageError. */
function chosenBrokers(
  registered: readonly Broker[],
  { brokers, remove = [] }: PlanOptions,
): Broker[] {
  brokersWith(registered, remove)
  const wanted = brokers === undefined ? registered : brokersWith(registered, brokers)
  const chosen = wanted.filter(({ id }) => !remove.includes(id))
  const fenced = chosen.find(({ isFenced }) => isFenced)
  if (fenced === undefined) return chosen
  throw new UsageError(
    `Cannot plan with broker ${fenced.id}: it is fenced; start it, or plan without it: --remove ${fenced.id}`,
  )
}

function printPlan(
  planned: readonly Placement[],
  copyBytes: number,
  rollback: readonly Placement[],
): void {
  printJson({ ...planAsJson(planned), copyBytes, rollback: planAsJson(rollback) })
}

export async function printMoves(moves: readonly Move[], sizes: Sizes): Promise<void> {
  await printTable(
    [
      { title: 'partition', cell: (it) => partitionName(it) },
      { title: 'from', cell: ({ from }) => from.join(',') },
      { title: 'to', cell: ({ replicas }) => replicas.join(',') },
      { title: 'copies', align: 'right', cell: (it) => targetsOf(it).length },
      { title: 'size', align: 'right', cell: (it) => sizeText(sizes.get(partitionName(it))) },
    ],
    moves,
  )
}

/** How many bytes of these partitions each broker holds before and after the moves. */
async function printLoads(
  brokers: readonly Broker[],
  before: readonly Placement[],
  moves: readonly Move[],
  sizes: Sizes,
): Promise<void> {
  const after = [...new Map([...before, ...moves].map((it) => [partitionName(it), it])).values()]
  const loadText = (placements: readonly Placement[], id: number): string => {
    const held = placements.filter(({ replicas }) => replicas.includes(id))
    return formatSize(held.reduce((sum, it) => sum + (sizes.get(partitionName(it)) ?? 0), 0))
  }
  printText('')
  await printTable(
    [
      { title: 'broker', align: 'right', cell: ({ id }) => id },
      { title: 'before', align: 'right', cell: ({ id }) => loadText(before, id) },
      { title: 'after', align: 'right', cell: ({ id }) => loadText(after, id) },
    ],
    brokers,
  )
}

function printEnd(summary: string): void {
  printText(`\n${summary}`)
  note('nothing was moved: save the plan with --format json, then highwater reassign start <file>')
}

function sizeText(sizeBytes: number | undefined): string | null {
  return sizeBytes === undefined ? null : formatSize(sizeBytes)
}
