import { expect, test } from 'vitest'
import { sortedBy } from './order.ts'
import type { SortKey } from './order.ts'

const sorted = (keys: SortKey[], isDescending: boolean): SortKey[] =>
  sortedBy(keys, (key) => key, isDescending)

test('unknown sorts last in both directions, and 0 is not unknown', () => {
  expect(sorted([null, 10, 0, -1.5, 9], false)).toEqual([-1.5, 0, 9, 10, null])
  expect(sorted([undefined, 0, 10, 9], true)).toEqual([10, 9, 0, undefined])
})

test('digits in text count as numbers, and letter case does not split the list', () => {
  expect(sorted(['b-10', 'B-3', 'a', 'b-2'], false)).toEqual(['a', 'b-2', 'B-3', 'b-10'])
})

test('equal rows keep their order in both directions', () => {
  const rows = ['bb', 'a', 'aa']
  expect(sortedBy(rows, (it) => it.length, false)).toEqual(['a', 'bb', 'aa'])
  expect(sortedBy(rows, (it) => it.length, true)).toEqual(['bb', 'aa', 'a'])
})
