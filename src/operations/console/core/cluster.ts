/**
 * Reads and caches what the console's endpoints need to know about the cluster, such as its nodes,
 * topics and findings. It uses the same client code as the command line.
 */
import type { FetchJson, Io } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import { ClusterClient, controllerAnswers, guardChanges, UnreachableError } from '#client'
import type { Address } from '#client'
import { describeTopics, findDownBrokers, listBrokers, tryQuorum } from '#client/admin'
import type { Broker, QuorumState, TopicState } from '#client/admin'
import { findHttpNodes, getJson } from '#client/http'
import type { HttpNodes } from '#client/http'
import { END, offsetsOnNode } from '#client/offsets'
import type { RegistryLogin } from '#client/registry'
import { StoreWatch } from '#libraries/replicated-log/inspect/store'
import {
  exposureOf,
  gatherReadings,
  gatherSetup,
  gatherTopics,
  measureBackup,
  racksOf,
} from '#operations/doctor'
import type {
  GatheredBackup,
  PartitionExposure,
  Racks,
  Readings,
  TopicFacts,
} from '#operations/doctor'
import type { Findings, Session } from '../contract/index.ts'
import { AllTopics } from './all-topics.ts'
import { findingsOf } from './findings.ts'
import { QueueWatches } from './queue-watches.ts'
import { Shared } from './shared.ts'
import { UserLink } from './user-link.ts'
import type { User } from './user-link.ts'

export interface WorkerSetup {
  readonly session: Session
  /** The addresses of the node that serves this console. */
  readonly kafka: readonly Address[]
  readonly http: Address
  readonly registryUrl: string | null
  readonly registryLogin?: RegistryLogin | undefined
  /** Null on a node without security. */
  readonly user: User | null
}

export interface Nodes extends HttpNodes {
  readonly brokers: readonly Broker[]
  readonly racks: Racks
  /** Brokers that are fenced or accept no connection. */
  readonly down: ReadonlySet<number>
  /** A broker is down, and no controller answers. */
  readonly lacksController: boolean
}

interface AllReadings extends Readings {
  /** With `min.insync.replicas` as the number of disks wanted. */
  readonly exposure: readonly PartitionExposure[]
}

export const TIMEOUT_MS = 5_000
/** Longer than the election of a controller. */
const CONTROLLER_WAIT_MS = 3_000
/** Listing a partition's end opens its log. */
const SAMPLED_MAX = 10

export class Cluster {
  readonly setup: WorkerSetup
  readonly io: Io & { readonly fetchJson: FetchJson }
  readonly nodes: Shared<Nodes>
  readonly topics: Shared<readonly TopicFacts[]>
  readonly quorum: Shared<QuorumState | null | undefined>
  /** The checks of `highwater doctor` that open no log. */
  readonly findings: Shared<Findings>
  readonly readings: Shared<AllReadings>
  readonly backup: Shared<GatheredBackup>
  readonly queues: QueueWatches
  readonly stores: StoreWatch
  readonly #link: UserLink | null
  readonly #shared = new Map<unknown, { client: ClusterClient; answer: Shared<unknown> }>()

