/** One program, with one type, gets the same answers from the embedded and the replicated machine. */
import { describe, expect, test } from 'vitest'
import { openStateMachine } from '#libraries/embedded-log'
import type { AnyStateMachine, ReadableStateMachine } from '#libraries/embedded-log'
import { ReadOnlyMachine } from '#libraries/replicated-log'
import type { MachineOptions } from '#libraries/state-machine'
import { fill, lettersOf } from './history-suite.fixture.ts'
import { codeOf, failureOf, LIST, LogWorld } from './log-world.fixture.ts'
import type { List } from './log-world.fixture.ts'

type Options = Partial<MachineOptions<List, string, number>>

interface Place {
  open(options?: Options): Promise<AnyStateMachine<List, string, number, string>>
  read(options?: Options): Promise<ReadableStateMachine<List, string>>
}

function onDisk(world: LogWorld): Place {
  const shared = { ...LIST, io: world.machine('host').process('program').io, onEvent() {} }
  return {
    open: (options) => openStateMachine('/log', { ...shared, ...options }),
    read: (options) => openStateMachine('/log', { ...shared, ...options, readOnly: true }),
  }
}

function inCluster(world: LogWorld): Place {
  return {
    open: (options) => world.openList(options),
    read: (options) =>
      ReadOnlyMachine.open(world.client(), 'log', { ...LIST, onEvent() {}, ...options }),
  }
}

const VERSION_2 = {
  version: 2,
  previous: LIST,
  migrate: ({ items }: List) => ({ items: items.map((it) => it.toUpperCase()) }),
}

function fail(): never {
  throw new Error('a bug')
}

type Story = (place: Place) => Promise<void>

function embedded(story: Story) {
  return () => {
    const world = new LogWorld()
    return world.run(() => story(onDisk(world)))
  }
}

const replicated = (story: Story) => LogWorld.with(1, (world) => story(inCluster(world)))

