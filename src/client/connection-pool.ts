import { ConnectionCache } from '../rpc/index.ts'
import { ClusterIdentity } from './cluster-identity.ts'

/**
 * A node answers the requests of a connection in order. So clients share only the connections of
 * these purposes, on which no request waits for long. `watch` has one sender, the `LogWatch`.
 */
const SHARED_PURPOSES = new Set(['', 'group', 'heartbeat', 'interrupt', 'watch'])

interface User {
  readonly onWarning: ((message: string) => void) | null
}

/** Connections that several clients of one cluster and one login share, until the last has left. */
export class ConnectionPool {
  readonly identity = new ClusterIdentity((message) => {
    for (const user of this.#users) user.onWarning?.(message)
  })
  readonly #users = new Set<User>()
  readonly #onUnused: () => void
  #connections = new ConnectionCache()

  constructor(onUnused = (): void => {}) {
    this.#onUnused = onUnused
  }

  /** Null if each client needs its own connection for this purpose. The user must {@link leave}. */
  cacheFor(user: User, purpose: string): ConnectionCache | null {
    if (!SHARED_PURPOSES.has(purpose)) return null
    this.#users.add(user)
    return this.#connections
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
