/**
 * Finds the offset that lies a given number of records before or after another offset. Arithmetic
 * is not enough, because transaction markers, aborted transactions and compaction leave offsets
 * without a record. So this file reads the records in between.
 */
import { partitionName, present } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import type { ClusterClient } from '../cluster-client.ts'
import { FetchLoop } from '../consumer/fetch-loop.ts'
import { isUnreadable } from '../consumer/fetch.ts'
import { KafkaError } from '../errors.ts'
import { END, listOffsets } from './list-offsets.ts'
import type { Isolation } from './list-offsets.ts'
import { within } from './offset-spec.ts'
import type { LogEnds } from './offset-spec.ts'

/** A window that had too few records is followed by one that is this many times as wide. */
const GROWTH = 4
/** Reading more offsets than this takes long enough to say so. */
const QUIET_OFFSETS_MAX = 1_000_000

export interface Origin extends TopicPartition, LogEnds {
  readonly offset: number
}

export interface Counting {
  /** Which records count. */
  readonly isolation: Isolation
  readonly warn: (message: string) => void
  /** The origins' ends were listed with this isolation, so they need not be listed again. */
  readonly hasReadableEnds?: boolean
}

/**
 * Returns, by {@link partitionName}, the offset of the record that lies `count` records after each
 * origin, or before it if `count` is negative. With too few records, that is the log's end or its
 * start. If the records cannot be read, it warns and counts offsets.
 */
export async function stepRecords(
  client: ClusterClient,
  origins: readonly Origin[],
  count: number,
  counting: Counting,
): Promise<Map<string, number>> {
  // A fetch beyond the last stable offset would wait for an open transaction.
  const readable = counting.hasReadableEnds
    ? null
    : await listOffsets(client, origins, END, counting.isolation)
  const searches = origins.map(
    (it) => new Search(it, Math.min(it.end, readable?.get(partitionName(it)) ?? it.end), count),
  )
  try {
    await readWindows(client, searches, counting)
  } catch (error) {
    const isRefused = error instanceof KafkaError && error.code === 'TOPIC_AUTHORIZATION_FAILED'
    if (!isRefused && !isUnreadable(error)) throw error
    counting.warn(`counting offsets, of which some may hold no record. ${(error as Error).message}`)
  }
  return new Map(
    searches.map(({ origin, found }) => [
      partitionName(origin),
      found ?? within(origin.offset + count, origin),
    ]),
  )
}

/** Each round reads the next window of every search that has not ended. */
async function readWindows(
  client: ClusterClient,
  searches: readonly Search[],
  { isolation, warn }: Counting,
): Promise<void> {
  const byName = new Map(searches.map((it) => [partitionName(it.origin), it]))
  for (;;) {
    const open = searches.filter(({ found }) => found === null)
    if (open.length === 0) return
    const plans = open.map((it) => ({ ...it.origin, ...it.window }))
    const width = plans.reduce((sum, { from, to }) => sum + to - from, 0)
    if (width > QUIET_OFFSETS_MAX)
      warn(`reading ${width.toLocaleString('en-US')} offsets to count their records`)
    await new FetchLoop(client, plans, {
      isolation,
      warn,
      signal: new AbortController().signal,
      take: async ({ source, records }) => {
        present(byName.get(partitionName(source)), 'the search of a partition').see(records)
        return null
      },
    }).run()
    for (const search of open) search.endWindow()
  }
}

/**
 * The search in one partition. A log can only be read forward. So a search backward counts whole
 * windows, each before the last, and turns around in the one that holds its record.
 */
class Search {
  readonly origin: Origin
  /** The offsets to read next; `to` is exclusive. */
  window = { from: 0, to: 0 }
  found: number | null = null
  #end: number
  /** Records still to pass, without the wanted one. Negative: backward, with the wanted one. */
  #left: number
  #seenCount = 0
  #firstSeen: number | null = null

  constructor(origin: Origin, end: number, count: number) {
    this.origin = origin
    this.#end = end
    this.#left = count
    const offset = within(origin.offset, count < 0 ? { ...origin, end } : origin)
    if (count === 0) this.found = offset
    else this.#open(offset, count < 0 ? -count : count + 1)
  }

  see(records: ReadonlyArray<{ readonly offset: number }>): void {
    if (this.#left >= 0) this.found ??= records[this.#left - this.#seenCount]?.offset ?? null
    this.#firstSeen ??= records[0]?.offset ?? null
    this.#seenCount += records.length
  }

  endWindow(): void {
    if (this.found !== null) return
    const { from, to } = this.window
    const isBackward = this.#left < 0
    this.#left += isBackward ? this.#seenCount : -this.#seenCount
    if (!isBackward) this.#open(to, GROWTH * (to - from))
    else if (this.#left < 0) this.#open(from, GROWTH * (to - from))
    else if (this.#left === 0) this.found = this.#firstSeen
    else {
      this.#end = to
      this.#open(from, to - from)
    }
    this.#seenCount = 0
    this.#firstSeen = null
  }

  /** Needs no window if the rest of the log could not hold more records than are left to pass. */
  #open(edge: number, width: number): void {
    const { start } = this.origin
    if (this.#left < 0) {
      if (edge + this.#left <= start) this.found = start
      else this.window = { from: Math.max(edge - width, start), to: edge }
    } else if (edge + this.#left >= this.#end) this.found = Math.max(edge, this.#end)
    else this.window = { from: edge, to: Math.min(edge + width, this.#end) }
  }
}
