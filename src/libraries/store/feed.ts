/**
 * Reads a store's transactions from its log, for the subscribers. One record holds all transactions
 * of a batch. An offset names a record, and a position names one transaction (format.ts).
 *
 * Only records that this instance has applied are read, so a handler's `read` already shows the
 * transaction that it gets. Records that have lost a race are left out (revisions.ts).
 */
import { LogError } from '#storage/log'
import type { LogRecord } from '#libraries/state-machine'
import type { StoredTransaction } from './contracts.ts'
import { hasCode } from './errors.ts'
import { eventIdOf, isVisible, offsetOf, positionOf } from './format.ts'
import type { StoreContext } from './host.ts'
import { isProgramTable } from './outbox/format.ts'
import { countingFrom, decisionOf, firstProven } from './revisions.ts'
import type { Decision } from './revisions.ts'
import type { AnyTables } from './view.ts'

/** A record of the log, as far as subscribers need it. */
export interface FeedRecord {
  readonly offset: number
  /** Null unless the record has changed the state. */
  readonly decision: Decision | null
}

/**
 * One or more consecutive records, beginning with the one at `offset`, which this instance must have
 * applied. Rejects with LogError: OUT_OF_RANGE if that record was trimmed, CORRUPT if it is missing.
 */
export async function recordsAt(context: StoreContext, offset: number): Promise<FeedRecord[]> {
  const records = await readApplied(context, offset)
  const { appliedEnd, state } = context.machine
  const { revision } = state
  const decisions = records.map(decisionOf)
  async function* fromHereOn(): AsyncGenerator<Decision> {
    yield* decisions.filter((it) => it !== null)
    for (let next = offset + records.length; next < appliedEnd;) {
      for (const record of await readApplied(context, next)) {
        if (next++ === appliedEnd) return
        const decision = decisionOf(record)
        if (decision !== null) yield decision
      }
    }
  }
  const first = decisions.some((it) => it !== null) ? await firstProven(fromHereOn()) : null
  const counts = countingFrom(first ?? revision)
  return decisions.map((decision, index) => ({
    offset: offset + index,
    decision: decision !== null && counts(decision) ? decision : null,
  }))
}

async function readApplied(
  { log, machine, settings }: StoreContext,
  offset: number,
): Promise<LogRecord[]> {
  const records = (await log.read(offset)).filter(
    (record, index) => record.offset === offset + index && record.offset < machine.appliedEnd,
  )
  if (records.length > 0) return records
  throw new LogError('CORRUPT', `Cannot read offset ${offset} of ${settings.label}: it is missing`)
}

/** The offset after the last record that has anything for the subscribers. Throws LogError. */
export function transactionsEnd({ machine }: StoreContext): number {
  return offsetOf(machine.state.position) + 1
}

/** The record's transactions that have written or emitted something, as a subscriber gets them. */
export function* transactionsOf(
  { offset, decision }: FeedRecord,
  storeId: string,
): Generator<StoredTransaction<AnyTables>> {
  if (decision === null) return
  const { writer, after, transactions = [] } = decision
  let previous = after
  for (const [index, transaction] of transactions.entries()) {
    if (!isVisible(transaction)) continue
    const position = positionOf(offset, index, writer)
    const { request = position, writes = [], events = [] } = transaction
    yield {
      writes: writes
        .filter(([table]) => isProgramTable(table))
        .map(([table, key, value]) => ({ table, key, value })),
      events: events.map((value, at) => ({ id: eventIdOf(storeId, request, at), value })),
      position,
      previous,
    }
    previous = position
  }
}

/** Whether any transaction from the record at `offset` on has emitted an event. Rejects with LogError. */
export async function hasEventsFrom(context: StoreContext, offset: number): Promise<boolean> {
  const { machine, log } = context
  await machine.sync()
  const { appliedEnd, state } = machine
  for (let next = offset; (next = Math.max(next, log.start)) < appliedEnd;) {
    for (const record of await recordsAt(context, next)) {
      for (const { events } of transactionsOf(record, state.storeId))
        if (events.length > 0) return true
      next += 1
    }
  }
  return false
}

/**
 * Where a projection that has reached `position` goes on: the offset of the record with the next
 * transaction, or the log's end if there is none yet.
 *
 * It looks for the transaction that names `position` as its `previous`. That proves that none is
 * missing in between, even if the record of `position` itself was trimmed. Rejects with LogError,
 * and with OUT_OF_RANGE if there is no such transaction.
 */
export async function offsetAfter(context: StoreContext, position: string): Promise<number> {
  const { machine, log, settings } = context
  await machine.sync()
  const { appliedEnd, state } = machine
  if (position === state.position) return appliedEnd
  const step = 'Begin with the rows and the position of read'
  if (position === '')
    throw new LogError(
      'OUT_OF_RANGE',
      `Cannot subscribe to ${settings.label}: after gives no position. ${step}`,
    )
  const own = offsetOf(position)
  let next = own
  search: while ((next = Math.max(next, log.start)) < appliedEnd) {
    const from = next
    const records = await recordsAt(context, from).catch((error: unknown) => {
      // The log was trimmed during the search, which goes on at its new start.
      if (hasCode(error, 'OUT_OF_RANGE') && from < log.start) return []
      throw error
    })
    for (const record of records) {
      for (const { previous } of transactionsOf(record, state.storeId)) {
        if (previous === position) return record.offset
        // The first transaction of a later record follows another position, and so do all others.
        if (record.offset > own) break search
      }
      next += 1
    }
  }
  const cause =
    own < log.start
      ? 'no longer has the transactions after it, or was restored'
      : 'has no such position, so it was restored or replaced'
  const message = `Cannot go on after ${position}: ${settings.label} ${cause}. ${step}`
  throw new LogError('OUT_OF_RANGE', message)
}
