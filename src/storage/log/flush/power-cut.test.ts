/**
 * Appends, truncations, rolls and deletions on several logs of one dir, until the process is killed
 * or the power goes: nothing durable is lost or comes back.
 *
 * @module-tag ci
 */
import { describe, expect, test } from 'vitest'
import type { Clock } from '#foundation/io'
import { World } from '#foundation/simulated'
import type { Machine, SimProcess } from '#foundation/simulated'
import { readBatchHeader, readRecords } from '#kafka/records'
import { seeds } from '../../../../test/harness/depth.ts'
import { LogManager } from '../log-manager.ts'
import {
  batch,
  EPOCH,
  FaultyDisk,
  freshUuid,
  MovableClock,
  numbered,
  openManager,
  readAll,
  realDisk,
  settleDown,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'

describe('many logs under power cuts and kills, in the simulator', () => {
  interface Promised {
    /** By name: the values of the records that must be there, in order, from offset 0. */
    readonly durable: Map<string, number[]>
    /**
     * By name: the values of deleted logs. A crash may bring one back until its successor is
     * flushed.
     */
    readonly ghosts: Map<string, number[][]>
    /** By name: what was appended. */
    readonly appended: Map<string, number[]>
  }
  const NAMES = 6
  const config = { ...SMALL, segmentBytes: 3000 }

  async function openOn(process: SimProcess, journalBytes: number): Promise<LogManager> {
    return LogManager.open(process.io, {
      dirs: ['/d/log'],
      clusterId: 'c',
      nodeId: 1,
      format: true,
      configOf: () => config,
      journalBytes,
    })
  }

  /** Works on several logs until the process dies. */
  async function work(
    machine: Machine,
    process: SimProcess,
    said: Promised,
    journalBytes: number,
  ): Promise<void> {
    const prng = machine.world.prng(`work ${process.name}`)
    const manager = await openOn(process, journalBytes)
    const topicId = 'AAAAAAAAAAAAAAAAAAAAAQ'
    let mark = 0
    const oneLog = async (index: number): Promise<void> => {
      const name = `t${index}`
      for (;;) {
        const log =
          (await manager.get(name, 0)?.open()) ??
          (await manager.openOrCreate(name, 0, topicId, config))
        const values = said.appended.get(name) ?? []
        const roll = prng.float()
        if (roll < 0.02) {
          // Deleted, and made anew with the same id: as a reassignment does it.
          said.ghosts.set(name, [...(said.ghosts.get(name) ?? []), values])
          said.durable.set(name, [])
          said.appended.set(name, [])
          await manager.delete(name, 0)
          continue
        }
        if (roll < 0.06 && log.logEnd > 0) {
          const offset = prng.int(0, log.logEnd)
          const kept = values.slice(0, offset)
          said.durable.set(name, (said.durable.get(name) ?? []).slice(0, offset))
          await log.truncateTo(offset)
          said.appended.set(name, kept)
          continue
        }
        const count = prng.int(1, 3)
        for (let i = 0; i < count; i++) {
          mark = (mark + 1) % 251
          log.append(batch({ mark, valueBytes: prng.chance(0.02) ? 2000 : 30 }), EPOCH)
          values.push(mark)
        }
        said.appended.set(name, values)
        const snapshot = [...values]
        if (prng.chance(0.8)) {
          await log.flush()
          said.durable.set(name, snapshot)
          if (snapshot.length > 0) said.ghosts.delete(name)
        }
        await new Promise<void>((resolve) => void process.io.clock.after(prng.int(0, 4), resolve))
      }
    }
    await Promise.all(Array.from({ length: NAMES }, (_, index) => oneLog(index)))
  }

  async function valuesOf(log: PartitionLog): Promise<number[]> {
    const found: number[] = []
    for (const bytes of await readAll(log, 100_000)) {
      const header = readBatchHeader(bytes, 0)
      expect(header.baseOffset).toBe(found.length)
      for (const { value } of readRecords(bytes)) found.push(value?.[0] ?? -1)
    }
    return found
  }

  test('durable records survive at their offsets, and removed ones stay removed', async () => {
    for (const seed of seeds(2, 20, 100)) {
      const world = new World({ seed })
      const machine = world.machine('a')
      machine.process('setup').io.disk.makeDirectory('/d')
      const said: Promised = { durable: new Map(), ghosts: new Map(), appended: new Map() }
      const prng = world.prng('deaths')
      // No journal, one that often fills up, and one that never does.
      const journalBytes = [0, 128 * 1024, 128 * 1024, 1024 * 1024][seed % 4] as number
      for (let round = 0; round < 3; round++) {
        const process = machine.process(`worker ${round}`)
        let failure: unknown = null
        work(machine, process, said, journalBytes).catch((error: unknown) => {
          if (!process.isDead) failure = error
        })
        await new Promise((resolve) => setImmediate(resolve))
        await world.run({ forMs: prng.int(1, prng.pick([20, 400, 1500])) })
        if (failure !== null) throw failure
        const isPowerCut = prng.chance(0.7)
        if (isPowerCut) {
          machine.powerCut()
          machine.powerOn()
        } else {
          process.kill()
        }
        const reader = machine.process(`reader ${round}`)
        const manager = await world.settle(openOn(reader, journalBytes))
        for (let index = 0; index < NAMES; index++) {
          const name = `t${index}`
          const durable = said.durable.get(name) ?? []
          const appended = said.appended.get(name) ?? []
          const log = manager.get(name, 0)
          const found = log === null ? [] : await world.settle(log.open().then(valuesOf))
          const context = `seed ${seed}, round ${round}, ${name}, ${isPowerCut ? 'power' : 'kill'}`
          expect(found.slice(0, durable.length), context).toEqual(durable)
          said.durable.set(name, found)
          said.appended.set(name, [...found])
          const isPrefix = (of: number[]): boolean =>
            found.every((value, offset) => value === of[offset])
          const ghosts = said.ghosts.get(name) ?? []
          if (!isPrefix(appended) && !ghosts.some(isPrefix)) {
            throw new Error(
              `${context}: found ${found.join()}; appended ${appended.join()}; ghosts ${ghosts.join(' or ')}`,
            )
          }
          said.ghosts.delete(name)
        }
        await world.settle(manager.close())
      }
    }
  })
})

describe('changes that an earlier process left in the page cache, in the simulator', () => {
  /** Runs successive processes on one machine with one log. */
  function livesOn(seed: number) {
    const world = new World({ seed })
    const machine = world.machine('a')
    machine.process('setup').io.disk.makeDirectory('/d')
    const open = async (
      work: (log: PartitionLog, clock: Clock) => unknown,
    ): Promise<LogManager> => {
      const { io } = machine.process(`life ${world.nowMs}`)
      const dirs = ['/d/log']
      const options = { dirs, clusterId: 'c', nodeId: 1, format: true, configOf: () => SMALL }
      const manager = await LogManager.open(io, options)
      const log =
        (await manager.get('t', 0)?.open()) ??
        (await manager.openOrCreate('t', 0, 'AAAAAAAAAAAAAAAAAAAAAQ', SMALL))
      await work(log, io.clock)
      return manager
    }
    const live: (...of: Parameters<typeof open>) => Promise<unknown> = (work) =>
      world.settle(open(work))
    const liveAndStop: typeof live = (work) =>
      world.settle(open(work).then((manager) => manager.close()))
    const powerCut = (): void => {
      machine.powerCut()
      machine.powerOn()
    }
    return { live, liveAndStop, powerCut }
  }

  test('the name of an empty new segment becomes durable before its records do', async () => {
    for (const seed of seeds(4, 20, 60)) {
      const { live, liveAndStop, powerCut } = livesOn(seed)
      const append = async (log: PartitionLog): Promise<void> => {
        log.append(batch(), EPOCH)
        await log.flush()
      }
      await liveAndStop(async (log, clock) => {
        await append(log)
        // The background flusher fully flushes everything, and nothing but the roll is left for the
        // end.
        await new Promise<void>((resolve) => void clock.after(10_000, resolve))
        log.roll()
      })
      await live(append)
      powerCut()
      let logEnd = -1
      await live((log) => (logEnd = log.logEnd))
      expect(logEnd, `seed ${seed}`).toBe(2)
    }
  })

  test("a producer's state is durable before its records are deleted", async () => {
    for (const seed of seeds(4, 20, 60)) {
      const { live, liveAndStop, powerCut } = livesOn(seed)
      await liveAndStop((log) => log.append(numbered(7, 0), EPOCH))
      await live(async (log) => {
        log.highWatermark = log.logEnd
        log.roll()
        await log.deleteRecordsBefore(1)
      })
      powerCut()
      const kinds: string[] = []
      await live((log) => kinds.push(log.append(numbered(7, 0), EPOCH).kind))
      expect(kinds, `seed ${seed}`).toEqual(['duplicate'])
    }
  })
})

test('a flush does not resolve while another commit is still making the name of the file durable', async () => {
  const { disk } = new FaultyDisk()
  const held: (() => void)[] = []
  let isHeld = false
  const syncDirectory = (path: string): Promise<void> =>
    isHeld && path.endsWith('/t-0')
      ? new Promise((resolve) => void held.push(resolve))
      : disk.syncDirectory(path)
  const clock = new MovableClock()
  const path = temporaryDirectory()
  const { manager } = await openManager(path, { disk: { ...disk, syncDirectory }, clock })
  const log = await manager.openOrCreate('t', 0, freshUuid(), SMALL)
  log.append(batch(), EPOCH)
  await log.flush()
  log.roll()
  log.append(batch(), EPOCH)
  isHeld = true
  // The background flusher starts a full flush, and the disk is slow to sync the new segment's
  // name.
  await clock.advance(6000)
  expect(held).toHaveLength(1)
  log.append(batch(), EPOCH)
  let isTold = false
  const flushed = log.flush().then(() => {
    isTold = true
  })
  await settleDown()
  expect([isTold, log.durableEnd]).toEqual([false, 1])
  isHeld = false
  for (const release of held) release()
  await flushed
  expect(log.durableEnd).toBe(3)
  await manager.close()
  realDisk.removeTree(path)
})
