/**
 * `test/samples` has a real queue of version 1, and the simulator migrates some under faults.
 *
 * @module-tag ci
 */
import { afterEach, describe, expect, it, vi } from 'vitest'
import { patternTypes } from '#kafka/metadata'
import { ProduceRequest } from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import { QueueAdmin } from '../../../src/libraries/queue/admin/queue-admin.ts'
import { retryOrDeleteDeadLetters } from '../../../src/libraries/queue/admin/remove-dead-letters.ts'
import type { Queue } from '../../../src/libraries/queue/api.ts'
import { rowOfId } from '../../../src/libraries/queue/state/rows.ts'
import { SharedState } from '../../../src/libraries/queue/state/shared-state.ts'
import { version1Of } from '../../../src/libraries/queue/state/version-1.fixture.ts'
import { layoutOf } from '../../../src/libraries/queue/storage/layout.ts'
import { ask, grant } from '../../harness/permissions/requests.ts'
import { failureOf, inWorld, listOf } from '../queue-world.fixture.ts'
import type { QueueWorld } from '../queue-world.fixture.ts'

const HOUR_MS = 3_600_000
const PROGRAM = { report() {}, warn() {} }

afterEach(() => void vi.restoreAllMocks())

async function oldQueue(world: QueueWorld, name = 'q') {
  const queue = await world.open<string>(name, { keepHistoryMs: HOUR_MS })
  const old = await version1Of(world.client(), name)
  const [started, cancelled] = [old.jobOf('started'), old.jobOf('cancelled')]
  await old.start(started)
  await old.add(old.jobOf('waits'), old.jobOf('delayed', HOUR_MS), cancelled)
  await old.add(old.jobOf('waits'))
  await old.cancel(cancelled)
  return { ...old, queue, started }
}

async function stateOf(world: QueueWorld, name = 'q') {
  const shared = new SharedState(world.client(), layoutOf(name))
  await shared.refresh()
  const state = shared.loaded
  await shared.close()
  return state
}

async function answersOf(queue: Pick<Queue, 'get'>) {
  const ids = ['waits', 'delayed', 'unknown', 'started']
  const stateOrCode = (id: string) =>
    queue.get(id).then(
      (it) => it?.state ?? null,
      ({ code }) => code as string,
    )
  return Promise.all(ids.map(stateOrCode))
}

const ANSWERS = ['waiting', 'delayed', null, 'UNSUITABLE']

it(
  'a queue whose first user is a command gets the present format, also while its workers are down',
  inWorld(async (world) => {
    const worker = await world.open('q')
    await worker.add('')
    worker.work(() => {})
    await worker.idle()
    await worker.close()
    await new QueueAdmin(world.client(), layoutOf('q')).pause()
    const queue = await world.open('q')
    await queue.add('', { id: 'a' })
    expect([(await stateOf(world)).version, (await queue.get('a'))?.state]).toEqual([2, 'waiting'])
  }),
)

it(
  'a program that may only read gets right answers before the migration',
  inWorld(async (world) => {
    await oldQueue(world)
    const permissions = [
      'READ TOPIC',
      'DESCRIBE_CONFIGS TOPIC',
      'DESCRIBE GROUP',
      'DESCRIBE_CONFIGS GROUP',
    ]
    const creations = permissions.flatMap((it) =>
      ['q', 'dlq.q'].map((resourceName) =>
        grant('alice', it, { resourceName, resourcePatternType: patternTypes.PREFIXED }),
      ),
    )
    await ask(await world.admin(), 'CreateAcls', { creations })
    await world.sleep(1_000)
    const reader = await world.open('q', {}, world.client('alice'))
    expect(await answersOf(reader)).toEqual(ANSWERS)
    expect(await reader.counts()).toEqual({ waiting: 1, delayed: 1, dead: 0 })
    expect((await listOf(reader.jobs('waiting'))).map(({ id }) => id)).toEqual(['waits'])
    expect([(await stateOf(world)).version, world.reports]).toEqual([1, []])
  }),
)

it(
  'before the migration, counts of a long list leaves out a cancelled job that has become due',
  { tags: 'ci' },
  inWorld(async (world) => {
    const queue = await world.open('q')
    const old = await version1Of(world.client(), 'q')
    const moved = old.jobOf('moved', 1_000)
    await old.cancel(moved)
    await world.sleep(1_000)
    await old.add(...Array.from({ length: 1_100 }, (_, at) => old.jobOf(`${at}`)), moved)
    expect(await queue.counts()).toEqual({ waiting: 1_100, delayed: 0, dead: 0 })
  }),
)

