/**
 * kafka_exporter's metrics, as a dashboard sees them that adds up all nodes.
 *
 * @module-tag ci
 */
import { text as textOf } from 'node:stream/consumers'
import { afterEach, expect, test, vi } from 'vitest'

import { samplesOf } from '#foundation/io'
import { JoinGroupRequest, JoinGroupResponse, ListOffsetsRequest } from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import { Partitions } from '#broker/replication'
import { checkError, ClusterClient } from '#client'
import { askCoordinator, createTopic, deleteRecords, deleteTopics } from '#client/admin'
import { commitOffsets, outsider } from '#client/offsets'
import { scrape } from '../../src/broker/http/metrics-text.ts'
import { StoredLog } from '../../src/storage/log/dirs/stored-log.ts'
import type { Settings } from '../harness/broker.ts'
import { produce } from '../harness/client.ts'
import { CLUSTER_ID, sourceOf, TestWorld } from '../harness/test-world.ts'

const CONTROLLER = 9
const LAG = 'kafka_consumergroup_lag'
const END = 'kafka_topic_partition_current_offset'
const START = 'kafka_topic_partition_oldest_offset'
const ORDERS = { topic: 'orders' }

/** A controller on a node of its own, and brokers from 1 on. Broker 1 coordinates all groups. */
class Scene extends TestWorld {
  readonly running = new Set<number>()
  readonly client = new ClusterClient(
    { ...this.io, fetchJson: () => Promise.reject(new Error('No HTTP here')) },
    [1, 2, 3].map((id) => ({ host: `m${id}`, port: 9092 })),
    30_000,
    'test',
  )

  async begin(brokers: number[], settingsOf = (_id: number): Settings => ({})): Promise<void> {
    for (const id of [CONTROLLER, ...brokers]) await this.start(id, settingsOf(id))
    await this.create('__consumer_offsets', [brokers])
  }

  async start(id: number, settings: Settings = {}): Promise<void> {
    const source = sourceOf({
      'node.id': String(id),
      'process.roles': id === CONTROLLER ? 'controller' : 'broker',
      listeners: id === CONTROLLER ? `CONTROLLER://m${id}:9093` : `PLAINTEXT://m${id}:9092`,
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.voters': `${CONTROLLER}@m${CONTROLLER}:9093`,
      'http.listener': '127.0.0.1:9644',
      'group.initial.rebalance.delay.ms': '0',
      // Records have the real time.
      'log.message.timestamp.after.max.ms': String(Number.MAX_SAFE_INTEGER),
      'log.flush.journal.bytes': '0',
      'log.dir.reserve.bytes': '0',
      ...settings,
    })
    await this.node(id).launch({ ...source, clusterId: CLUSTER_ID })
    this.running.add(id)
  }

  kill(id: number): void {
    this.node(id).kill()
    this.running.delete(id)
  }

  async create(name: string, assignments: number[][]): Promise<void> {
    await createTopic(this.client, { name, assignments })
    await this.sleep(500)
  }

  async write(partition: number, count: number): Promise<void> {
    const { topicId, partitions } = await this.client.topic('orders')
    const leader = await this.client.node(partitions[partition]?.leaderId ?? -1)
    for (let written = 0; written < count; written++) {
      expect(await produce(leader, { name: 'orders', topicId }, 'v', { partition })).toBe(0)
    }
  }

  async commit(offsets: number[], group = 'billing'): Promise<void> {
    const commits = offsets.map((offset, partition) => ({ ...ORDERS, partition, offset }))
    await askCoordinator(this.client, group, async (node) => {
      const results = await commitOffsets(node, outsider(group), commits)
      for (const { errorCode } of results) checkError(errorCode, 'commit')
    })
  }

  async scrape(id: number): Promise<string> {
    const { metrics, io } = this.node(id)
    return textOf(scrape(metrics, io.clock))
  }

  /** Scrapes every node, and returns the values with these labels, sorted by their partition. */
  values(name: string, wanted: Settings = {}): number[] {
    return [...this.running]
      .flatMap((id) => samplesOf(this.node(id).metrics, name))
      .filter(({ labels }) => Object.entries(wanted).every(([key, text]) => labels?.[key] === text))
      .toSorted((a, b) => Number(a.labels?.['partition']) - Number(b.labels?.['partition']))
      .map(({ value }) => value)
  }

