import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { AssertionError } from '#foundation/base'
import { buildBatch, readBatchHeader, wholeBatches } from '#kafka/records'
import { consume } from '../../../../sim/compaction/history.ts'
import { TOPIC_ID } from '../../../../sim/compaction/replica.ts'
import { marker } from '../logs.fixture.ts'
import { verifyLogDir } from '../verify/verify-log-dir.ts'
import { inTransaction, keyed, RETENTION_MS, Rig, withRig } from './cleaned-log.fixture.ts'
import { OffsetMap } from './offset-map.ts'
import { SwapFiles } from './swap-files.ts'

function scenario(
  name: string,
  run: Parameters<typeof withRig>[1],
  config: Parameters<typeof withRig>[0] = {},
): void {
  test(name, withRig(config, run))
}

const commit = (producerId: number): Buffer => marker(producerId, true).buffer
const abort = (producerId: number): Buffer => marker(producerId, false).buffer
const nowMs = (rig: Rig): number => Math.floor(rig.machine.process('clock').io.clock.wallMs())
const FIRST_LOG = '/data/t-0/00000000000000000000.log'

describe('compaction', () => {
  scenario(
    'each key keeps its newest value, and a restart knows how far the log is clean',
    async (rig) => {
      rig.segment('a=1 b=1', buildBatch([{ key: null, value: Buffer.from('no key') }]))
      rig.segment('a=2 c=1')
      await rig.sleep()
      expect([await rig.text(), rig.log.segmentCount]).toEqual(['1:b=1 3:a=2 4:c=1', 2])
      await rig.start()
      expect(rig.log.compaction).toMatchObject({ dirtyBytes: 0, cleanBytes: rig.log.sizeBytes })
    },
  )

  scenario(
    'a batch of thousands of records keeps the newest of each key',
    async (rig) => {
      const pairs = Array.from({ length: 3000 }, (_, offset) => `${offset % 2000}=${offset}`)
      rig.tune({ dedupeBufferBytes: 1_000_000 })
      rig.segment(pairs.join(' '))
      await rig.sleep()
      const newest = pairs.map((pair, offset) => `${offset}:${pair}`).slice(1000)
      expect(await rig.text()).toBe(newest.join(' '))
    },
    { segmentBytes: 1_000_000 },
  )

  scenario(
    'a log waits for min.cleanable.dirty.ratio, or for max.compaction.lag.ms',
    async (rig) => {
      rig.segment('a=1', 'b=1')
      await rig.sleep()
      rig.segment(keyed('a=2', { timestampMs: nowMs(rig) }))
      await rig.sleep(15_000)
      expect(await rig.text()).toBe('0:a=1 1:b=1 2:a=2')
      await rig.sleep(10_000)
      expect(await rig.text()).toBe('1:b=1 2:a=2')
    },
    { minCleanableDirtyRatio: 0.5, maxCompactionLagMs: 20_000 },
  )

  scenario(
    'records stay for min.compaction.lag.ms',
    async (rig) => {
      rig.segment('a=1 a=2')
      rig.segment(keyed('a=3 a=4', { timestampMs: nowMs(rig) }))
      await rig.sleep(15_000)
      expect(await rig.text()).toBe('1:a=2 2:a=3 3:a=4')
      await rig.sleep(10_000)
      expect(await rig.text()).toBe('3:a=4')
    },
    { minCompactionLagMs: 20_000 },
  )

  scenario('a tombstone stays until its horizon, and then goes from an idle log', async (rig) => {
    rig.segment('a=1 b=1', 'a=')
    await rig.sleep(RETENTION_MS)
    expect(await rig.text()).toBe('1:b=1 2:a=')
    await rig.sleep()
    expect(await rig.text()).toBe('1:b=1')
    await rig.sleep(RETENTION_MS)
    expect(rig.manager.cleaner?.stats.rounds).toBe(2)
  })

  scenario('records that replace truncated ones are dirty again', async (rig) => {
    rig.segment('a=1', 'b=1', 'b=2')
    await rig.sleep()
    rig.append([keyed('b=3')], 0)
    rig.log.highWatermark = 4
    expect(rig.log.compactionUpperBound).toBe(3)
    await rig.log.truncateTo(2)
    await rig.start()
    rig.segment('a=2', 'c=1')
    await rig.sleep()
    expect(await rig.text()).toBe('1:a=2 2:c=1')
  })
})

