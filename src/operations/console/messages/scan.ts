/**
 * Scans some offset ranges for a short time. A scan returns the records that it found and the
 * ranges that are left, and keeps no state. The page holds the position, so a retry can neither
 * skip nor repeat a record.
 */
import type { Message, Range, Rest, Scan, ScanQuery } from '../contract/index.ts'
import type { Chunk } from './chunk.ts'
import { searchOf } from './search.ts'
import type { Finding, Search } from './search.ts'

export interface ScanSource {
  /** The chunk's `next` must lie after `from`. */
  read(range: Range): Promise<Chunk>
  /** True when the scan should return what it has. */
  isOver(): boolean
}

interface Part {
  readonly messages: Message[]
  readonly scanned: number
  readonly undecoded: number
  readonly rest: Rest
}

/** A search reads this many offsets first, and then as many as seem to fill its answer. */
const FIRST_WIDTH = 1_000
const GROWTH = 8

/** @param weight what the last `width` offsets have added to the answer */
function widthToFill(room: number, width: number, weight: number): number {
  return weight === 0 ? Infinity : Math.ceil((1.1 * width * room) / weight)
}

export async function scanRanges(source: ScanSource, query: ScanQuery): Promise<Scan> {
  const waiting = query.ranges.filter(({ from, to }) => from < to)
  const share = Math.ceil(query.limit / waiting.length)
  const search = searchOf(query)
  const scanOne = query.direction === 'forward' ? forward : backward
  const { paths } = search
  const scan: Scan = { messages: [], scanned: 0, undecoded: 0, paths, rest: [], failures: [] }
  for (let range = waiting.shift(); range !== undefined; range = waiting.shift()) {
    try {
      const { messages, scanned, undecoded, rest } = await scanOne(source, range, search, share)
      for (const message of messages) scan.messages.push(message)
      scan.scanned += scanned
      scan.undecoded += undecoded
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
  const { partition } = range
  const part = { messages: [] as Message[], scanned: 0, undecoded: 0 }
  let { from, reachedMs } = range
  let room = limit
  let width = search.isEmpty ? limit : FIRST_WIDTH
  do {
    const to = Math.min(from + width, range.to)
    const { records, next } = await source.read({ partition, from, to })
    const roomBefore = room
    for (const record of records) {
      part.scanned += 1
      reachedMs = record.timestampMs
      const finding = search.look(record)
      if (finding === 'undecoded') part.undecoded += 1
      if (typeof finding === 'string') continue
      part.messages.push(search.messageOf(partition, finding))
      room -= finding.weight
      if (room <= 0) return { ...part, rest: { ...range, from: record.offset + 1, reachedMs } }
    }
    width = Math.min(width * GROWTH, widthToFill(room, next - from, roomBefore - room))
    from = next
  } while (from < range.to && !source.isOver())
  return { ...part, rest: { ...range, from, reachedMs } }
}

/** A log can only be read forward. So this reads windows, each before the last, and widens them while one fetch covers a window. */
async function backward(
  source: ScanSource,
  range: Rest,
  search: Search,
  limit: number,
): Promise<Part> {
  const part = { messages: [] as Message[], scanned: 0, undecoded: 0 }
  let { to, reachedMs } = range
  let room = limit
  let width = search.isEmpty ? limit : FIRST_WIDTH
  do {
    const from = Math.max(range.from, to - width)
    const window = await lastMatches(source, { ...range, from, to }, search, room)
    part.messages = [...window.matches.map(({ message }) => message), ...part.messages]
    // When the page is full, the next scan continues below its oldest message.
    const oldest = window.weight >= room ? window.matches[0] : undefined
    room -= window.weight
    to = oldest?.message.offset ?? from
    reachedMs = oldest?.message.timestampMs ?? window.firstMs ?? reachedMs
    part.scanned += window.scanned - (oldest?.index ?? 0)
    part.undecoded += window.undecoded - (oldest?.undecoded ?? 0)
    const widest = window.fetches === 1 ? width * GROWTH : width
    width = Math.min(widest, widthToFill(room, width, window.weight))
    // Do not stop in a gap that compaction has left: the next scan would start with a narrow window again.
    const isInGap = part.scanned === 0 && window.fetches === 1
    if (!isInGap && source.isOver()) break
  } while (to > range.from && room > 0)
  return { ...part, rest: { ...range, to, reachedMs } }
}

/** `index` and `undecoded` count the records of the window that come before the match. */
interface Match {
  readonly weight: number
  readonly index: number
  readonly undecoded: number
}

interface Window {
  matches: Array<Match & { message: Message }>
  weight: number
  /** The timestamp of its first record. */
  firstMs?: number | undefined
  scanned: number
  undecoded: number
  fetches: number
}

/** Reads the whole range, and keeps as many of its last matches as fill `room`. */
async function lastMatches(
  source: ScanSource,
  { partition, from: start, to }: Range,
  search: Search,
  room: number,
): Promise<Window> {
  const window: Window = { matches: [], weight: 0, scanned: 0, undecoded: 0, fetches: 0 }
  for (let from = start; from < to; window.fetches++) {
    const { records, next } = await source.read({ partition, from, to })
    const found: Array<Match & { finding: Finding }> = []
    for (const record of records) {
      const finding = search.look(record)
      const { scanned: index, undecoded } = window
      if (finding === 'undecoded') window.undecoded += 1
      else if (finding !== 'other')
        found.push({ finding, weight: finding.weight, index, undecoded })
      window.scanned += 1
    }
    // A finding holds on to the bytes of its whole fetch, and a message does not.
    const kept = lastOf(found, room).map(({ finding, weight, index, undecoded }) => {
      return { message: search.messageOf(partition, finding), weight, index, undecoded }
    })
    window.matches = lastOf([...window.matches, ...kept], room)
    window.firstMs ??= records[0]?.timestampMs
    from = next
  }
  window.weight = window.matches.reduceRight((sum, { weight }) => sum + weight, 0)
  return window
}

/** The last matches that fill `room`, or all if they do not. */
function lastOf<T extends Match>(matches: readonly T[], room: number): T[] {
  let sum = 0
  return matches.slice(
    Math.max(
      matches.findLastIndex(({ weight }) => (sum += weight) >= room),
      0,
    ),
  )
}