  /** The lag after the first round. */
  async watchedLag(): Promise<number[]> {
    this.values(LAG)
    await this.sleep(3_000)
    return this.values(LAG)
  }
}

function play(script: (scene: Scene) => Promise<void>): Promise<void> {
  const scene = new Scene()
  return scene.run(() => script(scene), 3_600_000)
}

afterEach(() => vi.restoreAllMocks())

test('each series of topics comes from one node, also when the first broker dies', () =>
  play(async (scene) => {
    await scene.begin([1, 2, 3])
    await scene.create('orders', [
      [1, 2],
      [2, 3],
      [3, 1],
    ])
    await scene.create('single', [[1]])
    await scene.write(0, 3)
    await scene.write(1, 2)
    const ofPartitions = (name: string) => scene.values(`kafka_topic_partition_${name}`, ORDERS)
    expect(scene.values('kafka_brokers')).toEqual([3])
    expect(scene.values('kafka_broker_info', { id: '2', address: 'm2:9092' })).toEqual([1])
    expect(scene.values('kafka_topic_partitions', ORDERS)).toEqual([3])
    expect(ofPartitions('current_offset')).toEqual([3, 2, 0])
    expect(ofPartitions('oldest_offset')).toEqual([0, 0, 0])
    expect(ofPartitions('leader')).toEqual([1, 2, 3])
    expect(ofPartitions('under_replicated_partition')).toEqual([0, 0, 0])

    scene.kill(1)
    await scene.sleep(5_000)
    expect(scene.values('kafka_brokers')).toEqual([2])
    expect(ofPartitions('current_offset')).toEqual([3, 2, 0])
    expect(ofPartitions('leader')).toEqual([2, 2, 3])
    expect(ofPartitions('leader_is_preferred')).toEqual([0, 1, 1])
    expect(ofPartitions('replicas')).toEqual([2, 2, 2])
    expect(ofPartitions('in_sync_replica')).toEqual([1, 2, 1])
    expect(ofPartitions('under_replicated_partition')).toEqual([1, 0, 1])
    const offline = (name: string) =>
      scene.values(`kafka_topic_partition_${name}`, { topic: 'single' })
    expect(['replicas', 'leader', 'current_offset'].map(offline)).toEqual([[1], [], []])
  }))

test('after a restart, a scrape has the offsets of idle logs without opening them', () =>
  play(async (scene) => {
    await scene.begin([1])
    await scene.create('orders', [[1], [1]])
    await scene.write(0, 5)
    await deleteRecords(scene.client, [{ ...ORDERS, partition: 0, newStart: 2 }])
    await scene.commit([3, 0])
    await scene.node(1).running.stop()
    const opens = vi.spyOn(StoredLog.prototype, 'openWithTopicId')
    await scene.start(1)
    await scene.sleep(1_000)
    await scene.scrape(1)
    expect(await scene.watchedLag()).toEqual([2, 0])
    expect(scene.values(END, ORDERS)).toEqual([5, 0])
    expect(scene.values(START, ORDERS)).toEqual([2, 0])
    expect(opens.mock.contexts).not.toContainEqual(expect.objectContaining(ORDERS))

    // After a crash the checkpoints are behind.
    await scene.write(0, 1)
    scene.kill(1)
    await scene.start(1)
    const seen = new Set<number | undefined>()
    for (let step = 0; step < 50; step++) {
      await scene.scrape(1)
      seen.add(scene.values(END, { ...ORDERS, partition: '0' })[0])
      await scene.sleep(100)
    }
    expect([...seen].filter((end) => end !== undefined)).toEqual([6])
  }))

