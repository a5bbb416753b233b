/** A process that only reads, beside the writer, on a simulated disk. */
import { expect, test } from 'vitest'
import { DiskError, sleep } from '#foundation/io'
import type { Disk } from '#foundation/io'
import { World } from '#foundation/simulated'
import type { Machine } from '#foundation/simulated'
import { buildEmptyBatch, wholeBatches } from '#kafka/records'
import { seeds } from '../../../../test/harness/depth.ts'
import { codeOf } from '../embedded-logs.fixture.ts'
import { openLog, openStateMachine } from '../index.ts'
import type { LogIo, LogRecord } from '../index.ts'

const PATH = '/log'
const FIRST_SEGMENT = `${PATH}/log-0/00000000000000000000.log`

interface Stage {
  readonly machine: Machine
  readonly writer: { readonly io: LogIo }
  /** Options for a new process, which fails at any call that could change or lock a file. */
  readonly reader: () => { readonly io: LogIo; readonly readOnly: true }
}

function simulate(work: (stage: Stage) => Promise<void>, seed = 1): Promise<void> {
  const world = new World({ seed })
  const machine = world.machine('host', { disk: { mayStopLoops: true } })
  const reader = () => {
    const { io } = machine.process('reader')
    const disk: Partial<Disk> = {
      exists: (path) => io.disk.exists(path),
      stat: (path) => io.disk.stat(path),
      list: (path) => io.disk.list(path),
      readFile: (path) => io.disk.readFile(path),
      syncDirectory: (path) => io.disk.syncDirectory(path),
      open: (path, mode) => (expect(mode).toBe('read'), io.disk.open(path, mode)),
    }
    return { io: { ...io, disk: disk as Disk }, readOnly: true } as const
  }
  const writer = { io: machine.process('writer').io }
  return world.settle(work({ machine, writer, reader }), { forMs: 600_000 })
}

async function valuesOf(records: AsyncIterable<LogRecord>): Promise<string[]> {
  const values: string[] = []
  for await (const { value } of records) values.push(String(value))
  return values
}

test('a read-only log reads beside the writer, across segments and inside batches, and refuses to write', () =>
  simulate(async ({ writer, reader }) => {
    expect(await codeOf(() => openLog(PATH, reader()))).toBe('NOT_FOUND')
    await using log = await openLog(PATH, { ...writer, segmentBytes: 1024 })
    await using copy = await openLog(PATH, reader())
    const values = Array.from({ length: 30 }, (_, n) => String(n).padEnd(100))
    for (let at = 0; at < 30; at += 3) await log.commitAll(values.slice(at, at + 3))
    expect(await valuesOf(copy.iterate())).toEqual(values)
    for (const offset of [29, 0, 4, 5, 13]) {
      const read = copy.iterate(offset, { maxBytes: 1, offsetEnd: offset + 4 })
      expect(await valuesOf(read)).toEqual(values.slice(offset, offset + 4))
    }
    await log.truncateBefore(10)
    expect(await codeOf(() => copy.read(9))).toBe('OUT_OF_RANGE')
    expect([copy.start, copy.end, await copy.read(30)]).toEqual([10, 30, []])
    expect(await codeOf(() => (copy as unknown as typeof log).commit('no'))).toBe('INVALID')
  }))

test('a read-only tail yields what the writer commits, and ends when its log closes', () =>
  simulate(async ({ writer, reader }) => {
    await using log = await openLog(PATH, writer)
    await log.commit('before')
    const copy = await openLog(PATH, reader())
    const tailed = valuesOf(copy.tail())
    for (const value of ['a', 'b']) {
      await log.commit(value)
      log.roll()
      await sleep(writer.io.clock, 200)
    }
    await copy.close()
    expect(await tailed).toEqual(['a', 'b'])
  }))

