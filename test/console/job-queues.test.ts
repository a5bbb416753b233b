/**
 * The console's routes for job queues, on a simulated node and with the permissions of its users.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { FinalError } from '#libraries/queue'
import type { Queue } from '../../src/libraries/queue/api.ts'
import { ask, errorsIn, grant } from '../harness/permissions/requests.ts'
import { QueueWorld } from '../queue/queue-world.fixture.ts'
import { backEndOf } from './back-end.fixture.ts'

const HOUR_MS = 3_600_000
const DEFAULTS = { queue: 'mails', search: '', limit: 50 }

/** Runs a test in simulated time, on a node that has the routes which the console asks. */
function inWorld(check: (world: QueueWorld) => Promise<void>) {
  return (): Promise<void> => {
    const world = new QueueWorld()
    return world.run(async () => {
      await world.start(1, { 'http.listener': '127.0.0.1:9644' })
      await check(world)
    })
  }
}

/** Each call is about `mails` by default. */
function consoleOf(world: QueueWorld, user?: string) {
  return backEndOf(world, DEFAULTS, user)
}

/** Leaves `mails` without a worker, with the dead letter `bad`, two waiting jobs and two delayed ones. */
async function fillMails(world: QueueWorld) {
  const failing = await world.open<string>('mails')
  await failing.add('to nobody', { id: 'bad' })
  failing.work(() => {
    throw new FinalError('Cannot send', { cause: new Error('no such mailbox') })
  })
  await world.until(() => world.reports.some(({ code }) => code === 'JOB_DEAD'))
  await failing.close()
  const mails = await world.open<string>('mails')
  await mails.add('to ann', { id: 'ann' })
  await mails.add('x'.repeat(9_000), { id: 'large' })
  await mails.add('to cid', { id: 'cid', delayMs: HOUR_MS + 1_000 })
  await mails.add('to bob', { id: 'bob', delayMs: HOUR_MS })
  await mails.schedule('report', { cron: '0 3 * * *', timeZone: 'Europe/Berlin' }, 'nightly')
  return mails
}

test(
  'the list counts each queue, and puts one with jobs but no worker first',
  { tags: 'ci' },
  inWorld(async (world) => {
    const { view } = consoleOf(world)
    const calm = await world.open('calm')
    calm.work(() => {})
    await fillMails(world)
    await world.sleep(5_000)
    expect(await view('jobQueues')).toMatchObject({
      total: 2,
      rows: [
        { queue: 'mails', waiting: 2, delayed: 2, dead: 1, scheduleCount: 1, hasWorkers: false },
        { queue: 'calm', waiting: 0, delayed: 0, dead: 0, isPaused: false, hasWorkers: true },
      ],
    })
    expect(await view('jobQueues', { limit: 1 })).toMatchObject({
      total: 2,
      rows: [{ queue: 'calm' }],
    })
    expect(await view('jobQueues', { search: 'MAIL' })).toMatchObject({ total: 1 })
    await expect(view('jobQueue', { queue: 'none' })).rejects.toThrow("no job queue 'none'")
  }),
)

test(
  'rates follow the jobs that come and go, and a worker shows how many it runs',
  { tags: 'ci' },
  inWorld(async (world) => {
    const { view } = consoleOf(world)
    const mails = await world.open<number>('mails')
    let jobMs = 500
    mails.work(() => world.sleep(jobMs))
    await world.sleep(5_000)
    expect((await view('jobQueue')).rates).toBeNull()
    for (let second = 0; second < 12; second++) {
      await Promise.all([world.sleep(1_000), view('jobQueue')])
      await Promise.all([1, 2, 3, 4, 5].map((it) => mails.add(it)))
    }
    const { rates } = await view('jobQueue')
    expect([rates?.incoming, rates?.finished].map((it) => Math.round(it ?? 0))).toEqual([5, 2])
    jobMs = 60_000
    await world.sleep(2_000)
    expect(await view('jobQueue')).toMatchObject({ running: 1, workers: [{ running: 1 }] })
  }),
)

test(
  'a worker with `topic` counts once, and so do the jobs that it runs from there',
  { tags: 'ci' },
  inWorld(async (world) => {
    const { view } = consoleOf(world)
    let started = 0
    const startWorker = async () => {
      const mails = await world.open('mails', { topic: 'orders' })
      mails.work(() => (started++, world.sleep(60_000)))
      await world.sleep(10_000)
    }
    const orders = await world.open('orders')
    await startWorker()
    await orders.add('from another program')
    await world.until(() => started === 1)
    expect(await view('jobQueue')).toMatchObject({ running: 1, workers: [{ running: 1 }] })
    await startWorker()
    // Nothing tells which of two workers on one host has it.
    const workers = [{ running: null }, { running: null }]
    expect(await view('jobQueue')).toMatchObject({ running: 1, workers })
  }),
)

