/**
 * Finds the aborted transactions among the batches of a read, for read_committed. The generators
 * here yield file reads (disk/read-steps.ts).
 *
 * Apache Kafka reads the transaction indexes. But a missing, truncated or outdated index cannot be
 * detected, and readers would then get aborted records. So Highwater uses the transaction markers
 * in the log. The log remembers the markers that it has appended recently. For older batches, it
 * scans forward until each of their transactions has ended. All readers share the results of these
 * scans (producers/marker-scan.ts).
 */
import { NO_ITEMS } from '#foundation/base'
import { hasTransactionalBatch } from '#kafka/records'
import { corruptRangeAt } from '../damage/damage.ts'
import { runReads, waitForReads } from '../disk/read-steps.ts'
import type { ReadSteps } from '../disk/read-steps.ts'
import { CorruptLogError, LogError } from '../errors.ts'
import { segmentAt } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { KnownAborts } from '../producers/known-aborts.ts'
import type { MarkerScan } from '../producers/marker-scan.ts'
import type { OffsetRange } from '../producers/producers.ts'
import type { AbortedTransaction, ReadBatches } from '../results.ts'
import type { AbortedTxn } from '../segments/txn-index.ts'

/** The markers mostly follow soon. So a scan first reads as much as the reader, and then doubles that. */
const SCAN_READ_BYTES_MIN = 4 * 1024
const SCAN_READ_BYTES_MAX = 1024 * 1024

export interface AbortSearch {
  /** Where the read began. */
  readonly offset: number
  readonly read: ReadBatches
  /** See `ReadOptions.expectsRepair`. */
  readonly expectsRepair: boolean
  /** Reads validated batches up to the log end. Returns null if they were deleted meanwhile. */
  readOn(offset: number, maxBytes: number): ReadSteps<ReadBatches | null>
}

/**
 * The aborted transactions that have a batch in the read, in the order of their markers, and perhaps
 * others that overlap it. Null if the log start has passed the batches meanwhile.
 */
export function* findAbortedTransactions(
  log: LogState,
  search: AbortSearch,
): ReadSteps<readonly AbortedTransaction[] | null> {
  const { offset, read } = search
  if (!hasTransactionalBatch(read.buffer)) return NO_ITEMS
  const known = KnownAborts.of(log)
  const aborted =
    offset >= known.appended.offset
      ? known.appended.overlapping(offset, read.offsetEnd)
      : yield* scanForAborts(log, known, search)
  return aborted?.map(({ producerId, firstOffset }) => ({ producerId, firstOffset })) ?? null
}

function* scanForAborts(
  log: LogState,
  known: KnownAborts,
  search: AbortSearch,
): ReadSteps<AbortedTxn[] | null> {
  const { offset, read } = search
  const { offsetEnd } = read
  known.makeRoom(offset)
  const scan = yield* scanToMarkers(log, known, search)
  if (scan === null) return null
  const isRepaired = scan.skipped.some(
    (range) => damageAt(log, range.offsetEnd - 1)?.offset !== range.offset,
  )
  if (isRepaired) {
    known.forgetScans()
    return yield* scanForAborts(log, known, search)
  }
  let aborted = scan.overlapping(offset, offsetEnd)
  for (const damage of scan.skipped) {
    if (damage.offset < offset || damage.firstOpenOffset >= offsetEnd) continue
    if (search.expectsRepair) {
      const message = `Cannot tell the outcome of the transactions at offset ${offset} until the damage at offset ${damage.offset} is repaired`
      throw new LogError('UNREADABLE', message)
    }
    aborted = yield* completeFromIndexes(log, aborted, damage)
  }
  return aborted.filter(({ firstOffset }) => firstOffset < offsetEnd)
}

/**
 * Reads on until the transactions with a batch in the read have ended, or the log does.
 * Returns null if the batches were deleted meanwhile.
 */
