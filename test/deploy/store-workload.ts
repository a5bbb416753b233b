/**
 * Two programs book transfers in the store `wallet`, which gives each a number. They begin with the
 * library of an earlier commit. Every confirmed transfer must keep its row and its answer, in the running
 * programs and in a new one, and must reach the subscriber.
 *
 * Each also sends a mail to an outbox, whose `done` must run exactly once.
 */
import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import { join } from 'node:path'

import * as current from '#libraries/replicated-log/package'
import type {
  LogEvent,
  Outbox,
  OutboxOptions,
  Store,
  StoreOptions,
} from '#libraries/replicated-log/package'
import { eventually } from '../harness/eventually.ts'
import { PATIENCE_MS, Repeater } from './workload.ts'
import type { Workload } from './workload.ts'

const PROGRAMS = 2

interface Tables {
  counters: number
  /** By id: its number. */
  transfers: number
  /** By a transfer's id: how often `done` has run for its mail. */
  mailed: number
  mails: Outbox<string>
}
type Wallet = Store<Tables>

const MAILS: OutboxOptions<Tables, string> = {
  concurrency: 10,
  handle() {},
  done: (tx, _result, { value }) => tx.set('mailed', value, (tx.get('mailed', value) ?? 0) + 1),
}

export class StoreWorkload implements Workload {
  readonly #brokers: string
  readonly #customers = new Repeater(() => Promise.all(this.#programs.map((it) => this.#book(it))))
  readonly #programs: Wallet[] = []
  /** The id of each transfer, at the number that it was told. */
  readonly #confirmed: string[] = []
  /** The ids that the subscriber has got, in any program. */
  readonly #delivered = new Set<string>()
  readonly #warnings = new Set<string>()
  #count = 0
  #library: typeof current

  /** @param earlier the `highwater` command of the earlier commit */
  constructor(brokers: string, earlier: string) {
    this.#brokers = brokers
    const file = join(earlier, '../../replicated/package/index.ts')
    this.#library = createRequire(earlier)(file) as typeof current
  }

  get summary(): string {
    const warnings = [...this.#warnings].join(', ') || 'no warning'
    return `${this.#count} transfers kept their numbers, and their mails were done once; onEvent got ${warnings}`
  }

  async resume(): Promise<void> {
    while (this.#programs.length < PROGRAMS) this.#programs.push(await this.#startProgram())
    await this.#customers.start()
    await this.#programs[0]?.snapshot()
  }

  /** One by one, so that both libraries share the store for a while. */
  async upgradePrograms(): Promise<void> {
    this.#library = current
    for (const [index, earlier] of this.#programs.entries()) {
      this.#programs[index] = await this.#startProgram()
      await earlier.close()
      await Promise.all(this.#programs.map((it) => this.#book(it)))
    }
  }

  async pauseAndCheck(): Promise<void> {
    await this.#customers.stop()
    assert.equal(this.#confirmed.length, this.#count, 'each transfer has a number of its own')
    await eventually('all deliveries and mails', () => this.#checkSideEffects(), PATIENCE_MS)
    const numbers = Object.fromEntries(this.#confirmed.map((id, number) => [id, number]))
    const mailed = Object.fromEntries(this.#confirmed.map((id) => [id, 1]))
    const newcomer = await this.#open({})
    try {
      for (const wallet of [...this.#programs, newcomer]) {
        await wallet.sync()
        assert.deepEqual(rowsOf(wallet, 'transfers'), numbers)
        assert.deepEqual(rowsOf(wallet, 'mailed'), mailed)
      }
      const repeats = this.#confirmed.map((id) =>
        newcomer.transact(() => 'its id is forgotten', { id, request: null }),
      )
      assert.deepEqual(await Promise.all(repeats), [...this.#confirmed.keys()])
    } finally {
      await newcomer.close()
    }
  }

  async close(): Promise<void> {
    const programs = this.#programs.splice(0)
    await Promise.all([this.#customers.stop(), ...programs.map((it) => it.close())])
  }

  #open(options: Pick<StoreOptions<Tables>, 'subscribers' | 'outboxes'>): Promise<Wallet> {
    const attempt = () =>
      this.#library.openStore<Tables>('wallet', {
        ...options,
        brokers: this.#brokers,
        tables: ['counters', 'transfers', 'mailed'],
        onEvent: ({ level, event }: LogEvent) => level === 'info' || this.#warnings.add(event),
      })
    return eventually('the store', attempt, PATIENCE_MS)
  }

  #startProgram(): Promise<Wallet> {
    return this.#open({
      subscribers: {
        ledger: ({ writes }) => {
          for (const { table, key } of writes) if (table === 'transfers') this.#delivered.add(key)
        },
      },
      outboxes: { mails: MAILS },
    })
  }

  async #book(wallet: Wallet): Promise<void> {
    const id = `transfer-${this.#count++}`
    const number = await wallet.transact(
      (tx) => {
        const next = tx.get('counters', 'transfers') ?? 0
        tx.set('counters', 'transfers', next + 1)
        tx.set('transfers', id, next)
        tx.send('mails', id)
        return next
      },
      { id, request: null },
    )
    this.#confirmed[number] = id
  }

  async #checkSideEffects(): Promise<true> {
    assert.deepEqual(this.#delivered, new Set(this.#confirmed))
    for (const wallet of this.#programs) {
      await wallet.sync()
      const waitingCount = wallet.read((view) => view.count('mails'))
      assert.equal(waitingCount, 0, `${waitingCount} mails wait`)
    }
    return true
  }
}

function rowsOf(wallet: Wallet, table: 'transfers' | 'mailed'): Record<string, number> {
  const rows = wallet.read((view) => view.list(table))
  return Object.fromEntries(rows.map(({ key, value }) => [key, value]))
}
