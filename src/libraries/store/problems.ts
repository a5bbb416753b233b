/** Keeps the last error of each outbox and inbox in a row, so that operators see it while no instance runs. */
import { LogError } from '#storage/log'
import { notStored } from './appender.ts'
import { ERRORS_TABLE } from './format.ts'
import type { StoredError } from './format.ts'
import type { StoreContext } from './host.ts'
import type { Transactor } from './transactor.ts'

/** An instance stores an error of one subject no more often, so that failures crowd out nothing. */
const STORE_EVERY_MS = 30_000
const MESSAGE_LENGTH_MAX = 1000

export class Problems {
  readonly #context: StoreContext
  readonly #transactor: Transactor
  readonly #storedMs = new Map<string, number>()
  readonly #clearing = new Set<string>()

  constructor(context: StoreContext, transactor: Transactor) {
    this.#context = context
    this.#transactor = transactor
  }

  /**
   * If the row cannot be stored, the event that reports the error has to do.
   *
   * @param isCurrent is asked in the transaction, because the cause may have gone meanwhile
   * @param id of the message that has failed. The row goes with it
   */
  note(subject: string, text: string, isCurrent: () => boolean, id?: string): void {
    const { clock } = this.#context.io
    const nowMs = clock.monotonicMs()
    if (nowMs < (this.#storedMs.get(subject) ?? -Infinity) + STORE_EVERY_MS) return
    this.#storedMs.set(subject, nowMs)
    const message = text.slice(0, MESSAGE_LENGTH_MAX)
    this.#transactor
      .transactOwn((own) => {
        const last = JSON.parse(own.get(ERRORS_TABLE, subject) ?? 'null') as StoredError | null
        if ((last?.message === message && last.id === id) || !isCurrent()) return
        const sinceMs = last?.sinceMs ?? Math.floor(clock.wallMs())
        own.put(ERRORS_TABLE, subject, JSON.stringify({ message, sinceMs, id }))
      })
      .catch(notStored)
  }

  clear(subject: string): void {
    try {
      if (this.#context.machine.state.tables.get(ERRORS_TABLE)?.get(subject) === undefined) return
    } catch (error) {
      // A machine that has failed throws at each use of its state, and has reported why.
      if (error instanceof LogError) return
      throw error
    }
    if (this.#clearing.has(subject)) return
    this.#clearing.add(subject)
    void this.#transactor
      .transactOwn((own) => own.remove(ERRORS_TABLE, subject))
      .catch(notStored)
      .finally(() => this.#clearing.delete(subject))
  }
}

/** What the parts that serve outboxes and inboxes share. */
export interface SharedContext extends StoreContext {
  readonly transactor: Transactor
  readonly problems: Problems
}

/** For the parts that serve one outbox or inbox. */
export interface ServiceContext extends SharedContext {
  /** Of the outbox, or of the inbox's topic. */
  readonly name: string
  /** Such as "the outbox 'payouts' of the store ./wallet". */
  readonly label: string
}
