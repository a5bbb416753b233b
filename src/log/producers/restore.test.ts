import { expect, test } from 'vitest'
import { buildBatch, buildEndTransactionMarker, readBatchHeader } from '../../records/index.ts'
import { Producers } from './producers.ts'

const PRODUCER = { producerId: 7, producerEpoch: 0 }

test.each([
  { offsets: [0], firstUnstable: null },
  { offsets: [0, 5], firstUnstable: 5 },
])(
  'a repaired marker at offset 1 ends its transaction: batches at $offsets',
  ({ offsets, firstUnstable }) => {
    const producers = new Producers()
    offsets.forEach((offset, baseSequence) => {
      const batch = buildBatch([{ key: null, value: null }], {
        ...PRODUCER,
        baseSequence,
        transactional: true,
      })
      producers.enter(readBatchHeader(batch, 0), offset, batch, 0)
    })
    expect(producers.firstUnstableOffset).toBe(0)
    const marker = buildEndTransactionMarker(
      { ...PRODUCER, commit: true, coordinatorEpoch: 0 },
      { baseOffset: 1, timestampMs: 0 },
    )
    producers.restore(readBatchHeader(marker, 0), 0)
    expect(producers.firstUnstableOffset).toBe(firstUnstable)
  },
)
