/**
 * Fetches for all cursors of a group of inboxes, with one request for all that a broker leads.
 *
 * It has two connections to each leader. On one it *reads*, and the leader answers at once: for cursors
 * that are behind, and to confirm that the others are still at their end. On the other it *watches* the
 * cursors that are at their end, and the leader waits for a record.
 */
import type { Clock } from '#foundation/io'
import type { Loop } from '../loop.ts'
import type { TimerClock } from '../outbox/timers.ts'
import type { Fetched, TopicLayout, Topics, Wanted } from '../topics.ts'
import type { Cursor, Fetch } from './cursor.ts'
import type { Inbox } from './inbox.ts'

const KIB = 1024
const MIB = 1024 * KIB
/** What the cursors of a group ask for together. Each holds up to twice its share, and at least two batches. */
const WINDOWS_BYTES = 16 * MIB
const WINDOW_BYTES = { min: 4 * KIB, max: 512 * KIB }
/** A cursor that has run dry asks for this many times as much, as does one whose batch has not fitted. */
const GROWTH = 4
/** What one request asks for: for the cursors that are behind, and again for the others. */
const REQUEST_BYTES = 8 * MIB
/** How long a leader waits for records: usually, and if a cursor is left out that may soon need a watch. */
const WATCH_MS = { all: 500, some: 100 }
/** After an answer that has brought nothing, the next request begins no sooner after the last one began. */
const EMPTY_FETCH_MS = 100

/** One partition in one request. */
interface Ask extends Wanted {
  readonly inbox: Inbox
  readonly cursor: Cursor
}

/** What the cursors of one leader need. */
interface Needs {
  readonly behind: Ask[]
  readonly atEnd: Ask[]
  mustConfirm: boolean
  leavesSomeOut: boolean
}

export interface FetcherContext {
  /** Of the group. */
  readonly name: string
  readonly inboxes: readonly Inbox[]
  readonly isOrdered: boolean
  readonly topics: () => Promise<Topics>
  readonly clock: Clock
  readonly timerClock: TimerClock
  readonly loop: Loop
}

export class Fetcher {
  readonly #context: FetcherContext
  /** The leaders with a read under way. */
  readonly #reads = new Set<number>()
  /** By leader: when the next watch may begin. Infinity while one is under way. */
  readonly #watchAtMs = new Map<number, number>()
  #tick = 0

  constructor(context: FetcherContext) {
    this.#context = context
  }

  get isReading(): boolean {
    return this.#reads.size > 0
  }

  /**
   * Begins the requests that are due. Returns the time at which to call again.
   *
   * @param isTooOld true of a fetch that found a partition at its end too early for the order to go on
   */
  run(nowMs: number, isTooOld?: (fetch: Fetch) => boolean): number {
    const { byLeader, pausedUntilMs } = this.#findNeeds(nowMs, isTooOld)
    let nextMs = pausedUntilMs
    for (const [leaderId, { behind, atEnd, mustConfirm, leavesSomeOut }] of byLeader) {
      const watchAtMs = this.#watchAtMs.get(leaderId) ?? 0
      if (behind.length > 0 || mustConfirm) {
        // Each partition in a request costs the broker time, and these do not hold up anything yet.
        const others = mustConfirm ? atEnd : atEnd.filter((it) => !it.cursor.hasRecords)
        void this.#read(leaderId, [...firstOf(behind), ...others])
      } else if (leavesSomeOut && this.#context.isOrdered) {
        // The order has records to apply, or a partition that holds it up. A read follows when that ends.
      } else if (watchAtMs > nowMs) nextMs = Math.min(nextMs, watchAtMs)
      else if (atEnd.length > 0)
        void this.#watch(leaderId, atEnd, leavesSomeOut ? WATCH_MS.some : WATCH_MS.all)
    }
    return nextMs
  }

