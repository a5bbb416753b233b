/**
 * Finds values that cannot take effect because of other settings, such as a size limit below the
 * size of a segment. Such values are accepted, as in Apache Kafka, and take effect as soon as the
 * other settings allow it.
 */
import type { BrokerSettings } from './broker-settings.ts'
import { synonymsOfTopicKey } from './synonyms.ts'
import { resolveTopicConfig } from './topic-settings.ts'
import { topicConfigs } from './topic/topic-configs.ts'
import type { TopicConfigName, TopicConfigValue } from './topic/topic-configs.ts'

type Values = ReadonlyMap<string, string>

interface Facts {
  /** The value in effect, wherever it comes from. */
  readonly get: <K extends TopicConfigName>(key: K) => TopicConfigValue<K>
  readonly broker: BrokerSettings
  /** Infinity if that is not known. */
  readonly replicaCount: number
}

/** Returns why the key's value cannot take effect, or undefined. */
type Rule = (facts: Facts) => string | undefined

const needsPolicy =
  (policy: 'compact' | 'delete'): Rule =>
  ({ get }) =>
    get('cleanup.policy').includes(policy) ? undefined : `cleanup.policy lacks ${policy}`

const needsCodec =
  (codec: 'gzip' | 'zstd'): Rule =>
  ({ get }) =>
    get('compression.type') === codec ? undefined : `compression.type is not ${codec}`

const needsCreateTime: Rule = ({ get }) =>
  get('message.timestamp.type') === 'CreateTime'
    ? undefined
    : 'message.timestamp.type is LogAppendTime'

function segmentBytesOf({ get }: Facts): number {
  return get('internal.segment.bytes') ?? get('segment.bytes')
}

/** With the limit 0 even the active segment is deleted. A short `segment.ms` may keep segments small. */
const needsSmallSegments: Rule = (facts) => {
  const [limitBytes, segmentBytes] = [facts.get('retention.bytes'), segmentBytesOf(facts)]
  const rollsEarly = facts.get('segment.ms') < topicConfigs['segment.ms'].defaultValue
  if (limitBytes <= 0 || limitBytes >= segmentBytes || rollsEarly) return undefined
  return `only whole segments are deleted, so a partition can grow beyond segment.bytes, ${segmentBytes}`
}

const needsRoomForBatch: Rule = (facts) => {
  const limits = {
    'segment.bytes': segmentBytesOf(facts),
    'socket.request.max.bytes': facts.broker.get('socket.request.max.bytes'),
  }
  const lower = Object.entries(limits).find(([, bytes]) => bytes < facts.get('max.message.bytes'))
  return lower && `no batch can be larger than ${lower.join(', ')}`
}

const needsReplicas: Rule = ({ get, replicaCount }) =>
  get('min.insync.replicas') <= replicaCount
    ? undefined
    : `the replication factor is ${replicaCount}, so acks=all waits for no more replicas than that`

const RULES: ReadonlyArray<readonly [TopicConfigName, Rule]> = [
  ['retention.ms', needsPolicy('delete')],
  ['retention.bytes', needsPolicy('delete')],
  ['retention.bytes', needsSmallSegments],
  ['delete.retention.ms', needsPolicy('compact')],
  ['min.compaction.lag.ms', needsPolicy('compact')],
  ['max.compaction.lag.ms', needsPolicy('compact')],
  ['min.cleanable.dirty.ratio', needsPolicy('compact')],
  ['max.message.bytes', needsRoomForBatch],
  ['compression.gzip.level', needsCodec('gzip')],
  ['compression.zstd.level', needsCodec('zstd')],
  ['message.timestamp.before.max.ms', needsCreateTime],
  ['message.timestamp.after.max.ms', needsCreateTime],
  ['min.insync.replicas', needsReplicas],
]

/** A broker's other defaults serve the topics that choose another policy, codec or timestamp. */
const BROKER_RULES: ReadonlySet<Rule> = new Set([needsSmallSegments, needsRoomForBatch])

/** The reasons by key, for the topic's own values. */
export function conflictingTopicConfigs(
  own: Values,
  broker: BrokerSettings,
  replicaCount = Infinity,
): Map<string, string> {
  const facts = factsOf(own, broker, replicaCount)
  const reasons = new Map<string, string>()
  for (const [key, rule] of RULES) {
    const reason = own.has(key) && !reasons.has(key) && asksForMore(key, facts) && rule(facts)
    if (reason) reasons.set(key, reason)
  }
  return reasons
}

/** The reasons by broker key, for the defaults that a broker gives to topics. */
export function conflictingBrokerConfigs(broker: BrokerSettings): Map<string, string> {
  const facts = factsOf(new Map(), broker, Infinity)
  const reasons = new Map<string, string>()
  for (const [key, rule] of RULES) {
    const reason = BROKER_RULES.has(rule) && asksForMore(key, facts) && rule(facts)
    if (reason) reasons.set(synonymsOfTopicKey(key)[0]?.key ?? key, reason)
  }
  return reasons
}

function factsOf(own: Values, broker: BrokerSettings, replicaCount: number): Facts {
  return { get: (key) => resolveTopicConfig(key, own, broker), broker, replicaCount }
}

/**
 * Tools repeat the defaults of all keys, and -1 or a huge number asks for no limit. Neither deserves
 * a warning.
 */
function asksForMore(key: TopicConfigName, { get }: Facts): boolean {
  const value = get(key)
  const isUnlimited = value === -1 || Number(value) >= Number.MAX_SAFE_INTEGER
  return !isUnlimited && value !== topicConfigs[key].defaultValue
}
