import type { LogConfig } from '../../log/index.ts'
import {
  asksForFlush,
  configResourceTypes,
  COORDINATOR_TOPICS,
  emptyImage,
  flushedTopicOfQueue,
  flushesBeforeAck,
  followsFlushedTopics,
  isRestoring,
  SHARE_STATE_TOPIC,
  topicSettings,
} from '../../metadata/index.ts'
import type {
  BrokerSettings,
  FlushFacts,
  MetadataImage,
  PartitionImage,
  TopicSettings,
} from '../../metadata/index.ts'
import type { EffectiveTopicConfig } from '../../replication/index.ts'

/** Kafka's "no limit" (Long.MAX_VALUE) and beyond. */
const NO_LIMIT = 2 ** 62
/**
 * A new coordinator replays the active segment, which the cleaner cannot reach. With Kafka's 100 MiB
 * that takes seconds, so the coordinators' logs roll at this size if `segment.bytes` is larger.
 * Pruning `__share_group_state` frees only whole segments too.
 */
const COORDINATOR_SEGMENT_BYTES = 4 * 1024 * 1024

/**
 * Converts a topic's configuration into the settings of its log and partitions. Topics with equal
 * settings share one object, because ten thousand partitions usually have one configuration.
 */
export class TopicPolicies {
  readonly #known = new WeakMap<TopicSettings, Map<boolean, EffectiveTopicConfig>>()
  /** The configurations that were searched last, and a topic in them that asks for a flush. */
  #searched = emptyImage.configs
  #flushedTopic: string | null = null

  of(
    image: MetadataImage,
    broker: BrokerSettings,
    topic: string,
    partition: Pick<PartitionImage, 'replicas'>,
  ): EffectiveTopicConfig {
    const own = image.configs.ofTopic(topic)
    const settings = topicSettings(own, broker)
    const racks = partition.replicas.map((id) => image.cluster.broker(id)?.rack ?? null)
    const flushBeforeAck =
      flushesBeforeAck(settings, racks) || this.#followsFlushedTopics(image, topic)
    if (isRestoring(own)) {
      const untouched = { ...settings, cleanupDelete: false, cleanupCompact: false }
      return { ...policyOf(untouched, flushBeforeAck), isRestoring: true }
    }
    const isShrunk = settings.cleanupCompact || topic === SHARE_STATE_TOPIC
    if (isShrunk && COORDINATOR_TOPICS.includes(topic)) {
      const segmentBytesMax = Math.max(COORDINATOR_SEGMENT_BYTES, settings.maxMessageBytes)
      const segmentBytes = Math.min(settings.segmentBytes, segmentBytesMax)
      return policyOf({ ...settings, segmentBytes }, flushBeforeAck)
    }
    const known = this.#known.get(settings) ?? new Map<boolean, EffectiveTopicConfig>()
    this.#known.set(settings, known)
    const policy = known.get(flushBeforeAck) ?? policyOf(settings, flushBeforeAck)
    known.set(flushBeforeAck, policy)
    return policy
  }

  #followsFlushedTopics({ topics, configs }: MetadataImage, topic: string): boolean {
    const facts: FlushFacts = {
      exists: (name) => topics.byName(name) !== undefined,
      ownSettingOf: (name) => configs.ofTopic(name).get('flush.before.ack'),
    }
    if (flushedTopicOfQueue(topic, facts) !== undefined) return true
    return followsFlushedTopics(topic, facts) && this.#hasFlushedTopic(configs, facts)
  }

  /** Looks only at what has changed since the last search, unless its find no longer holds. */
  #hasFlushedTopic(configs: MetadataImage['configs'], facts: FlushFacts): boolean {
    if (this.#flushedTopic !== null && asksForFlush(this.#flushedTopic, facts)) return true
    const older = this.#flushedTopic === null ? this.#searched : emptyImage.configs
    this.#searched = configs
    this.#flushedTopic = null
    for (const { resource } of configs.byKey.changedSince(older.byKey)) {
      if (resource.type !== configResourceTypes.TOPIC || !asksForFlush(resource.name, facts))
        continue
      this.#flushedTopic = resource.name
      return true
    }
    return false
  }
}

function limit(value: number): number {
  return value >= NO_LIMIT ? Infinity : value
}

function policyOf(settings: TopicSettings, flushBeforeAck: boolean): EffectiveTopicConfig {
  return {
    log: logConfigOf(settings, flushBeforeAck),
    validationConfig: {
      maxMessageBytes: settings.maxMessageBytes,
      maxDecompressedMessageBytes: settings.maxDecompressedMessageBytes,
      segmentBytes: settings.segmentBytes,
      timestampType: settings.timestampType,
      timestampBeforeMaxMs: settings.timestampBeforeMaxMs,
      timestampAfterMaxMs: settings.timestampAfterMaxMs,
      compacted: settings.cleanupCompact,
      compressionType: settings.compressionType,
      ...(settings.compressionLevel === undefined
        ? {}
        : { compressionLevel: settings.compressionLevel }),
    },
    minInsyncReplicas: settings.minInsyncReplicas,
    isRestoring: false,
  }
}

function logConfigOf(settings: TopicSettings, flushBeforeAck: boolean): LogConfig {
  return {
    segmentBytes: settings.segmentBytes,
    // The cleaner cannot reach a record in the active segment.
    segmentMs: limit(
      Math.min(
        settings.segmentMs,
        settings.cleanupCompact ? settings.maxCompactionLagMs : Infinity,
      ),
    ),
    segmentJitterMs: settings.segmentJitterMs,
    indexIntervalBytes: settings.indexIntervalBytes,
    indexSizeMaxBytes: settings.indexSizeMaxBytes,
    retentionMs: settings.retentionMs,
    retentionBytes: settings.retentionBytes,
    flushMessages: limit(settings.flushMessages),
    flushMs: limit(settings.flushMs),
    flushBeforeAck,
    cleanupDelete: settings.cleanupDelete,
    cleanupCompact: settings.cleanupCompact,
    deleteRetentionMs: limit(settings.deleteRetentionMs),
    minCompactionLagMs: settings.minCompactionLagMs,
    maxCompactionLagMs: limit(settings.maxCompactionLagMs),
    minCleanableDirtyRatio: settings.minCleanableDirtyRatio,
    fileDeleteDelayMs: settings.fileDeleteDelayMs,
    preallocate: settings.preallocate,
    maxMessageBytes: settings.maxMessageBytes,
  }
}
