/**
 * The simulator's profile `queue` also calls `cancelAll` under faults.
 *
 * @module-tag ci
 */
import { afterEach, expect, test, vi } from 'vitest'
import { NodeConnection } from '#kafka/rpc'
import { createTopic } from '#client/admin'
import { Membership } from '#client/consumer'
import type { Queue } from '../../src/libraries/queue/api.ts'
import { CANCEL_ALL_TESTS } from '../../src/libraries/queue/cancel-all-suite.fixture.ts'
import { QueueError } from '../../src/libraries/queue/errors.ts'
import { expectCounts } from '../../src/libraries/queue/rows-suite.fixture.ts'
import { SharedState } from '../../src/libraries/queue/state/shared-state.ts'
import { positionOf } from '../../src/libraries/queue/state/stored.ts'
import { version1Of } from '../../src/libraries/queue/state/version-1.fixture.ts'
import { findBacklogs } from '../../src/libraries/queue/storage/backlog.ts'
import { JobStore } from '../../src/libraries/queue/storage/job-store.ts'
import { layoutOf } from '../../src/libraries/queue/storage/layout.ts'
import { filesWith, MARK } from '../harness/traces.ts'
import { failureOf, inWorld, openAsManager } from './queue-world.fixture.ts'

const CI = { tags: 'ci' }

afterEach(() => void vi.restoreAllMocks())

for (const [title, run] of Object.entries(CANCEL_ALL_TESTS)) {
  test(
    title,
    inWorld(async (world) => {
      await run({
        client: world.client(),
        open: (options) => world.open('q', options),
        sleep: (ms) => world.sleep(ms),
      })
      expect(world.reports.filter(({ code }) => !code.startsWith('JOB_'))).toEqual([])
    }),
  )
}

/** Adds four jobs for each count: waiting and delayed, with and without an id. */
async function fill(queue: Queue<string>, count = 1, value = 'old'): Promise<string[]> {
  return Promise.all(
    Array.from({ length: 4 * count }, (_, at) =>
      queue.add(value, { delayMs: at % 2 ? 60_000 : 0, id: at % 4 < 2 ? `id ${at}` : undefined }),
    ),
  )
}

function workOn(queue: Queue<string>): string[] {
  const ran: string[] = []
  queue.work(({ value }) => void ran.push(value))
  return ran
}

test.for(['new', 'migrated'])(
  'in a %s queue, a later worker deletes the records that the caller may not, and takes few of them',
  CI,
  (kind) =>
    inWorld(async (world) => {
      const queue = await world.open<string>('q', { partitions: 2 })
      if (kind === 'migrated') await version1Of(world.client(), 'q')
      const ids = await fill(queue, 600)
      for (const id of ids.slice(0, 4)) await queue.cancel(id)
      await queue.pause()
      expect(await (await openAsManager(world)).cancelAll()).toBe(2_396)
      expect(await world.countRecords('q', 'q.delayed')).toBe(2_400)
      await expectCounts(queue, { waiting: 0, delayed: 0 })
      await fill(queue, 600, 'new')
      await expectCounts(await world.open('q'), { waiting: 1_200, delayed: 1_200 })

      const ran = workOn(queue)
      await world.sleep(3_000)
      expect(await world.countRecords('q', 'q.delayed')).toBeLessThan(2_410)
      await expectCounts(queue, { waiting: 1_200, delayed: 1_200 })
      await queue.resume()
      await world.until(() => ran.length >= 10)
      expect([new Set(ran), world.reports]).toEqual([new Set(['new']), []])
    })(),
)

