/** How long delayed jobs wait, and what a worker costs while it waits. */
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { NodeConnection } from '#kafka/rpc'
import { inWorld } from '../queue-world.fixture.ts'
import type { QueueWorld } from '../queue-world.fixture.ts'
import { Program } from './program.fixture.ts'

const HOUR_MS = 3_600_000

/** Works in the program. The result resolves with the time at which the next job starts. */
async function workIn(world: QueueWorld, program: Program, name = 'q') {
  const queue = await program.open(name)
  let started = Promise.withResolvers<number>()
  queue.work(() => started.resolve(world.world.nowMs))
  /** How long after its `add` a job starts. */
  const waitMsOf = async (delayMs: number, adder = queue): Promise<number> => {
    started = Promise.withResolvers()
    const addedMs = world.world.nowMs
    await adder.add('job', { delayMs })
    return (await started.promise) - addedMs
  }
  return { queue, waitMsOf, nextStartMs: () => started.promise }
}

describe('a delay of a second takes less than five', { tags: 'ci' }, () => {
  it.each(['its worker', 'its worker and its node'])('after a kill and a restart of %s', (whom) =>
    inWorld(async (world) => {
      const killed = new Program(world)
      await (await workIn(world, killed)).waitMsOf(1_000)
      await world.sleep(1_000)
      killed.process.kill()
      if (whom.endsWith('node')) {
        world.node(1).kill()
        await world.start(1)
      }
      const { waitMsOf } = await workIn(world, new Program(world))
      expect(await waitMsOf(1_000)).toBeLessThan(5_000)
    })(),
  )

  it.each([0, 1])('after worker %i of two was killed', (index) =>
    inWorld(async (world) => {
      const programs = [new Program(world), new Program(world)]
      const workers = await Promise.all(programs.map((program) => workIn(world, program)))
      await world.sleep(12_000)
      programs[index]?.process.kill()
      expect(await workers[1 - index]?.waitMsOf(1_000)).toBeLessThan(5_000)
    })(),
  )
})

describe('a delay keeps its length', { tags: 'ci' }, () => {
  const expectAbout = (waitMs: number, delayMs: number): void => {
    expect(waitMs).toBeGreaterThanOrEqual(delayMs)
    expect(waitMs).toBeLessThan(delayMs + 500)
  }

  it.each([
    [2 * HOUR_MS, 0],
    [-2 * HOUR_MS, 0],
    [0, 2 * HOUR_MS],
    [20_000, -2 * HOUR_MS],
  ])("if the adder's clock is off by %i ms and the worker's by %i", (adderMs, workerMs) =>
    inWorld(async (world) => {
      const adder = await new Program(world, adderMs).open()
      const addedMs = world.world.nowMs
      await adder.add('job', { delayMs: 13_000 })
      // The worker has not seen the job arrive.
      await world.sleep(5_000)
      const { waitMsOf, nextStartMs } = await workIn(world, new Program(world, workerMs))
      expectAbout((await nextStartMs()) - addedMs, 13_000)
      expectAbout(await waitMsOf(700, adder), 700)
      expect(await waitMsOf(0, adder)).toBeLessThan(100)
      expect(world.reports).toEqual([])
    })(),
  )

  it.each([HOUR_MS, -HOUR_MS])("if the worker's clock is set by %i ms meanwhile", (jumpMs) =>
    inWorld(async (world) => {
      const program = new Program(world)
      const waited = (await workIn(world, program)).waitMsOf(13_000)
      await world.sleep(2_000)
      program.process.machine.jumpWall(jumpMs)
      expectAbout(await waited, 13_000)
    })(),
  )
})

it(
  'the queues of one process start their delayed jobs on time, also if all get one at once',
  { tags: 'ci' },
  inWorld(async (world) => {
    const program = new Program(world)
    const names = Array.from({ length: 12 }, (_, index) => `q${index}`)
    const workers = await Promise.all(names.map((name) => workIn(world, program, name)))
    await Promise.all(workers.map(({ waitMsOf }) => waitMsOf(200)))
    await world.sleep(2_000)
    const waitsMs = await Promise.all(workers.map(({ waitMsOf }) => waitMsOf(200)))
    expect(Math.max(...waitsMs)).toBeLessThan(700)
  }),
)

it(
  'idle queues share their connections, send few requests, and still wake and close at once',
  { tags: 'ci' },
  inWorld(async (world) => {
    const QUEUE_COUNT = 10
    const program = new Program(world)
    const names = Array.from({ length: QUEUE_COUNT }, (_, index) => `q${index}`)
    const workers = await Promise.all(names.map((name) => workIn(world, program, name)))
    await Promise.all(workers.map(({ waitMsOf }) => waitMsOf(200)))
    await world.sleep(100_000)
    const sends = vi.spyOn(NodeConnection.prototype, 'send')
    onTestFinished(() => sends.mockRestore())
    await world.sleep(60_000)
    const requestCount = sends.mock.calls.filter(([{ name }]) => !name.startsWith('Broker')).length
    // In a minute: heartbeats of two groups, looks for shared state, and four fetches.
    expect(requestCount / QUEUE_COUNT).toBeLessThan(35)
    expect(program.connectionCount).toBeLessThanOrEqual(QUEUE_COUNT + 5)

    const [first, ...others] = workers
    const closingMs = world.world.nowMs
    await first?.queue.close()
    expect(world.world.nowMs - closingMs).toBeLessThan(100)
    expect(await others[0]?.waitMsOf(0)).toBeLessThan(100)
    expect(await others[1]?.waitMsOf(3_000)).toBeLessThan(3_500)
    await Promise.all(others.map(({ queue }) => queue.close()))
    expect([program.connectionCount, world.reports]).toEqual([0, []])
  }),
)
