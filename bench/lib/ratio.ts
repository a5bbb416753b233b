/** The ratio of two contenders that were measured in the same rounds, and how certain it is. */
import { median } from './figures.ts'

/** The chance that the true median lies below the interval, and the same that it lies above. */
const TAIL_CHANCE = 0.025

/**
 * The median of the ratios within each round. From six rounds on, its 95 % confidence interval
 * follows in brackets. An interval that contains 1 shows no difference.
 */
export function ratioText(ours: readonly number[], theirs: readonly number[]): string {
  const ratios = theirs.map((value, round) => (ours[round] ?? NaN) / value).sort((a, b) => a - b)
  const middle = median(ratios).toFixed(2)
  const rank = outermostRank(ratios.length)
  if (rank === 0) return middle
  return `${middle} [${ratios[rank - 1]?.toFixed(2)}, ${ratios.at(-rank)?.toFixed(2)}]`
}

/**
 * The rank, counted from either end, of the two values that bound the interval; 0 if there are too
 * few. This is the sign test: each value lies below the true median with a chance of one half.
 */
function outermostRank(count: number): number {
  let rank = 0
  let chanceOfExactly = 0.5 ** count
  for (let chanceOfAtMost = chanceOfExactly; chanceOfAtMost <= TAIL_CHANCE;) {
    chanceOfExactly *= (count - rank) / (rank + 1)
    chanceOfAtMost += chanceOfExactly
    rank += 1
  }
  return rank
}
