/** Opens the metadata log, and reads its batches for the `MetadataListener` and for the history of the voters. */
import { METADATA_TOPIC_ID, partitionName } from '#foundation/base'
import type { CommittedBatch } from '#kafka/metadata'
import { lastOffsetOf, offsetEndOf, wholeBatches } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import { LOG_CONFIG_DEFAULTS } from '#storage/log'
import type { LogConfig, LogManager, PartitionLog } from '#storage/log'
import type { EpochStart, LogShape } from '../core/log-shape.ts'
import type { ControlStateAt } from '../core/state.ts'
import { QuorumError } from '../error.ts'
import type { SnapshotId } from '../snapshots/snapshot-file.ts'
import {
  applyControlBatch,
  METADATA_BATCH_SIZE_MAX,
  readMetadataRecords,
} from './metadata-batch.ts'
import type { ControlState } from './metadata-batch.ts'

/** What the quorum uses of its log. */
export type MetadataLog = Pick<
  PartitionLog,
  | 'dir'
  | 'isUsable'
  | 'failDir'
  | 'logStart'
  | 'logEnd'
  | 'latestEpoch'
  | 'sizeBytes'
  | 'highWatermark'
  | 'append'
  | 'appendFollower'
  | 'assignEpoch'
  | 'durableEnd'
  | 'epochAt'
  | 'epochEndOffset'
  | 'read'
  | 'whenDurable'
  | 'truncateFully'
  | 'truncateTo'
  | 'deleteRecordsBefore'
  | 'roll'
>

export const METADATA_LOG = { topic: '__cluster_metadata', partition: 0 } as const
/** Name of the metadata log's directory within its log dir. */
export const METADATA_LOG_DIRECTORY = partitionName(METADATA_LOG)

/**
 * Opens `__cluster_metadata-0` in the metadata log dir; it is made if it is missing.
 *
 * @param options `metadata.log.segment.bytes` and `metadata.log.segment.ms`, as far as they differ
 *   from Kafka's defaults
 */
export function openMetadataLog(
  logs: LogManager,
  metadataLogDir: string,
  options: Partial<Pick<LogConfig, 'segmentBytes' | 'segmentMs'>> = {},
): Promise<PartitionLog> {
  const config: LogConfig = {
    ...LOG_CONFIG_DEFAULTS,
    ...options,
    maxMessageBytes: METADATA_BATCH_SIZE_MAX,
    // Segments are deleted only when a snapshot covers them, never by normal retention.
    cleanupDelete: false,
    retentionMs: -1,
  }
  const { topic, partition } = METADATA_LOG
  return logs.openMetadataLog(metadataLogDir, topic, partition, METADATA_TOPIC_ID, config)
}

const CHUNK_SIZE = 1024 * 1024

/** Whole batches from `offset` on, up to `offsetEndMax`. Throws QuorumError `DAMAGED`. */
export async function readChunk(
  log: MetadataLog,
  offset: number,
  offsetEndMax: number,
): Promise<{ readonly buffer: Buffer; readonly offsetEnd: number }> {
  const options = { maxBytes: CHUNK_SIZE, offsetEndMax, minOneBatch: true }
  const result = await log.read(offset, options)
  if (result.kind === 'batches' && result.offsetEnd > offset) return result
  const found =
    result.kind === 'corrupt'
      ? result.message
      : `the log has nothing there, but should reach up to ${offsetEndMax}`
  throw new QuorumError('DAMAGED', `Cannot read the metadata log at offset ${offset}: ${found}`)
}

/** Returns `first`, followed by each change that control batches make from `offset` on. */
export async function readControlHistory(
  log: MetadataLog,
  offset: number,
  first: ControlState,
): Promise<ControlStateAt[]> {
  const { logEnd } = log
  const controlHistory: ControlStateAt[] = [{ offsetEnd: offset, controlState: first }]
  let controlState = first
  while (offset < logEnd) {
    const { buffer, offsetEnd } = await readChunk(log, offset, logEnd)
    for (const header of wholeBatches(buffer)) {
      const after = applyControlBatch(controlState, buffer, header)
      if (after !== controlState)
        controlHistory.push({ offsetEnd: offsetEndOf(header), controlState: after })
      controlState = after
    }
    offset = offsetEnd
  }
  return controlHistory
}

/**
 * Builds the core's view of the log. It starts at the first offset whose epoch is known.
 *
 * @param snapshots oldest first, without the bootstrap snapshot
 */
export function shapeOf(log: MetadataLog, snapshots: readonly SnapshotId[]): LogShape {
  const { logEnd, durableEnd } = log
  const start = firstKnown(log)
  const epochs: EpochStart[] = []
  for (let offset = start; offset < logEnd;) {
    const epoch = log.epochAt(offset)
    const { endOffset } = log.epochEndOffset(epoch)
    if (epoch < 0 || endOffset <= offset) throw unknownEpoch(log, offset)
    epochs.push({ epoch, startOffset: offset })
    offset = endOffset
  }
  const newest = snapshots.at(-1) ?? null
  const snapshotEpoch = snapshots.find(({ offsetEnd }) => offsetEnd === start)?.epoch
  // Without a snapshot at the start, assume the first record's epoch. This is safe, because an
  // earlier record with that epoch can only come from the same leader.
  const baseEpoch = snapshotEpoch ?? (start === 0 ? 0 : (epochs[0]?.epoch ?? newest?.epoch ?? 0))
  return {
    base: { offsetEnd: start, epoch: baseEpoch },
    epochs,
    end: logEnd,
    durableEnd: Math.min(durableEnd, logEnd),
    snapshot: newest,
  }
}

/**
 * The first offset with a known epoch. It can be above the log start: deleting from the front trims
 * the epochs exactly, but segments only as whole files.
 */
function firstKnown(log: MetadataLog): number {
  const { logStart, logEnd } = log
  if (logStart >= logEnd || log.epochAt(logStart) >= 0) return logStart
  // No leader has epoch 0, so its end offset is the start of the first known epoch.
  return Math.max(logStart, log.epochEndOffset(0).endOffset)
}

function unknownEpoch({ dir }: MetadataLog, offset: number): QuorumError {
  const message = `Cannot follow the metadata log in ${dir}: nobody knows which leader wrote offset ${offset}`
  return new QuorumError('DAMAGED', message)
}

/** The batches of a chunk, decoded. Throws MetadataError or QuorumError `DAMAGED`. */
export function committedBatches(buffer: Buffer): CommittedBatch[] {
  return Array.from(wholeBatches(buffer), (header) => committedBatch(buffer, header))
}

/** Decodes one batch. Throws MetadataError or QuorumError `DAMAGED`. */
export function committedBatch(buffer: Buffer, header: BatchHeader): CommittedBatch {
  return {
    offsetLast: lastOffsetOf(header),
    epoch: header.leaderEpoch,
    timestampMs: header.maxTimestamp,
    records: readMetadataRecords(buffer, header),
  }
}
