/**
 * The values that a well-behaved client would send, by the path of their field. They name what
 * exists, so that a request gets past the first checks, and its few extreme values reach the code
 * behind them.
 */
import { METADATA_TOPIC_ID, uuidFromBytes, ZERO_UUID } from '#foundation/base'
import type { Prng } from '#foundation/base'
import { configResourceTypes, supportedFeatures } from '#kafka/metadata'
import {
  ConsumerProtocolAssignment,
  ConsumerProtocolSubscription,
  encodePrincipal,
} from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { CLUSTER_ID } from '../cluster/cluster.ts'
import { KAFKA_PORT } from '../cluster/profile.ts'
import type { AnyMessage } from './drafts.ts'
import type { Persona } from './persona.ts'
import { LOG_DIRS } from './profile.ts'
import { STRANGER, TOPICS } from './scene.ts'
import type { Scene } from './scene.ts'
import { drawSetting } from './settings.ts'

export interface Sender {
  readonly scene: Scene
  readonly prng: Prng
  readonly me: Persona
  /** Makes the bytes of a subscription or an assignment, which may have extreme values too. */
  embed(message: AnyMessage): Buffer
  /** Makes the request inside an Envelope. */
  forward(): Buffer
}

/** The first rule whose pattern matches the end of a path gives its value. */
type Rule = readonly [pattern: string, valueOf: (sender: Sender) => unknown]

const { TOPIC, BROKER, BROKER_LOGGER, GROUP } = configResourceTypes
const QUORUM = '^(Vote|\\w*Quorum|FetchSnapshot).*'
const SPARE_TOPICS = ['spare-1', 'spare-2']
const CHANGELOG = { name: SPARE_TOPICS[0], partitions: 0, topicConfigs: [] }
const QUOTAS = 'producer_byte_rate consumer_byte_rate request_percentage controller_mutation_rate'
const STRANGER_UUID = uuidFromBytes(Buffer.alloc(16, STRANGER), 0)

const topicOf = ({ scene, me }: Sender) => scene.image.topics.byName(me.topic)
const partitionOf = (sender: Sender) => topicOf(sender)?.partitions[sender.me.partition]
const leaderOf = (sender: Sender) => partitionOf(sender)?.leader ?? -1
const brokerOf = ({ scene }: Sender, id: number) => scene.image.cluster.broker(id)

function oneOf(...values: unknown[]): Rule[1] {
  return ({ prng }) => prng.pick(values)
}

const GROUP_RULES: Rule[] = [
  ['groupIds?|groups|groupsNames|FindCoordinator.key|coordinatorKeys', ({ me }) => me.groupId],
  ['(JoinGroup|SyncGroup).*memberId', ({ me }) => me.givenId],
  ['(Share\\w+|(Consumer|Streams)GroupHeartbeat).memberId', ({ me }) => me.ownId],
  ['TxnOffsetCommit.memberId', () => ''],
  ['memberId', ({ me }) => me.memberId],
  ['TxnOffsetCommit.generationIdOrMemberEpoch', () => -1],
  ['generationId\\w*|memberEpoch', ({ me }) => me.epoch],
  ['groupInstanceId|instanceId', ({ me }) => me.instanceId],
  ['protocolType', ({ me }) => me.protocolType],
  ['protocolName|protocols.name', ({ me }) => me.protocolName],
  ['protocols.metadata', (sender) => sender.embed(ConsumerProtocolSubscription)],
  ['assignments.assignment', (sender) => sender.embed(ConsumerProtocolAssignment)],
  ['rackId|rack', ({ me }) => me.rackId],
  ['sessionTimeoutMs', oneOf(6_000, 45_000)],
  ['rebalanceTimeoutMs', oneOf(50, 50, 60_000)],
  ['subscribedTopicRegex', oneOf(null, null, 'o.*')],
  ['serverAssignor', oneOf(null, 'range', 'uniform')],
  ['ConsumerGroupHeartbeat.topicPartitions\\[]', ({ me }) => (me.epoch === 0 ? [] : me.owned)],
  ['StreamsGroupHeartbeat.topology', ({ me }) => (me.epoch === 0 ? undefined : null)],
  ['activeTasks\\[]', ({ me }) => (me.epoch === 0 ? [] : me.tasks)],
  ['(standby|warmup)Tasks\\[]|sourceTopicRegex\\[]', () => []],
  ['repartition\\w+Topics\\[]|copartitionGroups.*Topics\\[]', () => []],
  ['subtopologyId', () => '0'],
  ['sourceTopics', () => TOPICS[0]],
  ['stateChangelogTopics\\[]', ({ prng }) => (prng.chance(0.1) ? [CHANGELOG] : [])],
  ['processId', ({ me }) => me.ownId],
  ['keyType', oneOf(0, 1, 2)],
  ['shareSessionEpoch', ({ me }) => me.shareSessionEpoch],
  ['acknowledgementBatches\\[]', ({ me }) => (me.shareSessionEpoch === 0 ? [] : me.acquired)],
  ['acknowledgeTypes', oneOf(1, 2, 3)],
  ['stateEpoch', oneOf(1, 2, 3, 10)],
  ['deliveryState', oneOf(0, 2, 3, 4)],
  ['maxRecords|batchSize|deliveryCount', oneOf(1, 5, 500)],
]

