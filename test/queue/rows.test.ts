import { expect, it, vi } from 'vitest'
import { deleteTopics } from '#client/admin'
import { FetchLoop } from '#client/consumer'
import { ReplicatedLog } from '#libraries/replicated-log'
import { ROW_TESTS } from '../../src/libraries/queue/rows-suite.fixture.ts'
import { SharedState } from '../../src/libraries/queue/state/shared-state.ts'
import { SUMMARY_OFFSET_MIN } from '../../src/libraries/queue/state/summary.ts'
import { version1Of } from '../../src/libraries/queue/state/version-1.fixture.ts'
import { newIdClaim, newJob } from '../../src/libraries/queue/storage/job-record.ts'
import { JobStore } from '../../src/libraries/queue/storage/job-store.ts'
import { layoutOf, topicsOf } from '../../src/libraries/queue/storage/layout.ts'
import { readSizeLimits } from '../../src/libraries/queue/storage/setup.ts'
import { failureOf, inWorld } from './queue-world.fixture.ts'

for (const [title, run] of Object.entries(ROW_TESTS)) {
  it(
    title,
    { tags: 'ci' },
    inWorld((world) =>
      run({
        client: world.client(),
        open: (options) => world.open('q', options),
        sleep: (ms) => world.sleep(ms),
      }),
    ),
  )
}

it(
  'a migrated queue cancels without a scan',
  inWorld(async (world) => {
    const queue = await world.open('q')
    await version1Of(world.client(), 'q')
    await Promise.all(
      Array.from({ length: 1_100 }, (_, at) => queue.add('', { id: `r${at}`, delayMs: 1e8 })),
    )
    expect(await queue.cancel('r0')).toBe(true)
    const worker = await world.open('q')
    worker.work(() => {})
    await world.sleep(2_000)
    await worker.close()

    const scans = vi.spyOn(FetchLoop.prototype, 'run')
    expect(await queue.get('r1')).toMatchObject({ state: 'delayed' })
    expect(await Promise.all(['r0', 'r1', 'none'].map((id) => queue.cancel(id)))).toEqual([
      false,
      true,
      false,
    ])
    expect(scans).not.toHaveBeenCalled()
    scans.mockRestore()
    expect(await queue.addIfAbsent('', { id: 'r2' })).toBe(false)
    expect(await (await world.open('q')).counts()).toEqual({ waiting: 0, delayed: 1_098, dead: 0 })
  }),
)

it(
  'an add with an id is refused while the workers report five million ids, and one without is not',
  inWorld(async (world) => {
    const queue = await world.open('q')
    const worker = new SharedState(world.client(), layoutOf('q'))
    const addsAt = async (entryCount: number, id: string) => {
      const summary = { at: Number.MAX_SAFE_INTEGER, entryCount }
      await worker.commit('publishSummary', { summary })
      await world.sleep(30_000)
      await failureOf(queue.add('', { id: `asks for ${id}` }))
      await world.sleep(1_000)
      return (await failureOf(queue.add('', { id })))?.code
    }
    for (let at = 0; at < SUMMARY_OFFSET_MIN; at++) await queue.add('', { id: `${at}` })
    expect(await addsAt(5_000_000, 'a')).toBe('TOO_LARGE')
    await queue.add('')
    expect(await addsAt(4_999_999, 'a')).toBeUndefined()
  }),
)

it(
  'adds with ids wait for a summary only if a worker can give one',
  inWorld(async (world) => {
    const queue = await world.open('q')
    for (let at = 0; at < SUMMARY_OFFSET_MIN; at++) await queue.add('', { id: `${at}` })
    using tail = vi.spyOn(ReplicatedLog.prototype, 'tail')
    const tailsOfAdd = async (id: string) => {
      await world.sleep(30_000)
      // This claim comes after any summary.
      await (await world.open('q')).add('', { id: `before ${id}` })
      tail.mockClear()
      await queue.add('', { id })
      await world.sleep(1_000)
      return tail.mock.calls.length
    }
    expect(await tailsOfAdd('a')).toBe(0)
    const other = await world.open('q')
    other.work(() => {})
    expect(await tailsOfAdd('b')).toBeGreaterThan(0)
  }),
)

