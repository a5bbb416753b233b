/** Changing and removing schedules. `shared-state.test.ts` has their due times. */
import { expect, it } from 'vitest'
import { inWorld } from './queue-world.fixture.ts'

const HOUR_MS = 3_600_000

it(
  'a schedule without overlap waits for its last job, also when a program sets it again',
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    await queue.schedule('s', { everyMs: HOUR_MS, overlap: false }, 'old')
    const id = String(await queue.runSchedule('s'))
    for (const everyMs of [HOUR_MS, 2 * HOUR_MS]) {
      await queue.schedule('s', { everyMs, overlap: false }, 'new')
      expect(await queue.runSchedule('s')).toBeNull()
    }
    expect(await queue.cancel(id)).toBe(true)
    expect(await queue.runSchedule('s')).toMatch(/^s@/)
    expect(await queue.runSchedule('s')).toBeNull()
  }),
)
