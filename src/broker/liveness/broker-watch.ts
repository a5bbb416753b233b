/**
 * Detects dead brokers early by keeping a connection to each unfenced broker. The kernel resets the
 * connections of a killed process. The watch then reconnects at once, and reports a refused
 * connection to the controller, which decides. A slow, paused or partitioned broker neither resets
 * nor refuses: it is left to the failure detector.
 *
 * Metadata responses use the watch to spare librdkafka two delays of one second each:
 * - A broker whose connection broke is no longer named as leader. A client that is sent back to a
 *   dead leader waits before it asks again.
 * - A fenced broker stays in the broker list briefly. A client that sees the new leader and the
 *   old leader's removal together waits for its requests to the old leader.
 */
import { NetworkError } from '#foundation/io'
import type { Clock, Connection, Network } from '#foundation/io'
import { securityProtocolIds } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import { ApiVersionsRequest, encodeRequest } from '#kafka/protocol'
import type { BrokerProcess } from './failure-detector.ts'

export interface BrokerWatchOptions {
  readonly network: Network
  readonly clock: Clock
  readonly nodeId: number
  /** The inter-broker listener. */
  readonly listenerName: string
  /**
   * `connections.max.idle.ms`, which the others are expected to have as well; below 0: connections
   * may be idle for ever.
   */
  readonly idleMsMax: number
  /** `broker.session.timeout.ms`. After this time, the controller's view overrides the watch. */
  readonly sessionMs: number
  /**
   * Called repeatedly while the broker's port refuses connections.
   *
   * @param hasWorked an earlier connection worked; if not, a firewall may be the cause
   */
  onRefused(broker: BrokerProcess, hasWorked: boolean): void
}

interface Watched extends BrokerProcess {
  readonly host: string
  readonly port: number
  /** The listener uses TLS or SASL. */
  readonly isSecured: boolean
}

const CONNECT_MS_MAX = 1_000
/** Longest time between keep-alive requests. A close for idleness would look like a crash. */
const KEEP_ALIVE_MS_MAX = 60_000
const KEEP_ALIVE = encodeRequest(ApiVersionsRequest, 0, { correlationId: 0, clientId: 'watch' }, {})
/**
 * On a secured listener the watch stays silent, because a controller may have no credentials for
 * it. The listener closes such a connection after 10 s, so the watch replaces it before that.
 */
const SILENT_MS_MAX = 4_000
/** Delay after a failed attempt. */
const RETRY_MS = 500
/**
 * The port of a dying process may still accept a connection and reset it at once. So a connection
 * must last `PROOF_MS` to count, and a reset is retried quickly. Resets that continue beyond
 * `DYING_MS_MAX` mean that the broker is at its connection limit.
 */
const PROOF_MS = 30
const DYING_RETRY_MS = 5
const DYING_MS_MAX = 1_000
/** Clients ask for metadata again at least every second while a leader is missing. */
const STILL_LISTED_MS = 3_000

/** `lost`: the connection broke, and the cause is not known yet. */
type Reachability = 'unknown' | 'reached' | 'lost' | 'refused'

export class BrokerWatch {
  readonly #options: BrokerWatchOptions
  readonly #watches = new Map<number, Watch>()
  /** When each formerly watched broker was fenced. */
  readonly #leftMs = new Map<number, number>()
  #isClosed = false

  constructor(options: BrokerWatchOptions) {
    this.#options = options
  }

