/** Gives many fetched records to the program in one transaction, and finds the one that fails. */
import { retryDelayMs } from '../../base/index.ts'
import { describeThrown, hasCode, TransactionError } from '../errors.ts'
import { ERRORS_TABLE } from '../format.ts'
import { headersByName } from '../headers.ts'
import { RETRY_MS } from '../loop.ts'
import type { ServiceContext } from '../problems.ts'
import type { FetchedRecord } from '../topics.ts'
import { inTraceOf } from '../tracing.ts'
import type { OwnTransaction } from '../transaction.ts'
import type { Cursor } from './cursor.ts'
import { inboxTable, originOf, partitionSubject, positionText } from './format.ts'
import type { InboxSettings } from './settings.ts'

/** A transaction takes no further record once it has this many, or this many bytes. */
const TAKEN_MAX = { count: 4096, bytes: 512 * 1024 }

/** What one run of the transaction has done. */
interface Progress {
  readonly steps: Array<{ readonly cursor: Cursor; readonly count: number; readonly text: string }>
  count: number
  /** Set while the program's function runs, and so after it has thrown. */
  cursor: Cursor | null
  offset: number
}

/**
 * It never rejects. The cursors then say what was stored, and what must wait.
 *
 * @param due cursors that have something to store, the one with the first claim first
 */
export async function applyRecords(
  context: ServiceContext,
  { apply }: InboxSettings,
  due: readonly Cursor[],
): Promise<void> {
  const { name: topic, transactor } = context
  const table = inboxTable(topic)
  const suspect = due.find((it) => it.isAtSuspect)
  const cursors = suspect === undefined ? due : [suspect]
  const countMax = suspect === undefined ? TAKEN_MAX.count : 1
  let progress: Progress = { steps: [], count: 0, cursor: null, offset: 0 }

  const applyOne = (own: OwnTransaction, cursor: Cursor, fetched: FetchedRecord): void => {
    const { partition, stored } = cursor
    const { offset, timestampMs, key, value, headers } = fetched
    const named = headersByName(headers)
    const record = { topic, partition, offset, timestampMs, key, value, headers: named }
    const origin = originOf(topic, partition, stored, fetched)
    inTraceOf(topic, headers, () => own.lend(origin, (tx) => apply(tx, record)))
  }
  const work = (own: OwnTransaction): void => {
    progress = { steps: [], count: 0, cursor: null, offset: 0 }
    const isFull = (): boolean => progress.count >= countMax || own.sizeBytes() >= TAKEN_MAX.bytes
    for (const cursor of cursors) {
      const { partition, records, suspects } = cursor
      if (isFull()) break
      if (own.get(table, String(partition)) !== cursor.text) continue
      const end = cursor === suspect ? Infinity : (suspects?.first ?? Infinity)
      let count = 0
      progress.cursor = cursor
      for (const record of records) {
        if (record.offset >= end || isFull()) break
        progress.offset = record.offset
        progress.count += 1
        applyOne(own, cursor, record)
        count += 1
      }
      progress.cursor = null
      const text = positionText(cursor.stored, cursor.placeAfter(count))
      own.put(table, String(partition), text)
      own.remove(ERRORS_TABLE, partitionSubject(topic, partition))
      progress.steps.push({ cursor, count, text })
    }
  }
  try {
    await transactor.transactOwn(work, { isBoundBySize: true })
    for (const { cursor, count, text } of progress.steps) cursor.advance(count, text)
  } catch (error) {
    onFailure(context, cursors, progress, error)
  }
}

function onFailure(
  { name, label, io, machine, report, problems }: ServiceContext,
  cursors: readonly Cursor[],
  { steps, count, cursor: thrower, offset }: Progress,
  error: unknown,
): void {
  // The records are too large together, or one of them has used its `tx` late.
  const isStoreFull = error instanceof TransactionError && error.code === 'STORE_FULL'
  const isOfAll = thrower === null && (isStoreFull || hasCode(error, 'INVALID'))
  if (count > 1 && (isOfAll || hasCode(error, 'TOO_LARGE'))) {
    const alone = { dueMs: 0, failureCount: 0 }
    if (thrower !== null) thrower.suspects = { ...alone, first: offset, last: offset }
    else
      for (const { cursor, count: taken } of steps)
        cursor.suspects = { ...alone, first: 0, last: cursor.records[taken - 1]?.offset ?? 0 }
    return
  }
  // If the store has failed it, as on a full disk, all of them wait.
  for (const [index, cursor] of (thrower === null ? cursors : [thrower]).entries()) {
    const first = thrower === null ? cursor.firstOffset : offset
    const known = cursor.isAtSuspect ? cursor.suspects : null
    const failureCount = known?.failureCount ?? 0
    const delayMs = retryDelayMs(failureCount, RETRY_MS.max, RETRY_MS.first)
    const dueMs = io.clock.monotonicMs() + delayMs
    const last = Math.max(first, known?.last ?? first)
    cursor.suspects = { first, last, dueMs, failureCount: failureCount + 1 }
    if (index > 0) continue
    const { partition, text } = cursor
    const message = `Cannot apply offset ${first} of partition ${partition} in ${label}. The partition waits, and it is tried again: ${describeThrown(error)}`
    report({ level: 'error', event: 'log.inbox.failed', message })
    const waits = (): boolean =>
      machine.state.tables.get(inboxTable(name))?.get(String(partition)) === text
    if (cursor.isAtSuspect) problems.note(partitionSubject(name, partition), message, waits)
  }
}
