/**
 * Recognizes a store's log records, and describes their transactions as readable lines. The raw
 * JSON begins with hashes, which tell a person nothing.
 */
import { isoTime } from '#foundation/base'
import { parseObject, upgradeOf, versionOf } from '#libraries/state-machine'
import type { LogRecord } from '#libraries/state-machine'
import { ERRORS_TABLE, parseRecord, STORE_VERSIONS } from '../format.ts'
import type { ParsedTransaction, StoredError } from '../format.ts'
import type { Position } from '../inbox/format.ts'
import type { Envelope } from '../outbox/envelope.ts'
import { DONE_TABLE, dueMsOf, parseMessageKey } from '../outbox/format.ts'
import { isStoreRecord } from '../revisions.ts'
import { withoutStack } from './waits.ts'

export function isStoreVersion(version: number | null): boolean {
  return version !== null && version >= STORE_VERSIONS.first
}

/** Whether a log that ends with this record is a store. Throws LogError CORRUPT. */
export function isOfStore(record: LogRecord): boolean {
  return isStoreVersion(upgradeOf(record)?.version ?? versionOf(record))
}

/** True for a store's record that no transaction is in: a lease, a turn, or the ageing of ids. */
export function isUpkeep(record: LogRecord): boolean {
  if (!isStoreRecord(record)) return false
  const { transactions, storeId, dropAnswers, writer } = parseObject(
    String(record.value),
  ) as Partial<ReturnType<typeof parseRecord>>
  return writer !== undefined && transactions === undefined && storeId === undefined && !dropAnswers
}

/** A line for each transaction. Null unless it is a record of a store. */
export function describeStoreRecord(record: LogRecord): string | null {
  if (!isStoreRecord(record)) return null
  try {
    const { writer, transactions, storeId, dropAnswers, elapsedMs, lease } = parseRecord(
      record.value,
    )
    if (transactions !== undefined) return transactions.map(describeTransaction).join('\n')
    if (lease !== undefined)
      return `(instance ${writer} ${lease.holds ? 'asks for or renews' : 'releases'} the lease of ${lease.outbox})`
    if (storeId !== undefined) return '(the store is created)'
    if (dropAnswers) return '(the answers are dropped)'
    return elapsedMs === undefined ? '(instances take turns)' : `(ids age by ${elapsedMs} ms)`
  } catch (error) {
    // Another program has written it.
    if (error instanceof SyntaxError || error instanceof TypeError) return null
    throw error
  }
}

/** How full the store was before this record, as its writer has noted. Null if it has no such note. */
export function fillOf(record: LogRecord): { sizeBytes: number; sizeBytesMax: number } | null {
  const fill = isStoreRecord(record) ? parseRecord(record.value).fill : undefined
  return fill === undefined ? null : { sizeBytes: fill[0], sizeBytesMax: fill[1] }
}

function describeTransaction({ writes = [], events = [], refusal }: ParsedTransaction): string {
  const { stringify } = JSON
  if (refusal !== undefined) return `refuse ${stringify(refusal)}`
  const rows = writes.flatMap((it) => describeWrite(it) ?? [])
  return (
    [...rows, ...events.map((it) => `emit ${stringify(it)}`)].join(', ') ||
    (writes.length > 0 ? '(a note of its own)' : '(only an answer)')
  )
}

/** Null for what the store only notes for itself. */
function describeWrite([table, key, value]: NonNullable<ParsedTransaction['writes']>[number]) {
  const text = JSON.stringify(value) as string | undefined
  const isGone = text === undefined
  if (table === DONE_TABLE) return `(the outbox ${key} needs a done from now on)`
  if (table === ERRORS_TABLE)
    return isGone
      ? `(${key} fails no more)`
      : `(${key} fails: ${withoutStack((value as StoredError).message)})`
  const [prefix, name] = table.split(':')
  if (name === undefined)
    return isGone
      ? `delete ${table} ${JSON.stringify(key)}`
      : `set ${table} ${JSON.stringify(key)} ${text}`
  if (prefix === 'inbox')
    return isGone
      ? null
      : `(inbox ${name} goes on in partition ${key} at ${(value as Position).offset})`
  if (prefix === 'timer-ids') return isGone ? `end timer ${name} ${key}` : null
  if (prefix === 'timers') {
    const { id, ...rest } = (value ?? {}) as Envelope
    return isGone ? null : `send ${name} ${id} at ${isoTime(dueMsOf(key))} ${JSON.stringify(rest)}`
  }
  if (prefix !== 'outbox' && prefix !== 'envelopes') return null
  const { id } = parseMessageKey(key)
  // The log does not say whether a message was handled or discarded.
  return isGone ? `remove ${name} ${id}` : `send ${name} ${id} ${text}`
}
