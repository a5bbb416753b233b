import { expect, test } from 'vitest'
import { GroupCommit } from './group-commit.ts'
import { MovableClock } from '../logs.fixture.ts'

const WRITERS = 64

/**
 * Returns the size of each commit when writers append again as soon as their last record is
 * durable. Time is simulated. From the 50th commit on, each takes `laterMs`.
 */
async function groups(appendMs: number, commitMs: number, laterMs = commitMs): Promise<number[]> {
  let nowMs = 0
  const clock = new MovableClock()
  clock.monotonicMs = () => nowMs
  const ends = { logEnd: 0, durableEnd: 0 }
  const log = { ends, env: { clock, journal: null } }
  const taken: number[] = []
  const group = new GroupCommit({
    log: () => log,
    commitNow: () => false,
    commit: async () => {
      const target = ends.logEnd
      const doneMs = nowMs + (taken.length < 50 ? commitMs : laterMs)
      taken.push(target - ends.durableEnd)
      await new Promise<void>((resolve) => clock.soon(resolve))
      nowMs = Math.max(nowMs, doneMs)
      ends.durableEnd = target
    },
  })
  const write = async (): Promise<void> => {
    while (taken.length < 100) {
      nowMs += appendMs
      ends.logEnd += 1
      await group.whenDurable(ends.logEnd)
    }
  }
  await Promise.all(Array.from({ length: WRITERS }, write))
  return taken.slice(0, 100)
}

test('a slow disk is given all that come at once', async () => {
  expect(await groups(0.01, 5)).toEqual(Array.from({ length: 100 }, () => WRITERS))
})

test('a disk that is faster than the writers is given the one half while they append the other', async () => {
  const [first, ...others] = await groups(0.01, 0.3)
  expect(first).toBe(WRITERS)
  expect(others.every((count) => Math.abs(count - WRITERS / 2) <= 1)).toBe(true)
})

test('the halves join again when the disk gets slow', async () => {
  const sizes = await groups(0.01, 0.3, 5)
  expect([sizes[40], sizes[60], sizes[99]]).toEqual([WRITERS / 2, WRITERS, WRITERS])
})
