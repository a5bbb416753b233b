/**
 * The simulator's profile `queue` also calls `erase` under faults.
 *
 * @module-tag ci
 */
import { expect, onTestFinished, test, vi } from 'vitest'
import { ReplicatedMachine } from '#libraries/replicated-log'
import type { Queue } from '../../src/libraries/queue/api.ts'
import { FinalError } from '../../src/libraries/queue/errors.ts'
import { newIdClaim, newJob } from '../../src/libraries/queue/storage/job-record.ts'
import { JobStore } from '../../src/libraries/queue/storage/job-store.ts'
import { layoutOf } from '../../src/libraries/queue/storage/layout.ts'
import { readSizeLimits } from '../../src/libraries/queue/storage/setup.ts'
import { byDepth } from '../harness/depth.ts'
import { filesWith, MARK } from '../harness/traces.ts'
import { LIST } from '../replicated-log/log-world.fixture.ts'
import { failureOf, inWorld, lettersOf } from './queue-world.fixture.ts'
import type { QueueWorld } from './queue-world.fixture.ts'

const DELAY_MS = 100_000
const KEPT = ['delayed 1', 'delayed 2', 'waiting 1', 'waiting 2']

/** The topics that have the mark. */
function traces(world: QueueWorld): string[] {
  const files = filesWith(world.node(1).io.disk, '/data').filter((it) => !it.endsWith('journal'))
  return [...new Set(files.map((it) => it.replace(/^\/data\/|-\d+\/.*/g, '')))].sort()
}

/** Cancelled jobs with and without a row, and a duplicate, lie between jobs that must stay. */
async function fill(queue: Queue<string>): Promise<void> {
  for (const [list, delayMs] of [
    ['waiting', 0],
    ['delayed', DELAY_MS],
  ] as const) {
    const ids = await Promise.all([
      queue.add(`${list} 1`, { delayMs }),
      queue.add(MARK, { delayMs }),
      queue.add(MARK, { delayMs, id: list }),
      queue.add(MARK, { delayMs, id: list }),
      queue.add(`${list} 2`, { delayMs, id: `kept ${list}` }),
    ])
    for (const id of ids.slice(1, 3)) expect(await queue.cancel(id)).toBe(true)
  }
}

test.for(['no', 'a paused', 'a running'])(
  'with %s worker, other jobs run once and on time',
  { tags: 'ci' },
  (worker) =>
    inWorld(async (world) => {
      const queue = await world.open<string>('q', { partitions: 3 })
      const other = await world.open<string>('q')
      const runs: Array<{ value: string; atMs: number }> = []
      const work = () =>
        other.work(({ value }) => void runs.push({ value, atMs: world.world.nowMs }))
      await queue.schedule('report', { everyMs: 86_400_000 }, MARK)
      await queue.removeSchedule('report')
      const addedMs = world.world.nowMs
      await fill(queue)
      if (worker === 'a paused') await queue.pause()
      expect(traces(world)).toEqual(['q', 'q.delayed', 'q.queue-state'])
      if (worker !== 'no') work()
      await world.sleep(3000)
      const erasing = queue.erase().then(() => true)
      const added: string[] = []
      do await queue.add(added[added.push(`new ${added.length}`) - 1] ?? '')
      while (!(await Promise.race([erasing, world.sleep(100)])))
      expect(filesWith(world.node(1).io.disk, '/data')).toEqual([])
      await world.sleep(1000)
      const waiting = worker === 'a running' ? 0 : 2 + added.length
      expect(await (await world.open('q')).counts()).toEqual({ waiting, delayed: 2, dead: 0 })
      if (worker === 'no') work()
      await queue.resume()
      await world.sleep(DELAY_MS)
      expect(runs.map(({ value }) => value).sort()).toEqual([...KEPT, ...added].sort())
      for (const { atMs } of runs.slice(-2))
        expect(atMs - addedMs - DELAY_MS - 2500).toBeCloseTo(0, -3.7)
      expect([await queue.counts(), world.reports]).toEqual([
        { waiting: 0, delayed: 0, dead: 0 },
        [],
      ])
    })(),
)

