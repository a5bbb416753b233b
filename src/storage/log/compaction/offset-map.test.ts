import { expect, test } from 'vitest'
import { OffsetMap } from './offset-map.ts'

test.each([0, 100])(
  'the offset map keeps keys with a common prefix of %d bytes apart until it is full',
  (prefix) => {
    // So many keys that some share their hash.
    const map = new OffsetMap({
      sizeBytes: 2 ** 23,
      loadFactor: 0.9,
      keysMax: Infinity,
      offsetMin: 0,
      seed: 1,
    })
    const key = Buffer.alloc(1 + prefix + 8)
    const keyOf = (index: number): [Buffer, number, number] => {
      key.writeDoubleBE(Math.sqrt(index), 1 + prefix)
      return [key, 1, prefix + 8]
    }
    const put = (index: number, offset: number): boolean => {
      const [bytes, start, length] = keyOf(index)
      return map.putAll(bytes, [{ start, length, offset }]) === undefined
    }
    let count = 0
    while (put(count, 2 ** 40 + count)) count += 1
    expect(count).toBe(prefix === 0 ? 235_929 : 51_336)
    let wrong = 0
    for (let index = 0; index < count; index++) {
      if (map.get(...keyOf(index)) !== 2 ** 40 + index) wrong += 1
    }
    expect([wrong, map.get(...keyOf(count))]).toEqual([0, -1])
    expect([put(0, 7), map.get(...keyOf(0))]).toEqual([true, 7])
  },
)

test('the set of newest offsets agrees with the offset map, also when newer records lie beyond its range', () => {
  const offsetMin = 2 ** 40 + 3
  const map = new OffsetMap({ sizeBytes: 4096, loadFactor: 0.9, keysMax: 520, offsetMin, seed: 1 })
  const records = Array.from({ length: 520 }, (_, index) => ({
    key: Buffer.of((index * index) % 97),
    offset: offsetMin + index,
  }))
  const keys = records.map(({ offset }, start) => ({ start, length: 1, offset }))
  expect(map.putAll(Buffer.concat(records.map(({ key }) => key)), keys)).toBeUndefined()
  const covered = records.filter(({ offset }) => map.latestOffsets.covers(offset))
  expect(covered).toHaveLength(512)
  expect(covered.filter(({ offset }) => map.latestOffsets.has(offset))).toEqual(
    covered.filter(({ key, offset }) => map.get(key, 0, 1) === offset),
  )
})

test('the offset map takes no key after the first one that does not fit, not even a known key', () => {
  const map = new OffsetMap({ sizeBytes: 96, loadFactor: 0.9, keysMax: 4, offsetMin: 0, seed: 1 })
  const bytes = Buffer.from('abca')
  const keys = [0, 1, 2, 3].map((offset) => ({ start: offset, length: 1, offset }))
  expect(map.putAll(bytes, keys)).toBe(keys[2])
  expect(map.get(bytes, 0, 1)).toBe(0)
})

test('a compaction round that ends before the first dirty offset gets an empty offset map', () => {
  const options = { sizeBytes: 1024, loadFactor: 0.9, keysMax: -100, offsetMin: 500, seed: 1 }
  expect(new OffsetMap(options).latestOffsets.covers(500)).toBe(false)
})
