/**
 * Custom ids, cancelling, pausing, schedules and dead letters, with several programs that may crash.
 *
 * @module-tag ci
 */
import { describe, expect, it, vi } from 'vitest'
import { patternTypes } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { KafkaError } from '#client'
import { alterReassignments, findGroup, listGroups, visibleTopics } from '#client/admin'
import { Membership } from '#client/consumer'
import { partitionsOf } from '#client/offsets'
import { ReplicatedLog } from '#libraries/replicated-log'
import { deleteQueue } from '../../src/libraries/queue/admin/queues.ts'
import type { Queue, Timing } from '../../src/libraries/queue/api.ts'
import { FinalError } from '../../src/libraries/queue/errors.ts'
import { SharedState } from '../../src/libraries/queue/state/shared-state.ts'
import { TopicExistenceChecker } from '../../src/libraries/queue/state/topic-finder.ts'
import { newJob } from '../../src/libraries/queue/storage/job-record.ts'
import type { JobRecord } from '../../src/libraries/queue/storage/job-record.ts'
import { JobStore } from '../../src/libraries/queue/storage/job-store.ts'
import { layoutOf } from '../../src/libraries/queue/storage/layout.ts'
import { readSizeLimits } from '../../src/libraries/queue/storage/setup.ts'
import { ask, grant } from '../harness/permissions/requests.ts'
import { failureOf, inWorld, lettersOf } from './queue-world.fixture.ts'
import type { QueueWorld } from './queue-world.fixture.ts'

const HOUR_MS = 3_600_000
const LAYOUT = layoutOf('q')
const NONE = { waiting: 0, delayed: 0, dead: 0 }

/** Starts workers in programs of their own. Returns the list of what they run, as `id=value`. */
async function startWorkers(world: QueueWorld, count = 1): Promise<string[]> {
  const ran: string[] = []
  for (let index = 0; index < count; index++) {
    ;(await world.open<string>('q')).work(({ id, value }) => ran.push(`${id}=${value}`))
  }
  return ran
}

/** Waits until the workers have dealt with all records, and so with every duplicate. */
async function drained(world: QueueWorld, queue: Queue<string>): Promise<void> {
  await queue.add('last', { id: 'last', delayMs: 3_000, uniqueForMs: 1 })
  while (Object.values(await queue.counts()).some((count) => count > 0)) await world.sleep(500)
}

async function idsOf(queue: Queue<string>, state: 'waiting' | 'delayed'): Promise<string[]> {
  const ids: string[] = []
  for await (const { id } of queue.jobs(state)) ids.push(id)
  return ids
}

/** Kills the program right after the next job that this method of a store has written. */
function crashAfter(method: 'add' | 'requeue', kill: () => void): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const spy = vi.spyOn(JobStore.prototype, method).mockImplementation(async function (
    this: JobStore,
    job: JobRecord,
  ) {
    spy.mockRestore()
    await this[method](job)
    kill()
    resolve()
    await new Promise(() => {})
  })
  return promise
}

