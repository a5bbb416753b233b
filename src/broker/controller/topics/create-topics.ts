/**
 * CreateTopics (ReplicationControlManager in Apache Kafka). Each topic succeeds or fails on its
 * own.
 */
import type { Uuid } from '#foundation/base'
import {
  checkTopicConfigs,
  configResourceTypes,
  COORDINATOR_TOPICS,
  coordinatorTopics,
  defaultMinIsr,
  describeTopicConfigs,
  expectedBrokerCount,
  fewerReplicasWarning,
  conflictingTopicConfigs,
  joinWarnings,
  metadataRecord,
  conflictingConfigsWarning,
  ineffectiveConfigsWarning,
  RESTORE_KEY,
  restoreMarkOf,
  SCHEMAS_TOPIC,
  whyIneffectiveOnTopic,
} from '#kafka/metadata'
import type { TopicLayout, BrokerSettings, MetadataImage, MetadataRecord } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { CreateTopicsRequest, CreateTopicsResponse } from '#kafka/protocol'
import { errorFields, overQuota, splitRepeated } from '../decision.ts'
import type {
  ApiError,
  ControllerContext,
  Decision,
  RequestInfo,
  RequestOf,
  ResponseOf,
} from '../decision.ts'
import {
  checkAssignments,
  newPartition,
  PartitionAllowance,
  placeAssignments,
  settingsForNewTopics,
} from './partition-records.ts'
import type { Assignments } from './partition-records.ts'
import { CaselessNames, collidingTopics, METADATA_TOPIC, topicNameProblem } from './topic-names.ts'

type Request = RequestOf<typeof CreateTopicsRequest>
type Response = ResponseOf<typeof CreateTopicsResponse>
type Creatable = Request['topics'][number]
type TopicResponse = Response['topics'][number]
type Configs = ReadonlyMap<string, string>
type ConfigRows = NonNullable<TopicResponse['configs']>

/** In a request, this value selects the broker's default. */
const DEFAULT = -1

/** A topic that may be created. */
interface Plan {
  readonly name: string
  readonly configs: Configs
  readonly assignments: readonly (readonly number[])[]
}

export function createTopics(
  image: MetadataImage,
  request: Request,
  given: ControllerContext,
  { admit }: Pick<RequestInfo, 'admit'> = {},
): Decision<Response> {
  const broker = settingsForNewTopics(image.cluster, given.broker, given.voterIds.length)
  const context = { ...given, broker }
  const { unique, repeated } = splitRepeated(request.topics, ({ name }) => name)
  const twice = { code: errorCodes.INVALID_REQUEST, message: 'The topic is named more than once' }
  const answers: TopicResponse[] = repeated.map(({ name }) => refuse(name, twice))
  const records: MetadataRecord[] = []
  const allowance = new PartitionAllowance(image.topics, context.broker)
  const caseless = context.ignoresCase ? new CaselessNames(image.topics) : null
  const colliding = collidingTopics(
    image.topics,
    unique.map(({ name }) => name),
  )
  const describe = configDescriber(context.broker)
  for (const topic of unique) {
    const plan =
      nameErrorOf(image, topic.name, caseless, colliding) ??
      planTopic(image, topic, allowance, context)
    if ('code' in plan) {
      answers.push(refuse(topic.name, plan))
      continue
    }
    if (!request.validateOnly && admit?.(plan.assignments.length) === false) {
      answers.push(refuse(topic.name, overQuota))
      continue
    }
    allowance.take(topic.name, plan.assignments.length)
    caseless?.add(topic.name)
    const topicId = context.newUuid()
    records.push(...topicRecords(image, topicId, plan))
    const warning = takesDefaultReplicas(topic) ? fewerReplicasWarning(context.broker) : null
    answers.push(success(topicId, plan, describe(plan), context.broker, warning))
  }
  return { records: request.validateOnly ? [] : records, response: { topics: answers } }
}

/** True if the request leaves the topic's number of replicas to the cluster. */
export function takesDefaultReplicas({ replicationFactor, assignments }: Creatable): boolean {
  return replicationFactor === DEFAULT && assignments.length === 0
}

function refuse(name: string, error: ApiError): TopicResponse {
  return { name, ...errorFields(error), configs: [] }
}

function planTopic(
  image: MetadataImage,
  topic: Creatable,
  allowance: PartitionAllowance,
  context: ControllerContext,
): Plan | ApiError {
  const { name } = topic
  const configs = configsOf(topic, context.broker)
  if ('code' in configs) return configs
  const chosen = assignmentsOf(image, topic, allowance, context)
  return chosen.ok ? { name, configs, assignments: chosen.assignments } : chosen.error
}

