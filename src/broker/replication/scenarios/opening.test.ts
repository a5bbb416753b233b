/** What happens to a partition, and to those who use it, while a slow disk creates its log. */
import { expect, test } from 'vitest'
import { ProduceRequest, ProduceResponse } from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import { batchOf, bytesOf, TestCluster, TOPIC_ID } from '../cluster.fixture.ts'
import type { ClusterOptions } from '../cluster.fixture.ts'

const OPEN_MS = 5_000

/** Starts a cluster in which one broker needs {@link OPEN_MS} to create partition 0. */
async function start(slowId: number, options: Partial<ClusterOptions> = {}) {
  const cluster = new TestCluster({ seed: 1, ...options })
  const slow = cluster.broker(slowId)
  const effect = { kind: 'delay', delayMs: OPEN_MS } as const
  slow.machine.volume.faults.inject({ operations: ['write'], path: /t-0\/partition/u, effect })
  await cluster.start()
  expect(slow.hasOpened()).toBe(false)
  return { cluster, slow, world: cluster.world, controller: cluster.controller }
}

test('a replica that leaves while its log opens is not served, and its log is deleted', async () => {
  const { slow, world, controller } = await start(3)
  const outcome = Promise.resolve(slow.open()).catch((error: unknown) => error)
  controller.change(0, { replicas: [1, 2], isr: [1, 2] })
  await world.run({ forMs: 2 * OPEN_MS })
  expect(await outcome).toMatchObject({ code: 'CLOSED' })
  expect(slow.hasOpened()).toBe(false)
  expect(slow.logs?.get('t', 0)).toBeNull()
  expect(slow.process?.io.disk.exists('/data/t-0')).toBe(false)
})

test('a replica that leaves and returns while its log opens gets a new log and catches up', async () => {
  const { cluster, slow, world, controller } = await start(3)
  const leader = cluster.broker(1)
  controller.change(0, { replicas: [1, 2], isr: [1, 2] })
  expect(await world.settle(cluster.produce(leader, 'a'))).toBe(0)
  await world.run({ forMs: 100 })
  controller.change(0, { replicas: [1, 2, 3] })
  await world.run({ forMs: 100 })
  expect(slow.hasOpened()).toBe(false)
  await world.run({ forMs: 2 * OPEN_MS })
  expect(controller.partition().isr).toEqual([1, 2, 3])
  expect(await bytesOf(cluster, slow)).toEqual(await bytesOf(cluster, leader))
  expect(slow.logs?.dirs[0]?.strays).toEqual([])
})

test('pipelined Produce requests keep their order while a log opens', async () => {
  const { slow, world } = await start(1, { nodeCount: 1, partitionCount: 2 })
  const { network, clock } = world.machine('client').process('client').io
  const address = { host: slow.machine.address, port: 9092 }
  const connection = await world.settle(
    NodeConnection.connect({ network, clock, ...address, clientId: 'c', timeoutMs: 30_000 }),
  )
  const produce = async (...indexes: number[]): Promise<string | undefined> => {
    const partitionData = indexes.map((index) => ({ index, records: batchOf('x').buffer }))
    const topicData = [{ name: 't', topicId: TOPIC_ID, partitionData }]
    const request = { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData }
    const { responses } = await connection.send(ProduceRequest, ProduceResponse, request)
    return responses[0]?.partitionResponses.map((one) => `${one.index}@${one.baseOffset}`).join(' ')
  }
  // The second request does not need the slow partition, so it could overtake the first.
  const offsets = await world.settle(Promise.all([produce(0, 1), produce(1), produce(1, 0)]))
  expect(offsets).toEqual(['0@0 1@0', '1@1', '1@2 0@1'])
})

test('a leader that opens one log goes on replicating its other partitions', async () => {
  // Broker 1 leads partitions 0 and 2, and broker 2 fetches both with one request.
  const { cluster, slow, world } = await start(1, { nodeCount: 2, partitionCount: 3 })
  await world.run({ forMs: 1_000 })
  expect(await world.settle(cluster.produce(slow, 'a', -1, 2))).toBe(0)
  expect(slow.hasOpened(0)).toBe(false)
  await world.run({ forMs: OPEN_MS })
  expect(await world.settle(cluster.produce(slow, 'b', -1, 0))).toBe(0)
  expect(cluster.controller.partition(0).isr).toEqual([1, 2])
})
