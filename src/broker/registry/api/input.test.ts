import { expect, test } from 'vitest'
import { BODY_VALUES_MAX } from '../limits.ts'
import { readJson } from './input.ts'

const read = (value: unknown): unknown => readJson(Buffer.from(JSON.stringify(value)))

test('the values of a body are counted before it is parsed', () => {
  expect(read(Array(BODY_VALUES_MAX - 1).fill(0))).toHaveLength(BODY_VALUES_MAX - 1)
  expect(() => read(Array(BODY_VALUES_MAX).fill(0))).toThrow('JSON values')
  expect(() => readJson(Buffer.alloc(2 * BODY_VALUES_MAX, '['))).toThrow('JSON values')
})

test('a string is one value, whatever it holds and however it ends', () => {
  const text = '",[{'.repeat(BODY_VALUES_MAX)
  expect(read(text)).toBe(text)
  expect(() => read(['\\', Array(BODY_VALUES_MAX).fill(0)])).toThrow('JSON values')
})
