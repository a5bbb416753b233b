/** A small wallet whose bank can be down, on either log. */
import type { ClusterClient } from '#client'
import type { AnyStore, Outbox } from '#libraries/embedded-log'
import { openReplicatedStore } from '#libraries/replicated-log'
import type { StoreSettings } from '#libraries/store'

export type Tables = { accounts: { cents: number }; payouts: { cents: number } }
export type Wallet = AnyStore<Tables>

export class Bank {
  isDown = false
  /** With repeats. */
  readonly payouts: { id: string; position: string }[] = []
  readonly settings: StoreSettings<Tables> & { onEvent(): void } = {
    tables: ['accounts', 'payouts'],
    subscribers: {
      bank: ({ writes, position }) => {
        if (this.isDown) throw new Error('The bank is down')
        for (const { table, key } of writes)
          if (table === 'payouts') this.payouts.push({ id: key, position })
      },
    },
    onEvent() {},
  }

  /** The requests that it has paid, once for each transaction. */
  get paid(): string {
    return [...new Map(this.payouts.map(({ id, position }) => [position, id])).values()].join('')
  }
}

/** The wallet on a cluster, with an outbox that nobody handles. */
export function openSender(client: ClusterClient, name: string) {
  return openReplicatedStore<Tables & { mails: Outbox<string> }>(client, name, {
    tables: ['accounts', 'payouts'],
    outboxes: { mails: {} },
    onEvent() {},
  })
}

/** Takes one of 100 cents, and resolves with what is left. */
export function pay(wallet: Wallet, id: string): Promise<number> {
  return wallet.transact(
    (tx) => {
      const cents = (tx.get('accounts', 'ada')?.cents ?? 100) - 1
      tx.set('accounts', 'ada', { cents })
      tx.set('payouts', id, { cents: 1 })
      return cents
    },
    { id, request: null },
  )
}

/** Each letter is an id. */
export async function payWithSnapshots(wallet: Wallet, ids: string): Promise<void> {
  for (const id of ids) {
    await pay(wallet, id)
    await wallet.snapshot()
  }
}

export function positionOf(wallet: Wallet): string {
  return wallet.read((view) => view.position)
}
