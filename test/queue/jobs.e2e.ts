/** What becomes of jobs that crash, wait, come from elsewhere, or are done. */
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'

import { describeConfigsAt, updateFeatures } from '#client/admin'
import type { Job } from '#libraries/queue/package'
import { testsApache } from '../harness/broker.ts'
import { highwater } from '../harness/cli.ts'
import { byDepth, isLong } from '../harness/depth.ts'
import { ManualProducer } from '../harness/transactions.ts'
import {
  addAll,
  HOUR_MS,
  lettersOf,
  numbered,
  Scene,
  sharedBroker,
  until,
  whenCount,
  whenLetters,
} from './scene.fixture.ts'
import type { Order } from './worker-process.fixture.ts'

const MIB = 1024 * 1024

const sceneOf = sharedBroker()

describe.concurrent('jobs', { tags: 'ci' }, () => {
  test('one that keeps crashing its process becomes a dead letter, and its neighbours get done', async (context) => {
    const scene = sceneOf(context)
    const queue = await scene.open<Order>()
    const neighbour: Order = { to: 'succeed', ms: 50 }
    const orders: Order[] = [neighbour, neighbour, { to: 'crash' }, neighbour, neighbour, neighbour]
    const ids = await addAll(queue, orders)
    const [culprit] = ids.splice(2, 1)
    const workers = [scene.startWorker({ concurrency: 4 })]
    const idsOf = (event: 'started' | 'done') => workers.flatMap((worker) => worker.ids(event))

    await until('the end of all jobs', async () => {
      // As a supervisor would.
      if (workers.length < 15 && !workers.some(({ isRunning }) => isRunning)) {
        workers.push(scene.startWorker({ concurrency: 4 }))
      }
      expect(new Set(idsOf('done'))).toEqual(new Set(ids))
      expect(await lettersOf(queue)).not.toEqual([])
    })
    await scene.whenUnfinished(0)
    const letters = await lettersOf(queue)
    expect(letters).toMatchObject([{ id: culprit, value: { to: 'crash' }, attempts: 0 }])
    expect(letters[0]?.error).toContain('interrupted 5 times')
    expect(idsOf('started').filter((id) => id === culprit).length).toBeGreaterThanOrEqual(5)
    // The neighbours were in those crashes.
    expect(idsOf('started').filter((id) => id === ids[0]).length).toBeGreaterThan(1)
  })

  test('one that cannot be decoded becomes a dead letter with its bytes, and meets no handler', async (context) => {
    const scene = sceneOf(context)
    const queue = await scene.open()
    await scene.client.mustWrite(scene.name, '{"cut')
    await queue.add('whole')
    const done: string[] = []
    queue.work(({ value }) => done.push(value))

    const [letter] = await whenLetters(queue, 1)
    expect(letter).toMatchObject({ value: undefined, bytes: Buffer.from('{"cut') })
    expect(letter?.error).toMatch(/Cannot decode the job, because of SyntaxError/)
    await scene.whenUnfinished(0)
    expect(done).toEqual(['whole'])
  })

  test("an existing topic's records run from its start, and their retries leave it as it is", async (context) => {
    const scene = sceneOf(context)
    const topic = await scene.createSource({})
    const producer = await ManualProducer.start(scene.client, scene.name, topic)
    await producer.send('ann:"good"', 'ann:"flaky"')
    await producer.end('commit')
    const before = await scene.logs(topic)
    await expect(scene.open({ topic })).rejects.toThrow('allowRetention')

    const queue = await scene.open({ topic, allowRetention: true })
    const runs: Array<Job<string>> = []
    const handle = (job: Job<string>): void => {
      runs.push(job)
      if (job.value === 'flaky' && job.attempt === 1) throw new Error('not yet')
    }
    queue.work(handle, { pauseMs: 100 })
    await whenCount(runs, 3)
    await scene.whenUnfinished(0)
    expect(runs.map(({ key, value, attempt }) => `${String(key)} ${value} ${attempt}`)).toEqual([
      'ann good 1',
      'ann flaky 1',
      'ann flaky 2',
    ])
    expect(runs[1]?.id).toBe(runs[2]?.id)
    expect(runs[0]?.id).not.toBe(runs[1]?.id)
    expect(await scene.logs(topic)).toEqual(before)
  })

  test('finished ones are deleted, and those that run or wait are not', async (context) => {
    const scene = sceneOf(context)
    const [first, second] = [await scene.open(), await scene.open()]
    const gate = scene.gate()
    // A broker frees its disk by whole segments, and Apache Kafka only every five minutes.
    const finished = numbered(80, 'x'.repeat(byDepth(1, 1, MIB / 2)))
    await first.add('in an hour', { delayMs: HOUR_MS })
    await first.add('moved', { delayMs: 200 })
    await addAll(first, finished)
    const done: string[] = []
    first.work(({ value }) => done.push(value), { concurrency: 10 })
    await whenCount(done, 81)
    await first.close()

    // Apache Kafka stores a group's start as it was before the latest acknowledgement.
    await addAll(second, ['quick', 'running', 'waiting'])
    second.work(({ value }) => (done.push(value), value === 'running' && gate.opened))
    const delayed = async () => (await scene.logs(`${scene.name}.delayed`)).map(sizeOf)
    await until('the deletion', async () => {
      expect((await scene.logs())[0]?.start).toBeGreaterThanOrEqual(81)
      expect((await delayed()).filter(Boolean)).toEqual([1])
    })
    if (isLong) {
      const folder = join(scene.broker.logDir, `${scene.name}-0`)
      await until('free disk', () => expect(segmentBytes(folder)).toBeLessThan(17 * MIB), 420_000)
    }
    expect((await scene.logs())[0]?.start).toBeLessThanOrEqual(82)
    gate.open()
    await second.close()

    const later = await scene.open({ now: () => Date.now() + HOUR_MS })
    later.work(({ value }) => done.push(value))
    await until('the others', () =>
      expect(done).toEqual(expect.arrayContaining(['waiting', 'in an hour'])),
    )
  })

  test("the broker's own letter, with share.version 2, is listed and can be retried", async (context) => {
    // A new cluster of Apache Kafka has that level.
    const scene = testsApache ? sceneOf(context) : await Scene.withOwnBroker(context)
    const { client, name, broker } = scene
    await (await scene.open()).add('rejected')
    await updateFeatures(client, [{ name: 'share.version', level: 2 }], 'upgrade', false)
    await until('a queue that has seen the level', async () => {
      await scene.open()
      const settings = await describeConfigsAt(await client.any(), { kind: 'group', name })
      expect(settings.map(({ value }) => value)).toContain(`dlq.${name}`)
    })
    const member = ['--group', name, '--group-type', 'share', '--count', '1', '--ack', 'reject']
    const rejection = await highwater([
      'consume',
      name,
      ...member,
      '--force',
      '-b',
      broker.bootstrap,
    ])
    expect(rejection).toMatchObject({ code: 0, stdout: '"rejected"\n' })

    const queue = await scene.open()
    const [letter] = await whenLetters(queue, 1)
    expect(letter?.value).toBe('rejected')
    expect(letter?.error).toContain(`The broker has dead-lettered offset 0 of ${name}-0`)
    expect(await queue.retryDeadLetters([String(letter?.id)])).toBe(1)
    const runs: Array<Job<string>> = []
    queue.work((job) => runs.push(job))
    await whenCount(runs, 1)
    expect(runs).toMatchObject([{ id: letter?.id, value: 'rejected', attempt: 1, headers: [] }])
    expect(await lettersOf(queue)).toEqual([])
  })

  // The judges kill Apache Kafka, each start of which is dear.
  if (!testsApache) {
    test('delays and pauses survive a kill -9, and end no sooner for it', async (context) => {
      const scene = await Scene.withOwnBroker(context)
      const adder = await scene.open<Order>()
      const delayed = await adder.add({ to: 'succeed' }, { delayMs: HOUR_MS })
      const paused = await adder.add({ to: 'fail once' })
      const worker = scene.startWorker({ pauseMs: HOUR_MS })
      await until('the failure', () => expect(worker.ids('failed')).toEqual([paused]))
      await scene.whenUnfinished(0)
      // The levels of a killed worker go to the next one only after 45 s.
      await (isLong ? worker.kill() : worker.stop())
      await scene.broker.kill()
      await scene.broker.start()

      let skippedMs = 0
      const queue = await scene.open<Order>({ now: () => Date.now() + skippedMs })
      const runs: string[] = []
      queue.work(({ id, attempt }) => runs.push(`${id} ${attempt}`))
      const soon = await queue.add({ to: 'succeed' }, { delayMs: 500 })
      await whenCount(runs, 1)
      await scene.whenUnfinished(0)
      expect(runs.splice(0)).toEqual([`${soon} 1`])
      // Jitter has added up to a quarter to the pause.
      skippedMs = 1.25 * HOUR_MS
      await whenCount(runs, 2)
      expect(runs.toSorted()).toEqual([`${delayed} 1`, `${paused} 2`])
    })
  }
})

function sizeOf({ start, end }: { readonly start: number; readonly end: number }): number {
  return end - start
}

function segmentBytes(folder: string): number {
  return readdirSync(folder)
    .filter((name) => name.endsWith('.log'))
    .reduce((sum, name) => sum + statSync(join(folder, name)).size, 0)
}
