/** A segment of a compacted log loses whole batches at its end. That must not pass for compaction. */
import { describe, expect, test } from 'vitest'
import { present } from '#foundation/base'
import { inTransaction, keyed, Rig, withRig } from '../compaction/cleaned-log.fixture.ts'
import { marker } from '../logs.fixture.ts'
import { scrub } from '../maintenance.ts'
import { CONFIG, Scene, withScene } from '../moves/moving.fixture.ts'
import { END_GAPS_FILE, offsetFileName } from '../names.ts'
import { verifyLogDir } from '../verify/verify-log-dir.ts'

const DIR = '/data/t-0'
const LIST = `${DIR}/${END_GAPS_FILE}`
const BATCH_BYTES = keyed('a=1').length

const diskOf = (rig: Rig) => rig.machine.process('other').io.disk

function keepBatches(rig: Rig, baseOffset: number, count: number): void {
  const file = diskOf(rig).open(`${DIR}/${offsetFileName(baseOffset, '.log')}`, 'write')
  file.truncate(count * BATCH_BYTES)
  file.close()
}

/** Leaves segments at 0, 2, 4 and 6 that are not compacted, and a stopped cleaner. */
async function fill(rig: Rig): Promise<void> {
  rig.tune({ threads: 0 })
  rig.segment('a=1', 'b=1')
  rig.segment('c=1', 'd=1')
  rig.segment('e=1', 'f=1')
  await rig.sleep()
}

async function scrubbedDamage({ log }: Rig): Promise<number[][]> {
  await scrub(log, async () => {})
  return log.damage.map(({ offset, offsetEnd }) => [offset, offsetEnd])
}

async function verifiedDamage(rig: Rig): Promise<unknown[]> {
  const totals = { partitions: 0, segments: 0, batches: 0, bytes: 0 }
  const ranges: unknown[] = []
  for await (const { severity, offset, offsetEnd } of verifyLogDir(diskOf(rig), '/data', totals))
    if (severity === 'damage') ranges.push([offset, offsetEnd])
  return ranges
}

async function readKind({ log }: Rig, offset: number): Promise<string> {
  const options = { maxBytes: 1000, offsetEndMax: log.logEnd, minOneBatch: true }
  return (await log.read(offset, options)).kind
}

async function startPeer(rig: Rig, config = {}): Promise<Rig> {
  const peer = new Rig(rig.machine.world, 'peer', config)
  await peer.start()
  return peer
}

async function repair(rig: Rig, source: Rig): Promise<void> {
  rig.log.highWatermark = rig.log.logEnd
  await rig.log.repair(present(rig.log.damage[0], 'the log is damaged'), source.fetch)
}

describe.each(['kill', 'stop'])('after a %s, a compacted log', (end) => {
  /** Segment 2 keeps so many of its two batches, or with null its file is gone. */
  async function lose(rig: Rig, count: number | null): Promise<void> {
    await fill(rig)
    if (end === 'stop') await rig.manager.close()
    rig.kill()
    if (count === null) diskOf(rig).removeFile(`${DIR}/${offsetFileName(2, '.log')}`)
    else keepBatches(rig, 2, count)
    await rig.start()
    rig.log.highWatermark = 6
  }

  test.each([1, 0, null])('reports and repairs a segment with %s of two batches', (count) =>
    withRig({}, async (rig) => {
      const source = await startPeer(rig)
      await fill(source)
      await lose(rig, count)
      const lost = [[2 + (count ?? 0), 4]]
      expect([await readKind(rig, 3), await readKind(rig, 4)]).toEqual(['corrupt', 'batches'])
      expect([await scrubbedDamage(rig), await verifiedDamage(rig)]).toEqual([lost, lost])
      await repair(rig, source)
      await rig.start()
      rig.log.highWatermark = 6
      expect([await rig.text(), await scrubbedDamage(rig)]).toEqual([await source.text(), []])
    })(),
  )

  test(
    'does not let the cleaner merge a segment that has lost its end',
    withRig({}, async (rig) => {
      await lose(rig, 1)
      rig.tune({ threads: 1 })
      await rig.sleep()
      expect(rig.log.damage).toMatchObject([{ offset: 3, offsetEnd: 4 }])
    }),
  )
})

