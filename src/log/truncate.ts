/** Taking records off a log: at its end (followers), or all of it. For its beginning see drop-front.ts. */
import type { BatchHeader } from '../records/index.ts'
import { saveEpochs } from './epoch-file.ts'
import { checkUsable, syncFailure } from './failures.ts'
import { locate } from './locate.ts'
import { activeSegment, unsyncedBytesOf } from './log-state.ts'
import type { LogState } from './log-state.ts'
import { reloadProducers } from './producer-replay.ts'
import { newSegment } from './roll.ts'
import { scanBatches } from './scan.ts'
import type { Segment } from './segment.ts'
import { runLater, runNow } from './steps.ts'
import type { Steps } from './steps.ts'

/**
 * Removes all batches that reach to `offset` or beyond, and epochs that have no batch. Order: the checkpoint comes first, because a recovery point above the log's end would
 * keep recovery from verifying what is appended there later.
 */
export async function truncateEnd(log: LogState, offset: number): Promise<void> {
  if (offset >= log.logEnd && !log.isHalfCut) {
    // An epoch that this node began as leader and wrote nothing in would be taken for that of the next leader's records.
    dropEpochsFrom(log, log.logEnd)
    if (!log.epochsCut) return
    return log.flush.exclusively(async () => {
      await saveEpochs(log)
      await syncCut(log, () => log.env.files.disk.syncDirectory(log.path))
    })
  }
  await log.flush.exclusively(async () => {
    const end = await rehearse(log, offset)
    await lowerRecoveryPoint(log, end)
    await log.env.journal?.release(log)
    checkUsable(log)
    // Perhaps only now: retention goes on meanwhile. And an earlier attempt may not have come as far as to make the file.
    if (end < log.logStart || !activeSegment(log).onDisk) {
      return beginAnew(log, Math.min(offset, log.logStart))
    }
    const { isHalfCut } = log
    log.isHalfCut = true
    try {
      cut(log, offset)
      await runLater(reloadProducers(log, log.logEnd))
      log.producers.onHighWatermark(log.highWatermark)
    } catch (error) {
      throw log.env.failed(error)
    }
    await saveEpochs(log)
    // The names as well: whole segments that came back with a power cut would look as if they followed.
    await syncCut(log, () =>
      Promise.all([activeSegment(log).log.sync(), log.env.files.disk.syncDirectory(log.path)]),
    )
    // The last attempt may have moved it, and not come as far as to write it down.
    if (isHalfCut) await log.env.logStartMoved()
    log.isHalfCut = false
  })
}

/** Removes everything; the log begins anew at `offset`, which may lie beyond its old end. */
export function restartAt(log: LogState, offset: number): Promise<void> {
  return log.flush.exclusively(async () => {
    await lowerRecoveryPoint(log, offset)
    await log.env.journal?.release(log)
    await beginAnew(log, offset)
  })
}

async function beginAnew(log: LogState, offset: number): Promise<void> {
  // A file that is still to be removed may have the name of the new one.
  while (log.retiring !== null) await log.retiring
  checkUsable(log)
  log.isHalfCut = true
  const segment = newSegment(log, offset)
  // Whatever fails from here on, nobody takes them for part of the log, and the next attempt removes them.
  log.doomed.push(...log.segments)
  log.segments = [segment]
  log.logStart = offset
  try {
    setEnd(log, offset)
    log.durableEnd = offset
    retireSegments(log, log.doomed)
    log.doomed.length = 0
    log.snapshots.remove(() => true)
    log.producers.clear()
    segment.create(log.config, log.env.entropy.random(), log.env.disk.isLate)
    log.entriesUnsynced = true
  } catch (error) {
    throw log.env.failed(error)
  }
  await saveEpochs(log)
  await syncCut(log, () => log.env.files.disk.syncDirectory(log.path))
  // Not before: what a power cut brings back was not flushed up to here.
  log.recoveryPoint = offset
  await log.env.logStartMoved()
  log.isHalfCut = false
}

/**
 * Makes it durable that the log ends where it does, and not further on: a process that was killed may have cut it and not come as far. Else a power cut
 * brings back what is gone. Rejects with LogError.
 */
export function confirmEnd(log: LogState): Promise<void> {
  const active = activeSegment(log)
  return syncCut(log, () =>
    Promise.all([
      active.onDisk ? active.syncMended() : null,
      log.env.files.disk.syncDirectory(log.path),
    ]),
  )
}

