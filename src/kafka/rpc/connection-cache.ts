import type { NodeConnection } from './node-connection.ts'

/**
 * Keeps one connection for each key, and forgets it when it fails or closes. It never retries,
 * because only the caller knows whether a request may be repeated, and for how long.
 *
 * A node answers the requests of a connection in order. A caller whose requests must not wait for
 * each other therefore uses several keys for one node.
 */
export class ConnectionCache {
  readonly #connections = new Map<string, Promise<NodeConnection>>()
  readonly #drops = new WeakMap<Promise<NodeConnection>, AbortController>()

  /**
   * Returns the key's connection. Calls `connect` unless one is open or being opened, with a signal
   * that fires when the key is dropped.
   */
  get(
    key: string,
    connect: (signal: AbortSignal) => Promise<NodeConnection>,
  ): Promise<NodeConnection> {
    const known = this.#connections.get(key)
    if (known !== undefined) return known
    const drop = new AbortController()
    const opening = connect(drop.signal)
    this.#drops.set(opening, drop)
    this.#connections.set(key, opening)
    const isCurrent = (): boolean => this.#connections.get(key) === opening
    const forget = (): void => {
      if (isCurrent()) this.#connections.delete(key)
    }
    // This runs before any caller gets the connection, so nothing is sent on a dropped one.
    opening.then((connection) => {
      if (!isCurrent()) connection.close()
      else if (connection.isClosed) forget()
      else connection.onClosed(forget)
    }, forget)
    return opening
  }

  /** Closes the key's connection, which fails its unanswered requests. Never rejects. */
  async drop(key: string): Promise<void> {
    const opening = this.#connections.get(key)
    this.#connections.delete(key)
    if (opening !== undefined) this.#drops.get(opening)?.abort()
    await opening?.then(
      (connection) => connection.close(),
      () => {}, // The caller of `get` has the error.
    )
  }

  /** Drops all connections, also those that callers open before this has resolved. */
  async dropAll(): Promise<void> {
    while (this.#connections.size > 0) {
      await Promise.all(Array.from(this.#connections.keys(), (key) => this.drop(key)))
    }
  }
}
