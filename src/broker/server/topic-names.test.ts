import { expect, test } from 'vitest'
import { TopicPartitionSet } from './topic-names.ts'

test('repeated partitions are found without a copy of the name for each', () => {
  const named = new TopicPartitionSet()
  const name = 'x'.repeat(32_000)
  const before = process.memoryUsage().heapUsed
  for (let index = 0; index < 1_000; index++) named.add(name, index)
  // Copies would take 32 MB.
  expect(process.memoryUsage().heapUsed - before).toBeLessThan(10e6)
  expect([named.add(name, 7), named.add(name, -1), named.add('y', 7)]).toEqual([false, true, true])
})
