/**
 * Crashes each change that removes records at every one of its disk calls, and opens the log again.
 */
import { describe, expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import type { Machine } from '#foundation/simulated'
import { readBatchHeader } from '#kafka/records'
import { byDepth } from '../../../../test/harness/depth.ts'
import { LogManager } from '../log-manager.ts'
import { batch, numbered, readAll, SMALL } from '../logs.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'

const OLD_ID = 'AAAAAAAAAAAAAAAAAAAAAQ'
const NEW_ID = 'AAAAAAAAAAAAAAAAAAAAAg'
/** Four batches fill a segment. Each batch has one record. */
const CONFIG = { ...SMALL, segmentBytes: 400, indexIntervalBytes: 100 }
const OLD_START = 1
const OLD_END = 15
const CALLS_MAX = 500

type Range = readonly [start: number, end: number]

interface Change {
  readonly name: string
  readonly run: (log: PartitionLog, manager: LogManager) => Promise<unknown>
  /** The log after the change. Its records must survive a crash at any moment. */
  readonly result: Range
}

interface Crash {
  readonly kind: 'kill' | 'powerCut'
  readonly when: 'midway' | 'after'
  readonly journalBytes: number
}

const CHANGES: readonly Change[] = [
  { name: 'truncateTo inside a segment', run: (log) => log.truncateTo(6), result: [OLD_START, 6] },
  { name: 'truncateTo a segment start', run: (log) => log.truncateTo(8), result: [OLD_START, 8] },
  { name: 'truncateTo below the log start', run: (log) => log.truncateTo(0), result: [0, 0] },
  { name: 'truncateFully inside the log', run: (log) => log.truncateFully(6), result: [6, 6] },
  { name: 'truncateFully beyond the end', run: (log) => log.truncateFully(50), result: [50, 50] },
  { name: 'deleteRecordsBefore', run: (log) => log.deleteRecordsBefore(9), result: [9, OLD_END] },
]

const CRASHES: readonly Crash[] = [
  { kind: 'kill', when: 'midway', journalBytes: 128 * 1024 },
  { kind: 'powerCut', when: 'midway', journalBytes: 0 },
  { kind: 'powerCut', when: 'after', journalBytes: 128 * 1024 },
]

/** One simulated machine with the log `t-0`. */
class Run {
  /** The batches of the log before the change, by offset. */
  readonly old: string[] = []
  /** The change resolved before the crash. */
  isDone = false
  readonly #machine: Machine
  readonly #crash: Crash

  constructor(seed: number, crash: Crash) {
    this.#machine = new World({ seed }).machine('a')
    this.#machine.process('setup').io.disk.makeDirectory('/d')
    this.#crash = crash
  }

  /** Runs `work` in a new process. */
  start<T>(work: (manager: LogManager) => Promise<T>): Promise<T> {
    const { world } = this.#machine
    const { io } = this.#machine.process(`life ${world.nowMs}`)
    const { journalBytes } = this.#crash
    const options = { dirs: ['/d/log'], clusterId: 'c', nodeId: 1, format: true, journalBytes }
    return world.settle(LogManager.open(io, { ...options, configOf: () => CONFIG }).then(work))
  }

  /** Returns false if the change has fewer than `nth` calls. Then the crash comes after it. */
  async crashAt(nth: number, change: Change['run']): Promise<boolean> {
    const { world, volume, processes } = this.#machine
    // The front of the log is in the checkpoints. Its end is only flushed.
    await this.start((manager) => this.#fill(manager, 10).then(() => manager.close()))
    this.stop('kill')
    const [log, manager] = await this.start(
      async (one) => [await this.#fill(one, OLD_END), one] as const,
    )
    const disarm = volume.inject({ nth, effect: this.#crash })
    world.schedule(0, 'change', () => {
      change(log, manager).then(
        () => (this.isDone = processes.size > 0),
        (error: unknown) => world.fail(error),
      )
    })
    await world.run({ forMs: 200, until: () => processes.size === 0 })
    await world.run({ forMs: 60_000, until: () => this.isDone || processes.size === 0 })
    disarm()
    const hasCrashed = processes.size === 0
    this.stop(this.#crash.kind)
    return hasCrashed
  }

  stop(kind: Crash['kind']): void {
    if (kind === 'kill') for (const process of this.#machine.processes) process.kill()
    else {
      this.#machine.powerCut()
      this.#machine.powerOn()
    }
  }

  async #fill(manager: LogManager, end: number): Promise<PartitionLog> {
    const log = await manager.openOrCreate('t', 0, OLD_ID, CONFIG)
    if (log.logEnd > 0 && this.#crash.journalBytes > 0) await startJournal(manager)
    for (let offset = log.logEnd; offset < end; offset++) {
      const next = numbered(7, offset, { mark: offset })
      log.append(next, { leaderEpoch: 1 + Math.floor(offset / 3) })
      this.old.push(next.buffer.toString('hex'))
      if (offset >= OLD_END - 3) await log.flush()
    }
    log.highWatermark = end
    await log.deleteRecordsBefore(OLD_START)
    return log
  }
}

/** A log dir creates its journal only after several flushes. */
async function startJournal(manager: LogManager): Promise<void> {
  const log = await manager.openOrCreate('other', 0, OLD_ID, SMALL)
  for (let i = 0; i < 100 && manager.dirs[0]?.journalStats?.sizeBytes === 0; i++) {
    log.append(batch(), { leaderEpoch: 0 })
    await log.flush()
  }
  expect(manager.dirs[0]?.journalStats?.sizeBytes).toBeGreaterThan(0)
}

async function atEveryCall(
  crash: Crash,
  change: Change['run'],
  check: (run: Run) => Promise<void>,
): Promise<void> {
  // At `ci` a power cut still meets every call, and a kill every other one.
  const stride = byDepth(11, crash.kind === 'kill' ? 2 : 1, 1)
  for (let nth = byDepth(5, 1, 1); nth < CALLS_MAX; nth += stride) {
    // The same seed gives the same calls.
    const run = new Run(CRASHES.indexOf(crash) + 1, crash)
    const hasCrashed = await run.crashAt(nth, change)
    await check(run).catch((cause: unknown) => {
      throw new Error(`The log is wrong after a crash at disk call ${nth}`, { cause })
    })
    if (!hasCrashed) return expect([run.isDone, nth > 5]).toEqual([true, true])
  }
  expect.fail('The change does not end')
}

/** Reads the log, and checks that it has no gap, no damage and the right epochs. */
async function batchesOf(log: PartitionLog): Promise<string[]> {
  const batches = await readAll(log)
  expect([log.damage, batches.length]).toEqual([[], log.logEnd - log.logStart])
  return batches.map((bytes, index) => {
    const { baseOffset, leaderEpoch } = readBatchHeader(bytes, 0)
    expect([baseOffset, leaderEpoch]).toEqual([log.logStart + index, log.epochAt(baseOffset)])
    return bytes.toString('hex')
  })
}

/** Appends to the log that `open` returns. The record must survive the next power cut. */
async function expectWritable(
  run: Run,
  topicId: string,
  open: (manager: LogManager) => Promise<PartitionLog>,
): Promise<void> {
  const written = await run.start(async (manager) => {
    const log = await open(manager)
    log.append(batch({ mark: 99 }), { leaderEpoch: 20 })
    await log.flush()
    return batchesOf(log)
  })
  run.stop('powerCut')
  const found = await run.start((manager) =>
    manager.openOrCreate('t', 0, topicId, CONFIG).then(batchesOf),
  )
  expect(found.slice(-written.length)).toEqual(written)
}

describe.each(byDepth(CRASHES.slice(-1), CRASHES, CRASHES))(
  '$kind ($when) at every disk call, journal of $journalBytes bytes',
  (crash) => {
    test.each(CHANGES)(
      '$name leaves a part of the log without gaps, with all kept records',
      async (change) => {
        const [start, end] = change.result
        await atEveryCall(crash, change.run, (run) =>
          expectWritable(run, OLD_ID, async (manager) => {
            const log = await manager.openOrCreate('t', 0, OLD_ID, CONFIG)
            const { logStart, logEnd } = log
            expect(await batchesOf(log)).toEqual(run.old.slice(logStart, logEnd))
            if (run.isDone) expect([logStart, logEnd]).toEqual(change.result)
            if (logStart < logEnd) expect(logStart).toBeGreaterThanOrEqual(OLD_START)
            if (start < end) {
              expect(logStart).toBeLessThanOrEqual(start)
              expect(logEnd).toBeGreaterThanOrEqual(end)
              expect(log.activeProducers()).toMatchObject([{ lastSequence: logEnd - 1 }])
            }
            return log
          }),
        )
      },
    )

    test.each([
      ['another topic id', NEW_ID],
      ['the same topic id', OLD_ID],
    ])('a log that is deleted and created with %s inherits nothing', async (_, topicId) => {
      const first = batch({ mark: 77 })
      let isDeleted = false
      const replace: Change['run'] = async (_log, manager) => {
        isDeleted = false
        await manager.delete('t', 0)
        isDeleted = true
        const log = await manager.openOrCreate('t', 0, topicId, CONFIG)
        log.append(first, { leaderEpoch: 0 })
        await log.flush()
      }
      await atEveryCall(crash, replace, (run) =>
        expectWritable(run, topicId, async (manager) => {
          const old = isDeleted ? undefined : await manager.get('t', 0)?.open()
          if (old !== undefined) expect(await batchesOf(old)).toEqual(run.old.slice(OLD_START))
          const log = await manager.openOrCreate('t', 0, topicId, CONFIG)
          if (log === old && topicId === OLD_ID) return log
          const expected = run.isDone || log.logEnd > 0 ? [first.buffer.toString('hex')] : []
          expect(await batchesOf(log)).toEqual(expected)
          expect([log.logStart, log.highWatermark, log.activeProducers()]).toEqual([0, 0, []])
          expect(log.latestEpoch).toBeLessThanOrEqual(0)
          return log
        }),
      )
    })
  },
)
