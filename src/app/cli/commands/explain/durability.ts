/** `explain durability`: says which failures a topic's acknowledged records survive, and why. */

import { Option } from 'commander'
import type { Command } from 'commander'
import type { ClusterClient } from '#client'
import { listBrokers } from '#client/admin'
import {
  allDisksLost,
  explainDurability,
  explainQueues,
  findMixedFlushing,
  gatherBackup,
  gatherQueueTopics,
  gatherTopics,
  settingText,
} from '#operations/doctor'
import type {
  Acks,
  AllDisksLost,
  Explanation,
  QueueExplanation,
  QueueStatement,
  Statement,
} from '#operations/doctor'
import { collect } from '../../collect.ts'
import {
  examples,
  httpOption,
  printJson,
  printTable,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions, HttpOptions } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'

interface DurabilityOptions extends CommonOptions, HttpOptions {
  readonly topic: readonly string[]
  readonly acks: Acks
}

/** The loss of all disks is no statement, because scripts test that all of those say `kept`. */
type Explained = Explanation & { readonly allDisksLost: AllDisksLost }

type Row = Pick<Statement, 'title' | 'verdict' | 'sentence' | 'because'>

/** Only one row needs the nodes' HTTP ports, so a port that a firewall hides must not hold up the others for long. */
const FIND_TIMEOUT_MS = 2_000

export function register(explain: Command): void {
  withCommon(
    explain
      .command('durability')
      .description(
        'Say what acknowledged records of a topic survive: kill -9, power cuts, the loss of one disk or of all; and which value, set where, makes it so. On a cluster with share groups, also whether an accepted record can be delivered again',
      ),
  )
    .requiredOption('-t, --topic <name>', 'may be repeated', collect)
    .addOption(
      new Option('--acks <acks>', 'as the producer sets it')
        .choices(['all', '1', '0'])
        .default('all'),
    )
    .addOption(httpOption())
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
  { topic: names, acks, http, format }: DurabilityOptions,
): Promise<void> {
  const topics = await gatherTopics(client, [...new Set(names)])
  const brokers = await listBrokers(client)
  const racks = new Map(brokers.map(({ id, rack }) => [id, rack]))
  const { backup, unarchived } = await gatherBackup(
    client,
    topics.map(({ topic }) => topic),
    http ?? null,
    http === undefined ? Math.min(client.timeoutMs, FIND_TIMEOUT_MS) : client.timeoutMs,
  )
  const stores = await gatherQueueTopics(client)
  const explained = topics.map((facts): Explained => {
    const own = unarchived.filter(({ topic }) => topic === facts.topic)
    const explanation = explainDurability(facts, racks, acks)
    const mixed = findMixedFlushing([facts, ...stores], racks)
    const notes = [...explanation.notes, ...(mixed ? [`${mixed.problem}. ${mixed.advice}.`] : [])]
    return { ...explanation, notes, allDisksLost: allDisksLost(backup, own) }
  })
  const queues = explainQueues(stores, racks)
  if (format === 'json') return printJson({ topics: explained, queues })
  for (const [index, explanation] of explained.entries()) {
    if (index > 0) printText('')
    await print(explanation, backup.state !== 'off')
  }
  if (queues !== null) await printQueues(queues)
}

async function print(explained: Explained, hasBackup: boolean): Promise<void> {
  const { topic, acks, statements, notes } = explained
  const rows = [...statements, rowOf(explained.allDisksLost, hasBackup)]
  printText(`Topic ${topic}, acknowledged with acks=${acks}`)
  await printTable<Row>(
    [
      { title: 'failure', cell: ({ title }) => title },
      { title: 'records', cell: ({ verdict }) => verdict },
      { title: 'because', cell: ({ because }) => because.map(settingText).join('; ') },
    ],
    rows,
  )
  printText('')
  const bySentence = Map.groupBy(rows, ({ sentence, verdict }) => `${verdict}: ${sentence}`)
  for (const [sentence, about] of bySentence) {
    printText(`${about.map(({ title }) => title).join(', ')}\n  ${sentence}`)
  }
  for (const text of notes) printText(text)
}

function rowOf({ verdict, sentence }: AllDisksLost, hasBackup: boolean): Row {
  const value = hasBackup ? 'set' : 'not set'
  const because = verdict === 'unknown' ? [] : [{ key: 'backup.url', value, origin: 'brokers' }]
  return { title: 'loss of all disks', verdict, sentence: oneLine(sentence), because }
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
