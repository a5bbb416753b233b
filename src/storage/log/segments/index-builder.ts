/** Builds the contents of a segment's offset and time indexes, batch by batch. */
import type { BatchHeader } from '#kafka/records'
import type { OffsetPosition } from './offset-index.ts'
import type { TimestampOffset } from './time-index.ts'

export interface IndexContents {
  readonly offsets: OffsetPosition[]
  readonly times: TimestampOffset[]
  /** The file position in the last entry of `offsets`; 0 if there is none. */
  readonly lastIndexedPosition: number
}

export class IndexBuilder {
  readonly #intervalBytes: number
  readonly #offsets: OffsetPosition[] = []
  readonly #times: TimestampOffset[] = []
  #lastIndexedPosition = 0
  #lastBatchEndPosition = 0
  #maxTimestampSoFar: TimestampOffset
  #lastIndexedTimestampMs = -1

  /** @param intervalBytes `index.interval.bytes` */
  constructor(baseOffset: number, intervalBytes: number) {
    this.#intervalBytes = intervalBytes
    this.#maxTimestampSoFar = { timestampMs: -1, offset: baseOffset }
  }

  /**
   * Adds the next batch. A batch that follows skipped (corrupt) bytes always gets an index entry,
   * because reads need that entry to get past the corruption.
   */
  addBatch(header: BatchHeader, position: number): void {
    const offset = header.baseOffset + header.lastOffsetDelta
    const timestampMs = header.maxTimestamp
    if (timestampMs > this.#maxTimestampSoFar.timestampMs)
      this.#maxTimestampSoFar = { timestampMs, offset }
    const followsSkippedBytes = position > this.#lastBatchEndPosition
    if (followsSkippedBytes || position - this.#lastIndexedPosition > this.#intervalBytes) {
      this.#offsets.push({ offset, position })
      this.#maybeAppendTimeEntry()
      this.#lastIndexedPosition = position
    }
    this.#lastBatchEndPosition = position + header.sizeBytes
  }

  /**
   * Removes and returns the entries so far, if there are at least `countMin` offset entries.
   * {@link finish} then returns only later entries.
   */
  drainEntries(countMin: number): Pick<IndexContents, 'offsets' | 'times'> | null {
    if (this.#offsets.length < countMin) return null
    return { offsets: this.#offsets.splice(0), times: this.#times.splice(0) }
  }

  /** Adds the final time entry and returns the result. Call once. */
  finish(): IndexContents {
    this.#maybeAppendTimeEntry()
    return {
      offsets: this.#offsets,
      times: this.#times,
      lastIndexedPosition: this.#lastIndexedPosition,
    }
  }

  #maybeAppendTimeEntry(): void {
    if (this.#maxTimestampSoFar.timestampMs <= this.#lastIndexedTimestampMs) return
    this.#times.push(this.#maxTimestampSoFar)
    this.#lastIndexedTimestampMs = this.#maxTimestampSoFar.timestampMs
  }
}
