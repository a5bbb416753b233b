/**
 * Merges the state batches of a share-partition: ranges of offsets, each with a delivery state and
 * a delivery count. Rules: org.apache.kafka.coordinator.share.PersisterStateBatchCombiner.
 */
import type { StateBatch } from '#kafka/coordinator-records/share-state'

export const [AVAILABLE, ACKNOWLEDGED, ARCHIVING, ARCHIVED] = [0, 2, 3, 4]

/**
 * Returns sorted batches that do not overlap, lie at or above `startOffset`, and are as long as they
 * can be. An offset that several batches cover keeps the highest delivery count, and among equal
 * counts the highest state. So the order of two writes does not matter, and neither does a repetition.
 *
 * @param stored a result of this function
 * @param added in any order; they may overlap
 */
export function mergeBatches(
  stored: readonly StateBatch[],
  added: readonly StateBatch[],
  startOffset: number,
): StateBatch[] {
  if (added.length <= 1) return overlay(stored, added, startOffset)
  const half = added.length >> 1
  const left = mergeBatches([], added.slice(0, half), startOffset)
  return overlay(stored, mergeBatches(left, added.slice(half), startOffset), startOffset)
}

/** Merges two lists of which each is sorted and free of overlaps. */
function overlay(a: readonly StateBatch[], b: readonly StateBatch[], from: number): StateBatch[] {
  const merged: StateBatch[] = []
  let [atA, atB, next] = [0, 0, from]
  const firstOf = (batch: StateBatch | undefined): number =>
    batch === undefined ? Infinity : Math.max(batch.firstOffset, next)
  for (;;) {
    const [x, y] = [a[atA], b[atB]]
    const winner = x && y ? earlierOrFurther(x, y, firstOf(x) - firstOf(y)) : (x ?? y)
    if (winner === undefined) return merged
    const other = winner === x ? y : x
    const firstOffset = firstOf(winner)
    // The winner holds until the other batch begins or, if both begin here, until that one ends.
    const limit = other && firstOf(other) === firstOffset ? other.lastOffset : firstOf(other) - 1
    const lastOffset = Math.min(winner.lastOffset, limit)
    if (firstOffset <= lastOffset) extend(merged, firstOffset, lastOffset, winner)
    if (x !== undefined && x.lastOffset <= lastOffset) atA += 1
    if (y !== undefined && y.lastOffset <= lastOffset) atB += 1
    next = Math.max(next, lastOffset + 1)
  }
}

function earlierOrFurther(x: StateBatch, y: StateBatch, startDifference: number): StateBatch {
  return (startDifference || compareProgress(y, x)) <= 0 ? x : y
}

function compareProgress(x: StateBatch, y: StateBatch): number {
  return x.deliveryCount - y.deliveryCount || x.deliveryState - y.deliveryState
}

function extend(merged: StateBatch[], from: number, lastOffset: number, like: StateBatch): void {
  const last = merged.at(-1)
  const continues = last?.lastOffset === from - 1 && compareProgress(last, like) === 0
  if (continues) merged.pop()
  const { deliveryState, deliveryCount } = like
  const firstOffset = continues ? last.firstOffset : from
  merged.push({ firstOffset, lastOffset, deliveryState, deliveryCount })
}
