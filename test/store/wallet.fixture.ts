/** A small wallet whose bank can be down, on either log. */
import type { ClusterClient } from '../../src/client/index.ts'
import type { AnyStore, EmittedEvent, Outbox } from '../../src/embedded/index.ts'
import { openReplicatedStore } from '../../src/replicated/index.ts'
import type { StoreSettings } from '../../src/store/index.ts'

export type Tables = { accounts: { cents: number } }
export type Wallet = AnyStore<Tables, string>

export class Bank {
  isDown = false
  /** With repeats. */
  readonly events: EmittedEvent<string>[] = []
  readonly settings: StoreSettings<Tables, string> & { onEvent(): void } = {
    tables: ['accounts'],
    subscribers: {
      bank: ({ events }) => {
        if (this.isDown) throw new Error('The bank is down')
        this.events.push(...events)
      },
    },
    onEvent() {},
  }

  /** The requests that it has paid, once for each id of an event. */
  get paid(): string {
    return [...new Map(this.events.map(({ id, value }) => [id, value])).values()].join('')
  }
}

/** The wallet on a cluster, with an outbox that nobody handles. */
export function openSender(client: ClusterClient, name: string) {
  return openReplicatedStore<Tables & { mails: Outbox<string> }>(client, name, {
    tables: ['accounts'],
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
      tx.emit(id)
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
