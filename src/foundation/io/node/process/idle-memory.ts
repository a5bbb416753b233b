/**
 * Lets an idle node return the memory of a burst. By itself V8 puts that collection off
 * (src/heap/memory-reducer.cc). With the flags of this file it collects soon, and in steps, so that
 * the event loop goes on.
 */
import { performance } from 'node:perf_hooks'
import { getHeapStatistics } from 'node:v8'
import { setV8Flags } from '#foundation/base'

const CHECK_MS = 1_000
/** The process counts as idle up to this event-loop utilization. */
const IDLE_MAX = 0.05
/**
 * A second with this utilization counts as a burst. {@link AFTER_BURST_MS} later, the buffer pools
 * have released their spare memory.
 */
const BURST_MIN = 0.25
const AFTER_BURST_MS = 5_000
/**
 * Below both of these there is too little to return. The second is for a burst that leaves few
 * objects, but a grown young generation and dead buffers, as short connections do.
 */
const USED_BYTES_MIN = 40 * 1024 * 1024
const HELD_BYTES_MIN = 64 * 1024 * 1024
/**
 * After memory was returned, the next time waits for so much more. Otherwise the heartbeats of idle
 * clients cause a full collection twice a minute, which frees a few megabytes and drops compiled code.
 */
const GROWN_BYTES_MIN = 16 * 1024 * 1024
/** The heap has lost so many of its pages since the last check: V8 has begun to return memory. */
const SHRUNK_BYTES_MIN = 1024 * 1024
/** From then on, long enough for the marking after a burst, and the memory reducer's second pass. */
const RETURNING_MS = 20_000
/** V8's defaults. */
const USUAL_FLAGS = '--no-optimize-for-size --incremental-marking-hard-trigger=0'
/** Long enough for an idle node to allocate something, at which V8 looks at its trigger. */
const MARKING_MS = 12_000

export interface MemorySeen {
  /** Since the last burst ended; Infinity if there was none. */
  readonly quietMs: number
  /** Event-loop utilization since the last check, from 0 to 1; null if it is not measured. */
  readonly utilization: number | null
  readonly heapUsedBytes: number
  /** The heap's resident pages, used or not, and the buffers outside it, live or not. */
  readonly heldBytes: number
  /** See {@link Growth}. */
  readonly grownBytes: number
}

/** Tells how much more the process holds than it did when it had last returned memory. */
export class Growth {
  #last = { pageBytes: 0, heldBytes: 0 }
  #baseBytes = 0
  #returningUntilMs = -Infinity

  /**
   * Call it at each check. Infinity while memory is being returned.
   *
   * @param wasReturning the flags since the last check were those of an idle process
   */
  measure(nowMs: number, wasReturning: boolean, pageBytes: number, heldBytes: number): number {
    const hasShrunk = wasReturning && this.#last.pageBytes - pageBytes >= SHRUNK_BYTES_MIN
    if (hasShrunk && this.#last.heldBytes - this.#baseBytes >= GROWN_BYTES_MIN) {
      this.#baseBytes = heldBytes
      this.#returningUntilMs = nowMs + RETURNING_MS
    }
    this.#baseBytes = Math.min(this.#baseBytes, heldBytes)
    this.#last = { pageBytes, heldBytes }
    return nowMs < this.#returningUntilMs ? Infinity : heldBytes - this.#baseBytes
  }
}

/**
 * While V8 optimizes for size, collections compact, and its memory reducer runs within 8 s. That
 * starts only if the heap has grown much, so for a while after a burst V8 must also begin to mark
 * at a twentieth of the usual garbage.
 */
export function flagsFor(seen: MemorySeen): string {
  const { quietMs, utilization, heapUsedBytes, heldBytes, grownBytes } = seen
  const isIdle = utilization !== null && utilization <= IDLE_MAX
  const isSmall = heapUsedBytes < USED_BYTES_MIN && heldBytes < HELD_BYTES_MIN
  if (!isIdle || isSmall || grownBytes < GROWN_BYTES_MIN) return USUAL_FLAGS
  const isDue = quietMs >= AFTER_BURST_MS && quietMs < AFTER_BURST_MS + MARKING_MS
  return `--optimize-for-size --incremental-marking-hard-trigger=${isDue ? 5 : 0}`
}

let flags = USUAL_FLAGS
let expectedUntilMs = -Infinity

function setFlags(wanted: string): void {
  if (wanted !== flags && setV8Flags(wanted)) flags = wanted
}

/**
 * Call this before a worker thread starts. V8's flags hold for all threads, and those of an idle
 * process slow it down. Without {@link returnMemoryWhenIdle}, this touches no flag.
 */
export function expectWork(): void {
  expectedUntilMs = performance.now() + AFTER_BURST_MS
  setFlags(USUAL_FLAGS)
}

/** Starts the periodic check, which keeps no process alive. Only for the owner of the process. */
export function returnMemoryWhenIdle(): void {
  const growth = new Growth()
  let burstMs = -Infinity
  let last = performance.eventLoopUtilization()
  setInterval(() => {
    const now = performance.eventLoopUtilization()
    // Bun and Deno report only zeros, which would look idle under any load.
    const utilization =
      now.idle === 0 ? null : performance.eventLoopUtilization(now, last).utilization
    last = now
    const nowMs = performance.now()
    if (utilization !== null && utilization > BURST_MIN) burstMs = nowMs
    // Not process.memoryUsage(), which opens a file and throws when no descriptor is left.
    const heap = getHeapStatistics()
    const heldBytes = heap.total_physical_size + heap.external_memory
    const seen = {
      quietMs: nowMs - burstMs,
      utilization,
      heapUsedBytes: heap.used_heap_size,
      heldBytes,
      grownBytes: growth.measure(nowMs, flags !== USUAL_FLAGS, heap.total_physical_size, heldBytes),
    }
    setFlags(nowMs < expectedUntilMs ? USUAL_FLAGS : flagsFor(seen))
  }, CHECK_MS).unref()
}
