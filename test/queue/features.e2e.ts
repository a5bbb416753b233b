/**
 * Custom job ids, schedules, cancelling, pausing, outages and the limits of a worker, on a real
 * broker and in real time. It exists for `TEST_BROKER=apache`: the short forms are in src/libraries/queue, on
 * the simulated world.
 *
 * @module-tag long
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'

import { nodeClientIo } from '#foundation/io'
import { alterConfigs } from '#client/admin'
import { TEST_CLOCK } from '#client/options'
import { deleteQueue, FinalError, RetryError } from '#libraries/queue/package'
import type { Job, Queue, QueueOptions } from '#libraries/queue/package'
import { commitOffsets, outsider } from '../../src/client/offsets/commit.ts'
import { testsApache } from '../harness/broker.ts'
import { highwater } from '../harness/cli.ts'
import {
  addAll,
  HOUR_MS,
  lettersOf,
  LOCK_MS,
  numbered,
  Scene,
  sharedBroker,
  until,
  whenCount,
  whenLetters,
} from './scene.fixture.ts'
import type { Order } from './worker-process.fixture.ts'

const EMPTY = { waiting: 0, delayed: 0, dead: 0 }

const sceneOf = sharedBroker()

function openMany(scene: Scene, count: number): Promise<Array<Queue<string>>> {
  return Promise.all(Array.from({ length: count }, () => scene.open()))
}

/** Returns the values that the queues' workers get. */
function collect(...queues: Array<Queue<string>>): string[] {
  const values: string[] = []
  for (const queue of queues) queue.work(({ value }) => values.push(value), { concurrency: 5 })
  return values
}

async function listed(queue: Queue<string>, state: 'waiting' | 'delayed'): Promise<unknown[]> {
  const values: unknown[] = []
  for await (const { value } of queue.jobs(state)) values.push(value)
  return values
}

/** The options of a program whose machine's clock is wrong. */
function withClockOffBy(offMs: number): Partial<QueueOptions<string>> {
  const options = { [TEST_CLOCK]: { ...nodeClientIo().clock, wallMs: () => Date.now() + offMs } }
  return options as Partial<QueueOptions<string>>
}

