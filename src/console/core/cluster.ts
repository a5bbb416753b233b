/** The cluster as the console sees it: through the same client code as the command line. */
import { ClusterClient, UnreachableError } from '../../client/index.ts'
import { listBrokers, tryQuorum } from '../../client/admin/index.ts'
import { findHttpNodes, getJson, readReplicasOfAll } from '../../client/http/index.ts'
import type { Address } from '../../client/index.ts'
import type { Broker, QuorumState } from '../../client/admin/index.ts'
import type { HttpNodes, NodeReplicas } from '../../client/http/index.ts'
import { gatherSetup, gatherTopics, racksOf } from '../../durability/index.ts'
import type { ClusterFacts, Racks, TopicFacts } from '../../durability/index.ts'
import type { FetchJson, Io } from '../../io/index.ts'
import type { Session } from '../contract/index.ts'
import { Shared } from './shared.ts'

export interface WorkerSetup {
  readonly session: Session
  /** The addresses of the node that serves this console. */
  readonly kafka: readonly Address[]
  readonly http: Address
  readonly registryUrl: string | null
}

export interface Nodes extends HttpNodes {
  readonly brokers: readonly Broker[]
  readonly racks: Racks
  /** Brokers that are fenced or accept no connection. */
  readonly down: ReadonlySet<number>
}

/** Two readings of all replicas, one after the other, as `exposureOf` wants them. */
export interface Readings {
  readonly first: readonly NodeReplicas[]
  readonly second: readonly NodeReplicas[]
  readonly missing: ReadonlyMap<number, string>
}

export const TIMEOUT_MS = 5_000

export class Cluster {
  readonly setup: WorkerSetup
  readonly io: Io & { readonly fetchJson: FetchJson }
  readonly nodes: Shared<Nodes>
  readonly topics: Shared<readonly TopicFacts[]>
  readonly quorum: Shared<QuorumState | null | undefined>
  readonly facts: Shared<ClusterFacts>
  readonly readings: Shared<Readings>

  constructor(io: Cluster['io'], setup: WorkerSetup) {
    this.io = io
    this.setup = setup
    this.nodes = this.#share(1_000, (client) => this.#findNodes(client))
    this.topics = this.#share(1_000, (client) => gatherTopics(client, null))
    this.quorum = this.#share(2_000, tryQuorum)
    this.facts = this.#share(2_000, async (client) =>
      gatherSetup(client, null, await this.topics.get()),
    )
    this.readings = this.#share(400, (client) => this.readReplicas(client, null))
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

  /** @param topics null: all */
  async readReplicas(client: ClusterClient, topics: readonly string[] | null): Promise<Readings> {
    const nodes = await this.nodes.get()
    const missing = new Map(nodes.missing)
    const first = await readReplicasOfAll(client, nodes.found, topics, missing)
    // A single node reports each high watermark and durable end at the same moment.
    if (first.length === 1) return { first, second: first, missing }
    const second = await readReplicasOfAll(client, nodes.found, topics, missing)
    return { first, second, missing }
  }

  /** Sends a GET to one node. Throws UnreachableError. */
  askNode<T>(address: Address, path: string, timeoutMs = TIMEOUT_MS): Promise<T> {
    return getJson(this.io.fetchJson, address, path, timeoutMs) as Promise<T>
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
    return new ClusterClient(this.io, this.setup.kafka, TIMEOUT_MS, 'highwater-console')
  }

  #share<T>(freshMs: number, load: (client: ClusterClient) => Promise<T>): Shared<T> {
    let client: ClusterClient | undefined
    return new Shared(this.io.clock, freshMs, () => load((client ??= this.#newClient())))
  }

  async #findNodes(client: ClusterClient): Promise<Nodes> {
    const { clusterId } = await client.metadata([])
    const brokers = await listBrokers(client)
    const down = new Set<number>()
    // Without a controller nobody fences a dead broker, so each one is tried.
    const tried = brokers.map(async ({ id, isFenced }) => {
      if (isFenced) down.add(id)
      else await client.node(id).catch(() => down.add(id))
    })
    await Promise.all(tried)
    const others = brokers.filter(({ id }) => id !== this.setup.session.nodeId && !down.has(id))
    const [own, peers] = await Promise.all([
      findHttpNodes(client, clusterId, [], [this.setup.http]),
      findHttpNodes(client, clusterId, others, null),
    ])
    const missing = new Map(peers.missing)
    for (const id of down) missing.set(id, 'it is down')
    const found = new Map([...own.found, ...peers.found])
    return { brokers, racks: racksOf({ brokers }), down, found, missing }
  }
}

/** Throws KafkaError if the topic does not exist. */
export async function topicFacts(client: ClusterClient, topic: string): Promise<TopicFacts> {
  const [facts] = await gatherTopics(client, [topic])
  return facts as TopicFacts
}

export function missingTexts(missing: ReadonlyMap<number, string>): string[] {
  return Array.from(missing, ([id, why]) => `Node ${id} could not be asked: ${why}`).sort()
}
