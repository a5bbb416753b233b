import fc from 'fast-check'
import { expect, it } from 'vitest'
import { scanRanges } from './scan.ts'
import type { ScanSource } from './scan.ts'

/** Each partition is a list of values. Null is an offset without a record. */
const topics = fc.array(
  fc.array(fc.constantFrom('hit', 'other', null), { maxLength: 30, size: 'max' }),
  { maxLength: 4 },
)
const cases = fc.record({
  topic: topics,
  direction: fc.constantFrom('forward', 'backward'),
  search: fc.constantFrom('', 'hit'),
  limit: fc.integer({ min: 1, max: 9 }),
  fetchSize: fc.integer({ min: 1, max: 9 }),
  failingFetches: fc.array(fc.nat(30)),
  isHurried: fc.boolean(),
})

it('finds every match exactly once, however the scans are cut or fail', async () => {
  await fc.assert(
    fc.asyncProperty(cases, async ({ topic, fetchSize, failingFetches, isHurried, ...query }) => {
      let fetches = 0
      const source: ScanSource = {
        isOver: () => isHurried,
        read({ partition, from, to }) {
          if (failingFetches.includes(fetches++)) return Promise.reject(new Error('no leader'))
          const next = Math.min(to, from + fetchSize)
          const records = (topic[partition] ?? []).flatMap((text, offset) =>
            text !== null && offset >= from && offset < next
              ? [{ offset, timestampMs: 0, key: null, value: Buffer.from(text), headers: [] }]
              : [],
          )
          return Promise.resolve({ records, next })
        },
      }
      const found: string[] = []
      let total = 0
      let ranges = topic.map(({ length }, partition) => ({ partition, from: 0, to: length }))
      for (let round = 0; round < 200 && ranges.length > 0; round++) {
        const { messages, scanned, rest } = await scanRanges(source, {
          ...query,
          topic: 't',
          ranges,
        })
        found.push(...messages.map(({ partition, offset }) => `${partition}-${offset}`))
        total += scanned
        ranges = rest
      }
      const wanted = topic.flatMap((texts, partition) =>
        texts.flatMap((text, offset) =>
          text?.includes(query.search) ? [`${partition}-${offset}`] : [],
        ),
      )
      expect([ranges, found.sort()]).toEqual([[], wanted.sort()])
      expect(total).toBe(topic.flat().filter((text) => text !== null).length)
    }),
  )
})

it('crosses a gap of a billion offsets in one backward scan', async () => {
  const only = { offset: 0, timestampMs: 0, key: null, value: null, headers: [] }
  const source: ScanSource = {
    isOver: () => true,
    read: ({ from, to }) => Promise.resolve({ records: from === 0 ? [only] : [], next: to }),
  }
  const ranges = [{ partition: 0, from: 0, to: 1e9 }]
  const scan = await scanRanges(source, {
    topic: 't',
    ranges,
    direction: 'backward',
    search: '',
    limit: 50,
  })
  expect(scan).toMatchObject({ messages: [{ offset: 0 }], scanned: 1, rest: [] })
})
