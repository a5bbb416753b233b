/**
 * Removes the records below a log's start from its files. Whole segments are deleted as soon as the
 * start passes them. The segment that holds the start is replaced here by a copy that begins at the
 * log's start.
 */
import { present } from '#foundation/base'
import { batchFrom, offsetEndOf, RecordsError, verifyBatch, wholeBatches } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import { roomForRewrite } from '../compaction/cleaned-segment.ts'
import type { CleanedSegment } from '../compaction/cleaned-segment.ts'
import type { CleanerIoLimits } from '../compaction/reader.ts'
import { SegmentRewrite } from '../compaction/rewrite.ts'
import { runReadsAsync } from '../disk/read-steps.ts'
import { LogError } from '../errors.ts'
import { flushFully } from '../flush/log-flush.ts'
import {
  activeSegment,
  captureLogVersion,
  checkUsable,
  mayHaveGapsIn,
  offsetEndOfSegment,
} from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { DELETED_SUFFIX } from '../names.ts'
import type { PartitionLog } from '../partition-log.ts'
import { positionOfOffset } from '../producers/producer-replay.ts'
import type { Segment } from '../segments/segment.ts'

const READ_BYTES = 1024 * 1024

/**
 * Resolves when no segment has a record below `offset`. Rejects with LogError; after BUSY and
 * CLOSED, a later call may succeed.
 */
export async function eraseBelow(
  log: PartitionLog,
  offset: number,
  throttle: CleanerIoLimits['throttle'],
): Promise<void> {
  const { state, logStart } = log
  if (state.compaction.isSuspended) throw busy(state, 'it is moving to another log dir')
  if (firstSegment(state).baseOffset >= offset) return
  if (logStart < offset) throw busy(state, `it still starts at offset ${logStart}`)
  const isUnchanged = captureLogVersion(state)
  rollPast(log, logStart)
  await log.whenUnpaused(flushWithProducers)
  // A truncation may have lowered the start, and then those offsets hold other records.
  if (!isUnchanged()) throw busy(state, 'it was truncated or closed')
  // Recovery relies on the checkpoint of this start.
  await log.deleteRecordsBefore(logStart)
  if (!isUnchanged()) throw busy(state, 'it was truncated or closed')
  const segment = firstSegment(state)
  if (segment.baseOffset >= offset) return
  const offsetEnd = offsetEndOfSegment(state, segment)
  const stableEnd = Math.min(log.highWatermark, state.offsets.recoveryPoint)
  if (segment === activeSegment(state) || offsetEnd > stableEnd)
    throw busy(state, 'its first segment has records that are not committed yet')
  // Each retention check tries again, so a copy that cannot succeed must not begin.
  const damage = segment.damage.find((it) => it.offsetEnd > Math.max(it.offset, logStart))
  if (damage !== undefined) throw damaged(state, damage.offset, damage.problem)
  const copy = async (rewrite: SegmentRewrite): Promise<void> => {
    if (segment.sizeBytes > roomForRewrite(state)) await checkRoomForRest(state, segment, logStart)
    await copyBatches(log, await rewrite.addSegment(logStart), offsetEnd)
    await rewrite.replace([segment])
  }
  await log.whenUnpaused(() =>
    state.env.health.withErrorHandling(() =>
      SegmentRewrite.run(state, { throttle, leavesNoGaps: true }, copy),
    ),
  )
}

/** Begins a new segment if the active one begins below `offset`. Throws LogError. */
export function rollPast(log: PartitionLog, offset: number): void {
  const { state } = log
  if (activeSegment(state).baseOffset >= offset) return
  if (log.isTruncationIncomplete || !state.lock.isAvailable('shared'))
    throw busy(state, 'it is being truncated')
  log.roll()
}

/** Durably removes the files that wait for `file.delete.delay.ms`. Rejects with LogError. */
export function removeDeletedFiles(log: LogState): Promise<void> {
  const { disk, health, writer } = log.env
  const remove = async (): Promise<void> => {
    checkUsable(log)
    await writer.whenQueueDrained()
    for (const { name } of disk.list(log.path)) {
      const isDeleted = name.endsWith(DELETED_SUFFIX) && /^\d{20}\./.test(name)
      if (isDeleted) await disk.removeAsync(`${log.path}/${name}`)
    }
    await health.awaitOrTakeOffline(writer.syncDirectory(log.path))
  }
  return log.lock.run('removeSegments', () => health.withErrorHandling(remove))
}

export function busy({ name }: Pick<LogState, 'name'>, reason: string): LogError {
  return new LogError('BUSY', `Cannot erase ${name} now: ${reason}`)
}

/** The producers of the erased batches live on in a snapshot. A crash may have torn that of the roll. */
function flushWithProducers(log: LogState): Promise<void> {
  const { env, snapshots, flushState } = log
  return env.health.withErrorHandling(() => {
    if (flushState.isTruncationIncomplete) throw busy(log, 'it is being truncated')
    const newestValid = snapshots.read(Infinity, env.clock.monotonicMs())
    if ((newestValid?.offset ?? -1) < activeSegment(log).baseOffset) {
      snapshots.write(log.offsets.logEnd, log.producers)
      log.directorySync.markDirty()
    }
    return flushFully(log)
  })
}

async function checkRoomForRest(log: LogState, segment: Segment, offset: number): Promise<void> {
  const sizeBytes =
    segment.sizeBytes - (await runReadsAsync(positionOfOffset(log, segment, offset)))
  if (sizeBytes <= roomForRewrite(log)) return
  const message = `Cannot erase ${log.name}: ${log.env.path} has no room for a copy of ${sizeBytes} bytes`
  throw new LogError('NO_SPACE', message)
}

function damaged({ name }: LogState, offset: number, problem: string): LogError {
  return new LogError('CORRUPT', `Cannot erase ${name}: offset ${offset} is damaged: ${problem}`)
}

function firstSegment(log: LogState): Segment {
  return present(log.segments[0], 'a log has at least one segment')
}

async function copyBatches(
  log: PartitionLog,
  output: CleanedSegment,
  offsetEnd: number,
): Promise<void> {
  const { state } = log
  const options = { maxBytes: READ_BYTES, offsetEndMax: offsetEnd, minOneBatch: true }
  for (let offset = output.baseOffset; offset < offsetEnd;) {
    const result = await log.read(offset, options)
    if (result.kind === 'outOfRange') throw busy(state, 'its start has moved')
    if (result.kind === 'corrupt') throw damaged(state, offset, result.message)
    if (result.buffer.length === 0 && mayHaveGapsIn(state)) return
    if (result.buffer.length === 0) throw damaged(state, offset, 'it is missing')
    for (const header of wholeBatches(result.buffer)) {
      const problem = addBatch(output, result.buffer, header)
      if (problem !== null) throw damaged(state, offset, problem)
      offset = offsetEndOf(header)
    }
    await output.write()
  }
}

/** Returns the problem of a damaged batch, which a new CRC would hide. */
function addBatch(output: CleanedSegment, buffer: Buffer, header: BatchHeader): string | null {
  const problem = verifyBatch(buffer, header.position, buffer.length)
  if (problem !== null) return problem.message
  try {
    if (header.baseOffset >= output.baseOffset) output.add(buffer, header)
    else output.add(batchFrom(buffer, header, output.baseOffset))
    return null
  } catch (error) {
    if (error instanceof RecordsError) return error.message
    throw error
  }
}
