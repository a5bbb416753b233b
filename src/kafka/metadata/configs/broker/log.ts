import { INT64_MAX } from '#foundation/base'
import { bool, choice, int, list, long } from '../definition.ts'

const CLUSTER = 'cluster-wide'

/** The broker's values for topics that have none of their own: segments, retention, timestamps. */
export const logConfigs = {
  'log.segment.bytes': int(1_073_741_824, {
    min: 1_048_576,
    importance: 'HIGH',
    update: CLUSTER,
    doc: 'Maximum size of a log segment.',
  }),
  'log.roll.ms': long(null, {
    importance: 'HIGH',
    update: CLUSTER,
    doc: 'Age at which a segment is closed even if it is not full. Default: log.roll.hours.',
  }),
  'log.roll.hours': int(168, {
    min: 1,
    importance: 'HIGH',
    doc: 'Age in hours at which a segment is closed even if it is not full. Overridden by log.roll.ms.',
  }),
  'log.roll.jitter.ms': long(null, {
    importance: 'HIGH',
    update: CLUSTER,
    doc: 'Maximum random time subtracted from the roll time of a segment. Default: log.roll.jitter.hours.',
  }),
  'log.roll.jitter.hours': int(0, {
    min: 0,
    importance: 'HIGH',
    doc: 'Maximum random time in hours subtracted from the roll time of a segment. Overridden by log.roll.jitter.ms.',
  }),
  'log.index.size.max.bytes': int(10_485_760, {
    min: 4,
    update: CLUSTER,
    doc: 'Maximum size of the offset index of a segment.',
  }),
  'log.index.interval.bytes': int(4096, {
    min: 0,
    update: CLUSTER,
    doc: 'Bytes of records between two entries of the offset index.',
  }),
  'log.preallocate': bool(false, {
    update: CLUSTER,
    doc: 'Gives a new segment file its full size at once. Most file systems still allocate its blocks only when they are written.',
  }),
  'log.segment.delete.delay.ms': long(60_000, {
    min: 0,
    importance: 'HIGH',
    update: CLUSTER,
    doc: 'How long a deleted file stays on disk under another name before it is removed.',
  }),
  'log.retention.ms': long(null, {
    importance: 'HIGH',
    update: CLUSTER,
    doc: 'Age at which a segment is deleted, counted from the later of its newest timestamp and its last append; -1 keeps it forever, and 0 is refused. Default: log.retention.minutes.',
  }),
  'log.retention.minutes': int(null, {
    importance: 'HIGH',
    doc: 'Age in minutes at which segments are deleted. Overridden by log.retention.ms. Default: log.retention.hours.',
  }),
  'log.retention.hours': int(168, {
    importance: 'HIGH',
    doc: 'Age in hours at which segments are deleted. Overridden by log.retention.ms and log.retention.minutes.',
  }),
  'log.retention.bytes': long(-1, {
    importance: 'HIGH',
    update: CLUSTER,
    doc: 'Size of a partition beyond which its oldest segments are deleted; -1 is no limit.',
  }),
  'log.retention.check.interval.ms': long(300_000, {
    min: 1,
    doc: 'How often logs are checked for segments to delete, and for producer ids that have expired.',
  }),
  'retention.suspended': bool(false, {
    origin: 'Highwater',
    update: CLUSTER,
    doc: 'While this is true, retention.ms and retention.bytes delete no records, whatever a topic says, and no group offsets expire. Compaction goes on. A restore sets it for --suspend-retention.',
  }),
  'log.local.retention.ms': long(-2, {
    min: -2,
    update: CLUSTER,
    doc: 'Age at which segments that are in remote storage are deleted locally.',
  }),
  'log.local.retention.bytes': long(-2, {
    min: -2,
    update: CLUSTER,
    doc: 'Size beyond which segments that are in remote storage are deleted locally.',
  }),
  'log.remote.copy.lag.ms': long(0, {
    min: -1,
    update: CLUSTER,
    doc: 'Age at which a closed segment is copied to remote storage.',
  }),
  'log.remote.copy.lag.bytes': long(-1, {
    min: -1,
    update: CLUSTER,
    doc: 'Bytes of newer records after which a closed segment is copied to remote storage.',
  }),
  'log.message.timestamp.type': choice('CreateTime', ['CreateTime', 'LogAppendTime'], {
    update: CLUSTER,
    doc: 'Whether records keep the timestamp set by the producer (CreateTime) or get their arrival time (LogAppendTime).',
  }),
  'log.message.timestamp.before.max.ms': long(INT64_MAX, {
    min: 0,
    update: CLUSTER,
    doc: 'How far in the past the timestamp of a record may be when it arrives.',
  }),
  'log.message.timestamp.after.max.ms': long(3_600_000, {
    min: 0,
    update: CLUSTER,
    doc: 'How far in the future the timestamp of a record may be when it arrives.',
  }),
  'num.recovery.threads.per.data.dir': int(2, {
    min: 1,
    importance: 'HIGH',
    update: CLUSTER,
    doc: 'Logs of one directory that are recovered at the same time when the node starts after a crash.',
  }),
  'log.cleanup.policy': list(['delete'], {
    each: ['compact', 'delete'],
    update: CLUSTER,
    doc: 'What is done with old records: delete, compact, or both.',
  }),
}
