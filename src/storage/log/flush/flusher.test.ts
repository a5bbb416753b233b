/** The background flusher has more busy logs than it can settle when they are due. */
import { expect, test, vi } from 'vitest'
import { msUntilNextMultiple } from '#foundation/base'
import { World } from '#foundation/simulated'
import { isLong } from '../../../../test/harness/depth.ts'
import { LOG_CONFIG_DEFAULTS } from '../config.ts'
import { LogManager } from '../log-manager.ts'
import { batch, EPOCH } from '../logs.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'

/** The flusher fully flushes 16 aged logs a second, so a round over these takes 7.5 s. */
const BUSY_LOGS = 120
const SYNC_MS = 20
const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ'
const COMPACTED = { ...LOG_CONFIG_DEFAULTS, cleanupCompact: true }

interface Busy {
  readonly logs: readonly PartitionLog[]
  readonly quiet: PartitionLog
  /** Appends to all of `logs`, so often that each gets records during its full flush. */
  load(forMs: number): Promise<void>
  /** The log's recovery point. */
  checkpointedEnd(log: PartitionLog): number | null | undefined
}

async function busyLogDir(): Promise<Busy> {
  const world = new World({ seed: 1 })
  const machine = world.machine('a')
  const options = { dirs: ['/log'], clusterId: 'c', nodeId: 1, format: true }
  const configOf = (): typeof COMPACTED => COMPACTED
  const { io } = machine.process('node')
  const manager = await world.settle(LogManager.open(io, { ...options, configOf }))
  const open = (topic: string, partition: number): Promise<PartitionLog> =>
    world.settle(manager.openOrCreate(topic, partition, TOPIC_ID, COMPACTED))
  const logs: PartitionLog[] = []
  for (let partition = 0; partition < BUSY_LOGS; partition++) logs.push(await open('t', partition))
  const quiet = await open('quiet', 0)
  const effect = { kind: 'delay', delayMs: SYNC_MS } as const
  machine.volume.inject({ operations: ['sync'], path: /\.log$/, times: Infinity, effect })

  const load = async (forMs: number): Promise<void> => {
    for (let passedMs = 0; passedMs < forMs; passedMs += SYNC_MS) {
      for (const log of logs) log.append(batch(), EPOCH)
      await world.run({ forMs: SYNC_MS })
    }
  }
  const checkpointedEnd: Busy['checkpointedEnd'] = ({ topic, partition }) => {
    const stored = manager.get(topic, partition)
    return stored?.parentDir.checkpoints.offsetOf(stored.name, 'recoveryPoint')
  }
  return { logs, quiet, load, checkpointedEnd }
}

test(
  'under steady load the flusher fully flushes every log, again and again',
  { tags: 'ci' },
  async () => {
    const busy = await busyLogDir()
    await busy.load(100)
    busy.quiet.append(batch(), EPOCH)
    await busy.load(14_000)
    expect(busy.checkpointedEnd(busy.quiet)).toBe(1)

    const ends = busy.logs.map((log) => busy.checkpointedEnd(log))
    await busy.load(9000)
    const starved = busy.logs.filter((log, index) => busy.checkpointedEnd(log) === ends[index])
    expect(starved.map(({ partition }) => partition)).toEqual([])
  },
)

test(
  'the flusher takes a log that the cleaner waits for before the logs that are due by age',
  { tags: 'ci' },
  async () => {
    const busy = await busyLogDir()
    await busy.load(5500)
    busy.quiet.append(batch(), EPOCH)
    busy.quiet.roll()
    await busy.load(1000)
    expect(busy.quiet.durableEnd).toBe(1)
  },
)

/** Creates logs on a disk whose syncs take 0.1 to 3 ms, with a commit journal as in a broker. */
async function manyLogs(count: number, config = LOG_CONFIG_DEFAULTS) {
  const world = new World({ seed: 1 })
  const machine = world.machine('a')
  const options = { dirs: ['/log'], clusterId: 'c', nodeId: 1, format: true, journalBytes: 2 ** 26 }
  const { io } = machine.process('node')
  const manager = await world.settle(LogManager.open(io, { ...options, configOf: () => config }))
  const open = (partition: number) => manager.openOrCreate('t', partition, TOPIC_ID, config)
  const logs = await world.settle(Promise.all(Array.from({ length: count }, (_, i) => open(i))))
  const one = batch()
  const appendToAll = (): void => {
    for (const log of logs) log.append({ ...one, buffer: Buffer.from(one.buffer) }, EPOCH)
  }
  const unflushed = (): number => logs.filter((log) => log.durableEnd < log.logEnd).length
  return { world, machine, manager, clock: io.clock, open, appendToAll, unflushed }
}