test('a program that is killed while it copies jobs loses none', { tags: 'ci' }, async () => {
  for (let afterMs = 0; afterMs < 30; afterMs += byDepth(10, 10, 1)) {
    await inWorld(async (world) => {
      const queue = await world.open<string>('q')
      await fill(queue)
      const { client, kill } = world.program()
      const logs = [...world.node(1).running.logs.opened()].filter(({ topic }) => topic === 'q')
      const ends = (): string => logs.map(({ logEnd }) => logEnd).join()
      const before = ends()
      void failureOf((await world.open('q', {}, client)).erase())
      while (ends() === before) await world.sleep(1)
      await world.sleep(afterMs)
      kill()
      await queue.erase()
      expect(traces(world)).toEqual([])
      const runs = new Set<string>()
      queue.work(({ value }) => void runs.add(value))
      await world.sleep(DELAY_MS + 1000)
      expect([[...runs].sort(), await lettersOf(queue)]).toEqual([KEPT, []])
    })()
  }
})

test(
  'it refuses a history unless forced, and waits for a job that runs',
  inWorld(async (world) => {
    const queue = await world.open<string>('q', { keepHistoryMs: 3_600_000, partitions: 1 })
    const long = Promise.withResolvers<void>()
    queue.work(
      ({ value }) => (value === 'long' ? long.promise : Promise.reject(new FinalError(value))),
      { concurrency: 3 },
    )
    const ids = await Promise.all(['long', 'kept', MARK].map((value) => queue.add(value)))
    await world.until(() => world.reports.length === 2)
    await queue.deleteDeadLetters(ids.slice(2))
    expect(await failureOf(queue.erase())).toMatchObject({ code: 'REFUSED' })
    await expect(queue.erase({ force: true, waitMs: 1000 })).rejects.toThrow('offset 0 of q-0')
    expect(traces(world)).toEqual(['dlq.q', 'q', 'q.queue-state.history'])
    long.resolve()
    await queue.erase({ force: true })
    expect([traces(world), await lettersOf(queue)]).toMatchObject([[], [{ value: 'kept' }]])
  }),
)

test(
  'a state machine erases only what its queue has run',
  { tags: 'ci' },
  inWorld(async (world) => {
    const machine = await ReplicatedMachine.open(world.client(), 'log', LIST)
    const queue = await world.open<string>('q', { topic: 'log' })
    await machine.commit('a')
    await expect(machine.erase({ waitMs: 0 })).rejects.toThrow("the reader 'queue:q'")
    const runs: string[] = []
    queue.work(({ value }) => void runs.push(value))
    await world.sleep(7000)
    await machine.commit('b')
    await machine.erase()
    await machine.commit('c')
    await queue.idle()
    expect([runs, machine.log.start, world.reports]).toEqual([['a', 'b', 'c'], 2, []])
  }),
)

test(
  'an erasure ends although jobs keep being cancelled, and takes those from before its start',
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    const addCancelled = async (id: string, value: string): Promise<void> => {
      await queue.add(value, { id })
      await queue.cancel(id)
    }
    await addCancelled('first', MARK)
    const erasing = queue.erase().then(() => true)
    let count = 0
    do await addCancelled(String(++count), 'later')
    while (!(await Promise.race([erasing, world.sleep(100)])))
    expect(traces(world)).toEqual([])
  }),
)

const WITHOUT_ROW = ['a generated id', 'the id of a failed add', "another producer's id"] as const

async function addWithoutRow(world: QueueWorld, kind: (typeof WITHOUT_ROW)[number]) {
  if (kind === 'a generated id') return (await world.open<string>('q')).add('held')
  const [client, layout] = [world.client(), layoutOf('q')]
  const { entropy, clock } = client.io
  await new JobStore(client, layout, await readSizeLimits(client, layout)).add({
    ...newJob('own', Buffer.from('"held"'), 0),
    claim: kind === 'the id of a failed add' ? newIdClaim(entropy, 'own', clock.wallMs()) : null,
  })
  return 'own'
}

