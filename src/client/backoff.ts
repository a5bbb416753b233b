import { retryDelayMs } from '../base/index.ts'
import { isRetriable, UnreachableError } from './errors.ts'

const FIRST_MS = 50
const LONGEST_MS = 1_000
/** Pauses above `4 * FIRST_MS` take at most this share of the outage so far, so that a short one stays short. */
const OUTAGE_SHARE = 1 / 4

/** What a retry needs of a `ClusterClient`. */
interface Waiter {
  readonly timeoutMs: number
  nowMs(): number
  sleep(delayMs: number): Promise<void>
}

/** Pauses between retries, for a limited total time. Call {@link reset} after progress. */
export class Backoff {
  readonly #client: Waiter
  readonly #budgetMs: number
  #retryCount = 0
  #startMs: number | null = null

  constructor(client: Waiter, budgetMs: number) {
    this.#client = client
    this.#budgetMs = budgetMs
  }

  /** Waits, or returns false at once if the budget is used up. The first call starts the budget. */
  async wait(): Promise<boolean> {
    const nowMs = this.#client.nowMs()
    const outageMs = nowMs - (this.#startMs ??= nowMs)
    if (outageMs >= this.#budgetMs) return false
    const longestMs = Math.min(LONGEST_MS, Math.max(4 * FIRST_MS, outageMs * OUTAGE_SHARE))
    await this.#client.sleep(retryDelayMs(this.#retryCount, longestMs, FIRST_MS))
    this.#retryCount += 1
    return true
  }

  reset(): void {
    this.#startMs = null
    this.#retryCount = 0
  }
}

/**
 * Repeats `ask` while it fails with a retriable error, for at most the client's timeout. An
 * unreachable node is reported at once.
 */
export async function withRetries<T>(client: Waiter, ask: () => Promise<T>): Promise<T> {
  const backoff = new Backoff(client, client.timeoutMs)
  for (;;) {
    try {
      return await ask()
    } catch (error) {
      const isFinal = error instanceof UnreachableError || !isRetriable(error)
      if (isFinal || !(await backoff.wait())) throw error
    }
  }
}
