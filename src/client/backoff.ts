/** The client's retry policy: growing pauses with jitter, until a time limit or an abort signal. */
import { retryDelayMs } from '#foundation/base'
import { unlessAborted } from '#foundation/io'
import type { Entropy } from '#foundation/io'
import { isRetriable, UnreachableError } from './errors.ts'

const FIRST_MS = 25
const SHORT_MS = 200
const LONGEST_MS = 1_000
/** Pauses above {@link SHORT_MS} take at most this share of the outage so far, so that a short one stays short. */
const OUTAGE_SHARE = 1 / 4
/** Each pause is shorter by up to this share, so that the clients of a failed node do not return at once. */
const JITTER = 0.2

/** What a retry needs of a `ClusterClient`. */
interface Waiter {
  readonly io: { readonly entropy: Pick<Entropy, 'random'> }
  readonly timeoutMs: number
  readonly isPatient?: boolean
  nowMs(): number
  sleep(delayMs: number): Promise<void>
}

/** The pause before the next attempt, after so many retries in an outage of this length. */
export function backoffMs({ io }: Waiter, retryCount: number, outageMs: number): number {
  const longestMs = Math.min(LONGEST_MS, Math.max(SHORT_MS, outageMs * OUTAGE_SHARE))
  return retryDelayMs(retryCount, longestMs, FIRST_MS) * (1 - JITTER * io.entropy.random())
}

/** The pauses of {@link retry}, for a loop that polls or goes on. Call {@link reset} after progress. */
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
    await this.#client.sleep(backoffMs(this.#client, this.#retryCount++, outageMs))
    return true
  }

  reset(): void {
    this.#startMs = null
    this.#retryCount = 0
  }
}

interface RetryOptions {
  /** How long to go on after the first failure. Default: the client's timeout. */
  readonly forMs?: number
  /** Instead of `forMs`, a time on the client's clock. No attempt but the first begins after it. */
  readonly deadlineMs?: number
  /** Ends the retries, and the pause between them. */
  readonly signal?: AbortSignal
  /** Default: {@link isRetriable}. */
  readonly shouldRetry?: (error: unknown) => boolean
  /** Runs after each pause, as to find a new leader. */
  readonly prepare?: () => Promise<void>
}

/** Repeats `attempt` while it fails for a reason that may pass. Rejects with the last error. */
export async function retry<T>(
  client: Waiter,
  attempt: () => Promise<T>,
  options: RetryOptions = {},
): Promise<T> {
  const { forMs = client.timeoutMs, deadlineMs, signal, shouldRetry = isRetriable } = options
  const backoff = new Backoff(client, deadlineMs === undefined ? forMs : Infinity)
  const pause = (): Promise<boolean> => backoff.wait()
  for (;;) {
    try {
      return await attempt()
    } catch (error) {
      if (!shouldRetry(error) || !(await unlessAborted(signal, pause, () => error))) throw error
      await options.prepare?.()
      if (client.nowMs() >= (deadlineMs ?? Infinity)) throw error
    }
  }
}

/** As {@link retry}, but only a patient client waits for an unreachable node. A command reports it. */
export function withRetries<T>(client: Waiter, attempt: () => Promise<T>): Promise<T> {
  return retry(client, attempt, {
    shouldRetry: (error) =>
      isRetriable(error) && (client.isPatient === true || !(error instanceof UnreachableError)),
  })
}
