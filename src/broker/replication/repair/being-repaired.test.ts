/** Tests how a leader treats idempotent producers while damage may hide their earlier batches. */
import { beforeEach, describe, expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { buildBatch, readBatchHeader } from '#kafka/records'
import type { CheckedBatch } from '#kafka/records'
import { bytesOf, TestCluster } from '../cluster.fixture.ts'
import { ProducerOrderGuard } from '../leader/refused-batches.ts'

const SEGMENT = '/data/t-0/00000000000000000000.log'
const PRODUCER = 77
const RECORDS = 6
const HELD = errorCodes.NOT_ENOUGH_REPLICAS
/** Long enough for the log to flush a batch and move its recovery point past it. */
const SETTLED_MS = 70_000

let cluster: TestCluster
let refused: ProducerOrderGuard

function numbered(baseSequence: number, producerId = PRODUCER): CheckedBatch {
  const record = { key: null, value: Buffer.from(`value ${baseSequence}`.padEnd(100)) }
  const buffer = buildBatch([record], { producerId, producerEpoch: 0, baseSequence })
  return { buffer, header: readBatchHeader(buffer, 0) }
}

/** The base offset, or the error code. */
function send(baseSequence: number, producerId?: number): { offset: number } | { error: number } {
  const batch = numbered(baseSequence, producerId)
  const outcome = refused.appendInOrder(cluster.broker(1).partition(), batch, 1)
  if (!outcome.ok) refused.recordRefusal('t', 0, batch.header, outcome.errorCode)
  return outcome.ok ? { offset: outcome.baseOffset } : { error: outcome.errorCode }
}

function pass(forMs: number): Promise<void> {
  return cluster.world.run({ forMs })
}

/** All nodes die; the leader comes back, and finds the header of a batch damaged. */
async function spoil(offset: number): Promise<void> {
  for (const id of [3, 2, 1]) cluster.crash(cluster.broker(id), false)
  await pass(100)
  const { machine } = cluster.broker(1)
  const { length } = machine.volume.durableBytes(SEGMENT)
  machine.volume.flipBit(SEGMENT, (length * offset) / RECORDS + 16, 3)
  await cluster.world.settle(cluster.broker(1).start())
  // The time for the repair counts from here.
  await cluster.world.run({ forMs: 1_000, until: () => cluster.broker(1).hasOpened() })
  expect(cluster.broker(1).partition().log.damage).toHaveLength(1)
}

async function startOthers(): Promise<void> {
  for (const id of [2, 3]) await cluster.world.settle(cluster.broker(id).start())
  await pass(5)
}

async function repaired(): Promise<void> {
  const { log } = cluster.broker(1).partition()
  for (let i = 0; i < 5000 && (log.damage.length > 0 || log.mayMissDuplicates); i++) await pass(1)
  expect(log.damage).toEqual([])
}

beforeEach(async () => {
  cluster = new TestCluster({ seed: 1, log: { retentionMs: -1 } })
  await cluster.start()
  refused = new ProducerOrderGuard({ monotonicMs: () => cluster.world.nowMs })
  for (let sequence = 0; sequence < RECORDS; sequence++) {
    expect(send(sequence)).toEqual({ offset: sequence })
  }
  await pass(SETTLED_MS)
})

describe('after a leader has refused a batch during a repair, the next batch of that producer', () => {
  test('waits for the refused one, even if the log does not know the producer', async () => {
    await spoil(2)
    await startOthers()
    expect(send(0, 5)).toEqual({ error: HELD })
    await repaired()
    expect(send(1, 5)).not.toHaveProperty('offset')
    expect(send(0, 5)).toEqual({ offset: RECORDS })
    expect(send(1, 5)).toEqual({ offset: RECORDS + 1 })
  })

  test('waits for the refused one, even if the wait for the repair has timed out', async () => {
    await spoil(RECORDS - 1)
    await pass(9_990)
    expect(send(RECORDS)).toEqual({ error: HELD })
    await pass(10)
    expect(send(RECORDS + 1)).toEqual({ error: HELD })
    expect(send(RECORDS)).toEqual({ offset: RECORDS })
    expect(send(RECORDS + 1)).toEqual({ offset: RECORDS + 1 })
  })
})

test('a retried batch that damage hides waits for the repair, and is not appended twice', async () => {
  await spoil(RECORDS - 2)
  await startOthers()
  expect(send(RECORDS - 2)).toEqual({ error: HELD })
  await repaired()
  expect(send(RECORDS - 2)).toEqual({ offset: RECORDS - 2 })
  expect(send(RECORDS - 1)).toEqual({ offset: RECORDS - 1 })
  const text = (await bytesOf(cluster, cluster.broker(1))).toString('latin1')
  expect(text.match(/value \d/gu)).toHaveLength(RECORDS)
})

test('idempotent producers wait up to ten seconds for a repair, and other producers do not wait', async () => {
  await spoil(2)
  expect(send(RECORDS)).toEqual({ error: HELD })
  expect(send(-1, -1)).toEqual({ offset: RECORDS })
  await pass(10_000)
  expect(send(RECORDS)).toEqual({ offset: RECORDS + 1 })
})

describe('a refused batch', () => {
  test('blocks later batches for ten seconds if it is never retried, and they keep their order', async () => {
    refused.recordRefusal('t', 0, numbered(0, 5).header, HELD)
    await pass(9_999)
    expect(send(1, 5)).toEqual({ error: HELD })
    await pass(2)
    expect(send(2, 5)).toEqual({ error: HELD })
    expect(send(1, 5)).toEqual({ offset: RECORDS })
    expect(send(2, 5)).toEqual({ offset: RECORDS + 1 })
  })

  test('blocks no later batch once it is in the log', () => {
    refused.recordRefusal('t', 0, numbered(RECORDS - 1).header, HELD)
    expect(send(RECORDS)).toEqual({ offset: RECORDS })
  })

  test('is forgotten when 10,000 other producers were refused after it', () => {
    const { header } = numbered(0)
    for (let i = 0; i <= 10_000; i++)
      refused.recordRefusal('t', 0, { ...header, producerId: 100 + i }, HELD)
    expect(send(1, 101)).toEqual({ error: HELD })
    expect(send(1, 100)).toEqual({ offset: RECORDS })
  })
})
