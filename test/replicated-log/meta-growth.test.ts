/** What instances leave in `NAME.meta` stays small. */
import { afterEach, expect, test, vi } from 'vitest'
import type { ReplicatedMachine } from '#libraries/replicated-log'
import { encodeUpgrade } from '#libraries/state-machine'
import { openStorage } from '../../src/libraries/replicated-log/storage/open.ts'
import { Snapshots } from '../../src/libraries/replicated-log/storage/snapshots.ts'
import { inWorld } from '../queue/queue-world.fixture.ts'
import { readTo } from './history-suite.fixture.ts'
import { codeOf, LIST, LogWorld } from './log-world.fixture.ts'
import type { List } from './log-world.fixture.ts'

const VERSION_2 = { version: 2, previous: LIST }
/** Its changes never make a snapshot due here, but 100 positions do. */
const SMALL = { snapshotBytes: 100 * 1024 }

afterEach(() => void vi.restoreAllMocks())

/** Leaves as many positions as busy readers would, and waits until the instances have seen them. */
async function pileUp(world: LogWorld, list: ReplicatedMachine<List, string, number>) {
  await list.commit('a')
  await readTo(list, 'db', 'a')
  const storage = await openStorage(world.client(), 'log', {})
  const position = await storage.retention.register('db', (stored = 0) => stored)
  await storage.retention.storage.append(
    Array.from({ length: 101 }, () => ({ type: 'progress', ...position })),
  )
  await world.sleep(31_000)
  return storage
}

async function commitEachMinute(
  world: LogWorld,
  list: ReplicatedMachine<List, string, number>,
  count: number,
) {
  for (let minute = 0; minute < count; minute++) {
    world.clientMachine.jumpWall(60_000)
    await list.commit('b')
    await world.sleep(500)
  }
}

test(
  'positions of readers are trimmed although no snapshot is due, and no change is',
  LogWorld.with(1, async (world) => {
    const [list] = [await world.openList(SMALL), await world.openList(SMALL)]
    const save = vi.spyOn(Snapshots.prototype, 'save')
    const { manifests, snapshots } = await pileUp(world, list)
    await commitEachMinute(world, list, 5)
    await snapshots.list()
    expect(manifests.end - manifests.start).toBeLessThan(10)
    expect(save).toHaveBeenCalledTimes(2)
    const next = await world.openList()
    expect([next.state, next.log.start, world.events]).toEqual([list.state, 0, []])
    expect(await next.readers()).toMatchObject([{ name: 'db', offset: 1 }])
  }),
)

test(
  'a snapshot that positions make due is compared, and not repeated during a dispute',
  { tags: 'ci' },
  LogWorld.with(1, async (world) => {
    const list = await world.openList(SMALL)
    const edited = await world.openList({ ...SMALL, apply: () => 0 })
    const { snapshots } = await pileUp(world, list)
    await commitEachMinute(world, list, 5)
    expect(await codeOf(edited.sync())).toBe('DIVERGED')
    expect(await snapshots.list()).toHaveLength(2)
  }),
)

test(
  'eight workers that start together on a new queue store one snapshot',
  { tags: 'ci' },
  inWorld(async (world) => {
    const save = vi.spyOn(Snapshots.prototype, 'save')
    const start = async () => {
      const queue = await world.open('jobs', {}, world.program().client)
      queue.work(() => {})
      await queue.add('a job', { id: 'once', delayMs: 1_000 })
    }
    await Promise.all(Array.from({ length: 8 }, start))
    await world.sleep(15_000)
    expect([save.mock.calls.length, world.reports]).toEqual([1, []])
  }),
)

for (const deadCount of [0, 1]) {
  test(
    `instances that find an upgrade without a snapshot store one, after ${deadCount} that died meanwhile`,
    LogWorld.with(1, async (world) => {
      const { writer, uploaders } = await openStorage(world.client(), 'log', {})
      await writer.commit([encodeUpgrade({ version: 2, at: 0, pauseMs: 0 })])
      if (deadCount > 0) await uploaders.offer(1)
      const save = vi.spyOn(Snapshots.prototype, 'save')
      const start = async () => (await world.openList(VERSION_2)).commit('a')
      await Promise.all(Array.from({ length: 4 }, start))
      expect(save).toHaveBeenCalledTimes(1)
    }),
  )
}

test(
  'a running copy that commits right after the first upgrade waits for its snapshot, and stores none',
  LogWorld.with(1, async (world) => {
    const waiting = await world.openList({ ...VERSION_2, autoUpgrade: false })
    const save = vi.spyOn(Snapshots.prototype, 'save')
    save.mockImplementationOnce(async function (this: Snapshots, ...args) {
      await world.sleep(300)
      save.mockClear()
      return this.save(...args)
    })
    const upgrading = world.openList(VERSION_2)
    await world.until(() => waiting.version === 2)
    const askedMs = world.world.nowMs
    await waiting.commit('a')
    expect(world.world.nowMs - askedMs).toBeGreaterThan(100)
    await upgrading
    expect(save).toHaveBeenCalledTimes(1)
  }),
)
