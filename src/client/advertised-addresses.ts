/**
 * Explains the error when a client has reached a cluster, but cannot connect to an address that the
 * cluster advertises, such as a container's internal host name. A node that is down causes the same
 * error, so the explanation does not change the error's class, and callers still retry.
 */
import type { Clock } from '#foundation/io'
import { isAuthenticationFailure } from './errors.ts'

/** Shorter failures may be a restart. */
const WARN_AFTER_MS = 5_000
const ADVICE =
  'The cluster advertises this address, and this client has never reached it. If the node is running, set its advertised.listeners to an address that clients can reach'

export class AdvertisedAddresses {
  readonly #warn: (message: string) => void
  readonly #reached = new Set<string>()
  readonly #warned = new Set<string>()
  /** When the attempts that have failed in a row began and ended. */
  readonly #failures = new Map<string, { readonly firstMs: number; readonly lastMs: number }>()

  constructor(warn: (message: string) => void) {
    this.#warn = warn
  }

  /** Adds the advice to a failure of `opening`, and warns once if the address keeps failing or is silent. */
  async watch<T>(
    clock: Clock,
    address: string,
    opening: Promise<T>,
    signal: AbortSignal,
  ): Promise<T> {
    if (this.#reached.has(address)) return opening
    const startMs = clock.monotonicMs()
    const before = this.#failures.get(address)
    const firstMs = before && startMs - before.lastMs < WARN_AFTER_MS ? before.firstMs : startMs
    const timer = clock.after(WARN_AFTER_MS, () =>
      this.#warnOnce(
        address,
        `${address} has not answered for ${WARN_AFTER_MS / 1000} s. ${ADVICE}`,
      ),
    )
    signal.addEventListener('abort', () => timer.cancel())
    try {
      const connection = await opening
      this.#reached.add(address)
      return connection
    } catch (error) {
      if (!(error instanceof Error) || signal.aborted || isAuthenticationFailure(error)) throw error
      error.message += `. ${ADVICE}`
      const lastMs = clock.monotonicMs()
      this.#failures.set(address, { firstMs, lastMs })
      if (lastMs - firstMs >= WARN_AFTER_MS) this.#warnOnce(address, error.message)
      throw error
    } finally {
      timer.cancel()
    }
  }

  #warnOnce(address: string, message: string): void {
    if (this.#warned.has(address) || this.#reached.has(address)) return
    this.#warned.add(address)
    this.#warn(message)
  }
}
