/**
 * Emulates `kafka-topics` and `kafka-get-offsets`. The output is that of TopicCommand and
 * GetOffsetShell.
 */
import { partitionName } from '#foundation/base'
import { errorCodes, errorMessage } from '#kafka/protocol'
import type { ClusterClient } from '#client'
import {
  addPartitions,
  createTopics,
  deleteTopics,
  describeTopicConfigs,
  describeTopics,
} from '#client/admin'
import type { ConfigValue, PartitionState, TopicState } from '#client/admin'
import { END, listOffsets, partitionsOf, START } from '#client/offsets'
import { note } from '../command-kit.ts'
import { oneLine } from '../output.ts'
import { missing, pairOf, unsupported } from './arguments.ts'
import type { Arguments } from './arguments.ts'
import { topicFilter, topicNames } from './form.ts'
import type { Task } from './form.ts'

/** `kafka-topics` prints its failures on stdout, where scripts look for "already exists". */
export class TopicCommandError extends Error {
  override readonly name = 'TopicCommandError'

  constructor(reason: string) {
    super(`Error while executing topic command : ${reason}`)
  }
}

export function listTopics(args: Arguments): Task {
  const filter = topicFilter(args.value('--topic'))
  const excludesInternal = args.has('--exclude-internal')
  return (client) => topicNames(client, filter, excludesInternal)
}

export function createTopic(args: Arguments): Task {
  const topic = {
    name: args.required('--topic'),
    partitions: args.integer('--partitions'),
    replicationFactor: args.integer('--replication-factor'),
    configs: args.values('--config').map((text) => pairOf('--config', text)),
  }
  const mayExist = args.has('--if-not-exists')
  return async (client) => {
    const answers = await createTopics(await client.controller(), [topic])
    if (mayExist && answers[0]?.errorCode === errorCodes.TOPIC_ALREADY_EXISTS) return []
    check(answers)
    if (answers[0]?.errorMessage) note(answers[0].errorMessage)
    return [`Created topic ${topic.name}.`]
  }
}

export function alterTopics(args: Arguments): Task {
  const find = chosenTopics(args, args.required('--topic'))
  const count = args.integer('--partitions') ?? missing('--partitions')
  return async (client) => {
    const topics = (await find(client)).map((name) => ({ name, count }))
    if (topics.length > 0) check(await addPartitions(await client.controller(), topics))
    return []
  }
}

export function removeTopics(args: Arguments): Task {
  const find = chosenTopics(args, args.required('--topic'))
  return async (client) => {
    const topics = (await find(client)).map((name) => ({ name }))
    if (topics.length > 0) check(await deleteTopics(await client.controller(), topics))
    return []
  }
}

const PARTITION_FILTERS: Readonly<Record<string, (partition: PartitionState) => boolean>> = {
  '--under-replicated-partitions': ({ isr, replicas }) => isr.length < replicas.length,
  '--unavailable-partitions': ({ leader }) => leader < 0,
}

export function showTopics(args: Arguments): Task {
  const find = chosenTopics(args, args.value('--topic'))
  const filters = Object.entries(PARTITION_FILTERS).filter(([name]) => args.has(name))
  return async (client) => {
    const names = await find(client)
    if (names.length === 0) return []
    const topics = await describeTopics(client, names)
    if (filters.length > 0) {
      return topics
        .flatMap(({ partitions }) => partitions)
        .filter((partition) => filters.some(([, matches]) => matches(partition)))
        .map(partitionLine)
    }
    const configs = await describeTopicConfigs(client, names, null)
    return topics.flatMap((topic) => [
      topicLine(topic, configs.get(topic.name) ?? []),
      ...topic.partitions.map(partitionLine),
    ])
  }
}

function topicLine({ name, topicId, partitions }: TopicState, all: readonly ConfigValue[]): string {
  const configs = all.filter((it) => !it.isDefault).map((it) => `${it.name}=${it.value}`)
  return [
    `Topic: ${name}`,
    `TopicId: ${topicId}`,
    `PartitionCount: ${partitions.length}`,
    `ReplicationFactor: ${partitions[0]?.replicas.length ?? 0}`,
    `Configs: ${oneLine(configs.join(','))}`,
  ].join('\t')
}

function partitionLine(state: PartitionState): string {
  return [
    `\tTopic: ${state.topic}`,
    `Partition: ${state.partition}`,
    `Leader: ${state.leader < 0 ? 'none' : state.leader}`,
    `Replicas: ${state.replicas.join(',')}`,
    `Isr: ${state.isr.join(',')}`,
    `Elr: ${state.elr?.join(',') ?? 'N/A'}`,
    `LastKnownElr: ${state.lastKnownElr?.join(',') ?? 'N/A'}`,
  ].join('\t')
}

const TIMES = new Map([
  ['-1', END],
  ['latest', END],
  ['-2', START],
  ['earliest', START],
])

export function getOffsets(args: Arguments): Task {
  const find = chosenTopics(args, args.value('--topic'))
  const time =
    TIMES.get(args.value('--time') ?? 'latest') ?? unsupported('--time other than -1 and -2')
  return async (client) => {
    const partitions = await partitionsOf(client, await find(client), null)
    const offsets = await listOffsets(client, partitions, time)
    return partitions.map((it) => `${it.topic}:${it.partition}:${offsets.get(partitionName(it))}`)
  }
}

/** A pattern must match a topic, unless `--if-exists` is given. */
function chosenTopics(
  args: Arguments,
  pattern: string | undefined,
): (client: ClusterClient) => Promise<string[]> {
  const filter = topicFilter(pattern)
  const excludesInternal = args.has('--exclude-internal')
  const mayBeNone = args.has('--if-exists') || pattern === undefined
  return async (client) => {
    const names = await topicNames(client, filter, excludesInternal)
    if (names.length > 0 || mayBeNone) return names
    throw new TopicCommandError(`Topic '${pattern}' does not exist as expected`)
  }
}

function check(answers: ReadonlyArray<{ errorCode: number; errorMessage: string | null }>): void {
  const failed = answers.find(({ errorCode }) => errorCode !== errorCodes.NONE)
  if (failed) throw new TopicCommandError(failed.errorMessage || errorMessage(failed.errorCode))
}
