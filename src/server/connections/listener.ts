/**
 * One listening address: accepts connections within the limits, hands their frames to the
 * dispatcher, and closes those that are idle or too slow to finish a frame.
 */
import type { BufferPool } from '../../base/index.ts'
import { LogLimiter, sleep, tlsOf } from '../../io/index.ts'
import type { Connection, Io, Listener as NetworkListener, Timer, TlsPeer } from '../../io/index.ts'
import { anonymousSession } from '../../security/index.ts'
import type { ListenerSecurity } from '../../security/index.ts'
import { UnwritableError, WireError } from '../../wire/index.ts'
import { ClientConnection } from './client-connection.ts'
import type { ClientConnectionOptions } from './client-connection.ts'
import { LeaderInDoubt } from './leader-in-doubt.ts'
import type { FrameProblem } from '../../rpc/index.ts'
import type { Admission, Caller } from '../admission/admission.ts'
import {
  OverflowConnections,
  OVERFLOW_CONNECTIONS_MAX,
  TooManyConnections,
} from '../admission/overflow-connections.ts'
import { FREE_REQUEST_BYTES } from '../admission/request-memory.ts'
import { UnsupportedRequest } from './unsupported-requests.ts'
import type { UnsupportedLog } from './unsupported-requests.ts'
import type { RateVerdict } from '../quotas/connection-rates.ts'
import { WaitingConnections } from '../quotas/waiting-connections.ts'
import { Authenticator } from '../sasl/authenticator.ts'
import { TlsHandshakes } from '../tls/tls-handshakes.ts'

/**
 * A frame that has begun must end within this time, unless it comes at
 * {@link FRAME_BYTES_PER_SECOND_MIN} or faster.
 */
const FRAME_MS_MAX = 30_000
const FRAME_BYTES_PER_SECOND_MIN = 16 * 1024
/** We do not read while a quota holds a request, so we cannot see whether its client has left. */
const HELD_MS_MAX = 600_000
const SWEEP_MS = 1_000
/**
 * A client that holds contended memory is disconnected if it transfers fewer than `PROGRESS_BYTES`
 * in `STALL_SWEEPS_MAX` sweeps.
 */
const PROGRESS_BYTES = 16 * 1024
const STALL_SWEEPS_MAX = 10
/**
 * How long a node that shuts down waits for its disk and its followers to complete in-flight
 * requests.
 */
const DRAIN_TIMEOUT_MS = 5_000
/** How long it then waits for its clients to read the responses and close their side. */
const LINGER_MS_MAX = 1_000
const STOP_POLL_MS = 2

/** A client has held contended memory since its count of transferred bytes was `movedBytes`. */
interface Stall {
  readonly movedBytes: number
  /** Counted in sweeps, so that a pause of this node is not held against the client. */
  readonly sweeps: number
}

export interface ListenerLimits {
  readonly frameBytesMax: number
  readonly connectionsMax: number
  connectionsPerHostMax(host: string): number
  readonly idleMsMax: number
  /** Counts a new connection against the rate limits. Null: it is served at once. */
  checkRate(host: string): RateVerdict | null
  /** True if other brokers connect here, and must get in when the listener is full. */
  readonly hasPeers: boolean
}

export interface ListenerOptions {
  readonly name: string
  readonly host: string
  readonly port: number
  readonly security: ListenerSecurity
  /** TLS handshakes wait for this. */
  readonly ready: Promise<void>
  readonly io: Io
  readonly limits: ListenerLimits
  readonly admission: Admission
  readonly isOfController: boolean
  readonly buffers: BufferPool
  readonly unsupported: UnsupportedLog
  readonly newStart: ClientConnectionOptions['newStart']
}

