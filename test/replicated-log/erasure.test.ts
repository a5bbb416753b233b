/**
 * `erase` of both logs and both state machines. The simulator's profiles call it under faults.
 *
 * @module-tag ci
 */
import { describe, expect, test } from 'vitest'
import { openLog, openStateMachine } from '#libraries/embedded-log'
import { openStorage } from '../../src/libraries/replicated-log/storage/open.ts'
import { byDepth } from '../harness/depth.ts'
import { filesWith, MARK } from '../harness/traces.ts'
import { codeOf, failureOf, LIST, LogWorld, valuesOf } from './log-world.fixture.ts'
import type { List } from './log-world.fixture.ts'

const RULES = {
  ...LIST,
  compression: 'gzip',
  apply: (state: List, item: string): number =>
    item === 'forget'
      ? (state.items = state.items.filter((it) => it !== MARK)).length
      : state.items.push(item),
} as const

const ioOf = (world: LogWorld) => world.machine('app').process('program').io
const inDirectory = (world: LogWorld) => filesWith(ioOf(world).disk, '/log')
const onNode = (world: LogWorld, id = 1) =>
  filesWith(world.node(id).machine.process('search').io.disk, '/data')
const openEmbedded = (world: LogWorld, options = {}) =>
  openStateMachine('/log', {
    ...RULES,
    io: ioOf(world),
    onEvent: (it) => world.events.push(it),
    ...options,
  })
const openReplicated = (world: LogWorld, options = {}) =>
  world.openList({ ...RULES, ...options }, world.client('app'))

async function fill(machine: {
  commit(item: string): Promise<unknown>
  snapshot(): Promise<void>
}) {
  await Promise.all([machine.commit('a'), machine.commit(MARK)])
  await machine.snapshot()
  await machine.commit('forget')
}

describe.each([
  { kind: 'embedded', open: openEmbedded, traces: inDirectory },
  { kind: 'replicated', open: openReplicated, traces: onNode },
])('the $kind state machine', ({ open, traces }) => {
  test(
    'erases under traffic, and keeps every confirmed change',
    LogWorld.with(1, async (world) => {
      const machine = await open(world)
      await fill(machine)
      expect(traces(world)).toHaveLength(2)
      const erasing = machine.erase().then(() => true)
      const commits: Promise<number>[] = []
      do commits.push(machine.commit('b'))
      while (!(await Promise.race([erasing, world.sleep(commits.length / 4)])))
      expect(await Promise.all(commits)).toEqual(commits.map((_, index) => index + 2))
      expect(traces(world)).toEqual([])
      await machine.close()
      expect((await open(world)).state.items).toEqual(['a', ...commits.map(() => 'b')])
    }),
  )

  test(
    'keeps its state if the power fails during an erasure',
    LogWorld.with(1, async (world) => {
      const expected: string[] = []
      const first = await open(world)
      const beganMs = world.world.nowMs
      await fill(first).then(() => first.erase())
      const tookMs = world.world.nowMs - beganMs
      let machine = first
      // A replicated one spends its first second waiting.
      const spanMs = tookMs % 1000
      for (let left = spanMs; left > 0; left -= spanMs / byDepth(2, 12, 100)) {
        await fill(machine)
        expected.push('a')
        machine.erase().catch(() => {})
        await world.sleep(tookMs - left)
        world.machine('app').powerCut()
        world.machine('app').powerOn()
        machine = await open(world)
        expect(machine.state.items).toEqual(['a', ...expected])
        await machine.erase()
        expect(traces(world)).toEqual([])
      }
    }),
  )

  test(
    'waits for a reader, and refuses what it or the history holds unless forced',
    LogWorld.with(1, async (world) => {
      let machine = await open(world)
      const reader = await machine.openReader('mail')
      await fill(machine)
      expect((await failureOf(machine.erase())).message).toContain("the reader 'mail'")
      expect(await codeOf(machine.erase({ waitMs: Number.NaN }))).toBe('INVALID')
      const erasing = machine.erase()
      await world.sleep(3000)
      for await (const { offset } of reader.changes()) {
        reader.ack(offset)
        if (offset === 2) break
      }
      await erasing
      await machine.close()
      machine = await open(world, { keepChangesMs: 3_600_000 })
      await fill(machine)
      expect((await failureOf(machine.erase())).message).toContain('keepChangesMs')
      expect(machine.log.start).toBe(3)
      await machine.erase({ force: true, waitMs: 0 })
      expect([traces(world), await machine.readers()]).toMatchObject([[], [{ isLost: true }]])
      expect(world.events.map(({ event }) => event)).toContain('log.reader.lost')
    }),
  )
})

test(
  'an erased embedded state machine survives damage in one snapshot',
  LogWorld.with(1, async (world) => {
    const machine = await openEmbedded(world)
    await fill(machine)
    await machine.erase()
    await machine.close()
    world.machine('app').volume.flipBit('/log/snapshot-00000000000000000003', 30, 0)
    for (const readOnly of [true, false])
      expect((await openEmbedded(world, { readOnly })).state.items).toEqual(['a'])
  }),
)

test('an embedded log erases by itself, under a reader in another process', () => {
  const world = new LogWorld()
  return world.run(async () => {
    const log = await openLog('/log', { io: ioOf(world) })
    await log.commitAll([MARK, 'a'])
    await log.saveSnapshot({ offset: 0, data: Buffer.from(MARK) })
    await log.commit('b')
    const reader = await openLog('/log', { io: ioOf(world), readOnly: true })
    await reader.read(1, { maxBytes: 1 })
    await log.commit('c')
    await log.truncateBefore(1)
    expect(inDirectory(world)).toHaveLength(2)
    await world.sleep(11 * 60_000)
    expect([inDirectory(world), await valuesOf(reader.iterate(2))]).toEqual([[], ['b', 'c']])
    await log.truncateBefore(2)
    const erasing = log.erase().then(() => true)
    do expect(await valuesOf(reader.iterate())).toEqual(['b', 'c'])
    while (!(await Promise.race([erasing, world.sleep(0)])))
    await log.truncateFrom(3)
    expect(await valuesOf(log.iterate())).toEqual(['b'])
  }, 3_600_000)
})

test(
  'a replicated log erases its old snapshots too',
  LogWorld.with(1, async (world) => {
    const log = await world.openLog()
    await log.commitAll([MARK, 'a', 'b'])
    await log.saveSnapshot({ offset: 1, data: Buffer.from(MARK) })
    await log.truncateBefore(2)
    expect(await codeOf(log.erase())).toBe('INVALID')
    await log.saveSnapshot({ offset: 2, data: Buffer.from('a') })
    await log.erase()
    expect([onNode(world), await valuesOf(log.iterate())]).toEqual([[], ['b']])
    expect(await log.loadSnapshot()).toMatchObject({ offset: 2 })
  }),
)

test(
  'a dispute and a replica that is down are named, and the erased log fails over',
  LogWorld.with(3, async (world) => {
    const machine = await openReplicated(world)
    await fill(machine)
    await (await openStorage(world.client(), 'log', {})).retention.holdForDispute()
    expect((await failureOf(machine.erase())).message).toContain('diverged')
    await machine.removeReader('highwater.diverged')
    const id = world.leaderOf()
    world.node(id).kill()
    expect((await failureOf(machine.erase())).message).toContain(`broker ${id}`)
    expect(onNode(world, id)).not.toEqual([])
    await world.start(id)
    await machine.erase()
    expect([1, 2, 3].flatMap((it) => onNode(world, it))).toEqual([])
    await world.start(world.leaderOf())
    expect(await (await openReplicated(world)).commit('b')).toBe(2)
  }),
)
