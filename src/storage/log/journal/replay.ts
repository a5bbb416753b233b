/**
 * Replays the commit journal after a crash, before any log of the log dir is opened. The journal is
 * a write-ahead file, shared by all logs of the log dir. Each of its frames (one durable write)
 * holds segment bytes that may not have been fsynced in the segments.
 */
import { ZERO_UUID } from '#foundation/base'
import { DiskError } from '#foundation/io'
import type { AsyncDisk, AsyncFile, Telemetry } from '#foundation/io'
import { BATCH_HEADER_SIZE, readBatchHeader, verifyBatch, wholeBatches } from '#kafka/records'
import { readPartitionMetadata } from '../dirs/partition-metadata.ts'
import { LogError } from '../errors.ts'
import { LOG_SUFFIX, offsetFileName } from '../names.ts'
import { journalPath, removeJournal } from './file.ts'
import { decodeHeader, JOURNAL_VERSION, mayHaveFrames, planReplay, readFrames } from './format.ts'
import type { Frame, JournalHeader, DataEntry } from './format.ts'

/**
 * Writes the journal's bytes into the segments, fsyncs them and removes the journal. It is safe to
 * interrupt and repeat, because it always writes the same bytes to the same positions. Rejects with
 * DiskError, or LogError UNREADABLE for an unknown version.
 *
 * @param isOnlyWriter no other broker can have written here, so a batch that differs is damaged
 */
export async function replayJournal(
  disk: AsyncDisk,
  dirPath: string,
  telemetry: Telemetry,
  isOnlyWriter = false,
): Promise<void> {
  const path = journalPath(dirPath)
  if (isMissing(disk, path)) {
    // The previous process may have died before its removal of the journal was durable. A power
    // loss would then bring the journal back, and its replay would undo later truncations. So fsync
    // the directory now.
    await disk.syncDirectory(dirPath)
    return
  }
  const plan = planReplayOfFile(path, disk.readFile(path))
  if (plan.missingFrameCount > 0) {
    const message = `${path}: ${plan.missingFrameCount} frames that were flushed are damaged; their records may be missing from the segments`
    telemetry.log('error', 'log.journal.damaged', message, { frames: plan.missingFrameCount })
  }
  if (plan.hasTornOverlap) {
    const message = `${path}: the last but one frame is not whole. Either the power went while it was written, and nobody was told of it, or the disk has damaged it`
    telemetry.log('warn', 'log.journal.torn', message)
  }
  let bytes = 0
  for (const [name, entries] of plan.writes) {
    bytes += await replayPartition(disk, `${dirPath}/${name}`, entries, telemetry, isOnlyWriter)
  }
  if (bytes > 0) {
    const message = `${path}: wrote ${bytes} bytes into segments of ${plan.writes.size} partitions`
    telemetry.log('info', 'log.journal.replayed', message, { bytes })
  }
  await removeJournal(disk, dirPath)
}

/**
 * Removes a journal found beside a clean-shutdown marker. Such a journal is stale: after a crash, a
 * broker that does not replay journals (such as Apache Kafka) has used the log dir and stopped
 * cleanly. Rejects with DiskError.
 */
export async function discardJournal(
  disk: AsyncDisk,
  dirPath: string,
  telemetry: Telemetry,
): Promise<void> {
  if (disk.exists(journalPath(dirPath))) {
    const message = `${journalPath(dirPath)}: discarded without a replay, because it predates the log dir's clean shutdown`
    telemetry.log('warn', 'log.journal.discarded', message)
  }
  await removeJournal(disk, dirPath)
}

/**
 * Unlike `exists`, throws DiskError if `stat` fails for another reason than a missing file. A
 * replay must not skip a file because of such an error.
 */
function isMissing(disk: AsyncDisk, path: string): boolean {
  return disk.stat(path) === null
}

function planReplayOfFile(path: string, file: Buffer): ReturnType<typeof planReplay> {
  const decoded = decodeHeader(file)
  if (decoded.kind === 'header') return planReplay(readFrames(file, decoded.header))
  if (decoded.kind === 'version') {
    const message = `Cannot replay ${path}: found version ${decoded.version}, wanted ${JOURNAL_VERSION}. Start the Highwater version that wrote it, and shut that down cleanly`
    throw new LogError('UNREADABLE', message)
  }
  // A power loss while the journal was being created may leave it without a header page. Such a
  // file has no frames, so there is nothing to replay.
  if (!mayHaveFrames(file)) return planReplay([])
  const message = `Cannot replay ${path}: its first page is damaged. If you remove the file, the log dir opens, but the last acknowledged records may be lost`
  throw new LogError('UNREADABLE', message)
}

/**
 * Replays the entries of one partition, and returns the number of bytes written. A missing segment
 * is skipped: it was deleted on purpose, because only segments with a durable directory entry use
 * the journal, so a crash cannot have lost the file.
 */
