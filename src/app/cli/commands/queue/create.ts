/**
 * `queue create`: sets up a job queue as the first `openQueue` does, or checks an existing queue.
 */

import type { Command } from 'commander'
import { counted } from '#foundation/base'
import type { ClusterClient } from '#client'
import { declareQueue, setUpQueue } from '#libraries/queue'
import type { Declaration, DeclaredTopic, QueueLayout } from '#libraries/queue'
import {
  countArgument,
  examples,
  printJson,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { printErr } from '../../output.ts'
import { withQueue } from './arguments.ts'

interface CreateOptions extends CommonOptions {
  readonly partitions?: number
  readonly dryRun?: boolean
}

export function register(queue: Command): void {
  const command = queue
    .command('create')
    .description('Set a job queue up as the first openQueue does, or check one that exists')
  withCommon(withQueue(command))
    .option('-p, --partitions <count>', 'of a new queue (default: 1)', countArgument(1))
    .option('--dry-run', 'print the topics and settings to declare, and change nothing')
    .addHelpText(
      'after',
      examples(
        'highwater queue create mails',
        'highwater queue create mails --dry-run --format json',
      ),
    )
    .action((layout: QueueLayout, options: CreateOptions) =>
      runCommand(options, (client) => (options.dryRun ? declare : create)(client, layout, options)),
    )
}

async function create(
  client: ClusterClient,
  layout: QueueLayout,
  { partitions, format }: CreateOptions,
): Promise<void> {
  const { name, delayed, dead } = layout
  // Whether to take these risks is for the program to say, so the command only warns of them.
  const options = { partitions, allowUnflushed: true, allowDroppedJobs: true }
  await setUpQueue(client, layout, options, 0, (_, message) => printErr(`warning: ${message}`))
  if (format === 'json') printJson({ queue: name, topics: [name, delayed, dead] })
  else printText(`Queue '${name}' is ready, with the topics '${name}', '${delayed}' and '${dead}'`)
}

async function declare(
  client: ClusterClient,
  layout: QueueLayout,
  { partitions, format }: CreateOptions,
): Promise<void> {
  const declaration = await declareQueue(client, layout, { partitions })
  if (format === 'json') printJson({ executed: false, queue: layout.name, declare: declaration })
  else printText(declarationText(layout, declaration))
}

function declarationText({ name }: QueueLayout, { topics, group, features }: Declaration): string {
  return [
    ...topics.map(topicText),
    [`group ${group.name}`, ...settingLines(group.configs)].join('\n'),
    ['features', ...settingLines(features)].join('\n'),
    `After you have declared the topics, run 'highwater queue create ${name}', which sets the rest.\nNothing was changed (--dry-run)`,
  ].join('\n\n')
}

const REMARKS = {
  jobs: [],
  'shared state': ['only for shared state'],
  history: ['only for a history'],
  accepted: [],
  exists: ['exists'],
  unchecked: ["not checked against the cluster's policy, which needs CREATE"],
}

function topicText(topic: DeclaredTopic): string {
  const { name, usedFor, partitions, replicationFactor, configs, refused, status } = topic
  const replicas =
    replicationFactor === null ? 'default replicas' : counted(replicationFactor, 'replica')
  const remarks = [...REMARKS[usedFor], ...REMARKS[status]].map((it) => `; ${it}`).join('')
  return [
    `topic ${name}: ${counted(partitions, 'partition')}, ${replicas}${remarks}`,
    ...(usedFor === 'history' ? ['  retention.ms=<the value of keepHistoryMs>'] : []),
    ...settingLines(configs),
    ...settingLines(refused, '# the cluster refuses '),
  ].join('\n')
}

function settingLines(settings: Readonly<Record<string, string | number>>, prefix = ''): string[] {
  return Object.entries(settings).map(([key, value]) => `  ${prefix}${key}=${value}`)
}
