/** The first request of a library's client, which tells a restarting node from wrong options. */
import { Backoff } from './backoff.ts'
import type { ClusterClient } from './cluster-client.ts'
import { isRetriable, wasClosedByBroker } from './errors.ts'

/** Long enough for a node to restart, or to move to another process, on a busy machine. */
export const CONNECT_MS = 15_000
/** A node that stops ends a connection or two. A listener that wants a login ends every one. */
const CUT_OFFS_MAX = 3

/** Resolves when a broker has answered. Rejects with the last error after `timeoutMs`. */
export async function waitForCluster(client: ClusterClient, timeoutMs: number): Promise<void> {
  const backoff = new Backoff(client, timeoutMs)
  for (let cutOffCount = 0; ;) {
    try {
      return void (await client.metadata([]))
    } catch (error) {
      if (wasClosedByBroker(error)) cutOffCount += 1
      if (!isRetriable(error) || cutOffCount === CUT_OFFS_MAX || !(await backoff.wait()))
        throw error
    }
  }
}
