/** Internal topics get their replicas also on brokers that first start after their creation. */
import { expect, test } from 'vitest'
import {
  COORDINATOR_TOPICS,
  OFFSETS_TOPIC,
  SCHEMAS_TOPIC,
  TRANSACTIONS_TOPIC,
} from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
  OffsetCommitRequest,
  OffsetCommitResponse,
  OffsetFetchRequest,
  OffsetFetchResponse,
} from '#kafka/protocol'
import { ClusterClient } from '#client'
import {
  alterReassignments,
  alterTopicConfigs,
  createTopic,
  throttleReassignments,
} from '#client/admin'
import { Producer } from '#client/producer'
import { CLUSTER_ID, sourceOf, TestWorld } from '../../harness/test-world.ts'
import type { Settings } from '../../harness/test-world.ts'

const CONTROLLER = 9

/** One controller, and brokers that start when the test says so. */
class Cluster extends TestWorld {
  settings: Settings = {}

  start(...ids: number[]) {
    const starts = ids.map((id) => {
      const source = sourceOf({
        'log.flush.journal.bytes': '0',
        'log.dir.reserve.bytes': '0',
        'offsets.topic.num.partitions': '1',
        'transaction.state.log.num.partitions': '2',
        'share.coordinator.state.topic.num.partitions': '1',
        'node.id': String(id),
        'process.roles': id === CONTROLLER ? 'controller' : 'broker',
        listeners: id === CONTROLLER ? `CONTROLLER://m${id}:9093` : `PLAINTEXT://m${id}:9092`,
        'controller.quorum.voters': `${CONTROLLER}@m${CONTROLLER}:9093`,
        'controller.listener.names': 'CONTROLLER',
        ...this.settings,
      })
      return this.node(id).launch({ ...source, clusterId: CLUSTER_ID })
    })
    return Promise.all(starts)
  }

  /** Broker 1 alone creates the coordinators' topics, and the topic `orders`. */
  async begin(): Promise<void> {
    await this.start(CONTROLLER, 1)
    const connection = await this.connectTo(1)
    for (const [keyType, key] of ['g', 't', `g:${CLUSTER_ID}:0`].entries()) {
      const request = { keyType, coordinatorKeys: [key] }
      await connection.send(FindCoordinatorRequest, FindCoordinatorResponse, request)
    }
    await createTopic(this.client(), { name: 'orders' })
    await this.sleep(1_000)
  }

  client(): ClusterClient {
    const io = { ...this.io, fetchJson: () => Promise.reject(new Error('There is no HTTP')) }
    return new ClusterClient(io, [{ host: 'm1', port: 9092 }], 30_000, 'test')
  }

  get image(): MetadataImage {
    return this.node(CONTROLLER).running.metadata.image
  }

  partitionsOf(topic: string) {
    return this.image.topics.byName(topic)?.partitions ?? []
  }

  /** For each topic, the fewest in-sync replicas of a partition, and the stored minimum. */
  copies(topics = COORDINATOR_TOPICS): string[] {
    return topics.map((topic) => {
      const count = Math.min(...this.partitionsOf(topic).map(({ isr }) => isr.length))
      return `${count}/${this.image.configs.ofTopic(topic).get('min.insync.replicas') ?? '-'}`
    })
  }

  async restartController(): Promise<void> {
    this.node(CONTROLLER).kill()
    await this.start(CONTROLLER)
  }
}

function inCluster(work: (cluster: Cluster) => Promise<void>): () => Promise<void> {
  return () => {
    const cluster = new Cluster()
    return cluster.run(() => work(cluster))
  }
}

