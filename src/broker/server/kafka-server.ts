/**
 * The network server of a node, like SocketServer in Apache Kafka: opens and closes the listeners,
 * and connects them to the API handlers.
 */
import { planListeners } from '#kafka/metadata'
import type { QuotaManager } from '#kafka/security/quotas'
import { Admission } from './admission/admission.ts'
import { Dispatcher } from './connections/dispatch.ts'
import type { Dispatch } from './connections/dispatch.ts'
import { Listener } from './connections/listener.ts'
import type { ListenerLimits, ListenerOptions } from './connections/listener.ts'
import { UnsupportedRequestLog } from './connections/unsupported-requests.ts'
import type { Handler, ConnectionContext } from './handler.ts'
import { registerAdmissionMetrics } from './metrics/admission-metrics.ts'
import { registerQuotaMetrics } from './metrics/quota-metrics.ts'
import { RequestMetrics } from './metrics/request-metrics.ts'
import { ConnectionRates } from './quotas/connection-rates.ts'
import { RefusedWrites } from './refusals/refused-writes.ts'
import type { ListenerAddress, NodeServices } from './services.ts'

/** A group of listeners that serve the same APIs to the same kind of client. */
export interface ListenerGroup<Services extends NodeServices = NodeServices> {
  /**
   * Creates a middleware for each connection, which sees its requests before the dispatcher does.
   */
  readonly middleware?: (next: Dispatch) => Dispatch
  readonly listeners: readonly ListenerAddress[]
  readonly handlers: readonly Handler<Services>[]
  readonly services: Services
  /** Set only for listeners on which client quotas (byte rate and request time) apply. */
  readonly quotas?: QuotaManager
  /**
   * True for controller listeners. Their Raft votes and broker heartbeats never queue behind client
   * requests.
   */
  readonly isControllerListener?: boolean
}

