/** @module-tag ci */
import { expect, test } from 'vitest'
import { inWorld } from '../queue-world.fixture.ts'
import type { QueueWorld } from '../queue-world.fixture.ts'

const HOUR_MS = 3_600_000
const HOURLY = { everyMs: HOUR_MS }

/** Programs of one queue, with a clock that `skip` advances as `time.skip` does. */
function programsOf(world: QueueWorld) {
  let aheadMs = 0
  const open = () => {
    const { client } = world.program()
    const { clock } = client.io
    const realMs = clock.wallMs.bind(clock)
    clock.wallMs = () => realMs() + aheadMs
    return world.open<string>('q', { now: () => clock.wallMs() }, client)
  }
  return { open, skip: () => (aheadMs += HOUR_MS) }
}

function resolvesSoon(world: QueueWorld, call: Promise<void>): Promise<unknown> {
  return Promise.race([call.then(() => true), world.sleep(10_000)])
}

test.for(['this', 'another'])('idle waits for the job of a due schedule in %s program', (where) =>
  inWorld(async (world) => {
    const { open, skip } = programsOf(world)
    const queue = await open()
    const worker = where === 'this' ? queue : await open()
    await worker.schedule('report', HOURLY, '')
    let runCount = 0
    worker.work(() => void (runCount += 1))
    // A worker of this program counts even before it has joined its group.
    if (worker !== queue) await world.sleep(1_000)
    for (const [index, delayed] of [false, true, false].entries()) {
      skip()
      await queue.idle({ delayed })
      expect(runCount).toBe(index + 1)
    }
  })(),
)

test.for(['has no worker', 'is paused', 'forbids an overlap with a delayed retry'])(
  'idle does not wait for a due schedule if the queue %s',
  (reason) =>
    inWorld(async (world) => {
      const { open, skip } = programsOf(world)
      const queue = await open()
      await queue.schedule('report', { ...HOURLY, overlap: false }, '')
      if (reason !== 'has no worker')
        queue.work(() => Promise.reject(new Error('busy')), { pauseMs: 10 * HOUR_MS })
      if (reason === 'is paused') await queue.pause()
      for (const _ of [1, 2]) {
        skip()
        expect(await resolvesSoon(world, queue.idle())).toBe(true)
      }
      expect(world.reports).toHaveLength(reason.startsWith('forbids') ? 1 : 0)
    })(),
)

test(
  'idle resolves in a program whose clock is ahead by more than the interval of a schedule',
  inWorld(async (world) => {
    const worker = await world.open<string>('q')
    await worker.schedule('tick', { everyMs: 1_000 }, '')
    worker.work(() => {})
    await world.sleep(1_000)
    const queue = await world.open('q', {}, world.program(3_000).client)
    expect(await resolvesSoon(world, queue.idle())).toBe(true)
  }),
)
