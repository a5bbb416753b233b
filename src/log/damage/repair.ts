/**
 * Repair of damaged bytes with what another replica has. They are written over in place. Until the segment has been checked again the range stays known as
 * damaged and is not served; a crash at any moment leaves bytes that their CRC tells apart, and the next reader finds what is still wrong.
 */
import { INT32_MAX } from '../../base/index.ts'
import { readBatchHeader } from '../../records/index.ts'
import type { Damage, LogDamage } from '../results.ts'
import { examine } from './examine.ts'
import { activeSegment } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { judgeReplacement } from './replacement.ts'
import type { Segment } from '../segments/segment.ts'
import { runLater } from '../disk/steps.ts'

const PIECE_BYTES = 1024 * 1024

/** Whole batches from the one that begins at `offset` on, of another replica; the first one is there whatever its size. */
export type FetchBatches = (offset: number, maxBytes: number) => Promise<Buffer | Unfetched>

/** Why there are none. */
export interface Unfetched {
  readonly problem: string
}

export type RepairOutcome =
  | {
      readonly kind: 'ended'
      /** All of the range in front of it is repaired. */
      readonly offsetEnd: number
      readonly sizeBytes: number
      /** Why not all of it; null: it is. */
      readonly problem: string | null
    }
  /** The range is no part of the log any more, or was sound when it was looked at again. */
  | { readonly kind: 'gone' }

/** Rejects with LogError. */
export async function repairDamage(
  log: LogState,
  damage: LogDamage,
  fetch: FetchBatches,
): Promise<RepairOutcome> {
  const segment = log.segments.find((one) => one.log.path === damage.file)
  const isKnown = segment?.damage.some(({ position }) => position === damage.position)
  const isVisible = damage.offsetEnd > log.logStart
  if (segment === undefined || isKnown !== true || !isVisible) return { kind: 'gone' }
  const repair = new Repair(log, segment, damage)
  const problem = await repair.fill(fetch)
  await repair.settle()
  if (!repair.isWanted) return { kind: 'gone' }
  const { left, sizeBytes } = repair
  if (left === null) return { kind: 'ended', offsetEnd: damage.offsetEnd, sizeBytes, problem: null }
  return { kind: 'ended', offsetEnd: left.offset, sizeBytes, problem: problem ?? left.problem }
}

class Repair {
  readonly #log: LogState
  readonly #segment: Segment
  readonly #damage: LogDamage
  readonly #truncations: number
  /** Nothing lies behind the range in a file that is written no more: only there may the repaired bytes be more, or fewer. */
  readonly #isEnd: boolean
  #position: number

  constructor(log: LogState, segment: Segment, damage: LogDamage) {
    this.#log = log
    this.#segment = segment
    this.#damage = damage
    this.#truncations = log.truncations
    this.#isEnd = damage.positionEnd === segment.sizeBytes && segment !== activeSegment(log)
    this.#position = damage.position
  }

  /** False when the log was cut or closed, or the segment removed. */
  get isWanted(): boolean {
    const { truncations, phase } = this.#log
    return truncations === this.#truncations && phase === 'open' && !this.#segment.retired
  }

  /** Written so far. */
  get sizeBytes(): number {
    return this.#position - this.#damage.position
  }

  /** What is still wrong within the range. */
  get left(): Damage | null {
    const { offset, offsetEnd } = this.#damage
    const { damage } = this.#segment
    return damage.find((one) => one.offset < offsetEnd && offset < one.offsetEnd) ?? null
  }

  /** Writes piece by piece, each of which is proven. Returns why it could not go on; null when it is done. */
  async fill(fetch: FetchBatches): Promise<string | null> {
    const { positionEnd, offsetEnd } = this.#damage
    let { offset } = this.#damage
    while (offset < offsetEnd) {
      const roomBytes = (this.#isEnd ? INT32_MAX : positionEnd) - this.#position
      const bytes = await fetch(offset, Math.min(PIECE_BYTES, roomBytes))
      // From here to the write nothing is waited for.
      if (!this.isWanted) return null
      if ('problem' in bytes) return bytes.problem
      const gap = { offset, offsetEnd, roomBytes, isExact: !this.#isEnd }
      const found = judgeReplacement(bytes, gap, (at) => this.#log.epochs.epochAt(at))
      if (found.kind === 'refused') return found.message
      const mended = bytes.subarray(0, found.sizeBytes)
      this.#write(mended)
      this.#tellProducers(mended)
      this.#log.producers.isFound({ offset, offsetEnd: found.offsetEnd })
      offset = found.offsetEnd
    }
    if (this.#isEnd) this.#cutBehind()
    return null
  }

  /** Makes durable what was written, and finds out what the segment is like now. */
  async settle(): Promise<void> {
    if (this.sizeBytes === 0 || !this.isWanted) return
    const { health } = this.#log.env
    await health.synced(this.#segment.sync())
    // A survey that ran while the new bytes were still queued has seen the old ones.
    this.#segment.mends += 1
    await health.guard(() => runLater(examine(this.#log, this.#segment)))
  }

  #write(bytes: Buffer): void {
    const { env } = this.#log
    env.health.check()
    try {
      this.#segment.mend(bytes, this.#position)
    } catch (error) {
      throw env.health.failed(error)
    }
    this.#position += bytes.length
  }

  /** Who sends one of these batches again must be answered with its offset: nobody could tell since the start that found the damage. */
  #tellProducers(batches: Buffer): void {
    const { producers, env } = this.#log
    for (let at = 0; at < batches.length;) {
      const header = readBatchHeader(batches, at)
      producers.restore(header, env.clock.monotonicMs())
      at += header.sizeBytes
    }
  }

  #cutBehind(): void {
    if (this.#position >= this.#segment.sizeBytes) return
    try {
      this.#segment.sizeBytes = this.#position
      this.#segment.cut()
    } catch (error) {
      throw this.#log.env.health.failed(error)
    }
  }
}
