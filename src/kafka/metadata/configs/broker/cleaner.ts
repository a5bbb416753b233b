import { INT64_MAX } from '#foundation/base'
import { bool, double, int, long } from '../definition.ts'

const CLUSTER = 'cluster-wide'

/** Compaction. */
export const cleanerConfigs = {
  'log.cleaner.enable': bool(true, {
    doc: 'Enables log compaction. Without it, compacted topics, including the offsets topic, grow without limit.',
  }),
  'log.cleaner.threads': int(1, {
    min: 0,
    update: CLUSTER,
    doc: 'Number of logs that are compacted at the same time; 0 stops compaction.',
  }),
  'log.cleaner.io.max.bytes.per.second': double(Number.MAX_VALUE, {
    update: CLUSTER,
    doc: 'Maximum bytes per second that compaction reads and writes. The default is no limit.',
  }),
  'log.cleaner.dedupe.buffer.size': long(134_217_728, {
    update: CLUSTER,
    doc: 'Bytes of memory for the key maps of compaction, divided by log.cleaner.threads; each needs at least 1 MiB.',
  }),
  'log.cleaner.io.buffer.size': int(524_288, {
    min: 0,
    update: CLUSTER,
    doc: 'Bytes of memory for the records that compaction reads and writes, divided by log.cleaner.threads.',
  }),
  'log.cleaner.io.buffer.load.factor': double(0.9, {
    update: CLUSTER,
    doc: 'Share of a key map that compaction fills before it leaves the rest of a log to the next round.',
  }),
  'log.cleaner.backoff.ms': long(15_000, {
    min: 0,
    update: CLUSTER,
    doc: 'How long to wait when no log needs compaction.',
  }),
  'log.cleaner.min.cleanable.ratio': double(0.5, {
    min: 0,
    max: 1,
    update: CLUSTER,
    doc: 'Share of a log that must be uncompacted before it is worth compacting.',
  }),
  'log.cleaner.delete.retention.ms': long(86_400_000, {
    min: 0,
    update: CLUSTER,
    doc: 'How long a compacted topic keeps tombstones.',
  }),
  'log.cleaner.min.compaction.lag.ms': long(0, {
    min: 0,
    update: CLUSTER,
    doc: 'Time for which a record is safe from compaction.',
  }),
  'log.cleaner.max.compaction.lag.ms': long(INT64_MAX, {
    min: 1,
    update: CLUSTER,
    doc: 'Time after which a record becomes due for compaction.',
  }),
}
