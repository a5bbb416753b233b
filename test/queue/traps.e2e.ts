/** Twelve ways in which a plain consumer of a share group loses, repeats or holds up jobs. */
import { once } from 'node:events'
import { describe, expect, test, vi } from 'vitest'

import { ShareAcknowledgeRequest, ShareFetchRequest } from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import { alterConfigs, describeGroup } from '#client/admin'
import { FinalError } from '#libraries/queue/package'
import type { Job } from '#libraries/queue/package'
import { testsApache } from '../harness/broker.ts'
import { byDepth } from '../harness/depth.ts'
import { ManualProducer } from '../harness/transactions.ts'
import {
  addAll,
  HOUR_MS,
  lettersOf,
  LOCK_MS,
  numbered,
  outlastLock,
  Scene,
  sharedBroker,
  until,
  whenCount,
  whenLetters,
} from './scene.fixture.ts'
import type { Order } from './worker-process.fixture.ts'

/** A partition gives out 2,000 records from its oldest unfinished one. Apache Kafka can overshoot that. */
const BEYOND_WINDOW = 3_000

const sceneOf = sharedBroker()
const sends = vi.spyOn(NodeConnection.prototype, 'send')

interface Sent {
  readonly groupId?: string
  readonly maxWaitMs?: number
  readonly isRenewAck?: boolean
}

/** The requests of one kind that a scene's workers have sent so far. */
function sent({ name }: Scene, kind: unknown): Array<Sent & { connection: NodeConnection }> {
  return sends.mock.calls.flatMap(([request, , draft], index) =>
    request === kind && (draft as Sent).groupId === name
      ? [{ ...(draft as Sent), connection: sends.mock.contexts[index] as NodeConnection }]
      : [],
  )
}

function setGroup({ client, name }: Scene, key: string, value: string): Promise<unknown> {
  return alterConfigs(client, { kind: 'group', name }, [{ name: key, value }], false)
}

