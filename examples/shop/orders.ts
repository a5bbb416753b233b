/** The orders: a state machine in a directory, or in a cluster. */
import * as embedded from 'highwater/log'
import * as replicated from 'highwater/log/replicated'
import type { OldOrder } from './old-rules.ts'
import { rules } from './rules.ts'
import type { Change, Order, Result, State } from './rules.ts'

export type Orders = embedded.AnyStateMachine<State, Change, Result, Change>

export interface Connection {
  readonly brokers: readonly string[]
  readonly tls?: { readonly ca: string }
  readonly sasl?: {
    mechanism: 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512'
    username: string
    password: string
  }
}

export async function openOrders(
  place: string | Connection,
  report: (event: embedded.LogEvent) => void,
): Promise<Orders> {
  const options = {
    ...rules,
    // Your next version can be rolled back until POST /admin/upgrade.
    autoUpgrade: false,
    // Snapshots are this frequent only so that you see some.
    snapshotBytes: 8192,
    onEvent(event: embedded.LogEvent) {
      // A new log begins at version 1, but is upgraded below.
      if (event.event !== 'log.machine.behind') report(event)
    },
  }
  const orders = await (typeof place === 'string'
    ? embedded.openStateMachine(place, options)
    : replicated.openStateMachine('orders', { ...place, ...options }))
  // From here on the log keeps each change and its result until it has its mails.
  await (await orders.openReader('mails', { results: true })).close()
  // The routes cannot work with an earlier version's state.
  if (orders.version < 3) await orders.upgrade()
  return orders as Orders
}

/** The order that this change has made, if any, as it was at that moment. */
export function placedBy({
  offset,
  version,
  change,
  result,
}: embedded.ChangeWithResult<Change, Result>): Order | OldOrder | null {
  if (change.type !== 'place') return null
  if (version >= 3) return result.isRepeat ? null : result.order
  // A result has the shape of the version that applied its change.
  const order = result as unknown as OldOrder
  return order.offset === offset ? order : null
}