it(
  'a command or the console never migrates, and refuses only the changes that need rows',
  inWorld(async (world) => {
    const { store, started } = await oldQueue(world)
    await store.writeDeadLetter(started, { error: 'no', stack: null })
    const [client, layout] = [world.client(), layoutOf('q')]
    const admin = new QueueAdmin(client, layout, undefined, true)
    expect(await answersOf(admin)).toEqual(ANSWERS)
    await admin.pause()
    await admin.schedule('s', { everyMs: HOUR_MS }, Buffer.from('""'))
    const retried = await retryOrDeleteDeadLetters(client, layout, 'retry', { ids: null })
    expect([retried.count, await admin.status()]).toEqual([
      1,
      { waiting: 2, delayed: 1, dead: 0, isPaused: true, scheduleCount: 1 },
    ])
    const noOverlap = { everyMs: HOUR_MS, overlap: false }
    const calls = [
      admin.cancel('waits'),
      admin.cancelAll(),
      admin.schedule('s', noOverlap, Buffer.of()),
    ]
    for (const failure of calls.map(failureOf))
      expect((await failure)?.message).toContain('Start a worker')
    expect((await stateOf(world)).version).toBe(1)
  }),
)

it(
  'the calls of a program that need rows migrate the queue without a worker',
  inWorld(async (world) => {
    const { queue } = await oldQueue(world)
    const result = failureOf(queue.result('delayed'))
    await world.sleep(1_000)
    const state = await stateOf(world)
    expect([rowOfId(state, 'waits')?.row.status, state.positions.needsBackfill]).toEqual([
      'waiting',
      false,
    ])
    expect(await answersOf(queue)).toEqual(ANSWERS)
    expect([await queue.cancel('delayed'), (await result)?.code]).toEqual([true, 'JOB_CANCELLED'])
  }),
)

it(
  'a migration survives a crash before each write of its worker',
  { tags: 'ci', timeout: 300_000 },
  inWorld(async (world) => {
    const send = Reflect.get(NodeConnection.prototype, 'send')
    const steps = new Set<string>()
    for (let writeCount = 0; !steps.has('2 false'); writeCount++) {
      const name = `q${writeCount}`
      const { queue, log } = await oldQueue(world, name)
      await log.commit(JSON.stringify({ type: 'setPaused', isPaused: true }))
      const { client, kill } = world.program()
      const dying = await world.open(name, {}, client)
      let left = writeCount
      const spy = vi.spyOn(NodeConnection.prototype, 'send')
      spy.mockImplementation(function (this: NodeConnection, ...request) {
        const hasBatch = Object.values(request[2] as object).some(
          (it) => Buffer.isBuffer(it) && it.length > 0,
        )
        const isWrite = hasBatch || request[0] === ProduceRequest
        if (!isWrite || left-- !== 0) return send.apply(this, request)
        return new Promise(kill)
      })
      dying.work(() => {})
      await world.sleep(3_000)
      spy.mockRestore()
      kill()
      const { version, positions } = await stateOf(world, name)
      steps.add(`${version} ${positions.needsBackfill}`)
      expect(await answersOf(queue)).toEqual(ANSWERS)

      const ran: string[] = []
      queue.work(({ id }) => void ran.push(id))
      await world.sleep(3_000)
      const state = await stateOf(world, name)
      expect(['waits', 'delayed'].map((id) => rowOfId(state, id)?.row.place)).toEqual([
        'waiting',
        'delayed',
      ])
      await queue.add('again', { id: 'started' })
      await queue.resume()
      await world.sleep(40_000)
      expect([ran, await queue.counts()]).toEqual([['waits'], { waiting: 0, delayed: 1, dead: 0 }])
      await queue.close()
    }
    expect([...steps]).toEqual(['1 false', '1 true', '2 true', '2 false'])
  }),
)

describe('a job that has started before the migration', () => {
  for (const event of ['moved', 'stored'] as const) {
    it(
      `does not wait again after a late report that it was ${event}`,
      inWorld(async (world) => {
        const { queue, started, jobOf } = await oldQueue(world)
        const shared = new SharedState(world.client(), layoutOf('q'), PROGRAM)
        await shared.refresh()
        for (const job of [started, jobOf('late')]) await shared.record(job, event)
        expect(rowOfId(shared.loaded, 'late')?.row.status).toBe('waiting')
        await queue.add('', { id: 'started' })
        const ran: string[] = []
        queue.work(({ id }) => ran.push(id))
        await queue.idle()
        expect([rowOfId(shared.loaded, 'started'), ran]).toEqual([null, ['waits']])
      }),
    )
  }

  it(
    'does not wait again for a first delay whose end the mover has yet to commit',
    inWorld(async (world) => {
      const { queue, store, started, jobOf } = await oldQueue(world)
      await store.add({ ...started, dueMs: jobOf('', HOUR_MS).dueMs })
      expect(await queue.cancel('started')).toBe(false)
      expect(await answersOf(queue)).toEqual(ANSWERS)
    }),
  )

  for (const state of ['delayed', 'waiting']) {
    it(
      `can be found and cancelled while it is ${state} for another start`,
      inWorld(async (world) => {
        const { queue, store, started, jobOf } = await oldQueue(world)
        const { dueMs } = jobOf('', HOUR_MS)
        const change = state === 'delayed' ? { attempts: 1, dueMs } : { interruptions: 1 }
        await store.add({ ...started, ...change })
        expect(await queue.get('started')).toMatchObject({ state })
        expect(await queue.cancel('started')).toBe(true)
        expect(await queue.get('started')).toMatchObject({ state: 'cancelled' })
      }),
    )
  }
})