export class Listener {
  readonly name: string
  /** Null without TLS. */
  readonly handshakes: TlsHandshakes | null
  readonly #options: ListenerOptions
  /** The open connections, each with its current stall or null. */
  readonly #clients = new Map<ClientConnection, Stall | null>()
  readonly #overflow = new OverflowConnections()
  readonly #countByHost = new Map<string, number>()
  readonly #log: LogLimiter
  readonly #waiting: WaitingConnections
  #network: NetworkListener | null = null
  #sweep: Timer | null = null
  #holdsAppends = false

  constructor(options: ListenerOptions) {
    this.name = options.name
    this.#options = options
    this.#waiting = new WaitingConnections(options.io.clock, (host) => this.#release(host))
    this.#log = new LogLimiter(options.io.telemetry, options.io.clock)
    const { protocol, tls } = options.security
    this.handshakes =
      tls &&
      new TlsHandshakes({
        ...options,
        protocol,
        tls,
        onSecure: (connection, principal, acceptedMs) =>
          this.#serve(connection, principal, acceptedMs),
        onClosed: (host) => this.#release(host),
      })
  }

  /** The bound port; 0 before {@link open}. */
  get port(): number {
    return this.#network?.port ?? 0
  }

  /** Clients on other machines cannot connect. */
  get isLocal(): boolean {
    return this.#network?.isLocal ?? false
  }

  get connectionCount(): number {
    return this.#clients.size + this.#waiting.count + (this.handshakes?.pendingCount ?? 0)
  }

  /** Notes who has sent a request. Throws WireError if the connection must close. */
  identify(client: ClientConnection, caller: Caller): void {
    client.identify(caller)
    this.#overflow.identify(client, caller)
  }

  /** Binds the address. Rejects with NetworkError. */
  async open(): Promise<void> {
    const { host, port, io } = this.#options
    const { handshakes } = this
    this.#network = await (handshakes === null
      ? io.network.listen({ host, port }, (connection) => {
          if (this.#admit(connection))
            this.#applyRateLimit(connection, () => this.#serve(connection, null))
        })
      : tlsOf(io.network).listen({ host, port }, (peer) => {
          if (this.#admit(peer)) this.#applyRateLimit(peer, () => handshakes.add(peer))
        }))
    this.#scheduleSweep()
  }

  /**
   * Stops starting requests that append records. Resolves when those in flight have their
   * responses.
   */
  async holdAppends(): Promise<void> {
    this.#setHoldsAppends(true)
    await this.#waitWhile((client) => client.isAppending, DRAIN_TIMEOUT_MS)
  }

  resumeAppends(): void {
    this.#setHoldsAppends(false)
  }

  #setHoldsAppends(isHeld: boolean): void {
    this.#holdsAppends = isHeld
    for (const client of this.#clients.keys()) client.holdAppends(isHeld)
  }

  /**
   * Stops accepting and closes all connections.
   *
   * @param drains if true, clients first get the responses to the requests that have started
   */
  async close(drains: boolean): Promise<void> {
    this.#sweep?.cancel()
    this.#sweep = null
    const closed = this.#network?.close()
    this.#waiting.close()
    this.handshakes?.close()
    if (drains) await this.#drain()
    for (const client of this.#clients.keys()) client.destroy()
    await closed
  }

  async #drain(): Promise<void> {
    const { clock } = this.#options.io
    for (const client of this.#clients.keys()) client.stop()
    await this.#waitWhile((client) => client.isBusy, DRAIN_TIMEOUT_MS)
    await this.#waitWhile(
      ({ lastActiveMs }) => clock.monotonicMs() - lastActiveMs < LINGER_MS_MAX,
      LINGER_MS_MAX,
    )
  }

  /** Resolves when `isWaitedFor` holds for no client, or after `waitMs`. */
  async #waitWhile(
    isWaitedFor: (client: ClientConnection) => boolean,
    waitMs: number,
  ): Promise<void> {
    const { clock } = this.#options.io
    const endMs = clock.monotonicMs() + waitMs
    while (clock.monotonicMs() < endMs && [...this.#clients.keys()].some(isWaitedFor)) {
      await sleep(clock, STOP_POLL_MS)
    }
  }

  /** Counts the connection, or closes it if there are too many. */
  #admit(connection: Connection | TlsPeer): boolean {
    const { limits } = this.#options
    const host = connection.remoteHost
    const ofHost = this.#countByHost.get(host) ?? 0
    const mayOverflow =
      limits.hasPeers && this.connectionCount - this.#clients.size < OVERFLOW_CONNECTIONS_MAX
    const whyFull = mayOverflow ? null : this.#whyFull(connection, this.connectionCount)
    if (whyFull !== null) {
      this.#refuse(host, whyFull)
    } else if (ofHost >= limits.connectionsPerHostMax(host)) {
      this.#logRefusal(host, `${ofHost} from there, see max.connections.per.ip`)
    } else {
      this.#countByHost.set(host, ofHost + 1)
      return true
    }
    connection.destroy()
    return false
  }

