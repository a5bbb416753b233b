/**
 * Manages the outboxes and inboxes of one open store: checks their names, creates the leases that
 * choose which instance serves each, starts and stops their background work, and discards a message
 * on request.
 */
import { present } from '#foundation/base'
import type { Timer } from '#foundation/io'
import { withProcessKeptAlive } from '#foundation/io'
import { notStored } from '../appender.ts'
import { invalid, isNotWritable } from '../errors.ts'
import type { StoreContext, StoreHost } from '../host.ts'
import { InboxGroup, inboxGroupsOf } from '../inbox/group.ts'
import { Problems } from '../problems.ts'
import type { Transactor } from '../transactor.ts'
import { checkOutbox } from '../view.ts'
import { DONE_TABLE, messageTables, timersTable } from './format.ts'
import { Lease } from './lease.ts'
import { watchForOverdue } from './overdue.ts'
import { Publisher } from './publisher.ts'
import { checkMessageId } from './sender.ts'
import { TimerClock, Timers } from './timers.ts'
import { Worker } from './worker.ts'

const REQUIRE_DONE_RETRY_MS = 1000

/**
 * By the names of the outboxes that this instance serves, and of its groups of inboxes. They must see
 * the replay of the log.
 */
export function leasesFor({ settings, io, isShared }: StoreHost): ReadonlyMap<string, Lease> {
  const { outboxes, outboxTopics } = settings
  const served = [...outboxes.keys()].filter((name) => outboxes.get(name) ?? outboxTopics.has(name))
  const names = isShared ? [...served, ...inboxGroupsOf(settings).map((it) => it.name)] : []
  return new Map(names.map((name) => [name, new Lease(name, io)]))
}

export class OpenedOutboxes {
  readonly #context: StoreContext
  readonly #transactor: Transactor
  readonly #leases: ReadonlyMap<string, Lease>
  readonly #workers: Array<{ close(): Promise<void> }> = []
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
      const hasMessages = [...messageTables(name), timersTable(name)].some((it) => tables.has(it))
      if (tables.has(name) || !hasMessages) continue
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
    const transactor = this.#transactor
    const shared = { ...context, transactor, problems: new Problems(context, transactor) }
    const clock = new TimerClock(context)
    const topics = () => present(context.topics, 'Only a store on a cluster has topics')()
    const leaseOf = (name: string) => present(this.#leases.get(name), 'A shared store has leases')
    for (const lease of this.#leases.values())
      lease.storeClaim = (claim, signal) => transactor.storeClaim(claim, signal)
    for (const [name, handler] of settings.outboxes) {
      const own = { ...shared, name, label: `the outbox '${name}' of ${settings.label}` }
      const lease = this.#leases.get(name) ?? null
      const topic = settings.outboxTopics.get(name)
      if (handler !== null) this.#workers.push(new Worker({ ...own, handler }, lease))
      else if (topic !== undefined)
        this.#workers.push(new Publisher(own, topic, topics, leaseOf(name)))
      else continue
      this.#workers.push(new Timers(own, clock, lease))
    }
    for (const plan of inboxGroupsOf(settings))
      this.#workers.push(new InboxGroup(shared, plan, { topics, clock, lease: leaseOf(plan.name) }))
  }

  /** Rejects with LogError. */
  async discard(outbox: string, id: string): Promise<boolean> {
    const action = `discard a message of '${outbox}'`
    checkOutbox(action, this.#context.settings.outboxes, outbox)
    checkMessageId(action, id)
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
