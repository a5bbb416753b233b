/** The outboxes of one open store: it checks their names, starts and ends their workers, and discards. */
import type { Timer } from '../../io/index.ts'
import { withProcessKeptAlive } from '../../io/index.ts'
import { notStored } from '../appender.ts'
import { invalid, isNotWritable } from '../errors.ts'
import type { StoreContext, StoreHost } from '../host.ts'
import type { Transactor } from '../transactor.ts'
import { checkOutbox } from '../view.ts'
import { DONE_TABLE, MESSAGE_ID, outboxTable } from './format.ts'
import { Lease } from './lease.ts'
import { watchForOverdue } from './overdue.ts'
import { Worker } from './worker.ts'

const REQUIRE_DONE_RETRY_MS = 1000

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
  #retryTimer: Timer | null = null
  #isClosed = false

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

  /**
   * Stores which outboxes have a `done` here, so that no instance without one deletes a message from now
   * on. A store that cannot write must still open. So a failure is reported, and it goes on trying.
   */
  async requireDone(isRetry = false): Promise<void> {
    const { machine, settings, io, report } = this.#context
    const decide = () => {
      const stored = machine.state.tables.get(DONE_TABLE)
      const writes = [...settings.outboxes]
        .filter(([name, handler]) => handler?.done !== undefined && stored?.get(name) === undefined)
        .map(([key]) => ({ table: DONE_TABLE, key, text: 'true' }))
      return writes.length === 0 ? null : { transactions: [{ id: undefined, answer: '', writes }] }
    }
    try {
      if (decide() !== null) await this.#transactor.write(decide)
    } catch (error) {
      if (!isNotWritable(error)) throw error
      const message = `Cannot store that the outboxes of ${settings.label} have a done. That is tried again, and until then an instance without one may handle messages: ${error.message}`
      if (!isRetry) report({ level: 'error', event: 'log.outbox.unfinished', message })
      if (this.#isClosed) return
      // It rejects if the store has stopped, which its next call tells.
      this.#retryTimer = io.clock.after(
        REQUIRE_DONE_RETRY_MS,
        () => void this.requireDone(true).catch(notStored),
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
    this.#isClosed = true
    this.#retryTimer?.cancel()
    this.#overdueTimer?.cancel()
    if (this.#workers.length === 0) return
    await withProcessKeptAlive(() => Promise.all(this.#workers.map((worker) => worker.close())))
  }
}
