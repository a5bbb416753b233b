import { expect, test } from 'vitest'
import { present } from '#foundation/base'
import { World } from '#foundation/simulated'
import {
  batchFrom,
  lastSequenceOf,
  readBatchHeader,
  readRecords,
  verifyBatch,
} from '#kafka/records'
import { byDepth } from '../../../../test/harness/depth.ts'
import { filesWith, hasMark, MARK } from '../../../../test/harness/traces.ts'
import { inTransaction, keyed, Rig, withRig } from '../compaction/cleaned-log.fixture.ts'
import { marker } from '../logs.fixture.ts'
import { scrub } from '../maintenance.ts'
import { eraseBelow } from './first-segment.ts'

const HOUR_MS = 3_600_000
const PLAIN = { cleanupCompact: false, cleanupDelete: true, retentionMs: -1, segmentBytes: 65_536 }
const PRODUCER = { producerId: 7, producerEpoch: 0, baseSequence: 0 }
const KEPT = '32:c=1 33:d=1 34:marker 35:e=1'

function traces(rig: Rig): string[] {
  return filesWith(rig.machine.process('search').io.disk, '/data')
    .map((it) => it.slice(-7))
    .sort()
}

function erase({ log, manager }: Rig): Promise<void> {
  return manager.eraser.erase([
    { topic: 't', partition: 0, log, start: log.logStart, end: log.logEnd },
  ])
}

/** The log then starts inside a compressed batch, and inside an aborted transaction. */
async function fillAndTrim(rig: Rig): Promise<void> {
  const batches = [
    ...Array.from({ length: 29 }, () => keyed(`a=${MARK}`)),
    keyed('a=1', PRODUCER),
    inTransaction(`a=${MARK}`, 1),
    keyed(`b=${MARK} c=1`, { codec: 'gzip' }),
    inTransaction('d=1', 1, 1),
    marker(1, false).buffer,
    keyed('e=1'),
  ]
  for (const batch of batches) {
    rig.append([batch], 0)
    await rig.log.flush()
  }
  rig.log.highWatermark = rig.log.logEnd
  await rig.log.deleteRecordsBefore(32)
  expect(traces(rig)).toEqual(['000.log', 'journal'])
}

async function startRig(world: World, config = {}): Promise<Rig> {
  const rig = new Rig(world, 'a', { ...PLAIN, ...config })
  rig.settings = { ...rig.settings, journalBytes: 128 * 1024 }
  rig.tune({ backoffMs: HOUR_MS / 4 })
  await rig.start()
  return rig
}

async function expectErased(rig: Rig): Promise<void> {
  const { log } = rig
  log.highWatermark = log.logEnd
  expect([traces(rig), rig.leftovers(), await rig.text()]).toEqual([[], [], KEPT])
  expect([await scrub(log, async () => {}), log.damage, log.compactionUpperBound]).toEqual([
    [],
    [],
    0,
  ])
  const options = { maxBytes: 9999, offsetEndMax: 36, minOneBatch: true, abortedTransactions: true }
  expect(await log.read(32, options)).toMatchObject({ abortedTransactions: [{ producerId: 1 }] })
}

test.each(['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'] as const)(
  'the rest of a batch keeps its records and sequence numbers (%s)',
  (codec) => {
    const text = Array.from({ length: 200 }, (_, index) => `${index}=${index ? 'x' : MARK}`)
    const options = { ...PRODUCER, baseSequence: 2 ** 31 - 9, baseOffset: 10, codec }
    const batch = keyed(text.join(' '), options)
    const header = readBatchHeader(batch, 0)
    for (const count of [1, 9, 70, 199]) {
      const rest = batchFrom(batch, header, 10 + count)
      const restHeader = readBatchHeader(rest, 0)
      expect([hasMark(batch), hasMark(rest), verifyBatch(rest, 0, rest.length)]).toEqual([
        true,
        false,
        null,
      ])
      expect(readRecords(rest, restHeader)).toEqual(readRecords(batch, header).slice(count))
      expect(lastSequenceOf(restHeader)).toBe(lastSequenceOf(header))
    }
  },
)

