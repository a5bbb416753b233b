import { expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { findPartition } from './lookup.ts'
import type { LeadingNode } from './lookup.ts'

test('a partition that this node is about to lead is not asked what it knew as a follower', () => {
  const found = { isUsable: true, leader: null as object | null }
  const topic = { name: 't', partitions: [{ index: 0, leader: 1 }] }
  const node = {
    nodeId: 1,
    image: () => ({ topics: { byName: () => topic } }),
    partitions: { get: () => found, getIfOpen: () => undefined },
  } as unknown as LeadingNode
  expect(findPartition(node, { name: 't' }, 0)).toBe(errorCodes.NOT_LEADER_OR_FOLLOWER)
  found.leader = {}
  expect(findPartition(node, { name: 't' }, 0)).toBe(found)
})
