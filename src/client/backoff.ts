import type { ClusterClient } from './cluster-client.ts'
import { mayPass, UnreachableError } from './errors.ts'

const FIRST_MS = 50
const LONGEST_MS = 1_000

/** Exponential backoff with a total time budget. Call {@link reset} after progress. */
export class Backoff {
  readonly #client: ClusterClient
  readonly #budgetMs: number
  #nextMs = FIRST_MS
  #endMs: number | null = null

  constructor(client: ClusterClient, budgetMs: number) {
    this.#client = client
    this.#budgetMs = budgetMs
  }

  /** Waits, or returns false at once if the budget is used up. The first call starts the budget. */
  async pause(): Promise<boolean> {
    const nowMs = this.#client.nowMs()
    this.#endMs ??= nowMs + this.#budgetMs
    if (nowMs >= this.#endMs) return false
    await this.#client.pause(this.#nextMs)
    this.#nextMs = Math.min(this.#nextMs * 2, LONGEST_MS)
    return true
  }

  reset(): void {
    this.#endMs = null
    this.#nextMs = FIRST_MS
  }
}

/**
 * Repeats `ask` while it fails with a retriable error, for at most the client's timeout. An
 * unreachable node is reported at once.
 */
export async function withRetries<T>(client: ClusterClient, ask: () => Promise<T>): Promise<T> {
  const backoff = new Backoff(client, client.timeoutMs)
  for (;;) {
    try {
      return await ask()
    } catch (error) {
      const isFinal = error instanceof UnreachableError || !mayPass(error)
      if (isFinal || !(await backoff.pause())) throw error
    }
  }
}