test.each(['in its segment', 'with its segment'])(
  'a read-only log stops when the writer has replaced a record that it has seen, %s',
  (where) =>
    simulate(async ({ writer, reader }) => {
      await using log = await openLog(PATH, writer)
      for (const value of ['a', 'b']) await log.commit(value)
      if (where === 'with its segment') log.roll()
      await log.commit('c')
      await using copy = await openLog(PATH, reader())
      await log.truncateFrom(1)
      for (const value of ['x', 'y', 'z']) await log.commit(value)
      expect(await codeOf(() => copy.read(3))).toBe('OUT_OF_RANGE')
    }),
)

test('a read-only log ends before a torn batch, and reports damage in flushed records', () =>
  simulate(async ({ machine, writer, reader }) => {
    const log = await openLog(PATH, writer)
    for (const value of ['a', 'b']) await log.commit(value)
    await log.close()
    const bytes = writer.io.disk.readFile(FIRST_SEGMENT)
    writer.io.disk.writeFile(FIRST_SEGMENT, Buffer.concat([bytes, bytes.subarray(0, 65)]))
    expect(await valuesOf((await openLog(PATH, reader())).iterate())).toEqual(['a', 'b'])
    machine.volume.flipBit(FIRST_SEGMENT, bytes.length - 2, 0)
    expect(await codeOf(() => openLog(PATH, reader()))).toBe('CORRUPT')
  }))

test('a read-only log passes the empty batches with which a restore replaces lost records', () =>
  simulate(async ({ writer, reader }) => {
    const log = await openLog(PATH, writer)
    for (const value of ['a', 'b', 'c', 'd']) await log.commit(value)
    await log.close()
    const bytes = writer.io.disk.readFile(FIRST_SEGMENT)
    const batches = [...wholeBatches(bytes)].map(({ baseOffset, position, sizeBytes }) =>
      baseOffset % 2 === 0
        ? bytes.subarray(position, position + sizeBytes)
        : buildEmptyBatch({ baseOffset, leaderEpoch: 0, timestampMs: 0 }),
    )
    writer.io.disk.writeFile(FIRST_SEGMENT, Buffer.concat(batches))
    const copy = await openLog(PATH, reader())
    expect((await copy.read(1, { maxBytes: 1 })).map(({ offset }) => offset)).toEqual([2])
    for (const maxBytes of [1, 1000])
      expect(await valuesOf(copy.iterate(0, { maxBytes }))).toEqual(['a', 'c'])
    const tailed = valuesOf(copy.tail(0))
    await sleep(writer.io.clock, 200)
    await copy.close()
    expect(await tailed).toEqual(['a', 'c'])
  }))

test('after a power cut, a read-only log does not open while commits are only in the journal', () =>
  simulate(async ({ machine, writer, reader }) => {
    const log = await openLog(PATH, writer)
    for (let n = 0; n < 100; n++) await log.commit('a')
    machine.powerCut(0)
    machine.powerOn()
    expect(await codeOf(() => openLog(PATH, reader()))).toBe('BUSY')
    await using _writer = await openLog(PATH, { io: machine.process('writer').io })
    expect((await openLog(PATH, reader())).end).toBe(100)
  }))

test.for(['runs', 'is killed'])(
  'what a read-only log has shown survives a power cut, while the writer %s',
  async (how) => {
    for (const seed of seeds(4, 10, 100)) {
      await simulate(async ({ machine, reader }) => {
        const process = machine.process('appender')
        const log = await openLog(PATH, { io: process.io, segmentBytes: 1024 })
        for (let n = 0; n < 20; n++) await log.commit('committed')
        for (let n = 0; n < 20; n++) log.append('appended'.repeat(10))
        if (how === 'is killed') process.kill()
        const shown = await valuesOf((await openLog(PATH, reader())).iterate())
        expect(shown.length).toBeGreaterThanOrEqual(20)
        machine.powerCut()
        machine.powerOn()
        const recovered = await openLog(PATH, { io: machine.process('writer').io, onEvent() {} })
        expect((await valuesOf(recovered.iterate())).slice(0, shown.length)).toEqual(shown)
      }, seed)
    }
  },
)

