/**
 * The copies that whole nodes keep when they have only the keys that Apache Kafka requires.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '#kafka/metadata'
import { FindCoordinatorRequest, FindCoordinatorResponse } from '#kafka/protocol'
import { ClusterClient } from '#client'
import { brokerSettings, createTopic, describeTopicConfigs } from '#client/admin'
import { Producer } from '#client/producer'
import { CLUSTER_ID, sourceOf, TestWorld } from '../../harness/test-world.ts'
import type { Settings } from '../../harness/test-world.ts'

const SMALL = {
  'log.flush.journal.bytes': '0',
  'log.dir.reserve.bytes': '0',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
}
const INTERNAL = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC, SHARE_STATE_TOPIC]

class Cluster extends TestWorld {
  /** Nodes 1 to 3 are the voters. */
  start(ids: readonly number[], roles = 'broker,controller', settings: Settings = {}) {
    const starts = ids.map((id) => {
      const listeners = [
        ...(roles.includes('broker') ? [`PLAINTEXT://m${id}:9092`] : []),
        ...(roles.includes('controller') ? [`CONTROLLER://m${id}:9093`] : []),
      ]
      const source = sourceOf({
        ...SMALL,
        'node.id': String(id),
        'process.roles': roles,
        listeners: listeners.join(),
        'controller.quorum.voters': '1@m1:9093,2@m2:9093,3@m3:9093',
        'controller.listener.names': 'CONTROLLER',
        ...settings,
      })
      return this.node(id).launch({ ...source, clusterId: CLUSTER_ID })
    })
    return Promise.all(starts)
  }

  client(id = 1): ClusterClient {
    const io = { ...this.io, fetchJson: () => Promise.reject(new Error('There is no HTTP')) }
    return new ClusterClient(io, [{ host: `m${id}`, port: 9092 }], 30_000, 'test')
  }

  /** Has broker `id` create topics in each way, all at once. Resolves with their numbers of replicas. */
  async useTopics(id = 1): Promise<Array<number | undefined>> {
    const keys = ['group', 'transaction', `group:${CLUSTER_ID}:0`]
    const asked = keys.map(async (key, keyType) =>
      (await this.connectTo(id)).send(FindCoordinatorRequest, FindCoordinatorResponse, {
        keyType,
        coordinatorKeys: [key],
      }),
    )
    await Promise.all([
      ...asked,
      createTopic(this.client(id), { name: 'created' }),
      this.client(id).metadata(['used'], true),
    ])
    await this.sleep(500)
    return ['created', 'used', ...INTERNAL].map((it) => this.partitionOf(it, id)?.replicas.length)
  }

  partitionOf(topic: string, id = 1) {
    return this.node(id).running.metadata.image.topics.byName(topic)?.partitions[0]
  }

  /** True if a record with acks=all is acknowledged. */
  async takes(topic: string): Promise<boolean> {
    const options = { acks: -1, codec: 'gzip', compressionLevel: null, idempotence: 'off' } as const
    const producer = await Producer.open(this.client(4), topic, options)
    producer.add({ key: null, value: Buffer.from('a'), headers: [] })
    return producer.flush().then(
      () => true,
      (error: Error) => (expect(error.message).toContain('NOT_ENOUGH_REPLICAS'), false),
    )
  }
}

function inCluster(work: (cluster: Cluster) => Promise<void>): () => Promise<void> {
  return () => {
    const cluster = new Cluster()
    return cluster.run(() => work(cluster))
  }
}

test(
  'three nodes keep three copies of every topic, also if the third starts some seconds late',
  inCluster(async (cluster) => {
    await cluster.start([1, 2])
    const third = cluster.sleep(5_000).then(() => cluster.start([3]))
    expect(await cluster.useTopics()).toEqual([3, 3, 3, 3, 3])
    await third
  }),
)

