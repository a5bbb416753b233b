/** `reassign start`: starts the replica moves of a plan. */

import { Option } from 'commander'
import type { Command } from 'commander'
import { partitionName } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { KafkaError } from '#client'
import type { ClusterClient } from '#client'
import {
  alterReassignments,
  listReassignments,
  logDirsOf,
  moveToLogDirs,
  proposeLogDirs,
  releaseLogDirThrottle,
  selectedPartitions,
  setLogDirThrottle,
  setThrottle,
  undoThrottle,
} from '#client/admin'
import type { LogDirMove, Reassignment } from '#client/admin'
import {
  durationArgument,
  examples,
  failPartly,
  note,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions, Destruction } from '../../confirm.ts'
import { printOutcomes } from '../../outcomes.ts'
import type { Outcome } from '../../outcomes.ts'
import { oneLine } from '../../output.ts'
import {
  dirsToAsk,
  isOnlyDirs,
  logDirMovesOf,
  misplacedOf,
  misplacedText,
  withPresentDirs,
} from '../../reassign/log-dir-plan.ts'
import { readPlan, writePlan } from '../../reassign/plan-file.ts'
import { copyOfMove } from '../../reassign/planner.ts'
import type { Move, Placement } from '../../reassign/planner.ts'
import { countOf, untilMoved } from '../../reassign/wait.ts'
import { rateArgument } from './rate-argument.ts'
import { previewStart } from './start-preview.ts'

interface StartOptions extends CommonOptions, ConfirmOptions {
  readonly throttle?: number
  readonly logDirThrottle?: number
  readonly saveRollback?: string
  readonly additional?: true
  /** Milliseconds to wait; true means no limit. */
  readonly wait: number | boolean
}

export function register(reassign: Command): void {
  const command = withCommon(
    reassign
      .command('start')
      .description('Start moving replicas as a plan says')
      .argument('<file>', "of 'reassign plan --format json' or of Kafka's own tool; - for stdin"),
  )
  withConfirmation(command)
    .option(
      '--throttle <rate>',
      'bytes per second that each broker may copy; it stays until reassign throttle none, or the end of --wait',
      rateArgument,
    )
    .option(
      '--log-dir-throttle <rate>',
      'the same for copies between the log dirs of a broker',
      rateArgument,
    )
    .option('--save-rollback <file>', 'first write the plan that undoes this one, into a new file')
    .option('--additional', 'although other replicas are moving')
    .addOption(
      new Option('-w, --wait [duration]', 'until all have moved; give up after the duration')
        .argParser(durationArgument)
        .default(false),
    )
    .addHelpText(
      'after',
      examples(
        'highwater reassign start plan.json --throttle 50MB --wait',
        'highwater reassign start disks.json --log-dir-throttle 100MB --save-rollback back.json --wait',
        'highwater reassign plan --format json | highwater reassign start -',
        'jq .rollback plan.json | highwater reassign start -              undo it',
      ),
    )
    .action((file: string, options: StartOptions) =>
      runCommand(options, (client) => start(client, file, options)),
    )
}

