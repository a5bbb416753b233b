/**
 * One listening address: accepts connections within the limits, hands their frames to the
 * dispatcher, and closes those that are idle or too slow to finish a frame.
 */
import type { BufferPool } from '../../base/index.ts'
import { LogLimiter, tlsOf } from '../../io/index.ts'
import type {
  Connection,
  Io,
  Listener as NetworkListener,
  Timer,
  TlsPeer,
  Turns,
} from '../../io/index.ts'
import { anonymousSession } from '../../security/index.ts'
import type { ListenerSecurity } from '../../security/index.ts'
import { UnwritableError, WireError } from '../../wire/index.ts'
import { ClientConnection } from './client-connection.ts'
import type { ClientConnectionOptions } from './client-connection.ts'
import type { FrameProblem } from '../../rpc/index.ts'
import type { MemoryBudget } from './memory-budget.ts'
import { UnsupportedRequest } from './unsupported-requests.ts'
import type { UnsupportedLog } from './unsupported-requests.ts'
import type { Admission } from '../quotas/connection-rates.ts'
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
 * While memory is short, a connection that holds more than this must transfer at least
 * {@link MOVED_BYTES_MIN} between two sweeps.
 */
const HELD_BYTES_ALWAYS = 16 * 1024
const MOVED_BYTES_MIN = 1024 * 1024

export interface ListenerLimits {
  readonly frameBytesMax: number
  readonly connectionsMax: number
  connectionsPerHostMax(host: string): number
  readonly idleMsMax: number
  /** Counts a new connection against the rate limits. Null: it is served at once. */
  admission(host: string): Admission | null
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
  readonly budget: MemoryBudget
  readonly turns: Turns
  readonly buffers: BufferPool
  readonly unsupported: UnsupportedLog
  /** Makes the function that starts the requests of one connection. */
  newStart(): ClientConnectionOptions['start']
}

export class Listener {
  readonly name: string
  /** Null without TLS. */
  readonly handshakes: TlsHandshakes | null
  readonly #options: ListenerOptions
  /** Each client's transferred bytes at the last sweep; -Infinity if it held little memory then. */
  readonly #clients = new Map<ClientConnection, number>()
  readonly #countByHost = new Map<string, number>()
  readonly #log: LogLimiter
  readonly #waiting: WaitingConnections
  #network: NetworkListener | null = null
  #sweep: Timer | null = null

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

  /** Binds the address. Rejects with NetworkError. */
  async open(): Promise<void> {
    const { host, port, io } = this.#options
    const { handshakes } = this
    this.#network = await (handshakes === null
      ? io.network.listen({ host, port }, (connection) => {
          if (this.#admit(connection)) this.#atRate(connection, () => this.#serve(connection, null))
        })
      : tlsOf(io.network).listen({ host, port }, (peer) => {
          if (this.#admit(peer)) this.#atRate(peer, () => handshakes.add(peer))
        }))
    this.#scheduleSweep()
  }

  /** Stops accepting and closes all connections. */
  async close(): Promise<void> {
    this.#sweep?.cancel()
    this.#sweep = null
    const closed = this.#network?.close()
    for (const client of this.#clients.keys()) client.destroy()
    this.#waiting.close()
    this.handshakes?.close()
    await closed
  }

  /** Counts the connection, or closes it if there are too many. */
  #admit(connection: Connection | TlsPeer): boolean {
    const { limits } = this.#options
    const host = connection.remoteHost
    const ofHost = this.#countByHost.get(host) ?? 0
    const isFull = this.connectionCount >= limits.connectionsMax
    if (isFull || ofHost >= limits.connectionsPerHostMax(host)) {
      const limit = isFull
        ? `${this.connectionCount}, see max.connections`
        : `${ofHost} from there, see max.connections.per.ip`
      this.#log.log(
        'warn',
        'connection.refused',
        `Cannot accept a connection from ${host}: too many are open (${limit})`,
        { host },
      )
      connection.destroy()
      return false
    }
    this.#countByHost.set(host, ofHost + 1)
    return true
  }

  /** Calls `serve` when the rate limits allow it, unless they close the connection. */
  #atRate(peer: Connection | TlsPeer, serve: () => void): void {
    const host = peer.remoteHost
    const admission = this.#options.limits.admission(host)
    if (admission === null) return serve()
    this.#waiting.add(peer, admission, serve)
    if (admission.refusedBy === null) return
    const message = `Cannot accept a connection from ${host}: connections are opened too fast (see ${admission.refusedBy})`
    this.#log.log('warn', 'connection.throttled', message, { host })
  }

  /** @param principal of the client's certificate, if that names the client */
  #serve(connection: Connection, principal: string | null, acceptedMs?: number): void {
    const { sasl } = this.#options.security
    const { limits, io, budget, turns, buffers } = this.#options
    const anonymous = anonymousSession(this.name, connection.remoteHost)
    const client = new ClientConnection({
      connection,
      session: principal === null ? anonymous : { ...anonymous, principal, proof: 'certificate' },
      authenticate: sasl && ((it) => new Authenticator(sasl, io.clock, it, anonymous, acceptedMs)),
      clock: io.clock,
      budget,
      turns,
      buffers,
      frameBytesMax: limits.frameBytesMax,
      start: this.#options.newStart(),
      onProblem: (it, problem) => this.#onProblem(it, problem),
      onClosed: (it) => this.#onClosed(it),
    })
    this.#clients.set(client, -Infinity)
  }

  #onProblem(client: ClientConnection, problem: FrameProblem | Error): void {
    if (problem instanceof UnsupportedRequest) {
      return this.#options.unsupported.note(client.session, problem.header, problem.message)
    }
    const { remoteHost, remotePort } = client
    const message = `${problem.message}; closing the connection from ${remoteHost}:${remotePort}`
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
      for (const [client, movedBytesBefore] of this.#clients) {
        const heldBytes = client.bytesHeldByPeer
        const isMoving = client.movedBytes - movedBytesBefore >= MOVED_BYTES_MIN
        const reason = this.#overdue(client, now, isMoving ? 0 : heldBytes)
        if (reason !== null) this.#evict(client, reason)
        else {
          const holdsMuch = heldBytes > HELD_BYTES_ALWAYS
          this.#clients.set(client, holdsMuch ? client.movedBytes : -Infinity)
        }
      }
      this.handshakes?.pacer.prune()
      this.#scheduleSweep()
    })
  }

  /**
   * Returns why the connection must close (empty if it is just idle), or null to keep it.
   *
   * @param stuckBytes memory that the connection holds without making progress
   */
  #overdue(client: ClientConnection, now: number, stuckBytes: number): string | null {
    const { limits, budget } = this.#options
    const { frameStartedMs } = client
    if (frameStartedMs !== null) {
      const elapsedMs = now - frameStartedMs
      const expectedBytes = (elapsedMs / 1000) * FRAME_BYTES_PER_SECOND_MIN
      if (elapsedMs > FRAME_MS_MAX && client.frameBytes < expectedBytes) {
        return 'its frame takes too long'
      }
    }
    if (budget.isExhausted && stuckBytes > HELD_BYTES_ALWAYS) {
      return `memory is short, and it moves too little of the ${stuckBytes} bytes that it holds`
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