test(
  'jobs are listed by state, searched and cut, and a dead letter has its causes',
  inWorld(async (world) => {
    const { read } = consoleOf(world)
    await fillMails(world)
    const idsOf = async (query: object) => (await read('jobs', query)).rows.map(({ id }) => id)
    expect((await read('jobs', { state: 'waiting' })).rows).toMatchObject([
      { id: 'ann', value: { text: '"to ann"', isCut: false }, error: null },
      { id: 'large', value: { sizeBytes: 9_002, isCut: true } },
    ])
    expect((await read('jobs', { state: 'waiting', limit: 1 })).hasMore).toBe(true)
    expect((await read('jobs', { state: 'waiting', limit: 2 })).hasMore).toBe(false)
    expect(await idsOf({ state: 'delayed' })).toEqual(['bob', 'cid'])
    expect(await idsOf({ state: 'delayed', search: 'TO CID' })).toEqual(['cid'])
    expect((await read('jobs', { state: 'dead', search: 'mailbox' })).rows).toMatchObject([
      { id: 'bad', attempts: 1, error: expect.stringMatching(/Cannot send.*no such mailbox/) },
    ])
    expect((await read('schedules')).rows).toMatchObject([
      { name: 'report', cron: '0 3 * * *', value: { text: '"nightly"' } },
    ])
  }),
)

test(
  'a pause holds the jobs back, a cancelled job never runs, and only a queue without workers is deleted',
  { tags: 'ci' },
  inWorld(async (world) => {
    const { view, change } = consoleOf(world)
    const mails = await fillMails(world)
    await change('pauseQueue')
    const ran: string[] = []
    mails.work(({ id }) => void ran.push(id))
    const [large] = (await consoleOf(world).read('jobs', { state: 'waiting', search: 'large' }))
      .rows
    await change('cancelJob', large)
    await expect(change('cancelJob', large)).rejects.toThrow('no longer in the queue')
    expect(await consoleOf(world).read('job', { id: 'large' })).toMatchObject({
      status: { state: 'cancelled' },
    })
    await change('runSchedule', { name: 'report' })
    const [run] = (await consoleOf(world).read('jobs', { state: 'waiting', search: 'report@' }))
      .rows
    await change('cancelJob', run)
    await change('removeSchedule', { name: 'report' })
    await expect(change('removeSchedule', { name: 'report' })).rejects.toThrow('removed already')
    await change('retryLetters', { id: 'bad', ends: [] })
    await world.sleep(10_000)
    const status = { isPaused: true, waiting: 2, dead: 0, scheduleCount: 0 }
    expect([ran, await view('jobQueue')]).toMatchObject([[], status])

    await change('resumeQueue')
    await world.sleep(10_000)
    expect(ran.sort()).toEqual(['ann', 'bad'])
    await expect(change('deleteQueue')).rejects.toThrow(/worker/)
    await mails.close()
    await change('deleteQueue')
    expect(await view('jobQueues')).toEqual({ rows: [], total: 0 })
  }),
)

test(
  'cancelling all jobs leaves the dead letters and the schedules',
  inWorld(async (world) => {
    const { view, change } = consoleOf(world)
    await fillMails(world)
    expect((await change('cancelAllJobs')).done).toBe('Cancelled 4 jobs of queue mails')
    const status = { waiting: 0, delayed: 0, dead: 1, scheduleCount: 1 }
    expect(await view('jobQueue')).toMatchObject(status)
  }),
)

test(
  "the console neither moves nor deletes the offsets of a queue's groups",
  inWorld(async (world) => {
    const { view, change } = consoleOf(world)
    await fillMails(world)
    for (const group of ['mails', 'mails.delayed']) {
      const place = { topic: group, partition: 0, offset: 0 }
      const query = { group, ...place, moves: [{ ...place, current: null }] }
      for (const name of ['moveOffsets', 'skipRecord', 'deleteGroup'] as const)
        await expect(change(name, query)).rejects.toThrow("it belongs to job queue 'mails'")
      expect((await view('group', { group })).jobQueue).toBe('mails')
    }
  }),
)

test(
  'a user who may only describe the topics can neither read the jobs nor change the queue',
  { tags: 'ci' },
  inWorld(async (world) => {
    await fillMails(world)
    const creations = ['mails', 'dlq.mails'].flatMap((resourceName) =>
      ['DESCRIBE', 'DESCRIBE_CONFIGS'].map((it) => grant('alice', `${it} TOPIC`, { resourceName })),
    )
    expect(errorsIn(await ask(await world.admin(), 'CreateAcls', { creations }))).toEqual([])
    await world.sleep(1_000)
    const { view, read, change } = consoleOf(world, 'alice')
    expect(await view('jobQueue')).toMatchObject({ dead: 1, waiting: null, workers: null })
    for (const state of ['waiting', 'delayed', 'dead'])
      await expect(read('jobs', { state })).rejects.toThrow(/AUTHORIZATION/)
    await expect(read('schedules')).rejects.toThrow(/AUTHORIZATION/)
    const query = { id: 'ann', name: 'report' }
    for (const name of [
      'cancelJob',
      'cancelAllJobs',
      'pauseQueue',
      'removeSchedule',
      'deleteQueue',
    ] as const)
      await expect(change(name, query)).rejects.toThrow(/AUTHORIZATION/)
    const unchanged = { waiting: 2, isPaused: false, scheduleCount: 1 }
    expect(await consoleOf(world).view('jobQueue')).toMatchObject(unchanged)
  }),
)

