/** A wallet that applies each transfer once: in a store, and in tables of SQLite. */
import { randomUUID } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import type { DatabaseSync } from 'node:sqlite'
import type { AnyStore } from '#libraries/embedded-log'
import { connectSqlite, gathered, nodeSqlite } from '../lib/stores.ts'

export const ACCOUNTS = 1000
const OPENING_CENTS = 1_000_000_000

export interface Tables {
  accounts: { cents: number; owner?: string }
}

interface Transfer {
  readonly from: string
  readonly to: string
  readonly cents: number
}

export interface Wallet {
  /** Under a new id. Resolves when it survives a power cut. */
  transfer(request: Transfer): Promise<unknown>
  /** What all accounts together have gained, which must be 0. */
  gainedCents(): number
  close(): Promise<void>
}

export function walletIn(store: AnyStore<Tables>): Wallet {
  return {
    transfer: (request) =>
      store.transact(
        (tx) => {
          const { from, to, cents } = request
          const left = (tx.get('accounts', from)?.cents ?? OPENING_CENTS) - cents
          if (left < 0) return tx.refuse('insufficient funds')
          tx.set('accounts', from, { cents: left })
          tx.set('accounts', to, {
            cents: (tx.get('accounts', to)?.cents ?? OPENING_CENTS) + cents,
          })
          return { left }
        },
        { id: randomUUID(), request },
      ),
    gainedCents: () =>
      store.read((view) =>
        view.list('accounts').reduce((sum, { value }) => sum + value.cents - OPENING_CENTS, 0),
      ),
    close: () => store.close(),
  }
}

/**
 * The transfers of one turn of the loop are one transaction, and the whole database is cached.
 *
 * @param areIdsAscending its best case: all new ids then share a page of the index
 */
export function sqliteWallet(folder: string, idCount: number, areIdsAscending: boolean): Wallet {
  mkdirSync(folder, { recursive: true })
  const database = connectSqlite(nodeSqlite(), folder) as DatabaseSync
  database.exec(`PRAGMA cache_size = -1000000;
    CREATE TABLE IF NOT EXISTS accounts (name TEXT PRIMARY KEY, cents INTEGER NOT NULL) WITHOUT ROWID;
    CREATE TABLE IF NOT EXISTS answers (number INTEGER PRIMARY KEY, id TEXT UNIQUE, request TEXT, answer TEXT)`)
  const find = database.prepare('SELECT request, answer FROM answers WHERE id = ?')
  const balance = database.prepare('SELECT cents FROM accounts WHERE name = ?')
  const add = database.prepare('UPDATE accounts SET cents = cents + ? WHERE name = ?')
  const remember = database.prepare('INSERT INTO answers VALUES (?, ?, ?, ?)')
  const expire = database.prepare('DELETE FROM answers WHERE number <= ?')
  const numberOf = (query: string) => Number(database.prepare(query).get()?.['n'])
  const accounts = Array.from({ length: ACCOUNTS }, (_, name) => `('${name}', ${OPENING_CENTS})`)
  database.exec(`INSERT OR IGNORE INTO accounts VALUES ${accounts.join()}`)
  let number = numberOf('SELECT max(number) AS n FROM answers')
  const waiting: Transfer[] = []
  const commit = async (): Promise<void> => {
    database.exec('BEGIN')
    for (const request of waiting.splice(0)) {
      const id = areIdsAscending ? String(number).padStart(36, '0') : randomUUID()
      const left = Number(balance.get(request.from)?.['cents']) - request.cents
      if (find.get(id) !== undefined || left < 0) throw new Error(`Cannot transfer as ${id}`)
      add.run(-request.cents, request.from)
      add.run(request.cents, request.to)
      remember.run(++number, id, JSON.stringify(request), JSON.stringify({ left }))
    }
    expire.run(number - idCount)
    database.exec('COMMIT')
  }
  const turns = gathered<Transfer>(
    (all) => void waiting.push(...all),
    commit,
    () => database.close(),
  )
  return {
    transfer: (request) => turns.append([request]),
    gainedCents: () => numberOf(`SELECT sum(cents - ${OPENING_CENTS}) AS n FROM accounts`),
    close: () => turns.close(),
  }
}
