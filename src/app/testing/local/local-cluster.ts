/** A cluster in this process: production nodes on simulated machines, behind a gateway for clients. */
import { mkdirSync, mkdtempSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { randomUuid } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import type { Clock, Io } from '#foundation/io'
import { configResourceTypes } from '#kafka/metadata'
import type { GroupSettings } from '#kafka/metadata'
import type { ClientSecurity } from '#kafka/rpc'
import { renewSession } from '#broker/coordinators/groups'
import type { GroupCoordinator } from '#broker/coordinators/groups'
import type { ClusterClient } from '#client'
import { alterConfigs, committedOffsets, unregisterBroker } from '#client/admin'
import type { BrokerOptions, ClusterOptions, OpenConnection, TopicOptions } from '../api/cluster.ts'
import type { Broker } from '../api/faults.ts'
import { check, checkFields, integer, text } from '../arguments.ts'
import { CLIENT_ID } from '../backend.ts'
import type { Backend, Subject } from '../backend.ts'
import { closedError, messageOf, TestClusterError } from '../errors.ts'
import { Gateway } from '../gateway/gateway.ts'
import type { Lifetime } from '../lifetime.ts'
import { SingleUseClient } from '../observe/single-use-client.ts'
import { PORT_MAX } from '../options.ts'
import { Stage } from '../stage/stage.ts'
import { Cuts } from './cuts.ts'
import { openHttpPort } from './http-port.ts'
import type { HttpPort } from './http-port.ts'
import { moveReplicasOff } from './moves.ts'
import {
  brokerIds,
  controllerIds,
  FIRST_CONTROLLER_ID,
  LOG_DIR,
  nodeProperties,
  rackOf,
} from './node-config.ts'
import { copyOut } from './node-disk.ts'
import { NodeProcess } from './node-process.ts'
import { Nodes } from './nodes.ts'
import { RegistryPort } from './registry-port.ts'
import { LocalTopics } from './topics.ts'
import { Users } from './users.ts'

/** Vitest and Jest end a test after 5 s. A wait must fail before that, or nobody sees its story. */
const TIMEOUT_MS = 4_000
const SIMULATION_TIMEOUT_MS = 60_000
const POLL_TIMEOUT_MS = 1_000
/** In world time, so a busy machine cannot make a start or a reset fail. */
const ADMIN_TIMEOUT_MS = 15_000

export class LocalCluster implements Backend {
  readonly stage: Stage
  readonly nodes: Nodes
  readonly groups: RunningGroups
  readonly gateway: Gateway
  readonly cuts: Cuts
  readonly topics: LocalTopics
  /** Null if nobody has to log in. */
  readonly users: Users | null
  /** Null without the option `schemaRegistry`. */
  readonly registry: RegistryPort | null
  readonly transport: 'tcp' | 'memory'
  readonly lifetime: Lifetime
  readonly timeoutMs: number
  readonly waitClock: Clock
  dir: string | null = null
  readonly #options: ClusterOptions
  readonly #security: ClientSecurity | undefined
  readonly #httpPorts: HttpPort[] = []
  #clusterId = ''
  #lastBrokerId = 0
  /** Settles when the broker that was added last has opened its ports. */
  #placing: Promise<unknown> = Promise.resolve()

  /** @param seed null to run in real time */
  constructor(options: ClusterOptions, seed: number | null) {
    this.users = Users.of(options)
    const stage = new Stage(seed)
    this.stage = stage
    this.nodes = new Nodes(stage, (id) => this.gateway.disconnect(id))
    this.groups = new RunningGroups(this.nodes)
    this.gateway = new Gateway(stage, {
      topicName: (id) => this.nodes.image?.topics.byId(id)?.name,
      logEnd: (topic, partition) =>
        Math.max(...this.nodes.all.map((node) => node.logEndOf(topic, partition))),
      isStopped: (id) =>
        (this.nodes.brokers.find((it) => it.id === id)?.state ?? 'stopped') === 'stopped',
      isCutOff: (id) => this.cuts.hidesFromClients(id),
      client: () => this.client(),
      sessionMsOf: (kind, id) => this.groups.sessionMsOf(kind, id),
      renewSession: (id, memberId) => this.groups.renewSession(id, memberId),
    })
    this.cuts = new Cuts(stage, this.nodes, this.gateway.machine)
    this.topics = new LocalTopics(this, options.racks !== undefined)
    this.registry = options.schemaRegistry === true ? new RegistryPort(stage, this.nodes) : null
    this.transport = options.transport ?? 'tcp'
    this.#security = this.users?.adminSecurity(stage.io)
    this.lifetime = stage.lifetime
    this.timeoutMs = options.timeoutMs ?? (stage.isSimulation ? SIMULATION_TIMEOUT_MS : TIMEOUT_MS)
    this.waitClock = stage.testClock
    this.#options = options
  }

  get addresses(): string[] {
    return this.nodes.brokers.map(({ address }) => address)
  }

  async start(topics: ReadonlyMap<string, TopicOptions>): Promise<void> {
    const { stage, gateway, users } = this
    const { tls, dir } = this.#options
    if (tls === true) await gateway.requireTls()
    await this.registry?.bind(gateway.tls?.options ?? null)
    // A client that knows the port must not create the topics first.
    await gateway.holdingRequests(async () => {
      await this.#startNodes()
      // This creates the offsets topic. Otherwise the first consumer would get an error and back off.
      await this.administer((client) => committedOffsets(client, CLIENT_ID, null))
      if (users !== null) {
        await this.administer((client) => users.store(client))
        await this.nodes.waitForMetadata((image) => users.areStoredIn(image))
      }
      await this.registry?.open(users?.login() ?? null)
      if (dir !== undefined) this.dir = newFolderIn(dir)
      stage.story.restart()
      await this.createTopics(topics)
    })
  }

  async #startNodes(): Promise<void> {
    const { stage, nodes, users } = this
    const options = this.#options
    for (const id of brokerIds(options)) await this.#placeBroker(id, rackOf(id, options))
    this.#lastBrokerId = nodes.brokers.length
    for (const id of controllerIds(options)) {
      nodes.add(new NodeProcess(stage, id, nodeProperties(id, null, options, users)), null)
    }
    this.#clusterId = randomUuid((size) => stage.io.entropy.randomBytes(size))
    await this.#formatAndStart(nodes.all)
  }

  async #formatAndStart(processes: readonly NodeProcess[]): Promise<void> {
    await this.stage.pacer.fastForward(() =>
      Promise.all(processes.map((node) => node.format(this.#clusterId))),
    )
    await this.nodes.start(processes)
  }

  /** Gives a new broker its ports and its machine. */
  async #placeBroker(id: number, rack: string): Promise<NodeProcess> {
    const options = this.#options
    const port = options.port ? options.port + id - 1 : 0
    check(`the port of broker ${id}`, port, integer(0, PORT_MAX))
    const address = await this.gateway.open(id, this.transport === 'tcp' ? port : null)
    const http = options.http === true ? await openHttpPort() : null
    if (http !== null) this.#httpPorts.push(http)
    const place = { ...address, rack, http, registryListener: this.registry?.listener ?? '' }
    const properties = nodeProperties(id, place, options, this.users)
    const process = new NodeProcess(this.stage, id, properties, (started) => ({
      ...(http && { serveHttp: http.serverFor(started) }),
      ...(this.registry && { servePlainHttp: this.registry.serverFor(id) }),
    }))
    process.onAliveChange = (isAlive) => this.gateway.setListening(id, isAlive)
    this.stage.route(address, process.machine)
    this.nodes.add(process, place)
    return process
  }

  async addBroker(options: BrokerOptions): Promise<Broker> {
    checkFields('the options of addBroker', options, { rack: text })
    const id = ++this.#lastBrokerId
    check('the id of a new broker', id, integer(1, FIRST_CONTROLLER_ID - 1))
    const placing = this.#placeBroker(id, options.rack ?? rackOf(id, this.#options))
    this.#placing = placing.catch(() => {})
    await this.#formatAndStart([await placing])
    await this.nodes.waitForMetadata(({ cluster }) => cluster.isAlive(id))
    return this.nodes.broker(id)
  }

  async removeBroker(given: Broker | number): Promise<void> {
    const broker = this.nodes.brokerOf(given)
    // A client could create a topic on the broker after its replicas have moved.
    await this.gateway.holdingRequests(async () => {
      await moveReplicasOff(this, broker)
      if (broker.state !== 'stopped') await broker.stop()
      await this.administer((client) => unregisterBroker(client, broker.id))
      this.nodes.remove(broker)
      await this.nodes.waitForMetadata(({ cluster }) => cluster.broker(broker.id) === undefined)
    })
    await this.gateway.remove(broker.id)
  }

  client(timeoutMs = POLL_TIMEOUT_MS): ClusterClient {
    // Sorted again at each use, because a broker that is cut off keeps naming the old leaders.
    const bootstrap = { [Symbol.iterator]: () => this.nodes.brokersByFreshness.values() }
    return new SingleUseClient(this.stage.io, bootstrap, timeoutMs, this.#security)
  }

  /** For a replicated log or a store inside the world. The faults between clients and brokers reach it. */
  programIo(): Io {
    return this.stage.ioOf(this.gateway.machine.process('program'))
  }

  story(subject: Subject | null): string[] {
    const stopped = this.nodes.all.filter(({ state }) => state === 'stopped')
    const faults = [
      ...stopped.map(({ name }) => `${name} is stopped`),
      ...this.stage.faultDescriptions,
    ]
    return [
      ...this.stage.story.lines(),
      ...(faults.length === 0 ? [] : [`Faults now: ${faults.join('; ')}.`]),
      ...(subject === null ? [] : this.gateway.requests.summary(subject)),
    ]
  }

  isYetToFetch(memberId: string, partition: TopicPartition): boolean {
    return this.gateway.members.fetcherCount(memberId, partition) === 0
  }

  createTopics(topics: ReadonlyMap<string, TopicOptions>): Promise<void> {
    return this.topics.create(topics)
  }

  async configureGroup(id: string, config: ReadonlyMap<string, string | null>): Promise<void> {
    const changes = Array.from(config, ([name, value]) => ({ name, value }))
    await this.administer((client) =>
      alterConfigs(client, { kind: 'group', name: id }, changes, false),
    )
    await this.nodes.waitForMetadata(({ configs }) => {
      const stored = configs.of(configResourceTypes.GROUP, id)
      return changes.every(({ name, value }) => (stored.get(name) ?? null) === value)
    })
  }

  async heal(): Promise<void> {
    this.stage.endFaults()
    // A node that has just met a disk fault needs a moment to stop.
    await this.stage.runFor(POLL_TIMEOUT_MS)
    await this.nodes.start(this.nodes.all)
  }

  async close(): Promise<OpenConnection[]> {
    const failure = this.lifetime.reason
    // No event runs after this, so the nodes need no shutdown.
    this.lifetime.end(closedError())
    this.stage.pacer.release()
    await this.#placing
    const open = await this.gateway.close()
    await Promise.all(this.#httpPorts.map((port) => port.close()))
    await this.registry?.close()
    for (const { machine } of this.nodes.all) {
      if (this.dir !== null) copyOut(machine.volume, LOG_DIR, join(this.dir, machine.name))
    }
    if (failure !== null) throw failure
    return open
  }

  async administer<T>(work: (client: ClusterClient) => Promise<T>): Promise<T> {
    const client = this.client(ADMIN_TIMEOUT_MS)
    try {
      return await this.stage.pacer.fastForward(() => work(client))
    } catch (cause) {
      if (cause instanceof TestClusterError) throw cause
      throw new TestClusterError('FAILED', [messageOf(cause), ...this.story(null)].join('\n  '), {
        cause,
      })
    } finally {
      void client.close()
    }
  }
}

/** Each cluster gets its own folder, so that it never overwrites anything. */
function newFolderIn(dir: string): string {
  try {
    mkdirSync(dir, { recursive: true })
    return mkdtempSync(join(resolve(dir), 'cluster-'))
  } catch (cause) {
    throw new TestClusterError(
      'INVALID_ARGUMENT',
      `Cannot use the option 'dir': ${messageOf(cause)}`,
      { cause },
    )
  }
}

/** After a lock has ended, the record's new state is stored. */
const STORE_MS = 100

/** What skipped time needs from inside the brokers about the newer kinds of groups. */
class RunningGroups {
  readonly #nodes: Nodes

  constructor(nodes: Nodes) {
    this.#nodes = nodes
  }

  /** 0 if no broker runs. */
  sessionMsOf(kind: 'consumer' | 'share' | 'streams', groupId: string): number {
    return this.#settingsOf(groupId)?.get(`${kind}.session.timeout.ms`) ?? 0
  }

  /** Only the broker that coordinates the group takes notice. */
  renewSession(groupId: string, memberId: string): void {
    for (const groups of this.#coordinators) void renewSession(groups, groupId, memberId)
  }

  /** The world time that must pass until the locks that members hold now have ended, except in these groups. */
  longestLockMs(except: ReadonlySet<string>): number {
    let longestMs = 0
    for (const { membership } of this.#nodes.all) {
      for (const { groupId, acquired } of membership?.shares?.partitionStats() ?? []) {
        const lockMs = this.#settingsOf(groupId)?.get('share.record.lock.duration.ms') ?? 0
        if (acquired > 0 && !except.has(groupId)) longestMs = Math.max(longestMs, lockMs + STORE_MS)
      }
    }
    return longestMs
  }

  #settingsOf(groupId: string): GroupSettings | undefined {
    return this.#coordinators[0]?.options.config.settingsOf(groupId)
  }

  get #coordinators(): GroupCoordinator[] {
    return this.#nodes.all.flatMap(({ membership }) => membership?.groups ?? [])
  }
}
