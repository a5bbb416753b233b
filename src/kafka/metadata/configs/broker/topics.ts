import { bool, choice, int, long, short } from '../definition.ts'
import { RECORD_BYTES_MAX } from '../topic/topic-configs.ts'

const CLUSTER = 'cluster-wide'
const TYPES = ['uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer'] as const

/** Topic creation and deletion, and defaults for replication, batch size and compression. */
export const topicDefaultConfigs = {
  'auto.create.topics.enable': bool(true, {
    importance: 'HIGH',
    doc: 'Creates a topic when a client asks for the metadata of one that does not exist, and allows that in its request.',
  }),
  'delete.topic.enable': bool(true, {
    importance: 'HIGH',
    doc: 'Lets clients delete topics. The value of the active controller counts.',
  }),
  'num.partitions': int(1, {
    min: 1,
    doc: 'Number of partitions of a topic that is created without one. The value of the active controller counts.',
  }),
  'max.cluster.partitions': int(100_000, {
    min: 1,
    update: CLUSTER,
    origin: 'Highwater',
    doc: 'The controller refuses new topics and partitions beyond this many partitions in the cluster. Replicas and the internal topics do not count, and existing partitions keep working. The value of the active controller counts.',
  }),
  'default.replication.factor': int(1, {
    update: CLUSTER,
    doc: 'Number of replicas of a topic that is created without one. Unless it is set, such a topic gets a replica on each registered broker, up to replication.factor. The value of the active controller counts.',
  }),
  'replication.factor': short(3, {
    min: 1,
    update: CLUSTER,
    origin: 'Highwater',
    doc: 'Number of replicas of a topic that is created without one, unless default.replication.factor is set. Unlike that key, it lets a smaller cluster create topics, with a replica on each broker. It is not read from the environment, where applications use that name. The value of the active controller counts.',
  }),
  'min.insync.replicas': int(1, {
    min: 1,
    importance: 'HIGH',
    update: CLUSTER,
    doc: 'How many replicas must be in sync for a write with acks=all. A partition with fewer replicas than this needs all that it has. Unless it is set, it is 2 for a partition with three replicas or more, and otherwise 1.',
  }),
  'unclean.leader.election.enable': bool(false, {
    importance: 'HIGH',
    update: CLUSTER,
    doc: 'Lets a replica that is out of sync become leader when no other is left, which may lose acknowledged records. The value of the active controller counts, so set it for all brokers.',
  }),
  'unclean.leader.election.interval.ms': long(300_000, {
    min: 1,
    internal: true,
    doc: 'How often the controller looks for partitions that an unclean election would bring back.',
  }),
  'message.max.bytes': int(1_048_588, {
    min: 0,
    importance: 'HIGH',
    update: CLUSTER,
    doc: 'Maximum size of a record batch, after compression.',
  }),
  'max.decompressed.message.bytes': int(RECORD_BYTES_MAX, {
    min: 1,
    max: RECORD_BYTES_MAX,
    update: CLUSTER,
    doc: 'Maximum size of one produced record of a compressed batch, after decompression. The default is no limit.',
  }),
  'compression.type': choice('producer', TYPES, {
    importance: 'HIGH',
    update: CLUSTER,
    doc: 'How batches are stored: as the producer compressed them (producer), or recompressed to the codec named here.',
  }),
  'compression.gzip.level': int(-1, {
    min: 1,
    max: 9,
    or: -1,
    update: CLUSTER,
    doc: 'Compression level of gzip where compression.type is gzip; -1 is the default of the codec.',
  }),
  'compression.lz4.level': int(9, {
    min: 1,
    max: 17,
    update: CLUSTER,
    doc: 'Compression level of lz4 where compression.type is lz4.',
  }),
  'compression.zstd.level': int(3, {
    min: -131_072,
    max: 22,
    update: CLUSTER,
    doc: 'Compression level of zstd where compression.type is zstd.',
  }),
}