describe('custom job ids', () => {
  it(
    'send no more requests to a slow cluster when many calls wait than when one does',
    inWorld(async (world) => {
      const queue = await world.open<string>('q')
      const open = vi.spyOn(ReplicatedLog, 'open').mockImplementation(async (...args) => {
        open.mockRestore()
        await world.sleep(5_500)
        return ReplicatedLog.open(...args)
      })
      const queries = vi.spyOn(TopicExistenceChecker.prototype, 'queryAllBrokers')
      await Promise.all(Array.from({ length: 50 }, (_, at) => queue.add('', { id: String(at) })))
      const { length } = queries.mock.calls
      queries.mockRestore()
      expect(length).toBeGreaterThanOrEqual(5)
      expect(length).toBeLessThan(15)
    }),
  )

  it(
    'make one job from the calls of several programs, and the first call counts',
    { tags: 'ci' },
    inWorld(async (world) => {
      const [one, other] = [await world.open<string>('q'), await world.open<string>('q')]
      expect(await one.add('first', { id: 'a', delayMs: 2_000 })).toBe('a')
      await other.add('second', { id: 'a' })
      await Promise.all([one, other, one].map((queue) => queue.add('any', { id: 'b' })))
      expect(await one.counts()).toEqual({ waiting: 1, delayed: 1, dead: 0 })
      expect([await idsOf(one, 'waiting'), await idsOf(one, 'delayed')]).toEqual([['b'], ['a']])
      const ran = await startWorkers(world, 2)
      await drained(world, one)
      await other.add('after it has run', { id: 'b' })
      await other.add('again', { id: 'c', uniqueForMs: 1_000 })
      await world.sleep(1_000)
      await other.add('again', { id: 'c' })
      await drained(world, one)
      const own = ran.filter((it) => it !== 'last=last').sort()
      expect([own, world.reports]).toEqual([['a=first', 'b=any', 'c=again', 'c=again'], []])
    }),
  )

  it(
    'make one job if a program crashes in the middle of add, and its successor repeats the call',
    inWorld(async (world) => {
      const { client, kill } = world.program()
      const crashed = crashAfter('add', kill)
      void (await world.open('q', {}, client)).add('mail', { id: 'a' })
      await crashed
      const queue = await world.open<string>('q')
      await queue.add('mail', { id: 'a' })
      const ran = await startWorkers(world)
      await drained(world, queue)
      expect(ran).toEqual(['a=mail', 'last=last'])
    }),
  )
})