describe.concurrent('shared state', () => {
  test('three programs that add the same ids at once, and again later, make one job of each', async (context) => {
    const scene = sceneOf(context)
    const queues = await openMany(scene, 3)
    const ran = collect(...queues)
    const ids = numbered(50)
    const addEach = () => Promise.all(queues.flatMap((it) => ids.map((id) => it.add(id, { id }))))
    await addEach()
    await whenCount(ran, ids.length)
    await addEach()
    await scene.whenUnfinished(0)
    expect(ran.toSorted()).toEqual(ids)
  })

  test('three workers make one job of each due time, and one for all the times that were missed', async (context) => {
    const scene = sceneOf(context)
    const [queue, others] = [await scene.open(), await openMany(scene, 2)]
    const queues = [queue, ...others]
    await Promise.all(queues.map((it) => it.schedule('tick', { cron: '* * * * * *' }, 'value')))
    await sleep(5_000)
    const startMs = Date.now()
    const duesMs: number[] = []
    for (const it of queues) it.work(({ id }) => duesMs.push(Date.parse(id.replace('tick@', ''))))
    await whenCount(duesMs, 6)
    expect(await queue.removeSchedule('tick')).toBe(true)
    await scene.whenUnfinished(0)
    expect(new Set(duesMs).size).toBe(duesMs.length)
    expect(Math.min(...duesMs)).toBeGreaterThan(startMs - 1_000)
    expect(await queue.schedules()).toEqual([])
  })

  test('a cancelled job is not counted, listed or run, and its id is free again', async (context) => {
    const scene = sceneOf(context)
    const queue = await scene.open()
    const [kept = '', waiting = ''] = await addAll(queue, ['kept', 'waiting'])
    await queue.add('delayed', { id: 'reminder', delayMs: HOUR_MS })
    expect(await queue.counts()).toEqual({ waiting: 2, delayed: 1, dead: 0 })
    expect(await listed(queue, 'waiting')).toEqual(['kept', 'waiting'])
    expect(await queue.cancel(waiting)).toBe(true)
    expect(await queue.counts()).toEqual({ waiting: 1, delayed: 1, dead: 0 })

    const ran = collect(await scene.open())
    await whenCount(ran, 1)
    expect(await listed(queue, 'delayed')).toEqual(['delayed'])
    expect([await queue.cancel('reminder'), await queue.cancel(kept)]).toEqual([true, false])
    expect(await listed(queue, 'delayed')).toEqual([])
    await queue.add('anew', { id: 'reminder' })
    await until('an empty queue', async () => expect(await queue.counts()).toEqual(EMPTY))
    await scene.whenUnfinished(0)
    expect(ran).toEqual(['kept', 'anew'])
  })

  test('cancel says no for a job that a killed worker has run while older jobs were unfinished', async (context) => {
    const scene = sceneOf(context)
    const queue = await scene.open<Order>()
    const orders = [HOUR_MS, HOUR_MS, HOUR_MS, 0].map((ms): Order => ({ to: 'succeed', ms }))
    const done = String((await addAll(queue, orders)).at(-1))
    const worker = scene.startWorker({ concurrency: 4 })
    await scene.whenUnfinished(3)
    await worker.kill()
    const waiting = await queue.add({ to: 'succeed' })
    expect([await queue.cancel(done), await queue.cancel(waiting)]).toEqual([false, true])
  })

  test('the workers of other programs take no job while the queue is paused', async (context) => {
    const scene = sceneOf(context)
    const queue = await scene.open()
    const ran = collect(...(await openMany(scene, 2)))
    await queue.add('before')
    await whenCount(ran, 1)
    await queue.pause()
    await addAll(queue, numbered(20))
    await sleep(3_000)
    expect([ran, await queue.isPaused()]).toEqual([['before'], true])
    await queue.resume()
    await whenCount(ran, 21)
    expect(ran.toSorted()).toEqual(['before', ...numbered(20)])
  })

  test('dead letters keep their causes, and run once when two programs retry them at once', async (context) => {
    const scene = sceneOf(context)
    const [queue, other] = [await scene.open(), await scene.open()]
    const ran: string[] = []
    let isFixed = false
    const handle = ({ value }: Job<string>): void => {
      if (!isFixed) throw new FinalError('No mail', { cause: new Error('mailbox is full') })
      ran.push(value)
    }
    queue.work(handle, { concurrency: 5 })
    await addAll(queue, numbered(20))
    expect((await whenLetters(queue, 20))[0]?.error).toContain('mailbox is full')
    isFixed = true
    const counts = await Promise.all([queue.retryDeadLetters(), other.retryDeadLetters()])
    await scene.whenUnfinished(0)
    expect([counts.toSorted((a, b) => a - b), ran.toSorted()]).toEqual([[0, 20], numbered(20)])
  })

  test("another group's dead letter never becomes a job, and the commands count it", async (context) => {
    const scene = sceneOf(context)
    const { client, name, broker } = scene
    const run = (command: string) => highwater([...command.split(' '), '-b', broker.bootstrap])
    const [queue, topic] = [await scene.open(), await scene.createSource()]
    const group = { kind: 'group', name: `other-than-${name}` } as const
    const settings = [
      { name: 'share.auto.offset.reset', value: 'earliest' },
      { name: 'errors.deadletterqueue.topic.name', value: `dlq.${name}` },
      { name: 'errors.deadletterqueue.copy.record.enable', value: 'true' },
    ]
    await alterConfigs(client, group, settings, false)
    await client.mustWrite(topic, '"foreign"')
    await run(`consume ${topic} --group ${group.name} --group-type share --count 1 --ack reject`)
    const [letter] = await whenLetters(queue, 1)
    expect(letter).toMatchObject({ value: 'foreign', error: expect.stringContaining(group.name) })

    const ran = collect(queue)
    expect(await queue.retryDeadLetters()).toBe(0)
    await queue.add('own')
    await whenCount(ran, 1)
    expect([ran, await scene.recordCount()]).toEqual([['own'], 1])
    expect((await run(`group describe ${name}`)).stdout).toContain('has 1 dead letter')
    expect((await run('doctor --format json')).stdout).toContain(`${name}: 1 dead letter`)
    expect(await queue.deleteDeadLetters()).toBe(1)
  })

  test('a queue is deleted only without workers, and its name then gives an empty one', async (context) => {
    const scene = sceneOf(context)
    const options = { brokers: scene.broker.bootstrap }
    const queue = await scene.open()
    await queue.add('old', { id: 'same' })
    await queue.add('delayed', { delayMs: HOUR_MS })
    await whenCount(collect(queue), 1)
    await expect(deleteQueue(scene.name, options)).rejects.toMatchObject({ code: 'REFUSED' })
    await queue.close()
    expect(await deleteQueue(scene.name, options)).toBe(true)

    const next = await scene.open()
    expect(await next.counts()).toEqual(EMPTY)
    await next.add('new', { id: 'same' })
    const ran = collect(next)
    await until('the new job', () => expect(ran).toEqual(['new']))
  })
})

