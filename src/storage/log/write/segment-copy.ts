/**
 * Prepares a truncation inside a batch. Rewriting that batch in place could tear the records that
 * must stay. So its segment is copied up to the new end, and the truncation renames the copy over
 * the segment. A crash, and a reader in another process, find either the old file or the new one.
 * Opening the log removes a copy that is left over, as it does after a compaction.
 */
import { readBatchHeader } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import { runReadsAsync } from '../disk/read-steps.ts'
import type { ReadSteps } from '../disk/read-steps.ts'
import { LogError } from '../errors.ts'
import type { LogState } from '../log-state.ts'
import { locateBatch } from '../read/locate.ts'
import type { Segment } from '../segments/segment.ts'

const CHUNK_BYTES = 1024 * 1024

export interface SegmentCopy {
  readonly path: string
  /** The shortened batch, with its position in the file. */
  readonly lastBatch: BatchHeader
}

/**
 * Writes and fsyncs a copy of the segment that ends with `lastBatch`, in the place of the batch
 * with the same base offset. Rejects with DiskError or LogError.
 */
export async function writeSegmentCopy(
  log: LogState,
  segment: Segment,
  lastBatch: Buffer,
  path: string,
): Promise<SegmentCopy> {
  const header = readBatchHeader(lastBatch, 0)
  const location = await runReadsAsync(locateBatch(log, segment, header.baseOffset, false))
  if (location?.baseOffset !== header.baseOffset) throw damagedSegmentError(segment)
  const end = location.position
  const buffer = Buffer.allocUnsafe(Math.min(end, CHUNK_BYTES))
  const file = await log.env.disk.openAsync(path, 'create')
  try {
    if (file.size() > 0) await file.truncateAsync(0)
    for (let position = 0; position < end; position += CHUNK_BYTES) {
      const chunk = buffer.subarray(0, end - position)
      await runReadsAsync(readFully(segment, position, chunk))
      await file.writeAsync([chunk], position)
    }
    await file.writeAsync([lastBatch], end)
    await file.sync()
  } finally {
    file.close()
  }
  return { path, lastBatch: { ...header, position: end } }
}

function* readFully(segment: Segment, position: number, into: Buffer): ReadSteps<void> {
  const sizeBytes = into.length
  const bytes = yield { file: segment.log, position, sizeBytes, into, inPageCache: false }
  if (bytes.length < sizeBytes) throw damagedSegmentError(segment)
}

export function damagedSegmentError({ log }: Segment): LogError {
  return new LogError('CORRUPT', `Cannot truncate inside a batch of ${log.path}: it is damaged`)
}
