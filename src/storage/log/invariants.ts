/**
 * The invariants of an open log that are too costly to check in production. They hold between any
 * two event loop callbacks, and the deterministic simulation tests check them after each event.
 * `log-offsets.ts` asserts the order of the log's offsets whenever they move.
 */
import { assert } from '#foundation/base'
import { activeSegment, sizeOfSegments } from './log-state.ts'
import type { LogState } from './log-state.ts'
import { lastOffset } from './producers/producer-entry.ts'
import { sealedSegmentsOf, sizeOfLog } from './sealed-segments.ts'

type Fingerprint = ReturnType<typeof fingerprintOf>

/** For each log, what {@link fingerprintOf} returned at its last check. */
const lastCheckedFingerprints = new WeakMap<LogState, Fingerprint>()

/** Throws AssertionError. Reads no file, and skips a log that has not changed. */
export function checkLogInvariants(log: LogState): void {
  const previous = lastCheckedFingerprints.get(log)
  if (previous !== undefined && matches(log, previous)) return
  lastCheckedFingerprints.set(log, fingerprintOf(log))
  checkSegments(log)
  checkSealedSegmentCache(log)
  checkEpochs(log)
  // The producer state is inconsistent during a truncation, which reloads it asynchronously.
  if (!log.flushState.isTruncationIncomplete) checkProducers(log)
}

/**
 * A fingerprint of the log's state. The arrays in it are copy-on-write, so comparing them by
 * identity detects every change.
 */
function fingerprintOf({ offsets, segments, epochs, producers, flushState }: LogState) {
  const { logStart, highWatermark, durableEnd, logEnd, truncationCount } = offsets
  return {
    logStart,
    highWatermark,
    durableEnd,
    logEnd,
    truncationCount,
    segments,
    epochs: epochs.entries,
    missingRanges: producers.missingRanges,
    isTruncationIncomplete: flushState.isTruncationIncomplete,
  }
}

/** It runs for every log after every step, so it allocates nothing. */
function matches(log: LogState, known: Fingerprint): boolean {
  const { offsets } = log
  return (
    offsets.logEnd === known.logEnd &&
    offsets.highWatermark === known.highWatermark &&
    offsets.durableEnd === known.durableEnd &&
    offsets.logStart === known.logStart &&
    offsets.truncationCount === known.truncationCount &&
    log.segments === known.segments &&
    log.epochs.entries === known.epochs &&
    log.producers.missingRanges === known.missingRanges &&
    log.flushState.isTruncationIncomplete === known.isTruncationIncomplete
  )
}

function checkSegments(log: LogState): void {
  const { name, segments, offsets, compaction } = log
  const baseOffsets = segments.map(({ baseOffset }) => baseOffset)
  assert(isStrictlyAscending(baseOffsets), `The segments of ${name} are in order`)
  assert(
    (baseOffsets[0] ?? Infinity) <= offsets.logStart,
    `A segment of ${name} holds the log start`,
  )
  assert(activeSegment(log).baseOffset <= offsets.logEnd, `No segment of ${name} is beyond its end`)
  for (const { isRemoved, durability, sizeBytes } of segments) {
    assert(
      !isRemoved || compaction.runningSwap !== null,
      `${name} lists no segment that was removed`,
    )
    assert(durability.durableBytes <= sizeBytes, `No segment of ${name} is durable beyond its size`)
  }
}

/**
 * Fails if somebody has changed a rolled segment without calling `invalidateSealedSegmentCache`.
 */
function checkSealedSegmentCache(log: LogState): void {
  const { name, segments } = log
  const skipped = segments.slice(0, sealedSegmentsOf(log).countFullySynced())
  assert(
    skipped.every(({ isFullySynced }) => isFullySynced),
    `A flush of ${name} skips only fully fsynced segments`,
  )
  assert(sizeOfLog(log) === sizeOfSegments(log), `The size of ${name} is that of its segments`)
}

function checkEpochs({ name, epochs: { entries } }: LogState): void {
  assert(
    isStrictlyAscending(entries.map(({ epoch }) => epoch)),
    `The leader epochs of ${name} are ascending`,
  )
  assert(
    isStrictlyAscending(entries.map((epochEntry) => epochEntry.startOffset)),
    `The epoch start offsets of ${name} are ascending`,
  )
}

/**
 * Does not check that sequence numbers are consecutive: compaction removes batches, and the batches
 * that coordinators write have no sequence numbers.
 */
function checkProducers({ name, producers, offsets }: LogState): void {
  const firstUnstableOffset = producers.firstUnstableOffset ?? Infinity
  for (const entry of producers.entries()) {
    const { producerId, currentTxnFirstOffset, batches } = entry
    const subject = `producer ${producerId} of ${name}`
    assert(
      isStrictlyAscending(batches.map((batch) => batch.lastOffset)),
      `The batches of ${subject} are in order`,
    )
    // Otherwise a retry would be acknowledged as a duplicate of records that were truncated.
    assert(lastOffset(entry) < offsets.logEnd, `The last batch of ${subject} is below the log end`)
    if (currentTxnFirstOffset === -1) continue
    assert(
      firstUnstableOffset <= currentTxnFirstOffset,
      `The open transaction of ${subject} starts at or after the first unstable offset`,
    )
  }
  assert(
    firstUnstableOffset === Infinity || firstUnstableOffset < offsets.logEnd,
    `The first unstable offset of ${name} is below the log end`,
  )
}

function isStrictlyAscending(numbers: readonly number[]): boolean {
  return numbers.every((number, index) => number > (numbers[index - 1] ?? -Infinity))
}
