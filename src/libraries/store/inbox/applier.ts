/**
 * Runs the handlers of many inbox records and timers in one transaction, and isolates the record or
 * timer that fails.
 *
 * A failure is attributed to a record or a timer only if that was the only one in its transaction.
 * Otherwise the next transaction takes fewer: those before the function that has thrown, or else
 * half of them.
 */
import { isoTime, retryDelayMs } from '#foundation/base'
import { describeThrown, hasCode, messageOfThrown, TransactionError } from '../errors.ts'
import { ERRORS_TABLE } from '../format.ts'
import { headerList, headersByName } from '../headers.ts'
import { RETRY_MS } from '../loop.ts'
import { splitTimer, timersTable } from '../outbox/format.ts'
import { messageOf } from '../outbox/messages.ts'
import type { SharedContext } from '../problems.ts'
import { inTraceOf } from '../tracing.ts'
import type { OwnTransaction } from '../transaction.ts'
import type { Cursor, Failure } from './cursor.ts'
import { originOf, partitionSubject, positionText } from './format.ts'
import type { Inbox } from './inbox.ts'
import { Merge } from './merge.ts'
import type { DueTimer, Head, Members, TimerFailure, Wait } from './merge.ts'
import { OrderedTimers } from './ordered-timers.ts'
import type { ReadRows } from './ordered-timers.ts'

/**
 * A transaction takes nothing further once it has this many records and timers, or this many for each
 * position that it writes if that is more, or once it has written or decoded so many bytes.
 */
const TAKEN_MAX = {
  count: 4096,
  aPosition: 32,
  writtenBytes: 512 * 1024,
  decodedBytes: 16 * 1024 * 1024,
}
/** About what writing a position takes, besides the name of its table. */
const POSITION_BYTES = 32
/** No attempt of a timer's `done` is ever aborted. */
const NO_SIGNAL = new AbortController().signal

/** A position that a transaction moves. */
interface Move {
  readonly inbox: Inbox
  readonly cursor: Cursor
  count: number
  text: string
}

/** What one run of the transaction has done. */
class Progress {
  readonly moves = new Map<Cursor, Move>()
  /** The records and timers that it has begun. */
  count = 0
  first: Head | DueTimer | null = null
  hasRecords = false
  /** True while the program's function runs, and so after it has thrown. */
  isInProgram = false
  positionBytes = 0
}

export class Applier {
  readonly #context: SharedContext
  readonly #members: Members
  readonly #readState: ReadRows = (table, first) =>
    this.#context.machine.state.tables.get(table)?.from(first)
  #countMax = Infinity
  /** The factor by which `#countMax` grows with each transaction that is stored. */
  #growth = 2
  #timerFailure: TimerFailure | null = null
  /** Set while the store cannot write. */
  #storeFailure: Failure | null = null

  constructor(context: SharedContext, members: Members) {
    this.#context = context
    this.#members = members
  }

