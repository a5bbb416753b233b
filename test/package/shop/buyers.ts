/** Orders without end, remembers what the shop has confirmed, and holds it to that. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'

import { eventually } from '../../harness/eventually.ts'
import { PATIENCE_MS } from '../deployment.ts'
import { FINISHED_MAX } from './site.ts'
import type { Site } from './site.ts'

interface Purchase {
  readonly id: string
  readonly email: string
  readonly item: string
  readonly quantity: number
}

interface Answer {
  readonly id: string
  readonly cents: number
  readonly result: string
  readonly isRepeat: boolean
}

interface Order extends Omit<Purchase & Answer, 'email' | 'isRepeat'> {
  email: string | null
  isPaid: boolean
}

const PAUSE_MS = 500
/** Version 3 refuses the last two, and version 4 only the last. */
const BASKETS = [
  { item: 'tea', quantity: 1 },
  { item: 'coffee', quantity: 2 },
  { item: 'cake', quantity: 5 },
  { item: 'tea', quantity: 11 },
] as const
/** The first orders are never paid, so the state must keep them for the whole life. */
const UNPAID_COUNT = 2

const isOpen = ({ result, isPaid }: Order): boolean => result === 'accepted' && !isPaid

export class Buyers {
  readonly confirmed = new Map<string, { readonly order: Order; readonly atMs: number }>()
  /** Of requests to an instance that was meant to be running. */
  readonly failures: string[] = []
  readonly #site: Site
  readonly #buying: Promise<void>
  readonly #failedAtMs = new Map<string, number>()
  /** A restore may have lost their first change after its mail, and the buyer had no answer yet. */
  readonly #placedAgain = new Set<string>()
  #isStopped = false
  #isPaused = false
  /** An order was sent, and has no answer yet. */
  #isWaiting = false
  #checkedCount = 0

  constructor(site: Site) {
    this.#site = site
    this.#buying = this.#buy()
  }

  stop(): Promise<void> {
    this.#isStopped = true
    return this.#buying
  }

  /** Waits until each basket has been ordered once more. */
  async moreOrders(extraCount = 0): Promise<void> {
    const count = this.confirmed.size + BASKETS.length + extraCount
    await eventually('more orders', () => this.confirmed.size >= count || undefined, PATIENCE_MS)
  }

  async order(purchase: Purchase): Promise<void> {
    const { result, cents } = await this.#site.ask<Answer>('/orders', purchase)
    const order = { ...purchase, result, cents, isPaid: false }
    this.confirmed.set(purchase.id, { order, atMs: Date.now() })
  }

