/** Tests when a leader reports a gap in a producer's sequence numbers. */
import { beforeEach, expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { buildBatch, readBatchHeader } from '#kafka/records'
import { TestCluster } from '../cluster.fixture.ts'
import { UnconfirmedSequenceGaps } from './lease.ts'

const { NOT_LEADER_OR_FOLLOWER: NOT_SURE, OUT_OF_ORDER_SEQUENCE_NUMBER: GAP } = errorCodes
/** Every follower fetches at least once in this time. */
const ROUND_MS = 1_000

let cluster: TestCluster

function send(brokerId: number, baseSequence: number): Promise<number> {
  const record = { key: null, value: Buffer.from('x') }
  const buffer = buildBatch([record], { producerId: 7, producerEpoch: 0, baseSequence })
  const batch = { buffer, header: readBatchHeader(buffer, 0) }
  return cluster.world.settle(cluster.send(cluster.broker(brokerId), batch))
}

beforeEach(async () => {
  cluster = new TestCluster({ seed: 1 })
  await cluster.start()
})

test('a leader that was replaced without knowing it never reports a sequence gap to a producer', async () => {
  expect(await send(1, 0)).toBe(0)
  cluster.metadataDelayMs.set(1, 60_000)
  cluster.controller.change(0, { leader: 2, isr: [2, 3] })
  await cluster.world.run({ forMs: 20 })
  expect(await send(2, 1)).toBe(0)
  for (let round = 0; round < 5; round++) {
    expect(await send(1, 2)).toBe(NOT_SURE)
    await cluster.world.run({ forMs: ROUND_MS })
  }
  expect(await send(2, 2)).toBe(0)
})

test('a leader reports a sequence gap once all its followers have fetched again', async () => {
  expect(await send(1, 0)).toBe(0)
  expect(await send(1, 2)).toBe(NOT_SURE)
  await cluster.world.run({ forMs: ROUND_MS })
  expect(await send(1, 2)).toBe(GAP)
  // Each new gap needs its own confirmation.
  expect(await send(1, 2)).toBe(NOT_SURE)
  expect(await send(1, 1)).toBe(0)
  expect(await send(1, 2)).toBe(0)
})

test('a leader that is alone in the ISR reports a sequence gap at once', async () => {
  expect(await send(1, 0)).toBe(0)
  for (const id of [2, 3]) cluster.crash(cluster.broker(id), false)
  await cluster.world.run({ forMs: 2_000 })
  expect(await send(1, 2)).toBe(GAP)
})

test('a leader remembers unconfirmed sequence gaps of at most 1,000 producers', () => {
  const gaps = new UnconfirmedSequenceGaps()
  for (let id = 0; id <= 1_000; id++) expect(gaps.isGapConfirmed(id, 10, 5)).toBe(false)
  expect(gaps.isGapConfirmed(1_000, 30, 20)).toBe(true)
  expect(gaps.isGapConfirmed(0, 30, 20)).toBe(false)
})
