/** Says what a store's records do. Their JSON begins with hashes, which tell a person nothing. */
import type { ChangeRow } from '../../machine/description/index.ts'
import { STORE_VERSION } from '../../machine/index.ts'
import { parseRecord } from '../format.ts'
import type { ParsedTransaction } from '../format.ts'

export function isStoreVersion(version: number | null): boolean {
  return version !== null && version >= STORE_VERSION
}

/** Null unless it is a whole record of a store. */
export function describeStoreRecord({ version, value }: ChangeRow): string | null {
  if (version !== STORE_VERSION || value === null) return null
  try {
    const { transactions, storeId, dropAnswers, elapsedMs } = parseRecord(Buffer.from(value.text))
    if (transactions !== undefined) return transactions.map(describeTransaction).join('; ')
    if (storeId !== undefined) return '(the store is created)'
    if (dropAnswers) return '(the answers are dropped)'
    return elapsedMs === undefined ? '(instances take turns)' : `(ids age by ${elapsedMs} ms)`
  } catch (error) {
    // It is cut off, or another program has written it.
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
