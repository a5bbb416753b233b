/** A small ledger that logs each change as JSON: with `openStateMachine`, and by hand on SQLite. */
import type { OpenLogOptions } from '#libraries/embedded-log'
import {
  builtLibrary,
  DEFAULT_STORE,
  nodeSqlite,
  openSqlite,
  SQLITE_STORE,
  sqliteGathered,
  ZSTD_STORE,
} from './stores.ts'
import type { Store, Value } from './stores.ts'

const ACCOUNTS = 1000

interface State {
  count: number
  readonly cents: number[]
}

type Change = ReturnType<typeof changeAt>

/** About 65 bytes as JSON. Account and amount look random. */
export function changeAt(id: number) {
  const hash = Math.imul(id, 0x9e37_79b1) >>> 0
  return { type: 'deposit', transfer: id, account: hash % ACCOUNTS, cents: hash >>> 15 }
}

const rules = {
  initial: (): State => ({ count: 0, cents: Array.from({ length: ACCOUNTS }, () => 0) }),
  apply(state: State, { account, cents }: Change): number {
    state.count += 1
    return (state.cents[account] = (state.cents[account] ?? 0) + cents)
  },
}

interface Ledger {
  /** No snapshot replaces the changes. */
  open(): Promise<{ commit(change: Change): Promise<number>; close(): Promise<void> }>
  /** Opens the store, reads each change as text, and closes it. Returns their number. */
  read(): Promise<number>
  /** The same, but parses and applies them. */
  replay(): Promise<number>
}

type LedgerIn = (folder: string, checkout?: string) => Ledger

function highwater(options: Pick<OpenLogOptions, 'compression'>): LedgerIn {
  return (folder, checkout) => {
    const open = async () =>
      (await builtLibrary(checkout)).openStateMachine(folder, {
        ...rules,
        ...options,
        snapshotBytes: Infinity,
      })
    return {
      open,
      async read() {
        const log = await (await builtLibrary(checkout)).openLog(folder, { readOnly: true })
        let count = 0
        for await (const { value } of log.iterate()) if (value?.toString().endsWith('}')) count++
        await log.close()
        return count
      },
      async replay() {
        const machine = await open()
        const { count } = machine.state
        await machine.close()
        return count
      },
    }
  }
}

function sqlite(openStore: (folder: string) => Promise<Store<Value>>): LedgerIn {
  return (folder) => {
    const forEach = (take: (text: string) => unknown): void => {
      const database = openSqlite(nodeSqlite(), folder)
      for (const { value } of database.rows()) take(value as string)
      database.close()
    }
    return {
      async open() {
        const store = await openStore(folder)
        const state = rules.initial()
        return {
          commit: (change) =>
            store.append([JSON.stringify(change)]).then(() => rules.apply(state, change)),
          close: () => store.close(),
        }
      },
      async read() {
        let count = 0
        forEach((text) => text.endsWith('}') && count++)
        return count
      },
      async replay() {
        const state = rules.initial()
        forEach((text) => rules.apply(state, JSON.parse(text) as Change))
        return state.count
      },
    }
  }
}

/** By the name of the store. */
export const ledgers: Readonly<Record<string, LedgerIn>> = {
  [DEFAULT_STORE]: highwater({}),
  [ZSTD_STORE]: highwater({ compression: 'zstd' }),
  [SQLITE_STORE]: sqlite(sqliteGathered(nodeSqlite)),
}
