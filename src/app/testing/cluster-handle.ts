/**
 * Implements `TestCluster`, the object that `startCluster` returns, on top of a local cluster or an
 * existing Kafka. `api/cluster.ts` documents its members.
 */
import { counted } from '#foundation/base'
import { OpenedStore } from '#libraries/store'
import type {
  BrokerOptions,
  CloseReport,
  ClusterOptions,
  ClusterTime,
  MoveOptions,
  OpenConnection,
  TestCluster,
  Topics,
} from './api/cluster.ts'
import type {
  Answer,
  AnswerFilter,
  Broker,
  ClusterNode,
  CutSide,
  Fault,
  Outage,
} from './api/faults.ts'
import type { ClientRequest, Group, RequestFilter, Topic } from './api/observing.ts'
import type { ClientSettings, SocketFactory } from './api/security.ts'
import { check, invalid, oneOf, text } from './arguments.ts'
import { CLIENT_SETTINGS } from './client-settings.ts'
import { TestClusterError } from './errors.ts'
import { needsOwnCluster } from './existing-kafka.ts'
import type { ExistingKafka } from './existing-kafka.ts'
import { LocalCluster } from './local/local-cluster.ts'
import { moveLeader } from './local/moves.ts'
import { resetCluster } from './local/reset.ts'
import { skipTime } from './local/skip.ts'
import { GroupHandle } from './observe/group.ts'
import { TopicHandle } from './observe/topic.ts'
import { readTopics } from './options.ts'

type Backend = LocalCluster | ExistingKafka

export class ClusterHandle implements TestCluster {
  declare readonly bootstrap: string
  readonly dir: string | null
  readonly ca: string | null
  readonly schemaRegistryUrl: string | null
  readonly #backend: Backend
  readonly #options: ClusterOptions
  #closing: Promise<CloseReport> | null = null
  #changing: Promise<unknown> = Promise.resolve()

  private constructor(backend: Backend, options: ClusterOptions) {
    this.dir = backend.dir
    const local = backend instanceof LocalCluster ? backend : null
    this.ca = local?.gateway.tls?.ca ?? null
    this.schemaRegistryUrl = local?.registry?.url ?? null
    this.#backend = backend
    this.#options = options
    // It changes with the brokers, and must still be part of `{ ...cluster }`.
    const get = (): string => backend.addresses.join(',')
    Object.defineProperty(this, 'bootstrap', { enumerable: true, get })
  }

  /** Starts the backend and creates the topics. A failure leaves nothing running. */
  static async open(backend: Backend, options: ClusterOptions): Promise<TestCluster> {
    try {
      const topics = readTopics(options.topics ?? [])
      await backend.start(topics)
      return new ClusterHandle(backend, options)
    } catch (error) {
      // Report the error that stopped the start, not a later one from the cleanup.
      await backend.close().catch(() => {})
      throw error
    }
  }