  forget(email: string): void {
    for (const order of this.#orders()) if (order.email === email) order.email = null
  }

  /** The last order that is open, of those that a check has seen. */
  toPay(): Order[] {
    return this.#orders().slice(UNPAID_COUNT, this.#checkedCount).filter(isOpen).slice(-1)
  }

  async pay(orders: Order[]): Promise<void> {
    assert(orders.length > 0, 'There is an order to pay')
    const where = this.#site.machines.length === 0 ? '--data data-shop/node' : ''
    const ids = orders.map(({ id }) => id)
    await this.#site.shell(`highwater produce payments ${where}`, ids.join('\n'))
    for (const order of orders) order.isPaid = true
    await until('the payments', async () => {
      const open = [...(await this.#stored()).values()].filter(isOpen)
      assert.deepEqual(
        open.filter(({ id }) => this.confirmed.get(id)?.order.isPaid),
        [],
      )
    })
  }

  /** A restore may lose what was confirmed between its point and the disaster, and nothing else. */
  async forgive(pointMs: number, disasterMs: number): Promise<void> {
    const stored = await this.#stored()
    for (const [id, { order, atMs }] of this.confirmed) {
      // A paid order is older than the point, and may have left the state.
      if (atMs >= pointMs && atMs <= disasterMs && !stored.has(id) && !order.isPaid)
        this.confirmed.delete(id)
    }
    for (const [id, atMs] of this.#failedAtMs) if (atMs >= pointMs) this.#placedAgain.add(id)
  }

  /** Each confirmed order has its result and its mails, and the projection and the consumer work. */
  async check(): Promise<void> {
    // The very first baskets leave nothing to pay.
    await this.moreOrders(this.#checkedCount === 0 ? 1 : 0)
    // A new order could hide a difference in the projection.
    this.#isPaused = true
    await eventually('the last answer', () => !this.#isWaiting || undefined, PATIENCE_MS)
    const orders = this.#orders()
    const before = await this.#stored()
    const lost = orders.filter((it) => isOpen(it) && !before.has(it.id)).map(({ id }) => id)
    assert(lost.length === 0, `Confirmed orders are lost: ${lost.join()}.`)
    this.#checkedCount = orders.length

    await this.#checkRepeats(orders)
    await this.pay(this.toPay())
    await this.#checkState(orders)
    await until('all mails', () => this.#checkMails(orders))
    await until('the projection', () => this.#checkSales(orders))
    this.#isPaused = false
    // So the next event meets mails that are not due yet.
    await this.moreOrders()
  }

  /** Sends a request until it has an answer. Every third one is sent twice at once. */
  async #buy(): Promise<void> {
    for (let count = 0; !this.#isStopped; await sleep(PAUSE_MS)) {
      const { instance } = this.#site
      if (instance === null || (this.#isPaused && !this.#isWaiting)) continue
      const basket = BASKETS[count % BASKETS.length] ?? BASKETS[0]
      const purchase = { id: `order-${count}`, email: `buyer-${count}@example.com`, ...basket }
      this.#isWaiting = true
      const requests = Array.from({ length: count % 3 === 0 ? 2 : 1 }, () => this.order(purchase))
      for (const outcome of await Promise.allSettled(requests)) {
        if (outcome.status === 'fulfilled') continue
        this.#failedAtMs.set(purchase.id, Date.now())
        if (instance === this.#site.instance)
          this.failures.push(`${purchase.id} has failed: ${String(outcome.reason)}`)
      }
      this.#isWaiting = !this.confirmed.has(purchase.id)
      if (!this.#isWaiting) count += 1
    }
  }

  #orders(): Order[] {
    return Array.from(this.confirmed.values(), ({ order }) => order)
  }

  async #stored(): Promise<Map<string, Order>> {
    const orders = await this.#site.ask<Order[]>('/admin/orders')
    return new Map(orders.map((order) => [order.id, order]))
  }

  /** Of an order that the very first instance has confirmed, and of the last refused one. */
  async #checkRepeats(orders: Order[]): Promise<void> {
    for (const order of [orders[1], orders.findLast(({ result }) => result === 'refused')]) {
      assert(order)
      const { id, email, item, quantity, result, cents } = order
      const answer = await this.#site.ask('/orders', { id, email, item, quantity })
      assert.deepEqual(answer, { id, result, cents, isRepeat: true })
      await assert.rejects(this.#site.ask('/orders', { id, email, item, quantity: 3 }), /: 409 /)
    }
  }

  async #checkState(orders: Order[]): Promise<void> {
    const stored = await this.#stored()
    for (const [id, order] of stored) assert.deepEqual(order, this.confirmed.get(id)?.order)
    const openCount = orders.filter(isOpen).length
    // The next change removes the order that the last one has pushed out.
    assert(stored.size <= openCount + FINISHED_MAX + 1, 'Finished orders leave the state')
    assert(stored.size >= Math.min(orders.length, openCount + FINISHED_MAX), 'The last ones stay')
  }

  #checkMails(orders: Order[]): void {
    const delivered = Map.groupBy(this.#site.deliveredMails(), (mail) => mail)
    for (const { id, result, email } of orders) {
      for (const subject of ['accepted', 'refused', 'survey']) {
        const isDue = subject === result || (subject === 'survey' && result === 'accepted')
        const count = delivered.get(`${id} ${subject}`)?.length ?? 0
        const min = isDue && email !== null ? 1 : 0
        const max = Number(isDue) + Number(this.#placedAgain.has(id))
        assert(count >= min && count <= max, `${id} has got the mail '${subject}' ${count} times`)
      }
    }
  }

  async #checkSales(orders: Order[]): Promise<void> {
    const expected: Record<string, number> = {}
    for (const { result, item, cents } of orders)
      if (result === 'accepted') expected[item] = (expected[item] ?? 0) + cents
    assert.deepEqual(await this.#site.ask('/admin/sales'), expected)
  }
}

/** Asks twice a second, because each question costs the shop a `sync`. */
export async function until(what: string, check: () => unknown): Promise<void> {
  let tries = 0
  const probe = async (): Promise<true> => {
    if (tries++ > 0) await sleep(PAUSE_MS)
    await check()
    return true
  }
  await eventually(what, probe, PATIENCE_MS)
}
