/**
 * Commits that share a batch, and truncations between them, on a simulated disk.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { nextTurn, sleep } from '#foundation/io'
import { World } from '#foundation/simulated'
import type { Machine } from '#foundation/simulated'
import { wholeBatches } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import { seeds } from '../../../test/harness/depth.ts'
import { codeOf, text, values } from './embedded-logs.fixture.ts'
import { openLog } from './index.ts'
import type { Log, LogIo, LogRecord, OpenLogOptions, RecordInput } from './index.ts'

const FIRST_SEGMENT = '/log/log-0/00000000000000000000.log'
const CODECS = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'] as const

interface Stage {
  readonly machine: Machine
  readonly io: LogIo
  /** Those of the first segment. */
  readonly batches: () => BatchHeader[]
}

function newMachine(seed = 1): Machine {
  return new World({ seed }).machine('a', { disk: { mayStopLoops: true } })
}

function withLog(options: OpenLogOptions, work: (log: Log, stage: Stage) => Promise<void>) {
  const machine = newMachine()
  const { io } = machine.process('writer')
  const batches = () => [...wholeBatches(io.disk.readFile(FIRST_SEGMENT))]
  const opened = openLog('/log', { ...options, io })
  return machine.world.settle(opened.then((log) => work(log, { machine, io, batches })))
}

function numbered(count: number): string[] {
  return Array.from({ length: count }, (_, n) => String(n).padEnd(100, '.'))
}

async function textsOf(records: AsyncIterable<LogRecord>): Promise<string[]> {
  const texts: string[] = []
  for await (const record of records) texts.push(text(record))
  return texts
}

function commitEach(log: Log, records: readonly RecordInput[]): Promise<number[]> {
  return Promise.all(records.map((record) => log.commit(record)))
}

test.each(CODECS)(
  'a shared batch keeps keys, headers and times, also when it is cut after a restart (%s)',
  (compression) =>
    withLog({ compression }, async (first, { io, batches }) => {
      const records = [7, 0, 2 ** 45, 3, 2 ** 53 - 1].map((timestampMs, offset) => ({
        offset,
        timestampMs,
        key: offset === 1 ? null : Buffer.from(`key ${offset}`),
        value: offset === 2 ? null : Buffer.alloc(300, offset),
        headers: [{ key: 'größe', value: Buffer.from([offset]) }],
      }))
      await Promise.all([
        commitEach(first, records.slice(0, 2)),
        first.commitAll(records.slice(2, 4)),
        first.commitAll(records.slice(4)),
      ])
      await first.close()
      const log = await openLog('/log', { io })
      const attributes = CODECS.indexOf(compression)
      expect(await codeOf(() => log.truncateFrom(3))).toBe('INSIDE_BATCH')
      for (const end of [5, 4, 2, 1]) {
        await log.truncateFrom(end)
        const kept = records.slice(0, end)
        const maxTimestamp = Math.max(...kept.map(({ timestampMs }) => timestampMs))
        expect(await log.read(0)).toEqual(kept)
        expect(batches()).toMatchObject([{ recordCount: end, maxTimestamp, attributes }])
      }
    }),
)

test('a commit copies its bytes at once, and a refused one leaves nothing in the shared batch', () =>
  withLog({ batchBytesMax: 1000 }, async (log) => {
    const bytes = Buffer.from('a')
    const codes = [
      codeOf(() => log.commit(bytes)),
      codeOf(() => log.commitAll(['x', 7 as never])),
      codeOf(() => log.commit(bytes.fill('b'))),
      codeOf(() => log.commitAll(['y', 'z'.repeat(1000)])),
      codeOf(() => log.commit(bytes.fill('c'))),
    ]
    bytes.fill('!')
    const fine = 'nothing was thrown'
    expect(await Promise.all(codes)).toEqual([fine, 'INVALID', fine, 'TOO_LARGE', fine])
    expect(await values(log)).toEqual(['a', 'b', 'c'])
  }))

test('commits that arrive in several turns during a flush share a batch, and full batches do not wait', () =>
  withLog({}, async (log, { machine, io, batches }) => {
    machine.volume.stall(1000)
    const commits: Promise<unknown>[] = []
    for (const value of ['a', 'b', 'c', 'd', 'e'.repeat(20_000)]) {
      commits.push(log.commit(value))
      await nextTurn(io.clock)
    }
    expect(log.durableEnd).toBe(0)
    expect(batches().map(({ recordCount }) => recordCount)).toEqual([1, 3, 1])
    await Promise.all([...commits, log.commit('f')])
  }))

test.each(['uncompressed', 'zstd'] as const)(
  'a flipped bit costs at most 16 KiB of commits, and later batches can still be cut (%s)',
  (compression) =>
    withLog({ compression }, async (first, { machine, io }) => {
      await commitEach(first, numbered(1000))
      await first.close()
      machine.volume.flipBit(FIRST_SEGMENT, 100, 0)
      const log = await openLog('/log', { io })
      expect(await codeOf(() => log.truncateFrom(5))).toBe('INSIDE_BATCH')
      for (const end of [1000, 200]) {
        await log.truncateFrom(end)
        const found = await textsOf(log.iterate(0, { onDamage() {} }))
        expect(found).toEqual(numbered(end).slice(148))
      }
    }),
)

test('a shared batch spans at most segmentMs', () =>
  withLog({ segmentMs: 100 }, async (log, { batches }) => {
    await log.commit({ value: 'a', timestampMs: 0 })
    await commitEach(
      log,
      [10, 20, 500].map((timestampMs) => ({ value: 'b', timestampMs })),
    )
    expect(batches().map(({ maxTimestamp }) => maxTimestamp)).toEqual([0, 20])
  }))

