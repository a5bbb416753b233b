/** What the compiler accepts and refuses. `npm run types` checks this file. */
import { expectTypeOf, it } from 'vitest'
import type {
  AnyStore,
  Frozen,
  Outbox,
  Row,
  StoreSettings,
  TableReader,
  Transaction,
  WaitingMessage,
} from './contracts.ts'

// oxlint-disable-next-line no-explicit-any -- programs use it for their tables
type Any = any

interface Tables {
  accounts: { cents: number }
  seen: null
  payouts: Outbox<{ cents: number }>
  mails: Outbox<string, { sentMs: number }>
}

it('lets a program send to an outbox, list and count it, but not write its rows', () => {
  expectTypeOf((tx: Transaction<Tables>, store: AnyStore<Tables>) => {
    expectTypeOf(tx.send('payouts', { cents: 1 })).toEqualTypeOf<string>()
    expectTypeOf(tx.list('mails')).toEqualTypeOf<WaitingMessage<string>[]>()
    expectTypeOf(tx.list('accounts')).toEqualTypeOf<Row<{ cents: number }>[]>()
    tx.count('payouts')
    tx.delete('accounts', 'ada')
    tx.delete('seen', 'ada')
    void store.discard('mails', 'id')
    // @ts-expect-error -- a message cannot be changed
    tx.set('payouts', 'key', { cents: 1 })
    // @ts-expect-error -- or cancelled
    tx.delete('payouts', 'key')
    // @ts-expect-error -- it has another type
    tx.send('mails', { cents: 1 })
    // @ts-expect-error -- a table is no outbox
    tx.send('accounts', { cents: 1 })
  }).toBeFunction()
})

it('gives handle the value, and done the result', () => {
  const settings: StoreSettings<Tables> = {
    tables: ['accounts'],
    outboxes: {
      payouts: { handle: ({ value }) => value, done: (tx, paid) => tx.set('accounts', 'a', paid) },
      mails: {
        handle: async ({ value }) => ({ sentMs: value.length }),
        done: (_, result) => expectTypeOf(result).toEqualTypeOf<{ sentMs: number }>(),
      },
      // @ts-expect-error -- a table is no outbox
      accounts: {},
    },
  }
  expectTypeOf(settings).toExtend<object>()
})

it('takes any outbox if the tables have no types', () => {
  expectTypeOf(
    (
      tx: Transaction<Record<string, unknown>>,
      loose: Transaction<Record<string, Any>>,
      none: Transaction<Any>,
    ) => {
      for (const it of [tx.send('mails', 1), loose.send('mails', 1), none.send('mails', 1)])
        tx.delete('a', it)
      loose.delete('a', 'b')
      none.delete('a', 'b')
      expectTypeOf(tx.list('a')).toEqualTypeOf<Row<unknown>[]>()
    },
  ).toBeFunction()
})

it('still compiles generic helpers, and helpers for some of the tables', () => {
  function move<T, Name extends keyof T & string>(
    tx: Transaction<T>,
    from: Name,
    to: keyof T & string,
  ) {
    const rows: Row<T[Name]>[] = tx.list(from)
    const value: T[Name] | undefined = tx.get(from, 'key')
    if (value !== undefined) tx.set(from, 'other', value)
    tx.set(from, 'frozen', value as Frozen<T[Name]>)
    tx.delete(from, 'key')
    tx.delete(to, 'key')
    return rows
  }
  type Some = Pick<Tables, 'accounts'>
  type Plain = Pick<Tables, 'accounts' | 'seen'>
  expectTypeOf(move).toBeFunction()
  expectTypeOf((tx: Transaction<Plain>): Transaction<Some> => tx).toBeFunction()
  expectTypeOf((tx: Transaction<Tables>): Transaction<Some> => tx).toBeFunction()
  expectTypeOf((tx: Transaction<Tables>): TableReader<Some> => tx).toBeFunction()
})
