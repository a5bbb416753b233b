/**
 * A node that was replaced without knowing it, while clients still reach it.
 *
 * @module-tag ci
 */
import { describe, expect, test } from 'vitest'
import type { Message } from '#kafka/codec'
import * as kafka from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import type { ClusterNode } from './cluster.ts'
import { CONTROLLER_PORT } from './profile.ts'
import { FIRST, TOPIC } from './transactions/plan.ts'
import { stableOffset } from './transactions/requests.ts'
import { groupShard } from './transactions/router.ts'
import { play } from './transactions/scene.ts'
import type { Scene } from './transactions/scene.ts'

const { COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, NOT_LEADER_OR_FOLLOWER } = kafka.errorCodes
const properties = { 'broker.session.timeout.ms': '9000', 'replica.lag.time.max.ms': '30000' }
/** With so long a session the node never suspects that it was replaced, unless it gets proof. */
const neverInDoubt = { ...properties, 'broker.session.timeout.ms': '600000' }

/** Sends one request to that node, without retries. */
async function ask<Q, A>(
  scene: Scene,
  { id }: ClusterNode,
  [request, response]: readonly [Message<unknown, Q>, Message<A, unknown>],
  draft: NoInfer<Q>,
  version: number,
): Promise<A> {
  const reply = await scene.router.client.send(id, request, response, draft, { version })
  if (reply.kind !== 'answer') throw new Error(`${request.name} got no answer`)
  return reply.answer
}

function cutOff({ world, cluster }: Scene, node: ClusterNode): void {
  const others = cluster.nodes.filter((other) => other !== node)
  world.network.partition(
    [node.machine],
    others.map(({ machine }) => machine),
  )
}

async function commit(scene: Scene, offset: number): Promise<void> {
  const producer = await scene.producer('committer', 'tv1')
  expect([await producer.sendOffset('g', FIRST, offset), await producer.end('commit')]).toEqual([
    0, 0,
  ])
  while ((await stableOffset(scene.router, 'g', FIRST)) !== offset) await scene.sleep(100)
}

async function offsetAt(scene: Scene, node: ClusterNode): Promise<{ errorCode: number }> {
  const topics = [{ name: TOPIC, partitionIndexes: [0] }]
  const api = [kafka.OffsetFetchRequest, kafka.OffsetFetchResponse] as const
  return ask(scene, node, api, { groupId: 'g', topics, requireStable: true }, 7)
}

async function heartbeatAt(scene: Scene, node: ClusterNode): Promise<number> {
  const api = [kafka.HeartbeatRequest, kafka.HeartbeatResponse] as const
  const beat = { groupId: 'g', generationId: 1, memberId: 'm' }
  return (await ask(scene, node, api, beat, 4)).errorCode
}

describe('a group coordinator that is cut off', () => {
  test('refuses OffsetFetch at once, because it cannot confirm its leadership', () =>
    play({ nodes: 3, properties: neverInDoubt }, async (scene) => {
      await commit(scene, 1)
      const old = scene.leaderOf(groupShard('g'))
      cutOff(scene, old)
      expect(await offsetAt(scene, old)).toMatchObject({ errorCode: NOT_COORDINATOR })
    }))

  test('answers NOT_COORDINATOR before another node takes over, and serves again afterwards', () =>
    play({ nodes: 3, properties }, async (scene) => {
      await commit(scene, 1)
      const old = scene.leaderOf(groupShard('g'))
      expect(await heartbeatAt(scene, old)).toBe(kafka.errorCodes.UNKNOWN_MEMBER_ID)
      cutOff(scene, old)
      await scene.sleep(9_500)
      expect(await heartbeatAt(scene, old)).toBe(NOT_COORDINATOR)
      const find = [kafka.FindCoordinatorRequest, kafka.FindCoordinatorResponse] as const
      const list = [kafka.ListGroupsRequest, kafka.ListGroupsResponse] as const
      const unavailable = { errorCode: COORDINATOR_NOT_AVAILABLE }
      expect(await ask(scene, old, find, { key: 'g' }, 3)).toMatchObject(unavailable)
      // librdkafka would ask this node again, and then hang.
      await expect(ask(scene, old, find, { key: 'g' }, 2)).rejects.toThrow('got no answer')
      expect(await ask(scene, old, list, {}, 4)).toMatchObject(unavailable)
      await commit(scene, 2)
      expect(await offsetAt(scene, old)).toMatchObject({ errorCode: NOT_COORDINATOR })
      scene.world.network.heal()
      await commit(scene, 3)
    }))
})

