/** History and named readers in simulated time. `test/queue/history.e2e.ts` has real brokers. */
import { describe, expect, test } from 'vitest'
import { openStateMachine, openStore } from '#libraries/embedded-log'
import { moveToCluster, moveToDirectory, openReplicatedStore } from '#libraries/replicated-log'
import { keepNothing } from '#libraries/state-machine'
import type { StoreSettings } from '#libraries/store'
import { openAsCommand } from '../../src/libraries/embedded-log/embedded-logs.fixture.ts'
import { openStorage } from '../../src/libraries/replicated-log/storage/open.ts'
import {
  allOf,
  fill,
  HISTORY_STORIES,
  lettersOf,
  NEXT_VERSION,
  readTo,
} from './history-suite.fixture.ts'
import type { HistorySetup } from './history-suite.fixture.ts'
import { codeOf, LIST, LogWorld } from './log-world.fixture.ts'

function inCluster(world: LogWorld): HistorySetup {
  return {
    open: (options) => world.openList(options),
    events: world.events,
    nowMs: () => world.io.clock.wallMs(),
    pass: async (ms) => world.clientMachine.jumpWall(ms),
  }
}

function onDisk(world: LogWorld, path = '/log') {
  const machine = world.machine('host')
  const { io } = machine.process('program')
  const { events } = world
  const place: HistorySetup = {
    open: (options) =>
      openStateMachine(path, {
        ...LIST,
        io,
        onEvent: (it) => it.level === 'info' || events.push(it),
        ...options,
      }),
    events,
    nowMs: () => io.clock.wallMs(),
    pass: async (ms) => machine.jumpWall(ms),
  }
  return { ...place, io, path }
}

function withoutBroker(story: (world: LogWorld) => Promise<void>): () => Promise<void> {
  return () => {
    const world = new LogWorld()
    return world.run(() => story(world))
  }
}

const eventsOf = (world: LogWorld): string[] => world.events.map(({ event }) => event)

describe('an embedded state machine', () => {
  for (const [title, story] of Object.entries(HISTORY_STORIES)) {
    test(
      title,
      withoutBroker((world) => story(onDisk(world))),
    )
  }

  test(
    'shows its changes to a read-only one',
    withoutBroker(async (world) => {
      const place = onDisk(world)
      const list = await place.open({ keepChangesMs: Infinity })
      const other = await openStateMachine('/log', { ...LIST, io: place.io, readOnly: true })
      await fill(list, 'ab')
      await place.pass(1_000)
      const from = new Date(place.nowMs())
      await fill(list, 'cd')
      expect(await lettersOf(other.changes({ from }))).toBe('cd')
      const following = lettersOf(other.changes({ follow: true }))
      await world.sleep(500)
      await fill(list, 'e')
      await world.sleep(500)
      await other.close()
      expect(await following).toBe('abcde')
    }),
  )

  test(
    'gives a reader the changes that have replaced a truncated end',
    withoutBroker(async (world) => {
      const place = onDisk(world)
      const list = await place.open({ keepChangesMs: Infinity })
      await fill(list, 'abc')
      await readTo(list, 'reader', 'c')
      await list.close()
      const log = await openAsCommand('/log', { io: place.io, onEvent() {} })
      await log.truncateFrom(1)
      await log.commitAll(['"x"', '"y"', '"z"'])
      await log.close()
      expect(await lettersOf((await (await place.open()).openReader('reader')).changes())).toBe(
        'xyz',
      )
    }),
  )

  test(
    'does not take a damaged file of readers for none',
    withoutBroker(async (world) => {
      const place = onDisk(world)
      await (await place.open({ keepChangesMs: 5 })).close()
      world.machine('host').volume.flipBit('/log/readers', 40, 0)
      expect(await codeOf(place.open())).toBe('CORRUPT')
    }),
  )
})

