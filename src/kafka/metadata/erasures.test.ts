import { expect, test } from 'vitest'
import { ERASURES_KEY, erasuresIn, formatErasures } from './erasures.ts'
import { configResourceTypes } from './image/configs.ts'
import type { ConfigsImage } from './image/configs.ts'
import type { MetadataImage } from './image/image.ts'

const image = {
  topics: { byId: (id: string) => (id === 'gone' ? undefined : {}) },
} as unknown as MetadataImage

/** What the archiver reads after a broker has stored these tokens. */
function stored(tokens: ReadonlyArray<[string, string]>): (topicId: string) => string[] {
  const values = new Map([[ERASURES_KEY, formatErasures(new Map(tokens), image, 'newest')]])
  const resources = () => [{ resource: { type: configResourceTypes.BROKER }, values }]
  return erasuresIn({ resources } as unknown as ConfigsImage)
}

test('the marks of erasures leave out deleted topics', () => {
  const tokensOf = stored([
    ['a-_1', 'x'],
    ['gone', 'y'],
  ])
  expect(['a-_1', 'gone', 'other'].map(tokensOf)).toEqual([['x'], [], []])
})

test('more marks than a setting can hold become one for all topics', () => {
  const tokensOf = stored(Array.from({ length: 1_000 }, (_, index) => [`id${index}`, 'x']))
  expect(['id0', 'id999'].map(tokensOf)).toEqual([['newest'], ['newest']])
})
