/** Snapshots in the cluster, and copies that disagree or cannot apply a change. */
import { expect, test } from 'vitest'
import { crc32c } from '#foundation/base'
import { deleteRecords } from '#client/admin'
import { listStartAndEndOffsets } from '#client/offsets'
import { Producer } from '#client/producer'
import { ReplicatedMachine } from '#libraries/replicated-log'
import type { Manifest } from '../../src/libraries/replicated-log/storage/format.ts'
import { openStorage } from '../../src/libraries/replicated-log/storage/open.ts'
import { META } from '../../src/libraries/replicated-log/storage/topics.ts'
import { codeOf, failureOf, LIST, LogWorld } from './log-world.fixture.ts'
import type { List } from './log-world.fixture.ts'

const ci = { tags: 'ci' }

async function endsOf(world: LogWorld, role: keyof typeof META) {
  const ends = await listStartAndEndOffsets(world.client(), [
    { topic: 'log.meta', partition: META[role] },
  ])
  const [{ start, end } = { start: -1, end: -1 }] = ends.values()
  return { start, end }
}

/** Writes to `log.meta` as the README describes it. */
async function write(world: LogWorld, role: keyof typeof META, key: string, value: string) {
  const options = { acks: -1, codec: 'gzip', compressionLevel: null, idempotence: 'off' } as const
  const producer = await Producer.open(world.client(), 'log.meta', options)
  const bytes = { key: Buffer.from(key), value: Buffer.from(value) }
  producer.add({ ...bytes, headers: [], partition: META[role] })
  await producer.flush()
}

async function writeSnapshot(world: LogWorld, items: string[], changes: Partial<Manifest>) {
  const data = JSON.stringify({ items })
  const { end } = await endsOf(world, 'chunks')
  await write(world, 'chunks', 'an id', data)
  const manifest = {
    id: 'an id',
    offset: items.length,
    lastEpoch: -1,
    appliedBytes: 0,
    sizeBytes: data.length,
    crc32c: crc32c(Buffer.from(data)),
    chunksStart: end,
    chunksEnd: end + 1,
  }
  await write(world, 'manifests', '', JSON.stringify({ ...manifest, ...changes }))
}

test(
  'snapshots larger than a record load whole, also when two copies store theirs at once',
  ci,
  LogWorld.with(1, async (world) => {
    const [a, b] = [await world.openLog(), await world.openLog()]
    await world.configure('log.meta', 'max.message.bytes', '10000')
    const [c, d] = [await world.openLog(), await world.openLog()]
    await a.commitAll(['1', '2'])
    const at = (offset: number) => ({ offset, data: Buffer.alloc(50_000, offset) })
    await Promise.all([c.saveSnapshot(at(1)), d.saveSnapshot(at(2))])
    expect((await endsOf(world, 'chunks')).end).toBeGreaterThanOrEqual(12)
    const loaded = await b.loadSnapshot()
    expect(at(2).data.equals(loaded?.data ?? Buffer.of())).toBe(true)
  }),
)

test(
  'one copy stores each snapshot, and only the last two stay',
  LogWorld.with(1, async (world) => {
    const settings = { snapshotBytes: 640 }
    const [writer, reader] = [await world.openList(settings), await world.openList(settings)]
    for (let count = 0; count < 40; count++) {
      await writer.commit('x')
      await world.sleep(50)
    }
    await reader.waitFor(({ items }) => items.length === 40)
    await world.sleep(20_000)
    // Each manifest lies between two lists of the state's fields.
    expect(await endsOf(world, 'manifests')).toEqual({ start: 7, end: 12 })
    expect(await endsOf(world, 'chunks')).toEqual({ start: 2, end: 4 })
    expect([writer.log.start, world.events]).toEqual([30, []])
  }),
)

test(
  'a copy stores a snapshot itself if the copy that made it due does not',
  ci,
  LogWorld.with(1, async (world) => {
    await world.openList({ snapshotBytes: 64 })
    await (await world.openList({ snapshotBytes: Infinity })).commit('x')
    await world.sleep(11_000)
    expect(await (await world.openLog()).loadSnapshot()).toMatchObject({ offset: 1 })
  }),
)

test.each([1, 3])(
  'eight copies upload once for each of %i changes that belong to none',
  ci,
  (count) =>
    LogWorld.with(1, async (world) => {
      for (let copy = 0; copy < 8; copy++) await world.openList({ snapshotBytes: 64 })
      const log = await world.openLog()
      for (let index = 0; index < count; index++)
        await log.commit('"x"').then(() => world.sleep(1000))
      await world.sleep(90_000)
      expect(await log.loadSnapshot()).toMatchObject({ offset: count })
      expect([(await endsOf(world, 'chunks')).end, world.events]).toEqual([count, []])
    })(),
)

test(
  'a copy stores a snapshot that another has offered to store before it died',
  ci,
  LogWorld.with(1, async (world) => {
    await world.openList({ snapshotBytes: 64 })
    await write(world, 'manifests', '', '{"uploads":1}')
    const log = await world.openLog()
    await log.commit('"x"')
    await world.sleep(15_000)
    expect(await log.loadSnapshot()).toBeNull()
    await world.sleep(6_000)
    expect(await log.loadSnapshot()).toMatchObject({ offset: 1 })
  }),
)

