/** Subscription billing: usage comes from one topic, and invoices go to another. */
import { openStore } from 'highwater/log/replicated'
import type { InboxRecord, Outbox, Store, StoreOptions } from 'highwater/log/replicated'
import type { Transaction } from 'highwater/log/replicated'

/** `timer` is the id of the message that ends this period. */
type Account = { period: number; endMs: number; units: number; timer: string }
export type Invoice = { customer: string; period: number; units: number; cents: number }
type Tables = {
  accounts: Account
  renewals: Outbox<string>
  invoices: Outbox<Invoice>
  rejected: Outbox<string>
}
type Tx = Transaction<Tables>
/** The caller chooses the id, and after any failure makes the same request again. */
type Request = { id: string; customer: string }
type Connection = Pick<StoreOptions<Tables>, 'brokers' | 'tls' | 'sasl'>
export type Billing = Store<Tables>

const FEE_CENTS = 900
const UNIT_CENTS = 2
const PERIOD_MS = Number(process.env['PERIOD_MS'] ?? 30 * 86_400_000)

export function openBilling(connection: Connection): Promise<Billing> {
  return openStore<Tables>('billing', {
    ...connection,
    tables: ['accounts'],
    inboxes: { usage: count },
    outboxes: {
      renewals: { done: (tx, _, { id, value }) => renew(tx, value, id) },
      invoices: { topic: 'invoices' },
      rejected: { topic: 'rejected-usage' },
    },
  })
}

export function subscribe(
  billing: Billing,
  { id, customer, startMs }: Request & { startMs: number },
): Promise<void> {
  return billing.transact(
    (tx) => {
      if (tx.get('accounts', customer)) return tx.refuse('subscribed already')
      beginPeriod(tx, customer, 1, startMs)
    },
    { id, request: { subscribe: customer } },
  )
}

/** Bills the current period at once. */
export function cancel(billing: Billing, { id, customer }: Request): Promise<void> {
  return billing.transact(
    (tx) => {
      const account = tx.get('accounts', customer) ?? tx.refuse('not subscribed')
      tx.cancel('renewals', account.timer)
      bill(tx, customer, account)
      tx.delete('accounts', customer)
    },
    { id, request: { cancel: customer } },
  )
}

/** A record's key is the customer, and its value a number of units. It counts when it arrives. */
function count(tx: Tx, { key, value, partition, offset }: InboxRecord): void {
  const [customer, units] = [key?.toString() ?? '', value?.toString() ?? '']
  // A throw would hold up the partition, so what can never count goes to another topic.
  const reject = (reason: string) => void tx.send('rejected', `${partition}:${offset} ${reason}`)
  if (!/^\d{1,9}$/.test(units)) return reject('has no number of units')
  const account = /^[\w-]{1,64}$/.test(customer) ? tx.get('accounts', customer) : undefined
  if (!account) return reject('names no subscriber')
  tx.set('accounts', customer, { ...account, units: account.units + Number(units) })
}

function renew(tx: Tx, customer: string, timer: string): void {
  const account = tx.get('accounts', customer)
  // The timer was due already when the customer cancelled.
  if (account?.timer !== timer) return
  bill(tx, customer, account)
  beginPeriod(tx, customer, account.period + 1, account.endMs)
}

function beginPeriod(tx: Tx, customer: string, period: number, startMs: number): void {
  const endMs = startMs + PERIOD_MS
  const timer = tx.send('renewals', customer, { at: endMs })
  tx.set('accounts', customer, { period, endMs, units: 0, timer })
}

/** The key keeps a customer's invoices in order. */
function bill(tx: Tx, customer: string, { period, units }: Account): void {
  const cents = FEE_CENTS + UNIT_CENTS * units
  tx.send('invoices', { customer, period, units, cents }, { key: customer })
}
