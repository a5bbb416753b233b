/**
 * The embedded log begins anew at a snapshot beyond its end.
 *
 * @module-tag ci
 */
import { describe, expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import type { DiskEffect } from '#foundation/simulated'
import { seeds } from '../../../test/harness/depth.ts'
import {
  afterCrash,
  codeOf,
  log,
  open,
  path,
  soon,
  values,
  withLogs,
} from './embedded-logs.fixture.ts'
import { openLog } from './index.ts'
import type { Log, LogEvent } from './index.ts'

const OFFSET = 1000
const STATE = { offset: OFFSET, data: Buffer.from('new state') }

function restart(of: Log, offset = OFFSET): Promise<void> {
  return of.saveSnapshot({ ...STATE, offset }, { truncate: true })
}

describe('saving a snapshot beyond the log end', () => {
  withLogs()

  test.each([OFFSET, 2 ** 52])('with truncate restarts the log at offset %i', async (offset) => {
    const events: LogEvent[] = []
    await open(path, { onEvent: (event) => events.push(event) })
    await log.commitAll(['a', 'b'])
    await restart(log, offset)
    expect([log.start, log.end, log.durableEnd]).toEqual([offset, offset, offset])
    expect(events.map(({ event }) => event)).toContain('log.restarted')
    expect(await log.commit('c')).toBe(offset)
    await afterCrash()
    expect([log.loadSnapshot(), await values()]).toEqual([{ ...STATE, offset }, ['c']])
  })

  test('is the only way to get there: other calls with such an offset remove nothing', async () => {
    const events: LogEvent[] = []
    await open(path, {
      snapshot: { everyBytes: 1, take: () => STATE },
      onEvent: (event) => events.push(event),
    })
    await log.commit('a')
    while (!events.some(({ event }) => event === 'log.snapshot.failed') && log.start === 0)
      await soon()
    await expect(log.truncateBefore(OFFSET)).rejects.toThrow('call saveSnapshot with truncate')
    expect(await codeOf(() => log.saveSnapshot(STATE))).toBe('OUT_OF_RANGE')
    for (const offset of [OFFSET + 0.5, 2 ** 52 + 1, Infinity]) {
      expect(await codeOf(() => restart(log, offset))).toBe('OUT_OF_RANGE')
    }
    expect([log.loadSnapshot(), await values()]).toEqual([null, ['a']])
  })

  test('lets earlier work finish, and refuses later work until it is done', async () => {
    await open()
    const appended = log.append('a')
    const saved = log.saveSnapshot({ offset: 1, data: Buffer.from('old') })
    const committed = log.commit('b')
    const restarted = restart(log)
    const refusals = [
      () => log.commit('c'),
      () => log.truncateFrom(0),
      () => log.truncateBefore(1),
      () => restart(log, OFFSET + 1),
    ].map(codeOf)
    expect(await Promise.all(refusals)).toEqual(['BUSY', 'BUSY', 'BUSY', 'BUSY'])
    await Promise.all([saved, restarted, appended.durable])
    expect([await committed, log.loadSnapshot()]).toEqual([1, STATE])
  })

  test('ends the readers of the old log, and serves one that waits at the new start', async () => {
    await open()
    for (const value of ['a', 'b']) await log.commit(value)
    const behind = log.iterate(0, { maxBytes: 1 })
    await behind.next()
    const atEnd = codeOf(() => log.tail().next())
    const restarted = restart(log)
    const ahead = log.tail(OFFSET).next()
    await restarted
    expect([await atEnd, await codeOf(() => behind.next())]).toEqual([
      'OUT_OF_RANGE',
      'OUT_OF_RANGE',
    ])
    log.append('c')
    expect((await ahead).value?.offset).toBe(OFFSET)
  })

  test('is finished by a close', async () => {
    await open()
    log.append('a')
    await Promise.all([log.saveSnapshot({ ...STATE, offset: 1 }), restart(log), log.close()])
    await open()
    expect([log.start, log.recovery.notes, log.loadSnapshot()]).toEqual([OFFSET, [], STATE])
  })
})

/** One simulated machine with a log, and the fault that it meets. */
class Run {
  readonly world: World
  readonly machine: ReturnType<World['machine']>

  constructor(seed: number) {
    this.world = new World({ seed })
    this.machine = this.world.machine('a', { disk: { mayStopLoops: true } })
  }

  open(): Promise<Log> {
    const { io } = this.machine.process(`life ${this.world.nowMs}`)
    return openLog('/d', { io, segmentBytes: 1024 })
  }

  /** Three segments, a removed front and a snapshot. */
  async fill(): Promise<Log> {
    const old = await this.open()
    for (let i = 0; i < 9; i++) old.append(`${i}`.repeat(200))
    await old.saveSnapshot({ offset: 2, data: Buffer.from('old state') }, { truncate: true })
    await old.flush()
    return old
  }

  /** Runs `work` until it ends or its process dies. Returns 'done', 'dead' or an error's code. */
  async suffer(nth: number, effect: DiskEffect, work: () => Promise<unknown>): Promise<string> {
    const { world, machine } = this
    let outcome = 'dead'
    let hasBegun = false
    const disarm = machine.volume.inject({ nth, effect })
    world.schedule(0, 'work', () => {
      hasBegun = true
      work().then(
        () => (outcome = 'done'),
        (error: { code: string }) => (outcome = error.code),
      )
    })
    const until = (): boolean => hasBegun && (outcome !== 'dead' || machine.processes.size === 0)
    await world.run({ forMs: 60_000, until })
    disarm()
    return machine.processes.size === 0 ? 'dead' : outcome
  }

  cutPower(): void {
    this.machine.powerCut()
    this.machine.powerOn()
  }

  /** All that a program can see of the log. */
  async look(of: Log): Promise<unknown[]> {
    return [of.start, of.end, of.loadSnapshot(), await this.world.settle(values(of))]
  }
}

describe('a restart at a snapshot leaves the old log, or the new one with its snapshot', () => {
  const NEW = [OFFSET, OFFSET, STATE, []]
  const CALLS_MAX = 200

  /** Opens the log, and checks that what it shows and what it commits survive a power cut. */
  async function reopen(run: Run): Promise<unknown[]> {
    const next = await run.world.settle(run.open())
    const found = await run.look(next)
    await run.world.settle(next.commit('next'))
    const expected = await run.look(next)
    run.cutPower()
    expect(await run.look(await run.world.settle(run.open()))).toEqual(expected)
    return found
  }

  test.each([
    ['powerCut', 'midway', 'filled'],
    ['powerCut', 'after', 'filled'],
    ['powerCut', 'after', 'new'],
    ['kill', 'after', 'filled'],
  ] as const)('after a %s (%s) at each disk call, with a %s log', async (kind, when, age) => {
    const seen = new Set<unknown>()
    for (let nth = 1, outcome = 'dead'; outcome === 'dead'; nth++) {
      expect(nth).toBeLessThan(CALLS_MAX)
      const run = new Run(nth)
      const old = await run.world.settle(age === 'new' ? run.open() : run.fill())
      const before = await run.look(old)
      outcome = await run.suffer(nth, { kind, when }, () => restart(old))
      if (kind === 'powerCut' || outcome === 'done') run.cutPower()
      const found = await reopen(run)
      expect(outcome === 'done' ? [NEW] : [before, NEW], `call ${nth}`).toContainEqual(found)
      seen.add(found[0])
    }
    expect(seen.size).toBe(2)
  })

  test('after a power cut while the next open finishes the work of a killed process', async () => {
    for (let nth = 1, outcome = 'dead'; outcome === 'dead'; nth++) {
      expect(nth).toBeLessThan(CALLS_MAX)
      const run = new Run(nth)
      const old = await run.world.settle(run.fill())
      const before = await run.look(old)
      const effect = { kind: 'kill', when: 'after' } as const
      run.machine.volume.inject({ operations: ['rename'], path: /snapshot-/, effect })
      expect(await run.suffer(Infinity, effect, () => restart(old))).toBe('dead')
      outcome = await run.suffer(nth, { kind: 'powerCut', when: 'after' }, () => run.open())
      run.cutPower()
      const found = await reopen(run)
      expect(outcome === 'done' ? [NEW] : [before, NEW], `call ${nth}`).toContainEqual(found)
    }
  })

  test('after a full disk, which either changes nothing or fails the log until it is reopened', async () => {
    const outcomes = new Set<string>()
    for (let nth = 1; nth < 60; nth++) {
      const run = new Run(nth)
      const old = await run.world.settle(run.fill())
      const before = await run.look(old)
      const outcome = await run.suffer(nth, { kind: 'fail', code: 'NO_SPACE' }, () => restart(old))
      outcomes.add(outcome)
      const allowed = { done: [NEW], NO_SPACE: [before], FAILED: [before, NEW] }[outcome]
      if (outcome === 'FAILED') expect(await codeOf(() => old.append('x'))).toBe('FAILED')
      else expect(allowed, `call ${nth}`).toContainEqual(await run.look(old))
      await run.world.settle(old.close().catch(() => undefined))
      expect(allowed, `call ${nth}`).toContainEqual(await reopen(run))
    }
    expect([...outcomes].sort()).toEqual(['FAILED', 'NO_SPACE', 'done'])
  })

  test('and records that a failed truncateFrom removed do not come back after the snapshot', async () => {
    for (const seed of seeds(2, 8, 30)) {
      const run = new Run(seed)
      const { volume } = run.machine
      const old = await run.world.settle(run.fill())
      const noFiles = { kind: 'fail', code: 'TOO_MANY_FILES' } as const
      volume.inject({ operations: ['syncDirectory'], path: /log-0$/, effect: noFiles })
      await expect(run.world.settle(old.truncateFrom(3))).rejects.toMatchObject({
        code: noFiles.code,
      })
      const effect = { kind: 'powerCut', when: 'after' } as const
      volume.inject({ operations: ['syncDirectory'], path: /^\/d$/, effect })
      expect(await run.suffer(Infinity, effect, () => restart(old, 4))).toBe('dead')
      run.cutPower()
      expect(await reopen(run), `seed ${seed}`).toEqual([4, 4, { ...STATE, offset: 4 }, []])
    }
  })

  test('and a snapshot that becomes pending again does not remove the records of the new log', async () => {
    const run = new Run(1)
    const first = await run.world.settle(run.fill())
    await run.world.settle(restart(first).then(() => first.commit('new')))
    run.cutPower()
    const name = `/d/snapshot-${String(OFFSET).padStart(20, '0')}`
    run.machine.process('undo').io.disk.rename(name, `${name}.pending`)
    expect(await reopen(run)).toEqual([OFFSET, OFFSET + 1, STATE, ['new']])
  })
})
