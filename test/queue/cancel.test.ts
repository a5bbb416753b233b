/** What `cancel` and `cancelAll` say of jobs that workers may have, and what `counts` says afterwards. */
import { afterEach, expect, test, vi } from 'vitest'
import { Membership, ShareSession } from '#client/consumer'
import { SharedState } from '../../src/libraries/queue/state/shared-state.ts'
import { newIdClaim, newJob } from '../../src/libraries/queue/storage/job-record.ts'
import { JobStore } from '../../src/libraries/queue/storage/job-store.ts'
import { layoutOf } from '../../src/libraries/queue/storage/layout.ts'
import { readSizeLimits } from '../../src/libraries/queue/storage/setup.ts'
import { failureOf, inWorld, openAsManager } from './queue-world.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

const forEver = () => new Promise<never>(() => {})

test(
  'a cancel that begins before the first add has recorded its id cancels the row',
  inWorld(async (world) => {
    const [queue, client, layout] = [await world.open('q'), world.client(), layoutOf('q')]
    const claim = newIdClaim(client.io.entropy, 'a', client.io.clock.wallMs())
    const job = { ...newJob('a', Buffer.from('""')), claim }
    await new JobStore(client, layout, await readSizeLimits(client, layout)).add(job)
    const adder = new SharedState(client, layout)
    const commit = Reflect.get(SharedState.prototype, 'commit')
    vi.spyOn(SharedState.prototype, 'commit').mockImplementationOnce(async function (
      this: SharedState,
      ...given
    ) {
      await adder.recordDedupKey(job)
      return commit.apply(this, given)
    })
    expect(await queue.cancel('a')).toBe(true)
    const state = (await queue.get('a'))?.state
    await queue.cancelAll()
    expect([state, (await adder.summary())?.waiting]).toEqual(['cancelled', 0])
  }),
)

test(
  'cancel says false of a job that runs in a worker which is no longer in its group',
  inWorld(async (world) => {
    const assignments = vi.spyOn(Membership.prototype, 'acceptAssignment')
    const [queue, worker] = [await world.open('q'), await world.open('q')]
    const id = await queue.add('')
    let hasStarted = false
    worker.work(() => ((hasStarted = true), forEver()))
    await world.until(() => hasStarted)
    for (const member of new Set(assignments.mock.contexts as Membership[])) await member.leave()
    expect(await queue.cancel(id)).toBe(false)
  }),
)

test(
  'cancel does not say true of a job that has finished before older ones, if it may not ask which have',
  { tags: 'ci' },
  inWorld(async (world) => {
    const [slow, quick] = [await world.open('q'), await world.open('q')]
    const manager = await openAsManager(world)
    const [ran, gate] = [[] as string[], Promise.withResolvers<void>()]
    await Promise.all([slow.add(''), slow.add('')])
    slow.work(({ id }) => (ran.push(id), gate.promise), { concurrency: 2 })
    await world.until(() => ran.length === 2)
    const finished = await quick.add('')
    quick.work(({ id }) => ran.push(id))
    await world.until(() => ran.length === 3)
    await quick.close()
    expect(await failureOf(manager.cancel(finished))).toMatchObject({
      code: 'UNAVAILABLE',
      message: expect.stringContaining('CLUSTER_ACTION'),
    })
    gate.resolve()
    await slow.idle()
    await slow.pause()
    await world.sleep(1_000)
    expect([await manager.cancel(finished), await manager.cancel(await slow.add(''))]).toEqual([
      false,
      true,
    ])
  }),
)

test(
  'after cancelAll beside a long job, a worker drops the cancelled jobs in bulk, and counts has none of them',
  { tags: 'ci' },
  inWorld(async (world) => {
    const [queue, worker] = [await world.open('q'), await world.open('q')]
    const [ran, gate] = [[] as unknown[], Promise.withResolvers<void>()]
    for (const value of ['long', ...Array.from({ length: 6 }, () => 'done'), 'short'])
      await queue.add(value)
    const handler = ({ value }: { value: unknown }) =>
      value === 'done' || (ran.push(value), value === 'long' ? forEver() : gate.promise)
    worker.work(handler, { concurrency: 2 })
    await world.until(() => ran.length === 2)
    await Promise.all(Array.from({ length: 2_000 }, () => queue.add('old')))
    expect(await queue.cancelAll()).toBe(2_000)
    await queue.add('new')
    const fetches = vi.spyOn(ShareSession.prototype, 'fetch')
    const summary = Reflect.get(SharedState.prototype, 'summary')
    // The worker drops jobs between the readings of one call.
    vi.spyOn(SharedState.prototype, 'summary').mockImplementation(async function (
      this: SharedState,
    ) {
      await world.sleep(20)
      return summary.call(this)
    })
    gate.resolve()
    const counted: number[] = []
    while (ran.length < 3) counted.push((await queue.counts()).waiting)
    expect.soft(Math.max(...counted)).toBeLessThanOrEqual(3)
    expect.soft(fetches.mock.calls.length).toBeLessThan(20)
    await world.sleep(1_000)
    expect([ran, (await queue.counts()).waiting]).toEqual([['long', 'short', 'new'], 1])
  }),
)
