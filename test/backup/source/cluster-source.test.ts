/** @module-tag ci */
import { expect, test, vi } from 'vitest'
import { present } from '#foundation/base'
import { sleep } from '#foundation/io'
import { coordinatorPartition } from '#kafka/metadata'
import * as api from '#kafka/protocol'
import { HoldTransactionsRequest, HoldTransactionsResponse } from '#kafka/protocol/extensions'
import type { Reading } from '#storage/archive'
import { ClusterClient } from '#client'
import { createTopics, electLeaders } from '#client/admin'
import { TransactionHold } from '../../../src/broker/coordinators/transactions/hold.ts'
import { Views } from '../../../src/operations/backup/service/views.ts'
import type { FollowedMetadata } from '../../../src/operations/backup/service/views.ts'
import { ClusterSource } from '../../../src/operations/backup/source/cluster-source.ts'
import { runTransactions } from '../../../src/operations/backup/source/transactions.fixture.ts'
import { cluster, standalone } from '../../node/storage/nodes.fixture.ts'
import type { TestNode } from '../../node/storage/nodes.fixture.ts'

const BOTH = 'broker,controller'

/** @param beforeConfirming runs when all ends are read */
function sourceOn(node: TestNode, beforeConfirming = async (): Promise<unknown> => null) {
  const metadata = node.running.metadata as unknown as FollowedMetadata
  const views = new Views(node.io.clock, metadata, 'PLAINTEXT')
  const source = new ClusterSource(
    node.io,
    {
      view: async (known) => views.view(known),
      catchUp: (offsetLast) => beforeConfirming().then(() => views.catchUp(offsetLast)),
      metadataFile: (version) => views.metadataFile(version),
      stamps: async () => [],
      keepStamps: async () => false,
      access: async () => ({ tls: null, sasl: null }),
    },
    node.id,
  )
  return { source, read: () => settle(node, source.read()) }
}

function settle<T>(node: TestNode, work: Promise<T>): Promise<T> {
  return node.machine.world.settle(work, { forMs: 120_000 })
}

function clientOf({ io, id }: TestNode): ClusterClient {
  return new ClusterClient(io as never, [{ host: `m${id}`, port: 9092 }], 30_000, 'test')
}

function logOf({ logs }: Reading, topic: string, partition = 0) {
  const isIt = (name: string) => name.startsWith(`${topic}/`) && name.endsWith(`/${partition}`)
  const [log, bounds] = present(
    [...logs].find(([name]) => isIt(name)),
    topic,
  )
  return { log, ...present(bounds, `the bounds of ${log}`) }
}

test('busy transactions of both versions are never torn, and are held only briefly', async () => {
  const settings = { 'transaction.state.log.num.partitions': '4' }
  const [one, two, three] = await cluster([BOTH, BOTH, BOTH], settings)
  await one.start({}, [two, three])
  await one.create('t', [1, 2, 3], [2, 3, 1], [3, 1, 2], [1, 3, 2])
  const { source, read } = sourceOn(one)
  const holds = vi.spyOn(TransactionHold.prototype, 'begin')
  expect((await read()).doubts).toEqual([])
  expect(holds).not.toHaveBeenCalled()

  const ids = ['a', 'b', 'c', 'd']
  const tookMs = ids.map((): number[] => [])
  let isBusy = true
  const producers = ids.map((transactionalId, partition) =>
    runTransactions(clientOf(one), {
      transactionalId,
      topic: 't',
      partition,
      version: partition % 2 === 0 ? 1 : 2,
      onCommit: (ms) => (tookMs[partition]?.push(ms), isBusy),
    }),
  )
  while (tookMs.some(({ length }) => length < 2)) await one.pass(5)
  for (let round = 0; round < 8; round++) {
    const reading = await settle(
      one,
      sleep(one.io.clock, 2).then(() => source.read()),
    )
    expect(reading.doubts).toEqual([])
    for (const [partition, id] of ids.entries()) {
      // After its first record, the state log has three for each transaction, and the topic two.
      const states = logOf(reading, '__transaction_state', coordinatorPartition(id, 4)).end - 1
      const beyond = logOf(reading, 't', partition).end - 2 * Math.floor(states / 3)
      expect([[0], [0, 1], [1, 2]][states % 3]).toContain(beyond)
    }
  }
  isBusy = false
  await settle(one, Promise.all(producers))
  expect(holds).toHaveBeenCalled()
  expect(Math.max(...tookMs.flatMap((all) => all.slice(1)))).toBeLessThan(100)
  holds.mockRestore()
})

