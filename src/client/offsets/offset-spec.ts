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

/** What a partition answers about itself. */
export interface LogEnds {
  readonly start: number
  readonly end: number
}

/**
 * The offset that `spec` means in one partition. A number is taken as it is; all others lie between the two ends.
 *
 * @param byTime what ListOffsets answered for the time of a `time` spec; -1: no record is that young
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