test(
  'an action on a row takes only that row, although another job has its id',
  inWorld(async (world) => {
    const { read, change } = consoleOf(world)
    const addAll = async (queue: Queue<string>) => {
      for (const value of ['a', 'b', 'c']) {
        await queue.add(value, { id: 'same', uniqueForMs: 1 })
        await world.sleep(10)
      }
    }
    const valuesIn = async (state: string) =>
      (await read('jobs', { state })).rows.map(({ value }) => JSON.parse(String(value?.text)))
    const failing = await world.open<string>('mails')
    await addAll(failing)
    failing.work(() => Promise.reject(new FinalError('no')))
    await failing.idle()
    await failing.close()

    const [a, b] = (await read('jobs', { state: 'dead' })).rows
    await change('deleteLetters', { id: 'same', origin: b?.origin, ends: [] })
    expect(await valuesIn('dead')).toEqual(['a', 'c'])
    await change('retryLetters', { id: 'same', origin: a?.origin, ends: [] })
    expect([await valuesIn('dead'), await valuesIn('waiting')]).toEqual([['c'], ['a']])

    await addAll(await world.open('mails'))
    const [, , second] = (await read('jobs', { state: 'waiting' })).rows
    await change('cancelJob', { id: 'same', token: second?.token })
    expect(await valuesIn('waiting')).toEqual(['a', 'a', 'c'])
  }),
)

test(
  'a job with a generated id is found while it waits, is delayed or is dead',
  inWorld(async (world) => {
    const failing = await world.open<string>('mails')
    const dead = await failing.add('to nobody')
    failing.work(() => Promise.reject(new FinalError('no')))
    await failing.idle()
    await failing.close()
    const mails = await world.open<string>('mails')
    const ids = [dead, await mails.add('now'), await mails.add('later', { delayMs: HOUR_MS })]
    const { read } = consoleOf(world)
    const states = () =>
      Promise.all(ids.map(async (id) => (await read('job', { id })).status?.state))
    expect(await states()).toEqual(['dead', 'waiting', 'delayed'])
    await mails.cancelAll()
    expect(await states()).toEqual(['dead', undefined, undefined])
  }),
)

test(
  "the records of a queue's `topic` count from its first worker on, also if that has read none",
  inWorld(async (world) => {
    const { view, change } = consoleOf(world)
    await change('createTopic', {
      topic: 'orders',
      settings: [{ key: 'retention.ms', value: '-1' }],
    })
    for (const value of ['1', '2', '3']) await world.produce('orders', value)
    const mails = await world.open('mails', { topic: 'orders' })
    expect(await view('jobQueue')).toMatchObject({ hasBegun: false, sources: [] })
    await mails.pause()
    mails.work(() => {})
    await world.sleep(10_000)
    const counted = { waiting: 3, hasBegun: true, sources: [{ topic: 'orders', waiting: 3 }] }
    expect(await view('jobQueue')).toMatchObject(counted)
    expect((await view('jobQueues')).rows).toMatchObject([counted])
  }),
)

test.for(['all', 'each'])('jobs that are cancelled, %s at once, do not count as finished', (how) =>
  inWorld(async (world) => {
    const { view } = consoleOf(world)
    const mails = await world.open<number>('mails')
    const ids = await Promise.all(Array.from({ length: 30 }, (_, index) => mails.add(index)))
    const finished = async () => {
      await world.sleep(2_000)
      return (await view('jobQueue')).rates?.finished ?? 0
    }
    await finished()
    await (how === 'all' ? mails.cancelAll() : Promise.all(ids.map((id) => mails.cancel(id))))
    expect(await finished()).toBe(0)
    mails.work(() => {})
    await mails.idle()
    expect(await finished()).toBe(0)
    await mails.add(1)
    expect(await finished()).toBeGreaterThan(0)
  })(),
)

test(
  'a delayed job is listed with its headers, and keeps them when it is run now',
  inWorld(async (world) => {
    const { read, change } = consoleOf(world)
    const mails = await world.open<string>('mails')
    const id = await mails.add('later', { delayMs: HOUR_MS, headers: { tenant: 'acme' } })
    const rows = [{ id, headers: { rows: [{ key: 'tenant', value: { text: 'acme' } }], total: 1 } }]
    expect(await read('jobs', { state: 'delayed' })).toMatchObject({ rows })
    await change('runJob', { id })
    expect(await read('jobs', { state: 'waiting' })).toMatchObject({ rows })
    await expect(change('runJob', { id })).rejects.toThrow('no longer delayed')
  }),
)
