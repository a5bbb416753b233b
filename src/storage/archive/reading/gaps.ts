/** Collects the gaps and holes of the points that a verification reads. */
import { holesOf } from '../point.ts'
import type { Gap, Point } from '../point.ts'

/** Points by their indexes. */
export interface Span {
  from: number
  end: number
}

export interface FoundGap {
  /** The widest range with this first offset that a point lists. */
  gap: Gap
  readonly isHole: boolean
  /** The key of the first point that lists the gap. */
  readonly pointKey: string
  readonly spans: Span[]
}

/** Whether a file of a point holds the state that the records before a log's start have led to. */
export type IsSnapshot = (fileName: string) => boolean

export class GapCollector {
  readonly #isSnapshot: IsSnapshot
  readonly #found = new Map<string, FoundGap>()

  constructor(isSnapshot: IsSnapshot) {
    this.#isSnapshot = isSnapshot
  }

  get found(): Iterable<FoundGap> {
    return this.#found.values()
  }

  /**
   * Call it for the points in their order. It leaves out the gaps that a restore of the point does
   * not miss: those of a deleted log, and those that a snapshot covers.
   */
  note(index: number, pointKey: string, point: Pick<Point, 'gaps' | 'logs' | 'files'>): void {
    if (point.gaps.length === 0) return
    const holes = new Set(holesOf(point))
    const hasSnapshot = point.files.keys().some(this.#isSnapshot)
    for (const gap of point.gaps) {
      const isHole = holes.has(gap)
      if (!isHole && (hasSnapshot || !point.logs.has(gap.log))) continue
      const key = `${isHole} ${gap.offset} ${gap.log}`
      const found = this.#found.getOrInsertComputed(key, () => ({
        gap,
        isHole,
        pointKey,
        spans: [],
      }))
      if (gap.offsetEnd > found.gap.offsetEnd) found.gap = gap
      const last = found.spans.at(-1)
      if (last !== undefined && last.end >= index) last.end = index + 1
      else found.spans.push({ from: index, end: index + 1 })
    }
  }
}

/** @param logName how the sentence names the log */
export function describeGap({ offset, offsetEnd }: Gap, isHole: boolean, logName: string): string {
  const cause = isHole
    ? 'which the archiver could not read: a restore must skip them as damage'
    : 'which were deleted before they were archived'
  return `The backup lacks the offsets ${offset} to ${offsetEnd - 1} of ${logName}, ${cause}`
}