function nameErrorOf(
  { topics }: MetadataImage,
  name: string,
  caseless: CaselessNames | null,
  colliding: ReadonlyMap<string, string>,
): ApiError | null {
  if (name === METADATA_TOPIC) {
    const message = `The topic ${METADATA_TOPIC} is the cluster's own and cannot be created`
    return { code: errorCodes.INVALID_REQUEST, message }
  }
  const problem = topicNameProblem(name)
  if (problem !== null) return { code: errorCodes.INVALID_TOPIC_EXCEPTION, message: problem }
  if (topics.byName(name) !== undefined) {
    return { code: errorCodes.TOPIC_ALREADY_EXISTS, message: `Topic '${name}' already exists.` }
  }
  const twin = caseless?.twinOf(name) ?? null
  if (twin !== null) {
    const message = `Topic '${name}' collides with topic '${twin}': the cluster's file system does not tell upper and lower case apart, so they would share their files`
    return { code: errorCodes.INVALID_TOPIC_EXCEPTION, message }
  }
  const other = colliding.get(name)
  if (other === undefined) return null
  const message = `Topic '${name}' collides with existing topic '${other}': names of metrics do not tell '.' and '_' apart`
  return { code: errorCodes.INVALID_TOPIC_EXCEPTION, message }
}

function configsOf(topic: Creatable, broker: BrokerSettings): Configs | ApiError {
  const code = errorCodes.INVALID_CONFIG
  const configs = new Map<string, string>()
  for (const { name, value } of topic.configs) {
    if (value === null) return { code, message: `Cannot set ${name}: found null, wanted a value` }
    configs.set(name, value)
  }
  if (configs.has(RESTORE_KEY) && COORDINATOR_TOPICS.includes(topic.name)) {
    return { code, message: `Cannot set ${RESTORE_KEY}: only a whole cluster restores this topic` }
  }
  const problems = checkTopicConfigs(configs, broker)
  if (problems.length === 0) return configs
  return { code, message: problems.map(({ message }) => message).join('; ') }
}

function assignmentsOf(
  image: MetadataImage,
  topic: Creatable,
  allowance: PartitionAllowance,
  { broker, random, voterIds }: ControllerContext,
): Assignments {
  if (topic.assignments.length > 0) return manualAssignments(image, topic, allowance)
  if (topic.replicationFactor < DEFAULT || topic.replicationFactor === 0) {
    const message = `The replication factor must be at least 1, or -1 for the default: found ${topic.replicationFactor}`
    return { ok: false, error: { code: errorCodes.INVALID_REPLICATION_FACTOR, message } }
  }
  if (topic.numPartitions < DEFAULT || topic.numPartitions === 0) {
    const message = `The number of partitions must be at least 1, or -1 for the default: found ${topic.numPartitions}`
    return { ok: false, error: { code: errorCodes.INVALID_PARTITIONS, message } }
  }
  const partitionCount =
    topic.numPartitions === DEFAULT ? broker.get('num.partitions') : topic.numPartitions
  const replicationFactor =
    topic.replicationFactor === DEFAULT
      ? broker.get('default.replication.factor')
      : topic.replicationFactor
  const error = allowance.refusalOf(topic.name, partitionCount)
  if (error !== null) return { ok: false, error }
  const followsBrokers = takesDefaultReplicas(topic) && !broker.isSet('default.replication.factor')
  const { cluster } = image
  const expected = expectedBrokerCount(broker, voterIds.length)
  if (followsBrokers && cluster.brokers.size < Math.min(expected, replicationFactor)) {
    const message = `Cannot give the topic its ${replicationFactor} replicas: the cluster has ${voterIds.length} voters, but only ${cluster.brokers.size} broker(s) so far. Start the missing brokers. If there are no more, set offsets.topic.replication.factor=${Math.max(1, cluster.brokers.size)} on all nodes`
    return { ok: false, error: { code: errorCodes.INVALID_REPLICATION_FACTOR, message } }
  }
  return placeAssignments(cluster, partitionCount, replicationFactor, random, followsBrokers)
}

