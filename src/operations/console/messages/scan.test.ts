import * as fc from 'fast-check'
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
    fc.property(cases, async ({ topic, fetchSize, failingFetches, isHurried, ...query }) => {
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

/** Each partition has the same records. */
function sourceOf(values: readonly Buffer[]): ScanSource {
  const all = values.map((value, offset) => ({
    offset,
    timestampMs: offset,
    key: null,
    value,
    headers: [],
  }))
  return {
    isOver: () => false,
    read: ({ from, to }) => Promise.resolve({ records: all.slice(from, to), next: to }),
  }
}

const NEWEST = { topic: 't', direction: 'backward', search: '', limit: 50 } as const

it.each([12, 60])('gives each of %i partitions its turn', async (length) => {
  const source = sourceOf(Array.from({ length: 20 }, () => Buffer.from('x')))
  const ranges = Array.from({ length }, (_, partition) => ({ partition, from: 0, to: 20 }))
  const { messages } = await scanRanges(source, { ...NEWEST, ranges })
  expect(messages.filter(({ offset }) => offset === 19)).toHaveLength(length)
})

const FRAME = Buffer.from('0000000001f2c001', 'hex')

it.each([
  ['match', 'Müller 😀', String.raw`{"a":"M\u00FCller \ud83d\ude00"}`, {}],
  ['match', 'a/b', String.raw`{"a":"a\/b"}`, {}],
  ['nothing', 'ü', String.raw`{"a":"\\u00fc"}`, {}],
  ['match', '"a": 1', '{"a":1}', {}],
  ['match', String.raw`\u001b`, '\u001b', {}],
  ['match', 'f2 c0', FRAME, {}],
  ['candidate', 'f2', FRAME, { hasRegistry: true }],
  ['match', '41 42', 'AB', { format: 'hex' }],
  ['nothing', '41 42', 'AB', {}],
  ['candidate', '12345', FRAME, { hasRegistry: true }],
  ['nothing', '12345', FRAME, {}],
  ['candidate', 'PAID', '\u0002', { format: 'AVRO' }],
])('finds a %s for %s (%#)', async (wanted, search, value, shown) => {
  const ranges = [{ partition: 0, from: 0, to: 1 }]
  const source = sourceOf([Buffer.from(value)])
  const [found] = (await scanRanges(source, { ...NEWEST, ...shown, ranges, search })).messages
  expect(found ? (found.isCandidate ? 'candidate' : 'match') : 'nothing').toBe(wanted)
})

it.each(['forward', 'backward'] as const)(
  'sends large candidates whole, but few at a time: %s',
  async (direction) => {
    const source = sourceOf(Array.from({ length: 40 }, () => Buffer.alloc(120_000, 1)))
    const query = { ...NEWEST, direction, search: 'PAID', format: 'AVRO' }
    const offsets: number[] = []
    for (let ranges = [{ partition: 0, from: 0, to: 40 }]; ranges.length > 0;) {
      const { messages, rest } = await scanRanges(source, { ...query, ranges })
      expect(messages.map(({ value }) => value?.base64.length)).toEqual(Array(5).fill(160_000))
      offsets.push(...messages.map(({ offset }) => offset))
      ranges = rest
    }
    expect(new Set(offsets).size).toBe(40)
  },
)

it.each(['forward', 'backward'] as const)(
  'counts each record that is no JSON once, wherever a scan ends: %s',
  async (direction) => {
    const source = sourceOf(
      Array.from({ length: 30 }, (_, at) => Buffer.from(at % 3 ? 'x' : '{"a":1}')),
    )
    const query = {
      ...NEWEST,
      direction,
      limit: 3,
      filter: { fields: [{ name: 'a', value: '1' }] },
    }
    let [found, undecoded] = [0, 0]
    for (let ranges = [{ partition: 0, from: 0, to: 30 }]; ranges.length > 0;) {
      const scan = await scanRanges(source, { ...query, ranges })
      found += scan.messages.length
      undecoded += scan.undecoded
      ranges = scan.rest
    }
    expect([found, undecoded]).toEqual([10, 20])
  },
)

it('drops by a clue only the records of that schema, in any letter case', async () => {
  const source = sourceOf(
    ['\0\0\0\0\x01 Ann', '\0\0\0\0\x01 bob', '\0\0\0\0\x02 bob'].map((it) => Buffer.from(it)),
  )
  const { messages } = await scanRanges(source, {
    ...NEWEST,
    ranges: [{ partition: 0, from: 0, to: 3 }],
    hasRegistry: true,
    filter: { fields: [{ name: 'name', value: 'ann' }], ignoresCase: true },
    clues: { 1: [{ text: 'ann' }] },
  })
  expect(messages.map(({ offset }) => offset)).toEqual([0, 2])
})