async function replayPartition(
  disk: AsyncDisk,
  path: string,
  entries: readonly DataEntry[],
  telemetry: Telemetry,
  isOnlyWriter: boolean,
): Promise<number> {
  if (isMissing(disk, path)) return 0
  const topicId = readPartitionMetadata(disk, path)
  const entriesOfTopic = entries.filter(
    (entry) => topicId === null || entry.topicId === ZERO_UUID || entry.topicId === topicId,
  )
  let writtenBytes = 0
  for (const [baseOffset, writes] of Map.groupBy(
    entriesOfTopic,
    (entry) => entry.segmentBaseOffset,
  )) {
    const segment = `${path}/${offsetFileName(baseOffset, LOG_SUFFIX)}`
    if (isMissing(disk, segment)) continue
    writtenBytes += await replaySegment(disk, segment, writes, telemetry, isOnlyWriter)
  }
  return writtenBytes
}

async function replaySegment(
  disk: AsyncDisk,
  path: string,
  writes: readonly DataEntry[],
  telemetry: Telemetry,
  isOnlyWriter: boolean,
): Promise<number> {
  const file = disk.open(path, 'write')
  let writtenBytes = 0
  try {
    let sizeBytes = file.size()
    for (const { position, bytes } of writes) {
      if (position > sizeBytes) {
        const message = `${path}: it ends at byte ${sizeBytes}, but was flushed up to byte ${position}; its remaining journal entries are skipped`
        telemetry.log('error', 'log.journal.gap', message)
        break
      }
      const foreignPosition = isOnlyWriter ? null : findForeignBatch(file, position, bytes)
      if (foreignPosition !== null) {
        const message = `${path}: another broker wrote a batch at byte ${foreignPosition} after the crash; the segment's remaining journal entries are skipped`
        telemetry.log('error', 'log.journal.foreign', message)
        break
      }
      // Write the bytes even if the segment already has them: after a failed fsync they may be only
      // in the page cache, and no later fsync would write them to disk.
      await file.writeAsync([bytes], position)
      sizeBytes = Math.max(sizeBytes, position + bytes.length)
      writtenBytes += bytes.length
    }
    await file.sync()
  } catch (error) {
    if (error instanceof DiskError && error.code === 'NO_SPACE') {
      throw new LogError('NO_SPACE', `Cannot replay the journal: ${error.message}`, error)
    }
    throw error
  } finally {
    file.close()
  }
  return writtenBytes
}

/**
 * Returns the position of the first valid batch that another broker (one that ignores the journal,
 * such as Apache Kafka) wrote in place of a journaled batch, or null. Leftovers of a power loss do
 * not count: a partial write, or the old content of a disk block, such as a batch of another log or
 * a batch that was truncated after a leader change.
 */
function findForeignBatch(file: AsyncFile, position: number, bytes: Buffer): number | null {
  for (const batch of wholeBatches(bytes)) {
    const { position: at, sizeBytes } = batch
    const bytesOnDisk = readUpTo(file, position + at, sizeBytes)
    if (bytesOnDisk.equals(bytes.subarray(at, at + sizeBytes))) continue
    if (bytesOnDisk.length < BATCH_HEADER_SIZE) return null
    const { sizeBytes: sizeOnDisk, baseOffset, leaderEpoch } = readBatchHeader(bytesOnDisk, 0)
    if (baseOffset !== batch.baseOffset || leaderEpoch < batch.leaderEpoch) return null
    if (sizeOnDisk < BATCH_HEADER_SIZE || position + at + sizeOnDisk > file.size()) return null
    const batchOnDisk = readUpTo(file, position + at, sizeOnDisk)
    return verifyBatch(batchOnDisk, 0, batchOnDisk.length) === null ? position + at : null
  }
  return null
}

function readUpTo(file: AsyncFile, position: number, sizeBytes: number): Buffer {
  const bytes = Buffer.alloc(sizeBytes)
  return bytes.subarray(0, file.read(bytes, position))
}

export interface JournalFrame extends Frame {
  /** True if a replay after a crash would read this frame. */
  readonly isNeeded: boolean
}

/** Decodes a commit journal for display. `problem` says what is wrong with it, or is null. */
export function readJournal(file: Buffer): {
  readonly header: JournalHeader | null
  readonly frames: readonly JournalFrame[]
  readonly problem: string | null
} {
  const decoded = decodeHeader(file)
  if (decoded.kind !== 'header') {
    const isOtherVersion = decoded.kind === 'version'
    const problem = isOtherVersion
      ? `found version ${decoded.version}, known is ${JOURNAL_VERSION}`
      : mayHaveFrames(file)
        ? 'its first page is damaged'
        : null
    return { header: null, frames: [], problem }
  }
  const frames = readFrames(file, decoded.header)
  const { missingFrameCount, replayStartPosition } = planReplay(frames)
  return {
    header: decoded.header,
    frames: frames.map((frame) => ({
      ...frame,
      isNeeded: frame.logicalPosition >= replayStartPosition,
    })),
    problem:
      missingFrameCount === 0 ? null : `${missingFrameCount} frames that were flushed are damaged`,
  }
}
