/**
 * Merges the inboxes' records and the timers in time order ("the order"): finds which record or
 * timer is next, or what must happen first. Each run of a transaction makes a new merge, which
 * begins at the stored positions and changes none.
 *
 * The next record is the one with the oldest timestamp among the partitions' first records. A timer
 * that is due comes before it unless the record is older. A partition of which nothing has been
 * fetched holds up both, until a fetch has found it at its end, and that fetch has begun late
 * enough: after an answer had shown the record as committed, or after the timer was due. An earlier
 * answer would say nothing about the time since, which is long after a pause or while a broker
 * hangs.
 */
import { MinHeap } from '#foundation/base'
import { LOOK_MS } from '../outbox/timers.ts'
import type { TimerClock } from '../outbox/timers.ts'
import type { FetchedRecord } from '../topics.ts'
import type { Cursor, Failure, Fetch } from './cursor.ts'
import type { Inbox } from './inbox.ts'
import { OrderedTimers } from './ordered-timers.ts'
import type { OrderedTimer, ReadRows } from './ordered-timers.ts'

const MIB = 1024 * 1024
/**
 * The memory for decompressed records. The cursors of a group share the first, and those in use may take
 * the second besides. A batch that does not fit is read in slices, and decompressed for each.
 */
const DECODED_BYTES = { shared: 48 * MIB, spare: 16 * MIB }
const SLICE_BYTES_MAX = 4 * MIB

/** A partition's next record. */
export interface Head {
  readonly kind: 'record'
  readonly inbox: Inbox
  readonly cursor: Cursor
  /** Of the inbox, as it was declared. */
  readonly rank: number
  /** How many records of the cursor have been taken. */
  index: number
  timestampMs: number
  /** A new copy, whenever the merge gives this head. */
  record: FetchedRecord
}

export interface DueTimer extends OrderedTimer {
  readonly kind: 'timer'
  readonly failureCount: number
}

/** Nothing is next for now. A change of the store or a fetch may end that too. */
export interface Wait {
  readonly kind: 'wait'
  readonly untilMs?: number
  readonly needsClock?: true
  /** The partitions that such a fetch has found at their end must be asked again. */
  readonly isTooOld?: (fetch: Fetch) => boolean
}

export interface TimerFailure extends Failure {
  readonly outbox: string
  readonly key: string
}

export interface Members {
  readonly inboxes: readonly Inbox[]
  /** Otherwise no partition waits for another. */
  readonly isOrdered: boolean
  /** Those whose timers it fires. */
  readonly outboxes: readonly string[]
  readonly clock: TimerClock
}

const UNREAD: FetchedRecord = {
  offset: -1,
  epoch: -1,
  timestampMs: -1,
  key: null,
  value: null,
  headers: [],
}
const WAIT: Wait = { kind: 'wait' }

function compare(a: Head, b: Head): number {
  return a.timestampMs - b.timestampMs || a.rank - b.rank || a.cursor.partition - b.cursor.partition
}

export class Merge {
  readonly timers: OrderedTimers
  /** What it has decoded for the records that were taken. That memory is free again when they are stored. */
  decodedBytes = 0
  readonly #members: Members
  readonly #nowMs: number
  readonly #timerFailure: TimerFailure | null
  readonly #heads = new MinHeap(compare)
  /** The oldest head. It is not in the heap, because it often stays the oldest. */
  #head: Head | undefined
  /** A partition may have records that have not been fetched. */
  #isBlind = false
  /** Of the fetches that have found the drained partitions at their end: the first, and the one after it. */
  #firstEnd: Fetch | null = null
  #secondEndTick = Infinity
  /** The earliest time at which one of those fetches began. */
  #endWallMs = Infinity
  /** Without an order: when the first partition whose record has failed may go on. */
  #retryMs = Infinity
  readonly #shareBytes: number
  /** What it may decode beyond the shares. */
  #spareBytes = DECODED_BYTES.spare