  /** Null if {@link apply} has something to store. */
  findWait(nowMs: number): Wait | null {
    const pausedUntilMs = this.#storeFailure?.dueMs ?? 0
    if (pausedUntilMs > nowMs) return { kind: 'wait', untilMs: pausedUntilMs }
    this.#forgetDiscardedTimer()
    const step = new Merge(this.#members, this.#readState, nowMs, this.#timerFailure).peek()
    if (step.kind !== 'wait') return null
    for (const { cursors } of this.#members.inboxes)
      for (const cursor of cursors.values()) if (cursor.isAhead && !cursor.hasRecords) return null
    return step
  }

  /** It never rejects. The cursors then say what was stored, and what must wait. */
  async apply(): Promise<void> {
    let progress = new Progress()
    const kind = { isBoundBySize: true }
    const work = (own: OwnTransaction): void => {
      progress = new Progress()
      this.#run(own, progress)
      // As any `done`, that of a timer may exceed the size, so that a full store can empty itself.
      kind.isBoundBySize = progress.hasRecords
    }
    try {
      await this.#context.transactor.transactOwn(work, kind)
    } catch (error) {
      return this.#onFailure(progress, error)
    }
    for (const { cursor, count, text } of progress.moves.values()) cursor.advance(count, text)
    this.#countMax *= this.#growth
    this.#storeFailure = null
  }

  #run(own: OwnTransaction, progress: Progress): void {
    const { inboxes, isOrdered } = this.#members
    const { moves } = progress
    const nowMs = this.#context.io.clock.monotonicMs()
    const merge = new Merge(this.#members, own.from, nowMs, this.#timerFailure)
    if (isOrdered) own.sender.onOrderedTimer = (outbox, key) => merge.timers.onSent(outbox, key)
    const hasRoom = (): boolean =>
      own.sizeBytes() + progress.positionBytes < TAKEN_MAX.writtenBytes &&
      merge.decodedBytes < TAKEN_MAX.decodedBytes
    /** Undefined if another instance, or a seek, has moved the position. */
    const addMove = (inbox: Inbox, cursor: Cursor): Move | undefined => {
      if (own.get(inbox.table, String(cursor.partition)) !== cursor.text) return undefined
      const move = { inbox, cursor, count: 0, text: cursor.text }
      progress.positionBytes += POSITION_BYTES + inbox.table.length + cursor.text.length
      moves.set(cursor, move)
      return move
    }
    while (progress.count < this.#countMax && hasRoom()) {
      if (progress.count >= Math.max(TAKEN_MAX.count, TAKEN_MAX.aPosition * moves.size)) break
      const step = merge.peek()
      if (step.kind === 'wait') break
      const move =
        step.kind === 'record' && (moves.get(step.cursor) ?? addMove(step.inbox, step.cursor))
      if (move === undefined) break
      progress.count += 1
      progress.first ??= { ...step }
      progress.isInProgram = true
      if (step.kind === 'timer') this.#fire(own, step)
      else applyRecord(own, step)
      progress.isInProgram = false
      if (step.kind === 'timer' || move === false) continue
      progress.hasRecords = true
      move.count += 1
      merge.take(step)
    }
    // These move only past markers and aborted records, or back to a lost end.
    for (const inbox of inboxes)
      for (const cursor of inbox.cursors.values())
        if (cursor.isAhead && !cursor.hasRecords && hasRoom()) addMove(inbox, cursor)
    for (const move of moves.values()) {
      const { inbox, cursor, count } = move
      move.text = positionText(cursor.stored, cursor.placeAfter(count))
      own.put(inbox.table, String(cursor.partition), move.text)
      own.remove(ERRORS_TABLE, partitionSubject(inbox.context.name, cursor.partition))
    }
  }

  /** Runs the `done` of an outbox that has nothing else. Any other message enters its outbox. */
  #fire(own: OwnTransaction, { outbox, key: dueKey, text, failureCount }: DueTimer): void {
    const handler = this.#context.settings.outboxes.get(outbox)
    own.remove(ERRORS_TABLE, timersTable(outbox))
    if (!handler?.hasOnlyDone) return own.sender.fire(outbox, dueKey, text)
    const { key, envelope } = own.sender.takeTimer(outbox, dueKey, text)
    const message = messageOf(key, envelope, failureCount + 1, NO_SIGNAL)
    const run = (): void => own.lend(message.id, (tx) => handler.done?.(tx, undefined, message))
    if (message.headers) inTraceOf(outbox, headerList(message.headers), run)
    else run()
  }

  #onFailure({ count, first, isInProgram, moves }: Progress, error: unknown): void {
    // It has written too much, or a function has used its `tx` late.
    const isOfProgram = isInProgram || hasCode(error, 'TOO_LARGE') || hasCode(error, 'INVALID')
    const isStoreFull =
      !isInProgram && error instanceof TransactionError && error.code === 'STORE_FULL'
    if (first === null || !(isOfProgram || isStoreFull)) {
      this.#storeFailure = this.#nextFailure(this.#storeFailure)
      const [move] = moves.values()
      if (first?.kind === 'timer') this.#reportTimer(first, describeThrown(error))
      else if (first !== null) this.#reportRecord(first, first.record.offset, describeThrown(error))
      else if (move) this.#reportRecord(move, move.cursor.stored.offset, describeThrown(error))
    } else if (count > 1) {
      this.#countMax = isInProgram ? count - 1 : Math.floor(count / 2)
      this.#growth = isInProgram ? Infinity : 2
    } else if (first.kind === 'timer') {
      const { outbox, key, failureCount } = first
      this.#timerFailure = { outbox, key, ...this.#nextFailure({ count: failureCount }) }
      this.#reportTimer(first, describeThrown(error))
    } else this.#onRecordFailure(first, error, isOfProgram)
  }