test('deleted records leave a quiet log and the journal within a day', () => {
  const world = new World({ seed: 1 })
  const run = async (): Promise<void> => {
    const rig = await startRig(world)
    await rig.sleep(HOUR_MS / 4)
    await fillAndTrim(rig)
    await rig.sleep(24.1 * HOUR_MS)
    await expectErased(rig)
  }
  return world.settle(run(), { forMs: 25 * HOUR_MS })
})

test('max.compaction.lag.ms also reaches the active segment of a quiet log', () => {
  const world = new World({ seed: 1 })
  const run = async (): Promise<void> => {
    const rig = await startRig(world, { cleanupCompact: true, maxCompactionLagMs: 1000 })
    rig.append([keyed(`a=${MARK} b=1 a=`)], 0)
    rig.log.highWatermark = 3
    await rig.sleep(HOUR_MS / 3)
    expect([traces(rig), await rig.text()]).toEqual([[], '1:b=1 2:a='])
  }
  return world.settle(run(), { forMs: HOUR_MS })
})

test.each([
  { kind: 'kill', when: 'midway' },
  { kind: 'powerCut', when: 'after' },
] as const)('an erasure survives a $kind at each of its disk calls', async (effect) => {
  const crashAt = async (world: World, nth: number): Promise<boolean> => {
    const rig = await startRig(world)
    await fillAndTrim(rig)
    const disarm = rig.machine.volume.inject({ nth, effect })
    await Promise.race([erase(rig).catch(() => {}), rig.sleep(2000)])
    disarm()
    const hasCrashed = !rig.isUp
    if (hasCrashed) {
      await rig.start()
      expect([rig.log.logStart, rig.log.logEnd, rig.log.damage]).toEqual([32, 36, []])
      rig.log.highWatermark = 36
      await erase(rig)
    }
    rig.machine.powerCut()
    await rig.start()
    await expectErased(rig)
    expect(rig.log.knowsNextSequence(PRODUCER.producerId)).toBe(true)
    return hasCrashed
  }
  let nth = 1
  for (; nth < 400; nth += byDepth(17, 1, 1)) {
    const world = new World({ seed: nth })
    if (!(await world.settle(crashAt(world, nth)))) break
  }
  expect([nth > 50, nth < 400]).toEqual([true, true])
})

test(
  'an erasure gives up if the log starts again meanwhile',
  withRig(PLAIN, async (rig) => {
    rig.segment('a=1 b=1')
    await rig.log.deleteRecordsBefore(1)
    const erasing = erase(rig).catch(String)
    await rig.log.truncateFully(0)
    rig.segment('c=1 d=1')
    expect([await erasing, await rig.text()]).toEqual([
      expect.stringContaining('truncated'),
      '0:c=1 1:d=1',
    ])
  }),
)

test(
  'an erasure compacts now, but not into an open transaction',
  withRig({ minCleanableDirtyRatio: 1 }, async (rig) => {
    rig.append([keyed(`a=${MARK}`), inTransaction('b=1', 1), keyed('a=')], 0)
    rig.log.highWatermark = 3
    await expect(erase(rig)).rejects.toThrow('an open transaction')
    rig.append([marker(1, true).buffer], 0)
    rig.log.highWatermark = 4
    await erase(rig)
    expect([traces(rig), await rig.text()]).toEqual([[], '1:b=1 2:a= 3:marker'])
  }),
)

