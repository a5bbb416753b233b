import { expect, test } from 'vitest'
import { ProduceRequest } from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import { ClusterClient } from '#client'
import { saslOf } from '../../sim/security/users.ts'
import type { Context } from '../../src/operations/console/core/endpoint.ts'
import { record } from '../../src/operations/console/messages/calls.ts'
import { ask, errorsIn, valuesIn } from '../harness/permissions/requests.ts'
import { batchOf, fetch, inScene, produce } from './scene.fixture.ts'
import type { Scene } from './scene.fixture.ts'

const ALICE = { user: 'alice' }

/** Unlike `scene.user`, this connection renews its session and waits long for responses. */
function connectAlice(scene: Scene, clientId: string): Promise<NodeConnection> {
  const { io } = scene.clientMachine.process(clientId)
  const security = { tls: null, sasl: saslOf(io, 'PLAIN', 'alice', 'secret') }
  return NodeConnection.connect({
    ...io,
    host: 'm1',
    port: 9094,
    clientId,
    timeoutMs: 300_000,
    security,
  })
}

test(
  "a user's producers share its byte rate, and other users are not slowed",
  inScene(async (scene) => {
    await scene.setQuota(ALICE, 'producer_byte_rate', 20_000)
    // A broker's client id does not exempt a user without CLUSTER_ACTION.
    const clients = [await scene.user('alice'), await connectAlice(scene, 'broker-2-fetcher')]
    // One second of quota is there at the start, and the last two batches are paid afterwards.
    expect(
      await scene.seconds(() => Promise.all(clients.map((it) => produce(it, 20_000, 10)))),
    ).toBe(17)
    expect(await produce(await scene.user('bob'), 20_000, 10)).toBe(0)
    const labels = { quota: 'producer_byte_rate', user: 'alice' }
    expect(scene.metric('highwater_quota_used_total', labels)).toBeCloseTo(400_000, -4)
    expect(scene.metric('highwater_quota_throttle_seconds_total', labels)).toBeGreaterThan(17)
  }),
)

test(
  'a producer with acks=0 is slowed too',
  inScene(async (scene) => {
    await scene.setQuota(ALICE, 'producer_byte_rate', 10_000)
    const alice = await scene.user('alice')
    const topicId = String(valuesIn(await ask(alice, 'Metadata'), /^topicId$/)[0])
    const topicData = [
      { name: 'topic', topicId, partitionData: [{ index: 0, records: batchOf(10_000) }] },
    ]
    for (let count = 0; count < 6; count++)
      alice.sendUnanswered(ProduceRequest, { acks: 0, timeoutMs: 0, topicData })
    expect(await scene.seconds(() => produce(alice, 1))).toBe(5)
  }),
)

test(
  'a delayed producer is not closed as idle, and goes on when its quota is removed',
  inScene(
    async (scene) => {
      await scene.setQuota(ALICE, 'producer_byte_rate', 100)
      const alice = await scene.user('alice')
      expect(await produce(alice, 100_000)).toBeCloseTo(1_000_000, -4)
      await scene.sleep(8_000)
      const held = produce(alice, 100_000)
      await scene.sleep(8_000)
      await scene.setQuota(ALICE, 'producer_byte_rate', null)
      expect(await held).toBe(0)
    },
    { 'connections.max.idle.ms': '5000' },
  ),
)

test(
  'a consumer gets its byte rate in small responses, and keeps its fetch session',
  inScene(async (scene) => {
    const alice = await scene.user('alice')
    await produce(alice, 30_000, 10)
    await scene.setQuota(ALICE, 'consumer_byte_rate', 10_000)
    const { sessionId, sizeBytes } = await fetch(alice, { sessionEpoch: 0 })
    expect(sizeBytes).toBeCloseTo(30_000, -3)
    const seconds = await scene.seconds(async () => {
      for (let sessionEpoch = 1, total = 0; total < 150_000; sessionEpoch++) {
        const fetched = await fetch(alice, { sessionId, sessionEpoch })
        expect(fetched.sessionId).toBe(sessionId)
        total += fetched.sizeBytes
      }
    })
    expect(seconds).toBe(14)
    // A new connection inherits the debt.
    expect(await fetch(await scene.user('alice'))).toMatchObject({
      sizeBytes: 0,
      throttleMs: 1_000,
    })
  }),
)

test(
  'a member with a tiny quota and a big batch stays in its group',
  inScene(async (scene) => {
    const alice = await scene.user('alice')
    await produce(alice, 500_000)
    await ask(alice, 'FindCoordinator')
    await scene.setQuota(ALICE, 'consumer_byte_rate', 10)
    const joined = await ask(
      alice,
      'JoinGroup',
      { sessionTimeoutMs: 6_000, rebalanceTimeoutMs: 6_000 },
      3,
    )
    const member = { memberId: valuesIn(joined, /^memberId$/)[0], generationId: 1 }
    expect(errorsIn(await ask(alice, 'SyncGroup', member, 3))).toEqual([])
    expect((await fetch(alice)).sizeBytes).toBeGreaterThan(500_000)
    for (let second = 0; second < 20; second++) {
      expect(await fetch(alice)).toMatchObject({ sizeBytes: 0, throttleMs: 1_000 })
      expect(errorsIn(await ask(alice, 'Heartbeat', member))).toEqual([])
    }
  }),
)

test(
  'a producer that is delayed beyond its SASL session keeps its connection',
  inScene(
    async (scene) => {
      await scene.setQuota(ALICE, 'producer_byte_rate', 100)
      const alice = await connectAlice(scene, 'renewing')
      await Promise.all([1, 2, 3, 4, 5].map(() => produce(alice, 100_000)))
      await scene.sleep(5_000)
      // The debt is still there in the next session.
      expect(await scene.seconds(() => produce(alice, 1))).toBeGreaterThan(15)
    },
    { 'connections.max.reauth.ms': '20000' },
  ),
)

test(
  'replication is exempt from the default quota',
  inScene(async (scene) => {
    await scene.start(2)
    await scene.setQuota({ user: null }, 'consumer_byte_rate', 1)
    await scene.change('CreateTopics', {
      name: 'topic2',
      assignments: [{ partitionIndex: 0, brokerIds: [1, 2] }],
    })
    const alice = await scene.user('alice')
    expect(await scene.seconds(() => produce(alice, 10_000, 5, { name: 'topic2' }))).toBeLessThan(3)
  }),
)

test(
  'the console waits for a short delay, and names the quota behind a long one',
  inScene(async (scene) => {
    await produce(await scene.user('alice'), 50_000)
    await scene.setQuota({ user: null }, 'consumer_byte_rate', 10_000)
    const io = {
      ...scene.clientMachine.process('console').io,
      fetchJson: () => expect.unreachable(),
    }
    const client = new ClusterClient(io, [{ host: 'm1', port: 9092 }], 30_000, 'console')
    const context = { client, signal: new AbortController().signal } as Context
    const read = () => record.run(context, { topic: 'topic', partition: 0, offset: 0 })
    await read()
    expect(await read()).toMatchObject({ offset: 0 })
    await scene.setQuota({ user: null }, 'consumer_byte_rate', 10)
    await expect(Promise.resolve(read()).then(read)).rejects.toThrow('consumer_byte_rate')
  }),
)
