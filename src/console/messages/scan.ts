/**
 * One short scan of some ranges. It returns what it found and the ranges that are left, and keeps
 * no state. The page holds the position, so a retry can neither skip nor repeat a record.
 */
import type { Message, Range, Scan, ScanQuery } from '../contract/index.ts'
import type { Chunk } from './chunk.ts'
import { contains, messageOf, PREVIEW } from './message.ts'

export interface ScanSource {
  /** The chunk's `next` must lie after `from`. */
  read(range: Range): Promise<Chunk>
  /** True when the scan should return what it has. */
  isOver(): boolean
}

interface Part {
  readonly messages: Message[]
  readonly scanned: number
  readonly rest: Range
}

export async function scanRanges(source: ScanSource, query: ScanQuery): Promise<Scan> {
  const waiting = query.ranges.filter(({ from, to }) => from < to)
  const share = Math.ceil(query.limit / waiting.length)
  const scanOne = query.direction === 'forward' ? forward : backward
  const scan: Scan = { messages: [], scanned: 0, rest: [], problem: null }
  for (let range = waiting.shift(); range !== undefined; range = waiting.shift()) {
    try {
      const { messages, scanned, rest } = await scanOne(source, range, query.search, share)
      scan.messages.push(...messages)
      scan.scanned += scanned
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
  let scanned = 0
  do {
    const { records, next } = await source.read({ ...range, from })
    for (const record of records) {
      scanned += 1
      if (contains(record, search)) messages.push(messageOf(range.partition, record, PREVIEW))
      if (messages.length === limit)
        return { messages, scanned, rest: { ...range, from: record.offset + 1 } }
    }
    from = next
  } while (from < range.to && !source.isOver())
  return { messages, scanned, rest: { ...range, from } }
}

/** A log can only be read forward. So this reads windows, each before the last, and widens them while one fetch covers a window. */
async function backward(
  source: ScanSource,
  range: Range,
  search: string,
  limit: number,
): Promise<Part> {
  let messages: Message[] = []
  let { to } = range
  let scanned = 0
  let width = search === '' ? limit : 1_000
  do {
    const from = Math.max(range.from, to - width)
    const window = await lastMatches(
      source,
      { ...range, from, to },
      search,
      limit - messages.length,
    )
    messages = [...window.matches.map(({ message }) => message), ...messages]
    // When the page is full, the next scan continues below its oldest message.
    const oldest = messages.length === limit ? window.matches[0] : undefined
    to = oldest?.message.offset ?? from
    scanned += window.scanned - (oldest?.index ?? 0)
    if (window.fetches === 1) width *= 8
    // Do not stop in a gap that compaction has left: the next scan would start with a narrow window again.
    const isInGap = scanned === 0 && window.fetches === 1
    if (!isInGap && source.isOver()) break
  } while (to > range.from && messages.length < limit)
  return { messages, scanned, rest: { ...range, to } }
}

interface Window {
  /** `index` counts the records of the window that come before the match. */
  matches: Array<{ message: Message; index: number }>
  scanned: number
  fetches: number
}

/** Reads the whole range, and keeps its last `limit` matches. */
async function lastMatches(
  source: ScanSource,
  { partition, from: start, to }: Range,
  search: string,
  limit: number,
): Promise<Window> {
  const window: Window = { matches: [], scanned: 0, fetches: 0 }
  for (let from = start; from < to; window.fetches++) {
    const { records, next } = await source.read({ partition, from, to })
    const found = [...records.entries()]
      .filter(([, record]) => contains(record, search))
      .slice(-limit)
      .map(([index, record]) => ({
        message: messageOf(partition, record, PREVIEW),
        index: window.scanned + index,
      }))
    window.matches = [...window.matches, ...found].slice(-limit)
    window.scanned += records.length
    from = next
  }
  return window
}
