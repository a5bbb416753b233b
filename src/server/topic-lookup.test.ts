import { expect, test } from 'vitest'
import { errorCodes } from '../protocol/index.ts'
import type { Broker } from './services.ts'
import { findPartition, NamedPartitions } from './topic-lookup.ts'

test('a partition that this node is about to lead is not asked what it knew as a follower', () => {
  const found = { isUsable: true, leader: null as object | null }
  const topic = { name: 't', partitions: [{ index: 0, leader: 1 }] }
  const broker = {
    nodeId: 1,
    image: () => ({ topics: { byName: () => topic } }),
    partitions: { get: () => found },
  } as unknown as Broker
  expect(findPartition(broker, { name: 't' }, 0)).toBe(errorCodes.NOT_LEADER_OR_FOLLOWER)
  found.leader = {}
  expect(findPartition(broker, { name: 't' }, 0)).toBe(found)
})

test('repeated partitions are found without a copy of the name for each', () => {
  const named = new NamedPartitions()
  const name = 'x'.repeat(32_000)
  const before = process.memoryUsage().heapUsed
  for (let index = 0; index < 1_000; index++) named.add(name, index)
  // Copies would take 32 MB.
  expect(process.memoryUsage().heapUsed - before).toBeLessThan(10e6)
  expect([named.add(name, 7), named.add(name, -1), named.add('y', 7)]).toEqual([false, true, true])
})
