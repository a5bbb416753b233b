/**
 * Lets an idle node return the memory of a burst. By itself V8 puts that collection off
 * (src/heap/memory-reducer.cc). With the flags of this file it collects soon, and in steps, so that
 * the event loop goes on.
 */
import { performance } from 'node:perf_hooks'
import { getHeapStatistics } from 'node:v8'
import { setV8Flags } from '../../../base/index.ts'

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
}

/**
 * While V8 optimizes for size, collections compact, and its memory reducer runs within 8 s. That
 * starts only if the heap has grown much, so for a while after a burst V8 must also begin to mark
 * at a twentieth of the usual garbage.
 */
export function flagsFor({ quietMs, utilization, heapUsedBytes, heldBytes }: MemorySeen): string {
  const isIdle = utilization !== null && utilization <= IDLE_MAX
  if (!isIdle || (heapUsedBytes < USED_BYTES_MIN && heldBytes < HELD_BYTES_MIN)) return USUAL_FLAGS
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
    const seen = {
      quietMs: nowMs - burstMs,
      utilization,
      heapUsedBytes: heap.used_heap_size,
      heldBytes: heap.total_physical_size + heap.external_memory,
    }
    setFlags(nowMs < expectedUntilMs ? USUAL_FLAGS : flagsFor(seen))
  }, CHECK_MS).unref()
}