async function start(client: ClusterClient, file: string, options: StartOptions): Promise<void> {
  const moves = await movesOf(client, await readPlan(file))
  const others = await listReassignments(client)
  if (others.length > 0 && !options.additional) {
    throw new KafkaError(
      errorCodes.REASSIGNMENT_IN_PROGRESS,
      'start the plan',
      `${others.length} partitions are moving already; wait for them, or use --additional`,
    )
  }
  if (options.dryRun) await previewStart(client, moves, options)
  if (!(await confirmed(options, () => lossOf(moves, others)))) return
  const upIds = (await client.metadata([])).brokers.map(({ nodeId }) => nodeId)
  const { asked: wantedDirs, skipped } = dirsToAsk(moves, upIds)
  for (const id of brokersOf(skipped))
    note(
      `broker ${id} is down, so its log dirs in the plan are left out; start the plan again when it is back`,
    )
  const logDirs = await logDirsOf(client, brokersOf(wantedDirs), moves, () => {})
  const dirMoves = logDirMovesOf(wantedDirs, logDirs)
  if (options.saveRollback !== undefined)
    await writePlan(options.saveRollback, await rollbackOf(client, moves, others))

  const { throttle: rate, logDirThrottle: dirRate } = options
  const throttle =
    rate === undefined ? null : await setThrottle(client, moves.map(copyOfMove), rate)
  if (dirRate !== undefined) await setLogDirThrottle(client, brokersOf(dirMoves), dirRate)
  const started = await request(client, moves, dirMoves, others)
  if (options.format === 'text') printOutcomes('text', 'partitions', started.outcomes)

  const waitMs = options.wait === true ? Infinity : options.wait
  const left = waitMs === false ? null : await finish(client, started, waitMs)
  const isOver = started.partitions.length === 0 || left?.moving.size === 0
  if (throttle !== null && isOver && !(await undoThrottle(client, throttle)))
    note(
      'the brokers keep their rate, because other replicas are moving: highwater reassign status',
    )
  if (dirRate !== undefined && (left !== null || started.logDirMoves.length === 0))
    await releaseLogDirThrottle(client, brokersOf(dirMoves))
  if (options.format === 'json') {
    const isFinished = (name: string): boolean | null =>
      left === null ? null : !left.moving.has(name) && !left.misplaced.has(name)
    const withEnd = started.outcomes.map((it) => ({
      ...it,
      details: { ...it.details, finished: isFinished(it.name) },
    }))
    printOutcomes('json', 'partitions', withEnd)
  }
}

/** A replica that moves is copied before it is deleted, so only a lower replication factor loses a copy. */
function lossOf(moves: readonly Move[], others: readonly Reassignment[]): Destruction {
  const adding = new Map(others.map((it) => [partitionName(it), it.adding]))
  const lines = moves.flatMap(({ replicas, ...move }) => {
    const name = partitionName(move)
    const from = move.from.filter((id) => !adding.get(name)?.includes(id))
    if (replicas.length >= from.length) return []
    const dropped = from.filter((id) => !replicas.includes(id)).join(', ')
    return `Would leave ${name} with ${replicas.length} of its ${from.length} replicas, and delete the copy on broker ${dropped}`
  })
  return { question: 'Start the plan?', lines }
}

/** Adds each partition's current replicas to the plan. Throws KafkaError, ArgumentError. */
async function movesOf(client: ClusterClient, plan: readonly Placement[]): Promise<Move[]> {
  const selections = plan.map(({ topic, partition }) => ({ topic, partitions: [partition] }))
  const found = await selectedPartitions(client, selections)
  const current = new Map(found.map((it) => [partitionName(it), it.replicas]))
  return plan.map((it) => ({ ...it, from: current.get(partitionName(it)) ?? [] }))
}

/** The present replicas and their log dirs, without those that a reassignment is still adding. */
async function rollbackOf(
  client: ClusterClient,
  moves: readonly Move[],
  others: readonly Reassignment[],
): Promise<Placement[]> {
  const adding = new Map(others.map((it) => [partitionName(it), it.adding]))
  const present = moves.map((it) => ({
    ...it,
    replicas: it.from.filter((id) => !adding.get(partitionName(it))?.includes(id)),
  }))
  const ids = present.flatMap(({ replicas }) => replicas)
  const logDirs = await logDirsOf(client, ids, moves, ({ message }) =>
    note(oneLine(`the rollback lacks the log dirs of a broker: ${message}`)),
  )
  return withPresentDirs(present, logDirs)
}

function brokersOf(replicas: ReadonlyArray<{ readonly broker: number }>): number[] {
  return [...new Set(replicas.map(({ broker }) => broker))]
}

interface Started {
  /** One for each partition of the plan. */
  readonly outcomes: readonly Outcome[]
  /** What the cluster has accepted. */
  readonly partitions: readonly Move[]
  readonly logDirMoves: readonly LogDirMove[]
}

