/**
 * Manages this node's replica fetchers (ReplicaFetcherManager in Apache Kafka). There are up to three
 * for each leader broker: for the partitions with `flush.before.ack`, for those with transactions,
 * and for the others. In the first two a follower fsyncs before its next fetch, which must not delay
 * the other partitions.
 * Each log dir has its own fetchers, so that a degraded disk does not delay a healthy disk.
 */
import type { BrokerSettings } from '#kafka/metadata'
import { Fetcher } from './fetcher-driver.ts'
import type { FetcherEnv, FetcherSettings } from './fetcher-driver.ts'
import type { Follower } from './follower.ts'

export class Fetchers {
  readonly #env: FetcherEnv
  readonly #fetchersByKey = new Map<string, Fetcher>()
  /** Fetchers that were told to stop and have not finished yet. */
  readonly #stopping = new Set<Promise<void>>()
  #isClosed = false

  constructor(env: FetcherEnv) {
    this.#env = env
  }

  *followers(): Generator<Follower> {
    for (const fetcher of this.#fetchersByKey.values()) yield* fetcher.followers()
  }

  add(follower: Follower): void {
    if (this.#isClosed) return
    const key = fetcherKeyOf(follower)
    let fetcher = this.#fetchersByKey.get(key)
    if (fetcher === undefined) {
      fetcher = new Fetcher(follower.leaderId, this.#env, (moved) => this.add(moved))
      this.#fetchersByKey.set(key, fetcher)
    }
    fetcher.add(follower)
  }

  /**
   * Stops the fetchers that have no partitions. Call it after a whole metadata delta was applied,
   * so that a partition whose leader epoch merely changes keeps its fetcher.
   */
  shutdownIdleFetchers(): void {
    for (const [key, fetcher] of this.#fetchersByKey) {
      if (fetcher.partitionCount > 0) continue
      this.#fetchersByKey.delete(key)
      this.#stopFetcher(fetcher)
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true
    for (const fetcher of this.#fetchersByKey.values()) this.#stopFetcher(fetcher)
    this.#fetchersByKey.clear()
    await Promise.all(this.#stopping)
  }

  #stopFetcher(fetcher: Fetcher): void {
    const stopped = fetcher.stop().finally(() => this.#stopping.delete(stopped))
    this.#stopping.add(stopped)
  }
}

function fetcherKeyOf({ leaderId, flushKind, replica }: Follower): string {
  return `${leaderId}/${flushKind}/${replica.log.logDir}`
}

export function fetcherSettings(settings: BrokerSettings): FetcherSettings {
  return {
    waitMsMax: settings.get('replica.fetch.wait.max.ms'),
    bytesMin: settings.get('replica.fetch.min.bytes'),
    partitionBytesMax: settings.get('replica.fetch.max.bytes'),
    responseBytesMax: settings.get('replica.fetch.response.max.bytes'),
    backoffMs: settings.get('replica.fetch.backoff.ms'),
    timeoutMs: settings.get('replica.socket.timeout.ms'),
  }
}
