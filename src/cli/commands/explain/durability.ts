import { Option } from 'commander'
import type { Command } from 'commander'
import { listBrokers } from '../../../client/admin/index.ts'
import type { ClusterClient } from '../../../client/index.ts'
import {
  explainDurability,
  explainQueues,
  gatherQueueTopics,
  gatherTopics,
  settingText,
} from '../../../durability/index.ts'
import type {
  Acks,
  Explanation,
  QueueExplanation,
  QueueStatement,
  Statement,
} from '../../../durability/index.ts'
import { collect } from '../../collect.ts'
import {
  examples,
  printJson,
  printTable,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'

interface DurabilityOptions extends CommonOptions {
  readonly topic: readonly string[]
  readonly acks: Acks
}

export function register(explain: Command): void {
  withCommon(
    explain
      .command('durability')
      .description(
        'Say what acknowledged records of a topic survive: kill -9, power cuts, a lost disk; and which value, set where, makes it so. On a cluster with share groups, also whether an accepted record can be delivered again',
      ),
  )
    .requiredOption('-t, --topic <name>', 'may be repeated', collect)
    .addOption(
      new Option('--acks <acks>', 'as the producer sets it')
        .choices(['all', '1', '0'])
        .default('all'),
    )
    .addHelpText(
      'after',
      examples(
        'highwater explain durability --topic orders',
        'highwater explain durability --topic orders --acks 1',
        "highwater explain durability --topic orders --format json | jq '.topics[0].statements'",
      ),
    )
    .action((options: DurabilityOptions) =>
      runCommand(options, (client) => explainTopics(client, options)),
    )
}

async function explainTopics(
  client: ClusterClient,
  { topic: names, acks, format }: DurabilityOptions,
): Promise<void> {
  const topics = await gatherTopics(client, [...new Set(names)])
  const brokers = await listBrokers(client)
  const racks = new Map(brokers.map(({ id, rack }) => [id, rack]))
  const explained = topics.map((topic) => explainDurability(topic, racks, acks))
  const queues = explainQueues(await gatherQueueTopics(client), racks)
  if (format === 'json') return printJson({ topics: explained, queues })
  for (const [index, explanation] of explained.entries()) {
    if (index > 0) printText('')
    await print(explanation)
  }
  if (queues !== null) await printQueues(queues)
}

async function print({ topic, acks, statements, notes }: Explanation): Promise<void> {
  printText(`Topic ${topic}, acknowledged with acks=${acks}`)
  await printTable<Statement>(
    [
      { title: 'failure', cell: ({ title }) => title },
      { title: 'records', cell: ({ verdict }) => verdict },
      { title: 'because', cell: ({ because }) => because.map(settingText).join('; ') },
    ],
    statements,
  )
  printText('')
  const bySentence = Map.groupBy(statements, ({ sentence, verdict }) => `${verdict}: ${sentence}`)
  for (const [sentence, about] of bySentence) {
    printText(`${about.map(({ title }) => title).join(', ')}\n  ${sentence}`)
  }
  for (const text of notes) printText(text)
}

async function printQueues({ statements, advice }: QueueExplanation): Promise<void> {
  printText('')
  printText('Share groups, after the broker has confirmed that a record is accepted')
  await printTable<QueueStatement>(
    [
      { title: 'failure', cell: ({ title }) => title },
      { title: 'the record', cell: ({ verdict }) => verdict },
      { title: 'decided by', cell: ({ topic }) => topic },
      { title: 'because', cell: ({ because }) => because.map(settingText).join('; ') },
    ],
    statements,
  )
  if (advice.length === 0) return
  printText('')
  printText(['To make accepts survive more of these failures:', ...advice].join('\n  '))
}
