/** Decodes records for display: control, metadata, group and offset, and application records. */
import { Reader } from '#kafka/codec'
import type { Message } from '#kafka/codec'
import { readKey } from '#kafka/coordinator-records'
import { coordinatorTopics, decodeRecord } from '#kafka/metadata'
import { ABORT, COMMIT, coordinatorEpochOf, isControl, readControlRecord } from '#kafka/records'
import type { BatchHeader, RecordView } from '#kafka/records'
import {
  controlTypes,
  KRaftVersionRecord,
  LeaderChangeMessage,
  SnapshotFooterRecord,
  SnapshotHeaderRecord,
  VotersRecord,
} from '#broker/quorum'
import { bytesToJson } from '#client/decoding'
import { readInternalRecord } from '#client/decoding/internal'
import type { RecordKind } from './file-kind.ts'
import type { Item } from './item.ts'
import { HIDDEN, withoutSecrets } from './secrets.ts'

/**
 * Returns the decoder for this kind of record. A record that fails to decode is shown raw, with the
 * error.
 */
export function recordDecoder(kind: RecordKind): (record: RecordView, header: BatchHeader) => Item {
  const show = {
    metadata: metadataItem,
    groupOffsets: groupItem,
    shareState: internalItem(coordinatorTopics['share partition'].name),
    plain: plainItem,
  }[kind]
  return (record, header) => {
    try {
      return isControl(header) ? controlItem(record) : show(record)
    } catch (error) {
      // A metadata record (frame version 1) may hold a secret, even if we cannot decode it.
      const hidden = kind === 'metadata' && record.value?.[0] === 1 && { payload: HIDDEN }
      return { ...plainItem(record), ...hidden, problem: (error as Error).message }
    }
  }
}

function plainItem({ offset, timestampMs, key, value, headers }: RecordView): Item {
  return {
    kind: 'record',
    offset,
    ts: timestampMs,
    ...(headers.length > 0 && {
      headers: headers.flatMap((header) => [header.key, bytesToJson(header.value)]),
    }),
    key: bytesToJson(key),
    payload: bytesToJson(value),
  }
}

function metadataItem({ offset, timestampMs, value }: RecordView): Item {
  if (value === null) throw new Error('a metadata record without a value')
  const record = decodeRecord(value)
  return {
    kind: 'record',
    offset,
    ts: timestampMs,
    type: record.type,
    value: withoutSecrets(record),
  }
}

/** Schemas of control records by type. */
const CONTROL_SCHEMAS: ReadonlyMap<number, Message<unknown, never>> = new Map<
  number,
  Message<unknown, never>
>([
  [controlTypes.leaderChange, LeaderChangeMessage],
  [controlTypes.snapshotHeader, SnapshotHeaderRecord],
  [controlTypes.snapshotFooter, SnapshotFooterRecord],
  [controlTypes.kraftVersion, KRaftVersionRecord],
  [controlTypes.kraftVoters, VotersRecord],
])

function controlItem(record: RecordView): Item {
  const { type, value } = readControlRecord(record)
  const base = { kind: 'control', offset: record.offset, ts: record.timestampMs }
  if (type === ABORT || type === COMMIT) {
    const coordinatorEpoch = coordinatorEpochOf(record)
    return { ...base, type: type === COMMIT ? 'commit' : 'abort', coordinatorEpoch }
  }
  const schema = CONTROL_SCHEMAS.get(type)
  if (schema === undefined) return { ...base, type, value: bytesToJson(value) }
  // Each value begins with its version.
  const version = Math.min(value.readInt16BE(0), schema.versions[1])
  return { ...base, type: schema.name, value: schema.decode(new Reader(value), version) }
}

/** A record with its bytes and their meaning. */
function internalItem(topic: string): (record: RecordView) => Item {
  return (record) => ({ ...plainItem(record), ...readInternalRecord(topic, record) })
}

/** Offsets and classic groups are shown without their bytes. */
function groupItem(record: RecordView): Item {
  const read = readInternalRecord(coordinatorTopics.group.name, record)
  const isClassic = record.key !== null && readKey(record.key) !== null
  const base = { kind: 'record', offset: record.offset, ts: record.timestampMs }
  return { ...(isClassic ? base : plainItem(record)), ...read }
}
