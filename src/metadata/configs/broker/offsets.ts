import { int, long, short } from '../definition.ts'

/** Committed offsets and the topic that holds them. */
export const offsetConfigs = {
  'offsets.topic.num.partitions': int(50, {
    min: 1,
    importance: 'HIGH',
    doc: 'Number of partitions with which __consumer_offsets is created. Once it exists, its own number counts.',
  }),
  'offsets.topic.replication.factor': short(3, {
    min: 1,
    importance: 'HIGH',
    doc: 'Number of replicas with which __consumer_offsets is created. It is created only when that many brokers exist.',
  }),
  'offsets.topic.segment.bytes': int(104_857_600, {
    min: 1,
    importance: 'HIGH',
    doc: 'The segment.bytes with which __consumer_offsets is created. To keep loading quick, a node closes its segments at 4 MiB even if this is larger.',
  }),
  'offsets.topic.compression.codec': int(0, {
    min: 0,
    max: 4,
    importance: 'HIGH',
    doc: 'Codec of the offsets topic: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.',
  }),
  'offsets.load.buffer.size': int(5_242_880, {
    min: 1,
    importance: 'HIGH',
    doc: 'Bytes read at a time when groups are loaded.',
  }),
  'offsets.commit.timeout.ms': int(5000, {
    min: 1,
    importance: 'HIGH',
    doc: 'How long a commit waits for its replicas.',
  }),
  'offsets.retention.minutes': int(10_080, {
    min: 1,
    importance: 'HIGH',
    doc: 'How long the offsets of a group are kept after its last member left. For a group that never had members, or a topic that it does not read any more, the time counts from the commit. The offsets of a share group never expire; one that has neither offsets nor members is kept this long.',
  }),
  'offsets.retention.check.interval.ms': long(600_000, {
    min: 1,
    importance: 'HIGH',
    doc: 'How often to check for expired offsets.',
  }),
  'offset.metadata.max.bytes': int(4096, {
    importance: 'HIGH',
    doc: 'Maximum length, in characters, of the metadata that a client may commit with an offset.',
  }),
}