  /** Follows registrations, fencing and unfencing. */
  update(image: MetadataImage): void {
    if (this.#isClosed) return
    const wanted = this.#wanted(image)
    for (const [id, watch] of this.#watches) {
      if (wanted.get(id)?.epoch === watch.epoch) continue
      this.#end(id, watch)
      this.#leftMs.set(id, this.#options.clock.monotonicMs())
    }
    for (const [id, broker] of wanted) {
      if (!this.#watches.has(id)) this.#watches.set(id, new Watch(this.#options, broker))
    }
  }

  /**
   * True after the connection broke, until it works again, the broker is fenced or a session
   * passes.
   */
  isLost(brokerId: number): boolean {
    return this.#watches.get(brokerId)?.isLost ?? false
  }

  /** Whether another broker serves, is not shutting down, and can be reached. */
  get hasLivePeer(): boolean {
    return [...this.#watches.values()].some(({ isLost }) => !isLost)
  }

  /** True for a broker that was just fenced and should still be listed for clients. */
  hasJustLeft(brokerId: number): boolean {
    const leftMs = this.#leftMs.get(brokerId) ?? -Infinity
    return this.#options.clock.monotonicMs() - leftMs < STILL_LISTED_MS
  }

  /** Repeats the reports of refusing ports, for a controller that has just become active. */
  repeatRefusals(): void {
    for (const watch of this.#watches.values()) watch.reportRefusal()
  }

  close(): void {
    this.#isClosed = true
    for (const [id, watch] of this.#watches) this.#end(id, watch)
  }

  #end(id: number, watch: Watch): void {
    this.#watches.delete(id)
    watch.end()
  }

  #wanted({ cluster }: MetadataImage): Map<number, Watched> {
    const wanted = new Map<number, Watched>()
    for (const broker of cluster.brokers.values()) {
      const { id, epoch, fenced, inControlledShutdown } = broker
      if (id === this.#options.nodeId || fenced || inControlledShutdown) continue
      const endpoint = broker.endpoints.find(({ name }) => name === this.#options.listenerName)
      if (endpoint === undefined) continue
      const { host, port } = endpoint
      const isSecured = endpoint.securityProtocol !== securityProtocolIds.PLAINTEXT
      wanted.set(id, { id, epoch, host, port, isSecured })
    }
    return wanted
  }
}

/** One broker's connection. */
class Watch {
  readonly epoch: number
  #reachability: Reachability = 'unknown'
  readonly #options: BrokerWatchOptions
  readonly #broker: Watched
  #connection: Connection | null = null
  /** When the last connection that had worked broke; -Infinity: none has. */
  #reachedMs = -Infinity
  #isEnded = false

  constructor(options: BrokerWatchOptions, broker: Watched) {
    this.#options = options
    this.#broker = broker
    this.epoch = broker.epoch
    void this.#connect()
  }

  get isLost(): boolean {
    const isGone = this.#reachability === 'lost' || this.#reachability === 'refused'
    return isGone && this.#options.clock.monotonicMs() - this.#reachedMs <= this.#options.sessionMs
  }

  /** Calls `onRefused` if the port currently refuses connections. */
  reportRefusal(): void {
    if (this.#reachability === 'refused')
      this.#options.onRefused(this.#broker, this.#reachedMs > -Infinity)
  }

  end(): void {
    this.#isEnded = true
    this.#connection?.destroy()
  }

  async #connect(): Promise<void> {
    if (this.#isEnded) return
    const { network, clock } = this.#options
    const { host, port } = this.#broker
    try {
      const connection = await network.connect({ host, port, timeoutMs: CONNECT_MS_MAX })
      if (this.#isEnded) return connection.destroy()
      this.#connection = connection
      const proof = clock.after(PROOF_MS, () => {
        this.#reachability = 'reached'
      })
      const pulse = this.#broker.isSecured
        ? this.#replaceLater(connection)
        : this.#keepAwake(connection)
      connection.onData(() => {})
      connection.onClose(() => {
        proof.cancel()
        pulse.cancel()
        this.#connection = null
        this.#broke()
      })
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      if (this.#isEnded) return
      this.#failed(error)
    }
  }

  #replaceLater(connection: Connection): { cancel(): void } {
    const { clock, idleMsMax } = this.#options
    return clock.after(Math.min(SILENT_MS_MAX, idleMsMax < 0 ? Infinity : idleMsMax / 3), () => {
      connection.onClose(() => {})
      connection.destroy()
      this.#reachedMs = clock.monotonicMs()
      void this.#connect()
    })
  }

  #keepAwake(connection: Connection): { cancel(): void } {
    const { clock, idleMsMax } = this.#options
    const intervalMs = Math.min(KEEP_ALIVE_MS_MAX, idleMsMax < 0 ? Infinity : idleMsMax / 3)
    const speak = (): void => {
      connection.write(KEEP_ALIVE)
      timer = clock.after(intervalMs, speak)
    }
    let timer = clock.after(intervalMs, speak)
    return { cancel: () => timer.cancel() }
  }

  #failed({ code }: NetworkError): void {
    if (code === 'RESET') return this.#broke()
    this.#connectLater(code === 'REFUSED' ? 'refused' : 'unknown', RETRY_MS)
    this.reportRefusal()
  }

  #broke(): void {
    const nowMs = this.#options.clock.monotonicMs()
    if (this.#reachability === 'reached') this.#reachedMs = nowMs
    if (nowMs - this.#reachedMs > DYING_MS_MAX) this.#connectLater('unknown', RETRY_MS)
    else this.#connectLater('lost', this.#reachability === 'reached' ? 0 : DYING_RETRY_MS)
  }

  #connectLater(reachability: Reachability, delayMs: number): void {
    this.#reachability = reachability
    this.#options.clock.after(delayMs, () => void this.#connect())
  }
}
