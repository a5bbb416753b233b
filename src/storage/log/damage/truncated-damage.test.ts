/** A follower must be able to truncate anywhere, and may lose no offset below the cut. */
import { describe, expect, test } from 'vitest'
import { keyed, Rig, withRig } from '../compaction/cleaned-log.fixture.ts'
import { scrub } from '../maintenance.ts'

const FILE = '/data/t-0/00000000000000000000.log'
const BACKGROUND_WORK_MS = 200_000
const batches = () => ['a=1', 'b=1', 'c=1', 'd=1', 'e=1'].map((text) => keyed(text))

describe.each([
  { damaged: [0, 1], byte: 16, cleanupCompact: false, restarts: false },
  { damaged: [1, 2], byte: 68, cleanupCompact: false, restarts: false },
  { damaged: [1, 2], byte: 16, cleanupCompact: false, restarts: true },
  { damaged: [1, 2], byte: 16, cleanupCompact: true, restarts: true },
])('a damaged log with %j', ({ damaged, byte, cleanupCompact, restarts }) => {
  test.each([0, 1, 2, 3, 4])('can be truncated at offset %i, appended to and repaired', (offset) =>
    withRig({ cleanupCompact }, async (rig) => {
      const healthy = new Rig(rig.machine.world, 'healthy', { cleanupCompact })
      await healthy.start()
      for (const one of [rig, healthy]) one.append(batches(), 0)
      await rig.sleep(BACKGROUND_WORK_MS)
      for (const index of damaged) {
        rig.machine.volume.flipBit(FILE, index * keyed('a=1').length + byte, 0)
      }
      await scrub(rig.log, async () => {})

      for (const one of [rig, healthy]) {
        await one.log.truncateTo(offset)
        expect(one.log.logEnd).toBe(offset)
        one.append([keyed('f=2')], 1)
        await one.log.flush()
      }
      if (restarts) await rig.start()
      for (const { log } of [rig, healthy]) log.highWatermark = log.logEnd
      for (const damage of rig.log.damage) await rig.log.repair(damage, healthy.fetch)
      expect(await rig.text()).toBe(await healthy.text())
    })(),
  )
})

test('the repair of a range that a truncation has shortened stays inside the segment', () =>
  withRig({ cleanupCompact: false }, async (rig) => {
    const healthy = new Rig(rig.machine.world, 'healthy', { cleanupCompact: false })
    await healthy.start()
    for (const one of [rig, healthy]) one.append(batches(), 0)
    await rig.sleep(BACKGROUND_WORK_MS)
    const { length } = keyed('a=1')
    for (const index of [1, 2]) rig.machine.volume.flipBit(FILE, index * length + 16, 0)
    await scrub(rig.log, async () => {})
    const stale = rig.log.damage
    await rig.log.truncateTo(2)
    rig.append(batches().slice(2), 0)
    for (const { log } of [rig, healthy]) log.highWatermark = log.logEnd

    for (const damage of stale) await rig.log.repair(damage, healthy.fetch)
    expect([rig.log.sizeBytes, rig.log.damage]).toEqual([healthy.log.sizeBytes, []])
  })())
