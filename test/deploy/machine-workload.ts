/**
 * Two programs commit orders to the state machine `orders`, which gives each a number. They begin
 * with the library of an earlier commit. Every confirmed order must keep its number, in the running
 * programs and in a new one, which loads a snapshot and replays the rest.
 */
import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import { join } from 'node:path'

import * as current from '#libraries/replicated-log/package'
import { eventually } from '../harness/eventually.ts'
import { PATIENCE_MS, Repeater } from './workload.ts'
import type { Workload } from './workload.ts'

const PROGRAMS = 2

function openOrders(library: typeof current, brokers: string) {
  const attempt = () =>
    library.openStateMachine('orders', {
      brokers,
      initial: (): string[] => [],
      apply: (ids, id: string) => ids.push(id) - 1,
    })
  return eventually('the state machine', attempt, PATIENCE_MS)
}

type Orders = Awaited<ReturnType<typeof openOrders>>

export class MachineWorkload implements Workload {
  readonly #brokers: string
  readonly #customers = new Repeater(() => Promise.all(this.#programs.map((it) => this.#order(it))))
  readonly #programs: Orders[] = []
  /** The id of each order, at the number that it was told. */
  readonly #confirmed: string[] = []
  #count = 0
  #library: typeof current

  /** @param earlier the `highwater` command of the earlier commit */
  constructor(brokers: string, earlier: string) {
    this.#brokers = brokers
    const file = join(earlier, '../../replicated/package/index.ts')
    this.#library = createRequire(earlier)(file) as typeof current
  }

  get summary(): string {
    return `${this.#count} orders kept their numbers`
  }

  async resume(): Promise<void> {
    while (this.#programs.length < PROGRAMS) this.#programs.push(await this.#open())
    await this.#customers.start()
    await this.#programs[0]?.snapshot()
  }

  /** One by one, so that both libraries share the log for a while. */
  async upgradePrograms(): Promise<void> {
    this.#library = current
    for (const [index, earlier] of this.#programs.entries()) {
      this.#programs[index] = await this.#open()
      await earlier.close()
      for (const program of this.#programs) await this.#order(program)
    }
  }

  async pauseAndCheck(): Promise<void> {
    await this.#customers.stop()
    assert.equal(this.#confirmed.length, this.#count, 'each order has a number of its own')
    const newcomer = await this.#open()
    try {
      for (const program of [...this.#programs, newcomer]) {
        await program.sync()
        assert.deepEqual(program.state, this.#confirmed)
      }
    } finally {
      await newcomer.close()
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.#customers.stop(), ...this.#programs.splice(0).map((it) => it.close())])
  }

  #open(): Promise<Orders> {
    return openOrders(this.#library, this.#brokers)
  }

  async #order(program: Orders): Promise<void> {
    const id = `order-${this.#count++}`
    this.#confirmed[await program.commit(id)] = id
  }
}
