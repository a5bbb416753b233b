/**
 * Reads segments for the log cleaner. It validates each batch, obeys the I/O throttle, and yields
 * to the event loop regularly.
 */
import { TimeSlice } from '#foundation/io'
import { BATCH_HEADER_SIZE, BatchWalker, readBatchHeader } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import { checkAndReindex } from '../damage/check-segment.ts'
import { findLostEnd } from '../damage/end-gaps.ts'
import { FileWindow } from '../disk/file-window.ts'
import { runReadsAsync } from '../disk/read-steps.ts'
import { CorruptLogError } from '../errors.ts'
import { offsetEndOfSegment } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import type { Segment } from '../segments/segment.ts'

/**
 * The reader checks whether it must yield to the event loop only after this many bytes, because
 * reading the clock is costly. A record counts as its size plus a fixed cost.
 */
const CLOCK_CHECK_INTERVAL_BYTES = 32 * 1024
const RECORD_COST_BYTES = 128

/** Complete, validated batches. The reader reuses the buffer for the next chunk. */
export interface BatchChunk {
  readonly buffer: Buffer
  readonly headers: readonly BatchHeader[]
}

export interface CleanerIoLimits {
  /** The size of one read or write. A larger batch gets a buffer of its own. */
  readonly chunkBytes: number
  /**
   * Waits until the rate limit allows this much I/O. Rejects with LogError to abort the compaction.
   */
  readonly throttle: (sizeBytes: number) => Promise<void>
}

export class SegmentReader {
  readonly #log: LogState
  readonly #limits: CleanerIoLimits
  readonly #timeSlice: TimeSlice
  #bytesSinceClockCheck = 0

  constructor(log: LogState, limits: CleanerIoLimits) {
    this.#log = log
    this.#limits = limits
    this.#timeSlice = new TimeSlice(log.env.clock, 'background')
  }

  /**
   * Rejects with CorruptLogError at a corrupt batch. The cleaner must not copy such a batch: it
   * would get a new CRC, which would hide the corruption. The same holds for a segment that has
   * lost its end: merged with the next one, it would look compacted.
   */
  async *chunks(segments: readonly Segment[]): AsyncGenerator<BatchChunk> {
    for (const segment of segments) yield* this.#chunksOf(segment)
  }

  /**
   * Accounts for the work on one record or batch. Returns true if the time slice is used up, and
   * the caller must await {@link yieldToEventLoop}.
   */
  shouldYield(sizeBytes: number): boolean {
    this.#bytesSinceClockCheck += sizeBytes + RECORD_COST_BYTES
    if (this.#bytesSinceClockCheck < CLOCK_CHECK_INTERVAL_BYTES) return false
    this.#bytesSinceClockCheck = 0
    return this.#timeSlice.isSpent()
  }

  /** Lets other tasks run, and begins a new time slice. */
  yieldToEventLoop(): Promise<void> {
    return this.#timeSlice.yield()
  }

  async *#chunksOf(segment: Segment): AsyncGenerator<BatchChunk> {
    const { log: logFile, baseOffset, sizeBytes: end } = segment
    const { chunkBytes, throttle } = this.#limits
    const window = new FileWindow(logFile, end, Math.min(chunkBytes, end), false)
    const walker = new BatchWalker({
      baseOffset,
      offsetMin: baseOffset,
      nextOffset: offsetEndOfSegment(this.#log, segment),
      mayHaveGaps: true,
      epochs: this.#log.epochs,
    })
    let requiredBytes = BATCH_HEADER_SIZE
    while (walker.sizeBytes < end) {
      await runReadsAsync(window.load(walker.sizeBytes, requiredBytes))
      await throttle(window.bytes.length)
      this.#timeSlice.renew()
      const { bytes: buffer, start } = window
      const headers: BatchHeader[] = []
      let problem = window.has(start, requiredBytes) ? undefined : 'the file ends too early'
      while (problem === undefined && walker.sizeBytes < end) {
        const position = walker.sizeBytes
        problem = walker.peek(buffer, position - start, end - position)?.message
        if (problem !== undefined) break
        const header = readBatchHeader(buffer, position - start)
        // Load the next batch's header too: the BatchWalker needs it to tell an offset gap from a
        // corrupt base offset, which the CRC does not cover.
        requiredBytes = header.sizeBytes + BATCH_HEADER_SIZE
        if (!window.has(position, requiredBytes)) break
        problem = walker.verify(buffer, header.position, end - position)?.message
        headers.push(header)
        if (this.shouldYield(header.sizeBytes)) await this.yieldToEventLoop()
      }
      if (problem !== undefined) await this.#rejectDamage(segment, walker, problem)
      yield { buffer, headers }
    }
    const lostEnd = findLostEnd(this.#log, segment, { position: end, offsetEnd: walker.offsetEnd })
    if (lostEnd !== null) await this.#rejectDamage(segment, walker, lostEnd.problem)
  }

  /** Scans the segment to record the corrupt range, which triggers its repair from another replica. */
  async #rejectDamage(segment: Segment, walker: BatchWalker, problem: string): Promise<never> {
    await runReadsAsync(checkAndReindex(this.#log, segment))
    throw new CorruptLogError(walker.offsetEnd, walker.sizeBytes, problem)
  }
}