test('a coordinator that is cut off hands over all series, and none is ever doubled', () =>
  play(async (scene) => {
    await scene.begin([1, 2, 3])
    await scene.create('orders', [
      [1, 3],
      [2, 3],
      [3, 2],
    ])
    for (const partition of [0, 1, 2]) await scene.write(partition, 5)
    await scene.commit([1, 2, 3])
    expect(await scene.watchedLag()).toEqual([4, 3, 2])
    expect(scene.values('kafka_consumergroup_lag_sum', ORDERS)).toEqual([9])
    expect(scene.values('kafka_consumergroup_current_offset')).toEqual([1, 2, 3])
    expect(scene.values('kafka_consumergroup_current_offset_sum')).toEqual([6])

    const others = [2, 3, CONTROLLER].map((id) => scene.node(id).machine)
    scene.world.network.partition([scene.node(1).machine], others)
    let gapMs = 0
    for (let step = 0; step < 200; step++) {
      await scene.sleep(50)
      const lags = scene.values(LAG)
      expect(lags.length).toBeLessThanOrEqual(3)
      expect(scene.values('kafka_brokers').length).toBeLessThanOrEqual(1)
      expect(scene.values(END, ORDERS).length).toBeLessThanOrEqual(3)
      if (lags.length < 3) gapMs += 50
    }
    expect(scene.values(LAG)).toEqual([4, 3, 2])
    expect(samplesOf(scene.node(1).metrics, LAG)).toEqual([])
    expect(gapMs).toBeLessThanOrEqual(1_500)
  }))

test('the lag is never an old end minus a new offset, and goes when it cannot be known', () =>
  play(async (scene) => {
    await scene.begin([1, 2])
    await scene.create('orders', [[1], [2]])
    await scene.write(1, 2)
    await scene.commit([0, 0])
    expect(await scene.watchedLag()).toEqual([0, 2])
    await scene.write(1, 10)
    await scene.commit([0, 9])
    expect(scene.values(LAG)).toEqual([0, 2])
    await scene.sleep(6_000)
    expect(scene.values(LAG)).toEqual([0, 3])

    scene.world.network.block(scene.node(1).machine, scene.node(2).machine, 9092)
    await scene.sleep(13_000)
    expect(scene.values(LAG)).toEqual([0])
    expect(scene.values('kafka_consumergroup_lag_sum')).toEqual([])
    expect(scene.values('kafka_consumergroup_current_offset')).toEqual([0, 9])
    scene.world.network.heal()
    await scene.sleep(11_000)
    expect(scene.values(LAG)).toEqual([0, 3])

    await deleteTopics(scene.client, [{ name: 'orders' }])
    await scene.create('orders', [[1], [2]])
    await scene.commit([0, 0])
    expect(scene.values(LAG)).not.toContain(3)
  }))

test('a coordinator asks other brokers only while somebody scrapes', () =>
  play(async (scene) => {
    await scene.begin([1, 2])
    await scene.create('orders', [[2]])
    await scene.commit([0])
    const sent = vi.spyOn(NodeConnection.prototype, 'send')
    const questionsWithin = async (ms: number): Promise<number> => {
      sent.mockClear()
      await scene.sleep(ms)
      return sent.mock.calls.filter(([request]) => request === ListOffsetsRequest).length
    }
    expect(await questionsWithin(10_000)).toBe(0)
    await scene.watchedLag()
    expect(await questionsWithin(10_000)).toBe(2)
    // Frozen nodes make five minutes cheap.
    const processes = [...scene.running].flatMap((id) => [...scene.node(id).machine.processes])
    for (const one of processes) one.freeze()
    await scene.sleep(5 * 60_000)
    for (const one of processes) one.thaw()
    await scene.sleep(5_000)
    expect(await questionsWithin(10_000)).toBe(0)
    expect(scene.values(LAG)).toEqual([])
    expect(await scene.watchedLag()).toEqual([0])
  }))

test('a coordinator asks over the inter-broker listener, with the login of its node', () =>
  play(async (scene) => {
    const login = 'username="node" password="secret" user_node="secret"'
    await scene.begin([1, 2], (id) => ({
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS;User:node',
      ...(id !== CONTROLLER && {
        listeners: `PLAINTEXT://m${id}:9092,NODES://m${id}:9094`,
        'listener.security.protocol.map':
          'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,NODES:SASL_PLAINTEXT',
        'inter.broker.listener.name': 'NODES',
        'sasl.enabled.mechanisms': 'PLAIN',
        'sasl.mechanism.inter.broker.protocol': 'PLAIN',
        'listener.name.nodes.plain.sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required ${login};`,
      }),
    }))
    scene.world.network.block(scene.node(1).machine, scene.node(2).machine, 9092)
    await scene.create('orders', [[2]])
    await scene.write(0, 3)
    await scene.commit([1])
    expect(await scene.watchedLag()).toEqual([2])
  }))

