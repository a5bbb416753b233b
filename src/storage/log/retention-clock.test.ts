/** A wall clock that jumps ahead, because the machine has slept or because it is wrong. */
import { expect, test } from 'vitest'
import { keyed, RETENTION_MS, withRig } from './compaction/cleaned-log.fixture.ts'
import { Lives } from './flush/processes.fixture.ts'
import { batch, EPOCH } from './logs.fixture.ts'

const SLEEP_MS = 14 * 3_600_000

test.each([
  ['follow the jump, as after a sleep', 0],
  ['do not follow it, because it is wrong', SLEEP_MS],
])(
  'after a clock jump, records stay for retention.ms and no longer if the producers %s',
  async (_, behindMs) => {
    const lives = new Lives(1, { retentionMs: 120_000 })
    lives.managerOptions = { retentionCheckIntervalMs: 5000 }
    const { machine, world } = lives
    const log = await lives.open()
    const write = (timestampMs: number): void => {
      log.append(batch({ timestampMs }), EPOCH)
      log.highWatermark = log.logEnd
      log.roll()
    }
    // The first 60 s of a jump count at once, so look before and after that margin.
    const expectGoesOnTime = async (offset: number): Promise<void> => {
      await world.run({ forMs: 55_000 })
      expect(log.logStart).toBe(offset)
      await world.run({ forMs: 75_000 })
      expect(log.logStart).toBe(offset + 1)
    }
    write(machine.wallMs)
    machine.jumpWall(SLEEP_MS)
    await expectGoesOnTime(0)
    write(machine.wallMs - behindMs)
    await expectGoesOnTime(1)
  },
)

test(
  'a tombstone stays for delete.retention.ms and no longer, before a clock jump and after it',
  withRig({ deleteRetentionMs: 2 * RETENTION_MS }, async (rig) => {
    for (const jumpMs of [SLEEP_MS, 0]) {
      rig.segment('a=')
      await rig.sleep()
      rig.machine.jumpWall(jumpMs)
      await rig.sleep(RETENTION_MS - 10_000)
      expect(await rig.text()).toMatch(/a=$/)
      await rig.sleep(RETENTION_MS + 20_000)
      expect(await rig.text()).toBe('')
    }
  }),
)

test(
  'after a clock jump, a record is compacted when min.compaction.lag.ms has passed',
  withRig({ minCompactionLagMs: 20_000 }, async (rig) => {
    rig.machine.jumpWall(SLEEP_MS)
    const options = { timestampMs: rig.machine.wallMs }
    rig.segment(keyed('a=1', options), keyed('a=2', options))
    await rig.sleep(15_000)
    expect(await rig.text()).toBe('0:a=1 1:a=2')
    await rig.sleep(10_000)
    expect(await rig.text()).toBe('1:a=2')
  }),
)