const RECORD_RULES: Rule[] = [
  [
    'Produce.transactionalId',
    ({ me }) => (me.role === 'transactional' ? me.transactionalId : null),
  ],
  ['\\w*[tT]ransactionalIds?', ({ me }) => me.transactionalId],
  ['InitProducerId.producer(Id|Epoch)', () => -1],
  ['\\w*[pP]roducerId', ({ me }) => me.producerId],
  ['\\w*[pP]roducerEpoch', ({ me }) => me.producerEpoch],
  ['transactionTimeoutMs', oneOf(1_000, 60_000)],
  ['committed|transactionResult', oneOf(true, false)],
  ['acks', oneOf(-1, -1, -1, 1, 1, 0)],
  ['records', batchOf],
  ['sessionId', ({ me }) => me.fetchSession.id],
  ['sessionEpoch', ({ me }) => me.fetchSession.epoch],
  ['isolationLevel|shareAcquireMode', oneOf(0, 1)],
  ['forgottenTopicsData\\[]|\\w+Filters?\\[]', () => []],
  ['(fetch|committed|start|first|last)Offset|offset', ({ me }) => me.offset],
  ['timestamp', oneOf(-1, -2, -3, 0)],
  ['maxBytes|partitionMaxBytes', () => 65_536],
  ['maxWaitMs|minBytes', oneOf(0, 1, 20)],
  ['timeoutMs', () => 5_000],
]

const ADMIN_RULES: Rule[] = [
  ['(Create|Delete)Topics.(topics.name|topicNames)', oneOf(...SPARE_TOPICS)],
  ['DeleteTopics.topics.topicId|Metadata.topics.topicId', () => ZERO_UUID],
  ['CreateTopics.topics.assignments\\[]', () => []],
  ['CreatePartitions.topics.assignments\\[]', () => null],
  ['numPartitions|count', oneOf(1, 3, 4)],
  ['replicationFactor', () => -1],
  ['CreateTopics.topics.configs\\[]', ({ prng }) => [drawSetting(prng, TOPIC)]],
  ['resources\\[]', resourcesOf],
  ['configurationKeys\\[]', () => null],
  ['configOperation', oneOf(0, 0, 0, 1, 2, 3)],
  ['replicas\\[]', ({ scene, prng }) => scene.nodeIds.toSorted(() => prng.float() - 0.5)],
  ['path', oneOf(...LOG_DIRS)],
  ['resourceType\\w*', oneOf(2, 3, 5)],
  ['resourcePatternType|patternTypeFilter', oneOf(3, 4)],
  ['operation|permissionType', oneOf(2, 3)],
  ['principal\\w*', () => 'User:alice'],
  ['creations.host|hostFilter', () => '*'],
  ['entityType', oneOf('client-id', 'user')],
  ['entityName|match|(users|deletions|upsertions).name', ({ me }) => me.clientId],
  ['ops.key', oneOf(...QUOTAS.split(' '))],
  ['ops.value', oneOf(1, 1_000, 1e9)],
  ['(deletions|upsertions).mechanism', oneOf(1, 2)],
  ['iterations', () => 4_096],
  ['salt|saltedPassword', ({ prng }) => prng.bytes(32)],
  ['feature', oneOf(...supportedFeatures.keys())],
  ['maxVersionLevel|upgradeType', oneOf(1, 2)],
  ['clientSoftware\\w+', () => 'fuzzer'],
  ['endpointType', oneOf(1, 2)],
]