test(
  'an erasure refuses uncommitted records, damage and a stray copy',
  withRig(PLAIN, async (rig) => {
    rig.append([keyed(`a=${MARK} b=1`), keyed('c=1')], 0)
    rig.log.highWatermark = 2
    await rig.log.deleteRecordsBefore(1)
    await expect(erase(rig)).rejects.toThrow('not committed yet')
    rig.log.highWatermark = 3
    rig.machine.volume.flipBit(`${rig.log.dir}/00000000000000000000.log`, 70, 0)
    await expect(erase(rig)).rejects.toMatchObject({ code: 'CORRUPT' })
    await rig.log.deleteRecordsBefore(2)
    const { disk } = rig.machine.process('operator').io
    const stray = `/data/t-0.${'a'.repeat(32)}-stray`
    disk.makeDirectory(stray)
    await erase(rig)
    disk.writeFile(`${stray}/00000000000000000000.log`, keyed('a=1'))
    await expect(erase(rig)).rejects.toThrow('highwater log strays')
    expect([rig.leftovers(), await rig.text()]).toEqual([[], '2:c=1'])
  }),
)

test.each([
  { codec: 'uncompressed', config: PLAIN },
  { codec: 'gzip', config: PLAIN },
  { codec: 'gzip', config: {} },
] as const)(
  'a replica that has not erased yet repairs a shortened batch (%#)',
  ({ codec, config }) =>
    withRig(config, async (rig) => {
      const whole = keyed(`a=${MARK} b=1`, { codec })
      rig.segment(whole, 'c=1')
      await rig.log.deleteRecordsBefore(1)
      await erase(rig)
      rig.machine.volume.flipBit(`${rig.log.dir}/00000000000000000001.log`, 65, 0)
      await scrub(rig.log, async () => {})
      const damage = present(rig.log.damage[0], 'the scrub finds the damage')
      // A changed timestamp still decodes, and must not get a new CRC.
      const spoilt = Buffer.from(whole).fill(9, 34, 35)
      await rig.log.repair(damage, async () => spoilt).catch(String)
      expect(rig.log.damage).toHaveLength(1)
      expect(await rig.log.repair(damage, async () => whole)).toMatchObject({ problem: null })
      expect([rig.log.damage, traces(rig), await rig.text()]).toEqual([[], [], '1:b=1 2:c=1'])
    })(),
)

test(
  'the retry of a shortened batch is a duplicate after a restart, and on a new replica',
  withRig(PLAIN, async (rig) => {
    rig.segment(keyed('a=1 b=1', PRODUCER), keyed('c=1', { ...PRODUCER, baseSequence: 2 }))
    await rig.log.deleteRecordsBefore(1)
    await erase(rig)
    const other = new Rig(rig.machine.world, 'b', PLAIN)
    await other.start()
    await other.log.truncateFully(1)
    await other.follow(rig)
    await rig.start()
    for (const { log } of [rig, other]) {
      const results = ['a=1 b=1', 'a=1 b=1 c=1'].map((text) => {
        const buffer = keyed(text, PRODUCER)
        return log.append({ buffer, header: readBatchHeader(buffer, 0) }, { leaderEpoch: 0 })
      })
      expect(results).toMatchObject([
        { kind: 'duplicate', baseOffset: 0, lastOffset: 1 },
        { kind: 'refused' },
      ])
    }
  }),
)

test.each(['NO_SPACE', 'CORRUPT'])('an erasure that must end with %s copies nothing', (code) =>
  withRig({ ...PLAIN, segmentBytes: 2_000_000 }, async (rig) => {
    const {
      log,
      machine: { volume },
    } = rig
    rig.segment('a=1', ...Array.from({ length: 3 }, () => `b=${'x'.repeat(600_000)}`), 'c=1')
    await log.deleteRecordsBefore(1)
    if (code === 'NO_SPACE') volume.capacityBytes = volume.usedBytes + 3_000_000
    else volume.flipBit(`${log.dir}/00000000000000000000.log`, 1_700_000, 0)
    await scrub(log, async () => {})
    let copiedBytes = 0
    const count = async (sizeBytes: number): Promise<void> => void (copiedBytes += sizeBytes)
    await expect(eraseBelow(log, 1, count)).rejects.toMatchObject({ code })
    expect(copiedBytes).toBe(0)
    // Only the part that stays must fit, and be sound.
    await log.deleteRecordsBefore(4)
    await eraseBelow(log, 4, count)
    expect([copiedBytes, await rig.text()]).toEqual([keyed('c=1').length, '4:c=1'])
  })(),
)
