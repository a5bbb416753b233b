/**
 * Creates a log's two topics, and proves that no setting can lose a record. Kafka's defaults would:
 * retention deletes records that no snapshot covers. A log that exists can be opened without
 * permission to create topics.
 */
import { errorCodes } from '#kafka/protocol'
import { LogError } from '#storage/log'
import { askAhead, checkError, KafkaError, retry, waitForCluster } from '#client'
import type { ClusterClient, TopicMetadata } from '#client'
import {
  checkEnoughBrokers,
  createTopicWithOthers,
  describeTopicConfigs,
  fitToPolicy,
  inheritsRetention,
  isRefusedSetting,
  LOG_SETTINGS,
  turnOnFlushing,
  withReplicas,
} from '#client/admin'
import type { ConfigValue, TopicPlan } from '#client/admin'
import { DEFAULTS } from '#libraries/state-machine'
import { shouldRetry } from '../errors.ts'
import type { Topic } from '../partition/partition.ts'

/** The partitions of the topic `NAME.meta`. */
export const META = { header: 0, writers: 1, manifests: 2, chunks: 3 } as const
const META_COUNT = Object.keys(META).length

const MIB = 1024 * 1024
const INT64_MAX = '9223372036854775807'

const FLUSH = { key: 'flush.before.ack', value: 'true' }
/** Apache Kafka does not know that key. It can flush after each append instead. */
const FLUSH_ON_APACHE = { key: 'flush.messages', value: '1' }

interface CheckedTopic extends Topic {
  /** False only on Apache Kafka, where a policy or an administrator has left the setting out. */
  readonly flushes: boolean
  readonly inheritsRetention: boolean
}

export interface Topics {
  readonly records: CheckedTopic
  readonly meta: CheckedTopic
}

export interface TopicOptions {
  readonly timeoutMs: number
  /** How long to retry while no broker answers. */
  readonly connectMs: number
  readonly batchBytesMax: number
  readonly mustExist: boolean
  /** If false, a missing log is NOT_FOUND. */
  readonly mayCreate: boolean
  /** Tries to set `flush.messages=1` where it is missing, as after a change to Apache Kafka. */
  readonly mustFlush: boolean
  /** True if the log was ever opened, so that a missing topic of records has been deleted. */
  readonly wasOpened: (meta: Topic) => Promise<boolean>
}

/** Rejects with LogError UNSUITABLE or NOT_FOUND, and with the client's errors. */
export async function setUpTopics(
  client: ClusterClient,
  name: string,
  options: TopicOptions,
): Promise<Topics> {
  const ask = () => describeTopics(client, name)
  let first: Description | null = await waitForCluster(client, options.connectMs, ask)
  const { errorCode } = first.topics.find((it) => it.name === name) ?? {}
  if (!options.mayCreate && errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION) {
    const message = `Cannot read the log '${name}': the cluster has none of that name. Check the name, or first start the program that writes it`
    throw new LogError('NOT_FOUND', message)
  }
  const attempt = async (): Promise<Topics> => {
    const description = first ?? (await ask())
    first = null
    const topics = await setUpOnce(client, name, description, options)
    const flushing = async (topic: CheckedTopic): Promise<CheckedTopic> => {
      if (topic.flushes || !options.mustFlush) return topic
      const configs = (await description.configs.get(topic.name)) ?? []
      return { ...topic, flushes: (await turnOnFlushing(client, topic.name, configs)) === null }
    }
    return { records: await flushing(topics.records), meta: await flushing(topics.meta) }
  }
  return retry(client, attempt, { forMs: options.timeoutMs, shouldRetry })
}

type Description = Awaited<ReturnType<typeof describeTopics>>

/** In one round trip. Each topic's configs have their own request, and so their own error. */
async function describeTopics(client: ClusterClient, name: string) {
  const names = [name, `${name}.meta`]
  const metadata = client.metadata(names, false, { withPermissions: true })
  const configsOf = async (topic: string) =>
    (await describeTopicConfigs(client, [topic], null)).get(topic)
  const configs = new Map(names.map((topic) => [topic, askAhead(configsOf(topic))]))
  return { ...(await metadata), configs }
}

