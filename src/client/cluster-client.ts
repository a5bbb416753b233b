/**
 * Opens and caches connections to the nodes of any Kafka cluster: to any broker, a given broker,
 * the controller, or a coordinator.
 */
import { sleep } from '#foundation/io'
import type { FetchJson, Io } from '#foundation/io'
import type { Decoded, Message } from '#kafka/codec'
import {
  errorCodes,
  FindCoordinatorRequest,
  FindCoordinatorResponse,
  isRetriable,
  MetadataRequest,
  MetadataResponse,
} from '#kafka/protocol'
import { ConnectionCache, NodeConnection } from '#kafka/rpc'
import type { ClientSecurity, Interceptor, SendOptions } from '#kafka/rpc'
import { formatAddress } from './address.ts'
import type { Address } from './address.ts'
import { Backoff, retry } from './backoff.ts'
import { ForeignClusterError } from './cluster-identity.ts'
import { ConnectionPool } from './connection-pool.ts'
import {
  checkError,
  isAuthenticationFailure,
  isTimeout,
  KafkaError,
  AuthenticationError,
  UnreachableError,
} from './errors.ts'

export type ClusterMetadata = Decoded<typeof MetadataResponse>
export type TopicMetadata = ClusterMetadata['topics'][number]

export interface ClientIo extends Pick<Io, 'clock' | 'network' | 'entropy'> {
  /** Reads the HTTP ports of Highwater nodes. */
  readonly fetchJson: FetchJson
}

/** The coordinators whose topic a user may not describe. It asks once, because a broker logs each denial. */
const deniedLookups = new WeakMap<ConnectionPool, readonly string[]>()

/** Repeats a part of `coordinatorTopics`, so that a producer or consumer need not load `metadata`. */
const COORDINATORS = {
  group: { name: '__consumer_offsets', keyType: 0 },
  'transactional id': { name: '__transaction_state', keyType: 1 },
  'share-partition': { name: '__share_group_state', keyType: 2 },
} as const

export class ClusterClient {
  /** Timeout for connecting, for each request, and for all retries of one operation together. */
  readonly timeoutMs: number
  readonly io: ClientIo
  readonly security: ClientSecurity | undefined
  readonly pool: ConnectionPool
  /** Is told when an address leads to another cluster or nowhere, or is silent at an opening. Must not throw. */
  onWarning: ((message: string) => void) | null = null
  /** For the connections that are opened from now on. Forks inherit it. */
  interceptor: Interceptor | undefined
  /**
   * True if the client runs inside the cluster, where the advertised addresses are known to work. It
   * then blames the node, not its address, if it cannot reach one. Forks inherit it.
   */
  isInsideCluster = false
  /** Called by {@link end}. A shared connection stays open then, so nothing else ends a wait on it. */
  readonly onEnd = new Set<() => void>()
  protected readonly checksClusterId: boolean = true
  readonly #clientId: string
  readonly #bootstrap: Iterable<Address>
  readonly #connections = new ConnectionCache()
  #nodes: ReadonlyMap<number, Address> = new Map()
  /** What {@link any} has found behind a silent or foreign address, which would delay each request. */
  #detour: NodeConnection | null = null
  #isPatient = false
  #patient: ClusterClient | null = null
  /** Set by {@link end}. */
  #ended: UnreachableError | null = null

  /** @param pool of clients with the same `bootstrap`, `clientId` and `security` */
  constructor(
    io: ClientIo,
    bootstrap: Iterable<Address>,
    timeoutMs: number,
    clientId: string,
    security?: ClientSecurity,
    pool = new ConnectionPool(),
  ) {
    this.pool = pool
    this.security = security
    this.#clientId = clientId
    this.io = io
    this.#bootstrap = bootstrap
    this.timeoutMs = timeoutMs
  }

  /** Another client that shares this one's connections. Each must be closed, and closes only itself. */
  fork(): ClusterClient {
    const { io, timeoutMs, security } = this
    const fork = new ClusterClient(
      io,
      this.#bootstrap,
      timeoutMs,
      this.#clientId,
      security,
      this.pool,
    )
    fork.interceptor = this.interceptor
    fork.isInsideCluster = this.isInsideCluster
    return fork
  }

