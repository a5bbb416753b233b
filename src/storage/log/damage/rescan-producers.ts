/**
 * Rebuilds the producer state after a corrupt range of the log ("damage") was repaired from another
 * replica. Recovery skips such ranges, and lists them in `producers.missingRanges`.
 *
 * A skipped batch can open or end a transaction, so everything that was derived after it may be
 * wrong too: the open transactions, the transaction indexes and the producer snapshots. Once such a
 * range is readable again, all three are rebuilt from a snapshot before it. The log serves reads
 * and appends during the rebuild.
 */
import { isControl } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import { restartOnTruncation, runReadsAsync } from '../disk/read-steps.ts'
import type { ReadSteps } from '../disk/read-steps.ts'
import { LogError } from '../errors.ts'
import {
  offsetEndOfSegment,
  producerExpiryContextOf,
  segmentAfter,
  segmentAt,
  captureLogVersion,
} from '../log-state.ts'
import type { IsUnchanged, LogState } from '../log-state.ts'
import { loadSnapshot } from '../producers/producer-replay.ts'
import { ProducerStateManager } from '../producers/producers.ts'
import type { OffsetRange } from '../producers/producers.ts'
import type { ProducerExpiryContext } from '../producers/stale-producers.ts'
import { invalidateSealedSegmentCache } from '../sealed-segments.ts'
import { HEADERS_ONLY_ASYNC, scanBatches } from '../segments/scan.ts'
import type { BatchVisitor } from '../segments/scan.ts'
import type { Segment } from '../segments/segment.ts'
import type { AbortedTxn } from '../segments/txn-index.ts'
import { checkAndReindex, scanAndRecordDamage } from './check-segment.ts'

/** A concurrent truncation, repair or removal of a segment forces another attempt. */
const ATTEMPTS_MAX = 5

/** True if the producer state was built without a range of batches that is still in the log. */
export function needsProducerStateRebuild(log: LogState): boolean {
  return log.segments.some((segment) => missingRangesIn(log, segment).length > 0)
}

/**
 * Call it after each repair, and when a log opens for which {@link needsProducerStateRebuild} is true;
 * one call at a time per log. Also reports the ranges that are still corrupt, which starts their
 * repair. Never rejects.
 */
export async function rebuildProducerState(log: LogState): Promise<void> {
  for (let attempts = 0; attempts < ATTEMPTS_MAX && log.phase === 'open'; attempts++) {
    try {
      const first = await runReadsAsync(findFirstRepairedSegment(log))
      if (first === null) return
      await new ProducerStateRebuild(log).runFrom(first)
    } catch (error) {
      // Try again only after CLOSED, which means that the log changed in the meantime. Other errors
      // are not logged here: the failure of a log dir is logged when it goes offline.
      if (log.env.health.handleError(error).code !== 'CLOSED') return
      await log.compaction.runningSwap?.done
    }
  }
}

/** The first segment with readable batches that the producer state lacks. */
function* findFirstRepairedSegment(log: LogState): ReadSteps<Segment | null> {
  for (const segment of log.segments) {
    if (missingRangesIn(log, segment).length === 0) continue
    if (!segment.wasScannedForDamage) yield* checkAndReindex(log, segment)
    const isStillCorrupt = ({ offset, offsetEnd }: OffsetRange): boolean =>
      segment.damage.some((damage) => damage.offset <= offset && offsetEnd <= damage.offsetEnd)
    if (!missingRangesIn(log, segment).every(isStillCorrupt)) return segment
  }
  return null
}

function missingRangesIn(log: LogState, segment: Segment): OffsetRange[] {
  if (segment.isRemoved) return []
  return log.producers.missingRanges.flatMap((range) => {
    const offset = Math.max(range.offset, segment.baseOffset)
    const offsetEnd = Math.min(range.offsetEnd, offsetEndOfSegment(log, segment))
    return offset < offsetEnd ? { offset, offsetEnd } : []
  })
}

/**
 * Replays the log into a second producer state, which replaces the live state when the replay
 * reaches the log end.
 */
class ProducerStateRebuild {
  readonly #log: LogState
  readonly #isUnchanged: IsUnchanged
  readonly #expiryContext: ProducerExpiryContext
  readonly #rebuiltProducers = new ProducerStateManager()
  /** The offset of the snapshot that the replay began with. */
  #snapshotOffset = 0
  /** The rebuilt state has replaced the log's live producer state. */
  #isInstalled = false

  constructor(log: LogState) {
    this.#log = log
    this.#isUnchanged = captureLogVersion(log)
    this.#expiryContext = producerExpiryContextOf(log)
  }

