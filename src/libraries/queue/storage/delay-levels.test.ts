import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import {
  levelExitTimeMs,
  DELAY_LEVEL_COUNT,
  delayLevelFor,
  DELAY_PRECISION_MS,
} from './delay-levels.ts'

const LONGEST_STAY_MS = DELAY_PRECISION_MS * 2 ** (DELAY_LEVEL_COUNT - 1)

/** Of every size up to ten days, and often close to a level's stay. */
const delays = fc.oneof(
  fc.integer({ min: 1, max: 864_000_000 }),
  fc
    .tuple(
      fc.nat(DELAY_LEVEL_COUNT),
      fc.integer({ min: 1 - DELAY_PRECISION_MS, max: DELAY_PRECISION_MS }),
    )
    .map(([level, offMs]) => DELAY_PRECISION_MS * 2 ** level + offMs),
)

/** When a job leaves a level at the latest: those before it have entered no later. */
const heldUpMs = (level: number, enteredMs: number): number =>
  levelExitTimeMs(level, enteredMs, Infinity)

it('a delayed job leaves the delay levels when it is due, after few moves', async () => {
  await fc.assert(
    fc.property(delays, (dueMs) => {
      let [nowMs, hops] = [0, 0]
      for (; nowMs < dueMs; hops += 1)
        nowMs = levelExitTimeMs(delayLevelFor(dueMs - nowMs), nowMs, dueMs)
      expect(nowMs).toBe(dueMs)
      const rounds = Math.floor(dueMs / LONGEST_STAY_MS)
      expect(hops).toBeLessThanOrEqual(
        rounds + 1 + Math.log2(Math.ceil(dueMs / DELAY_PRECISION_MS)),
      )
    }),
  )
})

it('a job in a delay level blocks a later one for no longer than the precision', async () => {
  await fc.assert(
    fc.property(delays, (dueMs) => {
      let nowMs = 0
      while (nowMs < dueMs) nowMs = heldUpMs(delayLevelFor(dueMs - nowMs), nowMs)
      expect(nowMs - dueMs).toBeLessThan(DELAY_PRECISION_MS)
    }),
  )
})

it('levelFor rounds up a delay just short of a hold time, and stops at the highest level', () => {
  for (let level = 0; level < DELAY_LEVEL_COUNT; level++) {
    expect(delayLevelFor(DELAY_PRECISION_MS * 2 ** level - 5)).toBe(level)
  }
  expect(delayLevelFor(Number.MAX_SAFE_INTEGER)).toBe(DELAY_LEVEL_COUNT - 1)
})
