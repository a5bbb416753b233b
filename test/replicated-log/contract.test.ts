/** One suite for the embedded log and the replicated one: what they share must mean the same. */
import { describe, expect, test } from 'vitest'
import * as embedded from '#libraries/embedded-log'
import { ReplicatedLog, ReplicatedMachine } from '#libraries/replicated-log'
import type { LogSettings, MachineSettings } from '../../src/libraries/replicated-log/api.ts'
import { openStorage } from '../../src/libraries/replicated-log/storage/open.ts'
import { codeOf, failureOf, LIST, LogWorld, valuesOf } from './log-world.fixture.ts'

type Settings = Pick<embedded.OpenLogOptions, keyof LogSettings & keyof embedded.OpenLogOptions>
type Definition<S extends object, C, R> = Omit<MachineSettings<S, C, R>, keyof LogSettings | 'skip'>

/** Only what both have. */
type Log = Pick<
  embedded.Log,
  'start' | 'end' | 'commit' | 'commitAll' | 'read' | 'truncateBefore' | 'saveSnapshot' | 'close'
> & {
  iterate(offset?: number, options?: { offsetEnd?: number }): AsyncGenerator<embedded.LogRecord>
  tail(offset?: number, options?: { signal?: AbortSignal }): AsyncGenerator<embedded.LogRecord>
  loadSnapshot(): embedded.StateAt | null | Promise<embedded.StateAt | null>
}
type Machine<S extends object, C, R> = Pick<
  embedded.StateMachine<S, C, R>,
  'state' | 'appliedEnd' | 'commit' | 'snapshot' | 'close'
> & { readonly log: Log }

interface Opener {
  log(settings?: Settings): Promise<Log>
  machine<S extends object, C, R>(definition: Definition<S, C, R>): Promise<Machine<S, C, R>>
  /** Makes an empty log that starts at this snapshot. */
  beginAt(state: embedded.StateAt): Promise<void>
}

function onDisk(world: LogWorld): Opener {
  // The embedded log writes on its event loop by design.
  const { io } = world.world.machine('embedded', { disk: { mayStopLoops: true } }).process('log')
  const log = (settings = {}) => embedded.openLog('/log', { ...settings, io, journalBytes: 0 })
  return {
    log,
    machine: (it) => embedded.openStateMachine('/log', { ...it, io, journalBytes: 0 }),
    async beginAt(state) {
      const opened = await log()
      await opened.saveSnapshot(state, { truncate: true })
      await opened.close()
    },
  }
}

function inCluster(world: LogWorld): Opener {
  return {
    log: (settings) => world.openLog(settings),
    machine: (it) => ReplicatedMachine.open(world.client(), 'log', { ...it, onEvent() {} }),
    async beginAt(state) {
      const log = new ReplicatedLog(
        await openStorage(world.client(), 'log', {}, { base: state.offset }),
      )
      await log.saveSnapshot(state)
      await log.close()
    },
  }
}

