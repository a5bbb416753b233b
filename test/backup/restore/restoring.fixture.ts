/** An archive of a made-up cluster, and simulated machines to restore it on. */
import { present, uuidFromBytes } from '#foundation/base'
import type { Io } from '#foundation/io'
import { SimStore } from '#foundation/simulated'
import { applyRecords, configResourceTypes, emptyImage, metadataRecord } from '#kafka/metadata'
import type { MetadataImage, MetadataRecord } from '#kafka/metadata'
import { FetchRequest, FetchResponse } from '#kafka/protocol'
import { buildBatch, offsetEndOf, readBatchHeader, wholeBatches } from '#kafka/records'
import type { BatchOptions } from '#kafka/records'
import { ArchiveReader, ArchiveWriter } from '#storage/archive'
import type { ArchivedLog, Extent, PointContent } from '#storage/archive'
import { readRestoreNode } from '#app/node'
import { featureRecords, NEW_CLUSTER_LEVELS } from '../../../src/broker/quorum/format/format.ts'
import { encodeMetadataFile } from '../../../src/operations/backup/metadata-file.ts'
import { logNameOf, METADATA_FILE } from '../../../src/operations/backup/names.ts'
import type {
  RestoreOptions,
  RestoreReport,
} from '../../../src/operations/backup/restore/options.ts'
import { restoreNode } from '../../../src/operations/backup/restore/restore-node.ts'
import { sourceOf, TestWorld } from '../../harness/test-world.ts'
import type { Settings, SimulatedNode } from '../../harness/test-world.ts'

export const OLD_CLUSTER = 'MkU3OEVBNTcwNTJENDM2Qk'
export const OLD_EPOCH = 7

/** A topic of one partition. */
export interface OldTopic {
  readonly batches: readonly Buffer[]
  readonly start?: number
  readonly end?: number
  readonly configs?: Settings
  /** A point is written after this topic, so the next begins another pack. */
  readonly endsPack?: boolean
}

export function topicIdOf(name: string): string {
  return uuidFromBytes(Buffer.from(name.padEnd(16, '.')))
}

export function configRecord(type: number, resourceName: string, name: string, value: string) {
  return metadataRecord('config', { resourceType: type, resourceName, name, value })
}

/** Three brokers in three racks, each with a replica of every partition. */
export function imageOf(
  topics: Readonly<Record<string, Pick<OldTopic, 'configs'>>>,
  more: readonly MetadataRecord[] = [],
): MetadataImage {
  const ids = [1, 2, 3]
  return applyRecords(emptyImage, [
    ...featureRecords(NEW_CLUSTER_LEVELS),
    ...ids.map((brokerId) =>
      metadataRecord('registerBroker', {
        brokerId,
        incarnationId: OLD_CLUSTER,
        brokerEpoch: brokerId,
        endPoints: [],
        features: [],
        rack: `r${brokerId}`,
      }),
    ),
    metadataRecord('producerIds', { brokerId: 1, nextProducerId: 3000 }),
    ...Object.entries(topics).flatMap(([name, { configs = {} }]) => {
      const topicId = topicIdOf(name)
      const state = {
        replicas: [2, 3, 1],
        isr: ids,
        leader: 2,
        leaderEpoch: OLD_EPOCH,
        addingReplicas: [],
        removingReplicas: [],
        directories: [],
      }
      return [
        metadataRecord('topic', { name, topicId }),
        metadataRecord('partition', { topicId, partitionId: 0, ...state }),
        ...Object.entries(configs).map(([key, value]) =>
          configRecord(configResourceTypes.TOPIC, name, key, value),
        ),
      ]
    }),
    ...more,
  ])
}

export class Scene {
  readonly world = new TestWorld()
  readonly store = new SimStore(this.world.io.clock)
  #writer: ArchiveWriter | undefined

  get nowMs(): number {
    return this.world.io.clock.wallMs()
  }

  /** One record, whose value is its offset. */
  batch(baseOffset: number, options: BatchOptions = {}): Buffer {
    const record = { key: Buffer.from(`k${baseOffset}`), value: Buffer.from(String(baseOffset)) }
    return buildBatch([record], {
      baseOffset,
      leaderEpoch: OLD_EPOCH,
      timestampMs: this.nowMs,
      ...options,
    })
  }