test('groups keep working while only the controllers are down', () =>
  play({ nodes: 3, properties }, async (scene) => {
    await commit(scene, 1)
    const coordinator = scene.leaderOf(groupShard('g'))
    const { network } = scene.world
    for (const { machine } of scene.cluster.nodes) network.refuse(machine, CONTROLLER_PORT, true)
    network.cut(() => true)
    await scene.sleep(60_000)
    const create = [kafka.CreateTopicsRequest, kafka.CreateTopicsResponse] as const
    const topics = [
      { name: 'new', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] },
    ]
    const created = await ask(scene, coordinator, create, { topics, timeoutMs: 1_000 }, 7).catch(
      () => null,
    )
    expect(created?.topics[0]?.errorCode).not.toBe(0)
    expect(await heartbeatAt(scene, coordinator)).toBe(kafka.errorCodes.UNKNOWN_MEMBER_ID)
    await commit(scene, 2)
  }))

test('a follower that never confirms leaves the ISR, although nothing is written', () =>
  play(
    { nodes: 3, properties: { ...neverInDoubt, 'replica.lag.time.max.ms': '5000' } },
    async (scene) => {
      await commit(scene, 1)
      const coordinator = scene.leaderOf(groupShard('g'))
      scene.cluster.nodes.find((node) => node !== coordinator)?.process?.freeze()
      expect(await stableOffset(scene.router, 'g', FIRST)).toBe(1)
    },
  ))

test('a cut-off transaction coordinator does not mistake a new commit for a retry of the last', () =>
  play({ nodes: 3, properties: neverInDoubt }, async (scene) => {
    const producer = await scene.producer('a', 'tv1')
    expect([await producer.send(FIRST, 'one'), await producer.end('commit')]).toEqual([0, 0])
    await scene.sleep(1_000)
    const old = scene.leaderOf(producer.shard)
    cutOff(scene, old)
    const api = [kafka.EndTxnRequest, kafka.EndTxnResponse] as const
    const { errorCode } = await ask(scene, old, api, { ...producer.identity, committed: true }, 4)
    expect(errorCode).toBe(COORDINATOR_NOT_AVAILABLE)
  }))

