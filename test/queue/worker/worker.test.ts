/** A worker whose handler, process or cluster misbehaves, and what a program can ask of it. */
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { NodeConnection } from '#kafka/rpc'
import { groupOffsets } from '#client/admin'
import { ShareSession } from '#client/consumer'
import { commitOffsets, outsider } from '../../../src/client/offsets/commit.ts'
import type { QueueError } from '../../../src/libraries/queue/errors.ts'
import { RetryError } from '../../../src/libraries/queue/errors.ts'
import { newJob } from '../../../src/libraries/queue/storage/job-record.ts'
import { JobStore } from '../../../src/libraries/queue/storage/job-store.ts'
import { layoutOf } from '../../../src/libraries/queue/storage/layout.ts'
import { failureOf, inWorld, lettersOf, QueueWorld } from '../queue-world.fixture.ts'
import { Program } from './program.fixture.ts'

const never = (): Promise<never> => new Promise(() => {})

async function unfinishedCount(world: QueueWorld): Promise<number | undefined> {
  const client = world.client()
  const [offset] = await groupOffsets(client, { group: 'q', kind: 'share' })
  await client.close()
  return offset?.lag
}

describe('no job is lost', { tags: 'ci' }, () => {
  it('a worker takes no job while its topics lack replicas, however often it restarts', () => {
    const world = new QueueWorld()
    const settings = { 'default.replication.factor': '2', 'min.insync.replicas': '2' }
    return world.run(async () => {
      await world.start(1, settings)
      // This puts the coordinators on the node that stays.
      await world.client().coordinator('any')
      await world.start(2, settings)
      const adder = await world.open<string>('q')
      const id = await adder.add('job')
      await world.node(2).running.stop()
      const runs: string[] = []
      for (let restart = 0; restart < 12; restart++) {
        const program = new Program(world)
        ;(await program.open()).work((job) => (runs.push(job.id), never()))
        await world.sleep(restart === 0 ? 7_000 : 1_000)
        program.process.kill()
      }
      expect(runs).toEqual([])
      expect(world.reports.at(-1)?.message).toMatch(/write to topic 'q'.*NOT_ENOUGH_REPLICAS/)

      adder.work((job) => runs.push(job.id))
      await world.start(2, settings)
      await world.until(() => runs.length > 0)
      expect(runs).toEqual([id])
    })
  })

  it(
    'a job that the broker gives up is a dead letter with its id, on a cluster with default features',
    inWorld(async (world) => {
      const queue = await world.open<string>('q')
      const worker = await world.open<string>('q')
      await queue.add('first')
      await new Promise((resolve) => {
        worker.work(resolve)
      })
      await worker.close()
      const id = await queue.add('unlucky')
      const client = world.client()
      const partition = { topic: 'q', topicId: (await client.topic('q')).topicId, partition: 0 }
      for (let delivery = 0; delivery < 10; delivery++) {
        const session = new ShareSession(await client.node(1, 'share'), 'q', 'dies')
        await session.fetch([partition], 1, 1_000)
        await session.close()
      }
      await world.sleep(1_000)
      expect(await lettersOf(queue)).toMatchObject([{ id, value: 'unlucky' }])
    }),
  )

  it(
    'a queue does not open under the name of a consumer group, and creates nothing',
    inWorld(async (world) => {
      const client = world.client()
      await world.open('other')
      const commit = { topic: 'other', partition: 0, offset: 0 }
      const node = await client.coordinator('q')
      while ((await commitOffsets(node, outsider('q'), [commit]))[0]?.errorCode !== 0) {
        await world.sleep(100)
      }
      const failure = await failureOf(world.open('q'))
      expect(failure?.code).toBe('UNSUITABLE')
      expect(failure?.message).toContain("group 'q' exists as a classic group")
      expect((await client.metadata(['q.delayed'])).topics[0]?.partitions).toEqual([])
    }),
  )

  it(
    'a worker sets its queue up again on a broker that was wiped, and misses no new job',
    inWorld(async (world) => {
      const [queue, adder] = [await world.open<string>('q'), await world.open<string>('q')]
      const ran: string[] = []
      queue.work(({ value }) => ran.push(value))
      await adder.add('old', { delayMs: 200 })
      await adder.add('old')
      await world.until(() => ran.length === 2)
      world.node(1).kill()
      await world.start(1, { 'log.dirs': '/empty' })
      await Promise.all([adder.add('new'), adder.add('new', { delayMs: 200 }), queue.add('new')])
      await world.until(() => ran.length === 5)
      await queue.close()
      expect(ran.slice(2)).toEqual(['new', 'new', 'new'])
    }),
  )
})

