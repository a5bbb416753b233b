/** A cluster in this process: production nodes on simulated machines, behind a gateway for clients. */
import { mkdirSync, mkdtempSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { randomUuid } from '../../base/index.ts'
import type { TopicPartition } from '../../base/index.ts'
import { alterConfigs, committedOffsets, findGroup, listGroups } from '../../client/admin/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import type { Clock } from '../../io/index.ts'
import { configResourceTypes, OFFSETS_TOPIC } from '../../metadata/index.ts'
import type { ClusterOptions, OpenConnection, TopicOptions } from '../api/cluster.ts'
import { CLIENT_ID } from '../backend.ts'
import type { Backend, Subject } from '../backend.ts'
import { closedError, messageOf, TestClusterError } from '../errors.ts'
import { Gateway } from '../gateway/gateway.ts'
import type { Lifetime } from '../lifetime.ts'
import { createTopic, deleteGroup, deleteTopics } from '../observe/admin.ts'
import { SingleUseClient } from '../observe/single-use-client.ts'
import { Stage } from '../stage/stage.ts'
import { Cuts } from './cuts.ts'
import { openHttpPort } from './http-port.ts'
import type { HttpPort } from './http-port.ts'
import { brokerIds, controllerIds, LOG_DIR, nodeProperties, rackOf } from './node-config.ts'
import { copyOut } from './node-disk.ts'
import { NodeProcess } from './node-process.ts'
import { Nodes } from './nodes.ts'
import { RunningGroups } from './running-groups.ts'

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
  readonly lifetime: Lifetime
  readonly timeoutMs: number
  readonly waitClock: Clock
  dir: string | null = null
  readonly #options: ClusterOptions
  readonly #httpPorts: HttpPort[] = []

  /** @param seed null to run in real time */
  constructor(options: ClusterOptions, seed: number | null) {
    const stage = new Stage(seed)
    this.stage = stage
    this.nodes = new Nodes(stage, (id) => this.gateway.disconnect(id))
    this.groups = new RunningGroups(this.nodes)
    this.gateway = new Gateway(stage, {
      topicName: (id) => this.nodes.image?.topics.byId(id)?.name,
      isStopped: (id) => this.nodes.brokers[id - 1]?.state === 'stopped',
      isCutOff: (id) => this.cuts.hidesFromClients(id),
      client: () => this.client(),
      sessionMsOf: (kind, id) => this.groups.sessionMsOf(kind, id),
      renewSession: (id, memberId) => this.groups.renewSession(id, memberId),
    })
    this.cuts = new Cuts(stage, this.nodes, this.gateway.machine)
    this.lifetime = stage.lifetime
    this.timeoutMs = options.timeoutMs ?? (stage.isSimulation ? SIMULATION_TIMEOUT_MS : TIMEOUT_MS)
    this.waitClock = stage.testClock
    this.#options = options
  }

  get addresses(): string[] {
    return this.nodes.brokers.map(({ address }) => address)
  }

  async start(): Promise<void> {
    const { stage, nodes } = this
    const options = this.#options
    for (const id of brokerIds(options)) await this.#addBroker(id)
    for (const id of controllerIds(options)) {
      nodes.add(new NodeProcess(stage, id, nodeProperties(id, null, options), null), null)
    }
    const clusterId = randomUuid((size) => stage.io.entropy.randomBytes(size))
    await stage.pacer.fastForward(() =>
      Promise.all(nodes.all.map((node) => node.format(clusterId))),
    )
    await nodes.start(nodes.all)
    // This creates the offsets topic. Otherwise the first consumer would get an error and back off.
    await this.#administer((client) => committedOffsets(client, CLIENT_ID, null))
    if (options.dir !== undefined) this.dir = newFolderIn(options.dir)
    stage.story.restart()
  }

  async #addBroker(id: number): Promise<void> {
    const options = this.#options
    const address = await this.gateway.open(id, options.transport ?? 'tcp')
    const http = options.http === true ? await openHttpPort() : null
    if (http !== null) this.#httpPorts.push(http)
    const place = { ...address, rack: rackOf(id, options), http }
    const process = new NodeProcess(this.stage, id, nodeProperties(id, place, options), http)
    process.onAliveChange = (isAlive) => this.gateway.setListening(id, isAlive)
    this.stage.route(address, process.machine)
    this.nodes.add(process, place)
  }

  client(timeoutMs = POLL_TIMEOUT_MS): ClusterClient {
    // Sorted again at each use, because a broker that is cut off keeps naming the old leaders.
    const bootstrap = { [Symbol.iterator]: () => this.nodes.brokersByFreshness.values() }
    return new SingleUseClient(this.stage.io, bootstrap, timeoutMs)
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
    return this.gateway.members.isYetToFetch(memberId, partition)
  }

  async createTopics(topics: ReadonlyMap<string, TopicOptions>): Promise<void> {
    await this.#administer(async (client) => {
      for (const [name, options] of topics)
        await createTopic(client, name, options, this.#placement())
    })
    await this.nodes.settle((image) =>
      [...topics.keys()].every((name) => image.topics.byName(name)),
    )
  }

  async configureGroup(id: string, config: ReadonlyMap<string, string | null>): Promise<void> {
    const changes = Array.from(config, ([name, value]) => ({ name, value }))
    await this.#administer((client) =>
      alterConfigs(client, { kind: 'group', name: id }, changes, false),
    )
    await this.nodes.settle(({ configs }) => {
      const stored = configs.of(configResourceTypes.GROUP, id)
      return changes.every(({ name, value }) => (stored.get(name) ?? null) === value)
    })
  }

  /**
   * The brokers for new replicas, with the group coordinator last. With random placement, a test
   * that kills a leader would also kill the coordinator in some of its runs.
   */
  #placement(): number[] | null {
    const { image, brokers } = this.nodes
    const ids = brokers.map(({ id }) => id)
    if (this.#options.racks !== undefined || !ids.every((id) => image?.cluster.isAlive(id)))
      return null
    const coordinator = image?.topics.byName(OFFSETS_TOPIC)?.partitions[0]?.leader
    return ids.sort((a, b) => Number(a === coordinator) - Number(b === coordinator))
  }

  async heal(): Promise<void> {
    this.stage.endFaults()
    // A node that has just met a disk fault needs a moment to stop.
    await this.stage.runFor(POLL_TIMEOUT_MS)
    await this.nodes.start(this.nodes.all)
  }

  async clear(): Promise<void> {
    await this.heal()
    await this.#administer(async (client) => {
      for (const { group: id } of await listGroups(client)) {
        const group = await findGroup(client, id)
        if (group !== null) await deleteGroup(client, group)
      }
      const { topics } = await client.metadata(null)
      const ids = topics.filter(({ isInternal }) => !isInternal).map(({ topicId }) => topicId)
      await deleteTopics(client, ids)
    })
    // A group's settings outlive it.
    for (const { resource, values } of this.nodes.image?.configs.resources() ?? []) {
      if (resource.type !== configResourceTypes.GROUP) continue
      await this.configureGroup(resource.name, new Map([...values.keys()].map((it) => [it, null])))
    }
    this.gateway.requests.clear()
    this.stage.story.restart()
  }

  async close(): Promise<OpenConnection[]> {
    const failure = this.lifetime.reason
    // No event runs after this, so the nodes need no shutdown.
    this.lifetime.end(closedError())
    this.stage.pacer.release()
    const open = await this.gateway.close()
    await Promise.all(this.#httpPorts.map((port) => port.close()))
    for (const { machine } of this.nodes.all) {
      if (this.dir !== null) copyOut(machine.volume, LOG_DIR, join(this.dir, machine.name))
    }
    if (failure !== null) throw failure
    return open
  }

  async #administer(work: (client: ClusterClient) => Promise<unknown>): Promise<void> {
    const client = this.client(ADMIN_TIMEOUT_MS)
    try {
      await this.stage.pacer.fastForward(() => work(client))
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
