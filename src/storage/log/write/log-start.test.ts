/** Records that were deleted before they were flushed must stay deleted after a power cut. */
import { expect, test } from 'vitest'
import { seeds } from '../../../../test/harness/depth.ts'
import { Lives } from '../flush/processes.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'
import { batch, EPOCH } from '../logs.fixture.ts'
import { applyRetention } from '../maintenance.ts'

function deleteAfterGap(log: PartitionLog): Promise<number> {
  log.appendFollower(batch({ baseOffset: 20, leaderEpoch: 0 }).buffer)
  log.highWatermark = 21
  return log.deleteRecordsBefore(21)
}

test.each<[string, number, (log: PartitionLog) => Promise<number>]>([
  ['all records are deleted', 65_536, (log) => log.deleteRecordsBefore(log.logEnd)],
  ['all but one are deleted', 65_536, (log) => log.deleteRecordsBefore(log.logEnd - 1)],
  ['whole segments are deleted', 300, (log) => log.deleteRecordsBefore(9)],
  ['segments and a part of the next are deleted', 300, (log) => log.deleteRecordsBefore(8)],
  ['the first batch after a gap is deleted', 65_536, deleteAfterGap],
  ['retention deletes all segments', 300, (log) => applyRetention(log, Number.MAX_SAFE_INTEGER)],
])('a power cut after %s leaves no stray directory', async (_, segmentBytes, remove) => {
  for (const seed of seeds(3, 30, 90)) {
    const lives = new Lives(seed, { segmentBytes })
    const log = await lives.open()
    await lives.commit(log, 5)
    for (let i = 0; i < 5; i++) log.append(batch(), EPOCH)
    log.highWatermark = log.logEnd
    await lives.world.settle(remove(log))
    const { logStart, logDir } = log
    expect(logStart).toBeGreaterThan(5)

    const reopened = await lives.reopenAfter('powerCut')
    await lives.rest()
    const entries = lives.machine.process('list').io.disk.list(logDir)
    const folders = entries.filter(({ kind }) => kind === 'directory').map(({ name }) => name)
    expect([reopened.logStart, folders], `seed ${seed}`).toEqual([logStart, ['t-0']])
  }
})

test('retention does not sync the segments that it deletes', async () => {
  const lives = new Lives(1, { segmentBytes: 300 })
  const log = await lives.open()
  for (let i = 0; i < 10; i++) log.append(batch(), EPOCH)
  log.highWatermark = log.logEnd
  const effect = { kind: 'fail', code: 'NO_SPACE' } as const
  lives.machine.volume.inject({ operations: ['sync'], path: /\.log$/, effect })
  expect(await lives.world.settle(applyRetention(log, Number.MAX_SAFE_INTEGER))).toBe(4)
})