/** `NAME.meta` is created first, so it marks the other topic as a log's. */
async function setUpOnce(
  client: ClusterClient,
  name: string,
  { topics, brokers, configs }: Description,
  { batchBytesMax, mustExist, wasOpened }: TopicOptions,
): Promise<Topics> {
  const metaName = `${name}.meta`
  const [records, meta] = [name, metaName].map((wanted) => {
    const topic = topics.find((it) => it.name === wanted)
    if (topic?.errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION) return undefined
    checkError(topic?.errorCode ?? -1, `describe topic '${wanted}'`)
    return topic
  })
  const addresses = new Map(brokers.map(({ nodeId, host, port }) => [nodeId, { host, port }]))
  const checked = async (metadata: TopicMetadata, partitionCount: number) => ({
    ...(await checkTopic(name, metadata, configs, partitionCount)),
    brokers: addresses,
  })
  if (meta === undefined && records !== undefined) {
    throw unsuitable(
      name,
      `topic '${name}' belongs to no log, because '${metaName}' is missing. Choose another name, or restore that topic too`,
    )
  }
  if (mustExist && records === undefined) throw unsuitable(name, 'its topic is missing')
  if (meta === undefined) {
    await create(client, await planTopic(client, metaName, META_COUNT, MIB))
  } else if (records !== undefined) {
    const found = { records: await checked(records, 1), meta: await checked(meta, META_COUNT) }
    // Any tool can add partitions, and they stay unused. But only a header proves that such topics are a log's.
    const hasMore = records.partitions.length > 1 || meta.partitions.length > META_COUNT
    if (!hasMore || (await wasOpened(found.meta))) return found
    throw unsuitable(
      name,
      `a new log needs 1 partition in '${name}', and ${META_COUNT} in '${metaName}'`,
    )
  } else if (!(await wasOpened(await checked(meta, META_COUNT)))) {
    if (meta.partitions.length > META_COUNT)
      throw unsuitable(name, `a new log needs ${META_COUNT} partitions in '${metaName}'`)
    await create(client, await planTopic(client, name, 1, batchBytesMax))
  } else if (!(await existsAtController(client, name))) {
    throw unsuitable(
      name,
      `its topic has been deleted. Remove the rest with 'highwater log delete ${name}'. Then restore the log from a backup, or begin anew`,
    )
  }
  // A broker hears of a new topic a little after the controller.
  throw new KafkaError(errorCodes.UNKNOWN_TOPIC_OR_PARTITION, 'find its topics')
}

/** Another program may have created it a moment ago. */
async function existsAtController(client: ClusterClient, name: string): Promise<boolean> {
  const result = await createTopicWithOthers(client, { name }, { validateOnly: true })
  return result?.errorCode === errorCodes.TOPIC_ALREADY_EXISTS
}

function planTopic(
  client: ClusterClient,
  name: string,
  partitions: number,
  batchBytesMax: number,
): Promise<TopicPlan> {
  const needs = LOG_SETTINGS.filter(([key]) => key !== FLUSH.key)
  const configs = {
    ...Object.fromEntries(needs.map(([key, wanted]) => [key, wanted])),
    'max.message.bytes': String(batchBytesMax),
    // A broker frees the disk by whole segments.
    'segment.bytes': String(Math.max(64 * MIB, batchBytesMax)),
    // Records keep the timestamps and the compression that their writer gave them.
    'compression.type': 'producer',
    'message.timestamp.type': 'CreateTime',
    'message.timestamp.before.max.ms': INT64_MAX,
    'message.timestamp.after.max.ms': INT64_MAX,
  }
  const dangers = {
    ...Object.fromEntries(needs.map(([key, , danger]) => [key, danger])),
    'message.timestamp.type': "records lose their writer's timestamps",
    // The writer keeps to the limit that the topic of records has.
    ...(partitions === META_COUNT && { 'max.message.bytes': 'snapshots cannot be stored' }),
  }
  return withReplicas(client, { name, partitions, configs, dangers })
}

