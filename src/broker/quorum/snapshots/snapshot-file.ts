/**
 * Snapshots of the metadata log (KIP-630): the name `<end offset, 20 digits>-<epoch, 10
 * digits>.checkpoint` and the content. Batches are those of the log, with offsets counted from 0: a
 * control batch with header (and, from kraft.version 1 on, kraft.version and voters), data batches,
 * a control batch with the footer. There is no checksum over the file: each batch has its own, and
 * a file without footer is not whole.
 */
import { Reader } from '#kafka/codec'
import type { MetadataRecord } from '#kafka/metadata'
import {
  buildControlBatch,
  offsetEndOf,
  readBatchHeader,
  readControlRecord,
  readRecords,
  verifyBatch,
  isControl,
} from '#kafka/records'
import type { BatchHeader, ControlDraft } from '#kafka/records'
import { messageOf } from '../error.ts'
import {
  controlTypes,
  SnapshotFooterRecord,
  SnapshotHeaderRecord,
} from '../storage/control-records.ts'
import {
  buildMetadataBatch,
  applyControlBatch,
  noControlState,
  quorumDrafts,
  readMetadataRecords,
} from '../storage/metadata-batch.ts'
import type { ControlState } from '../storage/metadata-batch.ts'

/** The state after all records below `offsetEnd`; `epoch` is that of the last of them. */
export interface SnapshotId {
  readonly offsetEnd: number
  readonly epoch: number
}

/** Written by formatting: it holds the first voters, and covers no records of the log. */
export const BOOTSTRAP_SNAPSHOT: SnapshotId = { offsetEnd: 0, epoch: 0 }

/**
 * The feature levels that the first leader writes into an empty log; lies in the metadata log dir
 * itself.
 */
export const BOOTSTRAP_FILE = 'bootstrap.checkpoint'

const SUFFIX = '.checkpoint'
const NAME = /^(\d{20})-(\d{10})\.checkpoint$/

export function snapshotFileName({ offsetEnd, epoch }: SnapshotId): string {
  return `${String(offsetEnd).padStart(20, '0')}-${String(epoch).padStart(10, '0')}${SUFFIX}`
}

/** Null: not the name of a finished snapshot. */
export function parseSnapshotFileName(name: string): SnapshotId | null {
  const match = NAME.exec(name)
  return match === null ? null : { offsetEnd: Number(match[1]), epoch: Number(match[2]) }
}

export function isBootstrap({ offsetEnd, epoch }: SnapshotId): boolean {
  return offsetEnd === BOOTSTRAP_SNAPSHOT.offsetEnd && epoch === BOOTSTRAP_SNAPSHOT.epoch
}

export interface SnapshotDraft {
  /** The leader epoch in the headers of the file's batches. */
  readonly epoch: number
  /** Timestamp of the last log batch that the snapshot covers. */
  readonly lastContainedLogTimestampMs: number
  readonly nowMs: number
  readonly controlState: ControlState
  /** Framed metadata records. */
  readonly values: Iterable<Buffer>
}

/** Small enough that encoding one does not block the event loop, large enough to need few. */
const DATA_BATCH_SIZE = 256 * 1024

/** Encodes the snapshot file, one batch at a time. */
export function* encodeSnapshot(draft: SnapshotDraft): Generator<Buffer> {
  const { epoch: leaderEpoch, nowMs: timestampMs, controlState } = draft
  const header = SnapshotHeaderRecord.toBuffer(0, {
    version: 0,
    lastContainedLogTimestamp: draft.lastContainedLogTimestampMs,
  })
  const drafts: ControlDraft[] = [{ type: controlTypes.snapshotHeader, value: header }]
  if (controlState.kraftVersion > 0)
    drafts.push(...quorumDrafts(controlState.kraftVersion, controlState.voters ?? []))
  yield buildControlBatch(drafts, { baseOffset: 0, leaderEpoch, timestampMs })

  let baseOffset = drafts.length
  let pending: Buffer[] = []
  let pendingBytes = 0
  const flush = (): Buffer => {
    const batch = buildMetadataBatch(pending, { baseOffset, leaderEpoch, timestampMs })
    baseOffset += pending.length
    pending = []
    pendingBytes = 0
    return batch
  }
  for (const value of draft.values) {
    if (pendingBytes + value.length > DATA_BATCH_SIZE && pending.length > 0) yield flush()
    pending.push(value)
    pendingBytes += value.length
  }
  if (pending.length > 0) yield flush()
  const footer = SnapshotFooterRecord.toBuffer(0, { version: 0 })
  const footerDraft = { type: controlTypes.snapshotFooter, value: footer }
  yield buildControlBatch([footerDraft], { baseOffset, leaderEpoch, timestampMs })
}

export interface Snapshot {
  readonly lastContainedLogTimestampMs: number
  readonly controlState: ControlState
  /** Decodes the metadata records lazily. Throws MetadataError. */
  records(): Generator<MetadataRecord>
}

/**
 * Checks the whole file: every batch, offsets without gaps, header first, footer last. A string
 * says what is wrong.
 */
export function decodeSnapshot(buffer: Buffer): Snapshot | string {
  const headers: BatchHeader[] = []
  let offset = 0
  for (let position = 0; position < buffer.length;) {
    const problem = verifyBatch(buffer, position, buffer.length)
    if (problem !== null) return `the batch at byte ${position}: ${problem.message}`
    const header = readBatchHeader(buffer, position)
    if (header.baseOffset !== offset) {
      return `the batch at byte ${position} has offset ${header.baseOffset}, wanted ${offset}`
    }
    headers.push(header)
    offset = offsetEndOf(header)
    position += header.sizeBytes
  }
  try {
    return assembleSnapshot(buffer, headers)
  } catch (error) {
    return messageOf(error)
  }
}

function assembleSnapshot(buffer: Buffer, headers: readonly BatchHeader[]): Snapshot | string {
  const first = firstControl(buffer, headers[0])
  if (first?.type !== controlTypes.snapshotHeader) return 'it does not begin with a snapshot header'
  const last = firstControl(buffer, headers.at(-1))
  if (last?.type !== controlTypes.snapshotFooter) return 'it does not end with a snapshot footer'
  const header = SnapshotHeaderRecord.decode(new Reader(first.value), 0)
  return {
    lastContainedLogTimestampMs: header.lastContainedLogTimestamp,
    controlState: headers.reduce(
      (controlState, batch) => applyControlBatch(controlState, buffer, batch),
      noControlState,
    ),
    *records() {
      for (const batch of headers) yield* readMetadataRecords(buffer, batch)
    },
  }
}

function firstControl(
  buffer: Buffer,
  header: BatchHeader | undefined,
): { readonly type: number; readonly value: Buffer } | null {
  if (header === undefined || !isControl(header)) return null
  const record = readRecords(buffer, header)[0]
  return record === undefined ? null : readControlRecord(record)
}
