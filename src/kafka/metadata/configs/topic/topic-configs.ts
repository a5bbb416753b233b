/** Declares every configuration key that can be set on a topic. */
import { INT64_MAX } from '#foundation/base'
import { RESTORE_MARK } from '../../restore-mark.ts'
import { bool, choice, double, int, list, long, text } from '../definition.ts'
import type { ConfigDefinition, ValueOf } from '../definition.ts'

const TYPES = ['uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer'] as const
/** The largest array that Java allocates, and so Apache Kafka's value for no limit. */
export const RECORD_BYTES_MAX = 2_147_483_639

/** What a produced batch must look like, and what the leader changes about it. */
export const messageConfigs = {
  'max.message.bytes': int(1_048_588, {
    min: 0,
    doc: 'Maximum size of a record batch, after compression.',
  }),
  'max.decompressed.message.bytes': int(RECORD_BYTES_MAX, {
    min: 1,
    max: RECORD_BYTES_MAX,
    origin: 'Apache Kafka 4.4',
    doc: 'Maximum size of one record of a compressed batch, after decompression. It applies when the record is produced. The default is no limit.',
  }),
  'compression.type': choice('producer', TYPES, {
    doc: 'How batches are stored: as the producer compressed them (producer), or recompressed by the leader to the codec named here, which costs CPU time.',
  }),
  'compression.gzip.level': int(-1, {
    min: 1,
    max: 9,
    or: -1,
    doc: 'Compression level of gzip where compression.type is gzip; -1 is the default of the codec.',
  }),
  'compression.lz4.level': int(9, {
    min: 1,
    max: 17,
    doc: 'Compression level of lz4 where compression.type is lz4.',
  }),
  'compression.zstd.level': int(3, {
    min: -131_072,
    max: 22,
    doc: 'Compression level of zstd where compression.type is zstd.',
  }),
  'message.timestamp.type': choice('CreateTime', ['CreateTime', 'LogAppendTime'], {
    doc: 'Which time records carry: the one that the producer gave them (CreateTime) or that of their arrival at the leader (LogAppendTime).',
  }),
  'message.timestamp.before.max.ms': long(INT64_MAX, {
    min: 0,
    doc: 'How far in the past the timestamp of a record may be when it arrives. Applies to CreateTime only.',
  }),
  'message.timestamp.after.max.ms': long(3_600_000, {
    min: 0,
    doc: 'How far in the future the timestamp of a record may be when it arrives. Applies to CreateTime only.',
  }),
  'errors.deadletterqueue.group.enable': bool(false, {
    origin: 'Apache Kafka 4.4',
    doc: 'Lets share groups write the records that they could not deliver to this topic (KIP-1191).',
  }),
}

const throttled = {
  wanted: "'*', or a list of partition:broker pairs",
  allows: (items: readonly string[]): boolean => {
    if (items.length === 1 && items[0] === '*') return true
    return items.every((item, i) => {
      return /^\d+:\d+$/.test(item) || (item === '' && i === items.length - 1)
    })
  },
}

/** Replication, leader election, and the restore from a backup. */
export const topicReplicationConfigs = {
  'min.insync.replicas': int(1, {
    min: 1,
    doc: 'How many replicas must be in sync for a write with acks=all; a partition with fewer replicas needs all that it has. Unless it is set, it is 2 for a partition with three replicas or more, and otherwise 1.',
  }),
  'unclean.leader.election.enable': bool(false, {
    doc: 'Lets a replica that is out of sync become leader when no other is left: the partition is available again, and acknowledged records may be lost.',
  }),
  'leader.replication.throttled.replicas': list([], {
    rule: throttled,
    doc: 'Replicas whose outgoing replication is limited to leader.replication.throttled.rate, as partition:broker pairs, or * for all. The limit applies only while a replica is out of sync.',
  }),
  'follower.replication.throttled.replicas': list([], {
    rule: throttled,
    doc: 'Replicas whose incoming replication is limited to follower.replication.throttled.rate, as partition:broker pairs, or * for all. The limit applies only while a replica is out of sync.',
  }),
  'highwater.restoring': text(null, {
    origin: 'Highwater',
    pattern: RESTORE_MARK,
    wanted: 'TOPIC/POINT/EPOCH',
    doc: 'Present while the command `highwater backup restore --topic` fills the topic, which clients cannot use until then. The command creates the topic with it and removes it at the end.',
  }),
}