describe('compaction of transactions', () => {
  scenario('aborted data stays aborted when the map fills up in mid-segment', async (rig) => {
    const text = (value: string): string =>
      Array.from({ length: 25 }, (_, key) => `${key}=${value}`).join(' ')
    rig.tune({ dedupeBufferBytes: 320 })
    rig.segment(text('kept'), inTransaction(text('aborted'), 1), abort(1))
    for (let reads = 0; reads < 100; reads++) {
      const visible = (await consume(rig.log)).filter(({ isAborted }) => !isAborted)
      expect(visible.flatMap(({ records }) => records)).toHaveLength(26)
      await rig.sleep(20)
    }
    expect(await rig.text()).not.toContain('aborted')
    expect(rig.manager.cleaner?.stats.rounds).toBe(3)
  })

  scenario('a marker and a record with the same key do not replace each other', async (rig) => {
    rig.segment('\0\0\0\0=1', inTransaction('a=1', 1), commit(1), abort(2), '\0\0\0\x01=1')
    await rig.sleep()
    expect(await rig.text()).toBe('0:\0\0\0\0=1 1:a=1 2:marker 3:marker 4:\0\0\0\x01=1')
  })

  scenario('a marker stays while its transaction has data nine segments earlier', async (rig) => {
    for (let i = 0; i < 9; i++) rig.segment(inTransaction(i === 0 ? 'a=1' : 'b=1', 1, i), 'c=1')
    await rig.sleep()
    expect(rig.manager.cleaner?.stats.rounds).toBe(0)
    rig.log.configure({ ...rig.log.config, segmentBytes: 150 })
    rig.segment(commit(1), 'b=2 c=2')
    rig.log.expireProducers(Infinity)
    await rig.sleep(2 * RETENTION_MS)
    expect(await rig.text()).toBe('0:a=1 18:marker 19:b=2 20:c=2')
    rig.log.configure(rig.settings.config)
    rig.segment('a=2')
    await rig.sleep(2 * RETENTION_MS)
    expect(await rig.text()).toBe('19:b=2 20:c=2 21:a=2')
  })

  scenario(
    'of 5,000 transactions on one key only the last is left',
    async (rig) => {
      rig.tune({ ioBufferBytes: 500_000 })
      for (let i = 0; i < 5000; i++) {
        rig.append([inTransaction(`a=${i}`, 1, i), commit(1)], 0)
        rig.log.highWatermark = rig.log.logEnd
      }
      rig.log.roll()
      await rig.sleep(2 * RETENTION_MS)
      expect(await rig.text()).toBe('9998:a=4999 9999:marker')
      expect(rig.log.sizeBytes).toBeLessThan(200)
    },
    { segmentBytes: 1_000_000 },
  )

  scenario(
    'a lost transaction index does not let aborted data replace committed data',
    async (rig) => {
      rig.segment('a=1', inTransaction('a=2', 1), abort(1))
      rig.segment('b=1')
      await rig.manager.close()
      rig.machine.process('rm').io.disk.removeFile(FIRST_LOG.replace('.log', '.txnindex'))
      await rig.start()
      await rig.sleep()
      expect(await rig.text()).toBe('0:a=1 2:marker 3:b=1')
    },
  )
})

describe.each([
  ['one batch', 1, 0],
  ['as many batches as its state remembers', 5, 0],
  ['a batch of a new epoch', 1, 1],
])('a producer has %s above the high watermark', (_, count, producerEpoch) => {
  const sent = (baseSequence: number, producerEpoch = 0): Buffer =>
    keyed('a=1', { producerId: 1, producerEpoch, baseSequence })

  for (const part of ['dirty', 'clean']) {
    scenario(`its last committed batch keeps its header in the ${part} part`, async (rig) => {
      rig.segment(sent(0), sent(1), sent(2), 'b=1')
      if (part === 'clean') await rig.sleep()
      rig.segment('a=2')
      const first = producerEpoch === 0 ? 3 : 0
      for (let i = 0; i < count; i++) rig.append([sent(first + i, producerEpoch)], 0)
      await rig.sleep()
      await rig.log.truncateTo(rig.log.highWatermark)
      expect(await rig.text()).toBe('3:b=1 4:a=2')
      const own = (await consume(rig.log)).filter(({ header }) => header.producerId === 1)
      expect(own.map(({ header }) => header.baseSequence)).toEqual([2])
    })
  }
})

