/** A producer that writes old timestamps keeps its idempotence, although a replica forgets it. */
import { expect, test } from 'vitest'
import { present } from '#foundation/base'
import { buildBatch, readBatchHeader, stampBatch } from '#kafka/records'
import type { CheckedBatch } from '#kafka/records'
import { byDepth } from '../../../../test/harness/depth.ts'
import type { LogConfig } from '../config.ts'
import { FIRST_SEGMENT, Lives } from '../flush/processes.fixture.ts'
import { BY_COORDINATOR, EPOCH, marker, numbered, readAll } from '../logs.fixture.ts'
import { runCompaction } from '../maintenance.ts'
import type { PartitionLog } from '../partition-log.ts'
import type { AppendResult } from '../results.ts'
import { searchForEvictedProducer } from './evicted-producer-search.ts'

const HOUR_MS = 3_600_000
const OLD = { timestampMs: 1000 }
const MANY = byDepth(2500, 4500, 50_000)
/** A search may read the whole log, so its time grows with `MANY`. */
const TRIES_MAX = byDepth(100, 100, 1_000)
const SEARCHING = { kind: 'refused', reason: 'producerStateLoading' }

const old = (producerId: number, sequence: number): CheckedBatch =>
  numbered(producerId, sequence, OLD)

/** One batch from each of many producers, with the even ids from 100 on. */
const crowd = (): CheckedBatch[] =>
  Array.from({ length: MANY }, (_, index) => old(100 + 2 * index, 0))

/** A replica that has copied the batches, of one record each, from offset 0 on. */
async function replicaOf(batches: CheckedBatch[], config: Partial<LogConfig> = {}) {
  const lives = new Lives(1, { segmentMs: Infinity, retentionMs: -1, ...config })
  lives.managerOptions = { producerExpirationMs: () => HOUR_MS }
  const log = await lives.open()
  batches.forEach(({ buffer }, offset) => stampBatch(buffer, 0, offset, 0))
  expect(log.appendFollower(Buffer.concat(batches.map((one) => one.buffer))).kind).toBe('appended')
  await lives.world.settle(log.flush())
  return { lives, log }
}

/** Sends the batch as a client does: again, for as long as the log searches. */
async function send(lives: Lives, log: PartitionLog, batch: CheckedBatch): Promise<AppendResult> {
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const result = log.append(batch, EPOCH)
    if (result.kind !== 'refused' || result.reason !== 'producerStateLoading') return result
    await lives.world.run({ forMs: 100 })
  }
  throw new Error('The search does not end')
}

test.each(['copy', 'kill', 'stop', 'truncation'] as const)(
  'each of the last five batches of a forgotten producer is a duplicate after a %s',
  async (event) => {
    // Producer 1 is forgotten for good. Producer 2 comes back with a part of its last batches.
    const first = [0, 1, 2, 3, 4, 5].map((sequence) => old(1, sequence))
    const batches = [...first, old(2, 0), old(2, 1), old(2, 2), ...crowd(), old(2, 3), old(2, 4)]
    const config = event === 'kill' ? { segmentBytes: 1 << 30 } : {}
    const replica = await replicaOf([...batches, old(3, 0)], config)
    const { lives } = replica
    const log = event === 'kill' || event === 'stop' ? await lives.reopenAfter(event) : replica.log
    if (event === 'truncation') {
      expect(log.append(old(1, 5), EPOCH)).toMatchObject(SEARCHING)
      await lives.world.settle(log.truncateTo(batches.length))
    }
    expect(log.producer(1)).toBeNull()
    const { logEnd } = log
    const step = Math.floor(MANY / 10)
    for (const [baseOffset, batch] of batches.entries()) {
      const isAsked = batch.header.producerId < 100 ? baseOffset > 0 : baseOffset % step === 0
      if (!isAsked) continue
      expect(await send(lives, log, batch)).toMatchObject({ kind: 'duplicate', baseOffset })
    }
    expect(await send(lives, log, old(1, 7))).toMatchObject({ reason: 'outOfOrderSequence' })
    expect(await send(lives, log, old(1, 6))).toMatchObject({ baseOffset: logEnd })
    log.checkInvariants()
  },
)

