import { TransactionalProducer } from '../cluster/transactions/producer.ts'
import type { Caller } from './scene.ts'

/** Runs one transaction after another, and begins a new epoch after one that did not go smoothly. */
export class Transactor {
  readonly #caller: Caller
  readonly #producer: TransactionalProducer
  /** The caller's count of lost answers when the epoch began. Null: it needs a new epoch. */
  #unansweredCount: number | null = null

  constructor(caller: Caller, transactionalId: string) {
    const protocol = caller.scene.profile.transactionVersion === 2 ? 'tv2' : 'tv1'
    this.#caller = caller
    this.#producer = new TransactionalProducer(caller, transactionalId, protocol)
  }

  /** A request whose answer was lost could join the next transaction, so a new epoch fences it. */
  async begin(): Promise<TransactionalProducer> {
    while (this.#unansweredCount !== this.#caller.unansweredCount) {
      if ((await this.#producer.init()) === 0) this.#unansweredCount = this.#caller.unansweredCount
      else await this.#caller.backOff()
    }
    return this.#producer
  }

  /** Resolves with whether that outcome was acknowledged. The transaction is over either way. */
  async end(outcome: 'commit' | 'abort'): Promise<boolean> {
    if ((await this.#producer.end(outcome)) === 0) return true
    this.#unansweredCount = null
    await this.begin()
    return false
  }
}
