/**
 * Idempotent and transactional producers: what a log takes, refuses and remembers, in memory, over
 * restarts and over truncation.
 */
import * as fc from 'fast-check'
import { afterEach, describe, expect, test } from 'vitest'
import { INT32_MAX } from '#foundation/base'
import { byDepth } from '../../../../test/harness/depth.ts'
import type { LogConfig } from '../config.ts'
import type { LogManager } from '../log-manager.ts'
import {
  batch,
  BY_COORDINATOR,
  crashCopy,
  EPOCH,
  freshUuid,
  marker,
  MovableClock,
  numbered,
  openManager,
  realDisk,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'

let manager: LogManager
let path = ''
const leftovers: string[] = []

afterEach(async () => {
  await manager.close()
  for (const directory of [path, ...leftovers.splice(0)]) realDisk.removeTree(directory)
})

async function open(
  options: { config?: LogConfig; clock?: MovableClock; producerExpirationMs?: () => number } = {},
): Promise<PartitionLog> {
  path = temporaryDirectory()
  return reopen(options)
}

async function reopen(options: Parameters<typeof open>[0] = {}): Promise<PartitionLog> {
  manager = (await openManager(path, options)).manager
  return (
    (await manager.get('t', 0)?.open()) ??
    (await manager.openOrCreate('t', 0, freshUuid(), options?.config ?? SMALL))
  )
}

async function restart(options: Parameters<typeof open>[0] = {}): Promise<PartitionLog> {
  await manager.close()
  return reopen(options)
}

async function crash(options: Parameters<typeof open>[0] = {}): Promise<PartitionLog> {
  const copy = crashCopy(path)
  await manager.close()
  leftovers.push(path)
  path = copy
  return reopen(options)
}

const refused = (reason: string): unknown => ({
  kind: 'refused',
  reason,
  message: expect.any(String) as string,
})

describe('producer sequence numbers', () => {
  test('must follow each other: a gap and a step back are refused', async () => {
    const log = await open()
    expect(log.append(numbered(1, 0, { records: 3 }), EPOCH).kind).toBe('appended')
    expect(log.append(numbered(1, 4), EPOCH)).toEqual(refused('outOfOrderSequence'))
    expect(log.append(numbered(1, 2), EPOCH)).toEqual(refused('outOfOrderSequence'))
    expect(log.append(numbered(1, 3), EPOCH).kind).toBe('appended')
    expect(log.append(numbered(2, 0), EPOCH).kind).toBe('appended')
    expect(log.logEnd).toBe(5)
  })

  test('wrap to 0 after 2147483647, also within a batch, and a duplicate of such a batch is detected', async () => {
    const log = await open()
    const leader = { leaderEpoch: 0, origin: 'client' } as const
    // As in Kafka, an unknown producer may start at any sequence number.
    log.append(batch(), EPOCH)
    log.highWatermark = 1
    await log.deleteRecordsBefore(1)
    const old = await restart()
    expect(old.append(numbered(1, INT32_MAX - 2, { records: 2 }), leader)).toMatchObject({
      baseOffset: 1,
    })
    const wrapping = numbered(1, INT32_MAX, { records: 3 })
    expect(old.append(wrapping, leader)).toMatchObject({ kind: 'appended', baseOffset: 3 })
    expect(old.append(numbered(1, INT32_MAX, { records: 3 }), leader)).toMatchObject({
      kind: 'duplicate',
      baseOffset: 3,
      lastOffset: 5,
    })
    expect(old.append(numbered(1, 3), leader)).toEqual(refused('outOfOrderSequence'))
    expect(old.append(numbered(1, 2), leader)).toMatchObject({ kind: 'appended', baseOffset: 6 })
  })

  test('begin at 0 in a new epoch, and an older epoch is fenced', async () => {
    const log = await open()
    log.append(numbered(1, 0, { producerEpoch: 3 }), EPOCH)
    expect(log.append(numbered(1, 1, { producerEpoch: 4 }), EPOCH)).toEqual(
      refused('outOfOrderSequence'),
    )
    expect(log.append(numbered(1, 0, { producerEpoch: 4 }), EPOCH).kind).toBe('appended')
    expect(log.append(numbered(1, 1, { producerEpoch: 3 }), EPOCH)).toEqual(
      refused('invalidProducerEpoch'),
    )
    expect(log.append(numbered(1, 1, { producerEpoch: 4 }), EPOCH).kind).toBe('appended')
  })

  test('identify a retry of the last five batches, and the sixth is out of order', async () => {
    const log = await open()
    for (let i = 0; i < 6; i++)
      log.append(numbered(1, i * 2, { records: 2, timestampMs: 1000 + i }), EPOCH)
    expect(log.append(numbered(1, 0, { records: 2 }), EPOCH)).toEqual(refused('outOfOrderSequence'))
    for (let i = 1; i < 6; i++) {
      expect(log.append(numbered(1, i * 2, { records: 2 }), EPOCH)).toEqual({
        kind: 'duplicate',
        baseOffset: i * 2,
        lastOffset: i * 2 + 1,
        timestampMs: 1000 + i,
      })
    }
    // A batch that covers part of a known one is no duplicate.
    expect(log.append(numbered(1, 10, { records: 1 }), EPOCH)).toEqual(
      refused('outOfOrderSequence'),
    )
    expect(log.logEnd).toBe(12)
  })

  test('identify a duplicate, which is acknowledged only when the original is durable', async () => {
    const log = await open({ config: { ...SMALL, flushBeforeAck: true } })
    const duplicate = { kind: 'duplicate', lastOffset: 0 }
    log.append(numbered(1, 0), EPOCH)
    expect([log.append(numbered(1, 0), EPOCH), log.ackableOffset]).toMatchObject([duplicate, 0])
    await log.flush()
    expect([log.append(numbered(1, 0), EPOCH), log.ackableOffset]).toMatchObject([duplicate, 1])
  })

  test('are not required from coordinators, which are still fenced by epoch', async () => {
    const log = await open()
    const transactional = { transactional: true, producerId: 1, producerEpoch: 2 }
    expect(log.append(batch(transactional), BY_COORDINATOR).kind).toBe('appended')
    expect(log.append(batch(transactional), BY_COORDINATOR).kind).toBe('appended')
    expect(log.append(batch({ ...transactional, producerEpoch: 1 }), BY_COORDINATOR)).toEqual(
      refused('invalidProducerEpoch'),
    )
  })
})

describe('the first batch of a producer', () => {
  test('may have any sequence number, and the next batch must follow it', async () => {
    const log = await open()
    expect(log.append(numbered(1, 4), EPOCH).kind).toBe('appended')
    expect(log.append(numbered(1, 6), EPOCH)).toEqual(refused('outOfOrderSequence'))
    expect((await restart()).append(numbered(2, 4), EPOCH).kind).toBe('appended')
    expect((await crash()).append(numbered(3, 4), EPOCH).kind).toBe('appended')
  })

  test('may have any sequence number after the producer has expired', async () => {
    const clock = new MovableClock()
    let expirationMs = 86_400_000
    const log = await open({ clock, producerExpirationMs: () => expirationMs })
    log.append(numbered(1, 0), EPOCH)
    await clock.advance(31_000)
    expect(log.activeProducers().length).toBe(1)
    expirationMs = 1000
    await clock.advance(300_000)
    expect(log.activeProducers().length).toBe(0)
    expect(log.append(numbered(1, 5), EPOCH).kind).toBe('appended')
  })

  test('may have any sequence number after a restart of a log that is older than the producer expiration', async () => {
    const clock = new MovableClock()
    const log = await open({ clock, producerExpirationMs: () => 60_000 })
    log.append(numbered(1, 0), EPOCH)
    clock.jumpWall(3_600_000)
    const later = await restart({ clock, producerExpirationMs: () => 60_000 })
    expect(later.append(numbered(2, 5), EPOCH).kind).toBe('appended')
    expect(later.append(numbered(1, 7), EPOCH)).toEqual(refused('outOfOrderSequence'))
  })
})

describe('the producer state', () => {
  test.each([900, 200])(
    'keeps the last five batches of each producer across a clean shutdown and a crash, in segments of %i bytes',
    async (segmentBytes) => {
      const config = { ...SMALL, segmentBytes }
      for (const again of [restart, crash]) {
        let log = await open({ config })
        for (let i = 0; i < 9; i++) for (const id of [1, 2]) log.append(numbered(id, i), EPOCH)
        log = await again({ config })
        for (let i = 4; i < 9; i++) {
          for (const id of [1, 2])
            expect(log.append(numbered(id, i), EPOCH), `${id} ${i}`).toMatchObject({
              kind: 'duplicate',
              baseOffset: i * 2 + id - 1,
            })
        }
        expect(log.append(numbered(1, 3), EPOCH)).toEqual(refused('outOfOrderSequence'))
        expect(log.append(numbered(1, 9), EPOCH)).toMatchObject({
          kind: 'appended',
          baseOffset: 18,
        })
        await manager.close()
      }
    },
  )

  test('forgets truncated batches, and remembers the earlier ones again', async () => {
    const log = await open({ config: { ...SMALL, segmentBytes: 500 } })
    for (let i = 0; i < 20; i++) log.append(numbered(1, i), EPOCH)
    await log.truncateTo(12)
    expect(log.append(numbered(1, 11), EPOCH)).toMatchObject({ kind: 'duplicate', baseOffset: 11 })
    expect(log.append(numbered(1, 13), EPOCH)).toEqual(refused('outOfOrderSequence'))
    expect(log.append(numbered(1, 12), EPOCH)).toMatchObject({ kind: 'appended', baseOffset: 12 })
    await log.truncateFully(50)
    expect(log.activeProducers()).toEqual([])
  })

  test('lets a producer continue whose last batches are deleted, when only an older snapshot is left', async () => {
    const config = { ...SMALL, segmentBytes: 500 }
    const log = await open({ config })
    for (let i = 0; i < 3; i++) log.append(numbered(1, i), EPOCH)
    log.roll()
    const old = `${path}/t-0/00000000000000000003.snapshot`
    const bytes = realDisk.readFile(old)
    for (let i = 3; i < 9; i++) log.append(numbered(1, i), EPOCH)
    log.roll()
    log.highWatermark = log.logEnd
    await log.deleteRecordsBefore(9)
    const copy = crashCopy(path)
    await manager.close()
    leftovers.push(path)
    path = copy
    for (const { name } of realDisk.list(`${path}/t-0`)) {
      if (name.endsWith('.snapshot')) realDisk.removeFile(`${path}/t-0/${name}`)
    }
    realDisk.writeFile(old.replace(leftovers.at(-1) ?? '', path), bytes)
    let next = await reopen({ config })
    expect(next.logStart).toBe(9)
    expect(next.append(numbered(1, 1), EPOCH)).toEqual(refused('outOfOrderSequence'))
    // This also holds after another restart.
    next = await restart({ config })
    expect(next.append(numbered(1, 9), EPOCH)).toMatchObject({ kind: 'appended', baseOffset: 9 })
    expect(next.append(numbered(1, 11), EPOCH)).toEqual(refused('outOfOrderSequence'))
  })

  test('is the same live and after a replay, whatever was appended', async () => {
    const step = fc.record({
      id: fc.integer({ min: 1, max: 3 }),
      records: fc.integer({ min: 1, max: 3 }),
      kind: fc.constantFrom(
        'data',
        'data',
        'data',
        'transactional',
        'transactional',
        'commit',
        'abort',
        'bump',
      ),
    })
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), fc.boolean(), async (steps, clean) => {
        let log = await open({ config: { ...SMALL, segmentBytes: 800 } })
        const next = new Map<number, number>()
        const epochs = new Map<number, number>()
        for (const { id, records, kind } of steps) {
          if (kind === 'bump') {
            epochs.set(id, (epochs.get(id) ?? 0) + 1)
            next.set(id, 0)
          }
          const producerEpoch = epochs.get(id) ?? 0
          if (kind === 'commit' || kind === 'abort') {
            log.append(marker(id, kind === 'commit', producerEpoch), BY_COORDINATOR)
            continue
          }
          const sequence = next.get(id) ?? 0
          const transactional = kind === 'transactional'
          const result = log.append(
            numbered(id, sequence, { producerEpoch, records, transactional }),
            EPOCH,
          )
          if (result.kind === 'appended') next.set(id, sequence + records)
        }
        const live = log.activeProducers()
        const unstable = log.firstUnstableOffset
        log.highWatermark = log.logEnd
        const stable = log.lastStableOffset
        log = await (clean ? restart : crash)({ config: { ...SMALL, segmentBytes: 800 } })
        const byId = (a: { producerId: number }, b: { producerId: number }): number =>
          a.producerId - b.producerId
        expect(log.activeProducers().sort(byId)).toEqual([...live].sort(byId))
        log.highWatermark = log.logEnd
        expect(log.lastStableOffset).toBe(stable)
        expect(unstable === null || unstable <= stable).toBe(true)
        await manager.close()
      }),
      { numRuns: byDepth(6, 60, 180) },
    )
  })
})

