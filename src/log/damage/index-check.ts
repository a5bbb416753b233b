/** Are the indexes of a segment true? Held against its sound batches, one after the other. */
import type { BatchHeader } from '../../records/index.ts'
import type { OffsetPosition } from '../segments/offset-index.ts'
import type { TimestampOffset } from '../segments/time-index.ts'

/** More bytes than this without an entry: reads would take too sparse an index for a damaged one. */
const SPARSE_BYTES = 16 * 1024 * 1024

export interface IndexProblems {
  readonly offsetIndex: string | null
  readonly timeIndex: string | null
}

export class IndexCheck {
  readonly #offsets: readonly OffsetPosition[]
  readonly #times: readonly TimestampOffset[]
  /** Entries of each kind that were met. */
  #offsetsMet = 0
  #timesMet = 0
  /** The batch that the last offset entry points to was met; the offset it tells was not yet. */
  #awaited: OffsetPosition | null = null
  #indexedPosition = 0
  #mayBeFlipped = false
  #largestMs = -1
  #problems: IndexProblems = { offsetIndex: null, timeIndex: null }

  constructor(offsets: readonly OffsetPosition[], times: readonly TimestampOffset[]) {
    this.#offsets = offsets
    this.#times = times
  }

  /** The next sound batch. */
  note(header: BatchHeader, position: number): void {
    const lastOffset = header.baseOffset + header.lastOffsetDelta
    this.#noteOffset(lastOffset, position)
    this.#noteTime(header.maxTimestamp, lastOffset)
  }

  /**
   * Call once, behind the last batch of a segment without damage.
   *
   * @param isSealed nothing is appended any more: the time index has its last entry
   */
  problems(isSealed: boolean): IndexProblems {
    const left = this.#awaited ?? this.#offsets[this.#offsetsMet]
    if (left !== undefined) this.#blame('offsetIndex', notTold(left))
    const time = this.#times[this.#timesMet]
    if (time !== undefined) {
      const { timestampMs, offset } = time
      this.#blame('timeIndex', `no batch that ends at ${offset} has the time ${timestampMs} first`)
    }
    const lastMs = this.#times.at(-1)?.timestampMs ?? -1
    if (isSealed && lastMs < this.#largestMs) {
      this.#blame('timeIndex', `its times end at ${lastMs}, those of the log at ${this.#largestMs}`)
    }
    return this.#problems
  }

  /**
   * An entry tells the end of a later batch than the one that it points to. That is right where both were appended together, and looks the same where a
   * bit of it was flipped. Nobody who reads is led astray by it.
   */
  get mayBeFlipped(): boolean {
    return this.#mayBeFlipped
  }

  /** An entry tells the position of the first batch of an append, and the last offset of the append: its own broker appends one batch at a time. */
  #noteOffset(lastOffset: number, position: number): void {
    const next = this.#offsets[this.#offsetsMet]
    if (next?.position === position) {
      if (this.#awaited !== null) this.#blame('offsetIndex', notTold(this.#awaited))
      this.#awaited = next
      this.#offsetsMet += 1
      this.#indexedPosition = position
      if (next.offset !== lastOffset) this.#mayBeFlipped = true
    }
    if (this.#awaited?.offset === lastOffset) this.#awaited = null
    if (position - this.#indexedPosition > SPARSE_BYTES) {
      this.#blame('offsetIndex', `no entry for ${position - this.#indexedPosition} bytes`)
    }
  }

  #noteTime(timestampMs: number, lastOffset: number): void {
    if (timestampMs <= this.#largestMs) return
    this.#largestMs = timestampMs
    const next = this.#times[this.#timesMet]
    if (next?.offset === lastOffset && next.timestampMs === timestampMs) this.#timesMet += 1
  }

  #blame(index: keyof IndexProblems, problem: string): void {
    this.#problems = { ...this.#problems, [index]: this.#problems[index] ?? problem }
  }
}

function notTold({ offset, position }: OffsetPosition): string {
  return `no append that ends at offset ${offset} begins at byte ${position}`
}
