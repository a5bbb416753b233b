/** Says what a store's records do. Their JSON begins with hashes, which tell a person nothing. */
import type { LogRecord } from '../../machine/index.ts'
import { parseRecord, STORE_VERSIONS } from '../format.ts'
import type { ParsedTransaction } from '../format.ts'
import { DONE_TABLE, outboxOf, parseMessageKey, SEQUENCES_TABLE } from '../outbox/format.ts'
import { isStoreRecord } from '../revisions.ts'

export function isStoreVersion(version: number | null): boolean {
  return version !== null && version >= STORE_VERSIONS.first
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
  const rows = writes.filter(([table]) => table !== SEQUENCES_TABLE).map(describeWrite)
  return [...rows, ...events.map((it) => `emit ${stringify(it)}`)].join(', ') || '(only an answer)'
}

function describeWrite([table, key, value]: NonNullable<ParsedTransaction['writes']>[number]) {
  const text = JSON.stringify(value) as string | undefined
  if (table === DONE_TABLE) return `(the outbox ${key} needs a done from now on)`
  const outbox = outboxOf(table)
  if (outbox === null)
    return text === undefined
      ? `delete ${table} ${JSON.stringify(key)}`
      : `set ${table} ${JSON.stringify(key)} ${text}`
  const { id } = parseMessageKey(key)
  // The log does not say whether a message was handled or discarded.
  return text === undefined ? `remove ${outbox} ${id}` : `send ${outbox} ${id} ${text}`
}