test(
  'no topic is created until the third of three voters has started, and the refusal says why',
  inCluster(async (cluster) => {
    await cluster.start([1, 2])
    await expect(cluster.useTopics()).rejects.toThrow('Start the missing brokers')
    await cluster.sleep(1_000)
    expect([...cluster.node(1).running.metadata.image.topics]).toEqual([])
    expect(cluster.log).toContainEqual(
      expect.stringMatching(/topic.not_created.*__consumer_offsets/),
    )
    await createTopic(cluster.client(), { name: 'asked', replicationFactor: 2 })
    await cluster.start([3])
    expect(await cluster.useTopics()).toEqual([3, 3, 3, 3, 3])
  }),
)

test(
  'a fenced broker counts towards the default number of replicas',
  inCluster(async (cluster) => {
    await cluster.start([1, 2, 3])
    cluster.node(3).kill()
    await cluster.sleep(30_000)
    expect(await cluster.useTopics()).toEqual([3, 3, 3, 3, 3])
  }),
)

test(
  'one broker with three controllers creates all topics if one replica of the offsets is enough',
  inCluster(async (cluster) => {
    const settings = { 'offsets.topic.replication.factor': '1' }
    await cluster.start([1, 2, 3], 'controller', settings)
    await cluster.start([4], 'broker', settings)
    const startMs = cluster.io.clock.monotonicMs()
    expect(await cluster.useTopics(4)).toEqual([1, 1, 1, 1, 1])
    expect(cluster.io.clock.monotonicMs() - startMs).toBeLessThan(12_000)
    expect(await cluster.takes('created')).toBe(true)
  }),
)

test(
  'three replicas need two in sync, two go on with one, and DescribeConfigs gives both as defaults',
  inCluster(async (cluster) => {
    await cluster.start([1, 2, 3], 'controller')
    await cluster.start([4, 5, 6], 'broker')
    const client = cluster.client(4)
    const created = await createTopic(client, { name: 'three' })
    await createTopic(client, { name: 'two', assignments: [[4, 5]] })
    await createTopic(client, { name: 'set', configs: { 'min.insync.replicas': '1' } })
    await cluster.sleep(500)
    const described = await describeTopicConfigs(
      client,
      ['three', 'two', 'set'],
      ['min.insync.replicas'],
    )
    expect([...described.values()].flat().map(({ value, source }) => `${value} ${source}`)).toEqual(
      ['2 default', '1 default', '1 topic'],
    )
    expect(created.configs).toContainEqual(
      expect.objectContaining({ name: 'min.insync.replicas', value: '2', configSource: 5 }),
    )
    const keys = ['default.replication.factor', 'min.insync.replicas']
    const ofBroker = await brokerSettings(await cluster.connectTo(4), 4, keys)
    expect([...ofBroker.values()].map(({ value, origin }) => `${value} ${origin}`)).toEqual([
      '3 default',
      '2 default',
    ])

    cluster.node(5).kill()
    await cluster.sleep(30_000)
    expect([await cluster.takes('three'), await cluster.takes('two')]).toEqual([true, true])
    cluster.node(6).kill()
    await cluster.sleep(30_000)
    expect([await cluster.takes('three'), await cluster.takes('set')]).toEqual([false, true])
  }),
)

test(
  'with the five settings that people paste, one node creates topics at once and says what it cannot do',
  inCluster(async (cluster) => {
    await cluster.node(1).launch(
      sourceOf({
        ...SMALL,
        listeners: 'PLAINTEXT://m1:9092',
        'replication.factor': '3',
        'min.insync.replicas': '2',
        acks: 'all',
        'unclean.leader.election.enable': 'false',
        'enable.idempotence': 'true',
      }),
    )
    const startMs = cluster.io.clock.monotonicMs()
    expect(await cluster.useTopics()).toEqual([1, 1, 1, 1, 1])
    expect(cluster.io.clock.monotonicMs() - startMs).toBeLessThan(2_000)
    const fewer = 'New topics get 1 replica(s), not the 3 of replication.factor'
    expect((await createTopic(cluster.client(), { name: 'a' })).errorMessage).toContain(fewer)
    expect(cluster.log.filter((line) => /^warn (config|topic)/.test(line))).toEqual([
      expect.stringContaining('Ignoring acks: it belongs to producers'),
      expect.stringContaining('Ignoring enable.idempotence: it belongs to producers'),
      expect.stringContaining(fewer),
    ])
  }),
)
