import type { Clock, Connection, Timer, TlsPeer } from '#foundation/io'
import type { ConnectionDelay } from './connection-rates.ts'

/** New connections that a rate limit delays. Nothing is read from them meanwhile. */
export class DelayedConnections {
  readonly #clock: Clock
  readonly #onClosed: (host: string) => void
  readonly #timers = new Map<Connection | TlsPeer, Timer>()

  /** @param onClosed called for each connection that closes before it is served */
  constructor(clock: Clock, onClosed: (host: string) => void) {
    this.#clock = clock
    this.#onClosed = onClosed
  }

  get count(): number {
    return this.#timers.size
  }

  add(
    peer: Connection | TlsPeer,
    { delayMs, exceededLimit }: ConnectionDelay,
    serve: () => void,
  ): void {
    // Only plaintext connections need pausing: a TLS socket is not read until its handshake is set
    // up.
    const plaintext = 'pause' in peer ? peer : null
    plaintext?.pause()
    plaintext?.onClose(() => this.#drop(peer))
    const timer = this.#clock.after(delayMs, () => {
      const mustCloseAfterDelay = exceededLimit !== null
      if (mustCloseAfterDelay) return this.#drop(peer)
      this.#timers.delete(peer)
      serve()
      plaintext?.resume()
    })
    this.#timers.set(peer, timer)
  }

  close(): void {
    for (const peer of this.#timers.keys()) this.#drop(peer)
  }

  #drop(peer: Connection | TlsPeer): void {
    this.#timers.get(peer)?.cancel()
    if (!this.#timers.delete(peer)) return
    peer.destroy()
    this.#onClosed(peer.remoteHost)
  }
}
