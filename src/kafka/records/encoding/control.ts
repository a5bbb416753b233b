/**
 * Builds and reads control records: end-of-transaction markers and the records of Raft. Their key
 * is a version and a type, both int16 (org.apache.kafka.common.record.ControlRecordType). They take
 * offsets and are never compressed.
 */
import { buildBatch } from './build.ts'
import { RecordsError } from '../error.ts'
import { isControl } from '../batch/header.ts'
import type { BatchHeader } from '../batch/header.ts'
import { readRecords } from './read.ts'
import type { RecordView } from './read.ts'

/** The types of transaction markers. The metadata quorum uses the types from 2 upward. */
export const ABORT = 0
export const COMMIT = 1

const KEY_SIZE = 4
const KEY_VERSION = 0
const MARKER_VERSION = 0
const MARKER_SIZE = 6

export interface ControlDraft {
  /** {@link ABORT}, {@link COMMIT}, or a type of the quorum. */
  readonly type: number
  /** Encoded with the schema that belongs to `type`. */
  readonly value: Buffer
}

export interface ControlRecord {
  readonly type: number
  readonly value: Buffer
}

export interface ControlBatchOptions {
  /** Default 0. The log sets the real offset on append. */
  readonly baseOffset?: number
  /** Default -1. The log sets the real epoch on append. */
  readonly leaderEpoch?: number
  readonly timestampMs: number
}

/** Builds a batch of control records, as the metadata quorum writes them. */
export function buildControlBatch(
  records: readonly ControlDraft[],
  options: ControlBatchOptions,
): Buffer {
  const drafts = records.map(({ type, value }) => ({ key: keyOf(type), value }))
  return buildBatch(drafts, { ...options, control: true })
}

export interface EndTransactionMarker {
  readonly commit: boolean
  /** Epoch of the coordinator that ended the transaction. A higher epoch fences that coordinator. */
  readonly coordinatorEpoch: number
  readonly producerId: number
  readonly producerEpoch: number
}

/** Builds the batch that ends a transaction in one partition: one marker, with no sequence number. */
export function buildEndTransactionMarker(
  marker: EndTransactionMarker,
  options: ControlBatchOptions,
): Buffer {
  const value = Buffer.allocUnsafe(MARKER_SIZE)
  value.writeInt16BE(MARKER_VERSION, 0)
  value.writeInt32BE(marker.coordinatorEpoch, 2)
  return buildBatch([{ key: keyOf(marker.commit ? COMMIT : ABORT), value }], {
    ...options,
    producerId: marker.producerId,
    producerEpoch: marker.producerEpoch,
    transactional: true,
    control: true,
  })
}

/**
 * Reads the type and value of a control record. It accepts newer key versions, because they only
 * add fields (KIP-98).
 *
 * @throws RecordsError `RECORDS_DAMAGED`
 */
export function readControlRecord(record: RecordView): ControlRecord {
  const { key, value, offset } = record
  if (key === null || key.length < KEY_SIZE || key.readInt16BE(0) < KEY_VERSION || value === null) {
    throw damaged(offset, 'its key or value is malformed')
  }
  return { type: key.readInt16BE(2), value }
}

/**
 * The coordinator epoch in the value of an {@link ABORT} or {@link COMMIT} record.
 *
 * @throws RecordsError `RECORDS_DAMAGED`
 */
export function coordinatorEpochOf(record: RecordView): number {
  const { value, offset } = record
  if (value === null || value.length < MARKER_SIZE || value.readInt16BE(0) < MARKER_VERSION) {
    throw damaged(offset, 'its value is malformed')
  }
  return value.readInt32BE(2)
}

/**
 * False also for a control batch that compaction has emptied, because that ends no transaction.
 *
 * @throws RecordsError `RECORDS_DAMAGED`
 */
export function isAbortMarker(buffer: Buffer, header: BatchHeader): boolean {
  const record = isControl(header) ? readRecords(buffer, header)[0] : undefined
  return record !== undefined && readControlRecord(record).type === ABORT
}

function keyOf(type: number): Buffer {
  const key = Buffer.allocUnsafe(KEY_SIZE)
  key.writeInt16BE(KEY_VERSION, 0)
  key.writeInt16BE(type, 2)
  return key
}

function damaged(offset: number, what: string): RecordsError {
  return new RecordsError(
    'RECORDS_DAMAGED',
    `Cannot read the control record at offset ${offset}: ${what}`,
  )
}
