/**
 * One listening address: accepts connections within the limits, hands their frames to the
 * dispatcher, and closes those that are idle or too slow to finish a frame.
 */
import { msUntilNextMultiple } from '#foundation/base'
import type { BufferPool } from '#foundation/base'
import { LogLimiter, sleep, tlsOf } from '#foundation/io'
import type { Connection, Io, Listener as NetworkListener, Timer, TlsPeer } from '#foundation/io'
import { UnwritableError, WireError } from '#kafka/codec'
import type { FrameProblem } from '#kafka/rpc'
import { anonymousSession } from '#kafka/security'
import type { ListenerSecurity } from '#kafka/security'
import type { Admission, CallerKind } from '../admission/admission.ts'
import {
  OverflowConnections,
  OVERFLOW_CONNECTIONS_MAX,
  TooManyConnections,
} from '../admission/overflow-connections.ts'
import { UNRESERVED_REQUEST_BYTES } from '../admission/request-memory.ts'
import type { ConnectionDelay } from '../quotas/connection-rates.ts'
import { DelayedConnections } from '../quotas/delayed-connections.ts'
import { Authenticator } from '../sasl/authenticator.ts'
import { TlsHandshakes } from '../tls/tls-handshakes.ts'
import { ClientConnection } from './client-connection.ts'
import type { ClientConnectionOptions } from './client-connection.ts'
import { HungProducers } from './hung-producers.ts'
import { LeadershipUnconfirmedError } from './leadership-unconfirmed.ts'
import { UnsupportedRequest } from './unsupported-requests.ts'
import type { UnsupportedRequestLog } from './unsupported-requests.ts'

/**
 * A partially received frame must be complete within this time, unless it arrives at
 * {@link FRAME_BYTES_PER_SECOND_MIN} or faster.
 */
const FRAME_MS_MAX = 30_000
const FRAME_BYTES_PER_SECOND_MIN = 16 * 1024
/**
 * A connection whose request has been throttled for this long is closed. The socket is not read
 * during the throttling, so we would not notice that the client has disconnected.
 */
const THROTTLED_MS_MAX = 600_000
/** The interval of the sweep, the periodic check for idle, slow and stalled connections. */
const SWEEP_MS = 1_000
/**
 * A client that holds memory for which other connections wait is disconnected if it transfers fewer
 * than `PROGRESS_BYTES` in `STALL_SWEEPS_MAX` sweeps.
 */
const PROGRESS_BYTES = 16 * 1024
const STALL_SWEEPS_MAX = 10
/**
 * How long a node that shuts down waits for in-flight requests to complete. They may be waiting for
 * an fsync or for replication.
 */
const DRAIN_TIMEOUT_MS = 5_000
/** How long the node then waits for its clients to read the responses and close their sockets. */
const LINGER_MS_MAX = 1_000
const STOP_POLL_MS = 2

/**
 * A period in which a client holds memory that others wait for, and makes no progress.
 * `transferredBytes` is the client's total at the start of the period.
 */
interface Stall {
  readonly transferredBytes: number
  /**
   * The duration of the stall. It is counted in sweeps instead of milliseconds, so that a pause of
   * this process does not count against the client.
   */
  readonly sweeps: number
}

export interface ListenerLimits {
  readonly frameBytesMax: number
  readonly connectionsMax: number
  connectionsPerHostMax(host: string): number
  readonly idleMsMax: number
  /**
   * Records a new connection in the connection rate quotas. Returns null if it need not be delayed.
   */
  recordConnectionAndGetDelay(host: string): ConnectionDelay | null
  /** True if other brokers connect here. They must be accepted even at the connection limit. */
  readonly isSharedWithBrokers: boolean
}

export interface ListenerOptions {
  readonly name: string
  readonly host: string
  readonly port: number
  readonly security: ListenerSecurity
  /** TLS handshakes are deferred until this promise resolves. */
  readonly ready: Promise<void>
  readonly io: Io
  readonly limits: ListenerLimits
  readonly admission: Admission
  readonly isControllerListener: boolean
  /** The brokers that are not fenced. */
  readonly aliveBrokerIds: () => readonly number[]
  readonly buffers: BufferPool
  readonly unsupportedRequestLog: UnsupportedRequestLog
  /** Creates, for one connection, the function that dispatches its requests. */
  readonly createRequestDispatcher: ClientConnectionOptions['createRequestDispatcher']
}

