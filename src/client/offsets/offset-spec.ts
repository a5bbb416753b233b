/** Ways to name a position in a partition: an offset, a time, or a distance from either end. */

export type OffsetSpec =
  | { readonly kind: 'start' }
  | { readonly kind: 'end' }
  | { readonly kind: 'offset'; readonly offset: number }
  | { readonly kind: 'beforeEnd'; readonly count: number }
  | { readonly kind: 'afterStart'; readonly count: number }
  | { readonly kind: 'time'; readonly timestampMs: number }

export interface OffsetRange {
  readonly from: OffsetSpec
  /** Exclusive. Null: no end. */
  readonly to: OffsetSpec | null
}

/** A partition's start and end offsets. */
export interface LogEnds {
  readonly start: number
  readonly end: number
}

/**
 * Resolves `spec` in one partition. An explicit offset is returned unchanged; every other result is
 * between `start` and `end`.
 *
 * @param byTime the ListOffsets result for a `time` spec; -1 if all records are older
 */
export function resolveOffset(spec: OffsetSpec, { start, end }: LogEnds, byTime: number): number {
  switch (spec.kind) {
    case 'start':
      return start
    case 'end':
      return end
    case 'offset':
      return spec.offset
    case 'beforeEnd':
      return Math.max(end - spec.count, start)
    case 'afterStart':
      return Math.min(start + spec.count, end)
    case 'time':
      return byTime < 0 ? end : byTime
  }
}