test(
  'if the caller dies right after its decision, the workers cancel all jobs',
  CI,
  inWorld(async (world) => {
    const queue = await world.open<string>('q', { keepHistoryMs: 1e6 })
    await fill(queue, 5)
    await queue.pause()
    const ran = workOn(queue)
    const { client, kill } = world.program()
    const caller = await world.open('q', {}, client)
    const commit = Reflect.get(SharedState.prototype, 'commit')
    vi.spyOn(SharedState.prototype, 'commit').mockImplementation(async function (
      this: SharedState,
      ...given
    ) {
      const result = await commit.apply(this, given)
      return given[0] === 'advance' ? new Promise(kill) : result
    })
    void caller.cancelAll()
    expect((await failureOf(queue.result('id 1')))?.code).toBe('JOB_CANCELLED')
    await world.sleep(8_000)
    await expectCounts(queue, { waiting: 0, delayed: 0 })
    expect(await world.countRecords('q', 'q.delayed')).toBe(0)
    await queue.resume()
    await world.sleep(70_000)
    expect(ran).toEqual([])
  }),
)

test(
  'a job that a worker is moving during cancelAll does not run',
  CI,
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    const gate = Promise.withResolvers<void>()
    const requeue = Reflect.get(JobStore.prototype, 'requeue')
    const moves = vi.spyOn(JobStore.prototype, 'requeue')
    moves.mockImplementation(async function (this: JobStore, job) {
      await gate.promise
      return requeue.call(this, job)
    })
    const ran = workOn(queue)
    await Promise.all([queue.add('old', { delayMs: 500 }), queue.add('old', { delayMs: 500 })])
    await world.until(() => moves.mock.calls.length === 2)
    expect(await queue.cancelAll()).toBe(2)
    gate.resolve()
    await queue.add('new', { delayMs: 2_000 })
    await world.sleep(5_000)
    expect(ran).toEqual(['new'])
  }),
)

test.for(['worker dies', 'worker and the broker die'])(
  'a job that runs during cancelAll runs again if its %s',
  CI,
  (fault) =>
    inWorld(async (world) => {
      const queue = await world.open<string>('q')
      await queue.add('plain', { delayMs: 200 })
      await queue.add('row', { id: 'row', delayMs: 200 })
      const { client, kill } = world.program()
      let startedCount = 0
      const dying = await world.open('q', {}, client)
      dying.work(() => new Promise(() => (startedCount += 1)), { concurrency: 2 })
      await world.until(() => startedCount === 2)
      await fill(queue)
      expect(await queue.cancelAll()).toBe(4)
      if (fault !== 'worker dies') world.node(1).process.kill()
      kill()
      if (fault !== 'worker dies') await world.start(1)
      const ran = workOn(await world.open('q'))
      await world.sleep(100_000)
      expect(ran.sort()).toEqual(['plain', 'row'])
    })(),
)

test(
  'a mark beyond the end that a log has kept cancels no job of a later epoch',
  CI,
  inWorld(async (world) => {
    const [queue, client, layout] = [await world.open<string>('q'), world.client(), layoutOf('q')]
    await queue.add('old')
    await queue.pause()
    const partition = `${(await findBacklogs(client, layout, 'waiting'))[0]?.topicUuid}-0`
    const positions = [
      positionOf.mark({ number: 1, partition, leaderEpoch: 0, from: 0, fromEpoch: 0, end: 50 }),
    ]
    await new SharedState(client, layout).commit('advance', { checksAllJobs: true, positions })
    world.node(1).process.kill()
    await world.start(1)
    await queue.add('new')
    const ran = workOn(queue)
    await world.sleep(30_000)
    await expectCounts(queue, { waiting: 1, delayed: 0 })
    await queue.resume()
    await queue.idle()
    expect(ran).toEqual(['new'])
  }),
)

test(
  'concurrent calls of cancelAll leave the records of an existing topic, and erase leaves no trace',
  CI,
  inWorld(async (world) => {
    const topic = { name: 'orders', partitions: 1, configs: { 'retention.ms': '-1' } }
    await createTopic(world.client(), topic)
    const queue = await world.open<string>('q', { topic: 'orders' })
    await world.produce('orders', '"record"')
    await fill(queue, 2, MARK)
    const callers = [await openAsManager(world), await openAsManager(world)]
    expect(await Promise.all(callers.map((it) => it.cancelAll()))).toContain(8)
    await queue.add('new')
    await queue.erase()
    expect(filesWith(world.node(1).io.disk, '/data')).toEqual([])
    const ran = workOn(queue)
    await world.sleep(70_000)
    expect([ran.sort(), await world.countRecords('orders')]).toEqual([['new', 'record'], 1])
  }),
)