  /**
   * A fork for a library's calls, which ends with this client. Its reads wait for an unreachable
   * cluster until the timeout, so that a restart fails no call, whichever step it hits.
   */
  get patient(): ClusterClient {
    if (this.#isPatient || this.isEnded) return this
    this.#patient ??= this.fork()
    this.#patient.#isPatient = true
    return this.#patient
  }

  get isPatient(): boolean {
    return this.#isPatient
  }

  /** A connection to some node that answers. Throws {@link UnreachableError}. */
  async any(): Promise<NodeConnection> {
    if (this.#detour?.isClosed === false) return this.#detour
    const { identity } = this.pool
    const failures = new Map<string, Error>()
    if (identity.id === null && this.#mustCheckCluster) await this.#chooseCluster(failures)
    for (const address of [...this.#bootstrap, ...this.#nodes.values()]) {
      const name = formatAddress(address)
      if (failures.has(name)) continue
      try {
        const node = await this.#connect(address)
        // Otherwise the order of the addresses counts, which their owner may change.
        if ([...failures.values()].some((it) => isTimeout(it) || it instanceof ForeignClusterError))
          this.#detour = node
        return node
      } catch (error) {
        failures.set(name, error as Error)
      }
    }
    if (identity.adoptSuccessor([...failures.values()])) return this.any()
    const refusals = [...failures.values()].filter(isAuthenticationFailure)
    if (refusals.length > 0) throw new AuthenticationError(refusals.map(explainRefusal).join('\n'))
    throw new UnreachableError(explain(failures), { cause: new AggregateError(failures.values()) })
  }

  /**
   * A connection to the node with this id, at its address in the latest metadata.
   *
   * @param purpose as for {@link coordinator}
   */
  async node(id: number, purpose = ''): Promise<NodeConnection> {
    if (!this.#nodes.has(id)) await this.metadata([])
    const address = this.#nodes.get(id)
    if (address === undefined)
      throw new KafkaError(errorCodes.BROKER_NOT_AVAILABLE, `reach node ${id}`)
    try {
      return await this.#connect(address, purpose, true)
    } catch (error) {
      if (this.isInsideCluster) throw nodeDownError(id, error)
      const where = formatAddress(address)
      const message = `Cannot reach node ${id}, which the cluster says listens on ${where}: ${(error as Error).message}`
      throw new UnreachableError(message, { cause: error })
    }
  }

  /**
   * A connection to the node at this address.
   *
   * @param purpose as for {@link coordinator}
   */
  at(address: Address, purpose = ''): Promise<NodeConnection> {
    return this.#connect(address, purpose, true)
  }

  /** A connection for admin requests: to the controller, or to a broker that forwards them. */
  async controller(): Promise<NodeConnection> {
    const { controllerId } = await this.metadata([])
    return controllerId >= 0 && this.#nodes.has(controllerId) ? this.node(controllerId) : this.any()
  }

  /** @param topics names; null: all topics; empty: only the brokers */
  async metadata(
    topics: readonly string[] | null,
    allowAutoTopicCreation = false,
    { withPermissions = false } = {},
  ): Promise<ClusterMetadata> {
    const request = {
      topics: topics?.map((name) => ({ name })) ?? null,
      allowAutoTopicCreation,
      includeTopicAuthorizedOperations: withPermissions,
    }
    const ask = () => this.send(MetadataRequest, MetadataResponse, request)
    const answer = await (this.#isPatient ? retry(this, ask) : ask())
    checkError(answer.errorCode, 'read the metadata of the cluster')
    this.pool.identity.note(answer)
    this.#nodes = new Map(answer.brokers.map(({ nodeId, host, port }) => [nodeId, { host, port }]))
    return answer
  }

  /**
   * Returns a topic's metadata once at least one partition has a leader. Waits up to the timeout
   * for leaders and for automatic creation.
   */
  async topic(name: string, allowAutoTopicCreation = false): Promise<TopicMetadata> {
    const backoff = new Backoff(this, this.timeoutMs)
    for (;;) {
      const { topics } = await this.metadata([name], allowAutoTopicCreation)
      const topic = topics[0]
      const errorCode = topic?.errorCode ?? errorCodes.UNKNOWN_TOPIC_OR_PARTITION
      const hasLeaders = topic?.partitions.some(({ leaderId }) => leaderId >= 0) === true
      if (topic !== undefined && errorCode === 0 && hasLeaders) return topic
      const isUnknown = errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION
      const mayCome =
        errorCode === 0 || (isUnknown ? allowAutoTopicCreation : isRetriable(errorCode))
      if (!mayCome || !(await backoff.wait()))
        checkError(errorCode || errorCodes.LEADER_NOT_AVAILABLE, `use topic '${name}'`)
    }
  }

  /**
   * A connection to the coordinator of a group.
   *
   * @param purpose each purpose gets its own connection, because a node responds in order and a
   *   slow request would delay the others
   */
  coordinator(groupId: string, purpose = ''): Promise<NodeConnection> {
    return this.#findCoordinator('group', groupId, purpose)
  }

  /** A connection to the coordinator of a transactional id. */
  transactionCoordinator(transactionalId: string): Promise<NodeConnection> {
    return this.#findCoordinator('transactional id', transactionalId, '')
  }

  /** A connection to the node that stores a share group's state of a partition. Needs CLUSTER_ACTION. */
  shareCoordinator(groupId: string, topicId: string, partition: number): Promise<NodeConnection> {
    return this.#findCoordinator('share-partition', `${groupId}:${topicId}:${partition}`, '')
  }

  /**
   * True if the cluster has never had a group, or a transactional id. Asking for a coordinator would
   * then create the internal topic, and fix its partitions and replicas, which a mere look must not.
   */
  async lacksCoordinatorTopicFor(kind: keyof typeof COORDINATORS): Promise<boolean> {
    const denied = deniedLookups.get(this.pool) ?? []
    if (denied.includes(kind)) return false
    const { topics } = await this.metadata([COORDINATORS[kind].name])
    if (topics[0]?.errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED)
      deniedLookups.set(this.pool, [...denied, kind])
    return topics[0]?.errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION
  }

  async #findCoordinator(
    kind: keyof typeof COORDINATORS,
    key: string,
    purpose: string,
  ): Promise<NodeConnection> {
    const backoff = new Backoff(this, this.timeoutMs)
    for (;;) {
      const node = await this.any()
      const batched = (node.versionOf(FindCoordinatorRequest) ?? 0) >= 4
      const answer = await node.send(FindCoordinatorRequest, FindCoordinatorResponse, {
        key,
        keyType: COORDINATORS[kind].keyType,
        coordinatorKeys: [key],
      })
      const found = batched ? answer.coordinators[0] : answer
      if (found?.errorCode === 0) {
        const opening = this.#connect({ host: found.host, port: found.port }, purpose, true)
        if (!this.isInsideCluster) return opening
        return opening.catch((error: unknown) => Promise.reject(nodeDownError(found.nodeId, error)))
      }
      const errorCode = found?.errorCode ?? errorCodes.COORDINATOR_NOT_AVAILABLE
      if (!isRetriable(errorCode) || !(await backoff.wait())) {
        checkError(errorCode, `find the coordinator of ${kind} '${key}'`, found?.errorMessage)
      }
    }
  }

  /** Sends to any node: for requests that every broker answers or forwards. */
  async send<T, D>(
    request: Message<unknown, D>,
    response: Message<T, unknown>,
    draft: D,
    options?: SendOptions,
  ): Promise<T> {
    return (await this.any()).send(request, response, draft, options)
  }

  /** The time on the monotonic clock. */
  nowMs(): number {
    return this.io.clock.monotonicMs()
  }

  sleep(durationMs: number): Promise<void> {
    if (this.#ended !== null) return Promise.reject(this.#ended)
    return sleep(this.io.clock, durationMs)
  }

  /** Closes the connections that no other client uses. A later request opens new ones. */
  async close(): Promise<void> {
    this.#detour = null
    await Promise.all([this.#connections.dropAll(), this.pool.leave(this), this.#patient?.close()])
  }

  get isEnded(): boolean {
    return this.#ended !== null
  }

  /** Closes for good: whatever still sends or retries fails, so that nothing stays alive. */
  end(): Promise<void> {
    this.#ended ??= new UnreachableError('The client was closed before the cluster had answered')
    for (const handler of this.onEnd) handler()
    void this.#patient?.end()
    return this.close()
  }

  /** @param isAdvertised the cluster has named the address, and no other will do */
  #connect(address: Address, purpose = '', isAdvertised = false): Promise<NodeConnection> {
    if (this.#ended !== null) return Promise.reject(this.#ended)
    const connections = this.pool.cacheFor(this, purpose) ?? this.#connections
    const name = formatAddress(address)
    return connections.get(`${name} ${purpose}`, (signal) => {
      const opening = this.#open(address, signal)
      if (!isAdvertised || this.isInsideCluster) return opening
      if ([...this.#bootstrap].some((it) => formatAddress(it) === name)) return opening
      return this.pool.advertised.watch(this.io.clock, name, opening, signal)
    })
  }

  async #open(address: Address, signal: AbortSignal): Promise<NodeConnection> {
    const { network, clock } = this.io
    const { security, timeoutMs, interceptor } = this
    const options = { network, clock, security, timeoutMs, signal, clientId: this.#clientId }
    const node = await NodeConnection.connect({ ...options, ...address, interceptor })
    if (this.#mustCheckCluster) await this.pool.identity.check(node)
    return node
  }

  /** The first connection to an only address has nothing to be compared with. */
  get #mustCheckCluster(): boolean {
    return (
      this.checksClusterId && (this.pool.identity.id !== null || [...this.#bootstrap].length > 1)
    )
  }

  /** Asks all addresses at once. Adds those that have failed to `failures`, in their order. */
  async #chooseCluster(failures: Map<string, Error>): Promise<void> {
    const addresses = [...this.#bootstrap]
    const errors: Array<Error | undefined> = []
    const openings = addresses.map((address, index) =>
      this.#connect(address).catch((error: Error) => Promise.reject((errors[index] = error))),
    )
    await this.pool.identity.choose(this.io.clock, openings)
    for (const [index, address] of addresses.entries()) {
      if (errors[index] !== undefined) failures.set(formatAddress(address), errors[index])
    }
  }
}

function nodeDownError(id: number, cause: unknown): UnreachableError {
  const { code, message } = cause as Error & { code?: unknown }
  const text = code === 'REFUSED' ? 'is down' : `does not answer. ${message}`
  return new UnreachableError(`Node ${id} ${text}`, { cause })
}

function explainRefusal({ message }: Error): string {
  const isAboutOurs = /alert (certificate|bad certificate|unknown ca)/.test(message)
  const advice =
    ' (the listener wants a client certificate that it trusts: see ssl.keystore.location)'
  return isAboutOurs ? message + advice : message
}

/** Why no bootstrap server answered, and what to do about it. */
function explain(failures: ReadonlyMap<string, Error>): string {
  const reasons = [...failures].map(([address, error]) => reasonOf(address, error))
  const errors = [...failures.values()]
  // Something listens at every address, so another address is not the likely cure.
  if (errors.every(({ name }) => name === 'RpcError')) return reasons.join('\n')
  const isRefused = errors.some((error) => (error as { code?: unknown }).code === 'REFUSED')
  const advice = isRefused
    ? "Start a node with 'highwater start', or name another with --bootstrap host:port."
    : 'Name a reachable Kafka listener with --bootstrap host:port.'
  return `${reasons.join('\n')}\n${advice}`
}

function reasonOf(address: string, error: Error): string {
  if ((error as { code?: unknown }).code === 'REFUSED') return `Nothing listens on ${address}.`
  if (error.name !== 'RpcError') return `${error.message}.`
  if (isTimeout(error))
    return `${address} accepts connections, but does not answer: ${error.message}. Its process may be suspended, overloaded or still starting.`
  return `${address} does not answer as a Kafka broker does: ${error.message}. Is it a listener with TLS or SASL, or another service? A secured listener needs --command-config FILE, with its security.protocol and perhaps a client certificate.`
}
