/**
 * The throttle delays of one connection (KIP-219). Apache Kafka mutes a connection for the whole
 * delay, which can exceed a group member's session timeout. Here only the first second blocks all
 * requests. The rest of the delay blocks only the API that exceeded its quota.
 */
import { INT32_MAX } from '#foundation/base'
import type { Clock, Timer } from '#foundation/io'
import { FetchRequest, ProduceRequest, ShareFetchRequest } from '#kafka/protocol'
import { RestoreAppendRequest } from '#kafka/protocol/extensions'
import type { Session } from '#kafka/security'

/** The longest time for which one throttled response mutes the whole connection. */
export const MUTE_MS_MAX = 1_000
/**
 * A client cannot re-authenticate (KIP-368) while its earlier requests are throttled. So within
 * this margin before its SASL session expires, {@link REAUTH_EXEMPT_REQUESTS} requests are exempt
 * from throttling.
 */
const REAUTH_MARGIN_MS = 3_000
/** The most requests that an idempotent producer can have in flight. */
const REAUTH_EXEMPT_REQUESTS = 5

interface Delay {
  readonly endMs: number
  readonly isOverQuota: () => boolean
}

/** True for the APIs that append records, and that `producer_byte_rate` limits. */
export function isProduceOrRestore(apiKey: number): boolean {
  return apiKey === ProduceRequest.key || apiKey === RestoreAppendRequest.key
}

/** True for the APIs that `consumer_byte_rate` limits. */
export function isFetch(apiKey: number | undefined): boolean {
  return apiKey === FetchRequest.key || apiKey === ShareFetchRequest.key
}

export class Throttle {
  readonly #clock: Clock
  readonly #onDelayElapsed: () => void
  /** By API key; null until a quota applies to this connection. */
  #delays: Map<number | undefined, Delay> | null = null
  #muteEndMs: number | null = null
  #timer: Timer | null = null
  /**
   * The number of exempt requests that have started for the SASL session that expires at
   * `expiresAtMs`.
   */
  #exemptions = { expiresAtMs: Infinity, count: 0 }

  /** @param onDelayElapsed called when the connection should check {@link mustDelay} again */
  constructor(clock: Clock, onDelayElapsed: () => void) {
    this.#clock = clock
    this.#onDelayElapsed = onDelayElapsed
  }

  /** True while a request waits for the end of a delay. */
  get isDelayingRequest(): boolean {
    return this.#timer !== null
  }

  /** Blocks all requests for `delayMs`, but for at most {@link MUTE_MS_MAX}. */
  mute(delayMs: number): void {
    const endMs = this.#clock.monotonicMs() + Math.min(delayMs, MUTE_MS_MAX)
    this.#muteEndMs = Math.max(this.#muteEndMs ?? endMs, endMs)
  }

  /**
   * Delays the next request of one API.
   *
   * @param isOverQuota ends the delay early by returning false, for example after the quota was
   *   raised
   */
  delay(apiKey: number, delayMs: number, isOverQuota = (): boolean => true): void {
    this.#delays ??= new Map()
    this.#delays.set(apiKey, { endMs: this.#clock.monotonicMs() + delayMs, isOverQuota })
  }

  /** The remaining delay of the API, or null if no delay was ever set for it on this connection. */
  remainingMs(apiKey: number | undefined): number | null {
    const delay = this.#delays?.get(apiKey)
    if (delay === undefined) return null
    const remainingMs = Math.ceil(delay.endMs - this.#clock.monotonicMs())
    return remainingMs > 0 && delay.isOverQuota() ? Math.min(remainingMs, INT32_MAX) : 0
  }

  /**
   * True if the request must wait. A Fetch does not wait for the fetch quota's delay, because
   * heartbeats may be queued behind it. It gets an empty response instead.
   */
  mustDelay(session: Session, apiKey: number): boolean {
    if (this.#delays === null && this.#muteEndMs === null) return false
    const apiDelayMs = isFetch(apiKey) ? 0 : (this.remainingMs(apiKey) ?? 0)
    const waitMs = Math.max(apiDelayMs, (this.#muteEndMs ?? -Infinity) - this.#clock.monotonicMs())
    if (waitMs <= 0 || this.#exemptionsLeft(session) > 0) return false
    this.#timer ??= this.#clock.after(Math.min(Math.ceil(waitMs), MUTE_MS_MAX), () => {
      this.#timer = null
      this.#onDelayElapsed()
    })
    return true
  }

  /** Call this when a request starts. */
  onRequestStart(session: Session): void {
    if (this.#exemptionsLeft(session) > 0) this.#exemptions.count += 1
  }

  close(): void {
    this.#timer?.cancel()
    this.#timer = null
  }

  #exemptionsLeft({ expiresAtMs }: Session): number {
    if (expiresAtMs - this.#clock.wallMs() > REAUTH_MARGIN_MS) return 0
    if (this.#exemptions.expiresAtMs !== expiresAtMs) this.#exemptions = { expiresAtMs, count: 0 }
    return REAUTH_EXEMPT_REQUESTS - this.#exemptions.count
  }

  /**
   * True while any API is throttled. A client that honours its throttle time must not be
   * disconnected as idle.
   */
  get hasActiveDelay(): boolean {
    return (
      this.#delays !== null &&
      [...this.#delays.keys()].some((apiKey) => this.remainingMs(apiKey) !== 0)
    )
  }
}
