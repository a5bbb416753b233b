/**
 * Shares broker connections among the clients of one cluster and one login, and spreads their slow
 * requests over several connections to each broker.
 */
import { ConnectionCache } from '#kafka/rpc'
import { AdvertisedAddresses } from './advertised-addresses.ts'
import { ClusterIdentity } from './cluster-identity.ts'

/**
 * A node answers the requests of a connection in order. So clients share only the connections of
 * these purposes, on which no request waits for long. `watch` has one sender, in `log-watch.ts`.
 */
const SHARED_PURPOSES = /^(|metadata|group|heartbeat|interrupt|watch \d|call \d+)$/
/** How many requests to one broker can wait for its disk or its followers without delaying each other. */
const CALL_CONNECTIONS_MAX = 12
/** The purpose of the connection that a call gets while one other is in flight. */
export const SECOND_CALL = 'call 1'

interface User {
  readonly onWarning: ((message: string) => void) | null
}

/** Connections that several clients of one cluster and one login share, until the last has left. */
export class ConnectionPool {
  readonly #warn = (message: string): void => {
    for (const user of this.#users) user.onWarning?.(message)
  }
  readonly identity = new ClusterIdentity(this.#warn)
  readonly advertised = new AdvertisedAddresses(this.#warn)
  readonly #users = new Set<User>()
  /** By broker id: the calls in flight on each of its connections. */
  readonly #callCounts = new Map<number, number[]>()
  /** By user and broker id: the connection of all its calls, during {@link pipeline}. */
  readonly #pipelines = new Map<User, Map<number, number>>()
  readonly #onUnused: () => void
  #connections = new ConnectionCache()

  constructor(onUnused = (): void => {}) {
    this.#onUnused = onUnused
  }

  /** Null if each client needs its own connection for this purpose. The user must {@link leave}. */
  cacheFor(user: User, purpose: string): ConnectionCache | null {
    if (!SHARED_PURPOSES.test(purpose)) return null
    this.#users.add(user)
    return this.#connections
  }

  /** Calls `use` with the purpose of the broker's first idle connection, or else of the least busy. */
  async borrow<T>(user: User, brokerId: number, use: (purpose: string) => Promise<T>): Promise<T> {
    const counts = this.#callCounts.get(brokerId) ?? Array<number>(CALL_CONNECTIONS_MAX).fill(0)
    this.#callCounts.set(brokerId, counts)
    const pipelines = this.#pipelines.get(user)
    const index = pipelines?.get(brokerId) ?? counts.indexOf(Math.min(...counts))
    pipelines?.set(brokerId, index)
    counts[index] = (counts[index] ?? 0) + 1
    try {
      return await use(`call ${index}`)
    } finally {
      counts[index] -= 1
    }
  }

  /**
   * Meanwhile the user borrows only one connection of each broker. That suits calls that it awaits
   * together, because a further connection takes three round trips and a login.
   */
  pipeline<T>(user: User, work: () => Promise<T>): Promise<T> {
    this.#pipelines.set(user, new Map())
    return work().finally(() => this.#pipelines.delete(user))
  }

  async leave(user: User): Promise<void> {
    if (!this.#users.delete(user) || this.#users.size > 0) return
    const closing = this.#connections
    // The next user may come while these close.
    this.#connections = new ConnectionCache()
    this.#onUnused()
    await closing.dropAll()
  }
}
