/** What the shop decides. A deployed version is never edited: see docs/guides/deploys.md. */
export const PRICES = { tea: 400, cake: 650, coffee: 300 }

export interface Purchase {
  readonly id: string
  readonly email: string
  readonly item: keyof typeof PRICES
  readonly quantity: number
}

export type Change =
  // The price is part of the change, so that a new price list does not alter old orders.
  | ({ readonly type: 'place'; readonly cents: number } & Purchase)
  | { readonly type: 'pay'; readonly id: string }
  // It names orders, because the address must not enter the log again.
  | { readonly type: 'forget'; readonly ids: readonly string[] }

export interface Order {
  readonly id: string
  readonly item: string
  readonly cents: number
  readonly result: 'accepted' | 'refused'
  /** Of the change that placed it. A repeated request is a later change with the same id. */
  readonly offset: number
  email: string | null
  isPaid: boolean
}

export interface State {
  readonly orders: Record<string, Order>
}

const applyWithLimit =
  (centsMax: number) =>
  ({ orders }: State, change: Change, offset: number): Order | undefined => {
    if (change.type === 'place') {
      const { id, email, item, cents } = change
      const result = cents <= centsMax ? 'accepted' : 'refused'
      return (orders[id] ??= { id, email, item, cents, result, offset, isPaid: false })
    }
    if (change.type === 'pay') {
      const order = orders[change.id]
      if (order?.result === 'accepted') order.isPaid = true
      return order
    }
    for (const order of change.ids.map((id) => orders[id])) if (order) order.email = null
    return undefined
  }

// Buyers choose the keys, so the table has no prototype.
const initial = (): State => ({ orders: Object.create(null) as State['orders'] })

export const v1 = { version: 1, initial, apply: applyWithLimit(2000) }
const v2 = { version: 2, previous: v1, initial, apply: applyWithLimit(3000) }

export const rules = v2