it(
  "the console's users share one copy of a state, unless they may not read it",
  { tags: 'ci' },
  inWorld(async (world) => {
    await (await world.open('q')).add('', { id: 'a' })
    const peers = new Set<SharedState>()
    const open = (user?: string) =>
      new SharedState(world.client(user), layoutOf('q'), undefined, peers)
    const [one, other, alice] = [open(), open(), open('alice')]
    expect(await Promise.all([one, other, alice].map((it) => it.refresh()))).toEqual([
      true,
      true,
      false,
    ])
    expect([one.current === other.current, alice.current]).toEqual([true, null])
    await other.commit('setPaused', { isPaused: true })
    await other.refresh()
    expect(one.current).toBe(other.current)
    await one.close()
    await other.refresh()
    expect(other.current?.isPaused).toBe(true)
  }),
)

for (const delayMs of [0, 30_000]) {
  it(
    `among many jobs, cancel finds those of failed adds and other producers, with a delay of ${delayMs} ms`,
    { tags: 'ci' },
    inWorld(async (world) => {
      const [queue, client, layout] = [await world.open('q'), world.client(), layoutOf('q')]
      const { clock, entropy } = client.io
      const store = new JobStore(client, layout, await readSizeLimits(client, layout))
      const write = (id: string, hasClaim: boolean) =>
        store.add({
          ...newJob(id, Buffer.from('""'), delayMs && clock.wallMs() + delayMs),
          claim: hasClaim ? newIdClaim(entropy, id, clock.wallMs()) : null,
        })
      await Promise.all(
        Array.from({ length: 1_100 }, (_, at) => queue.add('', { id: `r${at}`, delayMs: 1e8 })),
      )
      for (const id of ['repeated', 'failed', 'kept']) await write(id, true)
      await write('foreign', false)
      await queue.add('', { id: 'repeated', delayMs })
      for (const id of ['repeated', 'failed', 'foreign'])
        expect(await queue.cancel(id), id).toBe(true)

      const scans = vi.spyOn(FetchLoop.prototype, 'run')
      const answers = [
        await queue.cancel('r0'),
        await queue.cancel('none'),
        scans.mock.calls.length,
      ]
      scans.mockRestore()
      expect(answers).toEqual([true, false, 0])
      await write('r0', true)
      expect(await queue.cancel('r0')).toBe(true)

      const ran: string[] = []
      queue.work(({ id }) => ran.push(id))
      await world.sleep(delayMs)
      await queue.idle()
      expect(ran).toEqual(['kept'])
    }),
  )
}

it(
  'cancel finds the ids of another producer beyond those that it remembers',
  { tags: 'ci' },
  inWorld(async (world) => {
    const [queue, client, layout] = [await world.open('q'), world.client(), layoutOf('q')]
    const store = new JobStore(client, layout, await readSizeLimits(client, layout))
    await queue.pause()
    await Promise.all(Array.from({ length: 1_100 }, (_, at) => store.add(newJob(`f${at}`, null))))
    for (const id of ['f0', 'f999', 'f1000', 'f1099']) expect(await queue.cancel(id), id).toBe(true)
  }),
)

it(
  'a program asks only once for an internal topic that it may not see',
  { tags: 'ci' },
  inWorld(async (world) => {
    const client = world.client('alice')
    await client.lacksCoordinatorTopicFor('group')
    const lookups = vi.spyOn(client.patient, 'metadata')
    expect(await client.patient.lacksCoordinatorTopicFor('group')).toBe(false)
    expect(lookups).not.toHaveBeenCalled()
  }),
)

it(
  'a queue that its worker has recreated has rows',
  { tags: 'ci' },
  inWorld(async (world) => {
    const queue = await world.open('q')
    ;(await world.open('q')).work(() => {})
    await world.sleep(6_000)
    await deleteTopics(
      world.client(),
      topicsOf(layoutOf('q')).map((name) => ({ name })),
    )
    await world.sleep(30_000)
    await queue.add('', { id: 'a', delayMs: 60_000 })
    expect((await queue.get('a'))?.state).toBe('delayed')
  }),
)
