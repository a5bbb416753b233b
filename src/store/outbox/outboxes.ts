/** The outboxes of one open store: it checks their names, starts and ends their workers, and discards. */
import type { Timer } from '../../io/index.ts'
import { withProcessKeptAlive } from '../../io/index.ts'
import { invalid } from '../errors.ts'
import type { StoreContext, StoreHost } from '../host.ts'
import type { Transactor } from '../transactor.ts'
import { checkOutbox } from '../view.ts'
import { MESSAGE_ID, outboxTable } from './format.ts'
import { Lease } from './lease.ts'
import { watchForOverdue } from './overdue.ts'
import { Worker } from './worker.ts'

/** By the names of the outboxes that this instance handles. They must see the replay of the log. */
export function leasesFor({ settings, io, isShared }: StoreHost): ReadonlyMap<string, Lease> {
  const handled = isShared ? [...settings.outboxes].filter(([, handler]) => handler !== null) : []
  return new Map(handled.map(([name]) => [name, new Lease(name, io)]))
}

export class OpenedOutboxes {
  readonly #context: StoreContext
  readonly #transactor: Transactor
  readonly #leases: ReadonlyMap<string, Lease>
  readonly #workers: Worker[] = []
  #overdueTimer: Timer | null = null

  constructor(context: StoreContext, transactor: Transactor, leases: ReadonlyMap<string, Lease>) {
    this.#context = context
    this.#transactor = transactor
    this.#leases = leases
  }

  /** Throws LogError INVALID if the program takes a table for an outbox, or an outbox for a table. */
  checkNames(): void {
    const { machine, settings } = this.#context
    const { tables } = machine.state
    const refuse = (problem: string): Error => invalid(`open ${settings.label}`, problem)
    for (const name of settings.outboxes.keys()) {
      if (!tables.has(name)) continue
      throw refuse(
        `'${name}' is a table with rows, which no handler would get. Give the outbox another name, or delete those rows first`,
      )
    }
    for (const name of settings.tables) {
      if (tables.has(name) || !tables.has(outboxTable(name))) continue
      throw refuse(
        `'${name}' is an outbox in which messages wait. Move it from tables to outboxes, where {} declares it without a handler`,
      )
    }
  }

  start(): void {
    const context = this.#context
    const { settings } = context
    if (settings.isReadOnly) return
    this.#overdueTimer = watchForOverdue(context)
    for (const [name, handler] of settings.outboxes) {
      if (handler === null) continue
      const label = `the outbox '${name}' of ${settings.label}`
      const shared = { ...context, name, label, handler, transactor: this.#transactor }
      this.#workers.push(new Worker(shared, this.#leases.get(name) ?? null))
    }
  }

  /** Rejects with LogError. */
  async discard(outbox: string, id: string): Promise<boolean> {
    const action = `discard a message of '${outbox}'`
    checkOutbox(action, this.#context.settings.outboxes, outbox)
    if (typeof id !== 'string' || !MESSAGE_ID.test(id))
      throw invalid(action, 'need its id of 32 hexadecimal digits, as send and list give it')
    return (await this.#transactor.removeMessage({ outbox, id }, () => {})) === 'removed'
  }

  /** It never rejects. */
  async close(): Promise<void> {
    this.#overdueTimer?.cancel()
    if (this.#workers.length === 0) return
    await withProcessKeptAlive(() => Promise.all(this.#workers.map((worker) => worker.close())))
  }
}