  constructor(io: Cluster['io'], setup: WorkerSetup) {
    this.io = io
    this.setup = setup
    this.#link = setup.user && new UserLink(io, setup.user, TIMEOUT_MS)
    this.nodes = this.share(1_000, (client) => this.#findNodes(client))
    const allTopics = new AllTopics((path) => this.askNode(setup.http, path))
    this.topics = this.share(500, (client) => allTopics.read(client))
    this.quorum = this.share(2_000, tryQuorum)
    this.findings = this.share(2_000, (client) => this.#check(client))
    this.readings = this.share(400, (client) => this.#readAllReplicas(client))
    this.backup = this.share(5_000, (client) => this.#measureBackup(client))
    this.stores = new StoreWatch(this.#newClient(), 1_000)
    this.queues = new QueueWatches(this.#newClient())
  }

  /** Where the nodes' HTTP routes are. Null: at their `http.listener`. */
  async routeAddresses(): Promise<Address[] | null> {
    return (
      this.#link && Array.from((await this.nodes.get()).found.values(), ({ address }) => address)
    )
  }

  async close(): Promise<void> {
    const closed = Array.from(this.#shared.values(), ({ client }) => client.close())
    await Promise.all([...closed, this.queues.close(), this.stores.close(), this.#link?.close()])
  }

  /** Runs `work` with connections of its own. */
  async withClient<T>(work: (client: ClusterClient) => Promise<T>): Promise<T> {
    const client = this.#newClient()
    try {
      return await work(client)
    } finally {
      await client.close()
    }
  }

  /** An answer for all pages of this user, with connections of its own. The same `load` gives the same answer. */
  share<T>(
    freshMs: number,
    load: (client: ClusterClient, cluster: Cluster) => Promise<T>,
  ): Shared<T> {
    let entry = this.#shared.get(load)
    if (entry === undefined) {
      const client = this.#newClient()
      entry = { client, answer: new Shared(this.io.clock, freshMs, () => load(client, this)) }
      this.#shared.set(load, entry)
    }
    return entry.answer as Shared<T>
  }

  /** @param topics null: all */
  async readReplicas(client: ClusterClient, topics: readonly string[] | null): Promise<Readings> {
    return gatherReadings(client, await this.nodes.get(), topics)
  }

  /** Sends a GET to one node. Throws UnreachableError. */
  askNode<T>(address: Address, path: string, timeoutMs = TIMEOUT_MS): Promise<T> {
    return getJson(
      this.#link?.callRoute ?? this.io.fetchJson,
      address,
      path,
      timeoutMs,
    ) as Promise<T>
  }

  /** Sends a GET to every node. A node that does not answer is in `missing`, with the reason. */
  async askAll<T>(
    path: string,
  ): Promise<{ answers: Map<number, T>; missing: Map<number, string> }> {
    const nodes = await this.nodes.get()
    const answers = new Map<number, T>()
    const missing = new Map(nodes.missing)
    const asked = Array.from(nodes.found, async ([id, { address }]) => {
      try {
        answers.set(id, await this.askNode<T>(address, path))
      } catch (error) {
        if (!(error instanceof UnreachableError)) throw error
        missing.set(id, error.message)
      }
    })
    await Promise.all(asked)
    return { answers, missing }
  }

  #newClient(): ClusterClient {
    const client =
      this.#link?.newClient() ??
      new ClusterClient(this.io, this.setup.kafka, TIMEOUT_MS, 'highwater-console')
    client.interceptor = guardChanges
    client.isInsideCluster = true
    return client
  }

  async #check(client: ClusterClient): Promise<Findings> {
    const topics = await this.topics.get()
    const facts = await gatherSetup(client, await this.routeAddresses(), topics.filter(hasSettings))
    return findingsOf({ ...facts, unknown: [...facts.unknown, ...hiddenTexts(topics)] })
  }

  async #readAllReplicas(client: ClusterClient): Promise<AllReadings> {
    const { racks, down } = await this.nodes.get()
    const readings = await this.readReplicas(client, null)
    return { ...readings, exposure: exposureOf(readings.first, readings.second, racks, null, down) }
  }

  async #measureBackup(client: ClusterClient): Promise<GatheredBackup> {
    return measureBackup(client, await this.nodes.get(), null)
  }

  async #findNodes(client: ClusterClient): Promise<Nodes> {
    const { clusterId } = await client.metadata([])
    const brokers = await listBrokers(client)
    const down = await findDownBrokers(client, brokers)
    const lacksController = down.size > 0 && !(await this.share(2_000, hasController).recent())
    const isOwn = ({ id }: Broker): boolean => id === this.setup.session.nodeId
    const others = brokers.filter((it) => !isOwn(it) && !down.has(it.id))
    const [own, peers] = await Promise.all([
      findHttpNodes(client, clusterId, brokers.filter(isOwn), [this.setup.http]),
      findHttpNodes(client, clusterId, others, this.#link && others),
    ])
    const missing = new Map([...own.missing, ...peers.missing])
    for (const id of down) missing.set(id, 'it is down')
    const found = new Map([...own.found, ...peers.found])
    return { brokers, racks: racksOf({ brokers }), down, lacksController, found, missing }
  }
}

/** True if nothing shows that the controllers lack a majority. */
async function hasController(client: ClusterClient, cluster: Cluster): Promise<boolean> {
  const node = await client.any()
  const answers = await controllerAnswers(node, CONTROLLER_WAIT_MS)
  if (answers !== null) return answers
  // The user may not ask the controller. Without one, a leader that lacks a follower refuses to list its end.
  const led = (await cluster.topics.recent()).flatMap(({ topic, partitions }) =>
    partitions
      .filter(
        ({ leader, replicas }) => leader === cluster.setup.session.nodeId && replicas.length > 1,
      )
      .map(({ partition }) => ({ topic, partition })),
  )
  const ends = await offsetsOnNode(client, node, led.slice(0, SAMPLED_MAX), END)
  return !ends.some(({ errorCode }) => errorCode === errorCodes.OFFSET_NOT_AVAILABLE)
}

/** Throws KafkaError if the topic does not exist. */
export async function topicFacts(client: ClusterClient, topic: string): Promise<TopicFacts> {
  const [facts] = await gatherTopics(client, [topic], { skipsDenied: true })
  return facts as TopicFacts
}

/** Throws KafkaError if the topic does not exist. */
export async function topicIdOf(client: ClusterClient, topic: string): Promise<string> {
  const [found] = await describeTopics(client, [topic])
  return (found as TopicState).topicId
}

/** Without a topic's settings, the console says nothing about what it survives. */
export function hasSettings({ areSettingsHidden }: TopicFacts): boolean {
  return areSettingsHidden !== true
}

export function hiddenTexts(topics: readonly TopicFacts[]): string[] {
  return topics.every(hasSettings) ? [] : ['Topics whose settings you may not read are left out']
}

export function missingTexts(missing: ReadonlyMap<number, string>): string[] {
  return Array.from(missing, ([id, why]) => `Node ${id} could not be asked: ${why}`).sort()
}
