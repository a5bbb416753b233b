/**
 * The state that results from applying a store's records. It has only durable writes, and follows
 * from the log alone.
 */
import { Answers } from './answers.ts'
import type { StoreRecord } from './format.ts'
import { Compactor } from './pages/compactor.ts'
import { Memory } from './pages/memory.ts'
import { NO_ROW, Table } from './pages/table.ts'
import { positionAfter } from './revisions.ts'

const ROW_BYTES = 64

/** By how much a write changes the store's size. Undefined stands for no row. */
export function growthOf(key: string, before: string | undefined, after: string | undefined) {
  return growthFrom(key, before === undefined ? NO_ROW : Buffer.byteLength(before), after)
}

function growthFrom(key: string, beforeBytes: number, after: string | undefined): number {
  const rowCount = Number(after !== undefined) - Number(beforeBytes !== NO_ROW)
  const textBytes = Buffer.byteLength(after ?? '') - Math.max(0, beforeBytes)
  return rowCount === 0 ? textBytes : textBytes + rowCount * (ROW_BYTES + Buffer.byteLength(key))
}

export class StoreState {
  /** Both are empty until the first record. */
  storeId = ''
  position = ''
  /** The offset of the last record that has changed anything. */
  revision = 0
  rowBytes = 0
  readonly memory = new Memory()
  readonly compactor = new Compactor(this.memory)
  /** By name. A table is listed only while it has rows. Each maps its keys to JSON texts. */
  readonly tables = new Map<string, Table>()
  readonly answers = new Answers(this.memory)

  get sizeBytes(): number {
    return this.rowBytes + this.answers.sizeBytes
  }

  /** Throws for a record that no store can have written here. */
  apply(record: StoreRecord, offset: number): void {
    const { after, storeId, transactions = [], keepIdsMs = 0, elapsedMs } = record
    const { answers } = this
    if (after === undefined) return
    if (after !== this.position) throw new Error('the record was decided on another history')
    this.revision = offset
    this.position = positionAfter(record, offset)
    if (storeId !== undefined) this.storeId = storeId
    if (record.dropAnswers) answers.erase()
    for (const { id, answer, writes } of transactions) {
      for (const { table, key, text } of writes) {
        const rows = this.tableOf(table)
        this.rowBytes += growthFrom(key, rows.put(key, text), text)
        if (rows.size === 0) this.tables.delete(table)
      }
      if (id !== undefined) answers.remember(id, answer, keepIdsMs)
    }
    if (elapsedMs !== undefined) answers.advance(elapsedMs)
    this.compactor.step()
  }

  /** Creates it if it is missing. */
  tableOf(name: string): Table {
    let table = this.tables.get(name)
    if (table === undefined) this.tables.set(name, (table = new Table(this.memory)))
    return table
  }
}
