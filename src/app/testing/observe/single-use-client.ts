import { nodeFetchJson } from '#foundation/io'
import type { Io, Network } from '#foundation/io'
import type { ClientSecurity } from '#kafka/rpc'
import { ClusterClient } from '#client'
import type { Address } from '#client'
import { CLIENT_ID } from '../backend.ts'
import { closedError } from '../errors.ts'

/**
 * A client that cannot connect again after `close()`. Otherwise a `seed` that has timed out would
 * write later.
 */
export class SingleUseClient extends ClusterClient {
  /** A test pauses brokers, and its own calls must not wait for them. */
  protected override readonly checksClusterId = false
  readonly #state: { isClosed: boolean }

  constructor(
    io: Pick<Io, 'clock' | 'network' | 'entropy'>,
    bootstrap: Iterable<Address>,
    timeoutMs: number,
    security?: ClientSecurity,
  ) {
    const state = { isClosed: false }
    const network: Network = {
      ...io.network,
      connect: (to) => (state.isClosed ? Promise.reject(closedError()) : io.network.connect(to)),
    }
    super({ ...io, network, fetchJson: nodeFetchJson }, bootstrap, timeoutMs, CLIENT_ID, security)
    this.#state = state
  }

  /** Every retry loop pauses, so an error here ends them all. */
  override async sleep(durationMs: number): Promise<void> {
    if (this.#state.isClosed) throw closedError()
    await super.sleep(durationMs)
  }

  override close(): Promise<void> {
    this.#state.isClosed = true
    return super.close()
  }
}
