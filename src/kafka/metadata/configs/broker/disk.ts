import { INT64_MAX } from '#foundation/base'
import { choice, int, long } from '../definition.ts'

const CLUSTER = 'cluster-wide'

/** When records reach the disk, and how the node guards what is there. */
export const diskConfigs = {
  'log.flush.before.ack': choice('auto', ['auto', 'true', 'false'], {
    importance: 'HIGH',
    update: CLUSTER,
    origin: 'Highwater',
    doc: 'Whether records are on disk before they are acknowledged. The value auto means true, unless all brokers name a rack, three or more in all, and no rack has min.insync.replicas of the replicas. Transactions flush with any value.',
  }),
  'log.flush.journal.bytes': long(64 * 1024 * 1024, {
    min: 0,
    max: 2 ** 31,
    origin: 'Highwater',
    doc: 'Maximum size of the commit journal of each log directory; 0 disables it. The journal makes new records of many partitions durable with one flush.',
  }),
  'log.flush.interval.messages': long(INT64_MAX, {
    min: 1,
    importance: 'HIGH',
    update: CLUSTER,
    doc: 'Number of unflushed records in a partition at which a replica flushes before it acknowledges.',
  }),
  'log.flush.interval.ms': long(null, {
    min: 0,
    importance: 'HIGH',
    update: CLUSTER,
    doc: 'Age of the oldest unflushed record at which a log is flushed; no acknowledgement waits for that. Default: log.flush.scheduler.interval.ms.',
  }),
  'log.flush.scheduler.interval.ms': long(INT64_MAX, {
    min: 0,
    importance: 'HIGH',
    doc: 'The value of log.flush.interval.ms where that is not set.',
  }),
  'log.flush.offset.checkpoint.interval.ms': int(60_000, {
    min: 0,
    importance: 'HIGH',
    doc: 'How often the recovery points are checkpointed. Crash recovery starts at these offsets.',
  }),
  'log.flush.start.offset.checkpoint.interval.ms': int(60_000, {
    min: 0,
    importance: 'HIGH',
    doc: 'How often the start offsets of the logs are checkpointed.',
  }),
  'log.dir.reserve.bytes': long(64 * 1024 * 1024, {
    min: 0,
    origin: 'Highwater',
    doc: 'Space that each log directory holds back, so that the node can start and delete data on a full disk; at most a sixteenth of the file system, and 0 holds none.',
  }),
  'log.scrub.interval.ms': long(604_800_000, {
    min: -1,
    importance: 'MEDIUM',
    origin: 'Highwater',
    doc: 'Time between the starts of two scrubs; -1 or 0 disables them. A scrub reads and verifies all stored records in the background.',
  }),
  'log.scrub.bytes.per.second': long(8_388_608, {
    min: 1024,
    origin: 'Highwater',
    doc: 'Maximum bytes per second that a scrub reads. It also paces the repair of damaged records from other replicas.',
  }),
}
