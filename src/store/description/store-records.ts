/** Says what a store's records do. Their JSON begins with hashes, which tell a person nothing. */
import { STORE_VERSION, versionOf } from '../../machine/index.ts'
import type { LogRecord } from '../../machine/index.ts'
import { parseRecord } from '../format.ts'
import type { ParsedTransaction } from '../format.ts'

export function isStoreVersion(version: number | null): boolean {
  return version !== null && version >= STORE_VERSION
}

/** A line for each transaction. Null unless it is a record of a store. */
export function describeStoreRecord(record: LogRecord): string | null {
  if (versionOf(record) !== STORE_VERSION) return null
  try {
    const { transactions, storeId, dropAnswers, elapsedMs } = parseRecord(record.value)
    if (transactions !== undefined) return transactions.map(describeTransaction).join('\n')
    if (storeId !== undefined) return '(the store is created)'
    if (dropAnswers) return '(the answers are dropped)'
    return elapsedMs === undefined ? '(instances take turns)' : `(ids age by ${elapsedMs} ms)`
  } catch (error) {
    // Another program has written it.
    if (error instanceof SyntaxError || error instanceof TypeError) return null
    throw error
  }
}

function describeTransaction({ writes = [], events = [], refusal }: ParsedTransaction): string {
  const { stringify } = JSON
  if (refusal !== undefined) return `refuse ${stringify(refusal)}`
  const rows = writes.map(([table, key, value]) =>
    value === undefined
      ? `delete ${table} ${stringify(key)}`
      : `set ${table} ${stringify(key)} ${stringify(value)}`,
  )
  return [...rows, ...events.map((it) => `emit ${stringify(it)}`)].join(', ') || '(only an answer)'
}
