import { expect, it } from 'vitest'
import {
  brokerConfig,
  brokerConfigNames,
  groupConfig,
  groupConfigNames,
  topicConfig,
  topicConfigNames,
} from '#kafka/metadata'
import { unitOfSetting } from './units.ts'

const TYPES = new Map<string, string | undefined>([
  ...brokerConfigNames.map((key) => [key, brokerConfig(key)?.type] as const),
  ...topicConfigNames.map((key) => [key, topicConfig(key)?.type] as const),
  ...groupConfigNames.map((key) => [key, groupConfig(key)?.type] as const),
])
const isNumber = (key: string): boolean => /^(SHORT|INT|LONG|DOUBLE)$/.test(TYPES.get(key) ?? '')

it('only numbers have a unit', () => {
  const withUnit = [...TYPES.keys()].filter((key) => unitOfSetting(key) !== null)
  expect(withUnit.length).toBeGreaterThan(100)
  expect(withUnit.filter((key) => !isNumber(key))).toEqual([])
})

it('a number whose name sounds like a time or a size has a unit, or counts something', () => {
  const sounds = /\b(ms|seconds?|minutes|hours|days|bytes?|size|rate|timeout|interval|age)\b/
  const without = [...TYPES.keys()].filter(
    (key) => isNumber(key) && sounds.test(key) && unitOfSetting(key) === null,
  )
  const counts = /\.(requests|messages|max\.size|backlog\.size|size\.limit|creation\.rate)$/
  expect(without.filter((key) => !counts.test(key))).toEqual([])
})