describe('cancel', () => {
  it(
    'stops a job that waits, is delayed or pauses, and says no for one that runs, is done or unknown',
    { tags: 'ci' },
    inWorld(async (world) => {
      const queue = await world.open<string>('q')
      const values = ['long', 'done', 'fails', 'also long', 'waits', 'stays']
      const ids: string[] = []
      for (const value of values) ids.push(await queue.add(value))
      ids.push(await queue.add('delayed', { delayMs: 20_000 }))
      const [ran, end] = [[] as string[], Promise.withResolvers<void>()]
      const handler = async ({ value }: { value: string }): Promise<void> => {
        ran.push(value)
        if (value === 'fails') throw new Error('again')
        if (value.endsWith('long')) await end.promise
      }
      ;(await world.open<string>('q')).work(handler, { concurrency: 2, pauseMs: 20_000 })
      await world.until(() => ran.length === 4)
      const cancelled: string[] = []
      for (const [index, id] of [...ids, 'unknown'].entries()) {
        if (values[index] !== 'stays' && (await queue.cancel(id))) cancelled.push(id)
      }
      expect(cancelled).toEqual([ids[2], ids[4], ids[6]])
      expect(await queue.cancel(ids[4] ?? '')).toBe(false)
      expect(await queue.counts()).toEqual({ waiting: 3, delayed: 0, dead: 0 })
      expect([await idsOf(queue, 'waiting'), await idsOf(queue, 'delayed')]).toEqual([[ids[5]], []])
      end.resolve()
      await world.sleep(22_000)
      expect([ran.slice(4), await queue.counts()]).toEqual([['stays'], NONE])
    }),
  )

  it(
    'says no for a job that a crashed worker has run while older jobs were unfinished',
    { tags: 'ci' },
    inWorld(async (world) => {
      const queue = await world.open<string>('q')
      const ids: string[] = []
      for (const value of ['long', 'long', 'long', 'done', 'done']) ids.push(await queue.add(value))
      const { client, kill } = world.program()
      const worker = await world.open<string>('q', {}, client)
      worker.work(({ value }) => value === 'long' && new Promise(() => {}), { concurrency: 4 })
      while ((await queue.counts()).waiting > 3) await world.sleep(100)
      kill()
      ids.push(await queue.add('waits'))
      const answers: boolean[] = []
      for (const id of ids.slice(3)) answers.push(await queue.cancel(id))
      expect(answers).toEqual([false, false, true])

      // A user without CLUSTER_ACTION may not read the group's state, and can still cancel.
      const creations = ['TOPIC q', 'TOPIC dlq.q', 'GROUP q'].map((permission) => {
        const resourceName = permission.split(' ')[1]
        const resourcePatternType = patternTypes.PREFIXED
        return grant('alice', `ALL ${permission}`, { resourceName, resourcePatternType })
      })
      await ask(await world.admin(), 'CreateAcls', { creations })
      await world.sleep(1_000)
      const limited = await world.open<string>('q', {}, world.client('alice'))
      expect(await limited.cancel(await queue.add('waits too'))).toBe(true)
    }),
  )

  it(
    'tells the truth when it races with the start of the job',
    { tags: 'ci' },
    inWorld(async (world) => {
      const queue = await world.open<string>('q')
      const ran = await startWorkers(world, 2)
      const expected: string[] = []
      for (let waitMs = 350; waitMs < 500; waitMs += 5) {
        const id = await queue.add('job', { delayMs: 500 })
        await world.sleep(waitMs)
        if (!(await queue.cancel(id))) expected.push(`${id}=job`)
      }
      await drained(world, queue)
      expect(ran).toEqual([...expected, 'last=last'])
      expect(expected.length).toSatisfy((count: number) => count > 0 && count < 30)
    }),
  )

  it(
    'frees a custom id, and lets no earlier duplicate take the place of the job',
    inWorld(async (world) => {
      const queue = await world.open<string>('q')
      const { client, kill } = world.program()
      const crashed = crashAfter('add', kill)
      void (await world.open('q', {}, client)).add('crashed', { id: 'a' })
      await crashed
      for (const value of ['old', 'duplicate']) await queue.add(value, { id: 'a' })
      expect(await queue.cancel('a')).toBe(true)
      await queue.add('new', { id: 'a', delayMs: 1_000 })
      const ran = await startWorkers(world)
      await drained(world, queue)
      expect(ran).toEqual(['a=new', 'last=last'])
    }),
  )

  it(
    'refuses, like pause, while the group has a member that does not follow the shared state',
    { tags: 'ci' },
    inWorld(async (world) => {
      const queue = await world.open<string>('q')
      const id = await queue.add('job')
      const options = { groupId: 'q', topics: ['q'], warn: () => {} }
      const member = new Membership(world.client(), 'share', options)
      await world.until(() => member.epoch > 0)
      const failures = await Promise.all([queue.cancel(id), queue.pause()].map(failureOf))
      for (const failure of failures) expect(failure?.message).toMatch(/may be another client/)
      expect(await idsOf(queue, 'waiting')).toEqual([id])
    }),
  )
})

it(
  'a paused queue starts no job in any program, also in one that starts later, until it is resumed',
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    const early = await startWorkers(world)
    await queue.add('before')
    await world.until(() => early.length === 1)
    await queue.pause()
    await Promise.all([queue.add('a'), queue.add('b'), queue.add('c', { delayMs: 500 })])
    const late = await startWorkers(world)
    await world.sleep(5_000)
    expect([early.length + late.length, await queue.isPaused()]).toEqual([1, true])
    expect(await queue.counts()).toEqual({ ...NONE, waiting: 3 })
    await (await world.open('q')).resume()
    await drained(world, queue)
    expect([early.length + late.length, await queue.isPaused()]).toEqual([5, false])
  }),
)

it(
  "a queue's first pause also stops a worker that has lost its coordinator, and so has left the group",
  { tags: 'ci' },
  inWorld(async (world) => {
    const [queue, client] = [await world.open<string>('q'), world.client()]
    const ran: string[] = []
    ;(await world.open<string>('q', {}, client)).work(({ value }) => ran.push(value))
    await queue.add('before')
    await world.until(() => ran.length === 1)
    // The worker's next regular check for shared state is then five seconds away.
    await world.sleep(5_100 - (client.nowMs() % 5_000))
    const connection = await client.coordinator('q', 'heartbeat')
    const failure = new KafkaError(errorCodes.COORDINATOR_NOT_AVAILABLE, 'find the coordinator')
    vi.spyOn(client, 'coordinator').mockRejectedValue(failure)
    connection.close()
    await world.sleep(2_500)
    await queue.pause()
    await queue.add('after')
    await world.sleep(3_000)
    expect(ran).toEqual(['before'])
  }),
)

