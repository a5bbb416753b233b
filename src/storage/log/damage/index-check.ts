/**
 * Verifies a segment's offset index and time index against its valid batches, one batch at a time.
 */
import { lastOffsetOf } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import { ENTRY_DISTANCE_BYTES_MAX } from '../segments/offset-index.ts'
import type { OffsetPosition } from '../segments/offset-index.ts'
import type { TimestampOffset } from '../segments/time-index.ts'

export interface IndexProblems {
  readonly offsetIndex: string | null
  readonly timeIndex: string | null
}

export class IndexVerifier {
  readonly #offsetEntries: readonly OffsetPosition[]
  readonly #timeEntries: readonly TimestampOffset[]
  /** How many entries of each index have been matched. */
  #matchedOffsetEntryCount = 0
  #matchedTimeEntryCount = 0
  /** The offset index entry whose position the scan has reached, but whose offset it has not. */
  #pendingEntry: OffsetPosition | null = null
  #lastIndexedPosition = 0
  #mayHaveBitFlip = false
  #maxTimestampMs = -1
  #problems: IndexProblems = { offsetIndex: null, timeIndex: null }

  constructor(offsets: readonly OffsetPosition[], times: readonly TimestampOffset[]) {
    this.#offsetEntries = offsets
    this.#timeEntries = times
  }

  /** Compares the next valid batch with the indexes. */
  addBatch(header: BatchHeader, position: number): void {
    const lastOffset = lastOffsetOf(header)
    this.#checkOffsetIndex(lastOffset, position)
    this.#checkTimeIndex(header.maxTimestamp, lastOffset)
  }

  /**
   * Call once, after the last batch of a segment without corrupt batches.
   *
   * @param isSealed the segment takes no more appends, so the time index must have its final entry
   */
  problems(isSealed: boolean): IndexProblems {
    const unmatched = this.#pendingEntry ?? this.#offsetEntries[this.#matchedOffsetEntryCount]
    if (unmatched !== undefined) this.#addProblem('offsetIndex', describeMismatch(unmatched))
    // Each time index entry must match a batch that raised the segment's max timestamp.
    const unmatchedTimeEntry = this.#timeEntries[this.#matchedTimeEntryCount]
    if (unmatchedTimeEntry !== undefined) {
      const { timestampMs, offset } = unmatchedTimeEntry
      this.#addProblem(
        'timeIndex',
        `the entry for timestamp ${timestampMs} and offset ${offset} matches no batch`,
      )
    }
    const lastIndexedMs = this.#timeEntries.at(-1)?.timestampMs ?? -1
    // Tolerate a missing entry for timestamp 0: as the index's only entry it may be all zero bytes,
    // which is read as an empty index.
    if (isSealed && Math.max(lastIndexedMs, 0) < this.#maxTimestampMs) {
      this.#addProblem(
        'timeIndex',
        `its last timestamp is ${lastIndexedMs}, but the segment's max timestamp is ${this.#maxTimestampMs}`,
      )
    }
    return this.#problems
  }

  /**
   * True if an offset index entry pairs the position of one batch with the last offset of a later
   * batch. Such an entry is valid if both batches were appended together, but a bit flip can
   * produce it too. Reads work in both cases.
   */
  get mayHaveBitFlip(): boolean {
    return this.#mayHaveBitFlip
  }

  /**
   * An offset index entry holds the first position and the last offset of one append. A follower's
   * append may span several batches; a leader appends one batch at a time.
   */
  #checkOffsetIndex(lastOffset: number, position: number): void {
    const next = this.#offsetEntries[this.#matchedOffsetEntryCount]
    if (next?.position === position) {
      if (this.#pendingEntry !== null)
        this.#addProblem('offsetIndex', describeMismatch(this.#pendingEntry))
      this.#pendingEntry = next
      this.#matchedOffsetEntryCount += 1
      this.#lastIndexedPosition = position
      if (next.offset !== lastOffset) this.#mayHaveBitFlip = true
    }
    if (this.#pendingEntry?.offset === lastOffset) this.#pendingEntry = null
    if (position - this.#lastIndexedPosition > ENTRY_DISTANCE_BYTES_MAX) {
      this.#addProblem('offsetIndex', `no entry for ${position - this.#lastIndexedPosition} bytes`)
    }
  }

  #checkTimeIndex(timestampMs: number, lastOffset: number): void {
    if (timestampMs <= this.#maxTimestampMs) return
    this.#maxTimestampMs = timestampMs
    const next = this.#timeEntries[this.#matchedTimeEntryCount]
    if (next?.offset === lastOffset && next.timestampMs === timestampMs)
      this.#matchedTimeEntryCount += 1
  }

  #addProblem(index: keyof IndexProblems, problem: string): void {
    this.#problems = { ...this.#problems, [index]: this.#problems[index] ?? problem }
  }
}

function describeMismatch({ offset, position }: OffsetPosition): string {
  return `the entry for offset ${offset} and position ${position} does not match the log`
}
