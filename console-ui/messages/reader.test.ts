/** The page's reader on the back end's real scan, with a topic in memory. */
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { scanRanges } from '../../src/operations/console/messages/scan.ts'
import type { ScanSource } from '../../src/operations/console/messages/scan.ts'
import type { Message, ScanQuery } from '../state/contract.ts'
import { Reader } from './reader.ts'
import type { ReaderQuery } from './reader.ts'

interface Options extends Partial<ReaderQuery> {
  readonly isHurried?: boolean
  readonly failing?: ReadonlySet<number>
  readonly matches?: (candidate: Message) => boolean | null
}

/** @param topic the timestamps of each partition's records */
function readerOf(topic: number[][], { isHurried, failing, matches, ...query }: Options = {}) {
  const source: ScanSource = {
    isOver: () => isHurried === true,
    read({ partition, from, to }) {
      if (failing?.has(partition)) return Promise.reject(new Error('no leader'))
      const records = (topic[partition] ?? []).map((timestampMs, offset) => {
        return { offset, timestampMs, key: null, value: Buffer.from('x'), headers: [] }
      })
      return Promise.resolve({ records: records.slice(from, to), next: to })
    },
  }
  const ranges = topic.map(({ length }, partition) => ({ partition, from: 0, to: length }))
  const read = (name: string, request: unknown) =>
    name === 'ranges'
      ? Promise.resolve({ topicId: 'first', ranges, unreadable: [], unconfirmed: [] })
      : scanRanges(source, request as ScanQuery)
  return new Reader(
    { topic: 't', partition: null, from: { kind: 'end' }, search: '', ...query },
    {
      read,
      judge: (all) =>
        Promise.resolve({ verdicts: all.map(matches ?? (() => true)), paths: {}, clues: {} }),
    },
  )
}

const ascending = (a: number, b: number): number => a - b
const upTo = (length: number): number[] => Array.from({ length }, (_, index) => index)
const listed = ({ state }: Reader, field: 'timestampMs' | 'partition' | 'offset'): number[] =>
  state.value.messages.map((it) => it[field]).sort(ascending)
const endsOf = (topicId: string, highWatermark: number) => ({
  topicId,
  partitions: [{ partition: 0, leader: 1, highWatermark, uncommitted: 0, durableEnds: [] }],
})
const timestamps = fc.array(fc.nat(300), { maxLength: 30, size: 'max' })

it('lists the newest or the oldest records of all partitions, page by page', async () => {
  const partition = timestamps.map((it) => it.sort(ascending))
  const topics = fc.array(partition, { maxLength: 16, size: 'max' })
  const kinds = fc.constantFrom('start', 'end')
  await fc.assert(
    fc.property(topics, kinds, fc.boolean(), async (topic, kind, isHurried) => {
      const all = topic.flat().sort(ascending)
      const reader = readerOf(topic, { from: { kind }, isHurried })
      for (const size of [50, 100, 150]) {
        await reader.more()
        const wanted = kind === 'end' ? all.slice(-size) : all.slice(0, size)
        expect(listed(reader, 'timestampMs')).toEqual(wanted)
        const left = all.length - wanted.length
        expect(reader.state.value).toMatchObject({ scanned: wanted.length, left, unsettled: 0 })
      }
    }),
  )
})

it('skips no offset where timestamps are out of order', async () => {
  await fc.assert(
    fc.property(fc.array(timestamps, { minLength: 5 }), async (topic) => {
      const reader = readerOf(topic)
      await reader.more()
      for (const [partition, { length }] of topic.entries()) {
        const own = reader.state.value.messages.filter((it) => it.partition === partition)
        expect(own.map(({ offset }) => offset).sort(ascending)).toEqual(
          upTo(length).slice(length - own.length),
        )
      }
    }),
  )
})

it('shows every partition when all records have the same time', async () => {
  const reader = readerOf(upTo(12).map(() => upTo(20).fill(7)))
  await reader.more()
  expect([...new Set(listed(reader, 'partition'))]).toEqual(upTo(12))
})

it('reads the other partitions while one fails, says so, and makes up for it', async () => {
  const failing = new Set([0])
  const reader = readerOf([[500], upTo(100)], { failing })
  await reader.more()
  expect(listed(reader, 'timestampMs')).toEqual(upTo(100).slice(50))
  expect(reader.state.value).toMatchObject({ problem: 'no leader', unsettled: 1 })
  failing.clear()
  await reader.more()
  expect(listed(reader, 'timestampMs')).toContain(500)
  expect(reader.state.value).toMatchObject({ problem: null, unsettled: 0 })
})

it('keeps the candidates that match when decoded, and counts those that cannot be', async () => {
  const reader = readerOf([upTo(3_000)], {
    search: 'PAID',
    format: 'AVRO',
    matches: ({ offset }) => (offset < 3 ? null : offset % 1_000 === 7),
  })
  await reader.more()
  expect(listed(reader, 'offset')).toEqual([7, 1_007, 2_007])
  expect(reader.state.value).toMatchObject({ scanned: 3_000, left: 0, undecoded: 3 })
})

it('drops the oldest messages while it follows', async () => {
  const records = upTo(20)
  const reader = readerOf([records])
  await reader.more()
  records.push(...upTo(600).slice(20))
  await reader.follow(endsOf('first', 600))
  expect(listed(reader, 'offset')).toEqual(upTo(600).slice(100))
  expect(reader.state.value).toMatchObject({ scanned: 600, dropped: 100 })
})

it('finds all of a range of time in any order of timestamps, and keeps more offsets than it lists', async () => {
  const times = upTo(3_000).map((it) => (it * 7) % 10)
  const reader = readerOf([times, times], { filter: { sinceMs: 3, untilMs: 5 } })
  await reader.more(true)
  const wanted = upTo(3_000).filter((it) => times[it] === 3 || times[it] === 4)
  expect([0, 1].map((it) => reader.offsets.get(it)?.toSorted(ascending))).toEqual([wanted, wanted])
  expect(reader.state.value).toMatchObject({ scanned: 6_000, left: 0, dropped: 700 })
})

it('follows no other topic of the same name, whose offsets mean other records', async () => {
  const records = upTo(20)
  const reader = readerOf([records])
  await reader.more()
  records.push(...upTo(10))
  await reader.follow(endsOf('second', 30))
  expect(listed(reader, 'offset')).toEqual(upTo(20))
  expect(['first', 'second'].map((it) => reader.isReplacedBy(endsOf(it, 30)))).toEqual([
    false,
    true,
  ])
})