describe('a handler that blocks the event loop beyond its lock', { tags: 'ci' }, () => {
  const BLOCK_MS = 35_000

  it.each([
    ['returns', 1, 0],
    ['waits for something and returns', 1, 2_000],
    ['returns beside a second worker', 2, 0],
  ])('and %s runs once in each worker', (_, workerCount, waitMs) =>
    inWorld(async (world) => {
      const adder = await world.open<string>('q')
      await adder.add('report')
      let runCount = 0
      for (const program of Array.from({ length: workerCount }, () => new Program(world))) {
        ;(await program.open()).work(async ({ signal }) => {
          runCount += 1
          program.block(BLOCK_MS)
          // The first timer ends with the block.
          if (waitMs > 0) await program.sleep(1).then(() => program.sleep(waitMs))
          signal.throwIfAborted()
        })
      }
      await world.sleep((workerCount + 1) * BLOCK_MS + 10_000)
      expect([runCount, await unfinishedCount(world)]).toEqual([workerCount, 0])
      expect(await lettersOf(adder)).toEqual([])
    })(),
  )

  it(
    'and returns does not make a later job with the same id count as done',
    inWorld(async (world) => {
      await world.open('q')
      const limits = { jobBytesMax: 10_000, deadLetterBytesMax: 10_000 }
      const store = new JobStore(world.client(), layoutOf('q'), limits)
      const addSuspect = (value: string) =>
        store.add({ ...newJob('same', Buffer.from(JSON.stringify(value))), interruptions: 2 })
      const [blocking, crashing] = [new Program(world), new Program(world)]
      await addSuspect('first')
      const first = await blocking.open()
      first.work(() => blocking.block(BLOCK_MS))
      await world.sleep(BLOCK_MS + 10_000)
      await first.close()

      await addSuspect('second')
      ;(await crashing.open()).work(never)
      await world.sleep(10_000)
      crashing.process.kill()
      const done: string[] = []
      ;(await new Program(world).open()).work(({ value }) => void done.push(value))
      await world.sleep(BLOCK_MS + 10_000)
      expect(done).toEqual(['second'])
    }),
  )

  it(
    'and returns makes no dead letter, however many workers there are',
    inWorld(async (world) => {
      const adder = await world.open<string>('q')
      await adder.add('report')
      let runCount = 0
      // Each worker closes after the job, so that none meets it twice.
      for (let round = 0; round < 6; round++) {
        const program = new Program(world)
        const queue = await program.open()
        queue.work(async () => {
          runCount += 1
          program.block(BLOCK_MS)
          await program.sleep(1)
          void queue.close()
        })
        await world.sleep(round === 0 ? 15_000 : 30_000)
      }
      expect([runCount, await unfinishedCount(world)]).toEqual([4, 0])
      expect(await lettersOf(adder)).toEqual([])
    }),
  )

  it(
    'and loses its connection runs once, if it never looks at its signal',
    inWorld(async (world) => {
      const program = new Program(world)
      const queue = await program.open()
      let runCount = 0
      await queue.add('report')
      queue.work(async () => {
        runCount += 1
        world.world.network.cut((link) => link.touches(program.process.machine))
        program.block(BLOCK_MS)
        await program.sleep(1).then(() => program.sleep(2_000))
      })
      await world.sleep(2 * BLOCK_MS + 10_000)
      expect([runCount, await unfinishedCount(world)]).toEqual([1, 0])
    }),
  )

  it(
    'and waits sees its signal aborted if another worker has had the job meanwhile',
    inWorld(async (world) => {
      const program = new Program(world)
      const queue = await program.open()
      await queue.add('report')
      const signal = await new Promise<AbortSignal>((resolve) => {
        queue.work((job) => (program.block(BLOCK_MS), resolve(job.signal), never()))
      })
      ;(await world.open('q')).work(() => {})
      await world.sleep(BLOCK_MS + 3_000)
      expect(signal.reason).toMatchObject({ code: 'LOCK_LOST' })
    }),
  )

  it(
    'and throws has failed once',
    inWorld(async (world) => {
      const program = new Program(world)
      const queue = await program.open()
      const attempts: number[] = []
      await queue.add('report')
      queue.work(({ attempt }) => {
        if (attempts.push(attempt) > 1) return
        program.block(BLOCK_MS)
        throw new Error('again')
      })
      await world.sleep(BLOCK_MS + 10_000)
      expect(attempts).toEqual([1, 2])
    }),
  )
})

