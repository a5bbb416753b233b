/** A cluster with the original's id and `backup.url`, on machines that begin with some copy of its disks. */
import { present } from '#foundation/base'
import type { DiskSnapshot } from '#foundation/simulated'
import type { ArchiverReport } from '#kafka/http-reports'
import type { MetadataImage } from '#kafka/metadata'
import * as kafka from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { RecordView } from '#kafka/records'
import { Cluster } from '../cluster/cluster.ts'
import { LOG_DIR } from '../cluster/profile.ts'
import { keepRunning } from '../cluster/service-manager.ts'
import { createTopic, expectOneOf } from '../cluster/transactions/requests.ts'
import { clientOf } from '../cluster/workload.ts'
import { readLog } from './restored.ts'
import { plansOn, User } from './scene.ts'
import type { Scene } from './scene.ts'
import { INPUTS, PIPELINES, SCRATCH } from './shadow.ts'
import type { Store } from './store.ts'

/** Each life writes batches of one record here, so that those of all histories have the same offsets. */
export const LEDGER = { topic: 'ledger', partition: 0 }
/** The partitions that keep all their records, and that nobody deletes. */
export const LASTING = [LEDGER, ...PIPELINES.map((partition) => ({ topic: INPUTS, partition }))]

/** The background check reads the archive once in this time. */
const CHECK_MS = 2_000

/** One snapshot for each node. */
export type Disks = readonly DiskSnapshot[]

/** What a cluster or a point has: its topics, and the records of each partition of {@link LASTING}. */
export interface Contents {
  readonly topicIds: ReadonlySet<string>
  readonly logs: ReadonlyArray<readonly string[]>
}

export function disksOf({ nodes }: Cluster, view: 'files' | 'device' = 'files'): Disks {
  return nodes.map(({ machine }) => machine.volume.snapshot(LOG_DIR, view))
}

/** The ids of the topics that nobody deletes. */
export function lastingTopicsOf({ topics }: MetadataImage): Set<string> {
  return new Set([...topics].flatMap(({ name, id }) => (name === SCRATCH ? [] : id)))
}

export function textOf({ offset, timestampMs, value }: RecordView): string {
  return `${offset}: ${String(value)} at ${timestampMs}`
}

export class Life {
  /** The names of its machines begin with this. */
  readonly name: string
  readonly cluster: Cluster
  readonly user: User
  #isOver = false

  constructor(scene: Scene, store: Store) {
    const { world, profile } = scene
    this.name = `life${world.machines.length}-node`
    const nodes = plansOn(this.name, profile.nodes).map((node) => ({
      ...node,
      properties: new Map([...node.properties, ['backup.check.interval.ms', String(CHECK_MS)]]),
    }))
    this.cluster = new Cluster(world, { nodes, disk: {} })
    for (const node of this.cluster.nodes) {
      node.ioOf = (process) => ({
        ...process.io,
        openObjectStore: async () => store.handleOf(process),
      })
    }
    const client = clientOf(scene.users.process(this.name), 6_000, this.name)
    this.user = new User(scene, client, this.cluster)
  }

  /** @param disks null: they are empty, and the nodes format them as a container does */
  async start(disks: Disks | null): Promise<void> {
    const { cluster, user } = this
    for (const [index, node] of cluster.nodes.entries()) {
      if (disks === null) await node.format()
      else node.machine.volume.restore(present(disks[index], 'each node has a disk'))
    }
    cluster.start()
    user.scene.spawn(keepRunning(cluster, user.client.process, () => this.#isOver))
    await user.poller.until(`the start of ${this.name}`, () => cluster.isUp)
    await createTopic(user, LEDGER.topic, 1, {})
  }

  async write(): Promise<void> {
    const { user } = this
    const record = { key: null, value: Buffer.from(this.name) }
    const records = buildBatch([record], { timestampMs: user.scene.wallMs })
    const topicData = [{ name: LEDGER.topic, partitionData: [{ index: 0, records }] }]
    const { errorCode } = await user.send({
      to: LEDGER,
      api: [kafka.ProduceRequest, kafka.ProduceResponse],
      version: 12,
      request: { acks: -1, timeoutMs: 5_000, topicData },
      pick: ({ responses }) => responses[0]?.partitionResponses[0],
    })
    expectOneOf('Produce', errorCode)
  }

  /** Null while no node says that it archives. */
  async report(): Promise<ArchiverReport | null> {
    for (const { running } of this.cluster.nodes) {
      const report = await running?.parts.membership.backup?.report(false)
      if (report) return report
    }
    return null
  }

  async contents(): Promise<Contents> {
    const images = this.cluster.nodes.flatMap(({ running }) => running?.metadata.image ?? [])
    const image = images.reduce((a, b) =>
      b.provenance.offsetLast > a.provenance.offsetLast ? b : a,
    )
    const logs: string[][] = []
    for (const log of LASTING) {
      const exists = image.topics.byName(log.topic) !== undefined
      logs.push(exists ? (await readLog(this.user, log)).records.map(textOf) : [])
    }
    return { topicIds: lastingTopicsOf(image), logs }
  }

  /** Resolves with the disks as the nodes have left them. */
  async end(how: 'stop' | 'kill'): Promise<Disks> {
    this.#isOver = true
    await Promise.all(this.cluster.nodes.map(async (node) => node[how]()))
    const disks = disksOf(this.cluster)
    this.cluster.powerCut()
    return disks
  }
}
