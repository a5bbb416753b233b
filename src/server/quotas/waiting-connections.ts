import type { Clock, Connection, Timer, TlsPeer } from '../../io/index.ts'
import type { RateVerdict } from './connection-rates.ts'

/** New connections that a rate limit delays. Nothing is read from them meanwhile. */
export class WaitingConnections {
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

  add(peer: Connection | TlsPeer, { delayMs, refusedBy }: RateVerdict, serve: () => void): void {
    // A TLS peer reads nothing until it is watched.
    const plain = 'pause' in peer ? peer : null
    plain?.pause()
    plain?.onClose(() => this.#drop(peer))
    const timer = this.#clock.after(delayMs, () => {
      if (refusedBy !== null) return this.#drop(peer)
      this.#timers.delete(peer)
      serve()
      plain?.resume()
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