test.each([
  ['has another checksum', { crc32c: 1 }, ['log.snapshot.damaged']],
  ['lacks its chunks', { chunksStart: 90, chunksEnd: 91 }, ['log.snapshot.damaged']],
  ['lies beyond the end of a restored log', { offset: 3 }, []],
  ['covers records that a restore has replaced', { lastEpoch: 0 }, []],
])('a snapshot that %s gives way to the one before', ci, (_, changes, events) =>
  LogWorld.with(1, async (world) => {
    const list = await world.openList()
    await list.commit('a')
    await list.snapshot()
    await list.log.truncateBefore(1)
    await world.start(1)
    await list.commit('b')
    await writeSnapshot(world, ['wrong', 'wrong'], changes)
    expect((await world.openList()).state.items).toEqual(['a', 'b'])
    expect(world.events.map(({ event }) => event)).toEqual(events)
  })(),
)

test(
  'a damaged manifest hides neither the snapshots before it nor those after it, and is trimmed away',
  ci,
  LogWorld.with(1, async (world) => {
    const list = await world.openList()
    const commitAndSnapshot = (item: string) => list.commit(item).then(() => list.snapshot())
    for (const item of ['a', 'b']) await commitAndSnapshot(item)
    const { volume } = world.node(1).machine
    await world.node(1).running.stop()
    const path = `/data/log.meta-${META.manifests}/00000000000000000000.log`
    volume.flipBit(path, Buffer.from(volume.durableBytes(path)).lastIndexOf('appliedBytes'), 0)
    await world.start(1)
    expect((await world.openList()).state.items).toEqual(['a', 'b'])
    expect(world.events).toMatchObject([{ event: 'log.snapshot.damaged' }])
    for (const item of ['c', 'd']) await commitAndSnapshot(item)
    expect([list.log.start, await endsOf(world, 'manifests')]).toEqual([3, { start: 9, end: 16 }])
  }),
)

test(
  'a snapshot does not count if its chunks begin before those of an earlier one',
  ci,
  LogWorld.with(1, async (world) => {
    const log = await world.openLog()
    await log.commitAll(['"a"', '"b"'])
    await write(world, 'chunks', 'another id', 'a slow upload')
    await writeSnapshot(world, ['a'], {})
    expect(await log.loadSnapshot()).toMatchObject({ offset: 1 })
    await writeSnapshot(world, ['a'], { offset: 2, chunksStart: 0, chunksEnd: 2 })
    expect(await log.loadSnapshot()).toMatchObject({ offset: 1 })
  }),
)

test(
  'the log is not trimmed to a damaged snapshot, and does not open without a whole one',
  ci,
  LogWorld.with(1, async (world) => {
    const list = await world.openList()
    await list.commit('a')
    await writeSnapshot(world, ['a'], { crc32c: 1 })
    await list.commit('b')
    await list.snapshot()
    expect(list.log.start).toBe(0)
    await list.log.truncateBefore(2)
    await deleteRecords(world.client(), [
      { topic: 'log.meta', partition: META.chunks, newStart: 2 },
    ])
    expect(await codeOf(world.openList())).toBe('CORRUPT')
  }),
)

test(
  'a copy that has fallen behind the start of the log loads a snapshot by itself',
  ci,
  LogWorld.with(1, async (world) => {
    const behind = await world.openList({}, world.client('program'))
    const [program, node] = [world.machine('program'), world.node(1).machine]
    world.world.network.partition([program], [node])
    world.world.network.cut((link) => link.joins(program, node))
    const list = await world.openList()
    for (const item of ['a', 'b', 'c']) {
      await list.commit(item)
      await list.snapshot()
    }
    await world.sleep(60_000)
    world.world.network.heal()
    await behind.waitFor(({ items }) => items.length === 3)
    expect(await behind.commit('d')).toBe(4)
  }),
)

test(
  'a copy whose state differs from the stored snapshot stops, and stores none of its own',
  LogWorld.with(1, async (world) => {
    const first = await world.openList({ snapshotBytes: 128 })
    const apply = (state: List, item: string) => LIST.apply(state, item.toUpperCase())
    const second = await world.openList({ snapshotBytes: 128, apply })
    await first.commit('a')
    await first.commit('b')
    expect(await codeOf(second.waitFor(() => false))).toBe('DIVERGED')
    expect(await failureOf(second.commit('c'))).toMatchObject({ mayBeStored: false })
    expect(await codeOf(second.snapshot())).toBe('DIVERGED')
    expect(world.events).toMatchObject([{ event: 'log.machine.stopped' }])
    expect((await world.openList({ apply })).state.items).toEqual(['a', 'b'])
  }),
)

test(
  'copies do not disagree because their keys are in another order',
  ci,
  LogWorld.with(1, async (world) => {
    const open = (initial: object) =>
      ReplicatedMachine.open(world.client(), 'log', { initial: () => initial, apply() {} })
    const [first, second] = [await open({ a: 1, b: 2 }), await open({ b: 2, a: 1 })]
    await first.snapshot()
    await expect(second.snapshot()).resolves.toBeUndefined()
  }),
)

test(
  'after one copy has skipped a change at which apply throws, the others open without the option',
  ci,
  LogWorld.with(1, async (world) => {
    const apply = (state: List, item: string) =>
      item === 'poison' ? expect.unreachable() : LIST.apply(state, item)
    const bystander = await world.openList({ apply })
    await (await world.openLog()).commitAll(['"a"', '"poison"', '"b"'])
    expect((await failureOf(bystander.sync())).message).toContain('skip: [1]')
    await (await world.openList({ apply, skip: [1] })).close()
    expect((await world.openList({ apply })).state.items).toEqual(['a', 'b'])
  }),
)

test(
  'programs that create a log at once agree on where it starts',
  ci,
  LogWorld.with(1, async (world) => {
    const stores = await Promise.all(
      [5, 7].map((at) => openStorage(world.client(), 'log', {}, { base: at })),
    )
    expect(new Set(stores.map(({ records }) => records.start)).size).toBe(1)
  }),
)
