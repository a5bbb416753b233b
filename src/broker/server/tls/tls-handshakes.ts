/**
 * Runs the TLS handshakes of one listener: rate limiting, the timeout, and the logging of failures.
 */
import { LogLimiter } from '#foundation/io'
import type { Connection, Io, TlsFailure, TlsPeer } from '#foundation/io'
import type { SecurityProtocol } from '#kafka/metadata'
import type { ListenerTls } from '#kafka/security'
import { HandshakeRateLimiter } from './handshake-rate-limiter.ts'

const HANDSHAKE_MS_MAX = 10_000
const LOG_EVERY_MS = 60_000
/** A process that stops abandons all its handshakes within this time. */
const STOP_MS = 1_000
/**
 * For rate limiting, a rejected renegotiation counts as this many handshakes, because it has cost
 * two expensive TLS 1.2 handshakes.
 */
const RENEGOTIATION_COST_HANDSHAKES = 4

export interface TlsHandshakesOptions {
  readonly io: Pick<Io, 'clock' | 'telemetry'>
  readonly name: string
  readonly protocol: SecurityProtocol
  readonly tls: ListenerTls
  /** No handshake starts before this resolves, when the node knows its dynamic TLS settings. */
  readonly ready: Promise<void>
  /**
   * Called when a handshake has succeeded.
   *
   * @param principal the principal from the client's certificate, or null if there is none
   */
  onSecure(connection: Connection, principal: string | null, acceptedMs: number): void
  /** Called when a connection closes before `onSecure` was called for it. */
  onClosed(host: string): void
}

interface Failure extends Omit<TlsFailure, 'kind'> {
  readonly kind: TlsFailure['kind'] | 'timeout' | 'principal'
}

const TIMED_OUT: Failure = {
  kind: 'timeout',
  reason: `the handshake took more than ${HANDSHAKE_MS_MAX} ms`,
}
const NO_MAPPING_RULE: Failure = {
  kind: 'principal',
  reason: "no rule of ssl.principal.mapping.rules matches the subject of the client's certificate",
}

export class TlsHandshakes {
  readonly counts = { ok: 0, plaintext: 0, certificate: 0, principal: 0, protocol: 0, timeout: 0 }
  readonly rateLimiter: HandshakeRateLimiter
  readonly #options: TlsHandshakesOptions
  readonly #log: LogLimiter
  /**
   * The handshakes in progress, each with a function that cancels its timeout and removes it from
   * the rate limiter's queue.
   */
  readonly #pending = new Map<TlsPeer, () => void>()
  /** The latest series of abandoned handshakes. A quiet minute ends it. */
  readonly #abandoned = { firstMs: -Infinity, lastMs: -Infinity }

  constructor(options: TlsHandshakesOptions) {
    const { clock, telemetry } = options.io
    this.#options = options
    this.rateLimiter = new HandshakeRateLimiter(clock)
    this.#log = new LogLimiter(telemetry, clock, LOG_EVERY_MS)
  }

  get pendingCount(): number {
    return this.#pending.size
  }

  add(peer: TlsPeer): void {
    const { io, tls, ready } = this.#options
    const host = peer.remoteHost
    const acceptedMs = io.clock.monotonicMs()
    // A peer that sends no ClientHello is a health check or another node's liveness probe, and is
    // not logged.
    let failureOnTimeout: Failure | null = null
    const timeoutTimer = io.clock.after(HANDSHAKE_MS_MAX, () => this.#drop(peer, failureOnTimeout))
    const start = (): void => peer.handshake(tls.options)
    const enqueue = (): void => {
      failureOnTimeout = TIMED_OUT
      if (this.#pending.has(peer)) this.rateLimiter.enqueue(host, start)
    }
    this.#pending.set(peer, () => {
      timeoutTimer.cancel()
      this.rateLimiter.cancel(host, start)
    })
    peer.watch({
      onHello: () => void ready.then(enqueue),
      onFailure: (failure) => this.#drop(peer, failure),
      onSecure: (connection) => this.#completeHandshake(peer, connection, acceptedMs),
      // After the handshake, the peer tried to renegotiate or violated the TLS protocol.
      onViolation: (failure) => {
        this.rateLimiter.charge(host, RENEGOTIATION_COST_HANDSHAKES)
        this.#report(peer, failure)
      },
    })
  }

  close(): void {
    for (const peer of this.#pending.keys()) this.#drop(peer, null)
  }

  #completeHandshake(peer: TlsPeer, connection: Connection, acceptedMs: number): void {
    const { protocol, tls } = this.#options
    // On SASL_SSL the principal comes from SASL, not from the certificate.
    const certificate = protocol === 'SSL' ? (connection.peerCertificate ?? null) : null
    const principal = certificate === null ? null : tls.principalOf(certificate)
    if (certificate !== null && principal === null) {
      connection.destroy()
      return this.#drop(peer, NO_MAPPING_RULE)
    }
    this.#removePending(peer)
    this.counts.ok += 1
    this.rateLimiter.refund(peer.remoteHost)
    this.#options.onSecure(connection, principal, acceptedMs)
  }

  #drop(peer: TlsPeer, failure: Failure | null): void {
    this.#removePending(peer)
    peer.destroy()
    if (failure !== null) this.#report(peer, failure)
    this.#options.onClosed(peer.remoteHost)
  }

  #removePending(peer: TlsPeer): void {
    this.#pending.get(peer)?.()
    this.#pending.delete(peer)
  }

  #report({ remoteHost: host, remotePort }: TlsPeer, failure: Failure): void {
    const { kind, reason, isAbandoned } = failure
    const { name, protocol } = this.#options
    this.counts[kind] += 1
    const advice = kind === 'plaintext' ? `; it needs security.protocol=${protocol}` : ''
    const message = `TLS with ${host}:${remotePort} failed on listener ${name}: ${reason}${advice}`
    const isHarmless = isAbandoned === true && this.#extendAbandonedSeries() < STOP_MS
    const key = isHarmless ? `abandoned ${host}` : host
    this.#log.log(
      isHarmless ? 'info' : 'warn',
      'tls.handshake.failed',
      message,
      { listener: name, host, kind },
      key,
    )
  }

  /** Returns how long it has lasted. A client that rejects our certificate tries again. */
  #extendAbandonedSeries(): number {
    const series = this.#abandoned
    const nowMs = this.#options.io.clock.monotonicMs()
    if (nowMs - series.lastMs > LOG_EVERY_MS) series.firstMs = nowMs
    series.lastMs = nowMs
    return nowMs - series.firstMs
  }
}
