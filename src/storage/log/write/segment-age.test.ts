/** Retention counts a segment's age from the later of its newest timestamp and its last append. */
import { describe, expect, test } from 'vitest'
import { keyed, withRig } from '../compaction/cleaned-log.fixture.ts'
import type { Rig } from '../compaction/cleaned-log.fixture.ts'
import { applyRetention } from '../maintenance.ts'

const PERIOD_MS = 1_000_000
const CONFIG = { cleanupCompact: false, cleanupDelete: true, retentionMs: PERIOD_MS }

/** Commits a batch to the active segment. By default its timestamp lies in 1970. */
function commit(rig: Rig, text: string, timestampMs = 1_000): void {
  rig.append([keyed(text, { timestampMs })], 0)
  rig.log.highWatermark = rig.log.logEnd
}

async function keptAfter(rig: Rig, periods: number): Promise<string> {
  await rig.sleep(periods * PERIOD_MS)
  await applyRetention(rig.log, rig.machine.wallMs)
  return rig.text()
}

async function restart(rig: Rig): Promise<void> {
  await rig.manager.close()
  rig.kill()
  await rig.start()
}

test.each([
  ['is older than the period', (nowMs: number) => nowMs - 2 * PERIOD_MS],
  ['counts seconds', (nowMs: number) => Math.floor(nowMs / 1000)],
])('a record whose timestamp %s stays for one period', (_, timestampOf) =>
  withRig(CONFIG, async (rig) => {
    commit(rig, 'a=1', timestampOf(Math.floor(rig.machine.wallMs)))
    expect(await keptAfter(rig, 0.9)).toBe('0:a=1')
    expect(await keptAfter(rig, 0.2)).toBe('')
  })(),
)

test(
  'a later timestamp counts instead of the append',
  withRig(CONFIG, async (rig) => {
    commit(rig, 'a=1', Math.floor(rig.machine.wallMs) + PERIOD_MS / 2)
    expect(await keptAfter(rig, 1.4)).toBe('0:a=1')
    expect(await keptAfter(rig, 0.2)).toBe('')
  }),
)

test(
  'steady appends with old timestamps do not keep a segment open and young',
  withRig({ ...CONFIG, segmentMs: PERIOD_MS / 2 }, async (rig) => {
    for (const key of 'abcde') {
      commit(rig, `${key}=1`)
      await rig.sleep(0.4 * PERIOD_MS)
    }
    expect(await keptAfter(rig, 0)).toBe('2:c=1 3:d=1 4:e=1')
  }),
)

test(
  'a file time in the future holds retention up for one period of running time',
  withRig(CONFIG, async (rig) => {
    commit(rig, 'a=1')
    const { disk } = rig.machine.process('operator').io
    const path = `${rig.log.dir}/00000000000000000000.log`
    await disk.setModifiedAsync?.(path, rig.machine.wallMs + 100 * PERIOD_MS)
    expect(await keptAfter(rig, 1.1)).toBe('')
  }),
)

describe.each([
  ['a restart', async () => {}, '0:a=1 1:a=2'],
  ['a roll', async (rig: Rig) => rig.log.roll(), '0:a=1 1:a=2'],
  [
    'a compaction',
    async (rig: Rig) => {
      rig.log.roll()
      await rig.sleep()
    },
    '1:a=2',
  ],
  [
    'an erasure',
    async ({ log, manager }: Rig) => {
      await log.deleteRecordsBefore(1)
      await manager.eraser.erase([{ topic: 't', partition: 0, log, start: 1, end: log.logEnd }])
    },
    '1:a=2',
  ],
])('%s', (name, change, kept) => {
  test(
    'does not renew the age, also for the next process',
    withRig({ ...CONFIG, cleanupCompact: name === 'a compaction' }, async (rig) => {
      commit(rig, 'a=1')
      commit(rig, 'a=2')
      await rig.sleep(0.6 * PERIOD_MS)
      await change(rig)
      await restart(rig)
      expect(await keptAfter(rig, 0.3)).toBe(kept)
      expect(await keptAfter(rig, 0.2)).toBe('')
    }),
  )
})
