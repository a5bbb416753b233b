/** Reads segments for the cleaner: verified, throttled, and without holding the event loop. */
import { Budget } from '../../io/index.ts'
import { BATCH_HEADER_SIZE, BatchWalker, readBatchHeader } from '../../records/index.ts'
import type { BatchHeader } from '../../records/index.ts'
import { checkAndReindex } from '../damage/check-segment.ts'
import { FileWindow } from '../disk/file-window.ts'
import { runReadsAsync } from '../disk/steps.ts'
import { DamagedLog } from '../errors.ts'
import { offsetEndOfSegment } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import type { Segment } from '../segments/segment.ts'

/** The clock is read only after this much work. A record counts as its size plus a fixed cost. */
const CLOCK_CHECK_INTERVAL_BYTES = 32 * 1024
const RECORD_COST_BYTES = 128

/** Whole, valid batches. The buffer is valid until the reader continues. */
export interface BatchChunk {
  readonly buffer: Buffer
  readonly headers: readonly BatchHeader[]
}

export interface IoLimits {
  /** The size of one read or write. A larger batch gets a buffer of its own. */
  readonly chunkBytes: number
  /** Waits until the rate limit allows this much I/O. Rejects with LogError to end the work. */
  readonly throttle: (sizeBytes: number) => Promise<void>
}

export class SegmentReader {
  readonly #log: LogState
  readonly #limits: IoLimits
  readonly #budget: Budget
  #bytesSinceClockCheck = 0

  constructor(log: LogState, limits: IoLimits) {
    this.#log = log
    this.#limits = limits
    this.#budget = new Budget(log.env.clock, 'background')
  }

  /** Rejects with DamagedLog: a rewritten batch gets a new CRC, which would hide the damage. */
  async *chunks(segments: readonly Segment[]): AsyncGenerator<BatchChunk> {
    for (const segment of segments) yield* this.#chunksOf(segment)
  }

  /** Counts the work on one record or batch. True: the caller must {@link yieldToEventLoop} now. */
  shouldYield(sizeBytes: number): boolean {
    this.#bytesSinceClockCheck += sizeBytes + RECORD_COST_BYTES
    if (this.#bytesSinceClockCheck < CLOCK_CHECK_INTERVAL_BYTES) return false
    this.#bytesSinceClockCheck = 0
    return this.#budget.isSpent()
  }

  /** Gives the event loop a turn. */
  yieldToEventLoop(): Promise<void> {
    return this.#budget.yield()
  }

  async *#chunksOf(segment: Segment): AsyncGenerator<BatchChunk> {
    const { baseOffset, sizeBytes: end } = segment
    const { chunkBytes, throttle } = this.#limits
    const window = new FileWindow(segment.log, end, Math.min(chunkBytes, end), false)
    const walker = new BatchWalker({
      baseOffset,
      offsetMin: baseOffset,
      nextOffset: offsetEndOfSegment(this.#log, segment),
      mayHaveGaps: true,
      epochs: this.#log.epochs,
    })
    let wantedBytes = BATCH_HEADER_SIZE
    while (walker.sizeBytes < end) {
      await runReadsAsync(window.load(walker.sizeBytes, wantedBytes))
      await throttle(window.bytes.length)
      this.#budget.renew()
      const { bytes: buffer, start } = window
      const headers: BatchHeader[] = []
      let problem = window.has(start, wantedBytes) ? undefined : 'the file ends too early'
      while (problem === undefined && walker.sizeBytes < end) {
        const position = walker.sizeBytes
        problem = walker.peek(buffer, position - start, end - position)?.message
        if (problem !== undefined) break
        const header = readBatchHeader(buffer, position - start)
        // The walker needs the next header to tell an offset gap from a damaged base offset.
        wantedBytes = header.sizeBytes + BATCH_HEADER_SIZE
        if (!window.has(position, wantedBytes)) break
        problem = walker.verify(buffer, header.position, end - position)?.message
        headers.push(header)
        if (this.shouldYield(header.sizeBytes)) await this.yieldToEventLoop()
      }
      if (problem !== undefined) {
        // This reports the damage, which starts its repair.
        await runReadsAsync(checkAndReindex(this.#log, segment))
        throw new DamagedLog(walker.offsetEnd, walker.sizeBytes, problem)
      }
      yield { buffer, headers }
    }
  }
}
