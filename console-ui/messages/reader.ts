/**
 * Holds the reading position in a topic, and the messages found so far. A position moves only
 * together with the messages of the same answer. So a failed request loses and repeats nothing.
 */
import { joinPaths } from '#client/search'
import type { PathsSeen } from '#client/search'
import type { Judged } from '../decode/job.ts'
import type { read } from '../state/calls.ts'
import type {
  Message,
  Position,
  Range,
  Rest,
  Scan,
  ScanQuery,
  TopicEnds,
} from '../state/contract.ts'
import { Store } from '../state/store.ts'
import { nextPage } from './merge.ts'
import type { Page } from './merge.ts'

export interface ReaderQuery extends Pick<
  ScanQuery,
  'topic' | 'search' | 'filter' | 'format' | 'hasRegistry'
> {
  readonly partition: number | null
  readonly from: Position
}

export interface ReaderSource {
  readonly read: typeof read
  /** Decodes candidates, and tells which of them match. */
  judge(candidates: Message[]): Promise<Judged>
}

export interface Reading {
  readonly messages: readonly Message[]
  /** Records looked at, and offsets that "more" would still look at. */
  readonly scanned: number
  readonly left: number
  /** Partitions that may have messages which belong between those in the list. */
  readonly unsettled: number
  /** Records that may match, but could not be decoded. */
  readonly undecoded: number
  readonly paths: PathsSeen
  /** Messages that were removed from the list to keep the page fast. */
  readonly dropped: number
  readonly offsetsPerMs: number
  readonly isBusy: boolean
  readonly problem: string | null
  /** The partitions that could not be read when the reading began. */
  readonly unreadable: Scan['failures']
  /** The partitions whose leader could not confirm their end then. */
  readonly unconfirmed: readonly number[]
}

const PAGE_MESSAGES = 50
const KEPT_MAX = 500
/** While all is searched, or most candidates turn out not to match, a scan fetches more at once. */
const LARGE_LIMIT = 250
const MANY_MISSES = 100
/** Following can find records without end, and an export needs the offset of each. */
const EXPORTED_MAX = 1_000_000
/** A scan shares its limit among its partitions, and a small share wastes most of a fetch. */
const PARTITIONS_PER_SCAN = 10
const RETRY_MS = 500

export class Reader {
  readonly state = new Store<Reading>({
    messages: [],
    scanned: 0,
    left: 0,
    unsettled: 0,
    undecoded: 0,
    paths: {},
    dropped: 0,
    offsetsPerMs: 0,
    isBusy: true,
    problem: null,
    unreadable: [],
    unconfirmed: [],
  })
  readonly isNewestFirst: boolean
  /** By partition, the offsets of the first {@link EXPORTED_MAX} messages that were listed. */
  readonly offsets = new Map<number, number[]>()
  readonly #query: ReaderQuery
  readonly #source: ReaderSource
  /** What existed at the start and was not read yet. Null before the first answer. */
  #backlog: Rest[] | null = null
  /** Messages from the backlog that are on no finished page. */
  #found: Message[] = []
  /** The page that is being filled. It is shown at once, and changes until no range is unsettled. */
  #page: Page = { messages: [], unsettled: [] }
  /** Finished pages and followed messages, in the order in which they were found. */
  #listed: Message[] = []
  #listedEver = 0
  #scanned = 0
  #undecoded = 0
  #offsetsPerMs = 0
  #paths: PathsSeen = {}
  #clues: ScanQuery['clues'] = {}
  /** How many candidates of the last scan did not match. */
  #misses = 0
  /** For each partition, the offset at which following continues. */
  readonly #tail = new Map<number, number>()
  #ends: TopicEnds | undefined
  #topicId: string | null = null
  #isCatchingUp = false
  #search = new AbortController()

  constructor(query: ReaderQuery, source: ReaderSource) {
    this.#query = query
    this.#source = source
    this.isNewestFirst = query.from.kind === 'end'
  }

  /** Reads on until it has the next page of messages (or all), has reached the end, or is stopped. */
  async more(wantsAll = false): Promise<void> {
    this.stop()
    this.#search = new AbortController()
    const { signal } = this.#search
    this.#update({ isBusy: true, problem: null })
    try {
      this.#backlog ??= await this.#begin(signal)
      const goesOn = (): boolean =>
        wantsAll && this.#left() > 0 && this.state.value.problem === null
      do {
        await this.#fillPage(wantsAll ? LARGE_LIMIT : PAGE_MESSAGES, signal)
        this.#finishPage()
      } while (goesOn())
    } catch (error) {
      if (!signal.aborted) this.#update({ problem: (error as Error).message })
    }
    this.#finishPage()
    this.#update({ isBusy: false })
  }

  stop(): void {
    this.#search.abort()
  }

  /** True if these are the ends of another topic with the same name. Its offsets mean other records. */
  isReplacedBy(ends: TopicEnds | undefined): boolean {
    return ends !== undefined && this.#topicId !== null && ends.topicId !== this.#topicId
  }

