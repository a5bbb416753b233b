/** Simulated brokers, and an archive whose points a test writes batch by batch. */
import { present } from '#foundation/base'
import { folderStore } from '#foundation/io'
import {
  applyRecords,
  configResourceTypes,
  directoryIds,
  emptyImage,
  METADATA_VERSION,
  METADATA_VERSION_DEFAULT,
  metadataRecord,
  partitionRecord,
} from '#kafka/metadata'
import type { MetadataRecord } from '#kafka/metadata'
import { offsetEndOf, readBatchHeader } from '#kafka/records'
import { ArchiveReader, ArchiveWriter } from '#storage/archive'
import type { ArchivedLog, Extent, Point } from '#storage/archive'
import { ClusterClient } from '#client'
import { describeTopics } from '#client/admin'
import type { TopicState } from '#client/admin'
import { encodeMetadataFile, logNameOf, METADATA_FILE } from '#operations/backup'
import { restoreTopic, restoreTopics } from '#operations/backup/topic'
import type { RestoredTopic, RestoreTopicOptions } from '#operations/backup/topic'
import type { Settings } from '../harness/broker.ts'
import { CLUSTER_ID, sourceOf, TestWorld } from '../harness/test-world.ts'

const CONTROLLER = 9
export const OLD_ID = 'b2xkIG9yZGVycyB0b3BpYw'
/** The leader epoch of the archived partitions at the point. */
export const OLD_EPOCH = 7

export interface OldPartition {
  readonly batches: readonly Buffer[]
  readonly start?: number
  readonly end?: number
}

export interface OldTopic {
  readonly name: string
  readonly topicId?: string
  readonly configs?: Settings
  readonly partitions: readonly OldPartition[]
}

export class RestoreScene extends TestWorld {
  readonly client = this.newClient()
  readonly warnings: string[] = []
  /** Of the next nodes that start. */
  settings: Settings = {}
  /** Of the next points. */
  gaps: Point['gaps'] = []
  readonly #store = folderStore(this.io.disk, this.io.entropy, '/backup')
  #writer: ArchiveWriter | undefined

  newClient(): ClusterClient {
    const io = { ...this.io, fetchJson: () => Promise.reject(new Error('No HTTP here')) }
    const brokers = [1, 2, 3].map((id) => ({ host: `m${id}`, port: 9092 }))
    return new ClusterClient(io, brokers, 5_000, 'test')
  }

  /** Starts a controller, and the brokers from 1 on. */
  async begin(brokerCount: number): Promise<void> {
    this.io.disk.makeDirectory('/backup')
    for (const id of [CONTROLLER, 1, 2, 3].slice(0, brokerCount + 1)) await this.start(id)
  }

  async start(id: number): Promise<void> {
    const source = sourceOf({
      'node.id': String(id),
      'process.roles': id === CONTROLLER ? 'controller' : 'broker',
      listeners: id === CONTROLLER ? `CONTROLLER://m${id}:9093` : `PLAINTEXT://m${id}:9092`,
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.voters': `${CONTROLLER}@m${CONTROLLER}:9093`,
      'group.initial.rebalance.delay.ms': '0',
      'offsets.topic.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
      'offsets.topic.replication.factor': '1',
      'log.retention.check.interval.ms': '500',
      'log.initial.task.delay.ms': '0',
      'log.flush.journal.bytes': '0',
      'log.dir.reserve.bytes': '0',
      ...this.settings,
    })
    await this.node(id).launch({ ...source, clusterId: CLUSTER_ID })
  }

  /** The controller and three brokers lose all that they have not flushed, and start again. */
  async cutPower(): Promise<void> {
    const ids = [CONTROLLER, 1, 2, 3]
    for (const id of ids) this.node(id).machine.powerCut(0)
    for (const id of ids) this.node(id).machine.powerOn()
    await Promise.all(ids.map((id) => this.start(id)))
    await this.sleep(2_000)
  }

