import * as fc from 'fast-check'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { compare, withContext } from './compare.ts'
import type { Line } from './compare.ts'

// Without a clock, only the limit on the work can end a search.
beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'] }))
afterEach(() => void vi.useRealTimers())

const linesOf = (...names: string[]) =>
  JSON.stringify({ fields: names.map((name) => ({ name })) }, null, 1).split('\n')
const textsOf = (lines: readonly Line[], ...kinds: string[]) =>
  lines.filter(({ kind }) => kinds.includes(kind)).map(({ text }) => text.trim())

test('the lines give both texts back, with their numbers', async () => {
  const text = fc.array(fc.constantFrom('{', '}', 'a', 'b', ''), { maxLength: 12 })
  const property = fc.property(text, text, (older, newer) => {
    const { lines } = compare(older, newer)
    const side = (name: 'before' | 'after') =>
      lines.filter((it) => it[name] !== null).map((it) => [it[name], it.text])
    expect(side('before')).toEqual(older.map((it, index) => [index + 1, it]))
    expect(side('after')).toEqual(newer.map((it, index) => [index + 1, it]))
  })
  await fc.assert(property, { seed: 1, numRuns: 500 })
})

test('a field that comes or goes is one whole object, and a comma is no change', () => {
  const changed = (older: string[], newer: string[]) =>
    textsOf(compare(linesOf(...older), linesOf(...newer)).lines, 'added', 'removed').join(' ')
  expect(changed(['a'], ['a', 'b'])).toBe('{ "name": "b" }')
  expect(changed(['a', 'c'], ['a', 'b', 'c'])).toBe('{ "name": "b" },')
  expect(changed(['a', 'b', 'c'], ['b', 'c'])).toBe('{ "name": "a" },')
})

test('too many changes end the search, and are shown as one', () => {
  const many = (prefix: string) => Array.from({ length: 3_000 }, (_, index) => prefix + index)
  const { lines, isCoarse } = compare(
    ['first', ...many('a'), 'last'],
    ['first', ...many('b'), 'last'],
  )
  expect(isCoarse).toBe(true)
  expect(textsOf(lines, 'same')).toEqual(['first', 'last'])
  expect(textsOf(lines, 'removed', 'added')).toEqual([...many('a'), ...many('b')])
})

test('lines far from a change are counted', () => {
  const older = Array.from({ length: 20 }, (_, index) => String(index))
  const shown = withContext(compare(older, older.toSpliced(6, 1)).lines)
  expect(shown.map((it) => (typeof it === 'number' ? `(${it})` : it.text)).join(' ')).toBe(
    '(2) 2 3 4 5 6 7 8 9 10 (9)',
  )
})