test(
  "a disk that loses the cleaner's output hides no committed transaction",
  withRig({}, async (rig) => {
    const source = await startPeer(rig)
    for (const one of [rig, source]) {
      one.segment(inTransaction('a=1 b=1', 1), marker(1, true).buffer)
      one.segment('c=1', 'c=2')
    }
    await rig.sleep()
    expect(rig.log.segmentCount).toBe(2)
    rig.kill()
    keepBatches(rig, 0, 0)
    await rig.start()
    expect(rig.log.damage).toMatchObject([{ offset: 0, offsetEnd: 5 }])
    await repair(rig, source)
    expect(await rig.text()).toBe('0:a=1 1:b=1 2:marker 4:c=2')
  }),
)

test(
  'a producer whose batch is lost with the end of a segment is known again after the repair',
  withRig({}, async (rig) => {
    const source = await startPeer(rig)
    const batch = () => keyed('b=1', { producerId: 1, producerEpoch: 0, baseSequence: 0 })
    for (const one of [rig, source]) {
      one.tune({ threads: 0 })
      one.segment('a=1', batch())
      one.segment('c=1')
    }
    await rig.sleep()
    rig.kill()
    keepBatches(rig, 0, 1)
    for (const offset of [2, 3])
      diskOf(rig).removeFile(`${DIR}/${offsetFileName(offset, '.snapshot')}`)
    await rig.start()
    await repair(rig, source)
    await rig.sleep()
    expect(() => rig.append([batch()], 0)).toThrow('duplicate')
  }),
)

test(
  'records that follow a truncation to a lost end survive a crash',
  withRig({}, async (rig) => {
    await fill(rig)
    keepBatches(rig, 2, 1)
    await rig.start()
    expect(await scrubbedDamage(rig)).toEqual([[3, 4]])
    await rig.log.truncateTo(4)
    rig.append([keyed('g=1')], 0)
    await rig.log.flush()
    rig.machine.powerCut()
    await rig.start()
    expect([rig.log.logEnd, await scrubbedDamage(rig)]).toEqual([5, [[3, 4]]])
  }),
)

describe('the gaps that Apache Kafka or an earlier release has left', () => {
  /** As their cleaner would, after they have removed the list. Offsets 1 to 3 are gone. */
  async function adopt(rig: Rig): Promise<void> {
    await fill(rig)
    await rig.manager.close()
    diskOf(rig).removeFile(LIST)
    keepBatches(rig, 0, 1)
    keepBatches(rig, 2, 0)
    await rig.start()
    await rig.sleep()
  }

  test('lose their list when these open the log', () => {
    expect(END_GAPS_FILE).toMatch(/^\d{20}-.*(?<!\.checkpoint)\.deleted$/)
  })

  test(
    'are no damage, also after a crash and when the cleaner has merged their segments',
    withRig({}, async (rig) => {
      await adopt(rig)
      expect(diskOf(rig).readFile(LIST).toString()).toBe('1 2\n2 4\n')
      for (const threads of [0, 1]) {
        rig.tune({ threads })
        await rig.start()
        rig.log.highWatermark = 6
        await rig.sleep()
        expect([await scrubbedDamage(rig), await verifiedDamage(rig)]).toEqual([[], []])
        expect(await rig.text()).toBe('0:a=1 4:e=1 5:f=1')
      }
      expect(rig.log.segmentCount).toBe(2)
    }),
  )

  test(
    'hide no later loss next to them',
    withRig({}, async (rig) => {
      await adopt(rig)
      keepBatches(rig, 4, 0)
      await rig.start()
      expect(await readKind(rig, 1)).toBe('corrupt')
      keepBatches(rig, 0, 0)
      await rig.start()
      expect(await scrubbedDamage(rig)).toEqual([
        [0, 2],
        [4, 6],
      ])
    }),
  )

  test(
    'are forgotten when a truncation frees their offsets',
    withRig({}, async (rig) => {
      await adopt(rig)
      await rig.log.truncateTo(1)
      rig.segment('g=1')
      await rig.sleep()
      keepBatches(rig, 0, 1)
      await rig.start()
      expect(await scrubbedDamage(rig)).toEqual([[1, 2]])
    }),
  )
})