  /** Writes a point, with one extent for each batch. Returns its id. */
  archive(
    topics: Readonly<Record<string, OldTopic>>,
    { more = [], ...content }: Partial<PointContent> & { more?: readonly MetadataRecord[] } = {},
  ): Promise<string> {
    return this.world.run(async () => {
      const options = { id: OLD_CLUSTER, kind: 'cluster', retentionMs: -1, mayBegin: true } as const
      const writer = (this.#writer ??= await ArchiveWriter.open(this.world.io, this.store, {
        ...options,
        onWarning: () => {},
      }))
      const logs = new Map<string, ArchivedLog>()
      for (const [topic, { batches, start = 0, end, endsPack }] of Object.entries(topics)) {
        const extents: Extent[] = []
        for (const batch of batches) {
          const header = readBatchHeader(batch, 0)
          const { baseOffset: offset, maxTimestamp: oldestMs, leaderEpoch: mark } = header
          const place = {
            offset,
            offsetEnd: offsetEndOf(header),
            mark,
            oldestMs,
            newestMs: oldestMs,
          }
          extents.push({ ...(await writer.add(batch)), ...place })
        }
        logs.set(logNameOf({ topic, topicId: topicIdOf(topic), partition: 0 }), {
          start,
          end: end ?? extents.at(-1)?.offsetEnd ?? start,
          extents,
          wholeCopyBytes: 0,
          currentAtMs: this.nowMs,
        })
        const part = {
          timeMs: this.nowMs,
          doubts: [],
          gaps: [],
          logs: new Map(logs),
          files: new Map(),
        }
        if (endsPack) await writer.commit(part, [])
      }
      const metadata = await writer.add(encodeMetadataFile(imageOf(topics, more)))
      const files = new Map([[METADATA_FILE, [metadata]]])
      const point = { timeMs: this.nowMs, doubts: [], gaps: [], logs, files, ...content }
      return (await writer.commit(point, [])).id
    })
  }

  /** Flips a bit of a batch in the newest pack that has it. A second call flips the bit back. */
  flip(batch: Buffer): void {
    const unflipped = batch.subarray(1)
    const key = this.store.keys('packs/').findLast((it) => this.store.peek(it).includes(unflipped))
    const pack = present(key, 'The batch is archived')
    this.store.flip(pack, this.store.peek(pack).indexOf(unflipped) - 1)
  }

  /** Does not let time pass. */
  async restoreOn(
    io: Io,
    settings: Settings,
    options: RestoreOptions = {},
  ): Promise<RestoreReport> {
    const reader = await ArchiveReader.open(io, this.store.handle(io.clock), {})
    return restoreNode(io, reader, { ...options, node: readRestoreNode([sourceOf(settings)]) })
  }

  restore(id: number, settings: Settings, options: RestoreOptions = {}): Promise<RestoreReport> {
    return this.world.run(() => this.restoreOn(this.world.node(id).io, settings, options))
  }

  /** Starts the nodes 1, 2, … and lets them settle. */
  async start(...settings: readonly Settings[]): Promise<SimulatedNode> {
    await this.world.run(async () => {
      await Promise.all(
        settings.map((it, index) => this.world.node(index + 1).launch(sourceOf(it))),
      )
      await this.world.sleep(3000)
    })
    return this.world.node(1)
  }

  /** The nodes' warnings and errors about their storage and their replicas. */
  get complaints(): string[] {
    return this.world.log.filter((line) => /^(warn|error) (log|replica)|truncat/i.test(line))
  }
}

export const ALONE: Settings = { listeners: 'PLAINTEXT://m1:9092' }

/** The settings of the nodes 1, 2, … of a static quorum. */
export function clusterOf(...roles: readonly string[]): Settings[] {
  const voters = roles.flatMap((role, i) =>
    role.includes('controller') ? `${i + 1}@m${i + 1}:9093` : [],
  )
  return roles.map((role, i) => ({
    'node.id': String(i + 1),
    'process.roles': role,
    'controller.quorum.voters': voters.join(','),
    'controller.listener.names': 'CONTROLLER',
    listeners: role
      .replace('broker', `PLAINTEXT://m${i + 1}:9092`)
      .replace('controller', `CONTROLLER://m${i + 1}:9093`),
  }))
}

/** What a `read_committed` consumer is told. */
export function fetchFrom(scene: Scene, id: number, topic: string, fetchOffset = 0) {
  return scene.world.run(async () => {
    const connection = await scene.world.connectTo(id)
    const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }]
    const request = {
      maxWaitMs: 0,
      minBytes: 0,
      isolationLevel: 1,
      topics: [{ topicId: topicIdOf(topic), partitions }],
    }
    const { responses } = await connection.send(FetchRequest, FetchResponse, request)
    connection.close()
    const found = present(responses[0]?.partitions[0], 'It names the partition')
    const batches = [...wholeBatches(found.records ?? Buffer.alloc(0))]
    return { ...found, offsets: batches.map(({ baseOffset }) => baseOffset) }
  })
}