test('only a producer whose id lies in a forgotten range waits for a search, and only once', async () => {
  const { lives, log } = await replicaOf(crowd())
  expect(log.append(old(105, 0), EPOCH)).toMatchObject(SEARCHING)
  expect(log.append(old(105, 1), EPOCH)).toMatchObject(SEARCHING)
  expect(log.append(old(104, 0), EPOCH)).toMatchObject(SEARCHING)
  expect(log.append(old(100 + 2 * MANY, 0), EPOCH).kind).toBe('appended')
  await lives.rest()
  expect(log.append(old(105, 0), EPOCH).kind).toBe('appended')
  expect(log.append(old(104, 0), EPOCH).kind).toBe('duplicate')
})

test('a forgotten producer that finds the search queue full gets into it with a retry', async () => {
  const { lives, log } = await replicaOf(crowd())
  const forgotten = present(log.state.producers.evicted, 'It has forgotten some')
  forgotten.add({ idMin: 100, idMax: 1_000_000, offset: 0, offsetEnd: 1, lastSeenMs: Infinity })
  for (let id = 500_000; id < 510_100; id++) searchForEvictedProducer(log.state, forgotten, id)
  expect(log.append(old(104, 0), EPOCH)).toMatchObject(SEARCHING)
  expect(forgotten.pendingSearchIds?.size).toBe(10_000)
  expect(await send(lives, log, old(104, 0))).toMatchObject({ kind: 'duplicate', baseOffset: 2 })
})

test('a forgotten producer stays fenced, and its transaction stays ended', async () => {
  const inTransaction = (producerId: number) =>
    numbered(producerId, 0, { ...OLD, transactional: true })
  const ended = [inTransaction(1), marker(1, false, 1), inTransaction(2), marker(2, true)]
  const { lives, log } = await replicaOf([...ended, ...crowd()])
  expect([log.producer(1), log.producer(2)]).toEqual([null, null])
  // Markers do not wait for a search.
  expect(log.append(marker(2, true), BY_COORDINATOR).kind).toBe('appended')
  log.highWatermark = log.logEnd
  expect(await send(lives, log, inTransaction(1))).toMatchObject({ reason: 'invalidProducerEpoch' })
  expect(await send(lives, log, inTransaction(2))).toMatchObject({ reason: 'reusedSequence' })
  expect(log.firstUnstableOffset).toBeNull()
})

test('compaction keeps the headers of forgotten producers', async () => {
  const keyed = (producerId: number): CheckedBatch => {
    const options = { ...OLD, producerId, producerEpoch: 0, baseSequence: 0 }
    const buffer = buildBatch([{ key: Buffer.of(1), value: Buffer.of(2) }], options)
    return { buffer, header: readBatchHeader(buffer, 0) }
  }
  const batches = Array.from({ length: MANY }, (_, producerId) => keyed(producerId))
  const config = { cleanupCompact: true, cleanupDelete: false }
  const { lives, log } = await replicaOf(batches, config)
  log.roll()
  log.highWatermark = log.logEnd
  await lives.rest()
  const round = runCompaction(log, {
    firstUncleanableOffset: log.logEnd,
    nowMs: lives.machine.wallMs,
    isFullyReplicated: true,
    dedupeBufferBytes: 10_000,
    dedupeBufferLoadFactor: 0.9,
    chunkBytes: 65_536,
    throttle: () => Promise.resolve(),
  })
  await lives.world.settle(round)
  const left = await lives.world.settle(readAll(log, 1 << 20))
  expect(left.filter((bytes) => readBatchHeader(bytes, 0).recordCount > 0)).toHaveLength(1)
  expect(await send(lives, log, keyed(7))).toMatchObject({ kind: 'duplicate', baseOffset: 7 })
})

test('the search for a forgotten producer reports damage that may hide its batch', async () => {
  const { lives, log } = await replicaOf([old(1, 0), old(1, 1), ...crowd()])
  await lives.rest()
  await lives.overwrite(`${FIRST_SEGMENT}.log`, Buffer.of(0xff), 2 * old(1, 0).buffer.length - 1)
  expect(log.append(old(1, 1), EPOCH)).toMatchObject(SEARCHING)
  await lives.rest()
  expect([log.mayMissDuplicates, log.damage]).toMatchObject([true, [{ offset: 1, offsetEnd: 2 }]])
})

test('forgotten producers expire, although the node restarts', async () => {
  const { lives } = await replicaOf(crowd())
  await lives.world.run({ forMs: 0.6 * HOUR_MS })
  const log = await lives.reopenAfter('stop')
  expect(log.append(old(100, 0), EPOCH)).toMatchObject(SEARCHING)
  await lives.world.run({ forMs: 0.6 * HOUR_MS })
  expect(log.append(old(102, 0), EPOCH).kind).toBe('appended')
})