test.each([5, 2 ** 31])('a copy of a log with a gap of %d offsets has no damage', (gap) =>
  withRig({ segmentBytes: 100 }, async (rig) => {
    const source = await startPeer(rig, { segmentBytes: 100 })
    const batches = [0, 1 + gap].map((baseOffset) => keyed('a=1', { baseOffset, leaderEpoch: 0 }))
    for (const one of [rig, source]) {
      one.tune({ threads: 0 })
      one.segment()
      for (const batch of batches) one.log.appendFollower(batch)
      one.log.highWatermark = one.log.logEnd
    }
    await rig.sleep()
    await rig.start()
    expect(await scrubbedDamage(rig)).toEqual([])
    keepBatches(rig, 0, 0)
    await rig.start()
    await scrubbedDamage(rig)
    await repair(rig, source)
    await rig.start()
    rig.log.highWatermark = rig.log.logEnd
    expect([await rig.text(), await scrubbedDamage(rig)]).toEqual([await source.text(), []])
  })(),
)

test.each(['a crash', 'a full disk'])('%s before an overflow is listed causes no damage', (fault) =>
  withRig({}, async (rig) => {
    await fill(rig)
    const effect = { kind: 'fail', code: 'NO_SPACE' } as const
    if (fault === 'a full disk')
      rig.machine.volume.inject({ operations: ['write'], path: /gaps/, effect, times: 1000 })
    rig.log.appendFollower(keyed('a=2', { baseOffset: 2 ** 32, leaderEpoch: 0 }))
    await (fault === 'a crash' ? rig.log.flush() : rig.sleep())
    rig.machine.powerCut()
    await rig.start()
    expect([rig.log.logEnd, await scrubbedDamage(rig)]).toEqual([2 ** 32 + 1, []])
  })(),
)

test(
  'an idle log that becomes compacted still notices a loss',
  withRig({ cleanupCompact: false }, async (rig) => {
    await fill(rig)
    expect(diskOf(rig).exists(LIST)).toBe(false)
    rig.settings = { ...rig.settings, config: { ...rig.settings.config, cleanupCompact: true } }
    rig.log.configure(rig.settings.config)
    await rig.sleep()
    keepBatches(rig, 0, 1)
    await rig.start()
    expect(await scrubbedDamage(rig)).toEqual([[1, 2]])
  }),
)

describe('in a move to another log dir', () => {
  const COMPACTED = { ...CONFIG, cleanupCompact: true }
  const MOVED_LIST = `/b/t-0/${END_GAPS_FILE}`

  test.each([true, false])('the list follows its log (still compacted: %s)', (cleanupCompact) => {
    const scene = new Scene()
    return scene.run(async () => {
      await scene.start({ configOf: () => COMPACTED })
      const log = await scene.log(COMPACTED)
      scene.append(log, 9)
      await scene.until(() => scene.disk.exists(`/a/t-0/${END_GAPS_FILE}`))
      log.configure({ ...CONFIG, cleanupCompact })
      await scene.move('/b')
      expect(scene.disk.exists(MOVED_LIST)).toBe(true)
    })
  })

  test(
    'a log that becomes compacted gets its list only after the renames',
    withScene(async (scene, log, volume) => {
      const effect = { kind: 'delay', delayMs: 2000 } as const
      volume.inject({ operations: ['rename'], path: /-future$/, effect })
      const moved = scene.move('/b')
      await scene.until(() => log.logDir === '/b')
      log.configure(COMPACTED)
      await moved
      await scene.until(() => scene.disk.exists(MOVED_LIST))
      expect(scene.manager.dirs.map(({ failure }) => failure)).toEqual([null, null])
    }),
  )
})