  /** How many committed offsets are newer than what was read. */
  behind(ends: TopicEnds | undefined): number {
    return sizeOf(this.#newRanges(ends))
  }

  /** Reads up to these high watermarks, and retries until it has. Without any, it stops following. */
  async follow(ends?: TopicEnds): Promise<void> {
    this.#ends = ends
    if (this.#isCatchingUp) return
    this.#isCatchingUp = true
    while (this.behind(this.#ends) > 0) {
      const ranges = this.#newRanges(this.#ends)
      try {
        const { messages, rest, failures } = await this.#scan(ranges, false, KEPT_MAX)
        for (const { partition, to } of ranges) this.#tail.set(partition, to)
        for (const { partition, from } of rest) this.#tail.set(partition, from)
        this.#list(messages)
        this.#update({ problem: failures[0]?.problem ?? null })
      } catch (error) {
        this.#update({ problem: (error as Error).message })
      }
      if (this.state.value.problem !== null)
        await new Promise((resolve) => setTimeout(resolve, RETRY_MS))
    }
    this.#isCatchingUp = false
  }

  async #begin(signal: AbortSignal): Promise<Range[]> {
    const { topic, partition: only, filter, from: chosen } = this.#query
    // The time index finds the first record that is late enough. Any record behind it may be
    // earlier again, so a range of time never ends a scan.
    const oldest: Position =
      filter?.sinceMs === undefined
        ? { kind: 'start' }
        : { kind: 'time', timestampMs: filter.sinceMs }
    const from = chosen.kind === 'end' || chosen.kind === 'start' ? oldest : chosen
    const query = { topic, partition: only, from }
    const { topicId, ranges, ...gaps } = await this.#source.read('ranges', query, signal)
    this.#update(gaps)
    this.#topicId = topicId
    for (const { partition, to } of ranges) this.#tail.set(partition, to)
    return ranges.filter((it) => it.from < it.to)
  }

  /** A partition that fails is left for the next try, and does not hold up the others. */
  async #fillPage(size: number, signal: AbortSignal): Promise<void> {
    const failed = new Set<number>()
    for (;;) {
      const backlog = this.#backlog ?? []
      this.#page = nextPage(this.#found, backlog, size, this.isNewestFirst)
      this.#update({})
      const open = this.#page.unsettled.filter(({ partition }) => !failed.has(partition))
      if (open.length === 0) return
      const unread = open.filter(({ reachedMs }) => reachedMs === undefined)
      const [partitions, limit] =
        this.#misses >= MANY_MISSES ? [1, LARGE_LIMIT] : [PARTITIONS_PER_SCAN, size]
      const turn = new Set(unread.length > 0 ? unread : open.slice(0, partitions))
      const scan = await this.#scan([...turn], this.isNewestFirst, limit, signal)
      this.#backlog = [...backlog.filter((it) => !turn.has(it)), ...scan.rest]
      this.#found.push(...scan.messages)
      for (const { partition } of scan.failures) failed.add(partition)
      if (scan.failures[0]) this.#update({ problem: scan.failures[0].problem })
    }
  }

  #finishPage(): void {
    const shown = new Set(this.#page.messages)
    this.#found = this.#found.filter((it) => !shown.has(it))
    this.#page = { ...this.#page, messages: [] }
    this.#list([...shown])
  }

  #list(messages: readonly Message[]): void {
    for (const { partition, offset } of messages) {
      if (this.#listedEver++ >= EXPORTED_MAX) continue
      if (!this.offsets.get(partition)?.push(offset)) this.offsets.set(partition, [offset])
    }
    this.#listed = [...this.#listed, ...messages]
  }

  /** The largest first. A partition that was unknown at the start is read from its beginning. */
  #newRanges(ends: TopicEnds | undefined): Range[] {
    if (this.#backlog === null || ends === undefined || this.isReplacedBy(ends)) return []
    return ends.partitions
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

  /** Returns the scan without the candidates that do not match. */
  async #scan(
    ranges: Rest[],
    isBackward: boolean,
    limit: number,
    signal?: AbortSignal,
  ): Promise<Scan> {
    const direction = isBackward ? 'backward' : 'forward'
    const startedMs = performance.now()
    const query = { ...this.#query, clues: this.#clues, ranges, direction, limit } as const
    const scan = await this.#source.read('scan', query, signal)
    const candidates = scan.messages.filter((it) => it.isCandidate)
    const { verdicts, paths, clues } = await this.#source.judge(candidates)
    signal?.throwIfAborted()
    let next = 0
    const messages = scan.messages.filter((it) => !it.isCandidate || verdicts[next++])
    this.#misses = scan.messages.length - messages.length
    this.#clues = { ...this.#clues, ...clues }
    this.#paths = joinPaths(this.#paths, scan.paths, paths)
    this.#scanned += scan.scanned
    this.#undecoded += scan.undecoded + verdicts.filter((it) => it === null).length
    this.#offsetsPerMs = (sizeOf(ranges) - sizeOf(scan.rest)) / (performance.now() - startedMs)
    return { ...scan, messages }
  }

  /** Offsets that were not read, and messages that wait for a later page. */
  #left(): number {
    return sizeOf(this.#backlog ?? []) + this.#found.length - this.#page.messages.length
  }

  #update(change: Partial<Reading>): void {
    const page = this.#page.messages
    // Those found first are dropped first.
    this.#listed = this.#listed.slice(page.length - KEPT_MAX)
    // A message that waits for a later page counts as not read.
    const waiting = this.#found.length - page.length
    this.state.set({
      ...this.state.value,
      messages: [...this.#listed, ...page],
      scanned: this.#scanned - waiting,
      left: this.#left(),
      unsettled: this.#page.unsettled.length,
      undecoded: this.#undecoded,
      paths: this.#paths,
      offsetsPerMs: this.#offsetsPerMs,
      dropped: this.#listedEver - this.#listed.length,
      ...change,
    })
  }
}

function sizeOf(ranges: readonly Range[]): number {
  return ranges.reduce((sum, { from, to }) => sum + to - from, 0)
}
