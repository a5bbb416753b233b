import { expect, test } from 'vitest'
import type { LogState } from '../log-state.ts'
import type { Segment } from '../segments/segment.ts'
import { JournaledSegments } from './journaled-segments.ts'

const syncAppends = () => Promise.reject(new Error('no descriptor'))

test('after several failed segment flushes, the oldest journal frame is still needed', async () => {
  const segments = new JournaledSegments()
  const frames = [1, 2, 3, 4]
  for (const frame of frames) {
    const segment = { isRemoved: false, durability: { syncedBytes: 0 }, syncAppends }
    segments.add({} as LogState, segment as unknown as Segment, 100, frame)
  }
  await Promise.allSettled(frames.map(() => segments.flushOldest()))
  expect(segments.oldestNeededFrame()).toBe(1)
})
