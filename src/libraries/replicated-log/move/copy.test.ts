import { isDeepStrictEqual } from 'node:util'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { LogRecord } from '#libraries/state-machine'
import { copyLog } from './copy.ts'
import type { Side } from './copy.ts'

/** A log without snapshots that gives so many records at a time. */
function sideOf(records: readonly LogRecord[], chunkSize: number): Side {
  const read = (offset: number) => Promise.resolve(records.slice(offset, offset + chunkSize))
  return {
    log: { start: 0, end: records.length, read, saveSnapshotData: () => expect.unreachable() },
    retention: { copyFrom: () => Promise.resolve() } as unknown as Side['retention'],
    append: () => Promise.resolve(),
    snapshotUpTo: () => Promise.resolve(null),
  }
}

test('a move names the first record of the copy that differs in any way, however both are read', async () => {
  const bytes = fc
    .constantFrom(null, '', 'a', 'b')
    .map((it) => (it === null ? it : Buffer.from(it)))
  const header = fc.record(
    { key: fc.constantFrom('g', 'h'), value: bytes },
    { noNullPrototype: true },
  )
  const headers = fc.array(header, { maxLength: 1 })
  const fields = { timestampMs: fc.nat(1), key: bytes, value: bytes, headers }
  const change = fc.oneof(...Object.entries(fields).map(([name, it]) => fc.record({ [name]: it })))
  const log = fc.array(fc.record(fields), { minLength: 1, maxLength: 6 })
  const size = fc.integer({ min: 1, max: 4 })
  const property = fc.property(
    log,
    fc.nat(),
    change,
    fc.nat(4),
    size,
    size,
    async (drafts, at, changed, ending, ...sizes) => {
      const records = drafts.map((it, offset) => ({ ...it, offset }))
      const copies = records.map((it) => ({
        ...it,
        ...(it.offset === at % records.length && changed),
      }))
      if (ending === 0) copies.pop()
      if (ending === 1) records.pop()
      const offset = drafts.findIndex((_, it) => !isDeepStrictEqual(records[it], copies[it]))
      const outcome = await copyLog(sideOf(records, sizes[0]), sideOf(copies, sizes[1])).then(
        () => 'same',
        String,
      )
      expect(outcome).toContain(offset < 0 ? 'same' : `differs at offset ${offset}.`)
    },
  )
  await fc.assert(property, { numRuns: 500 })
})

test('a read that ends before the end of its log fails the move', async () => {
  const record = { offset: 0, timestampMs: 0, key: null, value: null, headers: [] }
  await expect(copyLog(sideOf([record], 0), sideOf([], 1))).rejects.toThrow('differs at offset 0')
})