describe.each(['embedded', 'replicated'])('the %s log', (kind) => {
  const it = (title: string, story: (open: Opener) => Promise<void>): void => {
    if (kind === 'replicated') {
      test(
        title,
        LogWorld.with(1, (world) => story(inCluster(world))),
      )
    } else {
      const world = new LogWorld()
      test(title, () => world.run(() => story(onDisk(world))))
    }
  }

  it('numbers records in the order of the calls, and has them after it is opened again', async (open) => {
    const log = await open.log()
    const calls = [log.commit('a'), log.commitAll(['b', 'c']), log.commit('d')]
    const closing = log.close()
    expect(await Promise.all(calls)).toEqual([0, 1, 3])
    await closing
    expect(await codeOf(log.commit('late'))).toBe('CLOSED')

    const again = await open.log()
    expect([again.start, again.end]).toEqual([0, 4])
    expect(await valuesOf(again.iterate())).toEqual(['a', 'b', 'c', 'd'])
    expect(await valuesOf(again.iterate(2, { offsetEnd: 3 }))).toEqual(['c'])
    expect((await again.read(2)).map(({ offset }) => offset)).toEqual([2, 3])
    expect(await again.read(4)).toEqual([])
    expect(await codeOf(again.read(5))).toBe('OUT_OF_RANGE')
    expect(await codeOf(again.read(0.5))).toBe('OUT_OF_RANGE')
  })

  it('keeps the key, headers and time of a record as they were at the call', async (open) => {
    const log = await open.log({ compression: 'gzip' })
    const value = Buffer.from('v')
    const headers = [{ key: 'h', value: null }]
    const committed = log.commit({ key: 'k', value, headers, timestampMs: 4e12 })
    value.write('x')
    await committed
    expect(await log.read(0)).toEqual([
      { offset: 0, key: Buffer.from('k'), value: Buffer.from('v'), headers, timestampMs: 4e12 },
    ])
  })

  it('refuses a record that is invalid or too large, and stores those around it', async (open) => {
    const log = await open.log({ batchBytesMax: 1000 })
    const [before, large, invalid, none, after] = [
      log.commit('x'.repeat(900)),
      failureOf(log.commit('x'.repeat(1000))),
      failureOf(log.commit(7 as never)),
      failureOf(log.commitAll([])),
      log.commit('x'.repeat(900)),
    ]
    expect(await large).toMatchObject({ code: 'TOO_LARGE', mayBeStored: false })
    expect(await invalid).toMatchObject({ code: 'INVALID', mayBeStored: false })
    expect(await none).toMatchObject({ code: 'INVALID' })
    expect([await before, await after]).toEqual([0, 1])
  })

  it('tails from the end or from an offset, until the signal fires or the log closes', async (open) => {
    const log = await open.log()
    await log.commit('old')
    const stop = new AbortController()
    const fromEnd = log.tail(undefined, { signal: stop.signal })
    const fromStart = log.tail(0)
    const next = fromEnd.next()
    await log.commit('new')
    expect((await next).value).toMatchObject({ offset: 1 })
    const waiting = fromEnd.next()
    stop.abort()
    expect((await waiting).done).toBe(true)

    expect((await fromStart.next()).value).toMatchObject({ offset: 0 })
    expect((await fromStart.next()).value).toMatchObject({ offset: 1 })
    const last = fromStart.next()
    await log.close()
    expect((await last).done).toBe(true)
  })

  it('removes the records before an offset, even inside a batch', async (open) => {
    const log = await open.log()
    await log.commitAll(['a', 'b', 'c'])
    expect(await log.truncateBefore(2)).toBe(2)
    expect(await log.truncateBefore(1)).toBe(2)
    expect(await codeOf(log.truncateBefore(4))).toBe('OUT_OF_RANGE')
    expect(await valuesOf(log.iterate())).toEqual(['c'])
    expect(await codeOf(log.read(1))).toBe('OUT_OF_RANGE')
    expect(await codeOf(log.tail(1).next())).toBe('OUT_OF_RANGE')
    expect(await codeOf((async () => log.loadSnapshot())())).toBe('CORRUPT')
  })

  it('loads the newest snapshot, and truncates as far as saveSnapshot is told to', async (open) => {
    const log = await open.log()
    expect(await log.loadSnapshot()).toBeNull()
    await log.commitAll(['a', 'b', 'c', 'd'])
    const at = (offset: number) => ({ offset, data: Buffer.from(`state ${offset}`) })
    await log.saveSnapshot(at(1))
    await log.saveSnapshot(at(2))
    expect(log.start).toBe(0)
    await log.saveSnapshot(at(3), { truncate: 'toPrevious' })
    expect(log.start).toBe(2)
    await log.saveSnapshot(at(4), { truncate: true })
    expect(log.start).toBe(4)
    expect(await codeOf(log.saveSnapshot(at(5)))).toBe('OUT_OF_RANGE')
    expect(await log.loadSnapshot()).toEqual(at(4))
  })

  it('continues the offsets of a log that starts far above 0', async (open) => {
    const start = 2 ** 40
    await open.beginAt({ offset: start, data: Buffer.from('{"items":["moved"]}') })
    const apply = (state: { items: string[] }, item: string, offset: number) =>
      state.items.push(item) && offset
    const machine = await open.machine({ ...LIST, apply })
    expect(await machine.commit('new')).toBe(start)
    expect(machine.state.items).toEqual(['moved', 'new'])
    expect((await machine.log.read(start))[0]).toMatchObject({ offset: start })
    expect(await codeOf(machine.log.read(start - 1))).toBe('OUT_OF_RANGE')
  })

  it('gives each commit of a state machine its own result, and replays them all', async (open) => {
    const machine = await open.machine(LIST)
    const results = Promise.all(['a', 'b', 'c'].map((item) => machine.commit(item)))
    expect(await codeOf(machine.commit(new Map() as never))).toBe('INVALID')
    await machine.close()
    expect(await results).toEqual([1, 2, 3])
    expect(await codeOf(machine.commit('late'))).toBe('CLOSED')
    const again = await open.machine(LIST)
    expect([again.state.items, again.appliedEnd]).toEqual([['a', 'b', 'c'], 3])
  })

  it('takes snapshots by snapshotBytes in its own formats, and starts from the newest', async (open) => {
    let applied = 0
    const definition: Definition<Set<number>, number, void> = {
      version: 1,
      initial: () => new Set(),
      apply: (state, change) => void (applied += state.add(change) && 1),
      changeFormat: { encode: String, decode: Number },
      stateFormat: {
        encode: (state) => JSON.stringify([...state]),
        decode: (bytes) => new Set(JSON.parse(String(bytes)) as number[]),
      },
      snapshotBytes: 600,
    }
    const machine = await open.machine(definition)
    for (let change = 0; change < 45; change++) await machine.commit(change)
    await machine.close()
    applied = 0
    const again = await open.machine(definition)
    expect(again.state.size).toBe(45)
    expect(applied).toBeLessThan(10)
    expect(again.log.start).toBeGreaterThan(0)
  })

  it('keeps the records after the previous snapshot when it is told to take one', async (open) => {
    const machine = await open.machine(LIST)
    await machine.commit('a')
    await machine.snapshot()
    await machine.commit('b')
    await machine.snapshot()
    expect(await valuesOf(machine.log.iterate())).toEqual(['"b"'])
  })

  it('fails for good when apply throws, and opens again once apply is corrected', async (open) => {
    const faulty = { ...LIST, apply: () => expect.unreachable() }
    const machine = await open.machine(faulty)
    expect(await failureOf(machine.commit('a'))).toMatchObject({
      code: 'FAILED',
      mayBeStored: true,
    })
    expect(() => machine.state).toThrow('offset 0')
    expect(await codeOf(machine.commit('b'))).toBe('FAILED')
    await machine.close()
    expect(await codeOf(open.machine(faulty))).toBe('FAILED')
    expect((await open.machine(LIST)).state.items).toEqual(['a'])
  })
})
