/** @module-tag ci */
import { afterEach, expect, test, vi } from 'vitest'
import { failureOf, inWorld, listOf, openAsManager } from './queue-world.fixture.ts'
import { COMMAND_FORMAT } from '../../src/libraries/queue/state/stored.ts'

afterEach(() => void vi.restoreAllMocks())

const HOUR = { delayMs: 3_600_000 }
const HEADERS = [{ key: 'tenant', value: Buffer.from('north') }]

test.for([
  ['a custom id', 'a', true],
  ['a custom id', 'a', false],
  ['a generated id', undefined, true],
  ['a generated id', undefined, false],
] as const)(
  'runNow runs a job with %s (%s; a worker: %s) once, and no other',
  ([, own, hasWorker]) =>
    inWorld(async (world) => {
      const [queue, worker] = [await world.open<string>('q'), await world.open<string>('q')]
      const ran: unknown[] = []
      const work = () => worker.work(({ id, value, headers }) => ran.push({ id, value, headers }))
      if (hasWorker) work()
      await queue.add('before', HOUR)
      const id = await queue.add('early', { ...HOUR, id: own, headers: { tenant: 'north' } })
      await queue.add('after', HOUR)
      await world.sleep(3_000)
      const listed = await listOf(queue.jobs('delayed'))
      expect(listed.map(({ headers }) => headers)).toEqual([[], HEADERS, []])

      expect(await queue.runNow(id)).toBe(true)
      if (!hasWorker) {
        expect(await queue.counts()).toEqual({ waiting: 1, delayed: 2, dead: 0 })
        expect(await listOf(queue.jobs('waiting'))).toMatchObject([{ id, headers: HEADERS }])
        if (own) expect(await queue.get(own)).toMatchObject({ state: 'waiting', dueMs: null })
        work()
      }
      await queue.idle()
      expect([await queue.runNow(id), ran]).toEqual([
        false,
        [{ id, value: 'early', headers: HEADERS }],
      ])
      const others = await listOf(queue.jobs('delayed'))
      expect(others.map(({ value }) => String(value)).sort()).toEqual(['after', 'before'])
      for (const it of others)
        expect(Math.abs(Number(it.dueMs) - Number(listed[0]?.dueMs))).toBeLessThan(500)
      expect(world.reports).toEqual([])
    })(),
)

test(
  'a job that was run early does not run again at its time',
  inWorld(async (world) => {
    const [queue, ran] = [await world.open<string>('q'), [] as string[]]
    queue.work(({ value }) => ran.push(value))
    await queue.add('other', { delayMs: 30_000 })
    await queue.runNow(await queue.add('early', { delayMs: 30_000 }))
    await queue.idle({ delayed: true })
    expect(ran).toEqual(['early', 'other'])
  }),
)

test(
  'runNow ends one backoff, and leaves the next',
  inWorld(async (world) => {
    const [queue, attempts] = [await world.open('q'), [] as number[]]
    queue.work(({ attempt }) => (attempts.push(attempt), Promise.reject(new Error('no'))), {
      pauseMs: 3_600_000,
    })
    const id = await queue.add('')
    await queue.idle()
    expect(await queue.runNow(id)).toBe(true)
    await world.sleep(5_000)
    expect(attempts).toEqual([1, 2])
    expect(await listOf(queue.jobs('delayed'))).toMatchObject([{ attempts: 2 }])
  }),
)

test(
  'runNow says false of a job that is not delayed, and passes over a duplicate',
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    await queue.add('waits', { id: 'waits' })
    await queue.add('duplicate', { id: 'waits', ...HOUR })
    await queue.add('', { id: 'cancelled', ...HOUR })
    await queue.cancel('cancelled')
    const answers = await Promise.all(
      ['waits', 'cancelled', 'unknown'].map((it) => queue.runNow(it)),
    )
    expect(answers).toEqual([false, false, false])
    expect(await queue.counts()).toEqual({ waiting: 1, delayed: 0, dead: 0 })
  }),
)

test(
  'several programs run jobs of one level early at once',
  inWorld(async (world) => {
    const [worker, ran] = [await world.open('q'), [] as string[]]
    worker.work(({ id }) => ran.push(id))
    const ids = 'abcdefghij'.split('')
    for (const id of ids) await worker.add('', { id, ...HOUR })
    const callers = await Promise.all(ids.map(async (id) => ({ id, queue: await world.open('q') })))
    const answers = await Promise.all(callers.map(({ id, queue }) => queue.runNow(id)))
    await worker.idle()
    expect([answers.every(Boolean), ran.sort()]).toEqual([true, ids])
  }),
)

test(
  'runNow fails, and the job stays delayed, if its mover does not know the request',
  inWorld(async (world) => {
    const decode = COMMAND_FORMAT.decode.bind(COMMAND_FORMAT)
    vi.spyOn(COMMAND_FORMAT, 'decode').mockImplementation((bytes) => ({
      ...decode(bytes),
      dueNow: undefined,
    }))
    const queue = await world.open('q')
    queue.work(() => {})
    await queue.add('', { id: 'a', ...HOUR })
    await world.sleep(3_000)
    expect((await failureOf(queue.runNow('a')))?.message).toContain('Upgrade all workers')
    expect(await queue.counts()).toEqual({ waiting: 0, delayed: 1, dead: 0 })
    expect(await queue.get('a')).toMatchObject({ state: 'delayed' })
  }),
)

test(
  "without a worker, runNow needs a worker's permissions",
  inWorld(async (world) => {
    await (await world.open('q')).add('', { id: 'a', ...HOUR })
    const manager = await openAsManager(world)
    const message = expect.stringContaining('has no worker')
    expect(await failureOf(manager.runNow('a'))).toMatchObject({ code: 'NOT_ALLOWED', message })
    // The refused call has left no request behind.
    const [worker, ran] = [await world.open('q'), [] as string[]]
    worker.work(({ id }) => ran.push(id))
    await world.sleep(10_000)
    expect(ran).toEqual([])
    expect(await manager.runNow('a')).toBe(true)
  }),
)