describe('transactions in a log', () => {
  test('the last stable offset stays below open transactions, and below ended ones that are not replicated', async () => {
    const log = await open()
    log.append(batch(), EPOCH)
    log.append(numbered(1, 0, { transactional: true }), EPOCH)
    log.append(numbered(2, 0, { transactional: true }), EPOCH)
    log.highWatermark = 3
    expect([log.firstUnstableOffset, log.lastStableOffset]).toEqual([1, 1])
    log.append(marker(1, true), BY_COORDINATOR)
    expect(log.lastStableOffset).toBe(1)
    log.highWatermark = 4
    expect(log.lastStableOffset).toBe(2)
    log.append(marker(2, false), BY_COORDINATOR)
    log.highWatermark = 5
    expect([log.firstUnstableOffset, log.lastStableOffset]).toEqual([null, 5])
  })

  test('readers get the aborted transactions of their range, from any segment and after restarts', async () => {
    const config = { ...SMALL, segmentBytes: 400 }
    let log = await open({ config })
    // 0-3: producer 1 aborts. 4-7: producer 2 commits. Then 1 aborts once more, around other
    // records.
    log.append(numbered(1, 0, { records: 3, transactional: true }), EPOCH)
    log.append(marker(1, false), BY_COORDINATOR)
    log.append(numbered(2, 0, { records: 3, transactional: true }), EPOCH)
    log.append(marker(2, true), BY_COORDINATOR)
    log.append(numbered(1, 3, { transactional: true }), EPOCH)
    for (let i = 0; i < 10; i++) log.append(batch({ records: 2 }), EPOCH)
    log.append(marker(1, false), BY_COORDINATOR)
    const read = async (offset: number, offsetEndMax: number): Promise<unknown> => {
      const options = { maxBytes: 1, offsetEndMax, minOneBatch: true, abortedTransactions: true }
      const result = await log.read(offset, options)
      return result.kind === 'batches' ? result.abortedTransactions : result
    }
    for (const again of [null, restart, crash]) {
      if (again !== null) log = await again({ config })
      expect(await read(0, 30)).toEqual([{ producerId: 1, firstOffset: 0 }])
      expect(await read(3, 30)).toEqual([{ producerId: 1, firstOffset: 0 }])
      expect(await read(4, 30)).toEqual([])
      expect(await read(8, 30)).toEqual([{ producerId: 1, firstOffset: 8 }])
      // A plain batch inside that transaction needs no list.
      expect(await read(15, 30)).toEqual([])
      expect(await read(29, 30)).toEqual([{ producerId: 1, firstOffset: 8 }])
    }
    const plain = await log.read(0, { maxBytes: 1, offsetEndMax: 30, minOneBatch: true })
    expect(plain).toMatchObject({ abortedTransactions: null })
  })

  test('a plain batch within a transaction is refused, and so is a marker of a fenced coordinator', async () => {
    const log = await open()
    log.append(numbered(1, 0, { transactional: true }), EPOCH)
    expect(log.append(numbered(1, 1), EPOCH)).toEqual(refused('invalidTxnState'))
    log.append(marker(1, true, 0, 5), BY_COORDINATOR)
    expect(log.append(marker(1, true, 0, 4), BY_COORDINATOR)).toEqual(
      refused('transactionCoordinatorFenced'),
    )
    expect(log.append(numbered(1, 1), EPOCH).kind).toBe('appended')
    expect(log.activeProducers()).toEqual([
      {
        producerId: 1,
        producerEpoch: 0,
        lastSequence: 1,
        lastTimestampMs: 1_700_000_000_000,
        coordinatorEpoch: 5,
        currentTxnStartOffset: -1,
      },
    ])
  })

  test('truncating a marker reopens its transaction', async () => {
    const log = await open()
    log.append(numbered(1, 0, { transactional: true }), EPOCH)
    log.append(marker(1, false), BY_COORDINATOR)
    log.append(batch(), EPOCH)
    log.highWatermark = 3
    expect(log.lastStableOffset).toBe(3)
    await log.truncateTo(1)
    expect([log.firstUnstableOffset, log.lastStableOffset]).toEqual([0, 0])
    const options = {
      maxBytes: 1000,
      offsetEndMax: 1,
      minOneBatch: true,
      abortedTransactions: true,
    }
    expect(await log.read(0, options)).toMatchObject({ abortedTransactions: [] })
  })

  test('a producer with an open transaction is not forgotten', async () => {
    const clock = new MovableClock()
    const log = await open({ clock, producerExpirationMs: () => 1000 })
    log.append(numbered(1, 0, { transactional: true }), EPOCH)
    await clock.advance(31_000)
    expect(log.activeProducers().length).toBe(1)
  })
})
