/**
 * One short scan of some ranges. It returns what it found and the ranges that are left, and keeps
 * no state. The page holds the position, so a retry can neither skip nor repeat a record.
 */
import type { RecordView } from '../../records/index.ts'
import type { Message, Range, Scan, ScanQuery } from '../contract/index.ts'
import { contains, messageOf, PREVIEW } from './message.ts'

/** The records of one fetch. `next` is where the next fetch begins: after `from`, and at most `to`. */
export interface Chunk {
  readonly records: readonly RecordView[]
  readonly next: number
}

export interface ScanSource {
  read(range: Range): Promise<Chunk>
  /** True when the scan should return what it has. */
  isOver(): boolean
}

interface Part {
  readonly messages: Message[]
  readonly rest: Range
}

export async function scanRanges(source: ScanSource, query: ScanQuery): Promise<Scan> {
  const waiting = query.ranges.filter(({ from, to }) => from < to)
  const share = Math.ceil(query.limit / waiting.length)
  const scanOne = query.direction === 'forward' ? forward : backward
  const scan: Scan = { messages: [], rest: [], problem: null }
  for (let range = waiting.shift(); range !== undefined; range = waiting.shift()) {
    try {
      const { messages, rest } = await scanOne(source, range, query.search, share)
      scan.messages.push(...messages)
      if (rest.from < rest.to) scan.rest.push(rest)
    } catch (error) {
      scan.problem = (error as Error).message
      scan.rest.push(range)
    }
    if (source.isOver() || scan.messages.length >= query.limit) break
  }
  // Partitions that had no turn come first in the next scan.
  return { ...scan, rest: [...waiting, ...scan.rest] }
}

async function forward(
  source: ScanSource,
  range: Range,
  search: string,
  limit: number,
): Promise<Part> {
  const messages: Message[] = []
  let { from } = range
  do {
    const { records, next } = await source.read({ ...range, from })
    for (const record of records) {
      if (contains(record, search)) messages.push(messageOf(range.partition, record, PREVIEW))
      if (messages.length === limit)
        return { messages, rest: { ...range, from: record.offset + 1 } }
    }
    from = next
  } while (from < range.to && !source.isOver())
  return { messages, rest: { ...range, from } }
}

/** A log can only be read forward. So this reads windows, each before the last, and widens them while one fetch covers a window. */
async function backward(
  source: ScanSource,
  range: Range,
  search: string,
  limit: number,
): Promise<Part> {
  const { partition } = range
  let messages: Message[] = []
  let { to } = range
  let width = search === '' ? limit : 1_000
  do {
    const start = Math.max(range.from, to - width)
    let found: Message[] = []
    let fetches = 0
    for (let from = start; from < to; fetches++) {
      const { records, next } = await source.read({ partition, from, to })
      const hits = records.filter((record) => contains(record, search)).slice(-limit)
      found = [...found, ...hits.map((hit) => messageOf(partition, hit, PREVIEW))].slice(-limit)
      from = next
    }
    messages = [...found, ...messages].slice(-limit)
    to = messages.length === limit ? (messages[0]?.offset ?? start) : start
    if (fetches === 1) width *= 8
  } while (to > range.from && messages.length < limit && !source.isOver())
  return { messages, rest: { ...range, to } }
}
