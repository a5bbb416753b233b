/**
 * Reads one topic into the store, in one instance. It fetches from each leader while a transaction is
 * being stored. While no other instance has the lease it watches the topic, and claims the lease only
 * when there is something to store.
 */
import { retryDelayMs } from '../../base/index.ts'
import { within } from '../../io/index.ts'
import { messageOfThrown } from '../errors.ts'
import { Loop, RETRY_MS } from '../loop.ts'
import type { Lease } from '../outbox/lease.ts'
import type { ServiceContext } from '../problems.ts'
import type { Fetched, Place, TopicLayout, Topics } from '../topics.ts'
import { applyRecords } from './applier.ts'
import { Cursor } from './cursor.ts'
import { inboxTable, parsePosition, partitionSubject } from './format.ts'
import { addPositions } from './seek.ts'
import type { InboxSettings } from './settings.ts'

/** How often it looks for new partitions and leaders, and at most after a failure. */
const DESCRIBE_MS = { usual: 5000, min: 100 }
/** No fetch begins while so much waits to be stored. */
const FETCHED_BYTES_MAX = 1024 * 1024
/** A partition that has given nothing is not asked again sooner after the last request began. */
const EMPTY_FETCH_MS = 100
const FETCH_RETRY_MS_MAX = 2000
/** A new leader fails a few requests, so only a longer run of failures is reported. */
const QUIET_FAILURES = 5
const CLOSE_WAIT_MS = 5000

export class Inbox {
  readonly #context: ServiceContext
  readonly #settings: InboxSettings
  readonly #topics: () => Promise<Topics>
  readonly #lease: Lease
  readonly #loop: Loop
  readonly #table: string
  /** In the order in which they get their turn. */
  readonly #cursors = new Map<number, Cursor>()
  readonly #askedLeaderIds = new Set<number>()
  #layout: TopicLayout | null = null
  /** When the request began that has given the layout. */
  #describedMs = -Infinity
  /** Infinity while a request is under way. */
  #describeAtMs = 0
  #describeFailureCount = 0
  readonly #reportedMs = new Map<string, number>()
  /** The state's revision when the cursors were last compared with its rows. */
  #revision = -1
  #applying: Promise<void> | null = null

  constructor(
    context: ServiceContext,
    settings: InboxSettings,
    topics: () => Promise<Topics>,
    lease: Lease,
  ) {
    this.#context = context
    this.#settings = settings
    this.#topics = topics
    this.#lease = lease
    this.#table = inboxTable(context.name)
    this.#loop = new Loop(context, () => this.#step())
  }

