import { createRequire } from 'node:module'
import { expect, it } from 'vitest'
import { Prng } from '#foundation/base'
import {
  buildBatch,
  buildEndTransactionMarker,
  isControl,
  readRecords,
  wholeBatches,
} from '#kafka/records'
import type { AbortedTransaction } from '#storage/log'
import { byDepth, firstSeed } from '../../../../test/harness/depth.ts'
import { AbortedFilter } from '../../../client/consumer/aborted-filter.ts'
import { orderAbortedTransactions } from './aborted-list.ts'

const filterOfKafkajs = createRequire(import.meta.url)(
  'kafkajs/src/consumer/filterAbortedMessages.js',
) as <M>(fetched: { messages: M[]; abortedTransactions: readonly AbortedTransaction[] }) => M[]

function marker(producerId: number, baseOffset: number, commit: boolean): Buffer {
  return buildEndTransactionMarker(
    { producerId, producerEpoch: 0, coordinatorEpoch: 0, commit },
    { baseOffset, timestampMs: 0 },
  )
}

/** Interleaved transactions of four producers, one offset for each batch. Some markers have no data. */
function randomLog(prng: Prng) {
  const batches: Buffer[] = []
  const aborted: Array<AbortedTransaction & { lastOffset: number }> = []
  const committed: number[] = []
  const producers = [0, 1, 2, 3].map((producerId) => ({ producerId, open: [] as number[] }))
  for (let offset = 0; offset < 44; offset++) {
    const { producerId, open } = producers[offset - 40] ?? prng.pick(producers)
    if (offset < 40 && prng.chance(0.7)) {
      open.push(offset)
      batches.push(
        buildBatch([{ key: null, value: null }], {
          producerId,
          baseOffset: offset,
          transactional: true,
        }),
      )
      continue
    }
    const commit = prng.chance(0.4)
    if (commit) committed.push(...open)
    else if (open[0] !== undefined)
      aborted.push({ producerId, firstOffset: open[0], lastOffset: offset })
    open.length = 0
    batches.push(marker(producerId, offset, commit))
  }
  return { batches, aborted, committed: committed.sort((a, b) => a - b) }
}

it("the list of aborted transactions makes kafkajs and Java's filter show only committed records", () => {
  const prng = new Prng(firstSeed)
  for (let round = 0; round < byDepth(40, 200, 600); round++) {
    const { batches, aborted, committed } = randomLog(prng)
    const from = prng.int(0, 30)
    const end = from + prng.int(1, 20)
    const records = Buffer.concat(batches.slice(from, end))
    const overlapping = aborted.filter((one) => one.lastOffset >= from && one.firstOffset < end)
    const abortedTransactions = orderAbortedTransactions(overlapping, records)
    const messages = Array.from(wholeBatches(records), (header) => ({
      offset: header.baseOffset,
      key: readRecords(records, header)[0]?.key,
      batchContext: { ...header, inTransaction: true },
    }))
    const expected = messages.filter(({ offset }) => committed.includes(offset))
    const shown = filterOfKafkajs({ messages, abortedTransactions })
    expect(shown.filter(({ batchContext }) => !isControl(batchContext))).toEqual(expected)
    const filter = new AbortedFilter(abortedTransactions)
    expect(messages.filter(({ batchContext }) => filter.passes(records, batchContext))).toEqual(
      expected,
    )
  }
})

it('an abort marker without data gets an entry in the list, which @platformatic/kafka needs', () => {
  const records = Buffer.concat([marker(7, 10, true), marker(7, 11, false)])
  expect(orderAbortedTransactions([], records)).toEqual([{ producerId: 7, firstOffset: 11 }])
})
