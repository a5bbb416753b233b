/**
 * What `flush.before.ack=auto` means on whole nodes, also while brokers and settings change.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { present } from '#foundation/base'
import { configResourceTypes } from '#kafka/metadata'
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
  UnregisterBrokerRequest,
  UnregisterBrokerResponse,
} from '#kafka/protocol'
import { cluster } from '../storage/nodes.fixture.ts'

const SETTINGS = {
  'log.dir.reserve.bytes': '0',
  'log.flush.journal.bytes': '1048576',
  'min.insync.replicas': '2',
}
const REPLICAS = [1, 2, 3]

/** Brokers 1 to 3 have the topic `t`. Broker 4 has not started. */
async function started(racks: readonly (string | null)[]) {
  const nodes = await cluster(['broker,controller', 'broker', 'broker', 'broker'], SETTINGS)
  const [first, , , fourth] = nodes
  const holders = nodes.slice(0, REPLICAS.length)
  const startAll = async () => {
    for (const [index, node] of holders.entries()) {
      const rack = racks[index] ?? null
      await node.start(rack === null ? {} : { 'broker.rack': rack })
    }
  }
  const leader = () => {
    const partition = first.running.metadata.image.topics.byName('t')?.partitions[0]
    return present(nodes[(partition?.leader ?? 0) - 1], 'It has a leader')
  }
  await startAll()
  await first.create('t', REPLICAS)
  return {
    first,
    fourth,
    leader,
    /** Writes a record, and returns the replicas that have flushed it. */
    write: async () => {
      const offset = Number(await leader().produce('t'))
      expect(offset).toBeGreaterThanOrEqual(0)
      const logs = holders.map(({ running }) => running.parts.logs.get('t', 0)?.openedLog)
      return REPLICAS.filter((_, index) => (logs[index]?.durableEnd ?? 0) > offset)
    },
    cutPower: async () => {
      for (const { machine } of holders) machine.powerCut(0)
      for (const { machine } of holders) machine.powerOn()
      await startAll()
      await first.pass(10_000)
    },
  }
}

test.for([
  [null, null, null],
  ['a', 'b', null],
  ['a', 'b', 'a'],
])('brokers in the racks %j, %j and %j lose no record in a power cut', async (racks) => {
  const { write, cutPower, leader } = await started(racks)
  expect(await write()).toEqual(REPLICAS)
  await cutPower()
  expect(await leader().produce('t')).toBe(1)
})

test('a broker without a rack makes all replicas flush, until it has one or is unregistered', async () => {
  const { first, fourth, write } = await started(['a', 'b', 'c'])
  expect(await write()).toEqual([])
  await fourth.start()
  expect(await write()).toEqual(REPLICAS)
  await fourth.stop()
  await fourth.start({ 'broker.rack': 'a' })
  expect(await write()).toEqual([])
  await fourth.stop()
  await fourth.start()
  await fourth.stop()
  expect(await write()).toEqual(REPLICAS)
  await first.ask((to) =>
    to.send(UnregisterBrokerRequest, UnregisterBrokerResponse, { brokerId: fourth.id }),
  )
  expect(await write()).toEqual([])
})

test('replicas in three racks flush while one in sync is enough', async () => {
  const { first, write } = await started(['a', 'b', 'c'])
  const { TOPIC, BROKER } = configResourceTypes
  for (const [resourceType, resourceName] of [
    [TOPIC, 't'],
    [BROKER, ''],
  ] as const) {
    const set = (value: string | null) => {
      const configs = [
        { name: 'min.insync.replicas', configOperation: value === null ? 1 : 0, value },
      ]
      const request = { resources: [{ resourceType, resourceName, configs }], validateOnly: false }
      return first.ask((to) =>
        to.send(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, request),
      )
    }
    await set('1')
    expect(await write()).toEqual(REPLICAS)
    await set(null)
    expect(await write()).toEqual([])
  }
})
