import { expect, test } from 'vitest'
import { OffsetHistory } from './offset-history.ts'
import { SLOTS_PER_HOUR } from './slots.ts'
import { TrafficHistory } from './traffic-history.ts'

const ONE = { recordsIn: 1, bytesIn: 70, bytesOut: 0 }

function run(steps: Iterable<void>): void {
  Array.from(steps)
}

test('offsets at rest take no series, and one beyond the limit is dropped until a series is free', () => {
  const tracks = new OffsetHistory({ seriesMax: 1, isMonotonic: true })
  const at = (key: string, ...slots: number[]) => slots.map((slot) => tracks.valueAt(key, slot))
  const sample = (slot: number): void => {
    tracks.record('idle', slot, 7)
    tracks.record('first', slot, Math.min(slot, 2))
    tracks.record('second', slot, slot)
    run(tracks.evictBefore(slot - SLOTS_PER_HOUR + 1))
  }
  for (let slot = 1; slot <= 3; slot++) sample(slot)
  expect(at('idle', 0, 1, 3, 4)).toEqual([undefined, 7, 7, null])
  expect(at('first', 1, 2, 3)).toEqual([1, 2, 2])
  expect(at('second', 1, 2, 3)).toEqual(['dropped', 'dropped', 3])
  for (let slot = 4; slot <= 250; slot++) sample(slot)
  expect(at('first', 11, 250)).toEqual([2, 2])
  expect(at('second', 240, 241, 250)).toEqual(['dropped', 241, 250])
  run(tracks.evictBefore(251))
  expect([...tracks.keys()]).toEqual([])
})

test.each([
  [true, 5, 5],
  [true, 6, null],
  [false, 5, null],
])('monotonic %s: between 5 and %i, noted with a pause, lies %s', (isMonotonic, after, between) => {
  const tracks = new OffsetHistory({ seriesMax: 1, isMonotonic })
  tracks.record('k', 1, 5)
  tracks.record('k', 3, after)
  expect([1, 2, 3].map((slot) => tracks.valueAt('k', slot))).toEqual([5, between, after])
})

test('a topic beyond the limit is dropped, never 0, and still counts for the node', () => {
  const tracks = new TrafficHistory(1)
  const records = (slot: number) =>
    ['first', 'second', 'idle', null].map((topic) => tracks.countAt(topic, 'recordsIn', slot))
  for (let slot = 1; slot <= 300; slot++) {
    run(tracks.beginSlot(slot, slot - SLOTS_PER_HOUR + 1))
    if (slot === 1) tracks.add('first', slot, ONE)
    tracks.add('second', slot, ONE)
    if (slot === 1) expect(records(1)).toEqual([1, 'dropped', 0, 2])
  }
  expect(records(240)).toEqual([0, 'dropped', 0, 1])
  expect(records(243)).toEqual([0, 1, 0, 1])
  expect([...tracks.topics()]).toEqual(['second'])
})
