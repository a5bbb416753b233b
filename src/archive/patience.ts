/** How a reader sits out an outage of its store. A restore of hours must not end over one of minutes. */
import { formatAgo } from '../base/index.ts'

export const WAIT_MS_DEFAULT = 10 * 60_000
/** A hiccup that is shorter is not worth a word. */
const QUIET_MS = 1_000
const NOTICE_INTERVAL_MS = 30_000

export class Patience {
  /** How long one read may go on failing. */
  readonly waitMs: number
  readonly #onWait: (message: string) => void
  #toldMs = -Infinity

  constructor(onWait: (message: string) => void, waitMs = WAIT_MS_DEFAULT) {
    this.waitMs = waitMs
    this.#onWait = onWait
  }

  /** A read that first failed at `sinceMs` will be tried again. Many that wait together share one notice. */
  noteRetry(cause: Error, sinceMs: number, nowMs: number): void {
    if (nowMs - sinceMs < QUIET_MS || nowMs - this.#toldMs < NOTICE_INTERVAL_MS) return
    this.#toldMs = nowMs
    const limit = this.waitMs === Infinity ? '' : ` for up to ${formatAgo(this.waitMs)}`
    this.#onWait(`Waiting${limit} until the store answers again. ${cause.message}`)
  }
}
