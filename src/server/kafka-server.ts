import { planListeners } from '../metadata/index.ts'
import { Admission } from './admission/admission.ts'
import { Dispatcher } from './connections/dispatch.ts'
import type { Dispatch } from './connections/dispatch.ts'
import type { Handler, Origin } from './handler.ts'
import { Listener } from './connections/listener.ts'
import type { ListenerLimits, ListenerOptions } from './connections/listener.ts'
import { UnsupportedLog } from './connections/unsupported-requests.ts'
import type { QuotaLedger } from '../security/quotas/index.ts'
import { ConnectionRates } from './quotas/connection-rates.ts'
import { registerAdmissionMetrics } from './metrics/admission-metrics.ts'
import { registerQuotaMetrics } from './metrics/quota-metrics.ts'
import { RequestMetrics } from './metrics/request-metrics.ts'
import { RefusedWrites } from './refusals/refused-writes.ts'
import type { ListenerAddress, NodeServices } from './services.ts'

/** Listeners that serve the same APIs to the same kind of client. */
export interface Endpoint<Services extends NodeServices = NodeServices> {
  /**
   * Creates a middleware for each connection, which sees its requests before the dispatcher does.
   */
  readonly front?: (next: Dispatch) => Dispatch
  readonly listeners: readonly ListenerAddress[]
  readonly handlers: readonly Handler<Services>[]
  readonly services: Services
  /** Only for listeners on which the quotas of bytes and request time apply. */
  readonly quotas?: QuotaLedger
  /**
   * True for controller listeners. Their votes and heartbeats never queue behind client requests.
   */
  readonly isOfController?: boolean
}

export interface OpenEndpoint {
  /** Bound ports by listener name. */
  readonly ports: ReadonlyMap<string, number>
  /** Names of the listeners to which only this machine can connect. */
  readonly local: ReadonlySet<string>
  /**
   * Stops starting requests that append records. Resolves when those in flight have their
   * responses.
   */
  holdAppends(): Promise<void>
  resumeAppends(): void
  /**
   * A broker first drains its in-flight requests. A controller does not, so that it can resign
   * quickly.
   */
  close(): Promise<void>
}

/**
 * The share of the process's memory for requests and responses, unless `queued.max.request.bytes`
 * is set. V8's heap, temporary copies and kernel buffers need the rest.
 */
const MEMORY_SHARE = 1 / 8

function requestMemoryBytesMax(node: NodeServices): number {
  const { requestMemoryBytesMax: configured } = node.settings
  if (node.brokerSettings().isSet('queued.max.request.bytes')) return configured
  return Math.min(configured, (node.io.memoryBytesMax ?? Infinity) * MEMORY_SHARE)
}

/**
 * What a connection may hold outside the memory budget: its own objects and the first 16 KiB of a
 * frame.
 */
const CONNECTION_BYTES = 32 * 1024
/** What OpenSSL and Node add for a TLS connection. */
const TLS_BYTES = 64 * 1024

function connectionsMax(node: NodeServices, { name, security }: ListenerAddress): number {
  const key = 'max.connections'
  const settings = node.brokerSettings()
  const own = settings.isSetForListener(name, key) ? settings.getForListener(name, key) : null
  if (settings.isSet(key)) return Math.min(node.settings.connectionsMax, own ?? Infinity)
  const sizeBytes = CONNECTION_BYTES + (security?.tls ? TLS_BYTES : 0)
  const fitting = Math.floor((node.io.memoryBytesMax ?? Infinity) / sizeBytes)
  return own ?? Math.min(node.settings.connectionsMax, fitting)
}

function limitsOf(
  node: NodeServices,
  address: ListenerAddress,
  rates: ConnectionRates,
): ListenerLimits {
  const isInterBroker = planListeners(node.brokerSettings()).plan.interBrokerName === address.name
  return {
    frameBytesMax: node.settings.requestBytesMax,
    // The cluster may change these while the node runs.
    get connectionsMax() {
      return connectionsMax(node, address)
    },
    connectionsPerHostMax: (host) => node.settings.connectionsPerHostMax(host),
    idleMsMax: node.settings.connectionsIdleMsMax,
    checkRate: (host) => rates.admit(address.name, host),
    get hasPeers() {
      return isInterBroker && node.image().cluster.brokers.size > 1
    },
  }
}

function connectionCountOf(listeners: readonly Listener[]): number {
  return listeners.reduce((sum, { connectionCount }) => sum + connectionCount, 0)
}

/**
 * The listeners of one node and what they share: metrics, and the admission of requests.
 */