function* scanToMarkers(
  log: LogState,
  known: KnownAborts,
  search: AbortSearch,
): ReadSteps<MarkerScan | null> {
  const { offset, read } = search
  for (let maxBytes = Math.max(SCAN_READ_BYTES_MIN, read.buffer.length); ; maxBytes *= 2) {
    // During a read, an earlier scan may have taken this one over.
    const scan = known.scanAt(offset)
    if (scan.offsetEnd < read.offsetEnd) scan.addBatches(read.buffer)
    if (scan.hasMarkersFor(read.offsetEnd) || scan.offsetEnd >= log.offsets.logEnd) return scan
    const steps = continueScan(log, scan, search, Math.min(maxBytes, SCAN_READ_BYTES_MAX))
    const outcome = yield* readOnceFor(scan, () =>
      // The readers begin anew after a truncation or a compaction.
      runReads(steps, () => (KnownAborts.of(log) === known ? null : 'more')),
    )
    if (outcome === 'deleted') return null
    if (outcome === 'end' && scan === known.scanAt(offset)) return scan
  }
}

/** Starts `read`, unless another reader's is in flight, and waits for the one that runs. */
function* readOnceFor(
  scan: MarkerScan,
  read: () => ScanOutcome | Promise<ScanOutcome>,
): ReadSteps<ScanOutcome> {
  let outcome: ScanOutcome = 'more'
  if (scan.reading === null) {
    const started = read()
    if (!(started instanceof Promise)) return started
    scan.reading = started.then((it) => (outcome = it)).finally(() => (scan.reading = null))
  }
  yield* waitForReads(scan.reading)
  return outcome
}

type ScanOutcome = 'more' | 'end' | 'deleted'

function* continueScan(
  log: LogState,
  scan: MarkerScan,
  search: AbortSearch,
  maxBytes: number,
): ReadSteps<ScanOutcome> {
  const offset = scan.offsetEnd
  try {
    const next = yield* search.readOn(offset, maxBytes)
    if (next === null || offset < log.offsets.logStart) return 'deleted'
    if (next.buffer.length === 0) return 'end'
    scan.addBatches(next.buffer)
  } catch (error) {
    const damage = error instanceof CorruptLogError ? damageAt(log, error.offset) : null
    if (damage === null) throw error
    scan.skip(damage)
  }
  return 'more'
}

function damageAt(log: LogState, offset: number): OffsetRange | null {
  const segment = segmentAt(log, offset)
  return segment === null ? null : corruptRangeAt(segment, offset)
}

/**
 * Without another replica, only the indexes know the markers in a corrupt range. They list its
 * aborts. A commit in it shows in that the producer's next aborted transaction begins later than the scan has assumed.
 * Throws if they list neither: the index may be lost, or the later abort may have had no records here.
 */
function* completeFromIndexes(
  log: LogState,
  aborted: readonly AbortedTxn[],
  damage: OffsetRange,
): ReadSteps<AbortedTxn[]> {
  const hidden = yield* indexedAborts(log, damage.offset, damage.offsetEnd)
  const completed = [...hidden]
  for (const txn of aborted) {
    const { producerId, firstOffset, lastOffset } = txn
    const spansDamage = firstOffset < damage.offset && damage.offset < lastOffset
    const [indexed] = spansDamage ? yield* indexedAborts(log, lastOffset, lastOffset + 1) : []
    if (spansDamage && indexed === undefined) {
      if (hidden.some((it) => it.producerId === producerId)) continue
      const message = `Cannot tell the outcome of the transaction at offset ${firstOffset}: the damage at offset ${damage.offset} may hide its marker`
      throw new LogError('UNREADABLE', message)
    }
    const beginsLater = indexed?.producerId === producerId && indexed.firstOffset > damage.offset
    completed.push(beginsLater ? indexed : txn)
  }
  return completed.sort((a, b) => a.lastOffset - b.lastOffset)
}

/** The index entries for the markers from `offset` to `offsetEnd`, which lie in one segment. */
function* indexedAborts(log: LogState, offset: number, offsetEnd: number): ReadSteps<AbortedTxn[]> {
  const txns = segmentAt(log, offset)?.indexes.txns
  return txns === undefined ? [] : yield* txns.entriesBetween(offset, offsetEnd, false)
}
