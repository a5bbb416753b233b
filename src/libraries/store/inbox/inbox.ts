/**
 * Tracks the topic that one inbox consumes, in one instance: refreshes its partitions and leaders,
 * keeps a cursor for each partition, and handles a fetch response that does not continue a cursor.
 */
import { retryDelayMs } from '#foundation/base'
import { messageOfThrown } from '../errors.ts'
import { RETRY_MS } from '../loop.ts'
import type { Loop } from '../loop.ts'
import type { ServiceContext } from '../problems.ts'
import type { Fetched, TopicPosition, TopicLayout, Topics } from '../topics.ts'
import { Cursor } from './cursor.ts'
import type { Fetch } from './cursor.ts'
import { inboxTable, parsePosition, partitionSubject } from './format.ts'
import { addPositions } from './seek.ts'
import type { InboxSettings } from './settings.ts'

/** How often it looks for new partitions and leaders, and at most after a failure. */
const DESCRIBE_MS = { usual: 5000, min: 100 }
const FETCH_RETRY_MS_MAX = 2000
/** A new leader fails a few requests, so only a longer run of failures is reported. */
export const QUIET_FAILURES = 5

export class Inbox {
  readonly context: ServiceContext
  readonly settings: InboxSettings
  readonly table: string
  /** By partition. */
  readonly cursors = new Map<number, Cursor>()
  readonly #topics: () => Promise<Topics>
  readonly #loop: Loop
  #layout: TopicLayout | null = null
  /** When the request began that has given the layout. */
  #describedMs = -Infinity
  /** Infinity while a request is under way. */
  #describeAtMs = 0
  #describeFailureCount = 0
  readonly #reportedMs = new Map<string, number>()
  /** The state's revision when the cursors were last compared with its rows. */
  #revision = -1

  constructor(
    context: ServiceContext,
    settings: InboxSettings,
    topics: () => Promise<Topics>,
    loop: Loop,
  ) {
    this.context = context
    this.settings = settings
    this.#topics = topics
    this.#loop = loop
    this.table = inboxTable(context.name)
  }

  get layout(): TopicLayout | null {
    return this.#layout
  }