describe('close with a deadline', () => {
  it(
    'aborts the running jobs, and hands them back without an attempt or an interruption',
    inWorld(async (world) => {
      const adder = await world.open<string>('q')
      await adder.add('endless')
      // More often than a job may be interrupted or fail.
      for (let round = 0; round < 6; round++) {
        const queue = await world.open<string>('q')
        const started = Promise.withResolvers<{ attempt: number; signal: AbortSignal }>()
        queue.work((job) => (started.resolve(job), never()), { attempts: 1 })
        const { attempt, signal } = await started.promise
        const startMs = world.world.nowMs
        void queue.close()
        await queue.close({ timeoutMs: 300 })
        expect([attempt, (signal.reason as QueueError).code]).toEqual([1, 'CLOSED'])
        expect(world.world.nowMs - startMs).toBeGreaterThanOrEqual(300)
        expect(world.world.nowMs - startMs).toBeLessThan(1_000)
      }
      expect([await unfinishedCount(world), world.reports]).toEqual([1, []])
    }),
  )

  it(
    'ends five seconds later if the cluster is silent',
    { tags: 'ci' },
    inWorld(async (world) => {
      const queue = await world.open<string>('q')
      await queue.add('endless')
      await new Promise((resolve) => {
        queue.work((job) => (resolve(job), never()))
      })
      world.node(1).machine.powerCut()
      const startMs = world.world.nowMs
      await queue.close({ timeoutMs: 1_000 })
      expect(world.world.nowMs - startMs).toBeLessThan(6_100)
    }),
  )
})

it(
  'an add ends at its signal, and a job that was not yet sent is never stored',
  { tags: 'ci' },
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    const reason = new Error('The user has gone')
    expect(await failureOf(queue.add('late', { signal: AbortSignal.abort(reason) }))).toBe(reason)
    world.node(1).kill()
    const user = new AbortController()
    const [aborted, kept] = [queue.add('aborted', { signal: user.signal }), queue.add('kept')]
    await world.sleep(2_000)
    user.abort(reason)
    expect(await failureOf(aborted)).toBe(reason)
    await world.start(1)
    await kept
    expect(await world.countRecords('q')).toBe(1)
  }),
)

it(
  'a RetryError names the pause before the next attempt, and counts as a failure',
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    const delaysMs = [3_000, 0, 60_000]
    const startsMs: number[] = []
    await queue.add('webhook')
    const handle = ({ attempt }: { attempt: number }): never => {
      startsMs.push(world.world.nowMs)
      throw new RetryError('429', { delayMs: Number(delaysMs[attempt - 1]) })
    }
    queue.work(handle, { attempts: 3, pauseMs: 30_000 })
    await world.until(() => world.reports.some(({ code }) => code === 'JOB_DEAD'))
    const pausesS = startsMs.slice(1).map((ms, index) => (ms - Number(startsMs[index])) / 1_000)
    expect(pausesS.map(Math.floor)).toEqual([3, 0])
  }),
)

it(
  'a worker with a rate limit starts just so many jobs in any period, and leaves the rest to others',
  { tags: 'ci' },
  inWorld(async (world) => {
    const queue = await world.open<number>('q')
    await Promise.all(Array.from({ length: 20 }, (_, index) => queue.add(index)))
    const startsMs: number[] = []
    const handle = (): Promise<void> => (startsMs.push(world.world.nowMs), world.sleep(2_500))
    queue.work(handle, { concurrency: 20, rateLimit: { jobs: 3, perMs: 1_000 } })
    await world.until(() => startsMs.length >= 12)
    for (const [index, startMs] of startsMs.slice(3).entries()) {
      expect(startMs - Number(startsMs[index])).toBeGreaterThanOrEqual(1_000)
      expect(startMs - Number(startsMs[index])).toBeLessThan(1_200)
    }
    await queue.close()
    // A job that it had fetched and not started would have been written anew.
    expect(await world.countRecords('q')).toBe(20)
  }),
)

it(
  'on Apache Kafka a program is told once that a long job holds up the others',
  { tags: 'ci' },
  inWorld(async (world) => {
    const brand = vi.spyOn(NodeConnection.prototype, 'isHighwater', 'get').mockReturnValue(false)
    onTestFinished(() => brand.mockRestore())
    const queue = await world.open<string>('q')
    const id = await queue.add('long')
    const addShort = (length: number) =>
      Promise.all(Array.from({ length }, () => queue.add('short')))
    await addShort(1_999)
    queue.work(({ value }) => value === 'long' && never(), { concurrency: 500 })
    await world.sleep(12_000)
    expect(world.reports).toEqual([])
    await addShort(1)
    await world.sleep(22_000)
    expect(world.reports).toMatchObject([{ code: 'HELD_UP', jobId: id }])
  }),
)

it(
  'a worker reports an outage that lasts and no short one, and its writes go on within three seconds',
  { tags: 'ci' },
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    let runCount = 0
    queue.work(() => (runCount += 1))
    for (const [index, awayMs] of [700, 700, 700, 8_000].entries()) {
      await world.sleep(10_000)
      expect(world.reports).toEqual([])
      await world.node(1).running.stop()
      const added = queue.add('job')
      await world.sleep(awayMs)
      await world.start(1)
      const backMs = world.world.nowMs
      await added
      await world.until(() => runCount > index)
      expect(world.world.nowMs - backMs).toBeLessThan(3_000)
    }
    expect(world.reports[0]?.code).toBe('UNAVAILABLE')
  }),
)
