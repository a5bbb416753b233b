import { expect, it } from 'vitest'
import { buildBatch, buildEndTransactionMarker } from '#kafka/records'
import { batchesOf } from './batches.ts'

function data(baseOffset: number, producerId: number): Buffer {
  const producer = { producerId, producerEpoch: 0, baseSequence: 0, transactional: producerId >= 0 }
  return buildBatch([{ key: null, value: null }], { baseOffset, ...producer })
}

function marker(baseOffset: number, producerId: number, commit: boolean): Buffer {
  const end = { producerId, producerEpoch: 0, coordinatorEpoch: 0, commit }
  return buildEndTransactionMarker(end, { timestampMs: 0, baseOffset })
}

it('delivers no marker, and with read_committed nothing that was aborted', () => {
  const records = Buffer.concat([
    data(10, 7),
    data(11, 8),
    data(12, -1),
    marker(13, 7, false),
    data(14, 7),
    marker(15, 7, true),
    marker(16, 8, true),
    data(17, 7),
  ])
  const offsetsWith = (
    abortedTransactions: Parameters<typeof batchesOf>[0]['abortedTransactions'],
  ) =>
    batchesOf({ records, abortedTransactions }).flatMap((it) => (it.isDeliverable ? it.first : []))
  expect(offsetsWith(null)).toEqual([10, 11, 12, 14, 17])
  const aborted = [17, 3].map((firstOffset) => ({ producerId: 7, firstOffset }))
  expect(offsetsWith(aborted)).toEqual([11, 12, 14])
})
