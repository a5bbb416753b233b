/** The orders: a state machine in a directory, or in a cluster. */
import * as embedded from 'highwater/log'
import * as replicated from 'highwater/log/replicated'
import { rules } from './rules.ts'
import type { Change, Order, State } from './rules.ts'

export type Orders =
  | embedded.StateMachine<State, Change, Order | undefined, Change>
  | replicated.StateMachine<State, Change, Order | undefined, Change>

export interface Connection {
  readonly brokers: readonly string[]
  readonly tls?: { readonly ca: string }
  readonly sasl?: {
    mechanism: 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512'
    username: string
    password: string
  }
}

export function openOrders(
  place: string | Connection,
  onEvent: (event: embedded.LogEvent) => void,
): Promise<Orders> {
  // A release can be rolled back until POST /admin/upgrade. Snapshots are this frequent only so that
  // you see some.
  const options = { ...rules, autoUpgrade: false, snapshotBytes: 8192, onEvent }
  return typeof place === 'string'
    ? embedded.openStateMachine(place, options)
    : replicated.openStateMachine('orders', { ...place, ...options })
}

/** The orders by id, with all that any instance has confirmed. */
export async function currentOrders(orders: Orders): Promise<State['orders']> {
  if ('sync' in orders) await orders.sync()
  return orders.state.orders
}

/** The order that this change has made, if any. */
export function placedBy(
  orders: Orders,
  { offset, change }: embedded.StoredChange<Change>,
): Order | undefined {
  const order = change.type === 'place' ? orders.state.orders[change.id] : undefined
  return order?.offset === offset ? order : undefined
}
