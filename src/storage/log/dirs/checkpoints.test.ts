import { expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import { LOG_CONFIG_DEFAULTS } from '../config.ts'
import { RECOVERY_POINT_CHECKPOINT_FILE } from '../names.ts'
import { decodeOffsetCheckpoint } from './checkpoint-text.ts'
import { LogDir } from './log-dir.ts'

const LOGS = 5000

test('a large checkpoint is collected over several turns of the event loop, and misses no change', async () => {
  const world = new World({ seed: 1 })
  const { io } = world.machine('a').process('node')
  const manager = { dirs: ['/log'], clusterId: 'c', nodeId: 1, format: true }
  const hooks = { configOf: () => LOG_CONFIG_DEFAULTS, onDamage: () => {}, onFailure: () => {} }
  const dir = new LogDir(
    io,
    { ...manager, ...hooks, openFilesMax: 10, logCount: () => LOGS },
    '/log',
  )
  dir.takeLock()
  await world.settle(dir.open())
  const { checkpoints } = dir
  let visits = 0
  let offset = 9
  for (let partition = 0; partition < LOGS; partition++) {
    checkpoints.track({
      name: `t-${partition}`,
      offsets: {
        get recoveryPoint() {
          visits += 1
          return offset
        },
        checkpointLogStart: null,
        highWatermark: 0,
      },
      compaction: { firstDirtyOffset: null },
    })
  }
  await world.settle(checkpoints.write('recoveryPoint'))

  // The running write has collected 10 for t-0, when a truncation goes back to what the file holds.
  visits = 0
  offset = 10
  const running = checkpoints.write('recoveryPoint')
  expect(visits).toBeGreaterThan(0)
  expect(visits).toBeLessThan(LOGS / 2)
  offset = 9
  await world.settle(Promise.all([running, checkpoints.writeIfChanged('t-0', 'recoveryPoint')]))

  const saved = decodeOffsetCheckpoint(
    io.disk.readFile(`/log/${RECOVERY_POINT_CHECKPOINT_FILE}`).toString(),
  )
  expect([saved?.size, saved?.get('t-0')]).toEqual([LOGS, 9])
})