  #onRecordFailure(head: Head, error: unknown, isOfProgram: boolean): void {
    const { inbox, cursor, record } = head
    const { count = 0, thrown } = cursor.failure ?? {}
    if (isOfProgram && thrown === undefined && inbox.settings.onFailure !== undefined) {
      cursor.failure = { count, dueMs: 0, thrown: { error } }
      return
    }
    cursor.failure = this.#nextFailure(cursor.failure)
    let cause = describeThrown(error)
    if (!isOfProgram) cause = messageOfThrown(error) + this.#timerBehind(record.timestampMs)
    else if (thrown) {
      // A stored error is cut short, so both messages come before the stacks.
      cause = `onFailure has failed too: ${messageOfThrown(error)}\nThe first failure: ${describeThrown(thrown.error)}\nThe failure of onFailure: ${cause}`
    }
    this.#reportRecord(head, record.offset, cause)
  }

  #nextFailure(last: Pick<Failure, 'count'> | null): Failure {
    const count = last?.count ?? 0
    const delayMs = retryDelayMs(count, RETRY_MS.max, RETRY_MS.first)
    return { count: count + 1, dueMs: this.#context.io.clock.monotonicMs() + delayMs }
  }

  /** A store that its timers would empty stays full, because they wait for the record that does not fit. */
  #timerBehind(timestampMs: number): string {
    const timer = new OrderedTimers(this.#members.outboxes, this.#readState).first(Infinity)
    if (timer === null || timer.dueMs <= timestampMs) return ''
    const { id } = splitTimer(timer.text)
    return `. The timers that the inboxes have set cannot delete rows meanwhile: the first, ${id} in the outbox '${timer.outbox}', has the time ${isoTime(timer.dueMs)}, so it waits for this record of ${isoTime(timestampMs)}`
  }

  #reportRecord({ inbox, cursor }: Pick<Move, 'inbox' | 'cursor'>, offset: number, cause: string) {
    const { name, label, report, problems } = inbox.context
    const { partition, text } = cursor
    const waiting = this.#members.isOrdered
      ? 'All later records and timers wait'
      : 'The partition waits'
    const message = `Cannot apply offset ${offset} of partition ${partition} in ${label}. ${waiting}, and it is tried again: ${cause}`
    report({ level: 'error', event: 'log.inbox.failed', message })
    const waits = (): boolean => cursor.text === text && inbox.isCurrent(cursor)
    problems.note(partitionSubject(name, partition), message, waits)
  }

  #reportTimer(timer: DueTimer, cause: string): void {
    const { settings, report, problems } = this.#context
    const { id } = splitTimer(timer.text)
    const message = `Cannot fire the timer ${id} in the outbox '${timer.outbox}' of ${settings.label}. All later records and timers wait, and it is tried again, unless it is discarded: ${cause}`
    report({ level: 'error', event: 'log.outbox.failed', message })
    problems.note(timersTable(timer.outbox), message, () => this.#waits(timer), id)
  }

  #forgetDiscardedTimer(): void {
    const failure = this.#timerFailure
    if (failure === null || this.#waits(failure)) return
    this.#timerFailure = null
    this.#context.problems.clear(timersTable(failure.outbox))
  }

  #waits({ outbox, key }: Pick<DueTimer, 'outbox' | 'key'>): boolean {
    return this.#context.machine.state.tables.get(timersTable(outbox))?.get(key) !== undefined
  }
}

function applyRecord(own: OwnTransaction, { inbox, cursor, index, record: fetched }: Head): void {
  const { apply, onFailure } = inbox.settings
  const { partition, stored, failure } = cursor
  const topic = inbox.context.name
  const { offset, timestampMs, key, value, headers } = fetched
  const named = headersByName(headers)
  const record = { topic, partition, offset, timestampMs, key, value, headers: named }
  const origin = originOf(topic, partition, stored, fetched)
  const thrown = index === 0 ? failure?.thrown : undefined
  inTraceOf(topic, headers, () =>
    thrown === undefined
      ? own.lend(origin, (tx) => apply(tx, record))
      : // If the record is applied after all, as after a seek, no receiver may drop its messages as repeats.
        own.lend(`${origin},failed`, (tx) => onFailure?.(tx, record, thrown.error)),
  )
}
