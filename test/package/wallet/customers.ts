/** Customers who repeat each request until it has an answer, and the checks of what they were told. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'

import { Prng } from '#foundation/base'
import { firstSeed } from '../../harness/depth.ts'
import { eventually } from '../../harness/eventually.ts'
import { PATIENCE_MS } from '../deployment.ts'
import { DECLINED_CENTS } from './site.ts'
import type { Answer, Site } from './site.ts'

export const ACCOUNTS = ['a1', 'a2', 'a3']
const CUSTOMERS = 4
const PAYMENTS = ['/deposits', '/transfers', '/payouts']

type Fields = { account: string; cents?: number; to?: string; owner?: string }
type Account = { owner: string | null; cents: number }

export interface Receipt {
  readonly path: string
  readonly request: Fields & { id: string }
  readonly answer: Answer
  isErased?: true
}

export class Customers {
  readonly receipts: Receipt[] = []
  readonly forgotten = new Set<string>()
  mayBeOverdrawn = false
  readonly #site: Site
  readonly #prng = new Prng(firstSeed)
  #idCount = 0

  constructor(site: Site) {
    this.#site = site
  }

  async send(path: string, fields: Fields): Promise<Receipt> {
    const request = { id: `r${this.#idCount++}`, ...fields }
    const answer = await this.#ask(path, request)
    assert([200, 422].includes(answer.status), JSON.stringify(answer))
    const receipt = { path, request, answer }
    this.receipts.push(receipt)
    return receipt
  }

  /** They pay before, during and after the event. Then all is checked. */
  async payDuring(event: () => unknown = () => {}): Promise<void> {
    const over = new AbortController()
    const prng = this.#prng
    const pay = (): Promise<Receipt> => {
      const [account, to] = [prng.pick(ACCOUNTS), prng.pick(ACCOUNTS)]
      return this.send(prng.pick(PAYMENTS), { account, to, cents: prng.int(1, 6_000) })
    }
    const keepPaying = async (): Promise<void> => {
      for (let count = 0; !over.signal.aborted; count++) await pay().then(() => sleep(10 * count))
    }
    const burst = () => Array.from({ length: 12 }, pay)
    const happen = async (): Promise<void> => {
      await Promise.all(burst())
      // So the event meets requests that are stored, and not yet answered.
      const inFlight = burst()
      await Promise.all([...inFlight, Promise.race(inFlight).then(event)])
      await Promise.all(burst())
    }
    await Promise.all([
      happen().finally(() => over.abort()),
      ...Array.from({ length: CUSTOMERS }, keepPaying),
    ])
    await this.check()
  }

  /** No request may be in flight. */
  async check(): Promise<void> {
    await this.#checkRepeats()
    const isEmpty = async () =>
      isDeepStrictEqual((await this.#ask('/payouts')).body, []) || undefined
    await eventually('an empty outbox', isEmpty, PATIENCE_MS)
    const accounts = this.#accounts()
    const rows = Object.entries(accounts).map(([key, value]) => ({ key, value }))
    for (let turn = 0; turn < 2; turn++) {
      const { body } = await this.#ask('/accounts')
      assert.deepEqual(body, rows, `The balances are wrong: ${JSON.stringify([body, rows])}`)
    }
    assert(this.mayBeOverdrawn || rows.every(({ value }) => value.cents >= 0))

    const lines = rows.map(({ key, value }) => `${key}|${value.owner ?? ''}|${value.cents}\n`)
    const hasBalances = async (): Promise<true> => {
      assert.equal(await this.#site.sql('SELECT * FROM balances ORDER BY account'), lines.join(''))
      return true
    }
    await eventually('the projection', hasBalances, PATIENCE_MS)

    const { paid } = this.#site
    const due = this.receipts
      .filter(isPaidOut)
      .map(({ request, answer }) => ({ ...request, ...answer.body }))
    const textOf = ({ id, account, cents, reference }: (typeof due)[number]) =>
      `${id} ${account} ${cents} ${reference}`
    assert.deepEqual([...paid.values()].map(textOf).sort(), due.map(textOf).sort())
  }

  /** The first ones, the last ones, and some between. */
  async #checkRepeats(): Promise<void> {
    const chosen = this.receipts.filter(
      (_, at, all) => at < 8 || at % 10 === 0 || at > all.length - 10,
    )
    const repeat = async ({ path, request, answer, isErased }: Receipt): Promise<void> => {
      const again = await this.#ask(path, request)
      if (isErased) assert.equal(again.status, 410)
      else assert.deepEqual(again, answer)
      const other = await this.#ask(path, { ...request, account: 'other' })
      assert(other.status === 409 || (isErased && other.status === 410), JSON.stringify(other))
    }
    await Promise.all(chosen.map(repeat))
  }

  #accounts(): Record<string, Account> {
    const accounts: Record<string, Account> = {}
    const of = (name: string): Account => (accounts[name] ??= { owner: null, cents: 0 })
    for (const { path, request, answer } of this.receipts) {
      if (answer.status !== 200 || request.cents === DECLINED_CENTS) continue
      const { account, owner, cents = 0, to = '' } = request
      of(account).cents += path === '/deposits' ? cents : -cents
      if (path === '/transfers') of(to).cents += cents
      if (owner && !this.forgotten.has(account)) of(account).owner = owner
    }
    return accounts
  }

  #ask(path: string, request?: object): Promise<Answer> {
    return eventually(`an answer to ${path}`, () => this.#site.ask(path, request), 2 * PATIENCE_MS)
  }
}

export function isPaidOut({ path, request, answer }: Receipt): boolean {
  return path === '/payouts' && answer.status === 200 && request.cents !== DECLINED_CENTS
}
