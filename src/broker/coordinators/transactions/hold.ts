/**
 * Briefly pauses appends to `__transaction_state`, so that a backup can read the ends of all logs.
 */
import type { Clock, Timer } from '#foundation/io'

/** Far below the time that any client or broker waits for an answer. */
export const HOLD_MS_MAX = 250

/**
 * Briefly delays everything that would append to `__transaction_state`: requests, and the
 * completion of prepared transactions. A backup reads the ends of all logs meanwhile, and checks
 * for itself that nothing was appended. See src/operations/backup/source/README.md.
 */
export class TransactionHold {
  readonly #clock: Clock
  #running: { readonly timer: Timer; readonly ended: Promise<void>; end(): void } | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Resolves when the running hold ends. Null if there is none. */
  get ended(): Promise<void> | null {
    return this.#running?.ended ?? null
  }

  /** It ends by itself, and a second call does not prolong it. */
  begin(forMs: number): void {
    if (this.#running !== null) return
    const { promise: ended, resolve: end } = Promise.withResolvers<void>()
    const timer = this.#clock.after(Math.min(forMs, HOLD_MS_MAX), () => this.end())
    this.#running = { timer, ended, end }
  }

  end(): void {
    this.#running?.timer.cancel()
    this.#running?.end()
    this.#running = null
  }
}