describe.each([
  ['an embedded state machine', embedded],
  ['a replicated state machine', replicated],
])('%s', (_, run) => {
  test(
    'lets map call commit',
    run(async (place) => {
      const list = await place.open()
      // oxlint-disable-next-line unbound-method -- map binds it
      expect(await Promise.all(['a', 'b'].map(list.commit, list))).toEqual([1, 2])
    }),
  )

  test(
    'stores a conditional commit only at its offset, also behind commits in flight',
    run(async (place) => {
      const list = await place.open()
      const first = list.commit('a')
      const late = failureOf(list.commit('late', { ifEnd: 0 }))
      expect(await Promise.all([first, list.commit('b', { ifEnd: 1 })])).toEqual([1, 2])
      expect(await late).toMatchObject({ code: 'CONFLICT', mayBeStored: false })
      expect(await codeOf(list.commit('early', { ifEnd: 3 }))).toBe('CONFLICT')
      for (const ifEnd of [-1, 1.5, NaN, '2', null])
        expect(await codeOf(list.commit('wrong', { ifEnd: ifEnd as number }))).toBe('INVALID')

      // Each round has a winner, so five callers need at most five.
      const count = async (): Promise<void> => {
        for (let round = 0; round < 5; round++) {
          await list.sync()
          const commit = list.commit(String(list.state.items.length), { ifEnd: list.appliedEnd })
          if (await commit.catch(() => false)) return
        }
      }
      await Promise.all(Array.from({ length: 5 }, count))
      expect(await lettersOf(list.changes())).toBe('ab23456')
    }),
  )

  test(
    'ends waitFor with a change, an upgrade, a signal, an error, a failure and close',
    run(async (place) => {
      const list = await place.open({ ...VERSION_2, autoUpgrade: false })
      await list.waitFor(() => true)
      await Promise.all([list.waitFor(({ items }) => items[0] === 'a'), list.commit('a')])
      await Promise.all([list.waitFor(({ items }) => items[0] === 'A'), list.upgrade()])
      const stop = new AbortController()
      const aborted = codeOf(list.waitFor(() => false, { signal: stop.signal }))
      stop.abort()
      expect(await aborted).toBe('ABORTED')
      const thrown = list.waitFor(({ items }) => items.length > 1 && fail()).catch(String)
      expect(await Promise.all([thrown, list.commit('b')])).toEqual(['Error: a bug', 2])
      await list.snapshot()
      const closed = codeOf(list.waitFor(() => false))
      await list.close()
      expect([await closed, await codeOf(list.sync())]).toEqual(['CLOSED', 'CLOSED'])
      expect(await failureOf(list.commit('c'))).toMatchObject({
        code: 'CLOSED',
        mayBeStored: false,
      })

      const broken = await place.open({ ...VERSION_2, apply: fail })
      const calls = [broken.waitFor(() => false), broken.commit('c')]
      expect(await Promise.all(calls.map(codeOf))).toEqual(['FAILED', 'FAILED'])
      expect(await codeOf(broken.sync())).toBe('FAILED')
      expect(await failureOf(broken.commit('d'))).toMatchObject({
        code: 'FAILED',
        mayBeStored: false,
      })
    }),
  )

  test(
    'lets a signal end each call, and says truly whether the commit may be stored',
    run(async (place) => {
      const list = await place.open({ ...VERSION_2, autoUpgrade: false })
      const signal = AbortSignal.abort()
      for (const call of ['sync', 'snapshot', 'erase', 'upgrade'] as const)
        expect(await codeOf(list[call]({ signal }))).toBe('ABORTED')
      expect(await failureOf(list.commit('a', { signal }))).toMatchObject({
        code: 'ABORTED',
        mayBeStored: false,
      })
      expect(await codeOf(list.commit('a', { signal: {} as AbortSignal }))).toBe('INVALID')
      const stop = new AbortController()
      const aborted = failureOf(list.commit('b', { signal: stop.signal }))
      stop.abort()
      const { code, mayBeStored } = await aborted
      await list.commit('c')
      expect([code, list.version, list.state.items.join('')]).toEqual([
        'ABORTED',
        1,
        mayBeStored ? 'bc' : 'c',
      ])
    }),
  )

  test(
    'with readOnly opens once the writer has, follows it, and leaves writing to it',
    run(async (place) => {
      expect(await codeOf(place.read())).toBe('NOT_FOUND')
      const list = await place.open()
      const report = await place.read()
      for (const call of ['commit', 'snapshot', 'erase', 'upgrade', 'removeReader'])
        expect(Reflect.get(report, call)).toThrow(/opened with readOnly/)
      await fill(list, 'abc')
      await report.waitFor(({ items }) => items.length === 3)
      await Promise.all([report.waitFor(({ items }) => items.length === 4), list.commit('d')])
      await list.commit('e')
      await report.sync()
      expect([report.state, report.appliedEnd]).toEqual([list.state, 5])
      const stop = new AbortController()
      const aborted = codeOf(report.waitFor(() => false, { signal: stop.signal }))
      stop.abort()
      expect(await aborted).toBe('ABORTED')
      const closed = codeOf(report.waitFor(() => false))
      await report.close()
      expect(await closed).toBe('CLOSED')
    }),
  )

  test(
    'with readOnly shows the next release a migrated copy, and does not upgrade',
    run(async (place) => {
      const list = await place.open()
      await list.commit('a')
      expect(await codeOf(place.read({ ...VERSION_2, migrate: fail }))).toBe('INVALID')
      const [old, next] = [await place.read(), await place.read(VERSION_2)]
      const waiting = await place.read({ ...VERSION_2, autoUpgrade: false })
      const seen = async (report: typeof old): Promise<string> => {
        await report.sync()
        return `${report.version} ${report.state.items.join('')}`
      }
      await list.commit('b')
      expect(await Promise.all([list, next, waiting].map(seen))).toEqual(['1 ab', '2 AB', '1 ab'])
      await list.close()
      await (await place.open(VERSION_2)).commit('c')
      expect(await Promise.all([next, waiting].map(seen))).toEqual(['2 ABc', '2 ABc'])
      expect(await codeOf(seen(old))).toBe('OUTDATED')
    }),
  )
})

test('an embedded state machine whose log was misused refuses a conditional commit, and closes', () => {
  const world = new LogWorld()
  return world.run(async () => {
    const list = await openStateMachine('/log', {
      ...LIST,
      io: world.machine('host').process('program').io,
    })
    await list.log.commit('"past the machine"')
    expect(await codeOf(list.commit('a', { ifEnd: 0 }))).toBe('FAILED')
    await list.log.close()
    expect(await codeOf(list.commit('a', { ifEnd: 0 }))).toBe('CLOSED')
    await list.close()
  })
})