/** A group of listeners whose ports are bound. */
export interface OpenListenerGroup {
  /** Bound ports by listener name. */
  readonly ports: ReadonlyMap<string, number>
  /** The names of the listeners that accept connections only from this machine. */
  readonly localListenerNames: ReadonlySet<string>
  /**
   * Stops starting requests that append records. Resolves when those in flight have their
   * responses.
   */
  pauseAppends(): Promise<void>
  resumeAppends(): void
  /** Closes the connections whose oldest request is still unanswered after `waitMs`. */
  closeStuckConnections(waitMs: number): void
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
const MEMORY_FRACTION = 1 / 8

function requestMemoryBytesMax(node: NodeServices): number {
  const { requestMemoryBytesMax: configured } = node.settings
  if (node.brokerSettings().isSet('queued.max.request.bytes')) return configured
  return Math.min(configured, (node.io.memoryBytesMax ?? Infinity) * MEMORY_FRACTION)
}

/**
 * The memory that a connection may use outside the memory limit for requests and responses: its own
 * objects and the first 16 KiB of a request.
 */
const CONNECTION_BYTES = 32 * 1024
/** What OpenSSL and Node add for a TLS connection. */
const TLS_BYTES = 64 * 1024

function connectionsMax(node: NodeServices, { name, security }: ListenerAddress): number {
  const key = 'max.connections'
  const settings = node.brokerSettings()
  const listenerLimit = settings.isSetForListener(name, key)
    ? settings.getForListener(name, key)
    : null
  if (settings.isSet(key)) return Math.min(node.settings.connectionsMax, listenerLimit ?? Infinity)
  const sizeBytes = CONNECTION_BYTES + (security?.tls ? TLS_BYTES : 0)
  const countAllowedByMemory = Math.floor((node.io.memoryBytesMax ?? Infinity) / sizeBytes)
  return listenerLimit ?? Math.min(node.settings.connectionsMax, countAllowedByMemory)
}

function limitsOf(
  node: NodeServices,
  address: ListenerAddress,
  rates: ConnectionRates,
): ListenerLimits {
  const isInterBroker = planListeners(node.brokerSettings()).plan.interBrokerName === address.name
  return {
    frameBytesMax: node.settings.requestBytesMax,
    // Getters, because dynamic broker configs can change these limits at runtime.
    get connectionsMax() {
      return connectionsMax(node, address)
    },
    connectionsPerHostMax: (host) => node.settings.connectionsPerHostMax(host),
    idleMsMax: node.settings.connectionsIdleMsMax,
    recordConnectionAndGetDelay: (host) => rates.admit(address.name, host),
    get isSharedWithBrokers() {
      return isInterBroker && node.image().cluster.brokers.size > 1
    },
  }
}

function connectionCountOf(listeners: readonly Listener[]): number {
  return listeners.reduce((sum, { connectionCount }) => sum + connectionCount, 0)
}

/**
 * The listeners of one node and what they share: metrics, and admission control, which limits the
 * memory of the requests in flight and schedules them.
 */
export class KafkaServer {
  readonly #listeners: Listener[] = []
  readonly #node: NodeServices
  readonly #metrics: RequestMetrics
  readonly #connectionRates: ConnectionRates
  readonly #unsupportedRequestLog: UnsupportedRequestLog
  readonly admission: Admission
  readonly refusedWrites: RefusedWrites
  #isServing = false
  #startServing: () => void = () => {}
  readonly #servingStarted = new Promise<void>((resolve) => {
    this.#startServing = resolve
  })

  constructor(node: NodeServices) {
    const { io } = node
    this.#node = node
    this.#metrics = new RequestMetrics(io.telemetry.metrics)
    this.admission = new Admission(io.clock, requestMemoryBytesMax(node))
    this.#connectionRates = new ConnectionRates(node)
    this.#unsupportedRequestLog = new UnsupportedRequestLog(io)
    this.refusedWrites = new RefusedWrites(node)
    registerAdmissionMetrics(io, this.admission)
    registerQuotaMetrics(node, this.#connectionRates)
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
      help: 'Open client connections',
      kind: 'gauge',
      collect: () => [{ value: connectionCountOf(this.#listeners) }],
    })
    io.telemetry.metrics.register({
      name: 'kafka_server_socket_server_metrics_connection_count',
      help: "Open client connections by listener, under the name that Strimzi's dashboards use",
      kind: 'gauge',
      labels: ['listener'],
      collect: () =>
        // Sum by name, because the web console's internal port reuses the name of another listener.
        Array.from(
          Map.groupBy(this.#listeners, ({ name }) => name),
          ([listener, sameName]) => ({
            labels: { listener },
            value: connectionCountOf(sameName),
          }),
        ),
    })
  }

  /**
   * Binds a group of listeners. If one fails, closes the others and rejects with NetworkError.
   *
   * @param deferUntilServing if true, requests are queued until {@link serve} is called
   */
  async open<Services extends NodeServices>(
    listenerGroup: ListenerGroup<Services>,
    { deferUntilServing }: { deferUntilServing: boolean },
  ): Promise<OpenListenerGroup> {
    const { listeners, handlers, services, quotas, middleware = (next) => next } = listenerGroup
    const { isControllerListener = false } = listenerGroup
    const dispatcher = new Dispatcher(services, handlers, this.#metrics, this.admission, quotas)
    const newDispatch = () =>
      deferUntilServing ? this.#deferUntilServing(middleware(dispatcher)) : middleware(dispatcher)
    const ready = deferUntilServing ? this.#servingStarted : Promise.resolve()
    const created = listeners.map((address) =>
      this.#createListener(address, newDispatch, { ready, isControllerListener }),
    )
    this.#listeners.push(...created)
    const close = async (): Promise<void> => {
      const shouldDrain = this.#isServing && !isControllerListener
      await Promise.all(created.map((listener) => listener.close(shouldDrain)))
    }
    try {
      for (const listener of created) await listener.open()
    } catch (error) {
      await close()
      throw error
    }
    return {
      ports: new Map(created.map(({ name, port }) => [name, port])),
      localListenerNames: new Set(created.filter(({ isLocal }) => isLocal).map(({ name }) => name)),
      pauseAppends: async () => {
        if (this.#isServing) await Promise.all(created.map((listener) => listener.pauseAppends()))
      },
      resumeAppends: () => created.forEach((listener) => listener.resumeAppends()),
      closeStuckConnections: (waitMs) =>
        created.forEach((listener) => void listener.closeStuckConnections(waitMs)),
      close,
    }
  }

  /** Starts handling requests, including those that have been waiting. */
  serve(): void {
    this.#isServing = true
    this.#startServing()
  }

  #deferUntilServing(dispatch: Dispatch): Dispatch {
    return {
      start: (frame, origin) => {
        if (this.#isServing) return dispatch.start(frame, origin)
        return { response: this.#servingStarted.then(() => dispatch.start(frame, origin).response) }
      },
    }
  }

  #createListener(
    address: ListenerAddress,
    newDispatch: () => Dispatch,
    options: Pick<ListenerOptions, 'ready' | 'isControllerListener'>,
  ): Listener {
    const { io, buffers } = this.#node
    const unsupportedRequestLog = this.#unsupportedRequestLog
    const listener: Listener = new Listener({
      security: { protocol: 'PLAINTEXT', tls: null },
      ...address,
      ...options,
      io,
      limits: limitsOf(this.#node, address, this.#connectionRates),
      admission: this.admission,
      aliveBrokerIds: () =>
        this.#node
          .image()
          .cluster.aliveBrokers()
          .map(({ id }) => id),
      buffers,
      unsupportedRequestLog,
      createRequestDispatcher: (client) => {
        const dispatch = newDispatch()
        const onDisconnect: ConnectionContext['onDisconnect'] = (handler) =>
          client.onceClosed(handler)
        const identifyCaller: ConnectionContext['identifyCaller'] = (caller) =>
          listener.identifyCaller(client, caller)
        return (frame, request) =>
          dispatch.start(frame, {
            session: client.session,
            scheduler: client.scheduler,
            identifyCaller,
            onDisconnect,
            memory: request.memory,
            order: request,
            // No throttling before authentication, or all authenticating clients would share the
            // quota of the user ANONYMOUS.
            throttle: client.isAuthenticating ? null : client.throttle,
            unsupportedRequestLog,
            refusedWriteTracker: this.refusedWrites,
          })
      },
    })
    return listener
  }
}
