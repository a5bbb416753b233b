/** The costliest requests that the limits allow. `heavy.ts` judges them by time. */
import { expect, test } from 'vitest'
import { firstSeed } from '../harness/depth.ts'
import { sendHeavyFrames } from './heavy-frames.ts'

/** An array of the greatest allowed length takes up to 7 million. */
const STEPS_MAX = 50_000_000

test('no request stalls the loop', { tags: 'long' }, async () => {
  const costly: string[] = []
  const problems = await sendHeavyFrames({
    seed: firstSeed,
    partitions: 200,
    countsSteps: true,
    onFrame({ steps }, text) {
      if (steps > STEPS_MAX) costly.push(text)
    },
  })
  expect([...costly, ...problems]).toEqual([])
})
