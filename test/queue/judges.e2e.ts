/** What a service expects of a job queue. At the depth `long`, each takes its real time. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'

import type { Job } from '#libraries/queue/package'
import { kafkaJars, startJavaTool } from '../harness/apache.ts'
import { byDepth } from '../harness/depth.ts'
import {
  addAll,
  lettersOf,
  LOCK_MS,
  numbered,
  Scene,
  sharedBroker,
  until,
  whenCount,
} from './scene.fixture.ts'
import type { Order, WorkerProcess } from './worker-process.fixture.ts'

const MINUTE_MS = 60_000

const sceneOf = sharedBroker()

/** A clock that runs so many times as fast as the real one. */
function fastClock(speed: number): () => number {
  const startMs = Date.now()
  return () => startMs + (Date.now() - startMs) * speed
}

describe.concurrent('judge', { tags: 'ci' }, () => {
  test("the guide's program runs: a job at once, and one after a minute", async (context) => {
    const now = fastClock(byDepth(30, 30, 1))
    const mails = await sceneOf(context).open<{ to: string }>({ now })
    const addedMs = now()
    await mails.add({ to: 'first@example.com' })
    await mails.add({ to: 'later@example.com' }, { delayMs: MINUTE_MS })
    const sent: Array<{ to: string; afterMs: number }> = []
    mails.work(({ value }) => sent.push({ ...value, afterMs: now() - addedMs }), {
      concurrency: 10,
    })

    await whenCount(sent, 2)
    await mails.close()
    expect(sent.map(({ to }) => to)).toEqual(['first@example.com', 'later@example.com'])
    expect(sent[1]?.afterMs).toBeGreaterThanOrEqual(MINUTE_MS)
  })

  test(
    "in one group with Java's KafkaShareConsumer, each job is done by one of the two",
    { tags: 'long' },
    async (context) => {
      const scene = sceneOf(context)
      const queue = await scene.open()
      const program = join(import.meta.dirname, 'ShareWorker.java')
      const jars = await kafkaJars('newest')
      const java = startJavaTool(program, [scene.broker.bootstrap, scene.name], { jars })
      context.onTestFinished(async () => {
        await java.stop()
      })
      const added: string[] = []
      const byNode: string[] = []
      const byJava: string[] = []
      java.onLine((line) => byJava.push(...(line.match(/(?<=^done ").*(?="$)/) ?? [])))
      const handle = ({ value, attempt }: Job<string>): void => {
        if (value.endsWith('7') && attempt === 1) throw new Error('either may get the retry')
        byNode.push(value)
      }
      queue.work(handle, { concurrency: 5 })

      await until('a share for both', async () => {
        const values = numbered(20, `after ${added.length}`)
        added.push(...values)
        await addAll(queue, values)
        expect(Math.min(byNode.length, byJava.length)).toBeGreaterThan(500)
      })
      await until('all jobs', () => expect(new Set([...byNode, ...byJava]).size).toBe(added.length))
      await scene.whenUnfinished(0)
      expect([...byNode, ...byJava].toSorted()).toEqual(added.toSorted())
      await context.annotate(`Node has done ${byNode.length} jobs, and Java ${byJava.length}`)
    },
  )

  test('under kills of workers and the leader, each confirmed job ends as done or as a dead letter', async (context) => {
    const scene = await Scene.withOwnBroker(context)
    const queue = await scene.open<Order>()
    // A pause would wait 45 s for the levels of a killed worker.
    const options = { concurrency: 5, attempts: 3, pauseMs: byDepth(0, 0, 200) }
    const workers: WorkerProcess[] = []
    const confirmed = new Map<string, Order>()
    const addSome = () =>
      Promise.allSettled(
        Array.from({ length: 40 }, async (_, index) => {
          const order: Order = {
            to: (['fail', 'fail once'] as const)[index % 10] ?? 'succeed',
            ms: 20,
          }
          confirmed.set(await queue.add(order), order)
        }),
      )
    const whenBusy = async (worker: WorkerProcess): Promise<void> => {
      const count = worker.ids('done').length
      await addSome()
      await until('progress', () => expect(worker.ids('done').length).toBeGreaterThan(count))
    }

    for (let round = 0; round < byDepth(1, 1, 8); round += 1) {
      const worker = scene.startWorker(options)
      workers.push(worker)
      await whenBusy(worker)
      if (round % 4 === 0) {
        const adding = addSome()
        await scene.broker.kill()
        await scene.broker.start()
        await adding
        await whenBusy(worker)
      }
      await worker.kill()
    }
    workers.push(scene.startWorker(options))

    await until('the end of all jobs', async () => {
      const done = new Set(workers.flatMap((worker) => worker.ids('done')))
      const dead = new Set((await lettersOf(queue)).map(({ id }) => id))
      expect([...confirmed].filter(([id]) => !done.has(id) && !dead.has(id))).toEqual([])
    })
    for (const { value, error } of await lettersOf(queue)) {
      expect(error).toMatch(value?.to === 'fail' ? /as ordered|interrupted/ : /interrupted/)
    }
    expect(confirmed.size).toBeGreaterThanOrEqual(80)
    await context.annotate(`${confirmed.size} jobs were confirmed`)
  })

  test('a dependency that is down for a minute kills no job', async (context) => {
    const now = fastClock(byDepth(15, 15, 1))
    const queue = await sceneOf(context).open({ now })
    const values = numbered(byDepth(5, 5, 100))
    await addAll(queue, values)
    const done: string[] = []
    let backMs: number | undefined
    let attemptMax = 0
    const send = ({ value, attempt }: Job<string>): void => {
      attemptMax = Math.max(attemptMax, attempt)
      if (now() < (backMs ??= now() + MINUTE_MS)) throw new Error('connection refused')
      done.push(value)
    }
    queue.work(send, { concurrency: 10 })

    await whenCount(done, values.length)
    expect(done.toSorted()).toEqual(values)
    // The first six pauses add up to 63 s.
    expect(attemptMax).toBeLessThanOrEqual(7)
    expect(await lettersOf(queue)).toEqual([])
  })

  test('ten clean restarts of a worker repeat no job', async (context) => {
    const scene = sceneOf(context)
    const queue = await scene.open<Order>()
    const orders = Array.from({ length: 30 }, (_, index): Order => ({
      to: 'succeed',
      ms: 5 * index,
    }))
    const [added, started]: [string[], string[]] = [[], []]
    for (let round = 0; round < byDepth(2, 2, 10); round += 1) {
      added.push(...(await addAll(queue, orders)))
      const worker = scene.startWorker({ concurrency: 5 })
      await until('progress', () => expect(worker.ids('done')).not.toEqual([]))
      await worker.stop()
      expect(worker.ids('done').toSorted()).toEqual(worker.ids('started').toSorted())
      started.push(...worker.ids('started'))
    }
    queue.work(({ id }) => started.push(id), { concurrency: 50 })

    await whenCount(started, added.length)
    await scene.whenUnfinished(0)
    expect(started.toSorted()).toEqual(added.toSorted())
  })

  // Trap 11 is its short form.
  test('a job of three lock periods runs once', { tags: 'long' }, async (context) => {
    const scene = sceneOf(context)
    const queues = [await scene.open(), await scene.open()] as const
    const events: string[] = []
    const handle = async ({ value, signal }: Job<string>): Promise<void> => {
      events.push(`${value} starts`)
      if (value === 'long') await sleep(3 * LOCK_MS + 1_000, null, { signal })
      events.push(`${value} is done`)
    }
    // The short ones share its batch, and a broker then tracks each record's lock alone.
    await addAll(queues[0], ['before', 'long', 'after'])
    for (const queue of queues) queue.work(handle, { concurrency: 3 })

    await whenCount(events, 6)
    await scene.whenUnfinished(0)
    expect(events.filter((it) => it.startsWith('long'))).toEqual(['long starts', 'long is done'])
    expect(await scene.recordCount()).toBe(3)
  })

  // Trap 9 is its short form.
  test(
    'a worker goes on after the cluster was away for five minutes',
    { tags: 'long' },
    async (context) => {
      const scene = await Scene.withOwnBroker(context)
      const queue = await scene.open()
      const done = new Set<string>()
      queue.work(({ value }) => done.add(value))
      await queue.add('before')
      await until('the first job', () => expect(done).toContain('before'))
      await queue.add('due meanwhile', { delayMs: 2 * MINUTE_MS })

      await scene.broker.kill()
      const away = sleep(5 * MINUTE_MS)
      await expect(queue.add('meanwhile')).rejects.toMatchObject({ code: 'UNAVAILABLE' })
      await away
      expect(new Set(scene.errors.map(({ code }) => code))).toEqual(new Set(['UNAVAILABLE']))
      await scene.broker.start()

      await queue.add('after')
      await until('the others', () =>
        expect(done).toEqual(new Set(['before', 'due meanwhile', 'after'])),
      )
    },
  )
})