test('a scrape of too many groups has those that matter, and visits the others once a minute', () =>
  play(async (scene) => {
    // Room for five groups in `orders`.
    await scene.begin([1, 2], () => ({ 'http.metrics.max.series': '40' }))
    await scene.create('orders', [[2]])
    await scene.write(0, 3)
    for (let index = 0; index < 30; index++) await scene.commit([2], `other ${index}`)
    await scene.commit([0], 'x'.repeat(1_000))
    await scene.commit([0], 'late')
    const lagOf = (consumergroup: string) => scene.values(LAG, { consumergroup })
    // Another broker leads, so the first choice knows no lag.
    expect(await scene.watchedLag()).toEqual([1, 1, 1, 1, 1])
    await scene.sleep(70_000)
    expect([lagOf('late'), scene.values(LAG).length]).toEqual([[3], 5])
    const omitted = (list: string) => scene.values('highwater_metrics_omitted_series', { list })
    expect([omitted('offsets'), omitted('members')]).toEqual([
      [27 * 4, 0],
      [28, 0],
    ])
    expect(scene.values('highwater_classic_groups', { state: 'Empty' })).toEqual([32, 0])

    await scene.commit([1], 'late')
    expect(scene.values('kafka_consumergroup_current_offset', { consumergroup: 'late' })).toEqual([
      1,
    ])
    const lag = [...scene.node(1).metrics.all()].find(({ name }) => name === LAG)
    expect([...(lag?.collect() ?? [])]).toHaveLength(5)
    await deleteTopics(scene.client, [{ name: 'orders' }])
    await scene.sleep(500)
    expect(scene.values(LAG)).toEqual([])
  }))

test('members are counted, and the name of a group stays text', () =>
  play(async (scene) => {
    await scene.begin([1])
    await scene.create('orders', [[1]])
    await scene.commit([0], 'a"} 1\nup{b="\\')
    const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }]
    const join = {
      groupId: 'g',
      sessionTimeoutMs: 30_000,
      rebalanceTimeoutMs: 30_000,
      memberId: '',
      protocolType: 'p',
      protocols,
    }
    const node = await scene.connectTo(1)
    await node.send(JoinGroupRequest, JoinGroupResponse, join, { version: 3 })
    const lines = (await scene.scrape(1)).split('\n')
    expect(lines.filter((line) => line.startsWith('kafka_consumergroup_members'))).toEqual([
      'kafka_consumergroup_members{consumergroup="g"} 1',
      String.raw`kafka_consumergroup_members{consumergroup="a\"} 1\nup{b=\"\\"} 0`,
    ])
  }))

test('neither a scrape nor a round visits all partitions in one turn of the event loop', () =>
  play(async (scene) => {
    const count = 2_500
    await scene.begin([1])
    await scene.create(
      'orders',
      Array.from({ length: count }, () => [1]),
    )
    await scene.commit(Array.from({ length: count }, () => 0))
    // Each call is one partition whose offsets are looked up.
    const visits: number[] = []
    let isNewTurn = true
    vi.spyOn(Partitions.prototype, 'getIfOpen').mockImplementation(() => {
      if (isNewTurn) {
        visits.push(0)
        scene.node(1).io.clock.soon(() => (isNewTurn = true))
      }
      isNewTurn = false
      visits.push((visits.pop() ?? 0) + 1)
      return undefined
    })
    expect(await scene.scrape(1)).toContain('_lag_sum{consumergroup="billing",topic="orders"} 0')
    await scene.sleep(400)
    // The end, the start, the lag, its sum, and a round.
    expect(visits.reduce((sum, one) => sum + one)).toBeGreaterThanOrEqual(5 * count)
    expect(Math.max(...visits)).toBeLessThan(count)
  }))
