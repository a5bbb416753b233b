import { expect, it, vi } from 'vitest'
import { ask, grant } from '../../test/harness/rights/requests.ts'
import { alterConfigs, deleteTopics } from '../client/admin/index.ts'
import { FetchLoop, Membership } from '../client/consumer/index.ts'
import { patternTypes } from '../metadata/index.ts'
import { failureOf, inWorld } from './queue-world.fixture.ts'
import { ROW_TESTS } from './rows-suite.fixture.ts'
import { SharedState } from './state/shared-state.ts'
import { newIdClaim, newJob } from './storage/job-record.ts'
import { JobStore } from './storage/job-store.ts'
import { layoutOf, topicsOf } from './storage/layout.ts'
import { NEW_QUEUE_MARK, readSizeLimits } from './storage/setup.ts'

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
  'an old queue upgrades on request and without old workers, and then cancels without a scan',
  inWorld(async (world) => {
    const [queue, client] = [await world.open('q'), world.client()]
    await alterConfigs(
      client,
      { kind: 'topic', name: 'q.delayed' },
      [{ ...NEW_QUEUE_MARK, value: null }],
      false,
    )
    await world.sleep(500)
    await Promise.all(
      Array.from({ length: 1_100 }, (_, at) => queue.add('', { id: `r${at}`, delayMs: 1e8 })),
    )
    expect(await queue.cancel('r0')).toBe(true)
    const calls = [queue.get('r1'), queue.schedule('s', { everyMs: 1_000, overlap: false }, '')]
    for (const failure of calls.map(failureOf))
      expect((await failure)?.message).toContain('queue upgrade q')
    const member = new Membership(client, 'share', { groupId: 'q', topics: ['q'], warn: () => {} })
    await world.until(() => member.epoch > 0)
    expect(await failureOf(queue.upgrade())).toMatchObject({ code: 'REFUSED' })
    await member.leave()
    await Promise.all([(await world.open('q')).upgrade(), queue.upgrade()])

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
  'a program that may not see the workers does not stop old ones',
  { tags: 'ci' },
  inWorld(async (world) => {
    const queue = await world.open('q')
    const creations = ['ALL TOPIC q', 'ALL TOPIC dlq.q', 'DESCRIBE_CONFIGS GROUP q'].map((right) =>
      grant('alice', right, {
        resourceName: right.split(' ')[2],
        resourcePatternType: patternTypes.PREFIXED,
      }),
    )
    await ask(await world.admin(), 'CreateAcls', { creations })
    const member = new Membership(world.client(), 'share', {
      groupId: 'q',
      topics: ['q'],
      warn: () => {},
    })
    await world.until(() => member.epoch > 0)
    await (await world.open('q', {}, world.client('alice'))).add('', { id: 'a' })
    expect(await failureOf(queue.get('a'))).toMatchObject({ code: 'UNSUITABLE' })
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

for (const kind of ['old', 'upgraded', 'new']) {
  it(
    `a worker recreates a queue in the format that it had: ${kind}`,
    { tags: 'ci' },
    inWorld(async (world) => {
      const queue = await world.open('q', { keepsOldFormat: kind !== 'new' })
      ;(await world.open('q')).work(() => {})
      if (kind === 'upgraded') await queue.upgrade()
      await world.sleep(6_000)
      await deleteTopics(
        world.client(),
        topicsOf(layoutOf('q')).map((name) => ({ name })),
      )
      await world.sleep(30_000)
      await queue.add('', { id: 'a' })
      expect((await failureOf(queue.get('a')))?.code).toBe(
        kind === 'old' ? 'UNSUITABLE' : undefined,
      )
    }),
  )
}
