/**
 * Retries the first request of a library's client while a node may be restarting, and gives up
 * early if the failures suggest wrong connection options.
 */
import { retry } from './backoff.ts'
import type { ClusterClient } from './cluster-client.ts'
import { isRetriable, wasClosedByBroker } from './errors.ts'

/** Long enough for a node to restart, or to move to another process, on a busy machine. */
export const CONNECT_MS = 15_000
/** A node that stops ends a connection or two. A listener that wants a login ends every one. */
const CUT_OFFS_MAX = 3
const SILENCE_MS = 5_000

/**
 * Resolves with the answer of `ask`, which begins with a request for metadata. Rejects with the last
 * error after `timeoutMs`.
 */
export function waitForCluster<T>(
  client: ClusterClient,
  timeoutMs: number,
  ask: () => Promise<T>,
): Promise<T> {
  let cutOffCount = 0
  const shouldRetry = (error: unknown): boolean => {
    // Options that have worked before are not wrong.
    if (wasClosedByBroker(error) && client.pool.identity.id === null) cutOffCount += 1
    return isRetriable(error) && cutOffCount < CUT_OFFS_MAX
  }
  const message = `A broker has not answered for ${SILENCE_MS / 1000} s. It may be cut off, suspended, overloaded or still starting`
  const attempt = (): Promise<T> => {
    const timer = client.io.clock.after(SILENCE_MS, () => client.onWarning?.(message))
    return ask().finally(() => timer.cancel())
  }
  return retry(client, attempt, { forMs: timeoutMs, shouldRetry })
}
