import { expect, it } from 'vitest'
import type { ChunkRecord } from './chunk.ts'
import { linesOf } from './lines.ts'
import type { ScanSource } from './scan.ts'

it('exports each wanted record once, but none that is gone or not committed', async () => {
  const states = [undefined, 'aborted', 'committed', 'pending', undefined, undefined] as const
  const all = states.map((transaction, offset): ChunkRecord => {
    return { offset, timestampMs: 1, key: null, value: null, headers: [], transaction }
  })
  const source: ScanSource = {
    isOver: () => false,
    read: ({ from, to }) => {
      const next = Math.min(from + 2, to)
      return Promise.resolve({ records: all.slice(from, next), next })
    },
  }
  const origin = { topic: 't', partition: 0, nodeId: 1 }
  const { text, ...counts } = await linesOf(source, origin, [0, 1, 2, 3, 5, 9_000])
  expect(text.match(/(?<="offset":)\d+/g)).toEqual(['0', '2', '5'])
  expect(counts).toEqual({ taken: 6, skipped: 3 })
})
