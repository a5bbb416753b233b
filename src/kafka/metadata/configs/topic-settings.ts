/** Resolves a topic's effective settings from its own values and the broker's defaults. */
import { configSources } from './broker-settings.ts'
import type { BrokerSettings, SourcedValue } from './broker-settings.ts'
import type { ConfigDefinition } from './definition.ts'
import { convertSynonym, synonymsOfTopicKey } from './synonyms.ts'
import { topicConfigNames, topicConfigs } from './topic/topic-configs.ts'
import type { TopicConfigName, TopicConfigValue } from './topic/topic-configs.ts'
import { parseConfig } from './value.ts'

/** Kafka's `compression.type`. */
export type TopicCompressionType = TopicConfigValue<'compression.type'>

/** A topic's effective configuration. "No limit" is -1 for retention and `INT64_MAX` elsewhere. */
export interface TopicSettings {
  readonly segmentBytes: number
  readonly segmentMs: number
  readonly segmentJitterMs: number
  /** `segment.index.bytes`. */
  readonly indexSizeMaxBytes: number
  readonly indexIntervalBytes: number
  readonly preallocate: boolean
  readonly fileDeleteDelayMs: number
  readonly flushMessages: number
  readonly flushMs: number
  /** `auto` is decided for each partition in `flush-rules.ts`. */
  readonly flushBeforeAck: 'auto' | 'true' | 'false'
  /** `cleanup.policy` has `delete`. */
  readonly cleanupDelete: boolean
  /** `cleanup.policy` has `compact`. */
  readonly cleanupCompact: boolean
  readonly retentionMs: number
  readonly retentionBytes: number
  readonly deleteRetentionMs: number
  readonly minCompactionLagMs: number
  readonly maxCompactionLagMs: number
  readonly minCleanableDirtyRatio: number
  readonly maxMessageBytes: number
  readonly maxDecompressedMessageBytes: number
  readonly compressionType: TopicCompressionType
  /** Undefined selects the codec's default level. */
  readonly compressionLevel?: number
  readonly timestampType: 'CreateTime' | 'LogAppendTime'
  readonly timestampBeforeMaxMs: number
  readonly timestampAfterMaxMs: number
  /** Null if it is set nowhere: see `replica-defaults.ts`. */
  readonly minInsyncReplicas: number | null
  readonly uncleanLeaderElection: boolean
}

/** What topics inherit from a broker; worked out once for each settings object. */
interface Inherited {
  readonly values: ReadonlyMap<TopicConfigName, unknown>
  readonly settings: TopicSettings
  /** The settings of topics with values of their own, by those values. */
  readonly overridden: WeakMap<ReadonlyMap<string, string>, TopicSettings>
}

const inheritedByBroker = new WeakMap<BrokerSettings, Inherited>()
const NO_OVERRIDES: ReadonlyMap<string, string> = new Map()

/**
 * The settings of a topic: its own values (`overrides`, from the image) over those of the broker.
 * All topics without a value of their own share one object, and so do all partitions of a topic.
 * The caller must not change `overrides` afterwards.
 */
export function topicSettings(
  overrides: ReadonlyMap<string, string>,
  broker: BrokerSettings,
): TopicSettings {
  const { values, settings, overridden } = inheritedFrom(broker)
  if (overrides.size === 0) return settings
  const own = overridden.get(overrides) ?? build(overrides, values, broker)
  overridden.set(overrides, own)
  return own
}

/** The value of one topic key, wherever it comes from. */
export function resolveTopicConfig<K extends TopicConfigName>(
  key: K,
  overrides: ReadonlyMap<string, string>,
  broker: BrokerSettings,
): TopicConfigValue<K> {
  return (ownValue(key, overrides) ?? inheritedFrom(broker).values.get(key)) as TopicConfigValue<K>
}

/** The topic's override; undefined if it is missing or invalid (stored by other software). */
function ownValue(key: TopicConfigName, overrides: ReadonlyMap<string, string>): unknown {
  const text = overrides.get(key)
  if (text === undefined) return undefined
  const parsed = parseConfig(key, topicConfigs[key] as ConfigDefinition, text)
  return parsed.ok ? parsed.value : undefined
}

