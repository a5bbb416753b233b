import { expect, it } from 'vitest'
import { partitionsOf } from '#foundation/base'
import { partitionWaits } from './partition-waits.ts'

it('names who waits for a partition, and who still has it', () => {
  const member = (memberId: string, has: number[], target: number[]) => ({
    memberId,
    partitions: partitionsOf('t', has),
    target: partitionsOf('t', target),
  })
  expect(partitionWaits([member('b', [], [3, 1]), member('a', [0, 1], [0])])).toEqual([
    { topic: 't', partition: 1, memberId: 'b', heldBy: 'a' },
    { topic: 't', partition: 3, memberId: 'b', heldBy: null },
  ])
})
