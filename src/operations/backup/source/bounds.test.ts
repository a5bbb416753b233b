import { expect, test } from 'vitest'
import { topicsOfQueue } from '#foundation/base'
import { META } from '../../../libraries/replicated-log/storage/topics.ts'
import { readBounds } from './bounds.ts'
import type { OffsetReader } from './offsets.ts'
import type { LedPartition } from './view.ts'

const TOPICS = ['__consumer_offsets', '_schemas', 'shop', 'shop.meta', 'q.queue-state', 'in']
const PARTITIONS = [...TOPICS, '__share_group_state', ...topicsOfQueue('q')].flatMap((topic) =>
  [0, 1, 2, 3].map((partition) => ({ topic, partition, log: `${topic}-${partition}` })),
) as LedPartition[]

test.each([
  ['__consumer_offsets-0', 'shop-0'],
  ['q.queue-state-0', 'q-0'],
  // A worker stores in `shop`, whose outbox adds jobs and whose inbox reads `in`.
  ['__share_group_state-0', 'shop-0'],
  ['q.queue-state-0', 'shop-0'],
  ['shop-0', 'q-0'],
  ['shop-0', 'q.delayed-0'],
  ['shop-0', 'in-0'],
  [`shop.meta-${META.manifests}`, 'in-0'],
  [`shop.meta-${META.manifests}`, `shop.meta-${META.chunks}`],
  ['shop-0', '_schemas-0'],
  ['shop.meta-3', '_schemas-0'],
])('the end of %s is read before that of %s, to which it may refer', async (first, second) => {
  let step = 0
  const list = (partitions: readonly LedPartition[]) => {
    step += 1
    return Promise.resolve(new Map(partitions.map((it) => [it, step])))
  }
  const reader = { list, holdTransactions: list } as unknown as OffsetReader
  const { logs } = await readBounds(reader, PARTITIONS)
  expect(logs.get(first)?.end).toBeLessThan(logs.get(second)?.end ?? 0)
})
