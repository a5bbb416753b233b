import type { Command } from 'commander'
import { isoTime, partitionName } from '#foundation/base'
import type { ClusterClient, TopicSelection } from '#client'
import { describeTopics, selectedPartitions } from '#client/admin'
import { findHanging } from '#client/transactions'
import type { HangingTransaction } from '#client/transactions'
import {
  examples,
  failPartly,
  note,
  noteMissing,
  printJson,
  printTable,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import type { Column } from '../../text/table.ts'
import { topicSelection } from '../../topic-selection.ts'

interface HangingOptions extends CommonOptions {
  readonly topic?: readonly TopicSelection[]
}

export function register(txn: Command): void {
  withCommon(
    txn
      .command('hanging')
      .description(
        'Find open transactions that no coordinator will end; exit with 1 if there are any',
      ),
  )
    .option(
      '-t, --topic <topic[:partitions]>',
      'where to look; repeatable; default: all topics',
      topicSelection,
    )
    .addHelpText('after', examples('highwater txn hanging', 'highwater txn hanging -t orders:0,3'))
    .action((options: HangingOptions) => runCommand(options, (client) => search(client, options)))
}

async function search(client: ClusterClient, { topic, format }: HangingOptions): Promise<void> {
  const chosen =
    topic === undefined
      ? (await describeTopics(client, null)).flatMap(({ partitions }) => partitions)
      : await selectedPartitions(client, topic)
  const led = chosen.filter(({ leader }) => leader >= 0)
  const leaderless = chosen.filter(({ leader }) => leader < 0).map(partitionName)
  const unknown: string[] = []
  const hanging = await findHanging(client, led, (error) => {
    unknown.push(error.message)
    noteMissing(error)
  })
  if (hanging.length > 0 || leaderless.length > 0) failPartly()
  if (format === 'json') return printJson({ hanging, leaderless, unknown })
  if (leaderless.length > 0)
    note(`Cannot check partitions without a leader: ${leaderless.join(', ')}`)
  const [first] = hanging
  if (first === undefined)
    return printText(`No transaction hangs in ${led.length - unknown.length} partitions`)
  await printTable(COLUMNS, hanging)
  note(
    `To abort the first: highwater txn abort --topic ${first.topic} --partition ${first.partition} --start-offset ${first.startOffset}`,
  )
}

const COLUMNS: readonly Column<HangingTransaction>[] = [
  { title: 'topic', cell: ({ topic }) => topic },
  { title: 'partition', align: 'right', cell: ({ partition }) => partition },
  { title: 'start offset', align: 'right', cell: ({ startOffset }) => startOffset },
  { title: 'transactional id', cell: ({ transactionalId }) => transactionalId },
  { title: 'producer', align: 'right', cell: ({ producerId }) => producerId },
  { title: 'epoch', align: 'right', cell: ({ producerEpoch }) => producerEpoch },
  {
    title: 'last record',
    cell: ({ lastTimestampMs }) => (lastTimestampMs < 0 ? null : isoTime(lastTimestampMs)),
  },
]
