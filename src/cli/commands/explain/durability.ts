import { Option } from 'commander'
import type { Command } from 'commander'
import { listBrokers } from '../../../client/admin/index.ts'
import type { ClusterClient } from '../../../client/index.ts'
import { explainDurability, gatherTopics, settingText } from '../../../durability/index.ts'
import type { Acks, Explanation, Statement } from '../../../durability/index.ts'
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
        'Say what acknowledged records of a topic survive: kill -9, power cuts, a lost disk; and which value, set where, makes it so',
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
  if (format === 'json') return printJson({ topics: explained })
  for (const [index, explanation] of explained.entries()) {
    if (index > 0) printText('')
    await print(explanation)
  }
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
