/**
 * Rereads the ranges that the producer state lacks because an earlier process could not read them.
 * If they were repaired since, this restores the state. If not, it reports the damage, which starts
 * a repair. It reads whole segments, so it runs in the background after the log has opened.
 */
import type { BatchHeader } from '../../records/index.ts'
import { examine } from './examine.ts'
import { offsetEndOfSegment } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import type { OffsetRange } from '../producers/producers.ts'
import type { Segment } from '../segments/segment.ts'
import type { Steps } from '../disk/steps.ts'

/** A concurrent append or repair forces another attempt. */
const TRIES = 3

/** True if the producer state lacks a range that is still in the log. */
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

/** Returns false if the segment changed meanwhile, which voids the result. */
function* lookInto(log: LogState, segment: Segment): Steps<boolean> {
  const { producers, truncations } = log
  const missing = missingIn(log, segment)
  const restore = (header: BatchHeader): void => {
    const { baseOffset } = header
    const isMissing = missing.some((range) => isWithin(baseOffset, range))
    // A truncation rebuilds the producer state. Do not add removed batches to it.
    if (isMissing && log.truncations === truncations) {
      producers.restore(header, log.env.clock.monotonicMs())
    }
  }
  if (!(yield* examine(log, segment, restore))) return false
  for (const range of missing) {
    producers.markFound(range)
    for (const damage of segment.damage) {
      const left = overlap(range, damage)
      if (left !== null) producers.markMissing(left)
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