describe('reading a compacted log', () => {
  scenario(
    'lookups by time and reads get past a segment that is left empty',
    async (rig) => {
      rig.segment(keyed('a=1', { timestampMs: 9000 }))
      rig.segment(keyed('a=2', { timestampMs: 5000 }))
      await rig.sleep()
      expect(await rig.log.offsetForTimestamp(1)).toMatchObject({ offset: 1 })
      expect(await rig.log.offsetOfMaxTimestamp()).toMatchObject({ offset: 1, timestampMs: 5000 })
      const batches = [...wholeBatches((await rig.fetch(0, 1000)) as Buffer)]
      expect(batches.map(({ recordCount }) => recordCount)).toEqual([0, 1])
    },
    { segmentBytes: 100 },
  )

  scenario('reads and lookups at any moment of a swap succeed', async (rig) => {
    for (const text of ['a=1 b=1', 'a=2', 'a=3']) rig.segment(text)
    await rig.sleep(900)
    const repeat = async (check: () => Promise<void>): Promise<void> => {
      while (rig.manager.cleaner?.stats.rounds === 0) await check().then(() => rig.sleep(0.2))
    }
    await Promise.all([
      repeat(async () => expect(await rig.text()).toMatch(/1:b=1.* 3:a=3$/)),
      repeat(async () => expect(await rig.log.offsetForTimestamp(1)).not.toBeNull()),
    ])
  })
})

describe('compaction under faults', () => {
  scenario(
    'a large batch, an empty control batch and a start in the active segment stop nothing',
    async (rig) => {
      const empty = buildBatch([], {
        control: true,
        transactional: true,
        producerId: 1,
        producerEpoch: 0,
      })
      rig.segment(`a=${'x'.repeat(50_000)} b=1`, empty, 'a=2')
      await rig.sleep()
      expect(await rig.text()).toBe('1:b=1 3:a=2')
      rig.append([keyed('a=3'), keyed('a=4')], 0)
      rig.log.highWatermark = 6
      await rig.log.deleteRecordsBefore(5)
      await rig.sleep()
      expect([await rig.text(), rig.manager.cleaner?.stats.rounds]).toEqual(['5:a=4', 1])
    },
  )

  scenario(
    'a key that is too large makes only its log uncleanable, until the map grows',
    async (rig) => {
      const other = await rig.manager.openOrCreate('u', 0, TOPIC_ID, rig.log.config)
      const buffer = keyed('a=1 a=2')
      other.append({ buffer, header: readBatchHeader(buffer, 0) }, { leaderEpoch: 0 })
      other.highWatermark = 2
      other.roll()
      rig.segment(`${'k'.repeat(20_000)}=1`)
      await rig.sleep()
      expect(rig.manager.uncleanableLogs()).toMatchObject([
        { topic: 't', problem: expect.stringContaining('has 20000 bytes') },
      ])
      expect(other.compaction?.dirtyBytes).toBe(0)
      rig.tune({ dedupeBufferBytes: 100_000 })
      await rig.sleep(25_000)
      expect([rig.manager.uncleanableLogs(), rig.log.compaction?.dirtyBytes]).toEqual([[], 0])
    },
  )

  scenario('a failed allocation makes the log uncleanable, until a retry works', async (rig) => {
    onTestFinished(() => void vi.restoreAllMocks())
    vi.spyOn(OffsetMap.prototype, 'putAll').mockImplementationOnce(() => {
      throw new RangeError('Array buffer allocation failed')
    })
    rig.segment('a=1 a=2')
    await rig.sleep()
    expect(rig.log.compaction?.problem).toBe('Array buffer allocation failed')
    await rig.sleep(25_000)
    expect([await rig.text(), rig.manager.uncleanableLogs()]).toEqual(['1:a=2', []])
  })

  test.each([
    ['an assertion', OffsetMap.prototype, 'putAll', new AssertionError('injected')],
    ['an unknown error in a swap', SwapFiles.prototype, 'complete', new RangeError('injected')],
  ])('%s still ends the cleaner', async (_, target, method, error) => {
    onTestFinished(() => void vi.restoreAllMocks())
    await withRig({}, async (rig) => {
      rig.segment('a=1 a=2')
      // Stops the cleaner as the error is thrown, so that `stop` receives the rejection.
      const stopped = Promise.withResolvers<unknown>()
      vi.spyOn(target as unknown as Record<string, () => void>, method).mockImplementation(() => {
        stopped.resolve(rig.manager.cleaner?.stop())
        throw error
      })
      await expect(stopped.promise).rejects.toThrow('injected')
    })()
  })

  scenario(
    'a batch that grows when rewritten may exceed max.message.bytes and segment.bytes',
    async (rig) => {
      // The delete horizon becomes the base timestamp, which lengthens every timestamp delta.
      const tombstones = Array.from({ length: 50 }, (_, key) => `${key}=`)
      const batch = keyed(tombstones.join(' '))
      const sizeBytes = batch.length
      rig.log.configure({ ...rig.log.config, maxMessageBytes: sizeBytes, segmentBytes: sizeBytes })
      rig.segment(batch)
      await rig.sleep()
      expect(rig.log.sizeBytes).toBeGreaterThan(sizeBytes)
      await rig.start()
      expect(await rig.text()).toBe(tombstones.map((pair, at) => `${at}:${pair}`).join(' '))
      await rig.sleep(2 * RETENTION_MS)
      expect([await rig.text(), rig.manager.uncleanableLogs()]).toEqual(['', []])
    },
  )

  scenario(
    'a nearly full disk is left to the producers',
    async (rig) => {
      const { volume } = rig.machine
      rig.segment('a=1 a=2')
      rig.machine.process('other').io.disk.writeFile('/other', Buffer.alloc(5_000_000))
      volume.capacityBytes = volume.usedBytes + 500_000
      await rig.sleep()
      expect(rig.log.compaction?.problem).toContain('no room')
      expect([await rig.text(), rig.leftovers()]).toEqual(['0:a=1 1:a=2', []])
    },
    { segmentBytes: 1_000_000 },
  )

  scenario('a throttled round ends when the topic is no longer compacted', async (rig) => {
    rig.tune({ bytesPerSecond: 10 })
    rig.segment('a=1 a=2')
    await rig.sleep()
    expect(rig.leftovers()).toHaveLength(1)
    rig.log.configure({ ...rig.log.config, cleanupCompact: false })
    await rig.sleep(60_000)
    expect([await rig.text(), rig.leftovers()]).toEqual(['0:a=1 1:a=2', []])
  })

  scenario('a round on a deleted log leaves a new log with its name alone', async (rig) => {
    const { config } = rig.log
    rig.tune({ bytesPerSecond: 10 })
    rig.segment('a=1 a=2')
    await rig.sleep()
    await rig.manager.delete('t', 0)
    await rig.manager.openOrCreate('t', 0, TOPIC_ID, config)
    await rig.sleep(60_000)
    expect(rig.manager.dirs[0]?.failure).toBeNull()
    await rig.start()
    expect([rig.log.logEnd, rig.leftovers()]).toEqual([0, []])
  })
})

