/**
 * Repairs damage (flushed bytes that fail validation) by overwriting it in place with batches from
 * another replica. The range is not served until the segment has been scanned again. If a crash
 * interrupts the repair, the CRCs show the next reader which batches are still corrupt. A compacted
 * log may have to be copied in full instead: see recopy.ts.
 */
import { INT32_MAX } from '#foundation/base'
import { runReadsAsync } from '../disk/read-steps.ts'
import { activeSegment, mayHaveGapsIn, captureLogVersion } from '../log-state.ts'
import type { IsUnchanged, LogState } from '../log-state.ts'
import type { CorruptRange, LogDamage } from '../results.ts'
import { invalidateSealedSegmentCache } from '../sealed-segments.ts'
import type { Segment } from '../segments/segment.ts'
import { checkAndReindex } from './check-segment.ts'
import { restoringEpochs } from './hidden-epochs.ts'
import { fetchRangeIfSameSize, replaceLogFromReplica } from './recopy.ts'
import { validateReplacement, REPAIR_FETCH_BYTES, withoutErasedRecords } from './replacement.ts'
import type { FetchBatches } from './replacement.ts'

export type RepairOutcome =
  /** The repair has run, and has restored all, part or none of the range. */
  | {
      readonly kind: 'attempted'
      /** The range is repaired below this offset. */
      readonly offsetEnd: number
      readonly sizeBytes: number
      /** Why the repair is incomplete; null if it is complete. */
      readonly problem: string | null
    }
  /**
   * The range is no longer in the log, or a later scan found it valid, so there is nothing to
   * repair.
   */
  | { readonly kind: 'obsolete' }

/** Rejects with LogError. */
export async function repairDamage(
  log: LogState,
  requestedDamage: LogDamage,
  fetchFromReplica: FetchBatches,
): Promise<RepairOutcome> {
  const segment = log.segments.find((candidate) => candidate.log.path === requestedDamage.file)
  // Look up the current range: a truncation may have shortened it since the caller saw it.
  const damage = segment?.damage.find(({ position }) => position === requestedDamage.position)
  if (segment === undefined || damage === undefined || damage.offsetEnd <= log.offsets.logStart) {
    return { kind: 'obsolete' }
  }
  const firstOffset = log.segments[0]?.baseOffset ?? 0
  const fetch = restoringEpochs(log, withoutErasedRecords(fetchFromReplica, firstOffset))
  const repair = new Repair(log, segment, damage)
  let problem: string | null = null
  if (!mayHaveGapsIn(log)) problem = await repair.overwriteRange(fetch)
  else if (!(await repair.overwriteRangeIfSameSize(fetch))) {
    const sizeBytes = await log.env.health.withErrorHandling(() =>
      replaceLogFromReplica(log, fetch),
    )
    return { kind: 'attempted', offsetEnd: damage.offsetEnd, sizeBytes, problem }
  }
  await repair.syncAndRecheck()
  if (!repair.isStillValid) return { kind: 'obsolete' }
  const { remainingDamage, sizeBytes } = repair
  if (remainingDamage === null)
    return { kind: 'attempted', offsetEnd: damage.offsetEnd, sizeBytes, problem: null }
  return {
    kind: 'attempted',
    offsetEnd: remainingDamage.offset,
    sizeBytes,
    problem: problem ?? remainingDamage.problem,
  }
}

/** One attempt to overwrite one corrupt range in place. */
class Repair {
  readonly #log: LogState
  readonly #segment: Segment
  readonly #damage: CorruptRange
  readonly #isUnchanged: IsUnchanged
  /** The range is at the end of a rolled segment. Only there may the replacement differ in size. */
  readonly #isAtSegmentEnd: boolean
  /** The file position of the next write. */
  #position: number

  constructor(log: LogState, segment: Segment, damage: CorruptRange) {
    this.#log = log
    this.#segment = segment
    this.#damage = damage
    this.#isUnchanged = captureLogVersion(log)
    this.#isAtSegmentEnd =
      damage.positionEnd === segment.sizeBytes && segment !== activeSegment(log)
    this.#position = damage.position
  }

  /** False once the log was truncated or closed, or the segment was removed. */
  get isStillValid(): boolean {
    return this.#isUnchanged([this.#segment])
  }

  /** The number of bytes written so far. */
  get sizeBytes(): number {
    return this.#position - this.#damage.position
  }

  /** The damage that remains in the range. */
  get remainingDamage(): CorruptRange | null {
    const { offset, offsetEnd } = this.#damage
    const { damage } = this.#segment
    return (
      damage.find((candidate) => candidate.offset < offsetEnd && offset < candidate.offsetEnd) ??
      null
    )
  }

  /**
   * Fetches, verifies and writes the range, one fetch at a time. Returns why it stopped early, or
   * null.
   */
  async overwriteRange(fetch: FetchBatches): Promise<string | null> {
    const { positionEnd, offsetEnd } = this.#damage
    let { offset } = this.#damage
    while (offset < offsetEnd) {
      const availableBytes = (this.#isAtSegmentEnd ? INT32_MAX : positionEnd) - this.#position
      const bytes = await fetch(offset, Math.min(REPAIR_FETCH_BYTES, availableBytes))
      // There must be no `await` between this check and the write.
      if (!this.isStillValid) return null
      if ('problem' in bytes) return bytes.problem
      const range = { offset, offsetEnd, availableBytes, mustFillExactly: !this.#isAtSegmentEnd }
      const validated = validateReplacement(bytes, range, (recordOffset) =>
        this.#log.epochs.epochAt(recordOffset),
      )
      if (validated.kind === 'refused') return validated.message
      this.#write(bytes.subarray(0, validated.sizeBytes))
      offset = validated.offsetEnd
    }
    if (this.#isAtSegmentEnd) this.#truncateTail()
    return null
  }

  /**
   * For a compacted log. Returns false, without writing, if the other replica's batches for the
   * range differ in size.
   */
  async overwriteRangeIfSameSize(fetch: FetchBatches): Promise<boolean> {
    const bytes = await fetchRangeIfSameSize(this.#log, this.#damage, fetch)
    if (!this.isStillValid) return true
    if (bytes === null) return false
    this.#write(bytes)
    return true
  }

  /** Fsyncs the written bytes and scans the segment for damage again. */
  async syncAndRecheck(): Promise<void> {
    if (this.sizeBytes === 0 || !this.isStillValid) return
    const { health } = this.#log.env
    await health.awaitOrTakeOffline(this.#segment.sync())
    // Invalidate running damage scans: they may have read the old bytes while the new ones were
    // queued.
    this.#segment.repairWriteCount += 1
    await health.withErrorHandling(() => runReadsAsync(checkAndReindex(this.#log, this.#segment)))
  }

  #write(bytes: Buffer): void {
    const { env } = this.#log
    env.health.throwIfFailed()
    try {
      invalidateSealedSegmentCache(this.#log)
      this.#segment.overwriteDamage(bytes, this.#position)
    } catch (error) {
      throw env.health.handleError(error)
    }
    this.#position += bytes.length
  }

  #truncateTail(): void {
    if (this.#position >= this.#segment.sizeBytes) return
    try {
      invalidateSealedSegmentCache(this.#log)
      this.#segment.sizeBytes = this.#position
      this.#segment.truncateLogFile()
    } catch (error) {
      throw this.#log.env.health.handleError(error)
    }
  }
}
