/** What a crash left in a journal is put where it belongs, before any log of the dir is opened. */
import { ZERO_UUID } from '../../base/index.ts'
import { DiskError } from '../../io/index.ts'
import type { AwaitedDisk, AwaitedFile, Telemetry } from '../../io/index.ts'
import {
  BATCH_HEADER_SIZE,
  readBatchHeader,
  verifyBatch,
  wholeBatches,
} from '../../records/index.ts'
import { LogError } from '../errors.ts'
import { journalPath, removeJournal } from './file.ts'
import { decodeHeader, mayHaveFrames, planReplay, readFrames } from './format.ts'
import type { WrittenEntry } from './format.ts'
import { LOG_SUFFIX, offsetFileName } from '../names.ts'
import { readPartitionMetadata } from '../dirs/partition-metadata.ts'

/**
 * Writes what the journal of a log dir holds into the segments and syncs them; then the journal goes. Doing it twice, or being interrupted, changes
 * nothing: the segments get the bytes that they were given before. Rejects with DiskError; LogError UNREADABLE for a journal that this version does not know.
 */
export async function replayJournal(
  disk: AwaitedDisk,
  dirPath: string,
  telemetry: Telemetry,
): Promise<void> {
  const path = journalPath(dirPath)
  if (!disk.exists(path)) {
    // Whoever removed the last one may have been killed before that was durable: what is cut from now on would come back with it.
    await disk.syncDirectory(dirPath)
    return
  }
  const plan = planOf(path, disk.readFile(path))
  if (plan.missing > 0) {
    const message = `${path}: ${plan.missing} frames that were flushed are damaged; what they held may be missing in the segments`
    telemetry.log('error', 'log.journal.damaged', message, { frames: plan.missing })
  }
  let bytes = 0
  for (const [name, entries] of plan.writes) {
    bytes += await replayPartition(disk, `${dirPath}/${name}`, entries, telemetry)
  }
  if (bytes > 0) {
    const message = `${path}: wrote ${bytes} bytes into segments of ${plan.writes.size} partitions`
    telemetry.log('info', 'log.journal.replayed', message, { bytes })
  }
  await removeJournal(disk, dirPath)
}

/**
 * After a clean stop there is none. One that is there was left by a process that crashed before another, which knows no journals, opened the dir and
 * stopped in order: what it says is out of date. Rejects with DiskError.
 */
export async function discardJournal(
  disk: AwaitedDisk,
  dirPath: string,
  telemetry: Telemetry,
): Promise<void> {
  if (disk.exists(journalPath(dirPath))) {
    const message = `${journalPath(dirPath)}: older than the clean stop of the log dir, and not replayed`
    telemetry.log('warn', 'log.journal.discarded', message)
  }
  await removeJournal(disk, dirPath)
}

function planOf(path: string, file: Buffer): ReturnType<typeof planReplay> {
  const reading = decodeHeader(file)
  if (reading.kind === 'header') return planReplay(readFrames(file, reading.header))
  if (reading.kind === 'version') {
    const message = `Cannot replay ${path}: found version ${reading.version}, wanted 1. Start the Highwater that wrote it once, and stop it`
    throw new LogError('UNREADABLE', message)
  }
  // A power cut may take the first page of a journal that is being made; there are no frames then.
  if (!mayHaveFrames(file)) return planReplay([])
  const message = `Cannot replay ${path}: its first page is damaged. Without the file the log dir opens, and may lack what was acknowledged last`
  throw new LogError('UNREADABLE', message)
}

/** Bytes written. A segment that is not there was removed: names are synced before a journal takes what is in the file. */
async function replayPartition(
  disk: AwaitedDisk,
  path: string,
  entries: readonly WrittenEntry[],
  telemetry: Telemetry,
): Promise<number> {
  if (!disk.exists(path)) return 0
  const topicId = readPartitionMetadata(disk, path)
  const mine = entries.filter(
    (entry) => topicId === null || entry.topicId === ZERO_UUID || entry.topicId === topicId,
  )
  let written = 0
  for (const [baseOffset, writes] of Map.groupBy(mine, (entry) => entry.segmentBaseOffset)) {
    const segment = `${path}/${offsetFileName(baseOffset, LOG_SUFFIX)}`
    if (!disk.exists(segment)) continue
    written += await replaySegment(disk, segment, writes, telemetry)
  }
  return written
}

async function replaySegment(
  disk: AwaitedDisk,
  path: string,
  writes: readonly WrittenEntry[],
  telemetry: Telemetry,
): Promise<number> {
  const file = disk.open(path, 'write')
  let written = 0
  try {
    let sizeBytes = file.size()
    for (const { position, bytes } of writes) {
      if (position > sizeBytes) {
        const message = `${path}: it ends at byte ${sizeBytes}, though all up to ${position} was flushed; the journal's bytes behind that are of no use`
        telemetry.log('error', 'log.journal.gap', message)
        break
      }
      const foreign = foreignBatch(file, position, bytes)
      if (foreign !== null) {
        const message = `${path}: at byte ${foreign} it has a batch that another broker wrote since; the journal is not replayed from there on`
        telemetry.log('error', 'log.journal.foreign', message)
        break
      }
      // Also what is there already: a process whose sync failed may have left pages that only look as if they were on the device.
      await file.writeLater([bytes], position)
      sizeBytes = Math.max(sizeBytes, position + bytes.length)
      written += bytes.length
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
  return written
}

/**
 * Position of the first whole batch that somebody has written in the place of one that the journal has; null when there is none. What a power cut leaves there is a
 * part of what was written, or nothing, or what the block held before: a batch of another place in some log, or one that was cut off here by a later leader.
 */
function foreignBatch(file: AwaitedFile, position: number, bytes: Buffer): number | null {
  for (const batch of wholeBatches(bytes)) {
    const { position: at, sizeBytes } = batch
    const found = readUpTo(file, position + at, sizeBytes)
    if (found.equals(bytes.subarray(at, at + sizeBytes))) continue
    if (found.length < BATCH_HEADER_SIZE) return null
    const { sizeBytes: sizeFound, baseOffset, leaderEpoch } = readBatchHeader(found, 0)
    if (baseOffset !== batch.baseOffset || leaderEpoch < batch.leaderEpoch) return null
    if (sizeFound < BATCH_HEADER_SIZE || position + at + sizeFound > file.size()) return null
    const whole = readUpTo(file, position + at, sizeFound)
    return verifyBatch(whole, 0, whole.length) === null ? position + at : null
  }
  return null
}

function readUpTo(file: AwaitedFile, position: number, sizeBytes: number): Buffer {
  const bytes = Buffer.alloc(sizeBytes)
  return bytes.subarray(0, file.read(bytes, position))
}