  /** Stops early, and leaves the live state as it is, if the log changes other than by appends. */
  async runFrom(first: Segment): Promise<void> {
    const log = this.#log
    const load = (): ReadSteps<number> =>
      loadSnapshot(log, first.baseOffset, this.#rebuiltProducers)
    this.#snapshotOffset = await runReadsAsync(restartOnTruncation(log, load))
    let segment = segmentAt(log, this.#snapshotOffset) ?? log.segments[0] ?? null
    while (segment !== null && (await runReadsAsync(this.#replaySegment(segment)))) {
      await this.#persistSegmentState(segment)
      if (this.#isInstalled) return
      segment = segmentAfter(log, segment)
    }
  }

  /**
   * Fsyncs the segment's transaction index, and only then replaces its producer snapshots. If the
   * node crashes in between, the old snapshots still list the missing ranges, so the rebuild runs
   * again.
   */
  async #persistSegmentState(segment: Segment): Promise<void> {
    const log = this.#log
    const { env, directorySync, snapshots } = log
    directorySync.markDirty()
    await env.health.awaitOrTakeOffline(segment.indexes.txns.file.sync())
    await env.health.awaitOrTakeOffline(directorySync.sync())
    if (!this.#isUnchanged([segment]))
      throw new LogError(
        'CLOSED',
        `${log.name} has changed during the rebuild of its producer state`,
      )
    const end = segmentAfter(log, segment)?.baseOffset ?? Infinity
    snapshots.remove(
      (offset) => Math.max(segment.baseOffset, this.#snapshotOffset) < offset && offset < end,
    )
    if (!this.#isInstalled) {
      snapshots.remove((offset) => offset === end)
      snapshots.write(end, this.#rebuiltProducers)
    }
    directorySync.markDirty()
  }

  /**
   * Applies the segment's batches to the new state, and corrects its transaction index. False if
   * the log has changed.
   */
  *#replaySegment(segment: Segment): ReadSteps<boolean> {
    const log = this.#log
    const { txns } = segment.indexes
    const aborted: AbortedTxn[] = []
    const apply: BatchVisitor = (header, _, buffer) => {
      const txn = this.#applyBatch(header, buffer)
      if (txn !== null) aborted.push(txn)
      return true
    }
    const storedTxns = yield* txns.entries(/* inPageCache */ false)
    let from = segment.sizeBytes
    const isScanValid = yield* scanAndRecordDamage(log, segment, apply)
    if (!isScanValid) return false
    for (const damage of segment.damage) this.#rebuiltProducers.markMissing(damage)
    while (from < segment.sizeBytes) {
      const { log: file, baseOffset, sizeBytes: end } = segment
      const scan = yield* scanBatches({ file, baseOffset, from, end }, HEADERS_ONLY_ASYNC, apply)
      if (scan.problem !== null) return false
      from = end
    }

    // Nothing may yield from here on, or the replay could miss an append.
    if (!this.#isUnchanged([segment])) return false
    // If an earlier range is still corrupt, keep the stored index: it may list aborts that this
    // replay could not see. The repair of that range starts another replay.
    const isComplete = this.#rebuiltProducers.missingRanges.every(
      ({ offsetEnd }) => offsetEnd <= log.offsets.logStart,
    )
    if (isComplete && segment.baseOffset >= this.#snapshotOffset) {
      invalidateSealedSegmentCache(log)
      txns.replace(storedTxns, aborted)
    }
    this.#isInstalled = segmentAfter(log, segment) === null
    if (this.#isInstalled)
      log.producers.replaceWithReplayed(this.#rebuiltProducers, log.offsets.highWatermark)
    return true
  }

  /** Returns the aborted transaction if the batch is an abort marker, else null. */
  #applyBatch(header: BatchHeader, buffer: Buffer): AbortedTxn | null {
    const { producerId, baseOffset } = header
    const { highWatermark } = this.#log.offsets
    if (producerId < 0 || baseOffset < this.#snapshotOffset) return null
    // `replay` may evict a producer with old timestamps from memory; `apply` never does. Use
    // `apply` for a producer that the live state has, because the rebuild must correct its entry.
    const aborted =
      this.#log.producers.find(producerId) === undefined
        ? this.#rebuiltProducers.replay(header, buffer, this.#expiryContext)
        : this.#rebuiltProducers.apply(
            header,
            baseOffset,
            buffer,
            this.#log.env.clock.monotonicMs(),
          )
    // Drop completed transactions below the high watermark immediately, so that memory does not
    // grow with the log.
    if (isControl(header) && baseOffset < highWatermark)
      this.#rebuiltProducers.onHighWatermark(highWatermark)
    return aborted
  }
}