  /** Writes a point with exactly these topics, five seconds after the last. Each batch is an extent. */
  async archive(...topics: readonly OldTopic[]): Promise<Point> {
    await this.sleep(5_000)
    const options = { id: CLUSTER_ID, kind: 'cluster', retentionMs: -1, mayBegin: true } as const
    this.#writer ??= await ArchiveWriter.open(this.io, this.#store, { ...options, onWarning() {} })
    const timeMs = Math.floor(this.io.clock.wallMs())
    const logs = new Map<string, ArchivedLog>()
    for (const { name: topic, topicId = OLD_ID, partitions } of topics) {
      for (const [partition, { batches, start = 0, end }] of partitions.entries()) {
        const extents: Extent[] = []
        for (const batch of batches) extents.push(await extentOf(this.#writer, batch))
        logs.set(logNameOf({ topic, topicId, partition }), {
          start,
          end: end ?? extents.at(-1)?.offsetEnd ?? start,
          extents,
          wholeCopyBytes: 0,
          currentAtMs: timeMs,
        })
      }
    }
    const level = { name: METADATA_VERSION, featureLevel: METADATA_VERSION_DEFAULT }
    const records = [metadataRecord('featureLevel', level), ...topics.flatMap(recordsOf)]
    const metadata = await this.#writer.add(encodeMetadataFile(applyRecords(emptyImage, records)))
    const files = new Map([[METADATA_FILE, [metadata]]])
    return this.#writer.commit({ timeMs, doubts: [], logs, files, gaps: this.gaps }, [])
  }

  /** Flips a bit in the store. A second call fixes it. */
  flip({ pack, position }: Extent): void {
    const path = `/backup/${CLUSTER_ID}/packs/${pack}`
    const bytes = this.io.disk.readFile(path)
    bytes.writeUInt8(bytes.readUInt8(position) ^ 1, position)
    this.io.disk.writeFile(path, bytes)
  }

  async restore(
    options: Partial<RestoreTopicOptions> = {},
    client = this.client,
  ): Promise<RestoredTopic> {
    const reader = await ArchiveReader.open(this.io, this.#store, {})
    const onWarning = (message: string): void => void this.warnings.push(message)
    return restoreTopic(client, reader, { topic: 'orders', onWarning, ...options })
  }

  async restoreAll(
    topics: readonly string[],
    options: Partial<RestoreTopicOptions> = {},
  ): Promise<RestoredTopic[]> {
    const reader = await ArchiveReader.open(this.io, this.#store, {})
    const onWarning = (message: string): void => void this.warnings.push(message)
    return restoreTopics(this.client, reader, topics, { onWarning, ...options })
  }

  /** Ends a restore when it has created the topic, or when that share of the bytes is committed. */
  async interrupt(share = 0, options: Partial<RestoreTopicOptions> = {}): Promise<void> {
    const stop = new Error('Interrupted')
    const onProgress = (doneBytes: number, totalBytes: number): void => {
      if (doneBytes >= share * totalBytes) throw stop
    }
    const outcome = await this.restore({ ...options, onProgress }).catch((error: unknown) => error)
    if (outcome !== stop) throw new Error(`The restore was not interrupted: ${String(outcome)}`)
  }

  async state(name = 'orders'): Promise<TopicState> {
    return present((await describeTopics(this.client, [name]))[0], 'It is described')
  }

  /** All segments of a replica, one after another. */
  bytesOn(id: number, partition = 'orders-0'): Buffer {
    const files = [...this.node(id).files(`/data/${partition}`)]
    const segments = files.filter(([name]) => name.endsWith('.log'))
    return Buffer.concat(segments.sort(([a], [b]) => (a < b ? -1 : 1)).map(([, bytes]) => bytes))
  }
}

async function extentOf(writer: ArchiveWriter, batch: Buffer): Promise<Extent> {
  const header = readBatchHeader(batch, 0)
  const { baseOffset: offset, leaderEpoch: mark, maxTimestamp } = header
  const times = { oldestMs: maxTimestamp, newestMs: maxTimestamp }
  return { ...(await writer.add(batch)), offset, offsetEnd: offsetEndOf(header), mark, ...times }
}

function recordsOf({
  name,
  topicId = OLD_ID,
  configs = {},
  partitions,
}: OldTopic): MetadataRecord[] {
  const resource = { resourceType: configResourceTypes.TOPIC, resourceName: name }
  const replicas = [4, 5, 6]
  const state = {
    replicas,
    directories: replicas.map(() => directoryIds.UNASSIGNED),
    isr: replicas,
    addingReplicas: [],
    removingReplicas: [],
    elr: [],
    lastKnownElr: [],
    leader: 4,
    leaderRecovering: false,
    leaderEpoch: OLD_EPOCH,
    partitionEpoch: OLD_EPOCH,
  }
  return [
    metadataRecord('topic', { name, topicId }),
    ...Object.entries(configs).map(([key, value]) =>
      metadataRecord('config', { ...resource, name: key, value }),
    ),
    ...partitions.map((_, index) => partitionRecord(topicId, { ...state, index })),
  ]
}