test('a cut between commits in flight resolves those that stay, and rejects the others', () =>
  withLog({}, async (log) => {
    const codes = ['a', 'b', 'c'].map((value) => codeOf(() => log.commit(value)))
    await log.truncateFrom(1)
    expect(await Promise.all(codes)).toEqual(['nothing was thrown', 'TRUNCATED', 'TRUNCATED'])
  }))

test('readers never miss the records that a cut inside their batch keeps', () =>
  withLog({}, async (log, { io }) => {
    await commitEach(log, ['a', 'b', 'c', 'd'])
    const [below, above] = [log.tail(0), log.tail(2)]
    await Promise.all([below.next(), above.next()])
    const early = await openLog('/log', { io, readOnly: true })
    const cut = { isDone: false }
    const watch = async (read: () => Promise<string[]>) => {
      for (; !cut.isDone; await sleep(io.clock, 0.1)) expect((await read())[1]).toBe('b')
    }
    await Promise.all([
      log.truncateFrom(2).then(() => (cut.isDone = true)),
      watch(async () => (await log.read(0)).map(text)),
    ])
    await commitEach(log, ['C', 'D'])
    for (const value of ['b', 'C']) expect(String((await below.next()).value?.value)).toBe(value)
    expect(await codeOf(() => above.next())).toBe('OUT_OF_RANGE')
    expect(await codeOf(() => early.sync())).toBe('OUT_OF_RANGE')
    const late = await openLog('/log', { io, readOnly: true })
    expect(await textsOf(late.iterate(1, { offsetEnd: 3 }))).toEqual(['b', 'C'])
  }))

test('a read of well compressed commits returns little more than four times maxBytes', () =>
  withLog({ compression: 'zstd' }, async (log, { io }) => {
    await commitEach(log, numbered(2000))
    for (const reader of [log, await openLog('/log', { io, readOnly: true })]) {
      expect((await reader.read(0, { maxBytes: 10_000 })).length).toBeLessThan(550)
      const all = await textsOf(reader.iterate(0, { maxBytes: 10_000 }))
      expect(all).toEqual(numbered(2000))
    }
  }))

test('a cut that has no space for its copy changes nothing, and can be repeated', () =>
  withLog({}, async (log, { machine: { volume } }) => {
    await commitEach(log, numbered(1000))
    volume.capacityBytes = volume.usedBytes + 20_000
    expect(await codeOf(() => log.truncateFrom(999))).toBe('NO_SPACE')
    expect(volume.has(`${FIRST_SEGMENT}.cleaned`)).toBe(false)
    expect(await values(log)).toEqual(numbered(1000))
    volume.capacityBytes = Infinity
    await log.truncateFrom(999)
    expect(await log.commit('next')).toBe(999)
  }))

test('a snapshot inside a batch that was cut survives a flipped bit in that batch', async () => {
  const machine = newMachine()
  const { world } = machine
  const log = await world.settle(openLog('/log', { io: machine.process('one').io }))
  await world.settle(commitEach(log, numbered(5)))
  await world.settle(log.saveSnapshot({ offset: 2, data: Buffer.from('state') }))
  await world.settle(log.truncateFrom(3))
  machine.powerCut()
  machine.powerOn()
  machine.volume.flipBit(FIRST_SEGMENT, 100, 0)
  const { io } = machine.process('two')
  await expect(world.settle(openLog('/log', { io }))).rejects.toThrow('acceptLossFrom: 2.')
  const next = await world.settle(openLog('/log', { io, acceptLossFrom: 2, onEvent() {} }))
  expect([next.loadSnapshot()?.offset, next.end]).toEqual([2, 2])
})

/** The log has eight batches of four commits in four segments, and a snapshot at its start. */
test.each([
  { kind: 'powerCut', start: 0, offset: 30 },
  { kind: 'powerCut', start: 5, offset: 6 },
  { kind: 'powerCut', start: 6, offset: 6 },
  { kind: 'kill', start: 1, offset: 14 },
] as const)(
  'a $kind at any disk call of a cut inside a batch keeps the offsets from $start to $offset',
  async ({ kind, start, offset }) => {
    const all = numbered(32)
    for (const seed of seeds(1, 2, 20)) {
      for (let nth = 1; ; nth++) {
        expect(nth).toBeLessThan(500)
        const machine = newMachine(seed * 1000 + nth)
        const { world } = machine
        const writer = machine.process('writer')
        const log = await world.settle(
          openLog('/log', { io: writer.io, segmentBytes: 1024, journalBytes: 65_536 }),
        )
        for (let at = 0; at < 32; at += 4)
          await world.settle(commitEach(log, all.slice(at, at + 4)))
        await world.settle(
          log.saveSnapshot({ offset: start, data: Buffer.from('state') }, { truncate: true }),
        )
        let isDone = false
        const when = seed % 2 === 1 ? 'after' : 'midway'
        const undo = machine.volume.inject({ nth, effect: { kind, when } })
        log.truncateFrom(offset).then(
          () => (isDone = true),
          () => {},
        )
        await world.run({ until: () => isDone || writer.isDead })
        undo()
        if (isDone) machine.powerCut()
        if (!machine.isOn) machine.powerOn()

        const next = await world.settle(openLog('/log', { io: machine.process('next').io }))
        const end = isDone ? offset : Math.max(offset, next.end)
        expect(await world.settle(values(next)), `seed ${seed}, call ${nth}`).toEqual(
          all.slice(start, end),
        )
        expect([next.start, next.loadSnapshot()?.offset]).toEqual([start, start])
        if (isDone) break
      }
    }
  },
)
