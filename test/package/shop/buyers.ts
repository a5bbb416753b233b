/** Orders without end, remembers what the shop has confirmed, and holds it to that. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'

import { eventually } from '../../harness/eventually.ts'
import { PATIENCE_MS } from './site.ts'
import type { Site } from './site.ts'

interface Order {
  readonly id: string
  readonly item: string
  readonly cents: number
  readonly result: string
  email: string | null
  isPaid: boolean
}

const PAUSE_MS = 500
/** Version 1 refuses the last two, and version 2 only the last. */
const BASKETS = [
  { item: 'tea', quantity: 1 },
  { item: 'coffee', quantity: 2 },
  { item: 'cake', quantity: 4 },
  { item: 'tea', quantity: 9 },
] as const

export class Buyers {
  readonly confirmed = new Map<string, { readonly order: Order; readonly atMs: number }>()
  /** Of requests to an instance that was meant to be running. */
  readonly failures: string[] = []
  readonly #site: Site
  readonly #buying: Promise<void>
  #isStopped = false
  #isPaused = false
  #request: Promise<unknown> = Promise.resolve()

  constructor(site: Site) {
    this.#site = site
    this.#buying = this.#buy()
  }

  stop(): Promise<void> {
    this.#isStopped = true
    return this.#buying
  }

  /** Waits until each basket has been ordered once more. */
  async moreOrders(): Promise<void> {
    const count = this.confirmed.size + BASKETS.length
    await eventually('more orders', () => this.confirmed.size >= count || undefined, PATIENCE_MS)
  }

  /** A restore may lose what was confirmed between its point and the disaster, and nothing else. */
  async forgive(pointMs: number, disasterMs: number): Promise<void> {
    const stored = await this.#stored()
    for (const [id, { atMs }] of this.confirmed)
      if (atMs >= pointMs && atMs <= disasterMs && !stored.has(id)) this.confirmed.delete(id)
  }

  /** Each confirmed order has its result and its mails, and the projection and the consumer work. */
  async check(): Promise<void> {
    await this.moreOrders()
    // A new order could hide a difference in the projection.
    this.#isPaused = true
    await this.#request
    const orders = Array.from(this.confirmed.values(), ({ order }) => order)
    const stored = await this.#stored()
    const lost = orders.map(({ id }) => id).filter((id) => !stored.has(id))
    assert(lost.length === 0, `Confirmed orders are lost: ${lost.join()}.`)
    for (const order of orders) assert.partialDeepStrictEqual(stored.get(order.id), order)

    await this.#pay(
      orders.filter(({ result, isPaid }) => result === 'accepted' && !isPaid).slice(-3),
    )
    await until('all mails', () => assert.deepEqual(this.#unsentMails(orders), []))
    await until('the projection', () => this.#checkSales())
    this.#isPaused = false
    // So the next event meets mails that are not due yet.
    await this.moreOrders()
  }

  async #buy(): Promise<void> {
    for (let count = 0; !this.#isStopped; await sleep(PAUSE_MS)) {
      const { instance } = this.#site
      if (instance === null || this.#isPaused) continue
      const { item, quantity } = BASKETS[count % BASKETS.length] ?? BASKETS[0]
      const [id, email] = [`order-${count}`, `buyer-${count}@example.com`]
      try {
        const request = this.#site.ask<Order>('/orders', { id, email, item, quantity })
        this.#request = request.catch(() => {})
        const { result, cents } = await request
        const order = { id, email, item, result, cents, isPaid: false }
        this.confirmed.set(id, { order, atMs: Date.now() })
        count += 1
      } catch (error) {
        if (instance === this.#site.instance)
          this.failures.push(`${id} has failed: ${String(error)}`)
      }
    }
  }

  async #stored(): Promise<Map<string, Order>> {
    const orders = await this.#site.ask<Order[]>('/admin/orders')
    return new Map(orders.map((order) => [order.id, order]))
  }

  async #pay(orders: Order[]): Promise<void> {
    const ids = orders.map(({ id }) => id)
    const where = this.#site.machines.length === 0 ? '--data data-shop/node' : ''
    await this.#site.shell(`highwater produce payments ${where}`, ids.join('\n'))
    await until('the payments', async () => {
      const stored = await this.#stored()
      assert.deepEqual(
        ids.filter((id) => !stored.get(id)?.isPaid),
        [],
      )
    })
    for (const order of orders) order.isPaid = true
  }

  #unsentMails(orders: Order[]): string[] {
    const output = this.#site.outputs.map(({ of }) => of.stdout).join('')
    const mails = output.matchAll(/"order":"([^"]+)","subject":"(\w+)"/g)
    const sent = new Set(Array.from(mails, ([, id, subject]) => `${id} ${subject}`))
    return orders
      .flatMap(({ id, result }) => [
        `${id} ${result}`,
        ...(result === 'accepted' ? [`${id} survey`] : []),
      ])
      .filter((mail) => !sent.has(mail))
  }

  async #checkSales(): Promise<void> {
    const expected: Record<string, number> = {}
    for (const { result, item, cents } of (await this.#stored()).values())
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
