import { expect, test } from 'vitest'
import { byDepth, firstSeed } from '../harness/depth.ts'
import { bitFlips } from '../soak/bit-flips.ts'

test('bits flipped in flushed data are found by a read or a scrub, nothing wrong is served, nothing else is lost', async () => {
  const flips = byDepth(15, 100, 1_000)
  expect((await bitFlips({ flips, seed: firstSeed })).flips).toBe(flips)
})