test(
  'a committed offset outlives the first broker, although the other two started late',
  inCluster(async (cluster) => {
    await cluster.begin()
    const partitions = [{ partitionIndex: 0, committedOffset: 7, committedMetadata: '' }]
    const topicId = cluster.image.topics.byName('orders')?.id ?? ''
    const first = await cluster.connectTo(1)
    const commit = { groupId: 'g', memberId: '', topics: [{ name: 'orders', topicId, partitions }] }
    await first.send(OffsetCommitRequest, OffsetCommitResponse, commit)
    await cluster.start(2, 3)
    await cluster.sleep(3_000)
    expect(cluster.copies()).toEqual(['3/-', '3/2', '3/2'])
    expect(cluster.copies(['orders'])).toEqual(['1/-'])
    expect([...cluster.image.configs.ofDefaultBroker()]).toEqual([])

    cluster.node(1).kill()
    await cluster.until(() => (cluster.partitionsOf(OFFSETS_TOPIC)[0]?.leader ?? 0) > 1)
    await cluster.sleep(1_000)
    const next = await cluster.connectTo(cluster.partitionsOf(OFFSETS_TOPIC)[0]?.leader ?? 0)
    const { groups } = await next.send(OffsetFetchRequest, OffsetFetchResponse, {
      groups: [{ groupId: 'g', topics: null }],
    })
    expect(groups[0]?.topics?.[0]?.partitions).toMatchObject([{ committedOffset: 7 }])
  }),
)

test(
  'each further broker brings a replica up to three, and a minimum that the operator lowers then stays',
  inCluster(async (cluster) => {
    await cluster.begin()
    await cluster.start(2)
    await cluster.sleep(3_000)
    expect(cluster.copies()).toEqual(['2/-', '2/1', '2/1'])
    await cluster.start(3)
    await cluster.sleep(3_000)
    expect(cluster.copies()).toEqual(['3/-', '3/2', '3/2'])
    const changes = [{ name: 'min.insync.replicas', value: '1' }]
    const target = { kind: 'topic', name: TRANSACTIONS_TOPIC } as const
    await alterTopicConfigs(cluster.client(), [{ target, changes }])
    await cluster.start(4)
    await cluster.sleep(3_000)
    expect(cluster.copies()).toEqual(['3/-', '3/1', '3/2'])
  }),
)

test(
  'replicas that the operator has removed stay away under a new controller, until a new broker joins',
  inCluster(async (cluster) => {
    await cluster.begin()
    await cluster.start(2, 3)
    await cluster.sleep(3_000)
    const move = { topic: OFFSETS_TOPIC, partition: 0, replicas: [1, 2] }
    await alterReassignments(cluster.client(), [move])
    await cluster.restartController()
    await cluster.node(3).running.stop()
    await cluster.start(3)
    await cluster.sleep(15_000)
    expect(cluster.partitionsOf(OFFSETS_TOPIC)[0]?.replicas).toEqual([1, 2])
    await cluster.start(4)
    await cluster.sleep(3_000)
    expect(cluster.copies([OFFSETS_TOPIC])).toEqual(['3/-'])
  }),
)

test(
  'a leader sends 10 MiB a second to the added replicas unless the operator sets a rate, takes writes meanwhile, and a new controller finishes',
  { tags: 'ci' },
  inCluster(async (cluster) => {
    await cluster.begin()
    const configs = { 'min.insync.replicas': '1' }
    await createTopic(cluster.client(), { name: SCHEMAS_TOPIC, configs })
    const options = {
      acks: -1,
      codec: 'uncompressed',
      compressionLevel: null,
      idempotence: 'off',
    } as const
    const producer = await Producer.open(cluster.client(), SCHEMAS_TOPIC, options)
    const write = (): Promise<unknown> => {
      producer.add({ key: null, value: Buffer.alloc(1_000_000), headers: [] })
      return producer.flush()
    }
    for (let i = 0; i < 25; i++) await write()
    const isAdding = (): boolean =>
      cluster.partitionsOf(SCHEMAS_TOPIC).some((it) => it.addingReplicas.length > 0)
    await cluster.start(2, 3)
    await cluster.until(isAdding)
    await write()
    await cluster.sleep(2_000)
    expect(cluster.copies([SCHEMAS_TOPIC])).toEqual(['1/1'])
    // The operator's rate replaces the automatic one.
    await throttleReassignments(cluster.client(), 1_000, () => {})
    await cluster.restartController()
    await cluster.sleep(15_000)
    expect(cluster.copies([SCHEMAS_TOPIC])).toEqual(['1/1'])
    await throttleReassignments(cluster.client(), 1e9, () => {})
    await cluster.sleep(3_000)
    expect(cluster.copies([SCHEMAS_TOPIC])).toEqual(['3/2'])
  }),
)