export class Listener {
  readonly name: string
  /** Null without TLS. */
  readonly handshakes: TlsHandshakes | null
  readonly #options: ListenerOptions
  /** The open connections, each with its current stall or null. */
  readonly #clients = new Map<ClientConnection, Stall | null>()
  /** Connections accepted beyond the connection limit, because they may come from a broker. */
  readonly #overflow = new OverflowConnections()
  readonly #countByHost = new Map<string, number>()
  readonly #hungProducers = new HungProducers()
  readonly #log: LogLimiter
  readonly #delayedConnections: DelayedConnections
  #serverSocket: NetworkListener | null = null
  #sweepTimer: Timer | null = null
  #areAppendsPaused = false

  constructor(options: ListenerOptions) {
    this.name = options.name
    this.#options = options
    this.#delayedConnections = new DelayedConnections(options.io.clock, (host) =>
      this.#decrementHostCount(host),
    )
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
        onClosed: (host) => this.#decrementHostCount(host),
      })
  }

  /** The bound port; 0 before {@link open}. */
  get port(): number {
    return this.#serverSocket?.port ?? 0
  }

  /** True if only clients on this machine can connect. */
  get isLocal(): boolean {
    return this.#serverSocket?.isLocal ?? false
  }

  get connectionCount(): number {
    return (
      this.#clients.size + this.#delayedConnections.count + (this.handshakes?.pendingCount ?? 0)
    )
  }

  /**
   * Records whether a request came from a client or a node. Throws WireError if the connection must
   * close.
   */
  identifyCaller(client: ClientConnection, caller: CallerKind): void {
    client.identifyCaller(caller)
    this.#overflow.identifyCaller(client, caller)
  }

  /** Binds the address. Rejects with NetworkError. */
  async open(): Promise<void> {
    const { host, port, io } = this.#options
    const { handshakes } = this
    this.#serverSocket = await (handshakes === null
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
  async pauseAppends(): Promise<void> {
    this.#setAppendsPaused(true)
    await this.#waitWhile((client) => client.isAppending, DRAIN_TIMEOUT_MS)
  }

  resumeAppends(): void {
    this.#setAppendsPaused(false)
  }

  /** Closes the connections whose oldest request is still unanswered after `waitMs`. */
  async closeStuckConnections(waitMs: number): Promise<void> {
    const oldest = Array.from(this.#clients.keys(), (it) => [it, it.oldestRequest] as const)
    await sleep(this.#options.io.clock, waitMs)
    for (const [client, request] of oldest)
      if (request !== undefined && client.oldestRequest === request) client.destroy()
  }

  #setAppendsPaused(isPaused: boolean): void {
    this.#areAppendsPaused = isPaused
    for (const client of this.#clients.keys()) client.setAppendsPaused(isPaused)
  }

  /**
   * Stops accepting and closes all connections.
   *
   * @param shouldDrain if true, clients first get the responses to the requests that have started
   */
  async close(shouldDrain: boolean): Promise<void> {
    this.#sweepTimer?.cancel()
    this.#sweepTimer = null
    const closed = this.#serverSocket?.close()
    this.#delayedConnections.close()
    this.handshakes?.close()
    if (shouldDrain) await this.#drain()
    for (const client of this.#clients.keys()) client.destroy()
    await closed
  }

  async #drain(): Promise<void> {
    const { clock } = this.#options.io
    for (const client of this.#clients.keys()) client.drain()
    await this.#waitWhile((client) => client.hasRequestsInFlight, DRAIN_TIMEOUT_MS)
    await this.#waitWhile(
      ({ lastActiveMs }) => clock.monotonicMs() - lastActiveMs < LINGER_MS_MAX,
      LINGER_MS_MAX,
    )
  }

  /** Resolves when `isPending` is false for all clients, or after `waitMs`. */
  async #waitWhile(
    isPending: (client: ClientConnection) => boolean,
    waitMs: number,
  ): Promise<void> {
    const { clock } = this.#options.io
    const deadlineMs = clock.monotonicMs() + waitMs
    while (clock.monotonicMs() < deadlineMs && [...this.#clients.keys()].some(isPending)) {
      await sleep(clock, STOP_POLL_MS)
    }
  }

  /**
   * Counts the connection and returns true, or closes it and returns false if a connection limit is
   * reached.
   */
  #admit(connection: Connection | TlsPeer): boolean {
    const { limits } = this.#options
    const host = connection.remoteHost
    const hostCount = this.#countByHost.get(host) ?? 0
    const mayOverflow =
      limits.isSharedWithBrokers &&
      this.connectionCount - this.#clients.size < OVERFLOW_CONNECTIONS_MAX
    const exceededLimit = mayOverflow ? null : this.#exceededLimit(connection, this.connectionCount)
    if (exceededLimit !== null) {
      this.#refuse(host, exceededLimit)
    } else if (hostCount >= limits.connectionsPerHostMax(host)) {
      this.#logRefusal(host, `${hostCount} from that address, see max.connections.per.ip`)
    } else {
      this.#countByHost.set(host, hostCount + 1)
      return true
    }
    connection.destroy()
    return false
  }

  /**
   * Returns a description of the limit that a new connection exceeds when `count` other connections
   * are open, or null if it exceeds none.
   */
  #exceededLimit({ usesReservedFd }: Connection | TlsPeer, count: number): string | null {
    const { limits, isControllerListener } = this.#options
    if (usesReservedFd === true && !isControllerListener) {
      return 'the remaining file descriptors are reserved for nodes, health checks and files, see ulimit -n'
    }
    const regularCount = count - this.#overflow.count
    return regularCount >= limits.connectionsMax ? `${regularCount}, see max.connections` : null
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
    const delay = this.#options.limits.recordConnectionAndGetDelay(host)
    if (delay === null) return serve()
    this.#delayedConnections.add(peer, delay, serve)
    if (delay.exceededLimit === null) return
    const message = `Cannot accept a connection from ${host}: connections are opened too fast (see ${delay.exceededLimit})`
    this.#log.log('warn', 'connection.throttled', message, { host })
  }

  /** @param principal the principal from the client's TLS certificate, or null if there is none */
  #serve(connection: Connection, principal: string | null, acceptedMs?: number): void {
    const { sasl } = this.#options.security
    const { limits, io, admission, buffers } = this.#options
    const anonymous = anonymousSession(this.name, connection.remoteHost)
    const client = new ClientConnection({
      connection,
      session:
        principal === null ? anonymous : { ...anonymous, principal, authMethod: 'certificate' },
      authenticate:
        sasl &&
        ((saslConnection) =>
          new Authenticator(sasl, io.clock, saslConnection, anonymous, acceptedMs)),
      clock: io.clock,
      admission,
      isControllerListener: this.#options.isControllerListener,
      buffers,
      frameBytesMax: limits.frameBytesMax,
      createRequestDispatcher: this.#options.createRequestDispatcher,
      onProblem: (failedClient, problem) => this.#onProblem(failedClient, problem),
      onClosed: (closedClient) => this.#onClosed(closedClient),
    })
    if (limits.isSharedWithBrokers && this.#exceededLimit(connection, this.#clients.size) !== null)
      this.#overflow.add(client)
    if (this.#areAppendsPaused) client.setAppendsPaused(true)
    this.#clients.set(client, null)
  }

  #onProblem(client: ClientConnection, problem: FrameProblem | Error): void {
    if (problem instanceof TooManyConnections)
      return this.#refuse(
        client.remoteHost,
        'the remaining connections are reserved for brokers; see max.connections and ulimit -n',
      )
    if (problem instanceof UnsupportedRequest) {
      return this.#options.unsupportedRequestLog.warn(
        client.session,
        problem.header,
        problem.message,
      )
    }
    const { remoteHost, remotePort } = client
    const message = `${problem.message}; closing the connection from ${remoteHost}:${remotePort}`
    // The leader lease is expired. The disconnect makes the client ask the other nodes.
    if (problem instanceof LeadershipUnconfirmedError)
      return this.#log.log('info', 'connection.leader_in_doubt', message, { listener: this.name })
    // An UnwritableError means that the broker failed to encode its own message.
    const isBadInput = problem instanceof WireError && !(problem instanceof UnwritableError)
    if (problem instanceof Error && !isBadInput) {
      const { stack = '' } = problem
      // This is a bug in the broker. Rate-limit the log per throw site, so that one bug cannot hide
      // another.
      const throwSite = stack.split('\n').slice(1, 3).join()
      const fields = { listener: this.name, stack }
      this.#log.log('error', 'request.failed', message, fields, `request.failed${throwSite}`)
      return
    }
    const kind = problem instanceof Error ? problem.name : problem.kind
    this.#log.log('warn', `connection.bad_input.${kind}`, message, { listener: this.name })
  }

  #onClosed(client: ClientConnection): void {
    this.#clients.delete(client)
    this.#overflow.delete(client)
    // For rate limiting, a TLS handshake without a successful SASL authentication counts as failed.
    if (this.#options.security.protocol === 'SASL_SSL' && client.session.authMethod === 'none') {
      this.handshakes?.rateLimiter.charge(client.remoteHost)
    }
    this.#decrementHostCount(client.remoteHost)
  }

  #decrementHostCount(host: string): void {
    const remainingCount = (this.#countByHost.get(host) ?? 1) - 1
    if (remainingCount === 0) this.#countByHost.delete(host)
    else this.#countByHost.set(host, remainingCount)
  }

  #scheduleSweep(): void {
    const { clock } = this.#options.io
    this.#sweepTimer = clock.after(msUntilNextMultiple(clock.monotonicMs(), SWEEP_MS), () => {
      const nowMs = clock.monotonicMs()
      this.#hungProducers.observe(this.#options.aliveBrokerIds(), nowMs)
      for (const [client, previousStall] of this.#clients) {
        const { awaitedResource } = client
        if (awaitedResource !== null) this.#options.admission.saturation.record(awaitedResource)
        const stall = updateStall(client, previousStall)
        const reason = this.#evictionReason(client, nowMs, stall)
        if (reason !== null) this.#evict(client, reason)
        else if (this.#hungProducers.seemsHung(client, nowMs)) this.#wake(client)
        else if (stall !== previousStall) this.#clients.set(client, stall)
      }
      this.handshakes?.rateLimiter.prune()
      this.#scheduleSweep()
    })
  }

  /** Returns why the connection must close (empty if it is just idle), or null to keep it. */
  #evictionReason(client: ClientConnection, nowMs: number, stall: Stall | null): string | null {
    const { limits } = this.#options
    const { frameStartedMs, reader } = client.stream
    if (frameStartedMs !== null) {
      const elapsedMs = nowMs - frameStartedMs
      const expectedBytes = (elapsedMs / 1000) * FRAME_BYTES_PER_SECOND_MIN
      if (elapsedMs > FRAME_MS_MAX && reader.frameBytes < expectedBytes) {
        return 'its request is arriving too slowly'
      }
    }
    if (stall !== null && stall.sweeps >= STALL_SWEEPS_MAX) {
      return `it is stalled, and holds ${client.bytesBlockingOthers} bytes of memory that other connections wait for`
    }
    if (client.throttle.isDelayingRequest) {
      const isAbandoned = nowMs - client.lastActiveMs > THROTTLED_MS_MAX
      return isAbandoned ? `a quota has throttled its request for ${THROTTLED_MS_MAX} ms` : null
    }
    if (client.throttle.hasActiveDelay) client.lastActiveMs = nowMs
    return nowMs - client.lastActiveMs > limits.idleMsMax ? '' : null
  }

  #wake(client: ClientConnection): void {
    const message = `Closing the connection from ${client.remoteHost}:${client.remotePort}: its transaction has stalled after a broker was fenced`
    this.#log.log('info', 'connection.transaction_stalled', message, { listener: this.name })
    client.destroy()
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

/**
 * Returns the client's stall after one more sweep, or null if the memory that it holds and others
 * wait for is no more than a small request may use without a reservation.
 */
function updateStall(
  { bytesBlockingOthers, transferredBytes }: ClientConnection,
  before: Stall | null,
): Stall | null {
  if (bytesBlockingOthers <= UNRESERVED_REQUEST_BYTES) return null
  if (before === null || transferredBytes - before.transferredBytes >= PROGRESS_BYTES)
    return { transferredBytes, sweeps: 0 }
  return { ...before, sweeps: before.sweeps + 1 }
}
