/**
 * Connections beyond the limit of a listener that brokers share with clients. The listener cannot
 * tell a broker from a client before the first request. So it accepts a few extra connections, and
 * closes each one that turns out to be a client's.
 */
import { WireError } from '#kafka/codec'
import type { CallerKind } from './admission.ts'

export const OVERFLOW_CONNECTIONS_MAX = 32

interface OverflowConnection {
  /**
   * True until SASL authentication completes. Until then the connection has no principal to
   * authorize.
   */
  readonly isAuthenticating: boolean
  destroy(): void
}

/** Thrown to close a client's connection that was accepted beyond the connection limit. */
export class TooManyConnections extends WireError {
  constructor() {
    super('Cannot serve a client: too many connections are open')
  }
}

export class OverflowConnections {
  /** Oldest first. */
  readonly #overflow = new Set<OverflowConnection>()

  get count(): number {
    return this.#overflow.size
  }

  /**
   * Evicts the oldest connection if the set is full, so that idle connections cannot prevent a
   * follower from connecting.
   */
  add(connection: OverflowConnection): void {
    const [oldest] = this.#overflow
    if (this.#overflow.size >= OVERFLOW_CONNECTIONS_MAX) oldest?.destroy()
    this.#overflow.add(connection)
  }

  /**
   * Turns a follower's connection into a regular one. Throws {@link TooManyConnections} if an
   * overflow connection turns out to be a client's.
   */
  identifyCaller(connection: OverflowConnection, caller: CallerKind): void {
    if (!this.#overflow.has(connection) || connection.isAuthenticating) return
    if (caller === 'client') throw new TooManyConnections()
    if (caller === 'follower') this.#overflow.delete(connection)
  }

  delete(connection: OverflowConnection): void {
    this.#overflow.delete(connection)
  }
}
