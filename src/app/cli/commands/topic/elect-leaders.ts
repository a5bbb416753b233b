/** `topic elect-leaders`: triggers preferred or unclean leader elections. */

import type { Command } from 'commander'
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import type { ClusterClient, TopicMetadata, TopicSelection } from '#client'
import { electLeaders, selectedPartitions, uncleanElectionLosses } from '#client/admin'
import type { ElectionResult } from '#client/admin'
import { examples, printText, runCommand, withCommon } from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { confirmed, willAsk, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions, Destruction } from '../../confirm.ts'
import { UsageError } from '../../failure.ts'
import { printOutcomes } from '../../outcomes.ts'
import type { Outcome } from '../../outcomes.ts'
import { noteRefusal, previewPermissions } from '../../preview.ts'
import { topicSelection } from '../../topic-selection.ts'

interface ElectOptions extends CommonOptions, ConfirmOptions {
  readonly all?: true
  readonly unclean?: true
  readonly acceptDataLoss?: true
}

const HELP = `
The preferred leader of a partition is the first of its replicas. --unclean is for partitions without a leader, none of
whose replicas in sync will come back: another replica becomes leader, and what only the others had is lost for good.
`

export function register(topic: Command): void {
  const command = withCommon(
    topic
      .command('elect-leaders')
      .description('Give partitions back to their preferred leaders')
      .argument('[topic...]', 'topics, or some partitions: orders:0,3,5-7', topicSelection),
  )
  withConfirmation(command)
    .option('--all', 'every partition')
    .option('--unclean', 'elect any replica that is alive where there is no leader')
    .option('--accept-data-loss', 'what --unclean asks for')
    .addHelpText('after', HELP)
    .addHelpText(
      'after',
      examples(
        'highwater topic elect-leaders --all                                 after a rolling restart',
        'highwater topic elect-leaders orders:0,1',
        'highwater topic elect-leaders --all --unclean --dry-run',
        'highwater topic elect-leaders orders:3 --unclean --accept-data-loss',
      ),
    )
    .action((selections: readonly TopicSelection[], options: ElectOptions) =>
      runCommand(options, (client) => elect(client, selections, options)),
    )
}

async function elect(
  client: ClusterClient,
  selections: readonly TopicSelection[],
  options: ElectOptions,
): Promise<void> {
  check(selections, options)
  let chosen: readonly TopicPartition[] | null = options.all
    ? null
    : await selectedPartitions(client, selections)
  // A partition that loses its leader while the user reads the question is not covered by the answer.
  if (options.unclean && willAsk(options)) chosen ??= await leaderlessPartitions(client)
  if (options.dryRun) await previewPermissions(client, 'elect leaders', { cluster: ['ALTER'] })
  const mayLose = options.unclean || options.dryRun
  if (mayLose && !(await confirmed(options, () => lossOf(client, chosen, options)))) return
  const type = options.unclean ? 'unclean' : 'preferred'
  const outcomes = (await electLeaders(await client.controller(), type, chosen)).map(outcomeOf)
  printOutcomes(options.format, 'partitions', outcomes)
  if (options.format === 'text' && outcomes.length === 0) printText('No election was needed')
}

async function leaderlessPartitions(client: ClusterClient): Promise<TopicPartition[]> {
  return (await client.metadata(null)).topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ leaderId }) => leaderId < 0)
      .map(({ partitionIndex }) => ({ topic: name ?? '', partition: partitionIndex })),
  )
}

/** An election of preferred leaders loses nothing, so only its dry run comes here. */
async function lossOf(
  client: ClusterClient,
  chosen: readonly TopicPartition[] | null,
  { unclean, dryRun }: ElectOptions,
): Promise<Destruction> {
  const names = chosen && new Set(chosen.map((it) => partitionName(it)))
  const metadata = await client.metadata(chosen && [...new Set(chosen.map(({ topic }) => topic))])
  const topics = metadata.topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.filter(
      ({ partitionIndex }) => names?.has(partitionName(topic.name ?? '', partitionIndex)) ?? true,
    ),
  }))
  if (dryRun) for (const topic of topics) noteImpossible(topic, unclean === true)
  const lines = unclean
    ? uncleanElectionLosses(topics, metadata.brokers)
    : topics.flatMap(handovers)
  return { question: 'Elect these leaders?', lines }
}

/** Notes the partitions that need an election, and have nobody to elect. */
function noteImpossible({ name, partitions }: TopicMetadata, isUnclean: boolean): void {
  for (const { partitionIndex, leaderId, replicaNodes, isrNodes, offlineReplicas } of partitions) {
    const action = `elect a leader of ${partitionName(name ?? '', partitionIndex)}`
    const [first = -1] = replicaNodes
    if (isUnclean) {
      if (leaderId < 0 && replicaNodes.every((id) => offlineReplicas.includes(id)))
        noteRefusal(errorCodes.ELIGIBLE_LEADERS_NOT_AVAILABLE, action)
    } else if (first !== leaderId && (!isrNodes.includes(first) || offlineReplicas.includes(first)))
      noteRefusal(errorCodes.PREFERRED_LEADER_NOT_AVAILABLE, action)
  }
}

function handovers({ name, partitions }: TopicMetadata): string[] {
  return partitions.flatMap(({ partitionIndex, leaderId, replicaNodes: [first = -1], isrNodes }) =>
    first !== leaderId && isrNodes.includes(first)
      ? `Would let broker ${first} lead ${partitionName(name ?? '', partitionIndex)} again, which loses nothing`
      : [],
  )
}

function check(
  selections: readonly TopicSelection[],
  { all, unclean, acceptDataLoss, dryRun }: ElectOptions,
): void {
  if (unclean && !acceptDataLoss && !dryRun) {
    throw new UsageError(
      'Cannot elect unclean leaders: records that were acknowledged may be lost; add --accept-data-loss to accept that',
    )
  }
  if (all ? selections.length > 0 : selections.length === 0)
    throw new UsageError('Cannot elect leaders: name topics, or use --all')
}

function outcomeOf({ topic, partition, errorCode, errorMessage }: ElectionResult): Outcome {
  const name = partitionName(topic, partition)
  const isNotNeeded = errorCode === errorCodes.ELECTION_NOT_NEEDED
  return {
    name,
    errorCode: isNotNeeded ? errorCodes.NONE : errorCode,
    errorMessage,
    action: `elect a leader of ${name}`,
    done: isNotNeeded ? `${name} needs no election` : `Elected a leader of ${name}`,
    details: { topic, partition, elected: !isNotNeeded },
  }
}