async function syncCut(log: LogState, sync: () => Promise<unknown>): Promise<void> {
  try {
    await sync()
  } catch (error) {
    throw syncFailure(log, error)
  }
  checkUsable(log)
}

/**
 * Reads off the loop what {@link cut} is going to read, so that nothing has to be waited for then.
 *
 * @returns where the batch that holds `offset` begins: there the log will end
 */
async function rehearse(log: LogState, offset: number): Promise<number> {
  const segment = log.segments.findLast(({ baseOffset }) => baseOffset < offset)
  if (segment === undefined) return offset
  try {
    return await runLater(readForCut(log, segment, offset))
  } catch (error) {
    throw log.env.failed(error)
  }
}

function* readForCut(log: LogState, segment: Segment, offset: number): Steps<number> {
  const found = yield* locate(log, segment, offset, false)
  const entry = yield* segment.offsetIndex.floor(offset, false)
  yield* segment.timeIndex.entries(false)
  yield* segment.txnIndex.entries(false)
  const { log: file, baseOffset, sizeBytes } = segment
  const range = { file, from: entry?.position ?? 0, end: found?.position ?? sizeBytes, baseOffset }
  yield* scanBatches(range, { verify: false, hot: false }, () => true)
  return Math.min(found?.baseOffset ?? offset, offset)
}

async function lowerRecoveryPoint(log: LogState, offset: number): Promise<void> {
  checkUsable(log)
  log.touched = true
  const { recoveryPoint } = log
  if (recoveryPoint <= offset) return
  log.recoveryPoint = offset
  try {
    await log.env.recoveryPointLowered()
  } catch (error) {
    // The disk still has the higher one, which the next attempt must know.
    log.recoveryPoint = recoveryPoint
    throw error
  }
}

/** The last one first: a crash in between leaves no gap. */
function retireSegments(log: LogState, segments: readonly Segment[]): void {
  // Should nothing else make it so, the next commit makes it durable that they are gone.
  log.entriesUnsynced ||= segments.length > 0
  for (const segment of segments.toReversed()) {
    log.env.removeLater(segment.retire(), log.config.fileDeleteDelayMs)
  }
}

/** In one turn of the loop: nobody who reads or scrubs sees a log that is half cut. */
function cut(log: LogState, offset: number): void {
  // The first is kept, if empty: with later ones that a power cut brings back and without it the log would seem to begin with them.
  const kept = log.segments.filter(({ baseOffset }, index) => index === 0 || baseOffset < offset)
  retireSegments(log, log.segments.slice(kept.length))
  log.segments = kept
  const segment = activeSegment(log)
  const { sizeBytes } = segment
  try {
    runNow(cutSegment(log, segment, offset))
  } catch (error) {
    // The next attempt must find the same end: the segment seems short while its indexes are made anew.
    segment.sizeBytes = sizeBytes
    throw error
  }
}

function* cutSegment(log: LogState, segment: Segment, offset: number): Steps<void> {
  const { indexIntervalBytes } = log.config
  const found = yield* locate(log, segment, offset, true)
  const end = found?.position ?? segment.sizeBytes
  const from = yield* segment.rewind(offset, true)
  yield* segment.prepare(true)
  const range = { file: segment.log, from, end, baseOffset: segment.baseOffset }
  const note = (header: BatchHeader, position: number): boolean => {
    const { sizeBytes, maxTimestamp } = header
    const lastOffset = header.baseOffset + header.lastOffsetDelta
    segment.note({ position, sizeBytes, lastOffset, maxTimestamp }, indexIntervalBytes)
    return true
  }
  const { offsetEnd } = yield* scanBatches(range, { verify: false, hot: true }, note)
  segment.cut()
  setEnd(log, offsetEnd)
}

function setEnd(log: LogState, offset: number): void {
  log.truncations += 1
  log.unsettledBytes = unsyncedBytesOf(log)
  log.logEnd = offset
  log.durableEnd = Math.min(log.durableEnd, offset)
  log.recoveryPoint = Math.min(log.recoveryPoint, offset)
  log.highWatermark = Math.min(Math.max(log.highWatermark, log.logStart), offset)
  log.hotStart = offset
  log.hotNext = offset
  log.hints.clear()
  log.writtenEnd.cutTo(offset)
  dropEpochsFrom(log, offset)
  log.snapshots.remove((snapshot) => snapshot > offset)
}

function dropEpochsFrom(log: LogState, offset: number): void {
  if (!log.epochs.truncateFromEnd(offset)) return
  log.epochsStale = true
  log.epochsCut = true
}
