/** `reassign cancel`: cancels replica moves that are in progress. */

import type { Command } from 'commander'
import { counted, formatSize, partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import type { ClusterClient, TopicSelection } from '#client'
import {
  alterReassignments,
  listLogDirMoves,
  listReassignments,
  moveToLogDirs,
  releaseLogDirThrottle,
  releaseThrottle,
  selectedPartitions,
} from '#client/admin'
import type { LogDirMove, ReassignmentAnswer } from '#client/admin'
import {
  examples,
  note,
  noteMissing,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions, Destruction } from '../../confirm.ts'
import { UsageError } from '../../failure.ts'
import { printOutcomes } from '../../outcomes.ts'
import type { Outcome } from '../../outcomes.ts'
import { oneLine } from '../../output.ts'
import { previewPermissions } from '../../preview.ts'
import { readPlan } from '../../reassign/plan-file.ts'
import { cancellationLosses } from '../../reassign/sizes.ts'
import { topicSelection } from '../../topic-selection.ts'

interface CancelOptions extends CommonOptions, ConfirmOptions {
  readonly all?: true
  readonly file?: string
}

export function register(reassign: Command): void {
  const command = withCommon(
    reassign
      .command('cancel')
      .description('Give up moves: replicas stay where they were')
      .argument('[topic...]', 'topics, or some partitions: orders:0,3,5-7', topicSelection),
  )
  withConfirmation(command)
    .option('--all', 'every move that is under way')
    .option('--file <plan>', 'those of a plan; - for stdin')
    .addHelpText(
      'after',
      examples('highwater reassign cancel --all', 'highwater reassign cancel --file plan.json'),
    )
    .action((selections: readonly TopicSelection[], options: CancelOptions) =>
      runCommand(options, (client) => cancel(client, selections, options)),
    )
}

async function cancel(
  client: ClusterClient,
  selections: readonly TopicSelection[],
  options: CancelOptions,
): Promise<void> {
  const partitions = await chosen(client, selections, options)
  // With --all, a move that starts while the user reads the question is not covered by the answer.
  const betweenBrokers = partitions ?? (await listReassignments(client))
  const dirMoves = await listLogDirMoves(client, null, partitions, ({ message }) =>
    note(oneLine(message)),
  )
  if (options.dryRun) await previewPermissions(client, 'cancel moves', { cluster: ['ALTER'] })
  if (!(await confirmed(options, () => lossOf(client, betweenBrokers, dirMoves)))) return
  // A request for the dir in which a replica is cancels its move.
  const back = dirMoves.flatMap((it) => (it.from === null ? [] : { ...it, logDir: it.from }))
  const dirAnswers = await moveToLogDirs(client, back)
  const changes = betweenBrokers.map(({ topic, partition }) => ({
    topic,
    partition,
    replicas: null,
  }))
  const answers = changes.length === 0 ? [] : await alterReassignments(client, changes)
  const inDirs = new Set(dirAnswers.map(partitionName))
  const outcomes = [
    ...answers.filter((it) => !(isStill(it) && inDirs.has(partitionName(it)))).map(outcomeOf),
    ...dirAnswers.map(dirOutcomeOf),
  ]
  printOutcomes(options.format, 'partitions', outcomes)
  if (options.format === 'text' && outcomes.length === 0) printText('Nothing is moving')
  // Without its move, a partition's throttle only slows replicas that are catching up.
  const cancelled = answers.filter(({ errorCode }) => errorCode === errorCodes.NONE)
  await releaseThrottle(client, cancelled).catch(noteMissing)
  const brokers = dirAnswers.map(({ broker }) => broker)
  await releaseLogDirThrottle(client, brokers).catch(noteMissing)
}

async function lossOf(
  client: ClusterClient,
  partitions: readonly TopicPartition[],
  inDirs: Awaited<ReturnType<typeof listLogDirMoves>>,
): Promise<Destruction> {
  const names = new Set(partitions.map((it) => partitionName(it)))
  const moving = (await listReassignments(client)).filter((it) => names.has(partitionName(it)))
  const lines = [
    ...(await cancellationLosses(client, moving)),
    ...inDirs
      .filter(({ from }) => from !== null)
      .map(
        (it) =>
          `Would cancel the move of ${partitionName(it)} on broker ${it.broker}, and delete the ${formatSize(it.copiedBytes)} copied to ${it.logDir}`,
      ),
  ]
  return { question: `Cancel ${counted(lines.length, 'move')}?`, lines }
}

type DirAnswer = LogDirMove & { readonly errorCode: number }

/** Null: all. */
async function chosen(
  client: ClusterClient,
  selections: readonly TopicSelection[],
  { all, file }: CancelOptions,
): Promise<readonly TopicPartition[] | null> {
  const ways = [selections.length > 0, all === true, file !== undefined].filter(Boolean)
  if (ways.length !== 1)
    throw new UsageError('Cannot cancel: name topics, or use --file, or --all; one of them')
  if (all) return null
  return file === undefined ? selectedPartitions(client, selections) : readPlan(file)
}

function isStill({ errorCode }: ReassignmentAnswer): boolean {
  return errorCode === errorCodes.NO_REASSIGNMENT_IN_PROGRESS
}

function outcomeOf(answer: ReassignmentAnswer): Outcome {
  const { topic, partition, errorCode, errorMessage } = answer
  const name = partitionName(topic, partition)
  return {
    name,
    errorCode: isStill(answer) ? errorCodes.NONE : errorCode,
    errorMessage,
    action: `cancel the move of ${name}`,
    done: isStill(answer) ? `${name} was not moving` : `Cancelled the move of ${name}`,
    details: { topic, partition, cancelled: !isStill(answer) },
  }
}

function dirOutcomeOf({ topic, partition, broker, logDir, errorCode }: DirAnswer): Outcome {
  const name = partitionName(topic, partition)
  // Apache Kafka takes a cancellation for a move into the present dir.
  const isCordoned = errorCode === errorCodes.INVALID_REPLICA_ASSIGNMENT
  const advice = `its log dir is cordoned; first run highwater broker uncordon ${broker} --log-dir ${logDir}`
  return {
    name,
    errorCode,
    errorMessage: isCordoned ? advice : null,
    action: `cancel the move of ${name} on broker ${broker}`,
    done: `Cancelled the move of ${name} on broker ${broker}: it stays in ${logDir}`,
    details: { topic, partition, broker, logDir, cancelled: true },
  }
}
