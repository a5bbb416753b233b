/** A share group whose coordinator, share coordinator and partition are on different brokers. */
import { expect, test } from 'vitest'
import {
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse,
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from '#kafka/protocol'
import { checkError, ClusterClient } from '#client'
import { askCoordinator, createTopic } from '#client/admin'
import type { Settings } from '../harness/broker.ts'
import { produce } from '../harness/client.ts'
import { ask } from '../harness/permissions/requests.ts'
import { CLUSTER_ID, sourceOf, TestWorld } from '../harness/test-world.ts'

const STATE = '__share_group_state'

/** Node 1 is the controller, and coordinates the group. */
class Scene extends TestWorld {
  readonly client = new ClusterClient(
    { ...this.io, fetchJson: () => Promise.reject(new Error('No HTTP here')) },
    [{ host: 'm1', port: 9092 }],
    30_000,
    'test',
  )

  async start(id: number, settings: Settings = {}): Promise<void> {
    const source = sourceOf({
      'node.id': String(id),
      'process.roles': id === 1 ? 'broker,controller' : 'broker',
      listeners: `PLAINTEXT://m${id}:9092${id === 1 ? ',CONTROLLER://m1:9093' : ''}`,
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.voters': '1@m1:9093',
      'offsets.topic.num.partitions': '1',
      'offsets.topic.replication.factor': '1',
      'share.coordinator.state.topic.num.partitions': '1',
      // Records have the real time.
      'log.message.timestamp.after.max.ms': String(Number.MAX_SAFE_INTEGER),
      'log.flush.journal.bytes': '0',
      'log.dir.reserve.bytes': '0',
      ...settings,
    })
    await this.node(id).launch({ ...source, clusterId: CLUSTER_ID })
  }

  async create(name: string, replicas: number[]): Promise<void> {
    await createTopic(this.client, { name, assignments: [replicas] })
    await this.sleep(500)
  }

  async write(leader: number, count: number): Promise<void> {
    const { topicId } = await this.client.topic('jobs')
    const node = await this.connectTo(leader)
    for (let written = 0; written < count; written++) {
      expect(await produce(node, { name: 'jobs', topicId }, 'job')).toBe(0)
    }
  }

  /** Sends heartbeats for at most `forMs`. True as soon as the member has a partition. */
  async join(forMs: number): Promise<boolean> {
    const call = { groupId: 'g', memberId: 'a', memberEpoch: 0, subscribedTopicNames: ['jobs'] }
    for (let waitedMs = 0; waitedMs < forMs;) {
      const answer = await askCoordinator(this.client, 'g', async (node) => {
        const sent = await node.send(ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, call)
        checkError(sent.errorCode, 'join')
        return sent
      })
      if (answer.assignment?.topicPartitions.length === 1) return true
      await this.sleep(answer.heartbeatIntervalMs)
      waitedMs += answer.heartbeatIntervalMs
    }
    return false
  }

  async progress() {
    const node = await this.connectTo(1)
    const call = { groups: [{ groupId: 'g', topics: null }] }
    const [Request, Response] = [
      DescribeShareGroupOffsetsRequest,
      DescribeShareGroupOffsetsResponse,
    ]
    return (await node.send(Request, Response, call)).groups[0]?.topics[0]?.partitions[0]
  }

  logStartOn(id: number): number | undefined {
    return this.node(id).running.parts.logs.get(STATE, 0)?.offsetsAndSize?.logStart
  }
}

test('the start is fixed at the join, and outlasts pruning and the share coordinator', async () => {
  const scene = new Scene()
  const often = {
    'share.coordinator.state.topic.prune.interval.ms': '1000',
    'share.coordinator.cold.partition.snapshot.interval.ms': '1',
  }
  await scene.run(async () => {
    for (const id of [1, 2, 3]) await scene.start(id, often)
    await scene.create('__consumer_offsets', [1])
    await scene.create(STATE, [2, 3])
    await scene.create('jobs', [3])
    await scene.write(3, 3)
    expect(await scene.join(1_000)).toBe(true)
    await scene.write(3, 2)
    // A new leader's read adds an update, which makes the first snapshot worth replacing.
    const { topicId } = await scene.client.topic('jobs')
    await ask(await scene.connectTo(2), 'ReadShareGroupState', {
      groupId: 'g',
      topicId,
      leaderEpoch: 7,
    })
    await scene.sleep(3_000)
    expect([scene.logStartOn(2), scene.logStartOn(3)]).toEqual([2, 2])
    scene.node(2).machine.powerCut()
    expect(await scene.progress()).toMatchObject({ startOffset: 3, leaderEpoch: 7, lag: 2 })
  })
})

test('a single node needs no setting for queues, and its retention spares their state', async () => {
  const scene = new Scene()
  await scene.run(async () => {
    await scene.start(1, { 'log.retention.bytes': '1', 'log.retention.ms': '1000' })
    await scene.create('jobs', [1])
    expect(await scene.join(1_000)).toBe(true)
    const { config } = scene.node(1).running.parts.logs.get(STATE, 0) ?? {}
    expect(config).toMatchObject({ retentionBytes: -1, retentionMs: -1, flushBeforeAck: true })
  })
})

test('a cluster that is too small for the state says so, and serves the group once it has grown', async () => {
  const scene = new Scene()
  await scene.run(async () => {
    await scene.start(1, { 'share.coordinator.state.topic.replication.factor': '3' })
    await scene.create('jobs', [1])
    expect(await scene.join(12_000)).toBe(false)
    expect(scene.log.join('\n')).toMatch(/not_initialized.*state\.topic\.replication\.factor/)
    await scene.write(1, 2)
    for (const id of [2, 3]) await scene.start(id)
    expect(await scene.join(30_000)).toBe(true)
    expect(await scene.progress()).toMatchObject({ startOffset: 0, lag: 2 })
  })
})
