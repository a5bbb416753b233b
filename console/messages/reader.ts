/**
 * Holds the reading position in a topic, and the messages found so far. A position moves only
 * together with the messages of the same answer. So a failed request loses and repeats nothing.
 */
import { read } from '../state/calls.ts'
import type { Message, PartitionEnds, Position, Range, Scan } from '../state/contract.ts'
import { PAGE_ROWS } from '../state/route.ts'
import { Store } from '../state/store.ts'

export interface ReaderQuery {
  readonly topic: string
  readonly partition: number | null
  readonly from: Position
  readonly search: string
}

export interface Reading {
  readonly messages: readonly Message[]
  /** Records looked at, and offsets that "more" would still look at. */
  readonly scanned: number
  readonly left: number
  /** Messages that were removed from the list to keep the page fast. */
  readonly dropped: number
  readonly offsetsPerMs: number
  readonly isBusy: boolean
  readonly problem: string | null
}

export const KEPT_MAX = 500
const RETRY_MS = 500

export class Reader {
  readonly state = new Store<Reading>({
    messages: [],
    scanned: 0,
    left: 0,
    dropped: 0,
    offsetsPerMs: 0,
    isBusy: true,
    problem: null,
  })
  readonly isNewestFirst: boolean
  readonly #query: ReaderQuery
  /** What existed at the start and was not read yet. Null before the first answer. */
  #backlog: Range[] | null = null
  /** For each partition, the offset at which following continues. */
  readonly #tail = new Map<number, number>()
  #ends: readonly PartitionEnds[] = []
  #isCatchingUp = false
  #search = new AbortController()

  constructor(query: ReaderQuery) {
    this.#query = query
    this.isNewestFirst = query.from.kind === 'end'
  }

  /** Reads on until it has found a page of messages, has reached the end, or is stopped. */
  async more(): Promise<void> {
    this.stop()
    this.#search = new AbortController()
    const { signal } = this.#search
    this.#update({ isBusy: true, problem: null })
    try {
      this.#backlog ??= await this.#begin(signal)
      for (let wanted = PAGE_ROWS; wanted > 0 && this.#backlog.length > 0;) {
        const scan = await this.#scan(this.#backlog, this.isNewestFirst, wanted, signal)
        this.#backlog = scan.rest
        wanted = scan.problem === null ? wanted - scan.messages.length : 0
        this.#update({ left: sizeOf(scan.rest) })
      }
    } catch (error) {
      if (!signal.aborted) this.#update({ problem: (error as Error).message })
    }
    this.#update({ isBusy: false })
  }

  stop(): void {
    this.#search.abort()
  }

  /** How many committed offsets are newer than what was read. */
  behind(ends: readonly PartitionEnds[]): number {
    return sizeOf(this.#newRanges(ends))
  }

  /** Reads up to these high watermarks, and retries until it has. An empty list stops following. */
  async follow(ends: readonly PartitionEnds[]): Promise<void> {
    this.#ends = ends
    if (this.#isCatchingUp) return
    this.#isCatchingUp = true
    while (this.behind(this.#ends) > 0) {
      const ranges = this.#newRanges(this.#ends)
      try {
        const { rest } = await this.#scan(ranges, false, KEPT_MAX)
        for (const { partition, to } of ranges) this.#tail.set(partition, to)
        for (const { partition, from } of rest) this.#tail.set(partition, from)
        this.#update({})
      } catch (error) {
        this.#update({ problem: (error as Error).message })
      }
      if (this.state.value.problem !== null)
        await new Promise((resolve) => setTimeout(resolve, RETRY_MS))
    }
    this.#isCatchingUp = false
  }

  async #begin(signal: AbortSignal): Promise<Range[]> {
    const from: Position = this.isNewestFirst ? { kind: 'start' } : this.#query.from
    const ranges = await read('ranges', { ...this.#query, from }, signal)
    for (const { partition, to } of ranges) this.#tail.set(partition, to)
    this.#update({ left: sizeOf(ranges) })
    return ranges
  }

  /** The largest first. A partition that was unknown at the start is read from its beginning. */
  #newRanges(ends: readonly PartitionEnds[]): Range[] {
    if (this.#backlog === null) return []
    return ends
      .map(({ partition, highWatermark }) => ({
        partition,
        from: this.#tail.get(partition) ?? 0,
        to: highWatermark ?? 0,
      }))
      .filter(
        ({ partition, from, to }) =>
          from < to && partition === (this.#query.partition ?? partition),
      )
      .sort((a, b) => sizeOf([b]) - sizeOf([a]))
  }

  async #scan(
    ranges: Range[],
    isBackward: boolean,
    limit: number,
    signal?: AbortSignal,
  ): Promise<Scan> {
    const { topic, search } = this.#query
    const direction = isBackward ? 'backward' : 'forward'
    const startedMs = performance.now()
    const scan = await read('scan', { topic, search, ranges, direction, limit }, signal)
    const { messages, scanned, dropped } = this.state.value
    const progress = sizeOf(ranges) - sizeOf(scan.rest)
    // Messages stay in the order in which they were found, so those found first are dropped first.
    const all = [...messages, ...scan.messages]
    const kept = all.slice(-Math.max(KEPT_MAX, scan.messages.length))
    this.#update({
      messages: kept,
      dropped: dropped + all.length - kept.length,
      scanned: scanned + scan.scanned,
      offsetsPerMs: progress / (performance.now() - startedMs),
      problem: scan.problem,
    })
    return scan
  }

  #update(change: Partial<Reading>): void {
    this.state.set({ ...this.state.value, ...change })
  }
}

function sizeOf(ranges: readonly Range[]): number {
  return ranges.reduce((sum, { from, to }) => sum + to - from, 0)
}
