/**
 * What an earlier process could not read, and therefore did not know of producers, may have been repaired since; if not, the damage is to be known, so that it will be.
 * A segment is read for that, so it is done off the loop, once the log is in use.
 */
import type { BatchHeader } from '../../records/index.ts'
import { examine } from './examine.ts'
import { offsetEndOfSegment } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import type { OffsetRange } from '../producers/producers.ts'
import type { Segment } from '../segments/segment.ts'
import type { Steps } from '../disk/steps.ts'

/** Who appends or repairs meanwhile makes another look necessary. */
const TRIES = 3

/** Whether there is anything to look at. */
export function needsRescan(log: LogState): boolean {
  return log.segments.some((segment) => missingIn(log, segment).length > 0)
}

export function* rescanProducers(log: LogState): Steps<void> {
  for (const segment of log.segments) {
    for (let tries = 0; tries < TRIES && missingIn(log, segment).length > 0; tries++) {
      if (yield* lookInto(log, segment)) break
    }
  }
}

/** False when the segment was changed meanwhile: nothing was learnt. */
function* lookInto(log: LogState, segment: Segment): Steps<boolean> {
  const { producers, truncations } = log
  const missing = missingIn(log, segment)
  const restore = (header: BatchHeader): void => {
    const { baseOffset } = header
    const isMissing = missing.some((range) => isWithin(baseOffset, range))
    // After a cut the state is made anew without what was cut off.
    if (isMissing && log.truncations === truncations) {
      producers.restore(header, log.env.clock.monotonicMs())
    }
  }
  if (!(yield* examine(log, segment, restore))) return false
  for (const range of missing) {
    producers.isFound(range)
    for (const damage of segment.damage) {
      const left = overlap(range, damage)
      if (left !== null) producers.mayBeMissing(left)
    }
  }
  return true
}

function missingIn(log: LogState, segment: Segment): OffsetRange[] {
  if (segment.retired || log.producers.missing.length === 0) return []
  const whole = { offset: segment.baseOffset, offsetEnd: offsetEndOfSegment(log, segment) }
  return log.producers.missing.flatMap((range) => overlap(range, whole) ?? [])
}

function isWithin(offset: number, range: OffsetRange): boolean {
  return range.offset <= offset && offset < range.offsetEnd
}

function overlap(a: OffsetRange, b: OffsetRange): OffsetRange | null {
  const offset = Math.max(a.offset, b.offset)
  const offsetEnd = Math.min(a.offsetEnd, b.offsetEnd)
  return offset < offsetEnd ? { offset, offsetEnd } : null
}