  #findNeeds(nowMs: number, isTooOld?: (fetch: Fetch) => boolean) {
    const { inboxes } = this.#context
    let [count, heldBytes, pausedUntilMs] = [0, 0, Infinity]
    for (const { cursors } of inboxes) {
      count += cursors.size
      for (const cursor of cursors.values()) heldBytes += cursor.fetchedBytes
    }
    const { min, max } = WINDOW_BYTES
    const shareOf = (bytes: number) => Math.max(min, Math.min(max, Math.floor(bytes / count)))
    const [shareBytes, atEndBytes] = [shareOf(WINDOWS_BYTES), shareOf(REQUEST_BYTES)]
    const byLeader = new Map<number, Needs>()
    for (const inbox of inboxes) {
      const [topic, layout] = [inbox.context.name, inbox.layout as TopicLayout]
      for (const cursor of inbox.cursors.values()) {
        const leaderId = inbox.leaderOf(cursor)
        if (leaderId === null || this.#reads.has(leaderId)) continue
        let needs = byLeader.get(leaderId)
        if (needs === undefined) {
          needs = { behind: [], atEnd: [], mustConfirm: false, leavesSomeOut: false }
          byLeader.set(leaderId, needs)
        }
        // The busy partitions may take more than their share while the others do not use theirs.
        const windowBytes = Math.max(
          shareBytes,
          heldBytes < 2 * WINDOWS_BYTES ? cursor.windowBytes : 0,
        )
        const isFull = cursor.chunkCount >= 2 && cursor.fetchedBytes >= windowBytes
        if (cursor.fetchAtMs > nowMs) pausedUntilMs = Math.min(pausedUntilMs, cursor.fetchAtMs)
        if (cursor.fetchAtMs > nowMs || isFull) {
          needs.leavesSomeOut = true
          continue
        }
        const { partition, next: from, atEnd } = cursor
        const bytesMax = atEnd === null ? Math.max(windowBytes, cursor.batchBytes) : atEndBytes
        const ask = { topic, layout, partition, from, bytesMax, inbox, cursor }
        needs[atEnd === null ? 'behind' : 'atEnd'].push(ask)
        if (atEnd !== null && !cursor.hasRecords && isTooOld?.(atEnd)) needs.mustConfirm = true
      }
    }
    return { byLeader, pausedUntilMs }
  }

  async #read(leaderId: number, asks: readonly Ask[]): Promise<void> {
    const { clock, loop } = this.#context
    const startMs = clock.monotonicMs()
    this.#reads.add(leaderId)
    const answers = await this.#fetch(leaderId, asks, 0)
    this.#reads.delete(leaderId)
    // A quota, or a broker that is short of memory, may withhold records.
    const isEmpty = asks.every(({ cursor, from }) => cursor.next === from)
    for (const [index, { cursor, from, bytesMax }] of asks.entries()) {
      const answer = answers[index]
      const isWithheld =
        answer?.kind === 'records' && cursor.next === from && from.offset < answer.stableEnd
      if (answer === undefined || (isWithheld && isEmpty))
        cursor.fetchAtMs = Math.max(cursor.fetchAtMs, startMs + EMPTY_FETCH_MS)
      else if (isWithheld && answer.batchBytes === 0)
        cursor.batchBytes = Math.min(REQUEST_BYTES, GROWTH * bytesMax)
    }
    loop.wake()
  }

  async #watch(leaderId: number, asks: readonly Ask[], waitMs: number): Promise<void> {
    const { clock, loop } = this.#context
    const startMs = clock.monotonicMs()
    this.#watchAtMs.set(leaderId, Infinity)
    await this.#fetch(leaderId, asks, waitMs)
    // A broker may answer at once with nothing, as behind an open transaction or under a quota.
    const isEmpty = asks.every(({ cursor, from }) => cursor.next === from)
    this.#watchAtMs.set(leaderId, isEmpty ? startMs + EMPTY_FETCH_MS : 0)
    loop.wake()
  }

  /** Gives each answer to its inbox, and returns them all. It never rejects. */
  async #fetch(leaderId: number, asks: readonly Ask[], waitMs: number) {
    const { name, topics, timerClock, loop } = this.#context
    const start = { startTick: ++this.#tick, startWallMs: timerClock.estimateMs() }
    const connection = `${name}:${waitMs === 0 ? 'read' : 'watch'}`
    for (const { cursor } of asks) cursor.askedLeaderId = leaderId
    const answers = await topics()
      .then((cluster) => cluster.fetch(leaderId, asks, { connection, waitMs }))
      .catch((error: unknown) => asks.map((): Fetched => ({ kind: 'failed', error })))
    if (loop.isStopped) return []
    const fetch = { ...start, endTick: ++this.#tick }
    for (const [index, { inbox, cursor, partition, from, bytesMax }] of asks.entries()) {
      const answer = answers[index]
      // A new leader, or the other connection, may have been asked meanwhile.
      const isCurrent = cursor.askedLeaderId === leaderId && cursor.next === from
      if (answer === undefined || !isCurrent || inbox.cursors.get(partition) !== cursor) continue
      if (answer.kind === 'records' && answer.batchBytes > 0) {
        // The next batch is likely to be of about this size.
        cursor.batchBytes = Math.ceil(1.125 * answer.batchBytes)
        const hasRunDry = !cursor.hasRecords && cursor.stored.offset > cursor.firstOffset
        if (hasRunDry && answer.next.offset < answer.stableEnd)
          cursor.windowBytes = Math.min(WINDOW_BYTES.max, GROWTH * bytesMax)
      }
      inbox.take(cursor, answer, fetch)
    }
    return answers
  }
}

/** As many as fit into a request. Those that hold up the order come first. */
function firstOf(behind: readonly Ask[]): Ask[] {
  let bytes = 0
  return behind
    .toSorted((a, b) => a.cursor.chunkCount - b.cursor.chunkCount)
    .filter((it, index) => (bytes += it.bytesMax) <= REQUEST_BYTES || index === 0)
}