  /** It never rejects. */
  async close(): Promise<void> {
    const { io, machine } = this.#context
    this.#loop.stop()
    if (this.#applying !== null) await within(io.clock, CLOSE_WAIT_MS, this.#applying)
    await this.#lease.close(machine)
  }

  #step(): number {
    const { machine, io } = this.#context
    const lease = this.#lease
    const nowMs = io.clock.monotonicMs()
    lease.noticeSnapshot(machine.state, machine.appliedEnd)
    if (this.#applying === null) this.#followRows(nowMs)
    let nextMs = lease.isTaken ? lease.takenUntilMs : this.#fetchAll(nowMs)
    if (nowMs >= this.#describeAtMs) void this.#describe(nowMs)
    const due: Cursor[] = []
    for (const cursor of this.#cursors.values()) {
      if (cursor.dueMs <= nowMs) due.push(cursor)
      else nextMs = Math.min(nextMs, cursor.dueMs)
    }
    if (due[0] !== undefined && lease.isHeld && this.#applying === null) {
      this.#cursors.delete(due[0].partition)
      this.#cursors.set(due[0].partition, due[0])
      this.#applying = applyRecords(this.#context, this.#settings, due).then(() => {
        this.#applying = null
        this.#revision = -1
        this.#loop.wake()
      })
    }
    const leaseMs = lease.maintain(machine, due.length > 0, this.#loop.wake, true)
    return Math.min(nextMs, leaseMs, this.#describeAtMs)
  }

  /** Forgets what was fetched for a position that another instance, or a seek, has moved. */
  #followRows(nowMs: number): void {
    const { revision, tables } = this.#context.machine.state
    if (revision === this.#revision) return
    this.#revision = revision
    const rows = new Map(tables.get(this.#table)?.from(''))
    for (const { partition } of this.#cursors.values())
      if (!rows.has(String(partition))) this.#cursors.delete(partition)
    for (const [key, text] of rows) {
      if (this.#cursors.get(Number(key))?.text !== text)
        this.#cursors.set(Number(key), new Cursor(Number(key), text, nowMs))
    }
  }

  async #describe(startMs: number): Promise<void> {
    const { io, machine, name, problems } = this.#context
    let delayMs = DESCRIBE_MS.usual
    this.#describeAtMs = Infinity
    try {
      const topics = await this.#topics()
      const layout = await topics.describe(name)
      if (this.#loop.isStopped) return
      const rows = [...(machine.state.tables.get(this.#table)?.from('') ?? [])]
      const known = rows.map(([, text]) => parsePosition(text))
      const isSame = known.every(({ topicId }) => topicId === layout.id)
      if (isSame && known.filter((it) => !it.isDropped).length < layout.partitions.length)
        await addPositions(this.#context, topics, layout, this.#settings.from)
      this.#layout = layout
      this.#describedMs = startMs
      this.#describeFailureCount = 0
      if (!this.#loop.isStopped) problems.clear(this.#table)
    } catch (error) {
      delayMs = retryDelayMs(this.#describeFailureCount++, DESCRIBE_MS.usual, DESCRIBE_MS.min)
      if (this.#describeFailureCount >= QUIET_FAILURES) this.#reportUnread(null, error)
    }
    this.#describeAtMs = io.clock.monotonicMs() + delayMs
    this.#loop.wake()
  }

  #describeSoon(): void {
    if (this.#describeAtMs === Infinity || this.#describeFailureCount > 0) return
    this.#describeAtMs = Math.min(this.#describeAtMs, this.#describedMs + DESCRIBE_MS.min)
  }

  /** Returns the time at which a partition that must pause may be asked again. */
  #fetchAll(nowMs: number): number {
    const layout = this.#layout
    if (layout === null) return Infinity
    const byLeader = new Map<number, Cursor[]>()
    let [fetchedBytes, nextMs] = [0, Infinity]
    for (const cursor of this.#cursors.values()) {
      // A record that fails holds up only its own partition.
      if (cursor.suspects !== null && cursor.isAhead) continue
      fetchedBytes += cursor.sizeBytes
      const leaderId = this.#leaderOf(cursor, layout)
      if (leaderId === null || this.#askedLeaderIds.has(leaderId)) continue
      if (cursor.fetchAtMs > nowMs) nextMs = Math.min(nextMs, cursor.fetchAtMs)
      else
        byLeader
          .set(leaderId, byLeader.get(leaderId) ?? [])
          .get(leaderId)
          ?.push(cursor)
    }
    if (fetchedBytes >= FETCHED_BYTES_MAX) return Infinity
    for (const [leaderId, cursors] of byLeader) void this.#fetch(layout, leaderId, cursors, nowMs)
    return nextMs
  }

  /** Null unless the partition is known to continue the history that the cursor has read. */
  #leaderOf(cursor: Cursor, { id, partitions }: TopicLayout): number | null {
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

  async #fetch(layout: TopicLayout, leaderId: number, cursors: Cursor[], startMs: number) {
    const from = new Map<number, Place>(cursors.map((it) => [it.partition, it.next]))
    this.#askedLeaderIds.add(leaderId)
    for (const cursor of cursors) cursor.askedLeaderId = leaderId
    let failure: Fetched | undefined
    const answers = await this.#topics()
      .then((topics) => topics.fetch(this.#context.name, layout, leaderId, from))
      .catch((error: unknown) => void (failure = { kind: 'failed', error }))
    this.#askedLeaderIds.delete(leaderId)
    if (this.#loop.isStopped) return
    const nexts = cursors.map((it) => it.next)
    for (const cursor of cursors) {
      const { partition } = cursor
      // A new leader may have been asked meanwhile.
      const isCurrent = cursor.askedLeaderId === leaderId && cursor.next === from.get(partition)
      const fetched = failure ?? answers?.get(partition)
      if (fetched !== undefined && isCurrent && this.#cursors.get(partition) === cursor)
        this.#take(cursor, fetched)
    }
    // A broker may answer at once with nothing, as behind an open transaction or under a quota.
    if (cursors.every((it, index) => it.next === nexts[index]))
      for (const it of cursors) it.fetchAtMs = Math.max(it.fetchAtMs, startMs + EMPTY_FETCH_MS)
    this.#loop.wake()
  }

  #take(cursor: Cursor, fetched: Fetched): void {
    const { offset } = cursor.next
    if (fetched.kind === 'records') {
      if (fetched.next.offset > offset) cursor.add(fetched.records, fetched.next)
      // Otherwise the transaction that advances it does that.
      if (!cursor.isAhead) this.#clearError(cursor)
      cursor.fetchFailureCount = 0
      return
    }
    const delayMs = retryDelayMs(cursor.fetchFailureCount++, FETCH_RETRY_MS_MAX, RETRY_MS.first)
    cursor.fetchAtMs = this.#context.io.clock.monotonicMs() + delayMs
    if (fetched.kind === 'failed') {
      this.#describeSoon()
      if (cursor.fetchFailureCount >= QUIET_FAILURES) this.#reportUnread(cursor, fetched.error)
    } else if (fetched.kind === 'outOfRange' && offset < fetched.start) {
      const cause = `the offsets ${offset} to ${fetched.start - 1} were deleted before it had read them`
      if (!cursor.isAhead) this.#reportStop(cursor, cause)
    } else if (cursor.records.length > 0 || cursor.next.offset > cursor.stored.offset) {
      // What was fetched may be lost too. The stored position tells.
      this.#cursors.delete(cursor.partition)
      this.#revision = -1
    } else if (fetched.kind === 'diverged') this.#goBack(cursor, fetched.next)
    else if (offset > fetched.end) this.#goBack(cursor, { offset: fetched.end, epoch: -1 })
    else
      this.#reportStop(cursor, `the log has other records before offset ${offset} than it has read`)
  }

  #goBack(cursor: Cursor, to: Place): void {
    const { label, report } = this.#context
    const { offset } = cursor.next
    cursor.next = { offset: Math.min(offset, to.offset), epoch: to.epoch }
    if (to.offset >= offset) return
    const message = `Partition ${cursor.partition} of ${label} has lost the offsets ${to.offset} to ${offset - 1}, which the store has applied. It goes on at ${to.offset}, so records that are written again count again`
    report({ level: 'error', event: 'log.inbox.rewound', message })
  }

  #clearError({ partition }: Cursor): void {
    this.#context.problems.clear(partitionSubject(this.#context.name, partition))
  }

  #reportStop(cursor: Cursor, cause: string, isOfPartition = true): void {
    const { name, label } = this.#context
    const { partition, stored } = cursor
    // A topic that is restored gets a new id too, and has the records that were applied.
    const advice = isOfPartition
      ? `as with seek('${name}', { to: 'start', partition: ${partition}, ids: 'same' }) or 'highwater store seek'`
      : `with 'highwater store seek' or the call: seek('${name}', { to: 'start', ids: 'same' }) if its records are new. If it was restored, that counts them again, and the place is { to: ${stored.offset}, partition: ${partition} }`
    const message = `Partition ${partition} of ${label} has stopped, because ${cause}. Say where to go on, ${advice}`
    this.#report(cursor, 'log.inbox.stopped', message)
  }

  #reportUnread(cursor: Cursor | null, error: unknown): void {
    const scope = cursor === null ? '' : `partition ${cursor.partition} of `
    const message = `Cannot read ${scope}${this.#context.label}. It is tried again: ${messageOfThrown(error)}`
    this.#report(cursor, 'log.inbox.failed', message)
  }

  /** @param cursor null for the whole topic */
  #report(cursor: Cursor | null, event: 'log.inbox.failed' | 'log.inbox.stopped', message: string) {
    const { io, machine, name, report, problems } = this.#context
    const nowMs = io.clock.monotonicMs()
    const reportedMs = cursor?.reportedMs ?? this.#reportedMs
    if (this.#loop.isStopped || nowMs < (reportedMs.get(event) ?? -Infinity) + RETRY_MS.max) return
    reportedMs.set(event, nowMs)
    report({ level: 'error', event, message })
    if (cursor === null)
      return problems.note(this.#table, message, () => this.#describeFailureCount > 0)
    const { partition, text } = cursor
    const waits = (): boolean =>
      machine.state.tables.get(this.#table)?.get(String(partition)) === text
    problems.note(partitionSubject(name, partition), message, waits)
  }
}
