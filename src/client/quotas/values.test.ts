import { expect, test } from 'vitest'
import { quotaValue } from './index.ts'

test.for([
  ['producer_byte_rate', '1.5 MiB/s', 1_572_864],
  ['request_percentage', '12.5', 12.5],
] as const)('the quota %s=%s is %d', ([key, text, value]) => {
  expect(quotaValue(key, text)).toBe(value)
})

test.for([
  ['producer_byte_rate', 'fast', 'bytes per second'],
  ['request_percentage', '0', 'a number above 0'],
  ['request_percentage', 'Infinity', 'a number above 0'],
  ['byte_rate', '1', 'Unknown quota'],
] as const)('the quota %s=%s is refused', ([key, text, words]) => {
  expect(() => quotaValue(key, text)).toThrow(words)
})