it(
  "a queue's first pause also stops a worker that a new coordinator has removed without its knowledge",
  { tags: 'ci' },
  inWorld(async (world) => {
    const [queue, client] = [await world.open<string>('q'), world.client()]
    await client.coordinator('q')
    await world.start(2)
    const ran: string[] = []
    const own = world.client()
    ;(await world.open<string>('q', {}, own)).work(({ value }) => ran.push(value))
    await queue.add('first')
    // The worker's next check for shared state, and its next heartbeat, are then far enough away.
    await world.sleep(15_100 - (own.nowMs() % 5_000))
    ;(await own.coordinator('q', 'heartbeat')).close()
    await world.sleep(100)
    await queue.add('second')
    await world.until(() => ran.length === 2)

    const partitions = await partitionsOf(client, ['__consumer_offsets'], null)
    await alterReassignments(
      client,
      partitions.map((it) => ({ ...it, replicas: [2] })),
    )
    await world.sleep(500)
    // From the first join on, the coordinator waits only briefly for the members that it has loaded.
    const member = new Membership(client, 'share', { groupId: 'q', topics: ['q'], warn: () => {} })
    await world.until(() => member.epoch > 0)
    await member.leave()
    await world.sleep(2_100)
    expect((await findGroup(client, 'q'))?.members).toEqual([])
    await queue.pause()
    await queue.add('after')
    await world.sleep(3_000)
    expect(ran).toEqual(['first', 'second'])
  }),
)

describe('a schedule', () => {
  const dueMsOf = (run: string): number => Date.parse(/@(.*)=/.exec(run)?.[1] ?? '')
  const gapsIn = (runs: string[]): number[] =>
    runs.slice(1).map((run, index) => dueMsOf(run) - dueMsOf(runs[index] ?? ''))

  it(
    'makes one job for each due time with three workers, one for all missed times, and none once it is removed',
    inWorld(async (world) => {
      const [one, other] = [await world.open<string>('q'), await world.open<string>('q')]
      await Promise.all([one, other].map((it) => it.schedule('tick', { everyMs: 2_000 }, 'old')))
      await world.sleep(20_000)
      await one.schedule('tick', { everyMs: 2_000 }, 'new')
      const startMs = world.io.clock.wallMs()
      const ran = await startWorkers(world, 3)
      await world.until(() => ran.length === 4)
      expect(gapsIn(ran)).toEqual([2_000, 2_000, 2_000])
      expect(dueMsOf(ran[0] ?? '')).toBeGreaterThan(startMs - 2_000)
      const lastDueMs = dueMsOf(ran[3] ?? '')
      expect(await other.schedules()).toMatchObject([
        { name: 'tick', value: 'new', everyMs: 2_000, lastDueMs, nextDueMs: lastDueMs + 2_000 },
      ])
      expect([await one.removeSchedule('tick'), await one.removeSchedule('tick')]).toEqual([
        true,
        false,
      ])
      await world.sleep(5_000)
      expect([ran.length, world.reports]).toEqual([4, []])
    }),
  )

  it(
    'makes one job for a due time whose worker crashes after it has written the job',
    { tags: 'ci' },
    inWorld(async (world) => {
      const queue = await world.open<string>('q')
      await queue.schedule('tick', { cron: '*/20 * * * * *', timeZone: 'Asia/Tokyo' }, '')
      const { client, kill } = world.program()
      const crashed = crashAfter('requeue', kill)
      // Its one slot is taken, so the scheduled job is left to the next worker.
      const blocker = await queue.add('blocker')
      ;(await world.open('q', {}, client)).work(() => new Promise(() => {}))
      await crashed
      const ran = await startWorkers(world)
      const ticks = () => ran.filter((it) => !it.startsWith(blocker))
      await world.until(() => ticks().length === 2)
      expect(gapsIn(ticks())).toEqual([20_000])
    }),
  )

  it(
    "goes by the brokers' clock, whatever the clock of a worker shows",
    { tags: 'ci' },
    inWorld(async (world) => {
      const ran: number[] = []
      await (await world.open('q')).schedule('tick', { everyMs: 2_000 }, '')
      const fast = await world.open('q', {}, world.program(48 * HOUR_MS).client)
      fast.work(({ id }) => ran.push(world.io.clock.wallMs() - dueMsOf(`${id}=`)))
      await world.until(() => ran.length === 3)
      expect(ran[2]).toSatisfy((lateMs: number) => lateMs >= 0 && lateMs < 1_000)
    }),
  )

  it(
    'is refused if its timing makes no sense',
    inWorld(async (world) => {
      const queue = await world.open('q')
      const timings = [
        {},
        { cron: 'often' },
        { cron: '0 0 30 2 *' },
        { cron: '* * * * *', timeZone: 'Mars/Olympus' },
        { cron: '* * * * *', everyMs: 1_000 },
        { everyMs: 1_000, timeZone: 'UTC' },
        { everyMs: 5 },
      ]
      for (const timing of timings) {
        const failure = await failureOf(queue.schedule('s', timing as Timing, 1))
        expect(failure, JSON.stringify(timing)).toMatchObject({ code: 'INVALID_ARGUMENT' })
      }
    }),
  )
})

