/** The accounts, and the transactions on them. Any deploy may edit these: none is ever replayed. */
import { TransactionError } from 'highwater/log'
import type { AnyStore, Outbox, Transaction } from 'highwater/log'

export type Account = { owner: string | null; cents: number }
export type Tables = {
  accounts: Account
  /** The payouts that the bank has declined, by their reference. */
  declined: Payment
  payouts: Outbox<Payment, Verdict>
}

/** The client chooses the id, and after any failure sends the same request again. */
export type Payment = { id: string; account: string; cents: number }
/** What the bank gets, and lists in its statement. */
export type Payout = Payment & { reference: string }
export type Verdict = 'paid' | 'declined'

export type Wallet = AnyStore<Tables>
type Tx = Transaction<Tables>

const PAYOUT_CENTS_MAX = 5_000

export function openAccount(
  wallet: Wallet,
  { id, account, owner }: { id: string; account: string; owner: string },
) {
  return wallet.transact(
    (tx) => {
      if (tx.get('accounts', account)) return tx.refuse('the account exists')
      tx.set('accounts', account, { owner, cents: 0 })
      return { account, owner }
    },
    { id, request: { open: account, owner } },
  )
}

export function deposit(wallet: Wallet, { id, account, cents }: Payment) {
  return wallet.transact((tx) => ({ balance: credit(tx, account, cents) }), {
    id,
    request: { deposit: cents, account },
  })
}

export function transfer(wallet: Wallet, { id, account, cents, to }: Payment & { to: string }) {
  return wallet.transact(
    (tx) => {
      if (to === account) return tx.refuse('the same account')
      // If the debit is refused, the credit is discarded.
      credit(tx, to, cents)
      return { balance: debit(tx, account, cents) }
    },
    { id, request: { transfer: cents, account, to } },
  )
}

export function payOut(wallet: Wallet, { id, account, cents }: Payment) {
  return wallet.transact(
    (tx) => {
      if (cents > PAYOUT_CENTS_MAX) return tx.refuse('over the limit')
      debit(tx, account, cents)
      // The message is stored with the debit, or not at all. Its id is the payout's reference.
      return { reference: tx.send('payouts', { id, account, cents }) }
    },
    { id, request: { payOut: cents, account } },
  )
}

/** Gives the money back. It runs in the transaction that deletes the message, and so exactly once. */
export function refund(tx: Tx, reference: string, payment: Payment): void {
  book(tx, payment.account, payment.cents)
  tx.set('declined', reference, payment)
}

/**
 * After a restore, books a payout that the bank has made. It has the id and the request of `payOut`, so
 * it changes nothing if the store has that payout. The money is gone, so it may overdraw the account.
 */
export async function reconcile(wallet: Wallet, { id, account, cents, reference }: Payout) {
  try {
    await wallet.transact(
      (tx) => {
        book(tx, account, -cents)
        return { reference }
      },
      { id, request: { payOut: cents, account } },
    )
  } catch (error) {
    if (!(error instanceof TransactionError && error.code === 'ANSWER_ERASED')) throw error
  }
}

/** Removes the owner's name from the store's files. The answer of `openAccount` has it too. */
export async function forget(wallet: Wallet, { account }: { account: string }) {
  await wallet.transact((tx) => tx.set('accounts', account, { ...find(tx, account), owner: null }))
  await wallet.erase({ dropAnswers: true, waitMs: 60_000 })
  return { account }
}

function find(tx: Tx, account: string): Account {
  return tx.get('accounts', account) ?? tx.refuse('no such account')
}

/** It never refuses, because the bank has decided already. */
function book(tx: Tx, account: string, cents: number): void {
  const before = tx.get('accounts', account) ?? { owner: null, cents: 0 }
  tx.set('accounts', account, { ...before, cents: before.cents + cents })
}

function credit(tx: Tx, account: string, cents: number): number {
  const before = find(tx, account)
  if (!Number.isSafeInteger(before.cents + cents)) return tx.refuse('too much money')
  tx.set('accounts', account, { ...before, cents: before.cents + cents })
  return before.cents + cents
}

function debit(tx: Tx, account: string, cents: number): number {
  if (find(tx, account).cents < cents) return tx.refuse('insufficient funds')
  return credit(tx, account, -cents)
}