/** The broker's values for a topic key, strongest first. */
export function inheritedTopicValues(key: TopicConfigName, broker: BrokerSettings): SourcedValue[] {
  return broker.candidates(synonymsOfTopicKey(key).map((synonym) => synonym.key))
}

function inheritedFrom(broker: BrokerSettings): Inherited {
  return inheritedByBroker.getOrInsertComputed(broker, () => {
    const values = new Map(topicConfigNames.map((key) => [key, inheritedValue(key, broker)]))
    return { values, settings: build(NO_OVERRIDES, values, broker), overridden: new WeakMap() }
  })
}

function inheritedValue(key: TopicConfigName, broker: BrokerSettings): unknown {
  const definition = topicConfigs[key] as ConfigDefinition
  const strongest = inheritedTopicValues(key, broker)[0]
  const synonym = synonymsOfTopicKey(key).find((candidate) => candidate.key === strongest?.key)
  if (strongest === undefined || synonym === undefined) return definition.defaultValue
  const parsed = parseConfig(key, definition, convertSynonym(synonym, strongest.text))
  return parsed.ok ? parsed.value : definition.defaultValue
}

function build(
  overrides: ReadonlyMap<string, string>,
  inherited: ReadonlyMap<TopicConfigName, unknown>,
  broker: BrokerSettings,
): TopicSettings {
  const get = <K extends TopicConfigName>(key: K): TopicConfigValue<K> => {
    return (ownValue(key, overrides) ?? inherited.get(key)) as TopicConfigValue<K>
  }
  const policies = get('cleanup.policy')
  const keepsAll = broker.get('retention.suspended')
  return {
    segmentBytes: get('internal.segment.bytes') ?? get('segment.bytes'),
    segmentMs: get('segment.ms'),
    segmentJitterMs: get('segment.jitter.ms'),
    indexSizeMaxBytes: get('segment.index.bytes'),
    indexIntervalBytes: get('index.interval.bytes'),
    preallocate: get('preallocate'),
    fileDeleteDelayMs: get('file.delete.delay.ms'),
    flushMessages: get('flush.messages'),
    flushMs: get('flush.ms'),
    flushBeforeAck: get('flush.before.ack'),
    cleanupDelete: policies.includes('delete'),
    cleanupCompact: policies.includes('compact'),
    retentionMs: keepsAll ? -1 : get('retention.ms'),
    retentionBytes: keepsAll ? -1 : get('retention.bytes'),
    deleteRetentionMs: get('delete.retention.ms'),
    minCompactionLagMs: get('min.compaction.lag.ms'),
    maxCompactionLagMs: get('max.compaction.lag.ms'),
    minCleanableDirtyRatio: get('min.cleanable.dirty.ratio'),
    maxMessageBytes: get('max.message.bytes'),
    maxDecompressedMessageBytes: get('max.decompressed.message.bytes'),
    compressionType: get('compression.type'),
    ...compressionLevel(get),
    timestampType: get('message.timestamp.type'),
    timestampBeforeMaxMs: get('message.timestamp.before.max.ms'),
    timestampAfterMaxMs: get('message.timestamp.after.max.ms'),
    minInsyncReplicas: isSet('min.insync.replicas', overrides, broker)
      ? get('min.insync.replicas')
      : null,
    uncleanLeaderElection: get('unclean.leader.election.enable'),
  }
}

function isSet(
  key: TopicConfigName,
  overrides: ReadonlyMap<string, string>,
  broker: BrokerSettings,
): boolean {
  return (
    ownValue(key, overrides) !== undefined ||
    inheritedTopicValues(key, broker).some(({ source }) => source !== configSources.DEFAULT_CONFIG)
  )
}

const GZIP_DEFAULT_LEVEL = -1

function compressionLevel(
  get: <K extends TopicConfigName>(key: K) => TopicConfigValue<K>,
): Pick<TopicSettings, 'compressionLevel'> {
  switch (get('compression.type')) {
    case 'gzip': {
      const level = get('compression.gzip.level')
      return level === GZIP_DEFAULT_LEVEL ? {} : { compressionLevel: level }
    }
    case 'lz4':
      return { compressionLevel: get('compression.lz4.level') }
    case 'zstd':
      return { compressionLevel: get('compression.zstd.level') }
    default:
      return {}
  }
}
