/**
 * Keeps a connection to each broker that is not fenced, and tells what becomes of it; who is dead is decided by the controller ({@link Liveness}). When a connection is
 * reset, as the kernel does for a process that was killed, the next one is made at once: a port that *refuses* then belongs to no process any more. Whoever is only
 * slow, paused or cut off neither resets nor refuses.
 *
 * Every broker tells clients no more that a broker leads whose connection broke: who is sent back to a dead leader, as the metadata has it for some milliseconds more,
 * asks again only a second later (librdkafka). Nor does the broker vanish from the list of brokers at once: a client that hears of its new leader and of the end of the
 * old one in the same breath may lose both, and a second more (librdkafka again, which then waits for what it had sent to the old one).
 */
import type { Uuid } from '../base/index.ts'
import { NetworkError } from '../io/index.ts'
import type { Clock, Connection, Network } from '../io/index.ts'
import type { MetadataImage } from '../metadata/index.ts'
import { ApiVersionsRequest, encodeRequest } from '../protocol/index.ts'

export interface BrokerWatchOptions {
  readonly network: Network
  readonly clock: Clock
  readonly nodeId: number
  /** The listener of brokers among themselves. */
  readonly listenerName: string
  /** `connections.max.idle.ms`, which the others are expected to have as well; below 0: connections may be idle for ever. */
  readonly idleMsMax: number
  /** `broker.session.timeout.ms`: after that time the controller knows better whether a broker lives. */
  readonly sessionMs: number
  /**
   * The port of this process refuses connections; told again and again.
   *
   * @param hasWorked a connection to it has worked before: else it may only be closed to this node
   */
  onRefused(broker: { readonly id: number; readonly epoch: number }, hasWorked: boolean): void
}

interface Watched {
  readonly id: number
  readonly epoch: number
  readonly incarnationId: Uuid
  readonly host: string
  readonly port: number
}

const CONNECT_MS_MAX = 1_000
/** So often something is said at least, so that nobody closes the connection for its silence: that would look like a death. */
const PULSE_MS_MAX = 60_000
const PULSE = encodeRequest(ApiVersionsRequest, 0, { correlationId: 0, clientId: 'watch' }, {})
/** After an attempt that told nothing. */
const RETRY_MS = 500
/**
 * The kernel takes a process apart piece by piece: its port may still accept, and reset at once, when its connections are gone. So a new connection must last
 * for a moment to prove something, and one that was reset is made again soon. That does not last long; who goes on like this has too many connections.
 */
const PROOF_MS = 30
const DYING_RETRY_MS = 5
const DYING_MS_MAX = 1_000
/** Clients ask for metadata again at least every second while a leader is missing. */
const GOODBYE_MS = 3_000

/** `lost`: the connection broke, and it is being found out why. */
type Sight = 'unknown' | 'reached' | 'lost' | 'refused'

export class BrokerWatch {
  readonly #options: BrokerWatchOptions
  readonly #watches = new Map<number, Watch>()
  /** When each broker was fenced that had been watched. */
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

  /** True from the moment the connection to the broker breaks until one is made again or the metadata knows better. */
  isLost(brokerId: number): boolean {
    return this.#watches.get(brokerId)?.isLost ?? false
  }

  /** Whether another broker serves, is not shutting down, and can be reached. */
  get hasLivePeer(): boolean {
    return [...this.#watches.values()].some(({ isLost }) => !isLost)
  }

  /** True for a broker that was fenced a moment ago: clients may still hear of it. */
  hasJustLeft(brokerId: number): boolean {
    const leftMs = this.#leftMs.get(brokerId) ?? -Infinity
    return this.#options.clock.monotonicMs() - leftMs < GOODBYE_MS
  }

  /** Tells once more of the ports that refuse: to a controller that has only now become active. */
  tellAgain(): void {
    for (const watch of this.#watches.values()) watch.tell()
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
      const { id, epoch, incarnationId, fenced, inControlledShutdown } = broker
      if (id === this.#options.nodeId || fenced || inControlledShutdown) continue
      const endpoint = broker.endpoints.find(({ name }) => name === this.#options.listenerName)
      if (endpoint === undefined) continue
      const { host, port } = endpoint
      wanted.set(id, { id, epoch, incarnationId, host, port })
    }
    return wanted
  }
}

/** One broker's connection. */
class Watch {
  readonly epoch: number
  #sight: Sight = 'unknown'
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
    void this.#look()
  }

  get isLost(): boolean {
    const isGone = this.#sight === 'lost' || this.#sight === 'refused'
    return isGone && this.#options.clock.monotonicMs() - this.#reachedMs <= this.#options.sessionMs
  }

  /** Says that the port refuses, if it does. */
  tell(): void {
    if (this.#sight === 'refused')
      this.#options.onRefused(this.#broker, this.#reachedMs > -Infinity)
  }

  end(): void {
    this.#isEnded = true
    this.#connection?.destroy()
  }

  async #look(): Promise<void> {
    if (this.#isEnded) return
    const { network, clock } = this.#options
    const { host, port } = this.#broker
    try {
      const connection = await network.connect({ host, port, timeoutMs: CONNECT_MS_MAX })
      if (this.#isEnded) return connection.destroy()
      this.#connection = connection
      const proof = clock.after(PROOF_MS, () => {
        this.#sight = 'reached'
      })
      const pulse = this.#keepAwake(connection)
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

  #keepAwake(connection: Connection): { cancel(): void } {
    const { clock, idleMsMax } = this.#options
    const intervalMs = Math.min(PULSE_MS_MAX, idleMsMax < 0 ? Infinity : idleMsMax / 3)
    const speak = (): void => {
      connection.write(PULSE)
      timer = clock.after(intervalMs, speak)
    }
    let timer = clock.after(intervalMs, speak)
    return { cancel: () => timer.cancel() }
  }

  #failed({ code }: NetworkError): void {
    if (code === 'RESET') return this.#broke()
    this.#lookAgain(code === 'REFUSED' ? 'refused' : 'unknown', RETRY_MS)
    this.tell()
  }

  #broke(): void {
    const nowMs = this.#options.clock.monotonicMs()
    if (this.#sight === 'reached') this.#reachedMs = nowMs
    if (nowMs - this.#reachedMs > DYING_MS_MAX) this.#lookAgain('unknown', RETRY_MS)
    else this.#lookAgain('lost', this.#sight === 'reached' ? 0 : DYING_RETRY_MS)
  }

  #lookAgain(sight: Sight, delayMs: number): void {
    this.#sight = sight
    this.#options.clock.after(delayMs, () => void this.#look())
  }
}
