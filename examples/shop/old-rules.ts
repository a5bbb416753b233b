/** Versions 1 and 2, which kept every order. Only a log that they have written needs them. */
type OldChange =
  | { type: 'place'; id: string; email: string; item: string; cents: number }
  | { type: 'pay'; id: string }
  | { type: 'forget'; ids: readonly string[] }

export interface OldOrder {
  readonly id: string
  readonly item: string
  readonly cents: number
  readonly result: 'accepted' | 'refused'
  /** Of the change that placed it. A repeated request is a later change with the same id. */
  readonly offset: number
  email: string | null
  isPaid: boolean
}

export interface OldState {
  readonly orders: Record<string, OldOrder>
}

const applyWithLimit =
  (centsMax: number) =>
  ({ orders }: OldState, change: OldChange, offset: number): OldOrder | undefined => {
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
const initial = (): OldState => ({ orders: Object.create(null) as OldState['orders'] })

const v1 = { version: 1, initial, apply: applyWithLimit(2000) }
export const v2 = { version: 2, previous: v1, initial, apply: applyWithLimit(3000) }
