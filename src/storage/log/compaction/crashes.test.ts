import { expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import { consume, History } from '../../../../sim/compaction/history.ts'
import { byDepth } from '../../../../test/harness/depth.ts'
import { marker } from '../logs.fixture.ts'
import { scrub } from '../maintenance.ts'
import { inTransaction, keyed, Rig, withRig } from './cleaned-log.fixture.ts'

const CALLS_MAX = 400
/** A quick run tries only some of the disk calls. */
const STRIDE = byDepth(13, 1, 1)

interface Crash {
  readonly kind: 'kill' | 'powerCut'
  readonly when: 'midway' | 'after'
}

/** Returns false if the round has fewer than `nth` disk calls. */
async function crashRound(rig: Rig, effect: Crash, nth: number): Promise<boolean> {
  const { machine } = rig
  const history = new History()
  await rig.start()
  for (const batches of [
    [keyed('a=1 b=1 c=1'), inTransaction('b=2', 1)],
    [keyed('a='), marker(1, false).buffer, inTransaction('c=2', 2)],
    [marker(2, true).buffer, keyed('d=1 d=2')],
  ]) {
    rig.segment(...batches)
    for (const batch of batches) history.add(batch)
  }
  const { logEnd } = rig.log
  await rig.sleep(900)
  let disarm = machine.volume.inject({ nth, effect })
  await rig.sleep(900)
  disarm()
  const hasCrashed = !rig.isUp
  // The recovery loses power too.
  disarm = machine.volume.inject({
    operations: ['rename', 'syncDirectory'],
    nth: 1 + (nth % 9),
    effect: { kind: 'powerCut', when: 'before' },
  })
  await rig.start()
  disarm()
  await rig.start()
  expect([rig.log.logEnd, rig.leftovers()], `call ${nth}`).toEqual([logEnd, []])
  rig.log.highWatermark = logEnd
  history.check(rig.log, await consume(rig.log))
  expect([await scrub(rig.log, async () => {}), rig.log.damage], `call ${nth}`).toEqual([[], []])
  await rig.sleep(1900)
  expect(await rig.text()).toBe('1:b=1 4:a= 5:marker 6:c=2 7:marker 9:d=2')
  return hasCrashed
}

test.each<Crash>([
  { kind: 'kill', when: 'midway' },
  { kind: 'powerCut', when: 'after' },
])('a compaction round survives a $kind at each of its disk calls', async (crash) => {
  let nth = 1
  for (; nth < CALLS_MAX; nth += STRIDE) {
    // The calls are the same for each seed. What a power cut keeps differs.
    const world = new World({ seed: nth })
    if (!(await world.settle(crashRound(new Rig(world, 'a'), crash, nth)))) break
  }
  expect([nth > 50, nth < CALLS_MAX]).toEqual([true, true])
})

test.each([5, 2 ** 31, 2 ** 40])(
  'a follower keeps its last batch after an offset gap of %d, although the topic is not compacted',
  (gap) =>
    withRig({ cleanupCompact: false }, async (rig) => {
      const batches = [0, 1 + gap].map((baseOffset) => keyed('a=1', { baseOffset, leaderEpoch: 0 }))
      expect(rig.log.appendFollower(Buffer.concat(batches)).kind).toBe('appended')
      await rig.log.flush()
      rig.machine.powerCut()
      await rig.start()
      rig.log.highWatermark = rig.log.logEnd
      expect(await rig.text()).toBe(`0:a=1 ${1 + gap}:a=1`)
    })(),
)

test.each([
  ['Highwater', 1],
  ['a broker that leaves no mark', 3],
  ['Apache Kafka', 3],
])('after a crash of %s, a gap between unflushed segments ends the log at %d', (writer, logEnd) =>
  withRig({ indexSizeMaxBytes: 8192 }, async (rig) => {
    const { disk } = rig.machine.process('editor').io
    const { dir } = rig.log
    rig.segment('a=1', 'b=1')
    rig.segment('c=1')
    await rig.sleep(50)
    disk.writeFile(`${dir}/00000000000000000000.log`, keyed('a=1', { leaderEpoch: 0 }))
    if (writer === 'Apache Kafka')
      disk.writeFile(`${dir}/00000000000000000003.index`, Buffer.alloc(8192))
    else if (writer !== 'Highwater') disk.removeFile('/data/highwater.contiguous')
    await rig.start()
    expect(rig.log.logEnd).toBe(logEnd)
  })(),
)

test(
  'a flushed batch with a raised base offset counts as damage, and not as the start of an unflushed tail',
  withRig({}, async (rig) => {
    rig.append(
      ['a=1', 'b=1', 'c=1'].map((text) => keyed(text)),
      0,
    )
    await rig.manager.close()
    await rig.start()
    rig.machine.volume.flipBit(`${rig.log.dir}/00000000000000000000.log`, 70 + 6, 0)
    await rig.start()
    expect(rig.log.logEnd).toBe(3)
    expect(rig.log.damage).toMatchObject([{ offset: 1, offsetEnd: 2 }])
  }),
)

test(
  'the journal does not write old batches into a compacted segment',
  withRig({}, async (rig) => {
    rig.settings = { ...rig.settings, journalBytes: 128 * 1024 }
    await rig.start()
    const flushed = (text: string): Promise<void> => {
      rig.append([keyed(text)], 0)
      return rig.log.flush()
    }
    // The log dir creates its journal after a few flushes.
    for (let key = 0; key < 30; key++) await flushed(`${key}=1`)
    for (const text of ['a=1', 'b=1', 'a=2']) await flushed(text)
    expect(rig.manager.dirs[0]?.journalStats?.commits).toBeGreaterThan(3)
    rig.segment()
    await rig.sleep()
    await rig.start()
    expect(await rig.text()).toMatch(/29:29=1 31:b=1 32:a=2$/)
  }),
)
