/** A cluster with the topics of the case `overload`. It takes one load at a time, and recovers after each. */
import { electLeaders } from '#client/admin'
import type { TestClient } from '../../test/harness/client.ts'
import { describeError, eventually } from '../../test/harness/eventually.ts'
import { runOk } from '../../test/harness/processes.ts'
import { ClusterWatch, storedBytes } from './cluster-watch.ts'
import type { Findings } from './cluster-watch.ts'
import type { Cluster } from './clusters.ts'
import type { Outcome, Plan } from './crowd-program.ts'
import type { Crowd } from './crowd.ts'
import { mebibytes, MIB } from './figures.ts'
import { makeBatch } from './frames.ts'
import { STOCK } from './habits.ts'
import { ledPartitions, produceTo } from './one-at-a-time.ts'
import { connectTo } from './servers.ts'
import { besideSmallClient } from './small-client.ts'

const WRITTEN = 'written'
const READ = 'read'
const SMALL = 'small'
/** The replicas of each partition, the leader first. Each node leads two. */
const ASSIGNMENTS = [
  [1, 2, 3],
  [2, 3, 1],
  [3, 1, 2],
  [1, 3, 2],
  [2, 1, 3],
  [3, 2, 1],
]
/** Retention keeps the written topic far below this, unless it has stalled. */
const STORED_BYTES_MAX = 16 * 1024 * MIB
const RECOVERY_MS = 120_000

export type Load = Omit<Plan, 'topic' | 'ports'>

export interface Measured extends Outcome, Findings {
  /** How long each record of the small client took. */
  readonly smallMs: readonly number[]
  /** Why the cluster can take no further load; null if it has recovered. */
  readonly breakdown: string | null
}

export class Stage {
  readonly #cluster: Cluster
  readonly #client: TestClient
  readonly #crowd: Crowd
  readonly #watch: ClusterWatch

  constructor(cluster: Cluster, client: TestClient, crowd: Crowd) {
    this.#cluster = cluster
    this.#client = client
    this.#crowd = crowd
    this.#watch = new ClusterWatch(cluster)
  }

  async createTopics(): Promise<void> {
    const configs = { 'retention.bytes': String(64 * MIB) }
    await this.#client.createTopic(WRITTEN, { assignments: ASSIGNMENTS, configs })
    await this.#client.createTopic(READ, { assignments: ASSIGNMENTS })
    await this.#client.createTopic(SMALL, { assignments: ASSIGNMENTS.slice(0, 1) })
  }

  /** Writes what the consumers will read. */
  async fill(): Promise<void> {
    await this.#recover()
    const filling = (await ledPartitions(this.#client, READ)).map(async (partition) => {
      const node = await connectTo(partition.port)
      try {
        for (let i = 0; i < STOCK.batchCount; i++) await produceTo(node, partition, STOCK.batch)
      } finally {
        node.close()
      }
    })
    await Promise.all(filling)
  }

  /** The findings include the time until the cluster has recovered. */
  async run(load: Load): Promise<Measured> {
    const topic = load.kind === 'consumers' ? READ : WRITTEN
    const { nodes, bootstrap } = this.#cluster
    const ports = ASSIGNMENTS.map((ids) => ids.map((id) => nodes[id - 1]?.port ?? -1))
    const [outcome, smallMs] = await this.#withinDisk(
      besideSmallClient(bootstrap, SMALL, () => this.#crowd.carryOut({ ...load, topic, ports })),
    )
    const breakdown = await this.#recover().then(() => null, describeError)
    return { ...outcome, ...this.#watch.take(), smallMs, breakdown }
  }

  async #withinDisk<T>(work: Promise<T>): Promise<T> {
    const full = Promise.withResolvers<never>()
    const timer = setInterval(() => {
      const bytes = this.#cluster.nodes
        .flatMap((node) => ASSIGNMENTS.map((_, partition) => storedBytes(node, WRITTEN, partition)))
        .reduce((sum, each) => sum + each)
      if (bytes <= STORED_BYTES_MAX) return
      const sizes = `${mebibytes(bytes)} MiB: allowed are ${mebibytes(STORED_BYTES_MAX)}`
      full.reject(new Error(`Cannot go on, because ${this.#cluster.name} has stored ${sizes}`))
    }, 1000)
    try {
      return await Promise.race([work, full.promise])
    } finally {
      clearInterval(timer)
    }
  }

  /** Waits until the cluster is as it was before the load. Throws if it does not get there. */
  async #recover(): Promise<void> {
    const endedNode = () => this.#cluster.nodes.find(({ child }) => !child.running)
    await eventually(
      'the first leaders, with all replicas in sync and nothing left to copy',
      async () => endedNode() ?? (await this.#checkRecovered()),
      RECOVERY_MS,
    )
    const ended = endedNode()
    if (ended !== undefined) throw new Error(`Node ${ended.id} has ${ended.child.lastWords()}`)
    // What this load left in the page cache is not to be written to the device during the next.
    await runOk('sync', [])
  }

  async #checkRecovered(): Promise<true> {
    const client = this.#client
    for (const topic of [WRITTEN, READ, SMALL]) {
      const { partitions } = await client.topic(topic)
      for (const { partitionIndex: partition, leaderId, replicaNodes, isrNodes } of partitions) {
        if (isrNodes.length === replicaNodes.length && leaderId === replicaNodes[0]) continue
        await electLeaders(client, 'preferred', [{ topic, partition }])
        throw new Error(`${topic}-${partition}: leader ${leaderId}, in sync ${isrNodes.join()}`)
      }
    }
    // A record is acknowledged only when the followers have copied all that lies before it.
    const { batch } = makeBatch({ name: '', recordBytes: 100, batchBytes: 1 })
    for (const partition of await ledPartitions(client, WRITTEN)) {
      const node = await client.at({ host: '127.0.0.1', port: partition.port })
      await produceTo(node, partition, batch)
    }
    return true
  }
}
