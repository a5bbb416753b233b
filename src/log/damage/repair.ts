/**
 * Overwrites damaged bytes in place with those of another replica. The range is not served until
 * the segment has been checked again. If a crash interrupts the repair, the CRCs show the next
 * reader which batches are still bad. A compacted log may need more than that: see recopy.ts.
 */
import { INT32_MAX } from '../../base/index.ts'
import type { Damage, LogDamage } from '../results.ts'
import { checkAndReindex } from './check-segment.ts'
import { activeSegment, mayHaveGapsIn, watchChanges } from '../log-state.ts'
import type { IsUnchanged, LogState } from '../log-state.ts'
import { fetchSameRange, recopy } from './recopy.ts'
import { validateReplacement, REPAIR_FETCH_BYTES } from './replacement.ts'
import type { FetchBatches } from './replacement.ts'
import { noteRewrite } from '../sealed-segments.ts'
import type { Segment } from '../segments/segment.ts'
import { runAsync } from '../disk/steps.ts'

export type RepairOutcome =
  | {
      readonly kind: 'ended'
      /** The range is repaired below this offset. */
      readonly offsetEnd: number
      readonly sizeBytes: number
      /** Why the repair is incomplete; null if it is complete. */
      readonly problem: string | null
    }
  /** The range is no longer in the log, or a second check found it valid. */
  | { readonly kind: 'gone' }

/** Rejects with LogError. */
export async function repairDamage(
  log: LogState,
  asked: LogDamage,
  fetch: FetchBatches,
): Promise<RepairOutcome> {
  const segment = log.segments.find((one) => one.log.path === asked.file)
  // Take the range as it is now: a truncation may have shortened it since the caller saw it.
  const damage = segment?.damage.find(({ position }) => position === asked.position)
  if (segment === undefined || damage === undefined || damage.offsetEnd <= log.ends.logStart) {
    return { kind: 'gone' }
  }
  const repair = new Repair(log, segment, damage)
  let problem: string | null = null
  if (!mayHaveGapsIn(log)) problem = await repair.fill(fetch)
  else if (!(await repair.fillIfSame(fetch))) {
    const sizeBytes = await log.env.health.guard(() => recopy(log, fetch))
    return { kind: 'ended', offsetEnd: damage.offsetEnd, sizeBytes, problem }
  }
  await repair.syncAndRecheck()
  if (!repair.isStillNeeded) return { kind: 'gone' }
  const { left, sizeBytes } = repair
  if (left === null) return { kind: 'ended', offsetEnd: damage.offsetEnd, sizeBytes, problem: null }
  return { kind: 'ended', offsetEnd: left.offset, sizeBytes, problem: problem ?? left.problem }
}

class Repair {
  readonly #log: LogState
  readonly #segment: Segment
  readonly #damage: Damage
  readonly #isUnchanged: IsUnchanged
  /** The range is at the end of a sealed segment. Only there may the replacement differ in size. */
  readonly #isEnd: boolean
  #position: number

  constructor(log: LogState, segment: Segment, damage: Damage) {
    this.#log = log
    this.#segment = segment
    this.#damage = damage
    this.#isUnchanged = watchChanges(log)
    this.#isEnd = damage.positionEnd === segment.sizeBytes && segment !== activeSegment(log)
    this.#position = damage.position
  }

  /** False once the log was truncated or closed, or the segment was removed. */
  get isStillNeeded(): boolean {
    return this.#isUnchanged([this.#segment])
  }

  /** The number of bytes written so far. */
  get sizeBytes(): number {
    return this.#position - this.#damage.position
  }

  /** The damage that remains in the range. */
  get left(): Damage | null {
    const { offset, offsetEnd } = this.#damage
    const { damage } = this.#segment
    return damage.find((one) => one.offset < offsetEnd && offset < one.offsetEnd) ?? null
  }

  /**
   * Fetches, verifies and writes the range, one fetch at a time. Returns why it stopped early, or
   * null.
   */
  async fill(fetch: FetchBatches): Promise<string | null> {
    const { positionEnd, offsetEnd } = this.#damage
    let { offset } = this.#damage
    while (offset < offsetEnd) {
      const roomBytes = (this.#isEnd ? INT32_MAX : positionEnd) - this.#position
      const bytes = await fetch(offset, Math.min(REPAIR_FETCH_BYTES, roomBytes))
      // There must be no `await` between this check and the write.
      if (!this.isStillNeeded) return null
      if ('problem' in bytes) return bytes.problem
      const gap = { offset, offsetEnd, roomBytes, isExact: !this.#isEnd }
      const found = validateReplacement(bytes, gap, (at) => this.#log.epochs.epochAt(at))
      if (found.kind === 'refused') return found.message
      this.#write(bytes.subarray(0, found.sizeBytes))
      offset = found.offsetEnd
    }
    if (this.#isEnd) this.#cutRest()
    return null
  }

  /** For a compacted log. Returns false if the other replica has other records in the range. */
  async fillIfSame(fetch: FetchBatches): Promise<boolean> {
    const bytes = await fetchSameRange(this.#log, this.#damage, fetch)
    if (!this.isStillNeeded) return true
    if (bytes === null) return false
    this.#write(bytes)
    return true
  }

  /** Syncs the written bytes and scans the segment for damage again. */
  async syncAndRecheck(): Promise<void> {
    if (this.sizeBytes === 0 || !this.isStillNeeded) return
    const { health } = this.#log.env
    await health.synced(this.#segment.sync())
    // Invalidate running damage scans: they may have read the old bytes while the new ones were
    // queued.
    this.#segment.repairWrites += 1
    await health.guard(() => runAsync(checkAndReindex(this.#log, this.#segment)))
  }

  #write(bytes: Buffer): void {
    const { env } = this.#log
    env.health.check()
    try {
      noteRewrite(this.#log)
      this.#segment.overwriteDamage(bytes, this.#position)
    } catch (error) {
      throw env.health.failed(error)
    }
    this.#position += bytes.length
  }

  #cutRest(): void {
    if (this.#position >= this.#segment.sizeBytes) return
    try {
      noteRewrite(this.#log)
      this.#segment.sizeBytes = this.#position
      this.#segment.cut()
    } catch (error) {
      throw this.#log.env.health.failed(error)
    }
  }
}