describe('a partition leader', () => {
  async function fetchAt(scene: Scene, node: ClusterNode, fetchOffset: number): Promise<number> {
    const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1_000 }]
    const api = [kafka.FetchRequest, kafka.FetchResponse] as const
    const request = { maxWaitMs: 0, minBytes: 0, topics: [{ topic: TOPIC, partitions }] }
    return (await ask(scene, node, api, request, 12)).responses[0]?.partitions[0]?.errorCode ?? -1
  }

  test('answers OFFSET_OUT_OF_RANGE only after it has confirmed its leadership', () =>
    play({ nodes: 3, properties: neverInDoubt }, async (scene) => {
      await scene.read(FIRST)
      const leader = scene.leaderOf(FIRST)
      for (const node of scene.cluster.nodes) {
        const expected =
          node === leader ? kafka.errorCodes.OFFSET_OUT_OF_RANGE : NOT_LEADER_OR_FOLLOWER
        expect(await fetchAt(scene, node, 5)).toBe(expected)
      }
      cutOff(scene, leader)
      expect(await fetchAt(scene, leader, 5)).toBe(NOT_LEADER_OR_FOLLOWER)
      expect(await fetchAt(scene, leader, 0)).toBe(0)
    }))

  test('that is cut off disconnects a producer whose write times out, so that it asks other nodes', () =>
    play({ nodes: 3, hasDefaultTimeouts: true }, async (scene) => {
      await scene.read(FIRST)
      const old = scene.leaderOf(FIRST)
      const { client } = scene.router
      const write = async (timeoutMs: number) => {
        const timestampMs = client.process.io.clock.wallMs()
        const records = buildBatch([{ key: null, value: Buffer.from('x'), timestampMs }])
        const topicData = [{ name: TOPIC, partitionData: [{ index: FIRST.partition, records }] }]
        const api = [kafka.ProduceRequest, kafka.ProduceResponse] as const
        const request = { acks: -1, timeoutMs, topicData }
        const reply = await client.send(old.id, ...api, request, { version: 12 })
        if (reply.kind !== 'answer') return 'no answer'
        return reply.answer.responses[0]?.partitionResponses[0]?.errorCode
      }
      cutOff(scene, old)
      expect(await write(300), 'before any doubt').toBe(kafka.errorCodes.REQUEST_TIMED_OUT)
      const startMs = scene.world.nowMs
      expect(await write(3_000)).toBe('no answer')
      expect(scene.world.nowMs - startMs).toBeLessThan(3_100)
      expect(await write(3_000), 'its retry').toBe(NOT_LEADER_OR_FOLLOWER)
    }))

  test('that may be deposed serves its records, but answers OFFSET_NOT_AVAILABLE at the log end', () =>
    play({ nodes: 3, properties }, async (scene) => {
      const producer = await scene.producer('a', 'tv1')
      expect(await producer.send(FIRST, 'one')).toBe(0)
      const old = scene.leaderOf(FIRST)
      cutOff(scene, old)
      await scene.sleep(9_500)
      const { OFFSET_NOT_AVAILABLE } = kafka.errorCodes
      expect([await fetchAt(scene, old, 0), await fetchAt(scene, old, 1)]).toEqual([
        0,
        OFFSET_NOT_AVAILABLE,
      ])
      const list = [kafka.ListOffsetsRequest, kafka.ListOffsetsResponse] as const
      const latest = [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: -1 }] }]
      const listed = await ask(scene, old, list, { replicaId: -1, topics: latest }, 7)
      expect(listed.topics[0]?.partitions[0]?.errorCode).toBe(OFFSET_NOT_AVAILABLE)
      const producers = [kafka.DescribeProducersRequest, kafka.DescribeProducersResponse] as const
      const described = await ask(
        scene,
        old,
        producers,
        { topics: [{ name: TOPIC, partitionIndexes: [0] }] },
        0,
      )
      expect(described.topics[0]?.partitions[0]?.errorCode).toBe(NOT_LEADER_OR_FOLLOWER)
    }))
})

test('a controller that is cut off does not answer from its own metadata', () =>
  play({ nodes: 3, properties }, async (scene) => {
    const [first] = scene.cluster.nodes as [ClusterNode]
    const quorum = [kafka.DescribeQuorumRequest, kafka.DescribeQuorumResponse] as const
    const log = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
    const { topics: described } = await ask(scene, first, quorum, { topics: log }, 1)
    const old = scene.cluster.node(described[0]?.partitions[0]?.leaderId ?? -1) as ClusterNode
    cutOff(scene, old)
    const create = [kafka.CreateTopicsRequest, kafka.CreateTopicsResponse] as const
    const topics = [
      { name: TOPIC, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] },
    ]
    const answer = await ask(scene, old, create, { topics, timeoutMs: 5_000 }, 7).catch(() => null)
    expect(answer?.topics[0]?.errorCode).not.toBe(kafka.errorCodes.TOPIC_ALREADY_EXISTS)
  }))
