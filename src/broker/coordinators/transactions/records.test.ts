import { expect, it } from 'vitest'
import {
  readTransaction,
  readTransactionalId,
  transactionRecord,
} from '#kafka/coordinator-records/transactions'
import type { Transaction } from '#kafka/coordinator-records/transactions'

const bytes = (hex: string): Buffer => Buffer.from(hex.replaceAll(' ', ''), 'hex')

const ONGOING: Transaction = {
  producerId: 5,
  producerEpoch: 3,
  timeoutMs: 1_000,
  state: 'Ongoing',
  partitions: [{ topic: 'x', partition: 0 }],
  startMs: 7,
  updateMs: 7,
  previousProducerId: 5,
  nextProducerId: -1,
  version: 2,
}

it('reads and writes the bytes that Apache Kafka 4.3.1 wrote', () => {
  const value = bytes(
    '0001 0000000000000005 0003 000003e8 01 02 0278 02 00000000 00 0000000000000007 0000000000000007 02 0008 0000000000000005 0202 0002',
  )
  expect(transactionRecord('a', ONGOING, 2)).toEqual({ key: bytes('0000 0001 61'), value })
  expect(readTransaction(value)).toEqual(ONGOING)
})

it('uses format 0 at transaction.version 0, unless the client uses TV2', () => {
  const formatOf = (version: number, level: number) =>
    transactionRecord('a', { ...ONGOING, version }, level).value?.readInt16BE(0)
  expect([formatOf(0, 0), formatOf(0, 1), formatOf(2, 0)]).toEqual([0, 1, 1])
})

it('skips keys and values of unknown formats', () => {
  expect(readTransactionalId(bytes('0009 ff'))).toBeNull()
  expect(readTransaction(bytes('0002 ff'))).toBeNull()
})