  /** A copy, because some clients shuffle the array that they get. */
  get addresses(): string[] {
    return [...this.#backend.addresses]
  }

  settingsFor<Client extends keyof ClientSettings>(
    client: Client,
    user?: string,
  ): ClientSettings[Client] {
    check('the kind of client', client, oneOf(...Object.keys(CLIENT_SETTINGS)))
    const local = this.#backend instanceof LocalCluster ? this.#backend : null
    const login = local?.users?.login(user) ?? null
    if (login === null && user !== undefined)
      throw invalid('the user', user, "none, or a cluster with the option 'sasl' or 'acls'")
    const socketFactory = local?.transport === 'memory' ? this.socketFactory : null
    if (socketFactory !== null && client !== 'kafkajs' && client !== 'log')
      throw invalid(
        'the kind of client',
        client,
        "'kafkajs' or 'log', because this cluster has no ports",
      )
    const now = local && (() => local.stage.time.nowMs())
    const { addresses, ca } = this
    const world =
      local && socketFactory ? { newIo: () => local.programIo(), Store: OpenedStore } : undefined
    // TLS ends in the gateway, which a program inside the world does not pass.
    const isInside = world !== undefined && client === 'log'
    return CLIENT_SETTINGS[client]({
      addresses,
      ca: isInside ? null : ca,
      login,
      socketFactory,
      now,
      world,
    })
  }

  topic(name: string): Topic {
    check('the name of a topic', name, text)
    return new TopicHandle(this.#backend, name)
  }

  group(id: string): Group {
    check('the id of a group', id, text)
    if (!(this.#backend instanceof LocalCluster)) this.#backend.noteGroup(id)
    return new GroupHandle(this.#backend, id)
  }

  async createTopics(topics: Topics): Promise<void> {
    await this.#backend.createTopics(readTopics(topics))
  }

  async reset(): Promise<void> {
    const topics = readTopics(this.#options.topics ?? [])
    if (this.#backend instanceof LocalCluster)
      return await this.#change('reset()', (local) => resetCluster(local, topics))
    await this.#backend.clear()
    await this.#backend.createTopics(topics)
  }

  close(): Promise<CloseReport> {
    return (this.#closing ??= this.#close())
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  async #close(): Promise<CloseReport> {
    const openConnections = await this.#backend.close()
    const reaction = this.#options.openConnections ?? 'warn'
    if (openConnections.length > 0 && reaction !== 'ignore') {
      const message = describeConnections(openConnections)
      if (reaction === 'throw') throw new TestClusterError('OPEN_CONNECTIONS', message)
      console.warn(message)
    }
    return { openConnections }
  }

  get brokers(): readonly Broker[] {
    return [...this.#own('brokers').nodes.brokers]
  }

  get controllers(): readonly ClusterNode[] {
    return [...this.#own('controllers').nodes.controllers]
  }

  get time(): ClusterTime {
    const local = this.#own('time')
    return { now: () => local.stage.time.nowMs(), skip: (duration) => skipTime(local, duration) }
  }

  broker(id: number): Broker {
    return this.#own('broker()').nodes.broker(id)
  }

  leaderOf(topic: string, partition = 0): Broker {
    return this.#own('leaderOf()').nodes.leaderOf(topic, partition)
  }

  coordinatorOf(group: string): Broker {
    return this.#own('coordinatorOf()').nodes.coordinatorOf(group)
  }

  async moveLeader(topic: string, options: MoveOptions = {}): Promise<Broker> {
    return await this.#change('moveLeader()', (local) => moveLeader(local, topic, options))
  }

  async addBroker(options: BrokerOptions = {}): Promise<Broker> {
    return await this.#change('addBroker()', (local) => local.addBroker(options))
  }

  async removeBroker(broker: Broker | number): Promise<void> {
    await this.#change('removeBroker()', (local) => local.removeBroker(broker))
  }

  requests(filter: RequestFilter = {}): ClientRequest[] {
    return this.#own('requests()').gateway.requests.list(filter)
  }

  cut(one: CutSide, other: CutSide): Fault {
    return this.#own('cut()').cuts.add(one, other)
  }

  async powerCut(target?: Parameters<TestCluster['powerCut']>[0]): Promise<Outage> {
    return await this.#own('powerCut()').nodes.powerCut(target)
  }

  answer(api: string, filter: AnswerFilter, answer: Answer): Fault {
    return this.#own('answer()').gateway.answers.add(api, filter, answer)
  }

  async heal(): Promise<void> {
    await this.#own('heal()').heal()
  }

  readonly connect: TestCluster['connect'] = (address) =>
    this.#own('connect()').gateway.connect(address)

  readonly socketFactory: SocketFactory = ({ onConnect, host, port }) =>
    this.connect({ host, port }).once('connect', onConnect)

  /** Changes run one after the other, because each plans with the topics and brokers that it finds. */
  #change<T>(what: string, work: (local: LocalCluster) => Promise<T>): Promise<T> {
    const done = this.#changing.then(() => work(this.#own(what)))
    this.#changing = done.catch(() => {})
    return done
  }

  #own(what: string): LocalCluster {
    if (!(this.#backend instanceof LocalCluster)) throw needsOwnCluster(what)
    this.#backend.lifetime.check()
    return this.#backend
  }
}

function describeConnections(connections: readonly OpenConnection[]): string {
  const lines = connections.map(({ clientId, broker, lastRequest }) => {
    const client = clientId === null ? 'a client without an id' : `client '${clientId}'`
    return `  ${client} to broker ${broker}, last request: ${lastRequest ?? 'none'}`
  })
  const count = counted(connections.length, 'connection')
  return [
    `Clients left ${count} open. Disconnect them before the test cluster closes:`,
    ...lines,
  ].join('\n')
}