test('a hold that nobody releases ends by itself', async () => {
  const node = standalone({ 'transaction.state.log.num.partitions': '1' })
  await node.start()
  await node.create('t', [1])
  const busy = { transactionalId: 'a', topic: 't', partition: 0, version: 2 } as const
  const transact = async (): Promise<number> => {
    const startMs = node.io.clock.monotonicMs()
    await settle(node, runTransactions(clientOf(node), { ...busy, onCommit: () => false }))
    return node.io.clock.monotonicMs() - startMs
  }
  const clientAs = (clientId: string) =>
    new ClusterClient(node.io as never, [{ host: 'm1', port: 9092 }], 5000, clientId)
  await transact()
  expect(await transact()).toBeLessThan(150)

  const hold = (holdMs: number) => {
    const request = { holdMs, partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1 }] }
    const client = clientAs('broker-1-backup')
    return settle(node, client.send(HoldTransactionsRequest, HoldTransactionsResponse, request))
  }
  await hold(30_000)
  expect(await transact()).toSatisfy((ms: number) => ms > 200 && ms < 400)
  const [held] = (await hold(30_000)).partitions
  expect(held?.offset).toBeGreaterThan(0)
  expect((await hold(0)).partitions).toMatchObject([{ errorCode: 0, offset: held?.offset }])
  expect(await transact()).toBeLessThan(150)
})

test('a deposed leader reports an old end', async () => {
  // With long sessions, the old leader has no doubt of its own.
  const settings = { 'broker.session.timeout.ms': '60000' }
  const [controller, two, three] = await cluster(['controller', 'broker', 'broker'], settings)
  await controller.start({}, [two, three])
  await two.create('t', [3, 2])
  await three.stop()
  await three.start()
  await three.pass(3_000)
  const { read } = sourceOn(two)
  expect((await read()).doubts).toEqual([])

  two.machine.world.network.block(two.machine, controller.machine, 9093)
  await three.ask((to) => electLeaders(to, 'preferred', [{ topic: 't', partition: 0 }]))
  const reading = await read()
  expect(logOf(reading, 't').end).toBe(0)
  expect(reading.doubts).toEqual(['Cannot confirm the leaders: the metadata of broker 2 is behind'])
})

test('a topic that is created during a reading makes it inexact', async () => {
  const node = standalone()
  await node.start()
  const names = ['late']
  const { read } = sourceOn(node, async () => {
    for (const name of names.splice(0)) {
      await createTopics(await clientOf(node).any(), [{ name, assignments: [[1]] }])
    }
  })
  expect((await read()).doubts).toEqual(['A topic was created or deleted during the reading'])
  const second = await read()
  expect(second.doubts).toEqual([])
  expect(logOf(second, 'late').end).toBe(0)
})

test('a fetch tells of records that an unclean election replaced, or that were deleted', async () => {
  const [controller, two, three] = await cluster(['controller', 'broker', 'broker'])
  await controller.start({}, [two, three])
  await two.create('t', [2, 3])
  await two.produce('t')
  await three.stop()
  await two.produce('t')
  two.kill()
  await controller.pass(5_000)
  await three.start()
  const { source, read } = sourceOn(three)
  expect((await read()).doubts).toEqual(['Cannot read partition t-0: it has no leader'])

  await three.electUnclean('t')
  for (const offset of [1, 2]) expect(await three.produce('t')).toBe(offset)
  const { log } = logOf(await read(), 't')
  const after = async (offset: number) => {
    const want = { log, offset, offsetEnd: 3, previous: { offsetEnd: offset, mark: 0 } }
    return (await settle(three, source.fetch([want], 1 << 20)))[0]
  }
  expect(await after(2)).toEqual({ log, kind: 'diverged' })
  expect(await after(1)).toMatchObject({ kind: 'batches', bytes: { length: 2 * 69 } })

  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset: 2 }] }]
  await three.ask((to) =>
    to.send(api.DeleteRecordsRequest, api.DeleteRecordsResponse, { topics, timeoutMs: 1000 }),
  )
  expect(await after(1)).toEqual({ log, kind: 'removed', start: 2 })
})

test('a partition that a full response leaves out is not taken for empty', async () => {
  const node = standalone()
  await node.start()
  await node.create('t', [1], [1])
  for (const partition of [0, 1]) await node.produce('t', partition)
  const { source, read } = sourceOn(node)
  const wants = [...(await read()).logs.keys()].map((log) => {
    return { log, offset: 0, offsetEnd: 1, previous: null }
  })
  expect(await settle(node, source.fetch(wants, 100))).toMatchObject([{ log: wants[0]?.log }])
})
