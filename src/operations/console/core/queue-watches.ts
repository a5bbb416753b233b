/**
 * Caches the state of job queues for one user's pages. A queue's shared state is costly to load,
 * and computing a rate needs earlier samples. Both must outlive a subscription, because a page
 * subscribes again whenever its URL changes.
 */
import type { Timer } from '#foundation/io'
import type { ClusterClient } from '#client'
import { QueueAdmin, SharedState } from '#libraries/queue'
import type { QueueLayout } from '#libraries/queue'
import { RateMeter } from './rate-meter.ts'

/** Longer than it takes to count a long list of queues, and to rest after that. */
const IDLE_MS = 45_000
/** All users share one copy of each queue's state. By the clock, which stands for their thread. */
const sharedStates = new WeakMap<object, Set<SharedState>>()

function sharedStatesOf({ io: { clock } }: ClusterClient): Set<SharedState> {
  return sharedStates.getOrInsertComputed(clock, () => new Set())
}

export interface QueueWatch {
  readonly admin: QueueAdmin
  readonly shared: SharedState
  readonly meter: RateMeter
}

interface Entry extends QueueWatch {
  users: number
  idle?: Timer
}

export class QueueWatches {
  readonly #client: ClusterClient
  readonly #entries = new Map<string, Entry>()

  /** @param client is closed with this object */
  constructor(client: ClusterClient) {
    this.#client = client
  }

  async use<T>(layout: QueueLayout, work: (watch: QueueWatch) => Promise<T>): Promise<T> {
    const entry = this.#entries.getOrInsertComputed(layout.name, () => this.#newEntry(layout))
    entry.idle?.cancel()
    entry.users += 1
    try {
      return await work(entry)
    } finally {
      if (--entry.users === 0 && this.#entries.get(layout.name) === entry) {
        entry.shared.unload()
        entry.idle = this.#client.io.clock.after(IDLE_MS, () => void this.forget(layout.name))
      }
    }
  }

  async forget(queue: string): Promise<void> {
    const entry = this.#entries.get(queue)
    this.#entries.delete(queue)
    entry?.idle?.cancel()
    await entry?.admin.close()
  }

  async close(): Promise<void> {
    await Promise.all([...this.#entries.keys()].map((queue) => this.forget(queue)))
    await this.#client.close()
  }

  #newEntry(layout: QueueLayout): Entry {
    const shared = new SharedState(this.#client, layout, undefined, sharedStatesOf(this.#client))
    const admin = new QueueAdmin(this.#client, layout, shared, true)
    return { admin, shared, meter: new RateMeter(), users: 0 }
  }
}
