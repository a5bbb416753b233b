/**
 * Mutated frames against a running node. `frames.ts` sends ten million, and judges times as well.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { firstSeed, isLong } from '../harness/depth.ts'
import { fuzz } from './fuzz.ts'

const FRAMES = isLong ? 30_000 : 3_000
const FRAMES_PER_REPORT = 500
/** For all frames between two reports. The first take about 20 million, and later ones 5 million. */
const STEPS_MAX = 100_000_000

test('mutated frames: no crash, no lost answer, nothing served that cannot be read, a well-behaved client served', async () => {
  const notes: string[] = []
  const { problems, counts, mostSteps } = await fuzz({
    frames: FRAMES,
    framesPerReport: FRAMES_PER_REPORT,
    seed: firstSeed,
    attackers: 6,
    requestsPerVersion: isLong ? 12 : 2,
    heavyEvery: 300,
    countsSteps: true,
    isMemoryJudged: false,
    note: (text) => notes.push(text),
  })
  expect(problems, notes.join('\n')).toEqual([])
  expect(mostSteps, notes.join('\n')).toBeLessThan(STEPS_MAX)
  expect(counts.sent).toBeGreaterThanOrEqual(FRAMES)
})
