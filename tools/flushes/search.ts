/** Finds the flushes that one test notices, in few runs of it. */
import type { Entry } from './progress.ts'

export interface Trial {
  /** The first line of the test's error, or null if it has passed. */
  readonly error: string | null
  readonly reached: readonly string[]
  readonly durationMs: number
}

/** Yields the flushes to delete, and gets back how the test did without them. */
export type Search<T = Pick<Entry, 'state' | 'error' | 'durationMs' | 'reached'>> = Generator<
  readonly string[],
  T,
  Trial
>
type Notice = (flush: string, error: string) => void

/** A test that fails after this long may only have given up waiting on a busy machine. */
export const SLOW_FAILURE_MS = 20_000

/** Without a flush some tests wait for ever. The rounds of quick tests give up on them early. */
export function timeoutMsOf(limitMs: number): number {
  return Math.min(3000 + 4 * limitMs, 1.5 * SLOW_FAILURE_MS)
}

/**
 * Most tests pass without all flushes that are `left`, and so run once. A slow test that fails is put
 * off, until quicker ones have noticed what they can.
 */
export function* search(left: readonly string[], limitMs: number, notice: Notice): Search {
  const first = yield left
  if (first.error === null) return { state: 'done' }
  if (first.durationMs >= timeoutMsOf(limitMs)) {
    if (limitMs === Infinity) return { state: 'left out', error: first.error }
    return { state: 'put off', durationMs: first.durationMs, reached: left }
  }
  const { error, durationMs, ...unbroken } = yield []
  const reached = left.filter((flush) => unbroken.reached.includes(flush))
  if (durationMs > limitMs) return { state: 'put off', durationMs, reached }
  if (error !== null) return { state: 'left out', error }
  yield* bisect(reached, notice)
  return { state: 'done' }
}

/** A flush is noticed if the test fails without it alone, passes with it, and fails without it again. */
function* bisect(flushes: readonly string[], notice: Notice): Search<void> {
  const middle = flushes.length >> 1
  for (const half of [flushes.slice(0, middle), flushes.slice(middle)]) {
    const [flush] = half
    if (flush === undefined) continue
    const { error, durationMs } = yield half
    if (error === null) continue
    if (half.length > 1) yield* bisect(half, notice)
    else if (durationMs >= SLOW_FAILURE_MS || /timed out|in time/.test(error)) continue
    else if ((yield []).error === null && (yield half).error !== null) notice(flush, error)
  }
}