scenario(
  'log verify checks the transaction index of a compacted segment, and notes leftovers',
  async (rig) => {
    rig.segment(inTransaction('a=1', 1), inTransaction('a=2', 1, 1), abort(1))
    await rig.sleep(500)
    const { disk } = rig.machine.process('verify').io
    const index = FIRST_LOG.replace('.log', '.txnindex')
    const original = disk.readFile(index)
    await rig.sleep()
    await rig.manager.close()
    const findings = async (): Promise<string[]> => {
      const found: string[] = []
      const totals = { partitions: 0, segments: 0, batches: 0, bytes: 0 }
      for await (const one of verifyLogDir(disk, '/data', totals))
        found.push(`${one.severity} ${one.file}`)
      return found
    }
    // Apache Kafka's cleaner keeps the original first offset.
    disk.writeFile(index, original)
    expect(await findings()).toEqual([])
    disk.removeFile(index)
    disk.writeFile(`${FIRST_LOG}.swap`, Buffer.alloc(0))
    expect(await findings()).toEqual([`note ${FIRST_LOG}.swap`, `derived ${index}`])
  },
)

describe('repair of a compacted log', () => {
  /** Damages the first batch, lets the cleaner find that, and repairs it from a replica. */
  async function repairedBytes(rig: Rig, sourceThreads: number): Promise<number> {
    const source = new Rig(rig.machine.world, 'b')
    source.tune({ threads: sourceThreads })
    await source.start()
    for (const one of [rig, source]) one.segment('a=1', 'b=1', 'c=1', 'a=', 'd=1')
    await rig.sleep(2 * RETENTION_MS)
    rig.machine.volume.flipBit(FIRST_LOG, 66, 0)
    for (const one of [rig, source]) one.segment('e=1')
    await rig.sleep()
    expect(rig.log.compaction?.problem).toContain('CRC')
    const [damage] = rig.log.damage
    const outcome = damage && (await rig.log.repair(damage, source.fetch))
    expect(await rig.text()).toBe(await source.text())
    await rig.sleep(2 * RETENTION_MS)
    expect([await rig.text(), rig.manager.uncleanableLogs()]).toEqual([
      '1:b=1 2:c=1 4:d=1 5:e=1',
      [],
    ])
    return outcome?.kind === 'attempted' ? outcome.sizeBytes : 0
  }

  scenario(
    'a range with a gap is repaired in place from a replica with the same gap',
    async (rig) => {
      expect(await repairedBytes(rig, 1)).toBe(70)
    },
  )

  scenario('a replica that has compacted less does not bring a deleted key back', async (rig) => {
    expect(await repairedBytes(rig, 0)).toBe(419)
  })
})
