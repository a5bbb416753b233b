/** No power cut brings back what was erased. */
import { expect, test } from 'vitest'
import { unflushed } from '../../../foundation/simulated/disk/unflushed.fixture.ts'
import { CONFIG, T0, withScene } from '../moves/moving.fixture.ts'

const DELAYED = { ...CONFIG, fileDeleteDelayMs: 60_000 }

test(
  'erasing flushes the removal of deleted segments',
  withScene(async ({ manager }, log, volume) => {
    log.configure(DELAYED)
    await log.flush()
    await log.deleteRecordsBefore(4)
    await manager.eraser.erase([{ ...T0, log, start: 4, end: 6 }])
    expect(unflushed(volume, /0\.log/)).toEqual([])
  }),
)

test(
  'erasing flushes the removal of a deleted partition',
  withScene(async (scene, _, volume) => {
    await scene.manager.close()
    const manager = await scene.start({ configOf: () => DELAYED })
    await manager.delete('t', 0)
    await manager.eraser.erase([{ ...T0, log: null, start: 0, end: 0 }])
    expect([scene.directories(), unflushed(volume, /t-0/)]).toEqual([[], []])
  }),
)