describe('dead letters', () => {
  async function bury(world: QueueWorld, ids: readonly string[], group?: string): Promise<void> {
    const client = world.client()
    const store = new JobStore(client, LAYOUT, await readSizeLimits(client, LAYOUT))
    const headers = group ? [{ key: '__dlq.errors.group', value: Buffer.from(group) }] : []
    const jobs = ids.map((id) => ({ ...newJob(id, Buffer.from('""')), headers }))
    await Promise.all(jobs.map((job) => store.writeDeadLetter(job, { error: 'no', stack: null })))
  }

  it(
    'run once if several programs retry and delete them at once',
    inWorld(async (world) => {
      const open = () => world.open<string>('q')
      const [one, two, three] = [await open(), await open(), await open()]
      await bury(world, ['a', 'b', 'c', 'd', 'e'])
      const calls = [one.retryDeadLetters(['b', 'd']), two.retryDeadLetters(['d', 'b'])]
      const counts = await Promise.all([...calls, three.deleteDeadLetters(['c'])])
      expect(counts.sort((a, b) => a - b)).toEqual([0, 1, 2])
      expect((await lettersOf(one)).map(({ id }) => id).sort()).toEqual(['a', 'e'])
      const [first, second] = await Promise.all([one.retryDeadLetters(), two.retryDeadLetters()])
      expect(first + second).toBe(2)
      const ran = await startWorkers(world)
      await drained(world, one)
      expect(ran.sort()).toEqual(['a=', 'b=', 'd=', 'e=', 'last=last'])
    }),
  )

  it(
    'run once if the first caller crashes before it has deleted them',
    { tags: 'ci' },
    inWorld(async (world) => {
      const queue = await world.open<string>('q')
      await bury(world, ['kept', 'a'])
      const { client, kill } = world.program()
      const crashed = crashAfter('requeue', kill)
      void (await world.open('q', {}, client)).retryDeadLetters(['a'])
      await crashed
      await queue.retryDeadLetters()
      const ran = await startWorkers(world)
      await drained(world, queue)
      expect(ran.sort()).toEqual(['a=', 'kept=', 'last=last'])
    }),
  )

  it(
    'run again each time they are retried, also with a custom id',
    { tags: 'ci' },
    inWorld(async (world) => {
      const queue = await world.open<string>('q')
      await queue.add('job', { id: 'a' })
      queue.work(() => Promise.reject(new FinalError('no')))
      for (const deathCount of [1, 2, 3]) {
        await world.until(() => world.reports.length === deathCount)
        expect(await queue.retryDeadLetters()).toBe(1)
      }
    }),
  )

  it(
    'of another group never become jobs, even after they have been moved',
    { tags: 'ci' },
    inWorld(async (world) => {
      const queue = await world.open<string>('q')
      await bury(world, ['foreign'], 'other')
      await bury(world, ['own'], 'q')
      expect([await queue.retryDeadLetters(), await queue.retryDeadLetters()]).toEqual([1, 0])
      expect(await idsOf(queue, 'waiting')).toEqual(['own'])
      expect((await lettersOf(queue))[0]?.error).toMatch(/not a job of this queue.*'other'/)
      expect(await queue.deleteDeadLetters()).toBe(1)
    }),
  )
})

