/** A projection into SQLite: the revenue of each item. The instances of a machine share the file. */
import { hostname } from 'node:os'
import { DatabaseSync } from 'node:sqlite'
import { LogError } from 'highwater/log'
import { placedBy } from './orders.ts'
import type { Orders } from './orders.ts'

type Position = { offset: number; timestampMs: number | null }

export class Sales {
  readonly #db: DatabaseSync

  constructor(path: string) {
    this.#db = new DatabaseSync(path, { timeout: 10_000 })
    this.#db.exec(`
      PRAGMA journal_mode = WAL;
      PRAGMA synchronous = NORMAL;
      CREATE TABLE IF NOT EXISTS sales (item TEXT PRIMARY KEY, cents INTEGER);
      CREATE TABLE IF NOT EXISTS position (id INTEGER PRIMARY KEY, offset INTEGER, timestampMs INTEGER)`)
  }

  centsByItem(): Record<string, number> {
    const rows = this.#db.prepare('SELECT item, cents FROM sales').all()
    return Object.fromEntries(rows.map(({ item, cents }) => [String(item), Number(cents)]))
  }

  /** Counts each order once, until the signal fires. */
  async follow(orders: Orders, signal: AbortSignal): Promise<void> {
    const reader = await this.#openReader(orders)
    try {
      let end = reader.offset
      for await (const stored of reader.changes({ follow: true, signal })) {
        this.#transaction(() => {
          // During a deploy, the other instance may have been first, or have built the table anew.
          const countedEnd = (this.#position()?.offset ?? -1) + 1
          if (stored.offset < countedEnd) return
          if (countedEnd < end) throw new Error('The table of sales has gone back')
          const order = placedBy(stored)
          if (order?.result === 'accepted') this.#count(order.item, order.cents)
          this.#setPosition(stored)
        })
        reader.ack(stored.offset)
        end = stored.offset + 1
      }
    } finally {
      await reader.close()
    }
  }

  close(): void {
    this.#db.close()
  }

  /** Builds the table from the state if it is new, or does not fit the log, as after a restore. */
  async #openReader(orders: Orders) {
    const name = `sales-${hostname()}`
    const last = this.#position()
    try {
      if (last?.timestampMs)
        return await orders.openReader(name, {
          results: true,
          after: { ...last, timestampMs: last.timestampMs },
        })
    } catch (error) {
      if (!(error instanceof LogError && error.code === 'OUT_OF_RANGE')) throw error
    }
    await orders.sync()
    const offset = orders.appliedEnd - 1
    this.#transaction(() => {
      this.#db.exec('DELETE FROM sales')
      for (const [item, cents] of Object.entries(orders.state.centsByItem)) this.#count(item, cents)
      this.#setPosition({ offset, timestampMs: null })
    })
    return orders.openReader(name, { results: true, after: offset < 0 ? null : { offset } })
  }

  #count(item: string, cents: number): void {
    this.#db
      .prepare(
        'INSERT INTO sales VALUES (?, ?) ON CONFLICT DO UPDATE SET cents = cents + excluded.cents',
      )
      .run(item, cents)
  }

  #position(): Position | undefined {
    return this.#db.prepare('SELECT offset, timestampMs FROM position').get() as
      | Position
      | undefined
  }

  #setPosition({ offset, timestampMs }: Position): void {
    this.#db.prepare('REPLACE INTO position VALUES (1, ?, ?)').run(offset, timestampMs)
  }

  #transaction(work: () => void): void {
    this.#db.exec('BEGIN IMMEDIATE')
    try {
      work()
    } catch (error) {
      this.#db.exec('ROLLBACK')
      throw error
    }
    this.#db.exec('COMMIT')
  }
}
