import { INT64_MAX } from '../../../base/index.ts'
import { bool, choice, int, long } from '../definition.ts'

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