test(
  'records of many logs are on disk within 10 s, and producers do not wait for that',
  { tags: 'ci' },
  async () => {
    const count = isLong ? 2000 : 600
    const { world, machine, open, appendToAll, unflushed } = await manyLogs(count)
    const awaited = await world.settle(open(count))
    const round = async (): Promise<number> => {
      const endMs = world.nowMs + 10_000
      let longestMs = 0
      appendToAll()
      while (world.nowMs < endMs - 500) {
        const startedMs = world.nowMs
        awaited.append(batch(), EPOCH)
        await world.settle(awaited.flush())
        longestMs = Math.max(longestMs, world.nowMs - startedMs)
        await world.run({ forMs: 200 })
      }
      expect(unflushed()).toBe(0)
      return longestMs
    }
    // The journal declines new logs, so each syncs its own segment and directory.
    expect(await round()).toBeLessThan(50)
    // Now they share the journal's syncs, which is enough even on a slow disk.
    machine.volume.extraSyncMs = SYNC_MS
    expect(await round()).toBeLessThan(5 * SYNC_MS)
  },
)

test('flush.ms holds for more logs than the flusher can fully flush in that time', async () => {
  const config = { ...LOG_CONFIG_DEFAULTS, flushMs: 1000 }
  const { world, appendToAll, unflushed } = await manyLogs(40, config)
  appendToAll()
  await world.run({ forMs: 1500 })
  expect(unflushed()).toBe(0)
})

test.for([0, 60, 130, 240])('flush.ms holds for a record %i ms after a tick', async (afterMs) => {
  const config = { ...LOG_CONFIG_DEFAULTS, flushMs: 1000 }
  const { world, appendToAll, unflushed } = await manyLogs(1, config)
  await world.run({ forMs: msUntilNextMultiple(world.nowMs, 250) + afterMs })
  appendToAll()
  await world.run({ forMs: 700 })
  expect(unflushed()).toBe(1)
  // The flush itself takes a few syncs.
  await world.run({ forMs: 320 })
  expect(unflushed()).toBe(0)
})

test.for([0, 1, 20, 100, 249, 250, 400])(
  'with flush.ms=%i no record waits longer, whenever it comes',
  async (flushMs) => {
    const { world, open } = await manyLogs(0, { ...LOG_CONFIG_DEFAULTS, flushMs })
    const log = await world.settle(open(0))
    const appendedMs: number[] = []
    let longestMs = 0
    // Bursts of three records, at each phase of the tick, with pauses in which the log gets clean.
    for (let step = 0; step < 3360; step++) {
      if ([0, 7, 33].includes(step % 560)) {
        log.append(batch(), EPOCH)
        appendedMs.push(world.nowMs)
      }
      await world.run({ forMs: 1 })
      longestMs = Math.max(longestMs, world.nowMs - (appendedMs[log.durableEnd] ?? Infinity))
    }
    // The flush itself takes a few syncs.
    expect(longestMs).toBeLessThan(flushMs + 20)
    expect(log.durableEnd).toBe(appendedMs.length)
  },
)

test('a short flush.ms holds for many logs, and leaves no timer behind a close', async () => {
  const config = { ...LOG_CONFIG_DEFAULTS, flushMs: 50 }
  const { world, manager, clock, appendToAll, unflushed } = await manyLogs(40, config)
  appendToAll()
  await world.run({ forMs: 45 })
  expect(unflushed()).toBe(40)
  await world.run({ forMs: 150 })
  expect(unflushed()).toBe(0)

  const after = vi.spyOn(clock, 'after')
  appendToAll()
  const cancels = after.mock.results.map(({ value }) => vi.spyOn(value, 'cancel'))
  await world.settle(manager.close())
  expect(cancels.length).toBeGreaterThanOrEqual(40)
  for (const cancel of cancels) expect(cancel).toHaveBeenCalled()
})