  /** The limit that keeps a client out if `count` others are connected, or null. */
  #whyFull({ isOnReserve }: Connection | TlsPeer, count: number): string | null {
    const { limits, isOfController } = this.#options
    if (isOnReserve === true && !isOfController) {
      return 'the remaining descriptors are kept for nodes, health checks and files, see ulimit -n'
    }
    const stayingCount = count - this.#overflow.count
    return stayingCount >= limits.connectionsMax ? `${stayingCount}, see max.connections` : null
  }

  #refuse(host: string, limit: string): void {
    this.#options.admission.saturation.record('connections')
    this.#logRefusal(host, limit)
  }

  #logRefusal(host: string, limit: string): void {
    const message = `Cannot accept a connection from ${host}: too many are open (${limit})`
    this.#log.log('warn', 'connection.refused', message, { host })
  }

  /** Calls `serve` when the rate limits allow it, unless they close the connection. */
  #applyRateLimit(peer: Connection | TlsPeer, serve: () => void): void {
    const host = peer.remoteHost
    const verdict = this.#options.limits.checkRate(host)
    if (verdict === null) return serve()
    this.#waiting.add(peer, verdict, serve)
    if (verdict.refusedBy === null) return
    const message = `Cannot accept a connection from ${host}: connections are opened too fast (see ${verdict.refusedBy})`
    this.#log.log('warn', 'connection.throttled', message, { host })
  }

  /** @param principal of the client's certificate, if that names the client */
  #serve(connection: Connection, principal: string | null, acceptedMs?: number): void {
    const { sasl } = this.#options.security
    const { limits, io, admission, buffers } = this.#options
    const anonymous = anonymousSession(this.name, connection.remoteHost)
    const client = new ClientConnection({
      connection,
      session: principal === null ? anonymous : { ...anonymous, principal, proof: 'certificate' },
      authenticate: sasl && ((it) => new Authenticator(sasl, io.clock, it, anonymous, acceptedMs)),
      clock: io.clock,
      admission,
      isToController: this.#options.isOfController,
      buffers,
      frameBytesMax: limits.frameBytesMax,
      newStart: this.#options.newStart,
      onProblem: (it, problem) => this.#onProblem(it, problem),
      onClosed: (it) => this.#onClosed(it),
    })
    if (limits.hasPeers && this.#whyFull(connection, this.#clients.size) !== null)
      this.#overflow.add(client)
    if (this.#holdsAppends) client.holdAppends(true)
    this.#clients.set(client, null)
  }

  #onProblem(client: ClientConnection, problem: FrameProblem | Error): void {
    if (problem instanceof TooManyConnections)
      return this.#refuse(
        client.remoteHost,
        'the rest is kept for brokers; see max.connections and ulimit -n',
      )
    if (problem instanceof UnsupportedRequest) {
      return this.#options.unsupported.note(client.session, problem.header, problem.message)
    }
    const { remoteHost, remotePort } = client
    const message = `${problem.message}; closing the connection from ${remoteHost}:${remotePort}`
    if (problem instanceof LeaderInDoubt)
      return this.#log.log('info', 'connection.leader_in_doubt', message, { listener: this.name })
    const isBadInput = problem instanceof WireError && !(problem instanceof UnwritableError)
    if (problem instanceof Error && !isBadInput) {
      const { stack = '' } = problem
      // This is our bug. Limit the log rate per source location, so one bug cannot hide another.
      const place = stack.split('\n').slice(1, 3).join()
      const fields = { listener: this.name, stack }
      this.#log.log('error', 'request.failed', message, fields, `request.failed${place}`)
      return
    }
    const kind = problem instanceof Error ? problem.name : problem.kind
    this.#log.log('warn', `connection.bad_input.${kind}`, message, { listener: this.name })
  }

  #onClosed(client: ClientConnection): void {
    this.#clients.delete(client)
    this.#overflow.delete(client)
    // A handshake that led to no login counts like a failed one.
    if (this.#options.security.protocol === 'SASL_SSL' && client.session.proof === 'none') {
      this.handshakes?.pacer.charge(client.remoteHost)
    }
    this.#release(client.remoteHost)
  }

  #release(host: string): void {
    const left = (this.#countByHost.get(host) ?? 1) - 1
    if (left === 0) this.#countByHost.delete(host)
    else this.#countByHost.set(host, left)
  }

  #scheduleSweep(): void {
    const { clock } = this.#options.io
    this.#sweep = clock.after(SWEEP_MS, () => {
      const now = clock.monotonicMs()
      for (const [client, stallBefore] of this.#clients) {
        const { awaitedResource } = client
        if (awaitedResource !== null) this.#options.admission.saturation.record(awaitedResource)
        const stall = stallOf(client, stallBefore)
        const reason = this.#evictionReason(client, now, stall)
        if (reason !== null) this.#evict(client, reason)
        else if (stall !== stallBefore) this.#clients.set(client, stall)
      }
      this.handshakes?.pacer.prune()
      this.#scheduleSweep()
    })
  }

  /** Returns why the connection must close (empty if it is just idle), or null to keep it. */
  #evictionReason(client: ClientConnection, now: number, stall: Stall | null): string | null {
    const { limits } = this.#options
    const { frameStartedMs, reader } = client.stream
    if (frameStartedMs !== null) {
      const elapsedMs = now - frameStartedMs
      const expectedBytes = (elapsedMs / 1000) * FRAME_BYTES_PER_SECOND_MIN
      if (elapsedMs > FRAME_MS_MAX && reader.frameBytes < expectedBytes) {
        return 'its frame takes too long'
      }
    }
    if (stall !== null && stall.sweeps >= STALL_SWEEPS_MAX) {
      return `it stands still while others wait for the ${client.withheldBytes} bytes that it holds`
    }
    if (client.throttle.isHolding) {
      const isAbandoned = now - client.lastActiveMs > HELD_MS_MAX
      return isAbandoned ? `a quota has held its request for ${HELD_MS_MAX} ms` : null
    }
    if (client.throttle.isDelayed) client.lastActiveMs = now
    return now - client.lastActiveMs > limits.idleMsMax ? '' : null
  }

  /** Closes the connection, and logs a warning unless `reason` is empty. */
  #evict(client: ClientConnection, reason: string): void {
    if (reason !== '') {
      const message = `Closing the connection from ${client.remoteHost}:${client.remotePort}: ${reason}`
      this.#log.log('warn', 'connection.too_slow', message, { listener: this.name })
    }
    client.destroy()
  }
}

function stallOf(
  { withheldBytes, movedBytes }: ClientConnection,
  before: Stall | null,
): Stall | null {
  if (withheldBytes <= FREE_REQUEST_BYTES) return null
  if (before === null || movedBytes - before.movedBytes >= PROGRESS_BYTES)
    return { movedBytes, sweeps: 0 }
  return { ...before, sweeps: before.sweeps + 1 }
}
