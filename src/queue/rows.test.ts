import { expect, it, vi } from 'vitest'
import { alterConfigs } from '../client/admin/index.ts'
import { FetchLoop, Membership } from '../client/consumer/index.ts'
import { failureOf, inWorld } from './queue-world.fixture.ts'
import { ROW_TESTS } from './rows-suite.fixture.ts'
import { SharedState } from './state/shared-state.ts'
import { layoutOf } from './storage/layout.ts'
import { NEW_QUEUE_MARK } from './storage/setup.ts'

for (const [title, run] of Object.entries(ROW_TESTS)) {
  it(
    title,
    { tags: 'ci' },
    inWorld((world) =>
      run({ open: (options) => world.open('q', options), sleep: (ms) => world.sleep(ms) }),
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
