import { afterEach, expect, it, vi } from 'vitest'
import { NodeConnection } from '#kafka/rpc'
import { Producer } from '#client/producer'
import { deleteQueue } from '../../../src/libraries/queue/admin/queues.ts'
import { FinalError } from '../../../src/libraries/queue/errors.ts'
import { JobHistory } from '../../../src/libraries/queue/storage/history.ts'
import { layoutOf } from '../../../src/libraries/queue/storage/layout.ts'
import { failureOf, inWorld } from '../queue-world.fixture.ts'

const HISTORY = { keepHistoryMs: 3_600_000 }
const REUSED = { id: 'id', uniqueForMs: 1 }
const codeOf = async (call: Promise<unknown>) => (await failureOf(call))?.code

afterEach(() => void vi.restoreAllMocks())

it(
  'result waits through retries, and has a code for each reason why there is none',
  inWorld(async (world) => {
    const caller = await world.open<string>('q')
    expect(await codeOf(caller.result('flaky'))).toBe('UNSUITABLE')
    const worker = await world.open<string>('q', HISTORY)
    expect(await codeOf(worker.result(await caller.add('generated')))).toBe('JOB_UNKNOWN')
    const ids = ['flaky', 'nothing', 'dead', 'large', 'cancelled']
    for (const id of ids) await caller.add(id, { id })
    const answers = Promise.all(
      [...ids, 'unknown'].map((id) => caller.result(id).catch((error: unknown) => error)),
    )
    await caller.cancel('cancelled')
    worker.work(({ value, attempt }) => {
      if (value === 'dead') throw new FinalError('no such address')
      if (value === 'flaky' && attempt === 1) throw new Error('later')
      return { flaky: { attempt }, large: 'x'.repeat(5_000), scheduled: 7 }[value]
    })
    expect(await answers).toMatchObject([
      { attempt: 2 },
      null,
      { code: 'JOB_DEAD', jobId: 'dead', message: expect.stringContaining('no such address') },
      { code: 'RESULT_NOT_KEPT', message: expect.stringContaining('4,096') },
      { code: 'JOB_CANCELLED' },
      { code: 'JOB_UNKNOWN' },
    ])
    await caller.schedule('yearly', { cron: '0 0 1 6 *' }, 'scheduled')
    expect(await caller.result(String(await caller.runSchedule('yearly')))).toBe(7)
    expect(await codeOf(caller.result('flaky', { timeout: 1 } as never))).toBe('INVALID_ARGUMENT')
    world.clientMachine.jumpWall(HISTORY.keepHistoryMs)
    expect(await codeOf(caller.result('flaky'))).toBe('RESULT_NOT_KEPT')
  }),
)

it(
  "result is not an earlier job's, if that ends later, or if the newest has left no entry",
  inWorld(async (world) => {
    const [caller, worker] = [await world.open<number>('q'), await world.open<number>('q', HISTORY)]
    worker.work(({ value }) => world.sleep(value).then(() => value), { concurrency: 2 })
    await caller.add(2_000, REUSED)
    const first = caller.result('id')
    await world.sleep(500)
    await caller.add(1, REUSED)
    expect([await caller.result('id'), await first, await caller.result('id')]).toEqual([
      1, 2_000, 1,
    ])
    await worker.close()
    caller.work(({ value }) => value)
    await caller.add(3, REUSED)
    expect(await codeOf(caller.result('id'))).toBe('RESULT_NOT_KEPT')
  }),
)

it.each(['is done', 'is retried too'])(
  "result is not that of an earlier job's retried dead letter, if the newest %s",
  { tags: 'ci' },
  (newest) =>
    inWorld(async (world) => {
      const queue = await world.open<string>('q', HISTORY)
      let isFixed = false
      queue.work(async ({ value }) => {
        await world.sleep(200)
        if (isFixed || value === 'is done') return value
        throw new FinalError('no')
      })
      for (const value of ['earlier', newest]) {
        await queue.add(value, REUSED)
        await queue.idle()
      }
      for (isFixed of [false, true]) {
        await queue.retryDeadLetters()
        const answer = await queue.result('id').catch(({ code }: { code: string }) => code)
        expect(answer).toBe(isFixed || newest === 'is done' ? newest : 'JOB_DEAD')
      }
    })(),
)

it(
  'callers of result share their requests, and find an entry far from the end',
  { tags: 'ci' },
  inWorld(async (world) => {
    const [caller, worker] = [await world.open<string>('q'), await world.open<string>('q', HISTORY)]
    const ids = Array.from({ length: 300 }, (_, index) => `job ${index}`)
    await Promise.all(ids.map((id) => caller.add(id, { id })))
    const all = () => Promise.all(ids.map((id) => caller.result(id)))
    const waiting = all()
    await world.sleep(500)
    worker.work(({ value }) => value, { concurrency: 100 })
    expect(await waiting).toEqual(ids)
    await worker.close()
    const sent = vi.spyOn(NodeConnection.prototype, 'send')
    expect(await all()).toEqual(ids)
    expect(sent.mock.calls.length).toBeLessThan(50)

    // So a worker of Highwater 0.5 writes them.
    const history = new JobHistory(world.client(), layoutOf('q'))
    await Promise.all(ids.map(() => history.write('job 0', { outcome: 'done', result: 'other' })))
    expect(await caller.result('job 0')).toBe('job 0')
  }),
)

it(
  'a wait for a result outlasts an outage, and ends at its signal, a close or a deletion',
  { tags: 'ci' },
  inWorld(async (world) => {
    const [queue, other] = [await world.open('q', HISTORY), await world.open('q')]
    await queue.add('', { id: 'runs' })
    await queue.add('', { id: 'later', delayMs: 3_600_000 })
    const abort = new AbortController()
    const aborted = failureOf(queue.result('runs', { signal: abort.signal }))
    const answers = Promise.all([queue.result('runs'), codeOf(queue.result('later'))])
    const deleted = codeOf(other.result('later'))
    await world.sleep(500)
    abort.abort('enough')
    expect(await aborted).toBe('enough')
    world.node(1).kill()
    await world.sleep(100_000)
    await world.start(1)
    await new Promise((resolve) => {
      queue.work((job) => {
        resolve(job)
        return world.sleep(1_000).then(() => 'last')
      })
    })
    await queue.close()
    expect(await answers).toEqual(['last', 'CLOSED'])
    await deleteQueue(world.client(), layoutOf('q'))
    expect(await deleted).toBe('JOB_UNKNOWN')
  }),
)

it(
  'a job that is redelivered while its result is being written has that result',
  { tags: 'ci' },
  inWorld(async (world) => {
    const queue = await world.open('q', HISTORY)
    await queue.add('', { id: 'id' })
    const open = Producer.open.bind(Producer)
    vi.spyOn(Producer, 'open').mockImplementation(async (client, topic, options) => {
      if (topic === layoutOf('q').history) {
        world.world.network.cut((link) => link.touches(world.clientMachine))
        await world.sleep(45_000)
      }
      return open(client, topic, options)
    })
    queue.work(() => 'slow', { concurrency: 2 })
    expect(await queue.result('id')).toBe('slow')
  }),
)
