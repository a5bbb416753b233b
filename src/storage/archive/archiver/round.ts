/**
 * One round of the archiver: takes a reading (the start and end offsets of the source's logs),
 * copies the logs up to those ends, and writes a point if one is needed.
 */
import { AssertionError, retryDelayMs } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { holesOf } from '../point.ts'
import type { Source } from '../source.ts'
import type { ArchiverEvent } from './contracts.ts'
import type { Mirror } from './mirror.ts'

const READINGS_MAX = 6
const READING_DELAY_MS = { first: 10, max: 100 }

export interface RoundTools {
  readonly clock: Clock
  readonly source: Source
  /** A longer copy writes an inexact point, so that a restart need not begin it again. */
  readonly copyMsMax: number
  onEvent(event: ArchiverEvent): void
}

export interface RoundResult {
  /** Empty if the writer's last point is exact and equals the source at the last reading. */
  readonly doubts: readonly string[]
  /** When that reading began, by the monotonic clock. */
  readonly readingMs: number
  /** The offsets that this reading asked to copy, if time ran out before they were. Else 0. */
  readonly unfinished: number
  readonly fetchedBytes: number
}

/**
 * A round that runs out of time ends, so that the logs that are not behind get a new reading. But if
 * the backlog grows from one such round to the next, new readings would never give an exact point:
 * then the round keeps to its reading.
 */
export async function runRound(
  tools: RoundTools,
  mirror: Mirror,
  lastUnfinished: number,
): Promise<RoundResult> {
  const { clock, source, copyMsMax } = tools
  let fetchedBytes = 0
  for (let count = 1; ; count++) {
    const [readingMs, beganMs] = [clock.monotonicMs(), clock.wallMs()]
    const reading = await source.read().catch(asValue)
    if (reading instanceof Error) {
      return { doubts: [reading.message], readingMs, unfinished: 0, fetchedBytes }
    }
    const timeMs = clock.wallMs()
    const isLastTry = count === READINGS_MAX || [...reading.logs.values()].includes(null)
    if (reading.doubts.length > 0 && !isLastTry) {
      await sleep(clock, retryDelayMs(count - 1, READING_DELAY_MS.max, READING_DELAY_MS.first))
      continue
    }
    const failure = await mirror.stamp(reading).catch(asValue)
    if (failure) return { doubts: [failure.message], readingMs, unfinished: 0, fetchedBytes }
    await mirror.aim(reading, beganMs)
    const { backlog } = mirror
    const mustFinish = lastUnfinished > 0 && backlog >= lastUnfinished && !isLastTry
    do {
      const pauseMs = clock.monotonicMs() + copyMsMax
      fetchedBytes += await mirror.catchUp(() => clock.monotonicMs() >= pauseMs)
      if (mirror.backlog > 0) await writePoint(tools, mirror, timeMs)
      if (!mustFinish) break
    } while (mirror.backlog > 0)

    const { doubts } = mirror
    if (mirror.backlog > 0) return { doubts, readingMs, unfinished: backlog, fetchedBytes }
    if (doubts.length > 0 && !isLastTry) continue
    await writePoint(tools, mirror, timeMs)
    return { doubts, readingMs, unfinished: 0, fetchedBytes }
  }
}

/** A failure of the source ends the round, and leaves the writer usable. */
function asValue(error: unknown): Error {
  if (error instanceof AssertionError || !(error instanceof Error)) throw error
  return error
}

async function writePoint(tools: RoundTools, mirror: Mirror, timeMs: number): Promise<void> {
  const { doubts, writer } = mirror
  const becomesExact = doubts.length === 0 && writer.last?.isExact !== true
  const isDue = mirror.isChanged || becomesExact || writer.isBaseDue
  if (!isDue || mirror.awaitsProof) return
  const { point, gaps } = await mirror.commit(timeMs, doubts)
  tools.onEvent({ kind: 'point', point })
  const holes = new Set(gaps.length > 0 ? holesOf(point) : [])
  for (const gap of gaps) tools.onEvent({ kind: 'gap', gap, isHole: holes.has(gap) })
}