describe.concurrent('trap', { tags: 'ci' }, () => {
  test('1, a release has no pause: pauses grow, and attempts outnumber deliveries', async (context) => {
    const queue = await sceneOf(context).open()
    const startsMs: number[] = []
    await queue.add('hopeless')
    const fail = (): never => {
      startsMs.push(Date.now())
      throw new Error('down')
    }
    queue.work(fail, { attempts: 12, pauseMs: 1 })

    expect(await whenLetters(queue, 1)).toMatchObject([{ attempts: 12 }])
    expect(startsMs).toHaveLength(12)
    for (const [index, startMs] of startsMs.slice(1).entries()) {
      expect(startMs - Number(startsMs[index])).toBeGreaterThanOrEqual(2 ** index)
    }
  })

  test('2, one unfinished job stops its partition: not one that hangs, nor one that pauses', async (context) => {
    const queue = await sceneOf(context).open()
    const others = numbered(BEYOND_WINDOW)
    await addAll(queue, ['hangs', 'fails', ...others])
    const done: string[] = []
    const reasons: unknown[] = []
    const handle = async ({ value, signal }: Job<string>): Promise<void> => {
      if (value === 'fails') throw new Error('down')
      if (value !== 'hangs') return void done.push(value)
      signal.addEventListener('abort', () => reasons.push(signal.reason))
      await new Promise(() => {})
    }
    queue.work(handle, { concurrency: 200, pauseMs: HOUR_MS, timeoutMs: 2_000 })

    await whenCount(done, others.length)
    await whenCount(reasons, 1)
    expect(done.toSorted()).toEqual(others)
    expect(reasons).toMatchObject([{ code: 'TIMED_OUT' }])
    expect(await lettersOf(queue)).toEqual([])
  })

  test('3, every acquisition counts: a busy worker fetches nothing ahead', async (context) => {
    const scene = sceneOf(context)
    const [busy, other] = [await scene.open(), await scene.open()]
    const gate = scene.gate()
    const values = numbered(20)
    await addAll(busy, values)
    const [held, done]: [string[], string[]] = [[], []]
    busy.work(({ value }) => (held.push(value), gate.opened), { concurrency: 2 })
    await whenCount(held, 2)
    other.work(({ value }) => done.push(value))

    await scene.whenUnfinished(2)
    expect([...held, ...done].toSorted()).toEqual(values)
    expect(await scene.recordCount()).toBe(20)
  })

  test('3, every acquisition counts: an idle session does not keep the only slot', async (context) => {
    const scene = sceneOf(context)
    const topic = await scene.createSource()
    const queue = await scene.open({ topic })
    const done: string[] = []
    queue.work(({ value }) => done.push(value))

    // Each topic has its own session, and they are idle in turns.
    for (const [index, value] of numbered(4).entries()) {
      await (index % 2 ? queue.add(value) : scene.client.mustWrite(topic, JSON.stringify(value)))
      await whenCount(done, index + 1)
    }
    expect(done).toEqual(numbered(4))
    expect(await scene.recordCount()).toBe(2)
  })

  test('4, an acknowledgement waits behind a fetch: fetches are short while a job runs', async (context) => {
    const scene = sceneOf(context)
    const queue = await scene.open()
    const gate = scene.gate()
    const fetchCounts: number[] = []
    await queue.add('slow')
    const hold = (): Promise<void> => {
      fetchCounts.push(sent(scene, ShareFetchRequest).length)
      return gate.opened
    }
    queue.work(hold, { concurrency: 2 })
    await whenCount(fetchCounts, 1)

    const fetches = () => sent(scene, ShareFetchRequest).slice(fetchCounts[0])
    await until('fetches for the free slot', () => expect(fetches().length).toBeGreaterThan(3))
    for (const { maxWaitMs } of fetches()) expect(maxWaitMs).toBeLessThanOrEqual(100)
    gate.open()
    await scene.whenUnfinished(0)
  })

  test('5, the defaults lose jobs: those from before the first worker run, aborted ones do not', async (context) => {
    const scene = sceneOf(context)
    const adder = await scene.open()
    await adder.add('early')
    await adder.close()
    const producer = await ManualProducer.start(scene.client, scene.name, scene.name)
    await producer.send('key:"aborted"', 'key:"aborted too"')
    await producer.end('abort')
    await producer.send('key:"committed"')
    await producer.end('commit')

    const queue = await scene.open()
    await queue.add('last')
    const done: string[] = []
    queue.work(({ value }) => done.push(value))
    await until('the last job', () => expect(done).toContain('last'))
    await scene.whenUnfinished(0)
    expect(done).toEqual(['early', 'committed', 'last'])
    expect(await lettersOf(queue)).toEqual([])
  })

  test('5, the defaults lose jobs: a queue does not open with a setting that would', async (context) => {
    const scene = sceneOf(context)
    const { client, name } = scene
    const whenRefused = (naming: string) =>
      until(`a refusal of ${naming}`, () =>
        expect(scene.open()).rejects.toMatchObject({
          code: 'UNSUITABLE',
          message: expect.stringContaining(naming) as unknown,
        }),
      )
    // On Apache Kafka, an open queue would restore the settings.
    await (await scene.open()).close()
    for (const topic of [name, `${name}.delayed`, `dlq.${name}`]) {
      await client.alterTopic(topic, 'retention.ms', '604800000')
      await whenRefused(`topic '${topic}' has retention.ms=604800000`)
      await client.alterTopic(topic, 'retention.ms', '-1')
    }
    await setGroup(scene, 'share.auto.offset.reset', 'latest')
    await whenRefused('share.auto.offset.reset=earliest')
  })

  test("6, the broker's dead letter has no room for the error: the worker's has", async (context) => {
    const scene = sceneOf(context)
    const queue = await scene.open<{ to: string }>()
    const id = await queue.add({ to: 'nobody' })
    queue.work(function sendMail() {
      throw new FinalError('no such mailbox', { cause: new Error('550') })
    })

    const [letter] = await whenLetters(queue, 1)
    expect(letter).toMatchObject({ id, value: { to: 'nobody' }, attempts: 1 })
    expect(letter?.error).toBe('FinalError: no such mailbox, because of Error: 550')
    expect(letter?.stack).toContain('sendMail')
    await scene.whenUnfinished(0)
    // With share.version 2, a reject would have added the broker's letter.
    expect(await lettersOf(queue)).toHaveLength(1)
  })

  test('7, a lock can end under a running handler: a lost connection aborts its signal', async (context) => {
    const scene = sceneOf(context)
    const queue = await scene.open()
    const gate = scene.gate()
    const id = await queue.add('cut off')
    const runs: Array<Job<string>> = []
    // The first run returns when it is aborted, which must not count as done.
    queue.work(
      (job) => runs.push(job) > 1 || Promise.race([once(job.signal, 'abort'), gate.opened]),
    )
    await whenCount(runs, 1)
    sent(scene, ShareFetchRequest).at(-1)?.connection.close()

    await whenCount(runs, 2)
    await scene.whenUnfinished(0)
    expect(runs.map((job) => [job.id, job.signal.aborted])).toEqual([
      [id, true],
      [id, false],
    ])
    expect(runs[0]?.signal.reason).toMatchObject({ code: 'LOCK_LOST' })
  })

  test(
    '7, a lock can end under a running handler: so does a blocked event loop',
    { tags: 'long' },
    async (context) => {
      const scene = sceneOf(context)
      const queue = await scene.open<Order>()
      const id = await queue.add({ to: 'block', ms: 2 * LOCK_MS })
      const blocked = scene.startWorker()
      await until('the start', () => expect(blocked.ids('started')).toEqual([id]))
      const done: string[] = []
      queue.work((job) => done.push(job.id))

      await until('the abort', () => expect(blocked.ids('LOCK_LOST')).toEqual([id]))
      await whenCount(done, 1)
      await scene.whenUnfinished(0)
      expect(done).toEqual([id])
    },
  )

  test('8, closing releases all that is held: a close waits for its jobs, and starts no more', async (context) => {
    const scene = sceneOf(context)
    const [closing, other] = [await scene.open(), await scene.open()]
    const gate = scene.gate()
    await closing.add('running')
    const events: string[] = []
    const hold = async ({ value, signal }: Job<string>): Promise<void> => {
      events.push(`${value} starts`)
      await gate.opened
      events.push(signal.aborted ? 'aborted' : 'done')
    }
    closing.work(hold)
    await whenCount(events, 1)
    const closed = closing.close().then(() => events.push('closed'))
    await other.add('next')
    other.work(({ value }) => events.push(`the other has ${value}`))
    await whenCount(events, 2)
    await outlastLock()

    gate.open()
    await closed
    await scene.whenUnfinished(0)
    expect(events).toEqual(['running starts', 'the other has next', 'done', 'closed'])
    expect(await scene.recordCount()).toBe(2)
  })

  test('8, closing releases all that is held: a job keeps its lock when its partition moves', async (context) => {
    const scene = sceneOf(context)
    const [first, second] = [await scene.open({ partitions: 2 }), await scene.open()]
    const gate = scene.gate()
    await addAll(first, ['one', 'other'])
    const held: Array<Job<string>> = []
    const repeated: string[] = []
    first.work((job) => (held.push(job), gate.opened), { concurrency: 2 })
    await whenCount(held, 2)
    second.work(({ value }) => repeated.push(value))
    await until('a partition for each', async () => {
      const { members } = await describeGroup(scene.client, scene.name)
      expect(members.map(({ partitions }) => partitions.length)).toEqual([1, 1])
    })
    await outlastLock()

    gate.open()
    await scene.whenUnfinished(0)
    expect(held.map(({ signal }) => signal.aborted)).toEqual([false, false])
    expect(repeated).toEqual([])
    expect(await scene.recordCount()).toBe(2)
  })

  // The judges kill Apache Kafka, each start of which is dear.
  if (!testsApache) {
    test('9, the delivery count is no number of attempts: the last attempt survives a new leader', async (context) => {
      const scene = await Scene.withOwnBroker(context)
      const queue = await scene.open()
      const gate = scene.gate()
      await queue.add('unlucky')
      const attempts: number[] = []
      const handle = async ({ attempt, signal }: Job<string>): Promise<void> => {
        const runCount = attempts.push(attempt)
        if (runCount === 2) await Promise.race([once(signal, 'abort'), gate.opened])
        if (runCount < 3) throw new Error('not this time')
      }
      queue.work(handle, { attempts: 2, pauseMs: 0 })
      await whenCount(attempts, 2)
      await scene.whenUnfinished(1)
      await scene.broker.kill()
      await scene.broker.start()

      await whenCount(attempts, 3)
      await scene.whenUnfinished(0)
      expect(attempts).toEqual([1, 2, 2])
      expect(await lettersOf(queue)).toEqual([])
    })
  }

  test('10, a member gets only its partitions: all workers share the one of a default queue', async (context) => {
    const scene = sceneOf(context)
    const queues = [await scene.open(), await scene.open(), await scene.open()] as const
    const gate = scene.gate()
    await addAll(queues[0], numbered(3))
    const held: string[] = []
    for (const queue of queues) queue.work(({ value }) => (held.push(value), gate.opened))

    await whenCount(held, 3)
    expect(held.toSorted()).toEqual(numbered(3))
    expect(await scene.logs()).toHaveLength(1)
  })

  test('10, a member gets only its partitions: a burst is spread over several', async (context) => {
    const scene = sceneOf(context)
    await addAll(await scene.open({ partitions: 3 }), numbered(30))
    expect((await scene.logs()).map(({ end }) => end)).toEqual([10, 10, 10])
  })

  test('11, renewing needs the broker: a group that forbids it is refused', async (context) => {
    const scene = sceneOf(context)
    await setGroup(scene, 'share.renew.acknowledge.enable', 'false')
    await until('the refusal', () =>
      expect(scene.open()).rejects.toThrow('share.renew.acknowledge.enable=true'),
    )
  })

  test("11, renewing needs the broker: a job keeps a lock of the group's own length", async (context) => {
    const scene = sceneOf(context)
    // The shortest and the longest that a broker allows.
    const lockMs = byDepth(15_000, 15_000, 60_000)
    await setGroup(scene, 'share.record.lock.duration.ms', String(lockMs))
    const queue = await scene.open()
    const gate = scene.gate()
    await queue.add('slow')
    const runs: Array<Job<string>> = []
    const startMs = performance.now()
    queue.work((job) => (runs.push(job), gate.opened))
    const renewals = () => sent(scene, ShareAcknowledgeRequest).filter((it) => it.isRenewAck)
    const count = byDepth(1, 1, 4)
    await until('renewals', () => expect(renewals().length).toBeGreaterThanOrEqual(count))
    expect(performance.now() - startMs).toBeGreaterThan((count * lockMs) / 4)

    gate.open()
    await scene.whenUnfinished(0)
    expect(runs.map(({ signal }) => signal.aborted)).toEqual([false])
    expect(await scene.recordCount()).toBe(1)
  })

  test('12, handlers must be safe to repeat: the id lasts through a delay, a retry and a letter', async (context) => {
    const queue = await sceneOf(context).open()
    const id = await queue.add('stubborn', { delayMs: 300 })
    const runs: string[] = []
    const handle = (job: Job<string>): void => {
      if (runs.push(`${job.id} ${job.attempt}`) < 3) throw new Error('not yet')
    }
    queue.work(handle, { attempts: 2, pauseMs: 100 })
    expect(await whenLetters(queue, 1)).toMatchObject([{ id }])
    expect(await queue.retryDeadLetters([id])).toBe(1)

    await whenCount(runs, 3)
    expect(runs).toEqual([`${id} 1`, `${id} 2`, `${id} 1`])
    expect(await lettersOf(queue)).toEqual([])
  })
})

// It changes what all connections see, so it runs alone.
test(
  'trap 11, renewing needs the broker: one without version 2 of ShareFetch is refused',
  { tags: 'ci' },
  async (context) => {
    const versions = vi.spyOn(NodeConnection.prototype, 'versionOf').mockReturnValue(1)
    context.onTestFinished(() => versions.mockRestore())
    await expect(sceneOf(context).open()).rejects.toThrow('the broker cannot renew locks')
  },
)
