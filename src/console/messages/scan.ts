/**
 * One short scan of some ranges. It returns what it found and the ranges that are left, and keeps
 * no state. The page holds the position, so a retry can neither skip nor repeat a record.
 */
import type { Message, Range, Rest, Scan, ScanQuery } from '../contract/index.ts'
import type { Chunk } from './chunk.ts'
import { searchOf } from './search.ts'
import type { Search } from './search.ts'

export interface ScanSource {
  /** The chunk's `next` must lie after `from`. */
  read(range: Range): Promise<Chunk>
  /** True when the scan should return what it has. */
  isOver(): boolean
}

interface Part {
  readonly messages: Message[]
  readonly scanned: number
  readonly rest: Rest
}

/** More than the preview of a key and a value, as base64. */
const CHARS_PER_WEIGHT = 16_384

/** How much of the limit a message takes. So the limit also bounds the size of an answer. */
function weightOf({ key, value }: Message): number {
  return (
    1 + Math.floor(((key?.base64.length ?? 0) + (value?.base64.length ?? 0)) / CHARS_PER_WEIGHT)
  )
}

export async function scanRanges(source: ScanSource, query: ScanQuery): Promise<Scan> {
  const waiting = query.ranges.filter(({ from, to }) => from < to)
  const share = Math.ceil(query.limit / waiting.length)
  const search = searchOf(query)
  const scanOne = query.direction === 'forward' ? forward : backward
  const scan: Scan = { messages: [], scanned: 0, rest: [], failures: [] }
  for (let range = waiting.shift(); range !== undefined; range = waiting.shift()) {
    try {
      const { messages, scanned, rest } = await scanOne(source, range, search, share)
      scan.messages.push(...messages)
      scan.scanned += scanned
      if (rest.from < rest.to) scan.rest.push(rest)
    } catch (error) {
      scan.failures.push({ partition: range.partition, problem: (error as Error).message })
      scan.rest.push(range)
    }
    if (source.isOver()) break
  }
  // Partitions that had no turn come first in the next scan.
  return { ...scan, rest: [...waiting, ...scan.rest] }
}

async function forward(
  source: ScanSource,
  range: Rest,
  search: Search,
  limit: number,
): Promise<Part> {
  const messages: Message[] = []
  let { from, reachedMs } = range
  let scanned = 0
  let room = limit
  do {
    const { records, next } = await source.read({ ...range, from })
    for (const record of records) {
      scanned += 1
      reachedMs = record.timestampMs
      if (!search.wants(record)) continue
      const message = search.messageOf(range.partition, record)
      messages.push(message)
      room -= weightOf(message)
      if (room <= 0)
        return { messages, scanned, rest: { ...range, from: record.offset + 1, reachedMs } }
    }
    from = next
  } while (from < range.to && !source.isOver())
  return { messages, scanned, rest: { ...range, from, reachedMs } }
}

/** A log can only be read forward. So this reads windows, each before the last, and widens them while one fetch covers a window. */
async function backward(
  source: ScanSource,
  range: Rest,
  search: Search,
  limit: number,
): Promise<Part> {
  let messages: Message[] = []
  let { to, reachedMs } = range
  let scanned = 0
  let room = limit
  let width = search.isEmpty ? limit : 1_000
  do {
    const from = Math.max(range.from, to - width)
    const window = await lastMatches(source, { ...range, from, to }, search, room)
    messages = [...window.matches.map(({ message }) => message), ...messages]
    room -= window.weight
    // When the page is full, the next scan continues below its oldest message.
    const oldest = room <= 0 ? window.matches[0] : undefined
    to = oldest?.message.offset ?? from
    reachedMs = oldest?.message.timestampMs ?? window.firstMs ?? reachedMs
    scanned += window.scanned - (oldest?.index ?? 0)
    if (window.fetches === 1) width *= 8
    // Do not stop in a gap that compaction has left: the next scan would start with a narrow window again.
    const isInGap = scanned === 0 && window.fetches === 1
    if (!isInGap && source.isOver()) break
  } while (to > range.from && room > 0)
  return { messages, scanned, rest: { ...range, to, reachedMs } }
}

interface Window {
  /** `index` counts the records of the window that come before the match. */
  matches: Array<{ message: Message; index: number }>
  weight: number
  /** The timestamp of its first record. */
  firstMs?: number | undefined
  scanned: number
  fetches: number
}

/** Reads the whole range, and keeps as many of its last matches as fill `room`. */
async function lastMatches(
  source: ScanSource,
  { partition, from: start, to }: Range,
  search: Search,
  room: number,
): Promise<Window> {
  const window: Window = { matches: [], weight: 0, scanned: 0, fetches: 0 }
  for (let from = start; from < to; window.fetches++) {
    const { records, next } = await source.read({ partition, from, to })
    const found = [...records.entries()]
      .filter(([, record]) => search.wants(record))
      .slice(-room)
      .map(([index, record]) => ({
        message: search.messageOf(partition, record),
        index: window.scanned + index,
      }))
    const all = [...window.matches, ...found]
    window.weight = 0
    const first = all.findLastIndex(({ message }) => (window.weight += weightOf(message)) >= room)
    window.matches = all.slice(Math.max(first, 0))
    window.firstMs ??= records[0]?.timestampMs
    window.scanned += records.length
    from = next
  }
  return window
}