describe('a replicated state machine', { tags: 'ci' }, () => {
  for (const [title, story] of Object.entries(HISTORY_STORIES)) {
    test(
      title,
      LogWorld.with(1, (world) => story(inCluster(world))),
    )
  }

  test(
    'waits for the running reader of another copy, which is told of its removal',
    LogWorld.with(1, async (world) => {
      const [writing, reading] = [await world.openList(), await world.openList()]
      const reader = await reading.openReader('reader')
      await fill(writing, 'abcd')
      await allOf(reader.changes())
      reader.ack(1)
      await world.sleep(2_000)
      await fill(writing, 'e')
      expect(writing.log.start).toBe(2)
      await writing.removeReader('reader')
      reader.ack(2)
      expect(await codeOf(allOf(reader.changes({ follow: true })))).toBe('CONFLICT')
      expect(await writing.readers()).toEqual([])
    }),
  )

  test(
    'moves back a reader whose position was restored from a later point',
    LogWorld.with(1, async (world) => {
      await fill(await world.openList(), 'a')
      await (await openStorage(world.client(), 'log', {})).retention.register('reader', () => 3)
      const list = await world.openList()
      await fill(list, 'xyz')
      expect(await lettersOf((await list.openReader('reader')).changes())).toBe('xyz')
      expect(eventsOf(world)).toEqual(['log.reader.rewound'])
    }),
  )

  test(
    'trims neither records nor snapshots after another copy has diverged',
    LogWorld.with(1, async (world) => {
      const settings = { snapshotBytes: 1, readerLagMax: 1 }
      const list = await world.openList(settings)
      await world.openList({
        ...settings,
        apply: ({ items }, it) => items.push(it === 'b' ? 'B' : it),
      })
      for (const letter of 'abcde') {
        await list.commit(letter)
        await world.sleep(1_000)
      }
      expect(eventsOf(world).sort()).toEqual(['log.machine.stopped', 'log.trim.disputed'])
      expect(await lettersOf(list.changes({ from: 1 }))).toBe('bcde')
      const { snapshots } = await openStorage(world.client(), 'log', {})
      expect((await snapshots.load(keepNothing, 1))?.offset).toBe(1)
      await list.removeReader('highwater.diverged')
      await list.snapshot()
      expect(list.log.start).toBe(4)
    }),
  )
})

test(
  'readers, settings and kept changes move to a cluster and back',
  LogWorld.with(1, async (world) => {
    const [first, last] = [onDisk(world), onDisk(world, '/back')]
    const embedded = await first.open({ readerLagMax: 4 })
    await fill(embedded, 'ab')
    await readTo(embedded, 'reader', '')
    await first.pass(1_000)
    const from = new Date(first.nowMs())
    await fill(embedded, 'cd')
    await embedded.close()
    await moveToCluster({ ...first, client: world.client(), name: 'log' })
    const replicated = await world.openList()
    expect(await replicated.readers()).toMatchObject([{ offset: 1, isLost: false }])
    expect(await lettersOf(replicated.changes({ from }))).toBe('cd')
    await readTo(replicated, 'reader', 'b')
    await replicated.close()
    await moveToDirectory({ ...last, client: world.client(), name: 'log' })
    const back = await last.open()
    await fill(back, 'ef')
    expect(await lettersOf((await back.openReader('reader')).changes())).toBe('cdef')
    expect(eventsOf(world)).toEqual(['log.reader.lagging'])
  }),
)

test(
  "a subscriber's place within a record moves to a cluster",
  LogWorld.with(1, async (world) => {
    const place = onDisk(world)
    const keys: string[] = []
    const upTo = (count: number): StoreSettings<{ rows: number }> => ({
      tables: ['rows'],
      subscribers: {
        cache({ writes }) {
          if (keys.length === count) throw new Error('enough')
          keys.push(...writes.map((it) => it.key))
        },
      },
    })
    const store = await openStore(place.path, { ...upTo(2), io: place.io, onEvent() {} })
    await Promise.all(['a', 'b', 'c'].map((key) => store.transact((tx) => tx.set('rows', key, 1))))
    await store.close()
    await moveToCluster({ ...place, client: world.client(), name: 'log' })
    await (await openReplicatedStore(world.client(), 'log', upTo(9))).close()
    expect(keys).toEqual(['a', 'b', 'c'])
  }),
)

test(
  'a reader resumes after its last change, although the late writes behind that were deleted',
  LogWorld.with(1, async (world) => {
    const old = await world.openList()
    await old.openReader('table')
    await fill(old, 'a')
    await old.close()
    const list = await world.openList(NEXT_VERSION)
    await (await world.openLog()).commitAll(['"x"', '"y"'])
    await readTo(list, 'table', 'a')
    await fill(list, 'bc')
    expect(list.log.start).toBe(4)
    const reader = await list.openReader('table', { after: { offset: 0 } })
    expect(await lettersOf(reader.changes())).toBe('bc')
  }),
)