async function request(
  client: ClusterClient,
  moves: readonly Move[],
  dirMoves: readonly LogDirMove[],
  others: readonly Reassignment[],
): Promise<Started> {
  // A broker that knows the dir beforehand creates a new replica there, and saves a second copy.
  const newReplicas = dirMoves.filter(({ from }) => from === null)
  await proposeLogDirs(client, newReplicas)
  const moving = new Set(others.map((it) => partitionName(it)))
  const needsController = (it: Move): boolean => !isOnlyDirs(it) || moving.has(partitionName(it))
  const answers = await alterReassignments(client, moves.filter(needsController))
  const answerOf = new Map(answers.map((it) => [partitionName(it), it]))
  const errorOf = (move: Move): number =>
    needsController(move)
      ? (answerOf.get(partitionName(move))?.errorCode ?? errorCodes.UNKNOWN_SERVER_ERROR)
      : errorCodes.NONE
  const partitions = moves.filter((move) => errorOf(move) === errorCodes.NONE)
  const names = new Set(partitions.map((it) => partitionName(it)))
  const asked = dirMoves.filter((it) => names.has(partitionName(it)))
  const dirAnswers = await moveToLogDirs(client, asked)
  const dirAnswersOf = Map.groupBy(dirAnswers, (it) => partitionName(it))
  const outcomes = moves.map((move) => {
    const name = partitionName(move)
    const errorMessage = answerOf.get(name)?.errorMessage ?? null
    return outcomeOf(move, { errorCode: errorOf(move), errorMessage }, dirAnswersOf.get(name) ?? [])
  })
  const logDirMoves = dirAnswers.filter(({ errorCode }) => errorCode === errorCodes.NONE)
  return { outcomes, partitions, logDirMoves }
}

function outcomeOf(
  move: Move,
  answer: Pick<Outcome, 'errorCode' | 'errorMessage'>,
  dirAnswers: ReadonlyArray<LogDirMove & { readonly errorCode: number }>,
): Outcome {
  const { topic, partition, from, replicas } = move
  const name = partitionName(move)
  const refused = dirAnswers.find(({ errorCode }) => errorCode !== errorCodes.NONE)
  const steps = [
    ...(isOnlyDirs(move) ? [] : [`${from.join(',')} -> ${replicas.join(',')}`]),
    ...dirAnswers.map((it) => `on broker ${it.broker} ${it.from ?? 'new'} -> ${it.logDir}`),
  ]
  const logDirMoves = dirAnswers.map(({ broker, from, logDir }) => ({ broker, from, logDir }))
  return {
    name,
    ...(refused === undefined
      ? { ...answer, action: `move ${name}` }
      : {
          errorCode: refused.errorCode,
          errorMessage: null,
          action: `move ${name} to ${refused.logDir} on broker ${refused.broker}`,
        }),
    done: steps.length === 0 ? `${name} is in its place` : `Moving ${name}: ${steps.join('; ')}`,
    details: { topic, partition, from, replicas, ...(move.logDirs && { logDirMoves }) },
  }
}

/** Waits, and returns the names of the partitions that are not done. These fail the command. */
async function finish(
  client: ClusterClient,
  { partitions, logDirMoves }: Started,
  waitMs: number,
): Promise<Record<'moving' | 'misplaced', ReadonlySet<string>>> {
  const left = await untilMoved(client, { partitions, logDirMoves, waitMs, say: note })
  const moving = new Set([...left.reassignments, ...left.logDirMoves].map(partitionName))
  if (moving.size > 0) note(`${moving.size} partitions are still moving: highwater reassign status`)
  // A move between log dirs also ends when somebody cancels it, or when its disk fails.
  const ended = logDirMoves.filter((it) => !moving.has(partitionName(it)))
  const misplaced = misplacedOf(ended, await logDirsOf(client, brokersOf(ended), ended, () => {}))
  for (const it of misplaced) note(oneLine(misplacedText(it)))
  if (countOf(left) + misplaced.length > 0) failPartly()
  return { moving, misplaced: new Set(misplaced.map(partitionName)) }
}
