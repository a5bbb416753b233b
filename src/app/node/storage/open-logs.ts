/**
 * Opens a node's log dirs, and connects the storage engine to the node's settings and to the
 * cluster's metadata, which says which logs are replicas and how each topic is configured.
 */
import type { BufferPool } from '#foundation/base'
import type { Io } from '#foundation/io'
import { unsupportedTopicReason } from '#kafka/metadata'
import type { BrokerSettings } from '#kafka/metadata'
import { cleanerWith, LogManager } from '#storage/log'
import type { CleanerSettings } from '#storage/log'
import type { MetadataFollower } from '../cluster/metadata-follower.ts'
import { cordonedDirs } from '../config/log-dirs.ts'
import type { NodeConfig } from '../config/node-config.ts'
import type { TopicPolicies } from '../config/topic-policies.ts'
import { isOnlyVoter } from './evidence.ts'
import type { Identity } from './identity.ts'

export interface OpenLogsOptions {
  readonly config: NodeConfig
  readonly identity: Identity
  readonly metadata: MetadataFollower
  readonly policies: TopicPolicies
  readonly buffers: BufferPool
  /** The broker is unfenced, and has recently heard that from the controller. */
  isInTouch(): boolean
  /** One log dir has failed, and the node continues with the others. */
  onDirFailure(): void
  /** All log dirs have failed, or the one with the metadata log. */
  onFailure(error: Error): void
}

/** Locks and reads the log dirs. Rejects with LogError. */
export async function openLogs(io: Io, options: OpenLogsOptions): Promise<LogManager> {
  const { config, identity, metadata, policies, buffers } = options
  const alone = { replicas: [identity.nodeId] }
  const failed = new Set<string>()
  const logs = await LogManager.open(io, {
    dirs: config.logDirs,
    metadataDir: config.metadataLogDir,
    cordonedDirs: () => cordonedDirs(metadata, config.logDirs),
    ...identity,
    format: false,
    lockChecks: 'background',
    isOnlyMetadataCopy: () => isOnlyVoter(io.disk, config),
    buffers,
    configOf: (topic) => {
      const partition = metadata.image.topics.byName(topic)?.partitions[0]
      const { log } = policies.of(metadata.image, metadata.settings, topic, partition ?? alone)
      // Never apply retention or compaction to the log of an unknown topic.
      return partition === undefined ? { ...log, cleanupDelete: false, cleanupCompact: false } : log
    },
    topicIdOf: (topic, index) => {
      const known = metadata.image.topics.byName(topic)
      const isHere = known?.partitions[index]?.replicas.includes(identity.nodeId) === true
      // Without an id no log opens, not even for recovery, retention or a scrub.
      return isHere && unsupportedTopicReason(metadata.image.configs.ofTopic(topic)) === null
        ? known.id
        : null
    },
    // Until the metadata is current, retention could delete records that a topic must keep.
    whenConfigsLoaded: metadata.following,
    retentionCheckIntervalMs: config.settings.get('log.retention.check.interval.ms'),
    producerExpirationMs: () => metadata.settings.get('producer.id.expiration.ms'),
    highWatermarkIntervalMs: config.settings.get('replica.high.watermark.checkpoint.interval.ms'),
    journalBytes: config.settings.get('log.flush.journal.bytes'),
    reserveBytes: config.settings.get('log.dir.reserve.bytes'),
    scrubIntervalMs: config.settings.get('log.scrub.interval.ms'),
    scrubBytesPerSecond: config.settings.get('log.scrub.bytes.per.second'),
    moveSettings: () => ({
      concurrentMovesMax: Math.max(
        1,
        config.settings.get('num.replica.alter.log.dirs.threads') ?? config.logDirs.length,
      ),
      bytesPerSecond: metadata.settings.get('replica.alter.log.dirs.io.max.bytes.per.second'),
    }),
    cleaner: cleanerWith({
      settings: () => cleanerSettings(metadata.settings),
      isFullyReplicated: (topic, index) => {
        // A broker that is cut off does not learn that a replica has left the in-sync set.
        if (!options.isInTouch()) return false
        const partition = metadata.image.topics.byName(topic)?.partitions[index]
        return partition?.replicas.every((id) => partition.isr.includes(id)) ?? false
      },
    }),
    onDirFailure: (dir, error) => {
      io.telemetry.log(
        'error',
        'log.dir.failed',
        `Log directory ${dir.path} failed and is offline: ${error.message}`,
      )
      failed.add(dir.path)
      const isEnd =
        dir.path === config.metadataLogDir || config.logDirs.every((path) => failed.has(path))
      if (isEnd) options.onFailure(error)
      else options.onDirFailure()
    },
  })
  metadata.onChange(() => logs.cleaner?.reconfigure())
  return logs
}

function cleanerSettings(settings: BrokerSettings): CleanerSettings {
  const bytesPerSecond = settings.get('log.cleaner.io.max.bytes.per.second')
  return {
    threads: settings.get('log.cleaner.enable') ? settings.get('log.cleaner.threads') : 0,
    backoffMs: settings.get('log.cleaner.backoff.ms'),
    bytesPerSecond: bytesPerSecond > 0 ? bytesPerSecond : Infinity,
    ioBufferBytes: settings.get('log.cleaner.io.buffer.size'),
    dedupeBufferBytes: settings.get('log.cleaner.dedupe.buffer.size'),
    dedupeBufferLoadFactor: settings.get('log.cleaner.io.buffer.load.factor'),
  }
}
