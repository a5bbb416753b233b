import type { Timer } from '#foundation/io'
import { Cluster } from '../core/cluster.ts'
import type { WorkerSetup } from '../core/cluster.ts'

const IDLE_MS = 60_000

interface Entry {
  readonly cluster: Cluster
  requests: number
  idle?: Timer
}

/** Keeps one {@link Cluster} per user and address, so that nobody sees what was read for another. */
export class Clusters {
  readonly #io: Cluster['io']
  readonly #entries = new Map<string, Entry>()

  constructor(io: Cluster['io']) {
    this.#io = io
  }

  async use<T>(setup: WorkerSetup, work: (cluster: Cluster) => Promise<T>): Promise<T> {
    // The node's certificate is part of the key, so a new one is used from the next request on.
    const key = JSON.stringify(setup)
    const entry = this.#entries.getOrInsertComputed(key, () => ({
      cluster: new Cluster(this.#io, setup),
      requests: 0,
    }))
    entry.idle?.cancel()
    entry.requests += 1
    try {
      return await work(entry.cluster)
    } finally {
      if (--entry.requests === 0) {
        entry.idle = this.#io.clock.after(IDLE_MS, () => {
          this.#entries.delete(key)
          void entry.cluster.close()
        })
      }
    }
  }
}
