import { expect, test } from 'vitest'
import { EvictedProducers } from './evicted-producers.ts'

const IDS = Array.from({ length: 50_000 }, (_, id) => id)

/** One range in which a client can choose among a million ids. */
function withWideRange(): EvictedProducers {
  const forgotten = new EvictedProducers()
  forgotten.add({ idMin: 0, idMax: 1_000_000, offset: 0, offsetEnd: 2, lastSeenMs: 0 })
  return forgotten
}

test('only the last searches for forgotten producers are remembered, however many ids were asked for', () => {
  const forgotten = withWideRange()
  for (const range of forgotten.ranges()) for (const id of IDS) forgotten.markSearched(range, id)
  const remembered = IDS.filter((id) => forgotten.unsearchedRangeOf(id) === null)
  expect(remembered.length).toBeLessThanOrEqual(20_000)
  expect(remembered.at(-1)).toBe(IDS.at(-1))
})
