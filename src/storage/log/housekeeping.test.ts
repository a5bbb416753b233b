import { expect, test } from 'vitest'
import { sleep } from '#foundation/io'
import { World } from '#foundation/simulated'
import type { StoredLog } from './dirs/stored-log.ts'
import { Housekeeping } from './housekeeping.ts'
import { CoalescingTask } from './tasks/coalescing-task.ts'

test('logs whose segments expire together share the writes of the checkpoint', async () => {
  const world = new World({ seed: 1 })
  const { io } = world.machine('a').process('node')
  const counts = { writes: 0, retained: 0 }
  const checkpoint = new CoalescingTask(() => {
    counts.writes += 1
    return sleep(io.clock, 1)
  })
  const retain = async (): Promise<number> => {
    await checkpoint.request()
    counts.retained += 1
    return 0
  }
  const stored = { open: () => Promise.resolve({ expireProducers() {}, whenUnpaused: retain }) }
  const logs = Array.from({ length: 5001 }, () => stored as unknown as StoredLog)
  const options = { retentionCheckIntervalMs: 300_000, producerExpirationMs: () => 1 }
  new Housekeeping(io, { ...options, logs: () => logs }).start(false)
  await world.run({ forMs: 60_000 })
  expect(counts.retained).toBe(logs.length)
  expect(counts.writes).toBeLessThan(600)
})
