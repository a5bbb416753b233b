import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { inTransaction } from '../compaction/cleaned-log.fixture.ts'
import { marker } from '../logs.fixture.ts'
import { KnownAborts } from './known-aborts.ts'

const batch = fc.record({
  producerId: fc.integer({ min: 1, max: 4 }),
  kind: fc.constantFrom('data', 'data', 'abort', 'commit'),
})
const read = fc.record({ at: fc.nat(), count: fc.integer({ min: 1, max: 4 }), trims: fc.nat(9) })

test('scans that readers begin and join in any order tell which batches are aborted', async () => {
  const log = fc.array(batch, { minLength: 20, maxLength: 60 })
  const property = fc.property(log, fc.array(read, { minLength: 30 }), (batches, reads) => {
    const buffers = batches.map(({ producerId, kind }, offset) => {
      const buffer =
        kind === 'data'
          ? inTransaction('a=1', producerId)
          : marker(producerId, kind === 'commit').buffer
      buffer.writeBigInt64BE(BigInt(offset))
      return buffer
    })
    const bytesAt = (offset: number, count: number) =>
      Buffer.concat(buffers.slice(offset, offset + count))
    const markerAfter = (offset: number, id: number) =>
      batches.findIndex((it, at) => at > offset && it.producerId === id && it.kind !== 'data')
    const known = KnownAborts.of({
      offsets: { logEnd: batches.length, truncationCount: 0 },
      compaction: { swapCount: 0 },
      knownAborts: null,
    })
    for (const { at, count, trims } of reads) {
      const offset = at % batches.length
      const offsetEnd = Math.min(offset + count, batches.length)
      const scan = known.scanAt(offset)
      scan.addBatches(bytesAt(offset, count))
      while (!scan.hasMarkersFor(offsetEnd) && scan.offsetEnd < batches.length) {
        scan.addBatches(bytesAt(scan.offsetEnd, count))
      }
      const aborts = scan.overlapping(offset, offsetEnd)
      for (const [index, { producerId, kind }] of batches.slice(offset, offsetEnd).entries()) {
        if (kind !== 'data') continue
        const own = offset + index
        const listed = aborts.filter(
          (it) => it.producerId === producerId && it.firstOffset <= own && own < it.lastOffset,
        )
        const end = markerAfter(own, producerId)
        expect(listed.map((it) => it.lastOffset)).toEqual(
          batches[end]?.kind === 'abort' ? [end] : [],
        )
      }
      if (trims === 0) scan.trimBelow(offset)
    }
  })
  await fc.assert(property, { numRuns: 200 })
})