export class KafkaServer {
  readonly #listeners: Listener[] = []
  readonly #node: NodeServices
  readonly #metrics: RequestMetrics
  readonly #rates: ConnectionRates
  readonly #unsupported: UnsupportedLog
  readonly admission: Admission
  readonly refusedWrites: RefusedWrites
  #isServing = false
  #startServing: () => void = () => {}
  readonly #serving = new Promise<void>((resolve) => {
    this.#startServing = resolve
  })

  constructor(node: NodeServices) {
    const { io } = node
    this.#node = node
    this.#metrics = new RequestMetrics(io.telemetry.metrics)
    this.admission = new Admission(io.clock, requestMemoryBytesMax(node))
    this.#rates = new ConnectionRates(node)
    this.#unsupported = new UnsupportedLog(io)
    this.refusedWrites = new RefusedWrites(node)
    registerAdmissionMetrics(io, this.admission)
    registerQuotaMetrics(node, this.#rates)
    io.telemetry.metrics.register({
      name: 'highwater_tls_handshakes_total',
      help: 'TLS handshakes by result: ok, or the kind of failure',
      kind: 'counter',
      labels: ['listener', 'result'],
      collect: () =>
        this.#listeners.flatMap(({ name, handshakes }) =>
          Object.entries(handshakes?.counts ?? {}).map(([result, value]) => ({
            labels: { listener: name, result },
            value,
          })),
        ),
    })
    io.telemetry.metrics.register({
      name: 'kafka_server_socketservermetrics_connection_count',
      help: 'Open connections of clients',
      kind: 'gauge',
      collect: () => [{ value: connectionCountOf(this.#listeners) }],
    })
    io.telemetry.metrics.register({
      name: 'kafka_server_socket_server_metrics_connection_count',
      help: "The same by listener, in the spelling of Strimzi's dashboards",
      kind: 'gauge',
      labels: ['listener'],
      collect: () =>
        // A console's private port has the name of another listener.
        Array.from(
          Map.groupBy(this.#listeners, ({ name }) => name),
          ([listener, named]) => ({
            labels: { listener },
            value: connectionCountOf(named),
          }),
        ),
    })
  }

  /**
   * Binds the listeners of an endpoint. Rejects with NetworkError, with none left open.
   *
   * @param waits if true, requests wait until {@link serve} is called
   */
  async open<Services extends NodeServices>(
    endpoint: Endpoint<Services>,
    { waits }: { waits: boolean },
  ): Promise<OpenEndpoint> {
    const { listeners, handlers, services, quotas, front = (next) => next } = endpoint
    const { isOfController = false } = endpoint
    const dispatcher = new Dispatcher(services, handlers, this.#metrics, this.admission, quotas)
    const newDispatch = () => (waits ? this.#onceServing(front(dispatcher)) : front(dispatcher))
    const ready = waits ? this.#serving : Promise.resolve()
    const opened = listeners.map((address) =>
      this.#listener(address, newDispatch, { ready, isOfController }),
    )
    this.#listeners.push(...opened)
    const close = async (): Promise<void> => {
      const drains = this.#isServing && !isOfController
      await Promise.all(opened.map((listener) => listener.close(drains)))
    }
    try {
      for (const listener of opened) await listener.open()
    } catch (error) {
      await close()
      throw error
    }
    return {
      ports: new Map(opened.map(({ name, port }) => [name, port])),
      local: new Set(opened.filter(({ isLocal }) => isLocal).map(({ name }) => name)),
      holdAppends: async () => {
        if (this.#isServing) await Promise.all(opened.map((listener) => listener.holdAppends()))
      },
      resumeAppends: () => opened.forEach((listener) => listener.resumeAppends()),
      close,
    }
  }

  /** Starts handling requests, including those that have been waiting. */
  serve(): void {
    this.#isServing = true
    this.#startServing()
  }

  #onceServing(dispatch: Dispatch): Dispatch {
    return {
      start: (frame, origin) => {
        if (this.#isServing) return dispatch.start(frame, origin)
        return { response: this.#serving.then(() => dispatch.start(frame, origin).response) }
      },
    }
  }

  #listener(
    address: ListenerAddress,
    newDispatch: () => Dispatch,
    traits: Pick<ListenerOptions, 'ready' | 'isOfController'>,
  ): Listener {
    const { io, buffers } = this.#node
    const unsupported = this.#unsupported
    const listener: Listener = new Listener({
      security: { protocol: 'PLAINTEXT', tls: null },
      ...address,
      ...traits,
      io,
      limits: limitsOf(this.#node, address, this.#rates),
      admission: this.admission,
      buffers,
      unsupported,
      newStart: (client) => {
        const dispatch = newDispatch()
        const onDisconnect: Origin['onDisconnect'] = (handler) => client.onceClosed(handler)
        const identify: Origin['identify'] = (caller) => listener.identify(client, caller)
        return (frame, slot) =>
          dispatch.start(frame, {
            session: client.session,
            turns: client.turns,
            identify,
            onDisconnect,
            memory: slot.memory,
            order: slot,
            // Otherwise all logins would share the quota of the user ANONYMOUS.
            throttle: client.isLoggingIn ? null : client.throttle,
            unsupported,
            refusedWrites: this.refusedWrites,
          })
      },
    })
    return listener
  }
}