  /** False while it may have a record in a partition that has no cursor. */
  get isComplete(): boolean {
    if (this.#layout === null) return false
    if (this.cursors.size === 0 && this.#untilFromMs() > 0) return true
    return this.cursors.size >= this.#layout.partitions.length
  }

  /** Asks for the topic's layout if that is due. Returns the time at which to call again. */
  describeIfDue(nowMs: number): number {
    if (nowMs >= this.#describeAtMs) void this.#describe(nowMs)
    return this.#describeAtMs
  }

  /**
   * Forgets what was fetched for a position that another instance, or a seek, has moved. True if a cursor
   * has changed.
   */
  followRows(nowMs: number): boolean {
    const { revision, tables } = this.context.machine.state
    if (revision === this.#revision) return false
    this.#revision = revision
    const { cursors } = this
    const rows = new Map(tables.get(this.table)?.from(''))
    let isChanged = false
    for (const { partition } of cursors.values())
      if (!rows.has(String(partition))) isChanged = cursors.delete(partition)
    for (const [key, text] of rows) {
      if (cursors.get(Number(key))?.text === text) continue
      cursors.set(Number(key), new Cursor(Number(key), text, nowMs))
      isChanged = true
    }
    return isChanged
  }

  /** Whether the store still has the position from which the cursor has fetched. */
  isCurrent({ partition, text }: Cursor): boolean {
    return this.context.machine.state.tables.get(this.table)?.get(String(partition)) === text
  }

  /** Positive until the time has come at which a new inbox begins. */
  #untilFromMs(): number {
    const { io, nowMs } = this.context
    const { from } = this.settings
    return from === 'start' ? 0 : from - (nowMs?.() ?? io.clock.wallMs())
  }

  async #describe(startMs: number): Promise<void> {
    const { io, machine, name, problems } = this.context
    let delayMs = DESCRIBE_MS.usual
    this.#describeAtMs = Infinity
    try {
      const topics = await this.#topics()
      const layout = await topics.describe(name)
      if (this.#loop.isStopped) return
      const rows = [...(machine.state.tables.get(this.table)?.from('') ?? [])]
      const known = rows.map(([, text]) => parsePosition(text))
      const isSame = known.every(({ topicId }) => topicId === layout.id)
      if (isSame && known.filter((it) => !it.isDropped).length < layout.partitions.length)
        await addPositions(this.context, topics, layout, this.settings.from)
      this.#layout = layout
      this.#describedMs = startMs
      this.#describeFailureCount = 0
      // Once that time has come, the order waits for the first positions.
      if (rows.length === 0 && this.#untilFromMs() > 0)
        delayMs = Math.min(delayMs, Math.max(DESCRIBE_MS.min, this.#untilFromMs()))
      if (!this.#loop.isStopped) problems.clear(this.table)
    } catch (error) {
      delayMs = retryDelayMs(this.#describeFailureCount++, DESCRIBE_MS.usual, DESCRIBE_MS.min)
      if (this.#describeFailureCount >= QUIET_FAILURES) this.reportUnread(null, error)
    }
    this.#describeAtMs = io.clock.monotonicMs() + delayMs
    this.#loop.wake()
  }

  #describeSoon(): void {
    if (this.#describeAtMs === Infinity || this.#describeFailureCount > 0) return
    this.#describeAtMs = Math.min(this.#describeAtMs, this.#describedMs + DESCRIBE_MS.min)
  }

  /** Null unless the partition is known to continue the history that the cursor has read. */
  leaderOf(cursor: Cursor): number | null {
    if (this.#layout === null) return null
    const { id, partitions } = this.#layout
    const { leaderId = -1, leaderEpoch = Infinity } = partitions[cursor.partition] ?? {}
    const isSameTopic = id === cursor.stored.topicId
    // A leader that has been replaced may lack records, which would look like a lost end.
    if (isSameTopic && (leaderEpoch >= cursor.next.epoch || leaderId < 0)) return leaderId
    if (this.#describedMs <= cursor.createdMs) this.#describeSoon()
    else if (!isSameTopic) this.#reportStop(cursor, 'the topic has been created again', false)
    else {
      const cause = `it has read leader epoch ${cursor.next.epoch}, and the cluster names only ${leaderEpoch}. Unless a broker is cut off, the topic has been restored`
      this.#reportStop(cursor, cause)
    }
    return null
  }

  /** Takes a leader's answer for the place `cursor.next`. */
  take(cursor: Cursor, fetched: Fetched, fetch: Fetch): void {
    const { offset } = cursor.next
    if (fetched.kind === 'records') {
      cursor.add(fetched, fetch)
      // Otherwise the transaction that advances it does that.
      if (!cursor.isAhead) this.#clearError(cursor)
      cursor.fetchFailureCount = 0
      return
    }
    cursor.atEnd = null
    const delayMs = retryDelayMs(cursor.fetchFailureCount++, FETCH_RETRY_MS_MAX, RETRY_MS.first)
    cursor.fetchAtMs = this.context.io.clock.monotonicMs() + delayMs
    if (fetched.kind === 'failed') {
      this.#describeSoon()
      if (cursor.fetchFailureCount >= QUIET_FAILURES) this.reportUnread(cursor, fetched.error)
    } else if (!this.isCurrent(cursor)) {
      // The answer is about a position that the store has left.
    } else if (fetched.kind === 'outOfRange' && offset < fetched.start) {
      const cause = `the offsets ${offset} to ${fetched.start - 1} were deleted before it had read them`
      if (!cursor.isAhead) this.#reportStop(cursor, cause)
    } else if (cursor.hasRecords || cursor.next.offset > cursor.stored.offset) {
      // What was fetched may be lost too. The stored position tells.
      this.cursors.delete(cursor.partition)
      this.#revision = -1
    } else if (fetched.kind === 'diverged') this.#goBack(cursor, fetched.next)
    else if (offset > fetched.end) this.#goBack(cursor, { offset: fetched.end, epoch: -1 })
    else
      this.#reportStop(cursor, `the log has other records before offset ${offset} than it has read`)
  }

  #goBack(cursor: Cursor, to: TopicPosition): void {
    const { label, report } = this.context
    const { offset } = cursor.next
    cursor.next = { offset: Math.min(offset, to.offset), epoch: to.epoch }
    if (to.offset >= offset) return
    const message = `Partition ${cursor.partition} of ${label} has lost the offsets ${to.offset} to ${offset - 1}, which the store has applied. It goes on at ${to.offset}, so records that are written again count again`
    report({ level: 'error', event: 'log.inbox.rewound', message })
  }

  #clearError({ partition }: Cursor): void {
    this.context.problems.clear(partitionSubject(this.context.name, partition))
  }

  #reportStop(cursor: Cursor, cause: string, isOfPartition = true): void {
    const { name, label } = this.context
    const { partition, stored } = cursor
    // A topic that is restored gets a new id too, and has the records that were applied.
    const advice = isOfPartition
      ? `as with seek('${name}', { to: 'start', partition: ${partition}, ids: 'same' }) or 'highwater store seek'`
      : `with 'highwater store seek' or the call: seek('${name}', { to: 'start', ids: 'same' }) if its records are new. If it was restored, that counts them again, and the place is { to: ${stored.offset}, partition: ${partition} }`
    const message = `Partition ${partition} of ${label} has stopped, because ${cause}. Say where to go on, ${advice}`
    this.#report(cursor, 'log.inbox.stopped', message)
  }

  /** @param cursor null for the whole topic */
  reportUnread(cursor: Cursor | null, error: unknown): void {
    const scope = cursor === null ? '' : `partition ${cursor.partition} of `
    const message = `Cannot read ${scope}${this.context.label}. It is tried again: ${messageOfThrown(error)}`
    this.#report(cursor, 'log.inbox.failed', message)
  }

  /** @param cursor null for the whole topic */
  #report(cursor: Cursor | null, event: 'log.inbox.failed' | 'log.inbox.stopped', message: string) {
    const { io, name, report, problems } = this.context
    const nowMs = io.clock.monotonicMs()
    const reportedMs = cursor?.reportedMs ?? this.#reportedMs
    if (this.#loop.isStopped || nowMs < (reportedMs.get(event) ?? -Infinity) + RETRY_MS.max) return
    reportedMs.set(event, nowMs)
    report({ level: 'error', event, message })
    if (cursor === null)
      return problems.note(this.table, message, () => this.#describeFailureCount > 0)
    problems.note(partitionSubject(name, cursor.partition), message, () => this.isCurrent(cursor))
  }
}