/** What becomes of old records. */
export const retentionConfigs = {
  'cleanup.policy': list(['delete'], {
    each: ['compact', 'delete'],
    doc: 'What is done with old records: delete drops old segments by age and size, compact keeps at least the last record of every key. Both may be named; with neither nothing is ever dropped.',
  }),
  'retention.ms': long(604_800_000, {
    min: -1,
    doc: 'Age at which a segment is deleted under the policy delete, counted from the later of its newest timestamp and its last append; -1 keeps it forever.',
  }),
  'retention.bytes': long(-1, {
    doc: 'Size of a partition beyond which its oldest segments are deleted under the policy delete; -1 is no limit. It counts for each partition, not for the topic.',
  }),
  'delete.retention.ms': long(86_400_000, {
    min: 0,
    doc: 'How long a compacted topic keeps tombstones. A reader that starts from the beginning must get through within this time to see every deletion.',
  }),
  'min.compaction.lag.ms': long(0, {
    min: 0,
    doc: 'Time for which a record of a compacted topic is safe from compaction.',
  }),
  'max.compaction.lag.ms': long(INT64_MAX, {
    min: 1,
    doc: 'Time after which a record of a compacted topic becomes due for compaction, regardless of the dirty ratio.',
  }),
  'min.cleanable.dirty.ratio': double(0.5, {
    min: 0,
    max: 1,
    doc: 'Share of a compacted log that must be uncompacted before it is worth compacting. A higher share costs disk and saves work.',
  }),
  'remote.storage.enable': bool(false, {
    doc: 'Moves closed segments to remote storage. Highwater has none, so only false is accepted.',
  }),
  'remote.log.copy.disable': bool(false, {
    doc: 'Stops moving segments to remote storage.',
  }),
  'remote.log.delete.on.disable': bool(false, {
    doc: 'Whether switching remote storage off deletes the remote data.',
  }),
  'local.retention.ms': long(-2, {
    min: -2,
    doc: 'Age at which segments that are in remote storage are deleted locally; -2 is the value of retention.ms.',
  }),
  'local.retention.bytes': long(-2, {
    min: -2,
    doc: 'Size of a partition beyond which segments that are in remote storage are deleted locally; -2 is the value of retention.bytes.',
  }),
  'remote.copy.lag.ms': long(0, {
    min: -1,
    origin: 'Apache Kafka 4.4',
    doc: 'Age at which a closed segment is copied to remote storage; -1 is the value of local.retention.ms.',
  }),
  'remote.copy.lag.bytes': long(-1, {
    min: -1,
    origin: 'Apache Kafka 4.4',
    doc: 'Bytes of newer records after which a closed segment is copied to remote storage; -1 is the value of local.retention.bytes.',
  }),
}

/** Segments, indexes and flushing. */
export const segmentConfigs = {
  'segment.bytes': int(1_073_741_824, {
    min: 1_048_576,
    doc: 'Maximum size of a log segment. Retention and compaction work on whole segments, so smaller ones are freed in finer steps and make more files.',
  }),
  'internal.segment.bytes': int(null, {
    internal: true,
    doc: 'Overrides segment.bytes without its lower limit, for tests.',
  }),
  'segment.ms': long(604_800_000, {
    min: 1,
    doc: 'Age at which a segment is closed even if it is not full, so that retention and compaction can process its records. It is checked at each append, by the timestamps of the records and by the clock.',
  }),
  'segment.jitter.ms': long(0, {
    min: 0,
    doc: 'Maximum random time subtracted from segment.ms, so that the segments of many partitions are not closed at the same moment.',
  }),
  'segment.index.bytes': int(10_485_760, {
    min: 4,
    doc: 'Maximum size of the offset index of a segment. A full index closes the segment.',
  }),
  'index.interval.bytes': int(4096, {
    min: 0,
    doc: 'Bytes of records between two entries of the offset index. A smaller value makes reads start nearer to their offset, and the index larger.',
  }),
  preallocate: bool(false, {
    doc: 'Gives a new segment file its full size at once. Most file systems still allocate its blocks only when they are written.',
  }),
  'file.delete.delay.ms': long(60_000, {
    min: 0,
    doc: 'How long a deleted segment file stays on disk under another name before it is removed. With under 16 MiB free, it goes at once.',
  }),
  'flush.messages': long(INT64_MAX, {
    min: 1,
    doc: 'Number of unflushed records at which a replica flushes before it acknowledges; 1 is at every record batch.',
  }),
  'flush.ms': long(INT64_MAX, {
    min: 0,
    doc: 'Age of the oldest unflushed record at which the log is flushed; no acknowledgement waits for that. Logs are also flushed in the background, beginning after 5 s.',
  }),
  'flush.before.ack': choice('auto', ['auto', 'true', 'false'], {
    origin: 'Highwater',
    doc: 'Whether records are on disk before they are acknowledged, for acks=all on every in-sync replica. The value auto means true, unless all brokers name a rack, three or more in all, and no rack has min.insync.replicas of the replicas. Transactions flush with any value, unless both their internal topics set false.',
  }),
}

/** Every key that a topic can be given: those of Apache Kafka 4.4, and two of Highwater's. */
export const topicConfigs = {
  ...segmentConfigs,
  ...retentionConfigs,
  ...messageConfigs,
  ...topicReplicationConfigs,
}

export type TopicConfigName = keyof typeof topicConfigs
export type TopicConfigValue<K extends TopicConfigName> = ValueOf<(typeof topicConfigs)[K]>

const byName: ReadonlyMap<string, ConfigDefinition> = new Map(
  Object.entries(topicConfigs as Record<TopicConfigName, ConfigDefinition>),
)

/** The declaration of a topic key; undefined: there is no such key. */
export function topicConfig(name: string): ConfigDefinition | undefined {
  return byName.get(name)
}

export const topicConfigNames: readonly TopicConfigName[] = [...byName.keys()] as TopicConfigName[]