function withFlush(plan: TopicPlan, { key, value }: typeof FLUSH): TopicPlan {
  return { ...plan, configs: { ...plan.configs, [key]: value } }
}

/** The topics that a new log would get, in creation order. Throws the client's errors. */
export async function planLogTopics(client: ClusterClient, name: string): Promise<TopicPlan[]> {
  const flush = (await client.any()).isHighwater ? FLUSH : FLUSH_ON_APACHE
  return [
    withFlush(await planTopic(client, `${name}.meta`, META_COUNT, MIB), flush),
    withFlush(await planTopic(client, name, 1, DEFAULTS.batchBytesMax), flush),
  ]
}

async function create(client: ClusterClient, withoutFlush: TopicPlan): Promise<void> {
  let plan = withFlush(withoutFlush, FLUSH)
  let result = await createTopicWithOthers(client, plan)
  // In a mixed cluster, a broker of Highwater may have a controller that does not know the key.
  const isInvalid = result?.errorCode === errorCodes.INVALID_CONFIG
  if (isInvalid || (isRefusedSetting(result) && !(await client.any()).isHighwater)) {
    plan = withFlush(withoutFlush, FLUSH_ON_APACHE)
    result = await createTopicWithOthers(client, plan)
  }
  if (isRefusedSetting(result))
    result = await createTopicWithOthers(client, await fitToPolicy(client, plan))
  // A broker that shuts down is still listed, but takes no replicas.
  checkEnoughBrokers(result)
  if (result?.errorCode === errorCodes.TOPIC_ALREADY_EXISTS) return
  checkError(result?.errorCode ?? -1, `create topic '${plan.name}'`, result?.errorMessage)
}

async function checkTopic(
  logName: string,
  metadata: TopicMetadata,
  configsByTopic: Description['configs'],
  partitionCount: number,
): Promise<Omit<CheckedTopic, 'brokers'>> {
  const name = metadata.name ?? ''
  const { length } = metadata.partitions
  if (length < partitionCount) {
    throw unsuitable(
      logName,
      `topic '${name}' has ${length} partitions, and must have ${partitionCount}`,
    )
  }
  const configs = (await configsByTopic.get(name)) ?? []
  const valueOf = (key: string) => configs.find((it) => it.name === key)?.value
  for (const [key, wanted, danger] of LOG_SETTINGS) {
    const found = valueOf(key) ?? wanted
    if (found.toLowerCase() === wanted) continue
    const advice = `Run 'highwater config set topic ${name} ${key}=${wanted}', as a user with ALTER_CONFIGS on that topic`
    throw unsuitable(logName, `topic '${name}' has ${key}=${found}, so ${danger}. ${advice}`)
  }
  const minInsyncReplicas = assuredMinIsr(configs)
  const batchBytesMax = Number(valueOf('max.message.bytes'))
  const flushes =
    valueOf(FLUSH.key) !== undefined || valueOf(FLUSH_ON_APACHE.key) === FLUSH_ON_APACHE.value
  return {
    name,
    metadata,
    minInsyncReplicas,
    batchBytesMax,
    flushes,
    inheritsRetention: inheritsRetention(configs),
  }
}

/** What any leader of the topic demands. Highwater's default may be 2, but Apache Kafka's is 1. */
export function assuredMinIsr(configs: readonly ConfigValue[] = []): number {
  return Number(
    configs.find((it) => it.name === 'min.insync.replicas' && !it.isDefault)?.value ?? 1,
  )
}

/** Null if both topics flush before they acknowledge. */
export function flushWarning({ records, meta }: Topics): string | null {
  const names = [records, meta].filter((it) => !it.flushes).map(({ name }) => `'${name}'`)
  if (names.length === 0) return null
  return `The log '${records.name}' confirms records before they are flushed, so a power cut of all brokers can lose the last ones. Set ${FLUSH_ON_APACHE.key}=${FLUSH_ON_APACHE.value} on ${names.join(' and ')}, if the cluster's policy allows that`
}

export function unsuitable(name: string, why: string): LogError {
  return new LogError('UNSUITABLE', `Cannot open the log '${name}': ${why}`)
}
