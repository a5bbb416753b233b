import {
  COORDINATOR_TOPICS,
  flushesTransactionsIn,
  isRestoring,
  minIsrOf,
  SHARE_STATE_TOPIC,
  topicSettings,
} from '#kafka/metadata'
import type { BrokerSettings, FlushPartition, MetadataImage, TopicSettings } from '#kafka/metadata'
import type { LogConfig } from '#storage/log'
import type { EffectiveTopicConfig } from '#broker/replication'
import { PartitionFlushes } from './partition-flushes.ts'

/** Kafka's "no limit" (Long.MAX_VALUE) and beyond. */
const NO_LIMIT = 2 ** 62
/**
 * A new coordinator replays the active segment, which the cleaner cannot reach. With Kafka's 100 MiB
 * that takes seconds, so the coordinators' logs roll at this size if `segment.bytes` is larger.
 * Pruning `__share_group_state` frees only whole segments too.
 */
const COORDINATOR_SEGMENT_BYTES = 4 * 1024 * 1024

/** The batches whose acknowledgement waits for the disk. Markers count as transactional. */
type FlushedBatches = 'all' | 'transactional' | 'none'

/**
 * Converts a topic's configuration into the settings of its log and partitions. Topics with equal
 * settings share one object, because ten thousand partitions usually have one configuration.
 */
export class TopicPolicies {
  readonly #known = new WeakMap<TopicSettings, Map<string, EffectiveTopicConfig>>()
  readonly #flushes = new PartitionFlushes()

  of(
    image: MetadataImage,
    broker: BrokerSettings,
    topic: string,
    partition: FlushPartition,
  ): EffectiveTopicConfig {
    const own = image.configs.ofTopic(topic)
    const settings = topicSettings(own, broker)
    const { isFlushed } = this.#flushes.of(image, broker, topic, partition)
    const flushed = isFlushed ? 'all' : flushesTransactionsIn(image) ? 'transactional' : 'none'
    const minIsr = settings.minInsyncReplicas ?? minIsrOf(null, partition)
    if (isRestoring(own)) {
      const untouched = { ...settings, cleanupDelete: false, cleanupCompact: false }
      return { ...policyOf(untouched, flushed, minIsr), isRestoring: true }
    }
    const isShrunk = settings.cleanupCompact || topic === SHARE_STATE_TOPIC
    if (isShrunk && COORDINATOR_TOPICS.includes(topic)) {
      const segmentBytesMax = Math.max(COORDINATOR_SEGMENT_BYTES, settings.maxMessageBytes)
      const segmentBytes = Math.min(settings.segmentBytes, segmentBytesMax)
      return policyOf({ ...settings, segmentBytes }, flushed, minIsr)
    }
    const known = this.#known.get(settings) ?? new Map<string, EffectiveTopicConfig>()
    this.#known.set(settings, known)
    const key = `${flushed} ${minIsr}`
    const policy = known.get(key) ?? policyOf(settings, flushed, minIsr)
    known.set(key, policy)
    return policy
  }
}

function limit(value: number): number {
  return value >= NO_LIMIT ? Infinity : value
}

function policyOf(
  settings: TopicSettings,
  flushed: FlushedBatches,
  minInsyncReplicas: number,
): EffectiveTopicConfig {
  return {
    log: logConfigOf(settings, flushed),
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
    minInsyncReplicas,
    isRestoring: false,
  }
}

function logConfigOf(settings: TopicSettings, flushed: FlushedBatches): LogConfig {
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
    flushBeforeAck: flushed === 'all',
    flushTransactions: flushed === 'transactional',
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