/** Starts an erasure, and resolves when that has acquired the job 'held'. Its copy waits for `release`. */
async function holdCopy(world: QueueWorld, kind: (typeof WITHOUT_ROW)[number] = 'a generated id') {
  const { client, kill } = world.program()
  const [queue, eraser] = [await world.open<string>('q'), await world.open<string>('q', {}, client)]
  const cancelledId = await queue.add(MARK)
  await queue.cancel(cancelledId)
  const id = await addWithoutRow(world, kind)
  const [reached, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const requeue = Reflect.get(JobStore.prototype, 'requeue')
  const spy = vi.spyOn(JobStore.prototype, 'requeue').mockImplementation(async function (
    this: JobStore,
    ...given
  ) {
    if (given[0].id === id) await (reached.resolve(), released.promise)
    return requeue.apply(this, given)
  })
  onTestFinished(() => spy.mockRestore())
  const erasing = eraser.erase({ waitMs: 300_000 })
  await reached.promise
  const killEraser = (): void => (kill(), spy.mockRestore())
  return { queue, id, cancelledId, erasing, release: released.resolve, killEraser }
}

async function expectOnlyLastRuns(queue: Queue<string>, id: string): Promise<void> {
  const runs: string[] = []
  queue.work(({ value }) => void runs.push(value))
  await queue.add('last')
  await queue.idle()
  expect([runs, await queue.cancel(id), await queue.counts()]).toEqual([
    ['last'],
    false,
    { waiting: 0, delayed: 0, dead: 0 },
  ])
}

test.for(WITHOUT_ROW)('cancel finds a job with %s that an erasure is copying', (kind) =>
  inWorld(async (world) => {
    const { queue, id, erasing, release } = await holdCopy(world, kind)
    const cancelling = queue.cancel(id)
    await world.sleep(5_000)
    release()
    expect(await cancelling).toBe(true)
    await erasing
    await expectOnlyLastRuns(queue, id)
  })(),
)

test.for(WITHOUT_ROW.flatMap((kind) => [0, 120_000].map((afterMs) => [kind, afterMs] as const)))(
  'cancel finds a job with %s, %i ms after the erasure that held it was killed',
  ([kind, afterMs]) =>
    inWorld(async (world) => {
      const { queue, id, killEraser } = await holdCopy(world, kind)
      killEraser()
      await world.sleep(afterMs)
      expect(await queue.cancel(id)).toBe(true)
      await expectOnlyLastRuns(queue, id)
    })(),
)

test(
  'cancel finds a job that a killed worker held, although later ones have finished',
  inWorld(async (world) => {
    const queue = await world.open<string>('q', { partitions: 1 })
    const [id, later] = [await queue.add('held'), await queue.add('later')]
    const { client, kill } = world.program()
    const other = await world.open<string>('q', {}, client)
    other.work(({ value }) => (value === 'held' ? new Promise(() => {}) : null), { concurrency: 2 })
    await world.sleep(10_000)
    expect(await queue.cancel(id)).toBe(false)
    kill()
    await world.sleep(60_000)
    expect([await queue.cancel(later), await queue.cancel(id)]).toEqual([false, true])
    await expectOnlyLastRuns(queue, id)
  }),
)

test(
  'while an erasure holds a job for long, only the cancel of that job rejects',
  inWorld(async (world) => {
    const { queue, id, cancelledId, erasing, release } = await holdCopy(world)
    expect([await queue.cancel('unknown'), await queue.cancel(cancelledId)]).toEqual([false, false])
    expect(await failureOf(queue.cancel(id))).toMatchObject({ code: 'UNAVAILABLE' })
    release()
    await erasing
    expect(await queue.cancel(id)).toBe(true)
  }),
)