it(
  'a queue that only adds, works and looks gets no shared state, and asks nothing for each job',
  inWorld(async (world) => {
    const looks = vi.spyOn(SharedState.prototype, 'refresh')
    const queue = await world.open<string>('q')
    await Promise.all(Array.from({ length: 50 }, () => queue.add('job')))
    const ran = await startWorkers(world)
    await world.until(() => ran.length === 50)
    expect(looks.mock.calls.length).toBeLessThan(5)
    looks.mockRestore()
    await queue.resume()
    const answers = [
      queue.cancel('a'),
      queue.isPaused(),
      queue.schedules(),
      queue.retryDeadLetters(),
    ]
    expect([await Promise.all(answers), await queue.counts()]).toEqual([
      [false, false, [], 0],
      NONE,
    ])
    expect(await visibleTopics(world.client())).not.toContain(LAYOUT.state)
  }),
)

it(
  'a program without permissions for the shared state goes on working, and is told what it cannot do',
  { tags: 'ci' },
  inWorld(async (world) => {
    const admin = await world.open<string>('q')
    const permissions = ['TOPIC q', 'TOPIC q.delayed', 'TOPIC dlq.q', 'GROUP q', 'GROUP q.delayed']
    const creations = permissions.map((permission) => {
      const resourceName = permission.split(' ')[1]
      return grant('alice', `ALL ${permission}`, {
        resourceName,
        resourcePatternType: patternTypes.LITERAL,
      })
    })
    await ask(await world.admin(), 'CreateAcls', { creations })
    await world.sleep(1_000)
    await admin.add('own', { id: 'a' })
    const queue = await world.open<string>('q', {}, world.client('alice'))
    for (const call of [queue.add('x', { id: 'b' }), queue.pause(), queue.cancel('a')].map(
      failureOf,
    )) {
      expect(await call).toMatchObject({ code: 'NOT_ALLOWED' })
    }
    await queue.add('plain')
    const ran: string[] = []
    queue.work(({ value }) => ran.push(value))
    await world.until(() => ran.length === 2)
    expect(ran).toEqual(['own', 'plain'])
    expect(world.reports).toMatchObject([{ code: 'NOT_ALLOWED', jobId: 'a' }])
  }),
)

it(
  'a queue is deleted only without workers, leaves nothing, and can be used again by a program that stayed open',
  { tags: 'ci' },
  inWorld(async (world) => {
    const [queue, worker] = [await world.open<string>('q'), await world.open<string>('q')]
    await queue.add('old', { id: 'a' })
    await new Promise((resolve) => worker.work(resolve))
    await queue.pause()
    const client = world.client()
    expect(await failureOf(deleteQueue(client, LAYOUT))).toMatchObject({ code: 'REFUSED' })
    await worker.close()
    expect([await deleteQueue(client, LAYOUT), await deleteQueue(client, LAYOUT)]).toEqual([
      true,
      false,
    ])
    const topics = (await visibleTopics(client)).filter((name) => !name.startsWith('__'))
    expect([topics, await listGroups(client)]).toEqual([[], []])
    const ran = await startWorkers(world)
    await queue.add('new', { id: 'a' })
    await world.until(() => ran.length === 1)
    expect([ran, await queue.isPaused()]).toEqual([['a=new'], false])
  }),
)