test(
  'cancelAll changes nothing beside a worker of another client, or if it is given an argument',
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    await fill(queue)
    const withState = queue.cancelAll('delayed')
    expect((await failureOf(withState))?.code).toBe('INVALID_ARGUMENT')
    const options = { groupId: 'q', topics: ['q'], warn() {} }
    const member = new Membership(world.client(), 'share', options)
    await world.sleep(2_000)
    await expect(queue.cancelAll()).rejects.toThrow('no workers of this release')
    await member.leave()
    expect(await queue.cancelAll()).toBe(4)
  }),
)

test(
  'hundreds of calls of cancel share their requests, and each job is cancelled by one',
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    const ids = await fill(queue, 50)
    const sent = vi.spyOn(NodeConnection.prototype, 'send')
    const answers = await Promise.all([...ids, ...ids, 'other'].map((id) => queue.cancel(id)))
    expect(sent.mock.calls.length).toBeLessThan(150)
    expect(answers).toEqual([...ids.map(() => true), ...ids.map(() => false), false])
    await expectCounts(queue, { waiting: 0, delayed: 0 })
  }),
)

test(
  'calls of add with an id that wait for the shared state to open share one timer',
  inWorld(async (world) => {
    const { client } = world.program()
    const queue = await world.open<string>('q', {}, client)
    const timers = vi.spyOn(client.io.clock, 'after')
    await fill(queue, 500)
    expect(timers.mock.calls.length).toBeLessThan(500)
  }),
)

test.for([0, 1])(
  'after a log has lost jobs that workers had taken, and %i more have run, those at their offsets are cancelled',
  CI,
  (ranCount) =>
    inWorld(async (world) => {
      const queue = await world.open<string>('q', { partitions: 1 })
      const [client, layout] = [world.client(), layoutOf('q')]
      await queue.pause()
      const partition = `${(await findBacklogs(client, layout, 'waiting'))[0]?.topicUuid}-0`
      const positions = [
        positionOf.acquired(partition, 50),
        positionOf.acquiredInEpoch(partition, { leaderEpoch: 0, end: 50 }),
      ]
      await new SharedState(client, layout).commit('advance', { checksAllJobs: true, positions })
      world.node(1).process.kill()
      await world.start(1)
      const ran = workOn(queue)
      await queue.resume()
      if (ranCount > 0) await queue.add('new')
      await world.until(() => ran.length === ranCount)
      await queue.pause()
      await world.sleep(5_000)
      await fill(queue, 3)
      await queue.cancelAll()
      await queue.resume()
      await queue.add('new')
      await world.sleep(100_000)
      expect(ran).toEqual(Array.from({ length: ranCount + 1 }, () => 'new'))
    })(),
)

test(
  'the cancel of a custom id neither waits for that of a generated id, nor fails with any other',
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    const [, , generated = ''] = await fill(queue)
    const gate = Promise.withResolvers<never>()
    const scans = vi.spyOn(SharedState.prototype, 'commit').mockReturnValue(gate.promise)
    const slow = failureOf(queue.cancel(generated))
    await world.until(() => scans.mock.calls.length > 0)
    const error = new QueueError('UNAVAILABLE', 'No answer')
    vi.spyOn(SharedState.prototype, 'commitOnce').mockRejectedValueOnce(error)
    const answers = Promise.all([failureOf(queue.cancel('id 0')), queue.cancel('id 1')])
    expect(await Promise.race([answers, world.sleep(5_000)])).toEqual([error, true])
    gate.reject(error)
    expect(await slow).toBe(error)
  }),
)