describe.concurrent('a worker', () => {
  test('keeps its rate limit, and the pause that a handler names', async (context) => {
    const queue = await sceneOf(context).open()
    await addAll(queue, numbered(5))
    const startsMs: number[] = []
    const handle = ({ value, attempt }: Job<string>): void => {
      startsMs.push(performance.now())
      if (value.endsWith('0') && attempt === 1) throw new RetryError('busy', { delayMs: 6_000 })
    }
    queue.work(handle, { concurrency: 5, pauseMs: HOUR_MS, rateLimit: { jobs: 2, perMs: 1_000 } })
    await whenCount(startsMs, 6)
    const [firstMs = NaN, , , , fifthMs = NaN, retryMs = NaN] = startsMs
    expect(fifthMs - firstMs).toBeGreaterThan(1_900)
    expect(retryMs - firstMs).toBeGreaterThanOrEqual(6_000)
  })

  test.for([-600_000, 600_000])(
    "keeps a delay although the adder's clock is off by %i ms, and its own the other way",
    async (offMs, context) => {
      const scene = sceneOf(context)
      const adder = await scene.open(withClockOffBy(offMs))
      const ran = collect(await scene.open(withClockOffBy(-offMs)))
      await adder.add('first')
      await whenCount(ran, 1)
      const addedMs = performance.now()
      await adder.add('delayed', { delayMs: 5_000 })
      await whenCount(ran, 2)
      expect(performance.now() - addedMs).toBeGreaterThanOrEqual(5_000)
    },
  )

  test('hands its job back at the deadline of close, without a failed attempt', async (context) => {
    const scene = sceneOf(context)
    const [queue, next] = [await scene.open(), await scene.open()]
    const jobs: Array<Job<string>> = []
    await queue.add('long')
    queue.work((job) => (jobs.push(job), new Promise(() => {})))
    await whenCount(jobs, 1)
    await queue.close({ timeoutMs: 100 })
    next.work((job) => jobs.push(job))
    await whenCount(jobs, 2)
    expect(jobs).toMatchObject([{ signal: { reason: { code: 'CLOSED' } } }, { attempt: 1 }])
  })

  test('runs a job once that computes for longer than its lock', async (context) => {
    const scene = sceneOf(context)
    const queue = await scene.open<Order>()
    const id = await queue.add({ to: 'compute', ms: LOCK_MS + 5_000 })
    const worker = scene.startWorker()
    await until('its end', () => expect(worker.ids('done')).toEqual([id]))
    await scene.whenUnfinished(0)
    expect([worker.ids('started'), await lettersOf(queue)]).toEqual([[id], []])
  })

  test('runs 3,000 jobs behind a long one, or on Apache Kafka reports that it cannot', async (context) => {
    const scene = sceneOf(context)
    const queue = await scene.open()
    const gate = scene.gate()
    const jobId = await queue.add('long')
    await addAll(queue, numbered(3_000))
    const ran: string[] = []
    queue.work(({ value }) => (value === 'long' ? gate.opened : ran.push(value)), {
      concurrency: 100,
    })
    if (testsApache) {
      await until('a report', () =>
        expect(scene.errors).toMatchObject([{ code: 'HELD_UP', jobId }]),
      )
      gate.open()
    }
    await whenCount(ran, 3_000)
  })

  test('does not start under the name of a consumer group', async (context) => {
    const scene = sceneOf(context)
    const commit = { topic: await scene.createSource(), partition: 0, offset: 0 }
    await until('a commit', async () => {
      const node = await scene.client.coordinator(scene.name)
      expect(await commitOffsets(node, outsider(scene.name), [commit])).toMatchObject([
        { errorCode: 0 },
      ])
    })
    await expect(scene.open()).rejects.toMatchObject({ code: 'UNSUITABLE' })
  })
})

// One at a time, because each starts brokers of its own.
describe('in an outage', () => {
  test('a worker takes no job while its topics lack replicas, however often it restarts', async (context) => {
    const scene = await Scene.withOwnCluster(context)
    const { client, name, broker } = scene
    const queue = await scene.open()
    for (const topic of [name, `${name}.delayed`, `dlq.${name}`]) {
      await client.alterTopic(topic, 'min.insync.replicas', '3')
    }
    // The coordinators' topics can only be created while all nodes run.
    const first = await scene.open()
    await queue.add('first')
    await whenCount(collect(first), 1)
    await first.close()
    await queue.add('job')
    await broker.stop()

    const ran = collect(queue)
    await until('a report', () => expect(scene.errors.join()).toContain('NOT_ENOUGH_REPLICAS'))
    for (let restart = 0; restart < 12; restart++) {
      const worker = await scene.open()
      worker.work(({ value }) => ran.push(value))
      await sleep(1_000)
      await worker.close()
    }
    expect(ran).toEqual([])
    await broker.start()
    await whenCount(ran, 1)
    expect([ran, await lettersOf(queue)]).toEqual([['job'], []])
  })

  test('a worker sets its queue up again on a broker that was wiped, and misses no new job', async (context) => {
    const scene = await Scene.withOwnBroker(context)
    const [queue, adder] = [await scene.open(), await scene.open()]
    const ran = collect(queue)
    await Promise.all([adder.add('old'), adder.add('old', { delayMs: 200, id: 'same' })])
    await whenCount(ran, 2)
    await scene.wipeBroker()
    await Promise.all([adder.add('new'), adder.add('new', { delayMs: 200 }), queue.add('new')])
    await adder.add('new', { id: 'same' })
    await whenCount(ran, 6)
    expect(ran.slice(2)).toEqual(['new', 'new', 'new', 'new'])
  })

  test('an add ends at its signal, and a job that was not yet sent is never stored', async (context) => {
    const scene = await Scene.withOwnBroker(context)
    const queue = await scene.open()
    await scene.broker.kill()
    const signal = AbortSignal.timeout(2_000)
    const [aborted, kept] = [queue.add('aborted', { signal }), queue.add('kept')]
    await expect(aborted).rejects.toSatisfy((error) => error === signal.reason)
    await scene.broker.start()
    await kept
    expect(await listed(queue, 'waiting')).toEqual(['kept'])
  })
})
