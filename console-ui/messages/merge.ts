/**
 * Merges the partitions of a topic by time, so that a page holds the newest (or the oldest)
 * messages of them all. Within a partition it keeps the order of the offsets, and skips none. Pure.
 */
import type { Message, Rest } from '../state/contract.ts'

export interface Page {
  readonly messages: readonly Message[]
  /** The ranges whose next message may still belong on this page, the most likely first. */
  readonly unsettled: readonly Rest[]
}

/**
 * @param found messages that are on no earlier page
 * @param rest what is left to read
 */
export function nextPage(
  found: readonly Message[],
  rest: readonly Rest[],
  size: number,
  isNewestFirst: boolean,
): Page {
  // What has a lower rank comes earlier.
  const sign = isNewestFirst ? -1 : 1
  const ranked = [...Map.groupBy(found, ({ partition }) => partition).values()].flatMap((some) => {
    // Producers set timestamps, so they can be out of order. A message ranks no later than any behind it.
    let rank = Infinity
    return some
      .sort((a, b) => sign * (b.offset - a.offset))
      .map((message, index) => {
        rank = Math.min(rank, sign * message.timestampMs)
        return { message, rank, depth: some.length - index }
      })
  })
  // Partitions take turns among messages of the same millisecond.
  const first = ranked.sort((a, b) => a.rank - b.rank || a.depth - b.depth).slice(0, size)
  const lastRank = first[size - 1]?.rank ?? Infinity
  const rankOf = ({ reachedMs }: Rest): number =>
    reachedMs === undefined ? -Number.MAX_VALUE : sign * reachedMs
  return {
    messages: first.map(({ message }) => message),
    unsettled: rest.filter((it) => rankOf(it) < lastRank).sort((a, b) => rankOf(a) - rankOf(b)),
  }
}
