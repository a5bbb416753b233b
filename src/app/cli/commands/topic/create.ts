/** `topic create`: creates topics. */

import type { Command } from 'commander'
import { errorCodes } from '#kafka/protocol'
import type { ClusterClient } from '#client'
import { createTopics } from '#client/admin'
import type { CreatedTopic } from '#client/admin'
import { collect } from '../../collect.ts'
import {
  countArgument,
  examples,
  parsePairs,
  note,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { printOutcomes } from '../../outcomes.ts'
import type { Outcome } from '../../outcomes.ts'
import { valueToSend } from '../../setting-values.ts'

interface CreateOptions extends CommonOptions {
  readonly partitions?: number
  readonly replicas?: number
  readonly config?: readonly string[]
  readonly ifNotExists?: true
  readonly dryRun?: true
}

export function register(topic: Command): void {
  withCommon(
    topic
      .command('create')
      .description('Create topics')
      .argument('<name...>', 'the names of the new topics'),
  )
    .option('-p, --partitions <count>', "default: the broker's", countArgument(1))
    .option(
      '-r, --replicas <count>',
      "copies of each partition; default: the broker's",
      countArgument(1),
    )
    .option('-c, --config <key=value>', 'a topic configuration; may be repeated', collect)
    .option('--if-not-exists', 'an existing topic is no failure')
    .option('--dry-run', 'only check whether it could be done')
    .addHelpText(
      'after',
      examples(
        'highwater topic create orders',
        'highwater topic create orders payments -p 6 -r 3',
        'highwater topic create events -c retention.ms=7d -c retention.bytes=1GiB',
        'highwater topic create users -c cleanup.policy=compact -c min.insync.replicas=2',
      ),
    )
    .action((names: string[], options: CreateOptions) =>
      runCommand(options, (client) => create(client, names, options)),
    )
}

async function create(
  client: ClusterClient,
  names: readonly string[],
  options: CreateOptions,
): Promise<void> {
  const { partitions, replicas: replicationFactor } = options
  const configs = parsePairs(options.config ?? []).map(
    ([key, text]) => [key, valueToSend(key, text, `create topic '${names.join("', '")}'`)] as const,
  )
  const topics = await createTopics(
    await client.controller(),
    [...new Set(names)].map((name) => ({ name, partitions, replicationFactor, configs })),
    { validateOnly: options.dryRun === true },
  )
  printOutcomes(
    options.format,
    'topics',
    topics.map((topic) => outcomeOf(topic, options)),
  )
  // All topics have the same settings, and so the same warning.
  const warning = topics.find(({ errorCode }) => errorCode === errorCodes.NONE)?.errorMessage
  if (warning && options.format !== 'json') note(warning)
}

function outcomeOf(topic: CreatedTopic, { ifNotExists, dryRun, config }: CreateOptions): Outcome {
  const { name, errorCode, errorMessage } = topic
  const action = `create topic '${name}'`
  if (errorCode === errorCodes.TOPIC_ALREADY_EXISTS && ifNotExists === true) {
    const done = `Topic '${name}' exists${config ? '; its settings stay as they are' : ''}`
    return { name, errorCode: 0, errorMessage, action, done, details: { created: false } }
  }
  return {
    name,
    errorCode,
    errorMessage,
    action,
    done: dryRun === true ? `Topic '${name}' could be created` : `Created topic '${name}'`,
    details: {
      created: dryRun !== true,
      topicId: topic.topicId,
      partitions: topic.numPartitions,
      replicas: topic.replicationFactor,
      ...(errorMessage && { warning: errorMessage }),
    },
  }
}
