/**
 * Encodes and decodes the values in the metadata log, and chooses each record's version by
 * `metadata.version`.
 */
import { assert, present } from '#foundation/base'
import { Reader, WireError, Writer } from '#kafka/codec'
import type { Message } from '#kafka/codec'
import { MetadataError } from '../error.ts'
import { recordSchemas } from './record.ts'
import type { MetadataRecord, MetadataRecordType, RecordValue } from './record.ts'

/**
 * The value of a record in the metadata log: frame version, record type and record version as
 * unsigned varints, then the message (AbstractApiMessageSerde in Apache Kafka). Frame version 0 was
 * the preview of 2.8.
 */
const FRAME_VERSION = 1

const typeByKey: ReadonlyMap<number, MetadataRecordType> = new Map(
  Object.entries(recordSchemas).map(([type, { key }]) => [
    present(key, `Metadata record '${type}' has no type number`),
    type as MetadataRecordType,
  ]),
)

/** The record value for the log, in the record version that `metadataVersion` asks for. */
export function encodeRecord(record: MetadataRecord, metadataVersion: number): Buffer {
  return encodeRecordAs(record, recordVersion(record, metadataVersion))
}

/** The record value in a given record version. */
export function encodeRecordAs(record: MetadataRecord, version: number): Buffer {
  const schema = schemaOf(record.type)
  assert(schema.key !== undefined, `Metadata record '${record.type}' has no type number`)
  const writer = new Writer(128)
  writer.uvarint(FRAME_VERSION)
  writer.uvarint(schema.key)
  writer.uvarint(version)
  schema.encode(writer, version, record.value)
  return writer.toBuffer()
}

/**
 * Reads a record value. Byte fields of the result are views on `value`.
 *
 * @throws MetadataError `UNSUPPORTED_RECORD` or `MALFORMED_RECORD`
 */
export function decodeRecord(value: Buffer): MetadataRecord {
  try {
    return decodeFrame(new Reader(value))
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    throw new MetadataError(
      'MALFORMED_RECORD',
      `Cannot read a metadata record of ${value.length} bytes: ${error.message}`,
      { cause: error },
    )
  }
}

function decodeFrame(reader: Reader): MetadataRecord {
  const frameVersion = reader.uvarint()
  if (frameVersion !== FRAME_VERSION) {
    throw new MetadataError(
      'UNSUPPORTED_RECORD',
      `Cannot read a metadata record: frame version ${frameVersion}, known is ${FRAME_VERSION}`,
    )
  }
  const key = reader.uvarint()
  const version = reader.uvarint()
  const type = typeByKey.get(key)
  if (type === undefined) {
    throw new MetadataError(
      'UNSUPPORTED_RECORD',
      `Cannot read a metadata record: its type is ${key}, which no release of Apache Kafka up to 4.4 has`,
    )
  }
  const schema = schemaOf(type)
  const [first, last] = schema.versions
  if (version < first || version > last) {
    throw new MetadataError(
      'UNSUPPORTED_RECORD',
      `Cannot read a ${schema.name}: version ${version}, known are ${first} to ${last}`,
    )
  }
  const record = { type, value: schema.decode(reader, version) } as MetadataRecord
  if (reader.remaining > 0) {
    throw new WireError(`${reader.remaining} bytes left over after the ${schema.name}`)
  }
  return record
}

function schemaOf(type: MetadataRecordType): Message<unknown, unknown> {
  return recordSchemas[type]
}

/** From this metadata.version on, every record is written with all its fields. */
export const NEWEST_RECORD_VERSIONS_SINCE = 30

/**
 * The record version to write at a given level of `metadata.version` (MetadataVersion in Apache
 * Kafka): every node that may run at that level can read it.
 */
export function recordVersion(record: MetadataRecord, metadataVersion: number): number {
  switch (record.type) {
    case 'registerBroker':
      return registerBrokerVersion(metadataVersion)
    case 'partition':
    case 'partitionChange':
      return partitionVersion(metadataVersion)
    case 'brokerRegistrationChange':
      return registrationChangeVersion(record.value)
    default:
      return 0
  }
}

function registerBrokerVersion(metadataVersion: number): number {
  if (metadataVersion >= 30) return 4 // cordoned log directories
  if (metadataVersion >= 17) return 3 // log directories
  if (metadataVersion >= 8) return 2 // migration from ZooKeeper
  return 1 // controlled shutdown
}

function partitionVersion(metadataVersion: number): number {
  if (metadataVersion >= 23) return 2 // eligible leader replicas
  if (metadataVersion >= 17) return 1 // log directories
  return 0
}

/** The lowest version that has all the fields in use, as Apache Kafka's controllers choose it. */
function registrationChangeVersion(value: RecordValue<'brokerRegistrationChange'>): number {
  if (value.cordonedLogDirs !== null) return 3
  if (value.logDirs.length > 0) return 2
  if (value.inControlledShutdown !== 0) return 1
  return 0
}
