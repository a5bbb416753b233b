/** A bank that moves money between accounts: with `openStateMachine`, by hand on the log, and on SQLite. */
import type { OpenLogOptions } from '#libraries/embedded-log'
import {
  BLOCKING_STORE,
  builtLibrary,
  connectSqlite,
  DEFAULT_STORE,
  gathered,
  nodeSqlite,
  openBuiltLog,
} from './stores.ts'

const ACCOUNTS = 1000
const OPENING_CENTS = 1_000_000

interface State {
  readonly cents: number[]
}

type Transfer = ReturnType<typeof transferAt>

interface Balances {
  readonly from: number
  readonly to: number
}

export interface Bank {
  /** Resolves when the transfer survives a power cut. */
  commit(transfer: Transfer): Promise<Balances>
  close(): Promise<void>
}

type OpenBank = (folder: string, checkout?: string) => Promise<Bank>

/** About 65 bytes as JSON. Accounts and amount look random. */
export function transferAt(id: number) {
  const hash = Math.imul(id, 0x9e37_79b1) >>> 0
  const [from, to] = [hash % ACCOUNTS, (hash >>> 10) % ACCOUNTS]
  return { type: 'transfer', id, from, to, cents: hash >>> 22 }
}

const rules = {
  initial: (): State => ({ cents: Array.from({ length: ACCOUNTS }, () => OPENING_CENTS) }),
  apply: (state: State, { from, to, cents }: Transfer): Balances => ({
    from: (state.cents[from] = (state.cents[from] ?? 0) - cents),
    to: (state.cents[to] = (state.cents[to] ?? 0) + cents),
  }),
}

/** From version 2 on, each record has a header that names its version. */
export function machine(options: Pick<OpenLogOptions, 'blockingFlush'>): OpenBank {
  return async (folder, checkout) =>
    (await builtLibrary(checkout)).openStateMachine(folder, { ...rules, ...options, version: 2 })
}

/** The least that a state machine does with the log: no checks, versions or snapshots. */
async function bareFold(folder: string, checkout?: string): Promise<Bank> {
  const log = await openBuiltLog(folder, {}, checkout)
  const state = rules.initial()
  return {
    commit(transfer) {
      const text = JSON.stringify(transfer)
      return log.commit(text).then(() => rules.apply(state, JSON.parse(text) as Transfer))
    },
    close: () => log.close(),
  }
}

/** The transfers of one turn of the loop are one transaction. Results come from memory, which is faster than a query. */
function sqlite({ storesBalances }: { readonly storesBalances: boolean }): OpenBank {
  return async (folder) => {
    const database = connectSqlite(nodeSqlite(), folder)
    const state = rules.initial()
    database.exec('CREATE TABLE accounts (id INTEGER PRIMARY KEY, cents INTEGER NOT NULL)')
    const accounts = state.cents.map((cents, id) => `(${id}, ${cents})`)
    database.exec(`INSERT INTO accounts VALUES ${accounts.join(', ')}`)
    const insert = database.prepare('INSERT INTO log (value) VALUES (?)')
    const add = database.prepare('UPDATE accounts SET cents = cents + ? WHERE id = ?')
    const [begin, end] = [database.prepare('BEGIN'), database.prepare('COMMIT')]
    const waiting: Transfer[] = []
    const commit = async (): Promise<void> => {
      begin.run()
      for (const transfer of waiting.splice(0)) {
        insert.run(JSON.stringify(transfer))
        if (!storesBalances) continue
        add.run(-transfer.cents, transfer.from)
        add.run(transfer.cents, transfer.to)
      }
      end.run()
    }
    const store = gathered<Transfer>(
      (transfers) => void waiting.push(...transfers),
      commit,
      () => database.close(),
    )
    return {
      commit: (transfer) => store.append([transfer]).then(() => rules.apply(state, transfer)),
      close: () => store.close(),
    }
  }
}

/** By the name of the store. */
export const banks: Readonly<Record<string, OpenBank>> = {
  [DEFAULT_STORE]: machine({}),
  [BLOCKING_STORE]: machine({ blockingFlush: true }),
  [`${DEFAULT_STORE}, a bare fold`]: bareFold,
  'node:sqlite, with balances': sqlite({ storesBalances: true }),
  'node:sqlite, only logs': sqlite({ storesBalances: false }),
}