test('a read-only log flushes nothing that the writer has noted as durable, nor with durable: false', () =>
  simulate(async ({ machine, writer, reader }) => {
    const log = await openLog(PATH, writer)
    await log.commit('a')
    machine.volume.inject({ operations: ['sync'], effect: { kind: 'fail', code: 'IO' } })
    const copy = await openLog(PATH, reader())
    log.append('b')
    expect((await openLog(PATH, { ...reader(), durable: false })).end).toBe(2)
    expect([await codeOf(() => copy.sync()), copy.end]).toEqual(['FAILED', 1])
  }))

test('a read-only log flushes through a handle for writing where one for reading cannot, as on Windows', () =>
  simulate(async ({ machine, writer }) => {
    ;(await openLog(PATH, writer)).append('a')
    const { io } = machine.process('reader')
    const denied = () => Promise.reject(new DiskError('DENIED', 'sync', FIRST_SEGMENT))
    const open = io.disk.open.bind(io.disk)
    io.disk.open = (path, mode) =>
      Object.assign(open(path, mode), mode === 'read' && { sync: denied })
    expect((await openLog(PATH, { io, readOnly: true })).end).toBe(1)
    machine.powerCut(0)
    machine.powerOn()
    expect((await openLog(PATH, { io: machine.process('writer').io })).end).toBe(1)
  }))

test('a read-only state machine has every resolved commit after sync, while the writer trims its log', async () => {
  const counter = {
    initial: () => ({ count: 0 }),
    apply(state: { count: number }, expected: number) {
      expect(expected).toBe(state.count++)
    },
  }
  for (const seed of seeds(3, 10, 200)) {
    await simulate(async ({ machine, writer, reader }) => {
      const options = { ...counter, snapshotBytes: 500, segmentBytes: 1024 }
      await using live = await openStateMachine(PATH, { ...options, ...writer })
      await using copy = await openStateMachine(PATH, { ...options, ...reader() })
      const writing = (async () => {
        for (let count = 0; count < 150; count++) await live.commit(count)
      })()
      const prng = machine.world.prng('pauses')
      while (copy.state.count < 150) {
        await sleep(writer.io.clock, prng.pick([1, 1, 10, 200]))
        const { count } = live.state
        await copy.sync()
        await using fresh = await openStateMachine(PATH, { ...options, ...reader() })
        expect(Math.min(copy.state.count, fresh.state.count)).toBeGreaterThanOrEqual(count)
        expect(copy.appliedEnd).toBe(copy.state.count)
      }
      await writing
      expect(copy.log.start).toBeGreaterThan(0)
    }, seed)
  }
})

test('openLog and openStateMachine refuse a misspelt readOnly, and one that is no boolean', () =>
  simulate(async ({ writer }) => {
    const misspelt = { ...writer, readonly: true }
    const rules = { initial: () => ({}), apply() {} }
    await expect(openStateMachine(PATH, { ...misspelt, ...rules })).rejects.toThrow("'readOnly'?")
    await expect(openLog(PATH, misspelt)).rejects.toThrow("Did you mean 'readOnly'?")
    const wrong = { ...writer, readOnly: 'yes' as never }
    expect(await codeOf(() => openLog(PATH, wrong))).toBe('INVALID')
  }))

test('a read-only log loads a snapshot of which only the second file is left', () =>
  simulate(async ({ writer, reader }) => {
    await using log = await openLog(PATH, writer)
    await log.commit('a')
    await log.saveSnapshot({ offset: 1, data: Buffer.from('state') })
    const path = `${PATH}/snapshot-${'1'.padStart(20, '0')}`
    writer.io.disk.rename(path, `${path}.copy`)
    expect((await (await openLog(PATH, reader())).loadSnapshot())?.offset).toBe(1)
  }))
