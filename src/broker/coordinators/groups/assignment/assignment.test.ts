import { expect, it } from 'vitest'
import { Prng } from '#foundation/base'
import { byDepth, firstSeed } from '../../../../../test/harness/depth.ts'
import {
  assignmentOf,
  difference,
  intersection,
  isSame,
  isSubset,
  overlaps,
  topicsOf,
  union,
} from './assignment.ts'
import type { Assignment } from './assignment.ts'

/** The model: partition 3 of topic '1' is the number 103. */
const of = (numbers: readonly number[]): Assignment =>
  assignmentOf(numbers.map((n) => ({ topicId: `${Math.floor(n / 100)}`, partitions: [n % 100] })))

it('sorts and merges what a request names', () => {
  const named = [
    { topicId: 'a', partitions: [10, 2] },
    { topicId: 'b', partitions: [] },
    { topicId: 'a', partitions: [2, 1] },
    { topicId: 'c', partitions: [3, 3] },
  ]
  expect(topicsOf(assignmentOf(named))).toEqual([
    { topicId: 'a', partitions: [1, 2, 10] },
    { topicId: 'c', partitions: [3] },
  ])
})

it('computes as sets do, and returns the first operand if the result equals it', () => {
  const random = new Prng(firstSeed)
  const some = () => [1, 2, 10, 100, 103].filter(() => random.chance(0.5))
  for (let round = 0; round < byDepth(40, 200, 600); round++) {
    const [x, y] = [some(), some()]
    const [a, b] = [of(x), of(y)]
    const both = x.filter((n) => y.includes(n))
    const results = [union(a, b), intersection(a, b), difference(a, b)]
    expect(results).toEqual([of([...x, ...y]), of(both), of(x.filter((n) => !y.includes(n)))])
    expect(results.filter((result) => result !== a && isSame(result, a))).toEqual([])
    expect([isSame(a, b), isSubset(a, b), overlaps(a, b)]).toEqual([
      x.join() === y.join(),
      both.length === x.length,
      both.length > 0,
    ])
  }
})