function manualAssignments(
  image: MetadataImage,
  { name, assignments, numPartitions, replicationFactor }: Creatable,
  allowance: PartitionAllowance,
): Assignments {
  if (numPartitions !== DEFAULT || replicationFactor !== DEFAULT) {
    const message =
      'With a manual assignment, both number of partitions and replication factor must be -1'
    return { ok: false, error: { code: errorCodes.INVALID_REQUEST, message } }
  }
  const error = allowance.refusalOf(name, assignments.length)
  if (error !== null) return { ok: false, error }
  const byIndex = new Map(assignments.map((item) => [item.partitionIndex, item.brokerIds]))
  const lists = Array.from(assignments, (_, index) => byIndex.get(index))
  if (lists.includes(undefined)) {
    const message = `The manual assignment must name each of the partitions 0 to ${assignments.length - 1} once`
    return { ok: false, error: { code: errorCodes.INVALID_REPLICA_ASSIGNMENT, message } }
  }
  return checkAssignments(image.cluster, lists as number[][], 0)
}

/** The topic, then its configuration, then its partitions. */
function* topicRecords(
  { cluster }: MetadataImage,
  topicId: Uuid,
  { name: topicName, configs, assignments }: Plan,
): Generator<MetadataRecord> {
  yield metadataRecord('topic', { name: topicName, topicId })
  const { TOPIC: resourceType } = configResourceTypes
  for (const [name, value] of configs) {
    yield metadataRecord('config', { resourceType, resourceName: topicName, name, value })
  }
  const leaderEpoch = restoreMarkOf(configs)?.leaderEpoch
  for (const [partitionId, replicas] of assignments.entries()) {
    yield newPartition(cluster, topicId, partitionId, replicas, leaderEpoch)
  }
}

/** Describes equal configurations once: a request may have thousands, each with dozens of rows. */
function configDescriber(broker: BrokerSettings): (plan: Plan) => ConfigRows {
  const known = new Map<string, ConfigRows>()
  return ({ configs, assignments }) => {
    const minIsr = defaultMinIsr(assignments[0]?.length ?? 0)
    const key = JSON.stringify([minIsr, ...configs])
    return known.getOrInsertComputed(key, () => configRows(configs, broker, minIsr))
  }
}

function configRows(configs: Configs, broker: BrokerSettings, minIsr: number): ConfigRows {
  const rows = describeTopicConfigs(configs, broker, null, minIsr).map((row) => ({
    name: row.name,
    value: row.value,
    readOnly: row.readOnly,
    configSource: row.source,
    isSensitive: row.sensitive,
  }))
  return rows.sort((a, b) => (a.name < b.name ? -1 : 1))
}

function success(
  topicId: Uuid,
  { name, configs, assignments }: Plan,
  rows: ConfigRows,
  broker: BrokerSettings,
  warning: string | null,
): TopicResponse {
  const replicationFactor = assignments[0]?.length ?? 0
  return {
    name,
    topicId,
    ...errorFields({
      code: errorCodes.NONE,
      message: joinWarnings(
        warning,
        ineffectiveConfigsWarning(configs, whyIneffectiveOnTopic),
        conflictingConfigsWarning(conflictingTopicConfigs(configs, broker, replicationFactor)),
      ),
    }),
    numPartitions: assignments.length,
    replicationFactor,
    configs: rows,
  }
}

/** The layout of an auto-created topic: -1 asks for the node's default. */
const DEFAULTS = { partitionCount: -1, replicationFactor: -1, configs: {} }

export function layoutOf(name: string, broker: BrokerSettings): TopicLayout {
  const internal = Object.values(coordinatorTopics).find((topic) => topic.name === name)
  if (name !== SCHEMAS_TOPIC) return internal?.layout(broker) ?? DEFAULTS
  const replicationFactor = broker.get('offsets.topic.replication.factor')
  const configs = { 'min.insync.replicas': String(defaultMinIsr(replicationFactor)) }
  return { partitionCount: 1, replicationFactor, configs }
}

/**
 * The CreateTopics request for an internal topic or an auto-created one.
 *
 * @param broker from `settingsForNewTopics`
 */
export function ensureTopicRequest(
  name: string,
  broker: BrokerSettings,
  ownConfigs: Readonly<Record<string, string>> = {},
): RequestOf<typeof CreateTopicsRequest> {
  const { partitionCount, replicationFactor, configs } = layoutOf(name, broker)
  const topic = {
    name,
    numPartitions: partitionCount,
    replicationFactor,
    assignments: [],
    configs: Object.entries<string>({ ...configs, ...ownConfigs }).map(([key, value]) => ({
      name: key,
      value,
    })),
  }
  return { topics: [topic], timeoutMs: 60_000, validateOnly: false }
}
