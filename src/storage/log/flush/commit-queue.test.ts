/** Who shares a flush, who does not wait for whom, and what a small commit costs. */
import { promiseHooks } from 'node:v8'
import { afterEach, describe, expect, test } from 'vitest'
import type { Disk } from '#foundation/io'
import { World } from '#foundation/simulated'
import { openLog } from '#libraries/embedded-log'
import type { LogError } from '../errors.ts'
import { LogManager } from '../log-manager.ts'
import {
  batch,
  EPOCH,
  MovableClock,
  realDisk,
  realIo,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'

const CONFIG = { ...SMALL, segmentBytes: 1024 * 1024 }
const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ'
const JOURNAL = /journal$/

describe.each([true, false])('the commit queue (direct writes: %s)', (hasDirectWrites) => {
  /** Three logs on a simulated machine, whose commits go through the journal. */
  async function begin(syncMs = 1) {
    const world = new World({ seed: 1 })
    const machine = world.machine('a', {
      disk: { syncMs: [syncMs, syncMs], transferMs: [0.05, 0.05], hasDirectWrites },
    })
    const { volume } = machine
    machine.process('setup').io.disk.makeDirectory('/d')
    let manager: LogManager
    const open = async (): Promise<[PartitionLog, PartitionLog, PartitionLog]> => {
      const options = { dirs: ['/d/log'], clusterId: 'c', nodeId: 1, format: true }
      const { io } = machine.process('node')
      manager = await LogManager.open(io, {
        ...options,
        configOf: () => CONFIG,
        journalBytes: 240 * 1024,
      })
      const log = (index: number) => manager.openOrCreate('t', index, TOPIC_ID, CONFIG)
      return Promise.all([log(0), log(1), log(2)])
    }
    const stats = () => manager.dirs[0]?.journalStats
    const logs = await world.settle(open())
    while (stats()?.flushes === 0) await world.settle(Promise.all(logs.map((log) => commit(log))))
    const afterPowerCut = async (): Promise<number[]> => {
      machine.powerCut()
      machine.powerOn()
      return (await world.settle(open())).map(({ logEnd }) => logEnd)
    }
    const frames = () => stats()?.flushes ?? 0
    const deleteLog = (index: number) => manager.delete('t', index)
    return { world, volume, logs, frames, deleteLog, afterPowerCut }
  }

  function commit(log: PartitionLog, valueBytes = 20): Promise<void> {
    log.append(batch({ valueBytes }), EPOCH)
    return log.flush()
  }

  test('the commits that come during a quick frame share the next one, and survive a power cut', async () => {
    const { world, logs, frames, afterPowerCut } = await begin(0.3)
    const before = frames()
    const commits = [commit(logs[0])]
    for (const log of logs) {
      await world.run({ forMs: 0.05 })
      commits.push(commit(log))
    }
    await world.settle(Promise.all(commits))
    expect(frames() - before).toBe(2)
    const ends = logs.map(({ logEnd }) => logEnd)
    expect(await afterPowerCut()).toEqual(ends)
  })

  test.each([
    ['a large commit does not wait for a slow frame', JOURNAL, 20, 100_000],
    ['a frame does not wait for the slow sync of a large commit', /t-0\/.*log$/, 100_000, 20],
  ])('%s', async (_, path, slowBytes, fastBytes) => {
    const { world, volume, logs } = await begin()
    volume.inject({ operations: ['sync'], path, effect: { kind: 'delay', delayMs: 1000 } })
    const slow = commit(logs[0], slowBytes)
    await world.run({ forMs: 1 })
    await world.settle(commit(logs[1], fastBytes))
    expect(logs.map(({ logEnd, durableEnd }) => logEnd - durableEnd)).toEqual([1, 0, 0])
    await world.settle(slow)
  })

  test('a truncation waits for a running frame, and refuses only the commits that it removes', async () => {
    const { world, logs, afterPowerCut } = await begin()
    const [log] = logs
    const { logEnd } = log
    const commits = [commit(log)]
    await world.run({ forMs: 0.5 })
    commits.push(commit(log), commit(log))
    const outcomes = Promise.allSettled([...commits, log.truncateTo(logEnd + 2)])
    expect((await world.settle(outcomes)).map(({ status }) => status)).toEqual([
      'fulfilled',
      'fulfilled',
      'rejected',
      'fulfilled',
    ])
    expect((await afterPowerCut())[0]).toBe(logEnd + 2)
  })

  test('deleting a log during its frame does not harm the other commits of that frame', async () => {
    const { world, volume, logs, deleteLog } = await begin()
    volume.inject({ operations: ['sync'], path: JOURNAL, effect: { kind: 'delay', delayMs: 1000 } })
    const commits = Promise.allSettled([commit(logs[0]), commit(logs[1])])
    await world.run({ forMs: 1 })
    await world.settle(deleteLog(0))
    expect(await world.settle(commits)).toMatchObject([
      { status: 'rejected', reason: { code: 'CLOSED' } },
      { status: 'fulfilled' },
    ])
    await world.settle(commit(logs[2]))
  })

  test('if a frame finds the disk full, the segments are synced and the journal is removed', async () => {
    const { world, volume, logs, afterPowerCut } = await begin()
    const effect = { kind: 'fail', code: 'NO_SPACE' } as const
    volume.inject({ operations: ['write'], path: JOURNAL, effect })
    await world.settle(commit(logs[0]))
    expect(volume.has('/d/log/highwater.journal')).toBe(false)
    const ends = logs.map(({ logEnd }) => logEnd)
    expect(await afterPowerCut()).toEqual(ends)
  })

  test.each(['write', 'sync'] as const)(
    'if the %s of a frame fails, all its commits are refused, and so are those that wait',
    async (operation) => {
      const { world, volume, logs } = await begin()
      volume.inject({
        operations: [operation],
        path: JOURNAL,
        effect: { kind: 'fail', code: 'IO' },
      })
      const codeOf = (log: PartitionLog) => commit(log).catch(({ code }: LogError) => code)
      const codes = [codeOf(logs[0]), codeOf(logs[1])]
      if (operation === 'sync') await world.run({ forMs: 0.5 })
      codes.push(codeOf(logs[2]))
      expect(await world.settle(Promise.all(codes))).toEqual(['FAILED', 'FAILED', 'FAILED'])
    },
  )
})

describe('a lone commit of the embedded log', () => {
  let path = ''
  afterEach(() => realDisk.removeTree(path))

  const withoutDirectWrites: Disk = {
    ...realDisk,
    open: (at, mode) => Object.assign(realDisk.open(at, mode), { openDirect: async () => null }),
  }

  test.each([
    ['by default', realDisk, false],
    ['with blockingFlush', realDisk, true],
    ['without direct writes', withoutDirectWrites, false],
  ])('needs at most four promises %s', async (_, disk, blockingFlush) => {
    path = temporaryDirectory()
    const io = { ...realIo, disk, clock: new MovableClock() }
    await using log = await openLog(path, { io, blockingFlush })
    // The least of many counts, because the first commits and other tests' leftovers need more.
    let least = Infinity
    for (let round = 0; round < 2000 && least > 4; round++) {
      let count = 0
      const stop = promiseHooks.onInit(() => void (count += 1)) as () => void
      await log.commit('x')
      stop()
      // One belongs to the `await` above.
      least = Math.min(least, count - 1)
    }
    expect(least).toBeLessThanOrEqual(4)
  })
})
