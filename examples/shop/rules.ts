/** What the shop decides. A deployed version is never edited: see docs/guides/deploys.md. */
import { v2 } from './old-rules.ts'
import type { OldState } from './old-rules.ts'

export const PRICES = { tea: 400, cake: 650, coffee: 300 }

/** A repeat is recognized until this many later orders are finished. It is a part of version 3. */
const FINISHED_MAX = 1000

export interface Purchase {
  readonly id: string
  readonly email: string
  readonly item: keyof typeof PRICES
  readonly quantity: number
}

/** The price is part of the change, so that a new price list does not alter old orders. */
type Place = Purchase & { type: 'place'; cents: number }
/** From that record of the topic `payments`. */
type Pay = { type: 'pay'; id: string; partition: number; offset: number }

export type Change =
  | Place
  | Pay
  // The topic `payments` has lost its last records, and new ones will get their offsets.
  | { type: 'rewind'; partition: number; from: number; to: number }
  // It names orders, because the address must not enter the log again.
  | { type: 'forget'; ids: readonly string[] }

export interface Order {
  readonly id: string
  readonly item: string
  /** Null if it was placed before version 3. */
  readonly quantity: number | null
  readonly cents: number
  readonly result: 'accepted' | 'refused'
  email: string | null
  isPaid: boolean
}

export interface Result {
  /** An earlier change had this id, or came from this record. So this one has done nothing. */
  readonly isRepeat: boolean
  /** For `place`, null means that the id belongs to another purchase. */
  readonly order: Order | null
}

export interface State {
  /** Those that wait for their payment, and those in `finished`. */
  readonly orders: Record<string, Order>
  /** The ids of the last orders that were paid or refused, oldest first. */
  readonly finished: string[]
  /** Of all accepted orders ever. The history gets erased, so a projection starts again from this. */
  readonly centsByItem: Record<string, number>
  /** By partition: the payments below this offset are applied. */
  readonly paymentsEnd: Record<number, number>
}

function place(state: State, change: Place, centsMax: number): Result {
  const { id, email, item, quantity, cents } = change
  const first = state.orders[id]
  if (first) {
    // Not the price, which may have changed since the first request.
    const isSame =
      first.item === item &&
      (first.quantity ?? quantity) === quantity &&
      (first.email ?? email) === email
    return { isRepeat: true, order: isSame ? first : null }
  }
  const result = cents <= centsMax ? 'accepted' : 'refused'
  const order: Order = { id, email, item, quantity, cents, result, isPaid: false }
  add(state, order)
  return { isRepeat: false, order }
}

function add(state: State, order: Order): void {
  const { id, item, cents, result, isPaid } = order
  state.orders[id] = order
  if (result === 'accepted') state.centsByItem[item] = (state.centsByItem[item] ?? 0) + cents
  if (result === 'refused' || isPaid) state.finished.push(id)
}

function pay({ orders, finished, paymentsEnd }: State, { id, partition, offset }: Pay): Result {
  const order = orders[id] ?? null
  if (offset < (paymentsEnd[partition] ?? 0)) return { isRepeat: true, order }
  paymentsEnd[partition] = offset + 1
  if (order?.result === 'accepted' && !order.isPaid) {
    order.isPaid = true
    finished.push(id)
  }
  return { isRepeat: false, order }
}

const applyWithLimit =
  (centsMax: number) =>
  (state: State, change: Change): Result => {
    const { orders, finished, paymentsEnd } = state
    for (const id of finished.splice(0, finished.length - FINISHED_MAX)) delete orders[id]
    switch (change.type) {
      case 'place':
        return place(state, change, centsMax)
      case 'pay':
        return pay(state, change)
      case 'rewind':
        if (paymentsEnd[change.partition] === change.from) paymentsEnd[change.partition] = change.to
        break
      case 'forget':
        for (const order of change.ids.map((id) => orders[id])) if (order) order.email = null
    }
    return { isRepeat: false, order: null }
  }

const initial = (): State => ({
  // Buyers choose the keys, so the table has no prototype.
  orders: Object.create(null) as State['orders'],
  finished: [],
  centsByItem: {},
  paymentsEnd: {},
})

function migrate(old: OldState): State {
  const state = initial()
  const oldestFirst = Object.values(old.orders).sort((a, b) => a.offset - b.offset)
  for (const { id, email, item, cents, result, isPaid } of oldestFirst)
    add(state, { id, email, item, quantity: null, cents, result, isPaid })
  return state
}

const v3 = { version: 3, previous: v2, initial, migrate, apply: applyWithLimit(3000) }

export const rules = v3
