import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { StateBatch } from '#kafka/coordinator-records/share-state'
import { byDepth } from '../../../../test/harness/depth.ts'
import { mergeBatches } from './batches.ts'

const batches = fc.array(
  fc
    .tuple(fc.nat(30), fc.nat(8), fc.constantFrom(0, 2, 4), fc.nat(2))
    .map(([firstOffset, more, deliveryState, deliveryCount]) => {
      return { firstOffset, lastOffset: firstOffset + more, deliveryState, deliveryCount }
    }),
)

/** Decides offset by offset, then joins equal neighbours. */
function model(all: readonly StateBatch[], startOffset: number): StateBatch[] {
  const rank = (batch: StateBatch): number => batch.deliveryCount * 10 + batch.deliveryState
  const merged: StateBatch[] = []
  for (let offset = startOffset; offset < 40; offset++) {
    const [best] = all
      .filter(({ firstOffset, lastOffset }) => firstOffset <= offset && offset <= lastOffset)
      .sort((a, b) => rank(b) - rank(a))
    if (best === undefined) continue
    const last = merged.at(-1)
    const joined = last?.lastOffset === offset - 1 && rank(last) === rank(best) && merged.pop()
    merged.push({ ...best, firstOffset: joined ? joined.firstOffset : offset, lastOffset: offset })
  }
  return merged
}

test('each offset keeps its highest delivery count and state, in whatever order they come', async () => {
  await fc.assert(
    fc.property(batches, batches, fc.integer({ min: -1, max: 20 }), (first, second, start) => {
      const merged = mergeBatches(mergeBatches([], first, -1), second, start)
      expect(merged).toEqual(model([...first, ...second], start))
    }),
    { numRuns: byDepth(30, 300, 900) },
  )
})