const NODE_RULES: Rule[] = [
  ['clusterId', () => CLUSTER_ID],
  [`${QUORUM}(topicName|topic|topics.name)`, () => '__cluster_metadata'],
  [`${QUORUM}topicId`, () => METADATA_TOPIC_ID],
  [`${QUORUM}(partitionIndex|partition)`, () => 0],
  [`${QUORUM}[eE]poch`, ({ scene }) => scene.node.parts.quorum.epoch],
  [`${QUORUM}voterId`, ({ scene }) => scene.node.parts.quorum.leaderId ?? -1],
  [`${QUORUM}(replicaId|leaderId)|voterId|controllerId`, () => STRANGER],
  ['replicaId', () => -1],
  ['(BrokerRegistration|BrokerHeartbeat|UnregisterBroker).brokerId', () => STRANGER],
  ['BrokerHeartbeat.brokerEpoch', (sender) => brokerOf(sender, STRANGER)?.epoch],
  ['brokerId|newIsr', leaderOf],
  ['brokerEpoch', (sender) => brokerOf(sender, leaderOf(sender))?.epoch],
  ['partitionEpoch', (sender) => partitionOf(sender)?.partitionEpoch],
  ['directories.id', (sender) => brokerOf(sender, leaderOf(sender))?.directories[0]],
  ['currentMetadataOffset', ({ scene }) => scene.node.metadata.offsetLast],
  ['incarnationId|logDirs|\\w+RaftVoter.voterDirectoryId', () => STRANGER_UUID],
  ['(offline|cordoned)LogDirs\\[]', () => []],
  ['features\\[]', featuresOf],
  ['(listeners|leaderEndpoints).name', oneOf('PLAINTEXT', 'CONTROLLER')],
  ['host', () => `node${STRANGER}`],
  ['port', () => KAFKA_PORT],
  ['requestData', (sender) => sender.forward()],
  ['requestPrincipal', () => encodePrincipal('User:ANONYMOUS')],
  ['clientHostAddress', () => Buffer.from([10, 0, 0, 1])],
]

const PARTITION_RULES: Rule[] = [
  ['name|topics?|\\w*[tT]opicNames?|resourceName\\w*', ({ me }) => me.topic],
  ['topicId', (sender) => topicOf(sender)?.id],
  ['index|partitions?|partitionIndex(es)?', ({ me }) => me.partition],
  ['\\w*[lL]eaderEpoch', (sender) => partitionOf(sender)?.leaderEpoch],
]

const RULES = [GROUP_RULES, RECORD_RULES, ADMIN_RULES, NODE_RULES, PARTITION_RULES]
  .flat()
  .map(([pattern, valueOf]) => ({ pattern: new RegExp(`(^|\\.)(${pattern})$`), valueOf }))
const ruleByPath = new Map<string, Rule[1]>()

/** Undefined if no rule knows the field. */
export function soundValue(sender: Sender, path: string): unknown {
  let valueOf = ruleByPath.get(path)
  if (valueOf === undefined) {
    valueOf = RULES.find(({ pattern }) => pattern.test(path))?.valueOf ?? (() => undefined)
    ruleByPath.set(path, valueOf)
  }
  return valueOf(sender)
}

function batchOf({ scene, prng, me }: Sender): Buffer {
  const { producerId, producerEpoch, sequence, role } = me
  const nowMs = Math.floor(scene.world.wallStartMs + scene.world.nowMs)
  return buildBatch([{ key: prng.bytes(1), value: prng.chance(0.9) ? prng.bytes(20) : null }], {
    timestampMs: prng.chance(0.9) ? nowMs : prng.pick([-1, 0, 2 ** 53 - 1]),
    codec: prng.chance(0.9) ? 'uncompressed' : 'gzip',
    transactional: role === 'transactional',
    ...(producerId >= 0 && { producerId, producerEpoch, baseSequence: sequence }),
  })
}

function resourcesOf({ scene, prng, me }: Sender): unknown {
  const nodeId = String(prng.pick(scene.nodeIds))
  const [resourceType, resourceName] = prng.pick<[number, string]>([
    [TOPIC, me.topic],
    [TOPIC, me.topic],
    [GROUP, prng.pick(scene.names)],
    [BROKER, ''],
    [BROKER, nodeId],
    [BROKER_LOGGER, nodeId],
  ])
  const isLogger = resourceType === BROKER_LOGGER
  const setting = isLogger ? { name: 'group', value: 'DEBUG' } : drawSetting(prng, resourceType)
  return [{ resourceType, resourceName, configs: [setting] }]
}

function featuresOf(): unknown {
  return Array.from(supportedFeatures, ([name, { min, max }]) => ({
    name,
    minSupportedVersion: min,
    maxSupportedVersion: max,
  }))
}