  constructor(members: Members, read: ReadRows, nowMs: number, timerFailure: TimerFailure | null) {
    const { inboxes, isOrdered, outboxes } = members
    this.#members = members
    this.#nowMs = nowMs
    this.#timerFailure = timerFailure
    this.timers = new OrderedTimers(outboxes, read)
    const count = inboxes.reduce((sum, { cursors }) => sum + cursors.size, 0)
    this.#shareBytes = Math.min(SLICE_BYTES_MAX, DECODED_BYTES.shared / count)
    for (const [rank, inbox] of inboxes.entries()) {
      if (isOrdered && !inbox.isComplete) this.#isBlind = true
      for (const cursor of inbox.cursors.values()) {
        const timestampMs = cursor.timestampAt(0, this.#shareBytes)
        const retryMs = cursor.failure?.dueMs ?? 0
        this.#spareBytes -= Math.max(0, cursor.decodedBytes - this.#shareBytes)
        if (timestampMs === null) this.#onDrained(cursor)
        else if (!isOrdered && retryMs > nowMs) this.#retryMs = Math.min(this.#retryMs, retryMs)
        else
          this.#heads.push({
            kind: 'record',
            inbox,
            cursor,
            rank,
            index: 0,
            timestampMs,
            record: UNREAD,
          })
      }
    }
    this.#head = this.#heads.pop()
  }

  /** It stays the same until the record is taken, or the timer's row is deleted. */
  peek(): Head | DueTimer | Wait {
    if (this.#isBlind) return WAIT
    const head = this.#head
    if (head === undefined) return this.#peekWithoutRecords()
    const timer = this.timers.first(head.timestampMs)
    // A record never waits for a timer that is not due. It only waits until that is certain.
    const step = timer && this.#peekTimer(timer, this.#members.clock.lagMs)
    return step ?? this.#peekRecord(head)
  }

  /** Goes past the record that {@link peek} has given. */
  take(head: Head): void {
    const { cursor } = head
    const decodedBytes = cursor.decodedBytes
    const timestampMs = cursor.timestampAt(++head.index, this.#allowanceOf(head))
    this.decodedBytes += cursor.decodedBytes - decodedBytes
    const other = this.#heads.peek()
    if (timestampMs === null) this.#onDrained(cursor)
    else {
      head.timestampMs = timestampMs
      if (other === undefined || compare(head, other) < 0) return
      this.#heads.push(head)
    }
    this.#head = this.#heads.pop()
  }

  #allowanceOf({ index }: Head): number {
    const spareBytes = index === 0 ? 0 : this.#spareBytes - this.decodedBytes
    return Math.max(this.#shareBytes, Math.min(SLICE_BYTES_MAX, spareBytes))
  }

  #peekRecord(head: Head): Head | Wait {
    const { cursor, index } = head
    const retryMs = index === 0 ? (cursor.failure?.dueMs ?? 0) : 0
    if (retryMs > this.#nowMs) return { kind: 'wait', untilMs: retryMs }
    const decodedBytes = cursor.decodedBytes
    head.record = cursor.recordAt(index, this.#allowanceOf(head))
    this.decodedBytes += cursor.decodedBytes - decodedBytes
    // A leader answers for all partitions of one request at one moment.
    const fetch = cursor.fetchOf(index)
    const end = this.#firstEnd
    const endTick = end === fetch ? this.#secondEndTick : (end?.startTick ?? Infinity)
    if (endTick > fetch.endTick) return head
    return { kind: 'wait', isTooOld: (it) => it !== fetch && it.startTick < fetch.endTick }
  }

  #peekWithoutRecords(): DueTimer | Wait {
    const { timers } = this
    const nowMs = this.#members.clock.estimateMs()
    const timer = timers.first(nowMs)
    const step = timer && this.#peekTimer(timer, 0)
    if (step) return step
    const { earliestMs } = timers
    if (earliestMs === Infinity) return { kind: 'wait', untilMs: this.#retryMs }
    if (this.#members.clock.nowMs(earliestMs) === null) return { kind: 'wait', needsClock: true }
    return { kind: 'wait', untilMs: this.#nowMs + Math.min(LOOK_MS, earliestMs - nowMs) }
  }

  /** Null if it is not due, even if the clock lags by `lagMs`. */
  #peekTimer(timer: OrderedTimer, lagMs: number): DueTimer | Wait | null {
    const { outbox, key, dueMs } = timer
    const nowMs = this.#members.clock.nowMs(dueMs)
    if (nowMs === null) return { kind: 'wait', needsClock: true }
    if (nowMs + lagMs < dueMs) return null
    if (nowMs < dueMs) return { kind: 'wait', untilMs: this.#nowMs + dueMs - nowMs }
    const known = this.#timerFailure
    const failure = known?.key === key && known.outbox === outbox ? known : null
    if (failure !== null && failure.dueMs > this.#nowMs)
      return { kind: 'wait', untilMs: failure.dueMs }
    if (this.#endWallMs < dueMs) return { kind: 'wait', isTooOld: (it) => it.startWallMs < dueMs }
    return { kind: 'timer', ...timer, failureCount: failure?.count ?? 0 }
  }

  #onDrained({ atEnd }: Cursor): void {
    if (!this.#members.isOrdered) return
    if (atEnd === null) return void (this.#isBlind = true)
    const first = this.#firstEnd
    this.#endWallMs = Math.min(this.#endWallMs, atEnd.startWallMs)
    if (atEnd === first) return
    const isFirst = first === null || atEnd.startTick < first.startTick
    if (isFirst) this.#firstEnd = atEnd
    const other = isFirst ? first : atEnd
    this.#secondEndTick = Math.min(this.#secondEndTick, other?.startTick ?? Infinity)
  }
}
