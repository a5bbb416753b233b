/**
 * Waits for jobs to end, by watching their rows in this program's copy of the shared state. It does
 * no work while no caller waits.
 */
import { repeat, unlessAborted } from '#foundation/io'
import type { Timer } from '#foundation/io'
import type { Row } from '../state/row-table.ts'
import { isOpen, rowOfToken } from '../state/rows.ts'
import type { RowState } from '../state/rows.ts'
import type { SharedState } from '../state/shared-state.ts'
import { asQueueError } from '../wrap-error.ts'

/** The copy follows its log by itself. Only a refresh notices a deletion, or opens a copy that has failed. */
const REFRESH_MS = 5_000
/** A look at all rows is put off by a millisecond for so many, which bounds its share of the CPU. */
const ROWS_PER_MS = 50

type End = Row | 'gone' | 'closed'

interface Waiter extends PromiseWithResolvers<End> {
  readonly key: string
  readonly token: number
}

export class RowWatch {
  readonly #shared: SharedState
  readonly #refresh: () => Promise<Readonly<RowState> | null>
  readonly #waiters = new Set<Waiter>()
  #refreshTimer: Timer | null = null
  #lookTimer: Timer | null = null
  #isClosed = false

  constructor(shared: SharedState, refresh: () => Promise<Readonly<RowState> | null>) {
    this.#shared = shared
    this.#refresh = refresh
  }

  /** Outlasts any outage. Throws QueueError, or the signal's reason. */
  async endOf(key: string, token: number, signal?: AbortSignal): Promise<End> {
    const { listeners, client } = this.#shared
    const waiter = { key, token, ...Promise.withResolvers<End>() }
    this.#waiters.add(waiter)
    listeners.add(this.#onChange)
    this.#refreshTimer ??= repeat(client.io.clock, REFRESH_MS, () => void this.#findGone())
    this.#look([waiter])
    try {
      return await unlessAborted(signal, () => waiter.promise)
    } finally {
      this.#waiters.delete(waiter)
      // Takes the listener off an aborted signal.
      waiter.resolve('closed')
      if (this.#waiters.size === 0) {
        listeners.delete(this.#onChange)
        this.#refreshTimer?.cancel()
        this.#lookTimer?.cancel()
        this.#refreshTimer = this.#lookTimer = null
      }
    }
  }

  close(): void {
    this.#isClosed = true
    this.#look(this.#waiters)
  }

  readonly #onChange = (): void => {
    const delayMs = Math.floor(this.#waiters.size / ROWS_PER_MS)
    if (delayMs === 0) return this.#look(this.#waiters)
    this.#lookTimer ??= this.#shared.client.io.clock.after(delayMs, () => {
      this.#lookTimer = null
      this.#look(this.#waiters)
    })
  }

  #look(waiters: Iterable<Waiter>): void {
    const state = this.#shared.current
    for (const { key, token, resolve } of waiters) {
      const row = state && rowOfToken(state, key, token)?.row
      // Of several dead letters that are retried together, the oldest gets the row of their id.
      if (row && !isOpen(row) && (row.freesId || row.otherCount === 0)) resolve(row)
      else if (this.#isClosed) resolve('closed')
    }
  }

  async #findGone(): Promise<void> {
    const { layout } = this.#shared
    const waiters = [...this.#waiters]
    try {
      const state = await this.#refresh()
      for (const { key, token, resolve } of waiters)
        if (state === null || rowOfToken(state, key, token) === null) resolve('gone')
    } catch (cause) {
      const error = asQueueError(cause, `wait for a job of queue '${layout.name}'`, layout)
      if (error.code !== 'UNAVAILABLE') for (const { reject } of waiters) reject(error)
    }
  }
}
