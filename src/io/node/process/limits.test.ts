import { expect, test } from 'vitest'
import { isReservedForFiles, logFilesMax, memoryBytesMax } from './limits.ts'

test.each([
  ['few', 256, 192, 48],
  ['the default of many shells', 1024, 768, 192],
  ['many', 1_048_576, 1_048_576 - 700, 525],
])(
  'a process that may open %s files keeps some of them from connections',
  (_, limit, first, files) => {
    expect(isReservedForFiles(first - 1, limit)).toBe(false)
    expect(isReservedForFiles(first, limit)).toBe(true)
    expect(logFilesMax(limit)).toBe(files)
    expect(logFilesMax(limit)).toBeLessThan(limit - first)
  },
)

test('where no limit is known nothing is refused', () => {
  expect(isReservedForFiles(1e6, null)).toBe(false)
  expect(logFilesMax(null)).toBe(Infinity)
})

test('the memory of a process is a number of bytes that the machine has', () => {
  expect(memoryBytesMax()).toBeGreaterThan(64 * 1024 * 1024)
  expect(memoryBytesMax()).toBeLessThan(2 ** 50)
})
