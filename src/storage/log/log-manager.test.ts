/** The log dirs of a node: whose they are, what is in them, how they stop and start. */
import { afterEach, describe, expect, test, vi } from 'vitest'
import { World } from '#foundation/simulated'
import { isLong } from '../../../test/harness/depth.ts'
import { Checkpoints } from './dirs/checkpoints.ts'
import { LogManager } from './log-manager.ts'
import {
  batch,
  crashCopy,
  EPOCH,
  FaultyDisk,
  freshUuid,
  MovableClock,
  openManager,
  PatientDisk,
  readAll,
  realDisk,
  settleDown,
  SMALL,
  temporaryDirectory,
  logOf,
} from './logs.fixture.ts'
import type { OpenOptions } from './logs.fixture.ts'
import type { PartitionLog } from './partition-log.ts'

const managers: LogManager[] = []
const directories: string[] = []

afterEach(async () => {
  for (const manager of managers.splice(0)) await manager.close()
  for (const path of directories.splice(0)) realDisk.removeTree(path)
})

function directory(): string {
  const path = temporaryDirectory()
  directories.push(path)
  return path
}

async function open(dirs: string | string[], options: OpenOptions = {}): Promise<LogManager> {
  const { manager } = await openManager(dirs, options)
  managers.push(manager)
  return manager
}

const text = (path: string): string => realDisk.readFile(path).toString('utf8')

describe('opening log dirs', () => {
  test('formats an empty one on request, and keeps its directory id afterwards', async () => {
    const path = directory()
    const first = await open(path)
    const id = first.dirs[0]?.directoryId
    expect(id).toMatch(/^[\w-]{22}$/)
    await first.close()
    expect((await open(path, { format: false })).dirs[0]?.directoryId).toBe(id)
  })

  test('refuses an unformatted one unless formatting is requested', async () => {
    await expect(open(directory(), { format: false })).rejects.toMatchObject({
      code: 'NOT_FORMATTED',
    })
  })

  test('refuses another cluster, another node, a second process or garbage, and changes nothing', async () => {
    const path = directory()
    const first = await open(path)
    await expect(open(path)).rejects.toMatchObject({ code: 'LOCKED' })
    await first.close()
    for (const other of [{ clusterId: 'another' }, { nodeId: 2 }]) {
      await expect(open(path, other)).rejects.toMatchObject({ code: 'WRONG_IDENTITY' })
    }
    expect(realDisk.exists(`${path}/.kafka_cleanshutdown`)).toBe(true)
    realDisk.writeFile(`${path}/meta.properties`, Buffer.from('rubbish'))
    await expect(open(path)).rejects.toMatchObject({ code: 'UNREADABLE' })
  })

  test('releases the other log dirs, still marked as clean, if one is refused', async () => {
    const [good, bad] = [directory(), directory()]
    await (await open(good)).close()
    realDisk.writeFile(
      `${bad}/meta.properties`,
      Buffer.from('version=1\ncluster.id=x\nnode.id=1\n'),
    )
    await expect(open([good, bad])).rejects.toMatchObject({ code: 'WRONG_IDENTITY' })
    expect(realDisk.exists(`${good}/.kafka_cleanshutdown`)).toBe(true)
    await (await open(good)).close()
  })

  /** Six log dirs whose holder may still run, as it seems from a new container. */
  async function heldDirs() {
    const world = new World({ seed: 1 })
    const machine = world.machine('a')
    machine.volume.hasFileLocks = false
    const dirs = ['/a', '/b', '/c', '/d', '/e', '/f']
    const identity = { clusterId: 'c', nodeId: 1, format: true, configOf: () => SMALL }
    const options = { ...identity, dirs, lockChecks: 'background' } as const
    const start = (name: string) => world.settle(LogManager.open(machine.process(name).io, options))
    await start('first')
    return { world, machine, start }
  }

  test('waits out the leases of all log dirs at once', async () => {
    const { world, start } = await heldDirs()
    const startMs = world.nowMs
    await start('second')
    expect(world.nowMs - startMs).toSatisfy((waitMs: number) => waitMs >= 2_400 && waitMs < 4_000)
  })

  test('a start that is refused gives up no log dir before its earlier lease is over', async () => {
    const { world, machine, start } = await heldDirs()
    machine.process('restore').io.disk.writeFile('/c/highwater.restoring', Buffer.alloc(0))
    const startMs = world.nowMs
    await expect(start('second')).rejects.toMatchObject({ code: 'UNREADABLE' })
    expect(world.nowMs - startMs).toBeGreaterThanOrEqual(2_400)
  })

  test('refuses a partition that is in two log dirs, and names both', async () => {
    const [one, two] = [directory(), directory()]
    const manager = await open(one)
    await manager.openOrCreate('t', 0, freshUuid(), SMALL)
    await manager.close()
    realDisk.makeDirectory(`${two}/t-0`)
    await expect(open([one, two])).rejects.toThrow(`it has a copy of t-0, and so does ${one}`)
  })

  test('leaves the log dirs as they were if startup is refused', async () => {
    const [one, two] = [directory(), directory()]
    const first = await open(two)
    for (let partition = 0; partition < 5; partition++) {
      const log = await first.openOrCreate('t', partition, freshUuid(), SMALL)
      for (let i = 0; i < 10; i++) log.append(batch(), EPOCH)
      log.highWatermark = 10
      await log.deleteRecordsBefore(7)
    }
    await first.close()
    realDisk.makeDirectory(`${one}/t-2`)
    await expect(open([one, two])).rejects.toMatchObject({ code: 'UNREADABLE' })
    realDisk.removeTree(`${one}/t-2`)
    const logs = [...(await open([one, two])).list()]
    const found = logs.map(async (stored) => [stored.isRecovered, (await stored.open()).logStart])
    expect(await Promise.all(found)).toEqual(Array.from({ length: 5 }, () => [true, 7]))
  })
})

describe('the log manager', () => {
  test('finds created partitions and their topic ids after a restart, and leaves other directories alone', async () => {
    const path = directory()
    const ids = [freshUuid(), freshUuid()]
    const manager = await open(path)
    const log = await manager.openOrCreate('orders', 0, ids[0] as string, SMALL)
    await manager.openOrCreate('orders-2', 11, ids[1] as string, SMALL)
    expect(await manager.openOrCreate('orders', 0, ids[0] as string, SMALL)).toBe(log)
    realDisk.makeDirectory(`${path}/lost+found`)
    realDisk.makeDirectory(`${path}/highwater`)
    realDisk.makeDirectory(`${path}/__cluster_metadata-0`)
    await manager.close()
    const again = await open(path)
    expect(again.get('orders', 0)?.topicId).toBe(ids[0])
    expect(again.get('orders-2', 11)?.topicId).toBe(ids[1])
    expect([...again.list()].length).toBe(2)
    expect(again.get('orders', 1)).toBeNull()
    expect(realDisk.exists(`${path}/lost+found`)).toBe(true)
  })

  test('opens no log to list partitions, topic ids and configs', async () => {
    const path = directory()
    const manager = await open(path)
    for (let i = 0; i < 3; i++)
      (await manager.openOrCreate('t', i, freshUuid(), SMALL)).append(batch(), EPOCH)
    await manager.close()
    const again = await open(path)
    for (const log of again.list()) {
      expect([log.topicId === null, log.config, log.openedLog]).toEqual([false, SMALL, null])
    }
    expect(again.openFileCount).toBe(0)
    const log = await again.get('t', 1)?.open()
    expect(log?.logEnd).toBe(1)
    expect([...again.opened()]).toEqual([log])
    await again.close()
    // Logs that were never opened keep their checkpoint lines.
    expect(text(`${path}/recovery-point-offset-checkpoint`)).toBe('0\n3\nt 0 1\nt 1 1\nt 2 1\n')
  })

  test('creates a partition in the log dir with the fewest', async () => {
    const manager = await open([directory(), directory(), directory()])
    for (let i = 0; i < 7; i++) await manager.openOrCreate('t', i, freshUuid(), SMALL)
    const counts = new Map<string, number>()
    for (const { logDir } of manager.list()) counts.set(logDir, (counts.get(logDir) ?? 0) + 1)
    expect([...counts.values()].sort((a, b) => a - b)).toEqual([2, 2, 3])
  })

  test('creates no partition in the metadata log dir, but serves those that are there already', async () => {
    const [data, metadata] = [directory(), directory()]
    const before = await open(metadata)
    ;(await before.openOrCreate('old', 0, freshUuid(), SMALL)).append(batch(), EPOCH)
    const ends = async (metadataDir: string): Promise<unknown> => {
      const manager = await open(data, { metadataDir })
      for (let i = 0; i < 3; i++)
        if (!manager.get('t', i)) await manager.openOrCreate('t', i, freshUuid(), SMALL)
      const dirs = manager.dirs.map(({ path, holdsPartitions }) => [path, holdsPartitions])
      const placed = await Promise.all(
        [...manager.list()].map(async (log) => [log.logDir, log.topic, (await log.open()).logEnd]),
      )
      await manager.close()
      return { dirs, placed }
    }
    await before.close()
    const inData = Array.from({ length: 3 }, () => [data, 't', 0])
    expect(await ends(metadata)).toEqual({
      dirs: [
        [data, true],
        [metadata, true],
      ],
      placed: [[metadata, 'old', 1], ...inData],
    })
    const empty = directory()
    expect(await ends(empty)).toEqual({
      dirs: [
        [data, true],
        [empty, false],
      ],
      placed: inData,
    })
  })

  test('unlists a deleted partition at once, rejects its waiters, and removes its files after the delay', async () => {
    const path = directory()
    const clock = new MovableClock()
    const manager = await open(path, { clock })
    const log = await manager.openOrCreate('t', 0, freshUuid(), {
      ...SMALL,
      fileDeleteDelayMs: 60_000,
    })
    log.append(batch(), EPOCH)
    const refused = expect(log.whenDurable(1)).rejects.toMatchObject({ code: 'CLOSED' })
    await manager.delete('t', 0)
    await refused
    expect(() => log.logEnd).toThrow('closed')
    expect(manager.get('t', 0)).toBeNull()
    await manager.delete('t', 0)
    const names = (): string[] =>
      realDisk
        .list(path)
        .map(({ name }) => name)
        .filter((name) => name.startsWith('t-0'))
    const renamed = [expect.stringMatching(/^t-0\.[0-9a-f]{32}-delete$/)]
    await expect.poll(names).toEqual(renamed)
    // First the new name is made durable, which takes the device a while.
    await expect.poll(() => clock.advance(61_000).then(names)).toEqual([])
  })

  test('removes the remains of an interrupted deletion', async () => {
    const path = directory()
    await (await open(path)).close()
    realDisk.makeDirectory(`${path}/t-0.${'0'.repeat(32)}-delete/x`)
    const clock = new MovableClock()
    const manager = await open(path, { clock })
    expect([...manager.list()]).toEqual([])
    await clock.advance(1)
    expect(realDisk.list(path).filter(({ name }) => name.endsWith('-delete'))).toEqual([])
  })

  test('removes the remains of a deletion only when a power cut can no longer bring back the old name', async () => {
    const path = directory()
    await (await open(path)).close()
    const rest = `${path}/t-0.${'0'.repeat(32)}-delete`
    realDisk.makeDirectory(rest)
    const clock = new MovableClock()
    const names = new PatientDisk(path, 'syncDirectory')
    names.held = []
    const opening = open(path, { clock, disk: names.disk })
    let isRemovedEarly = false
    // Loop until the second manager has opened.
    while (managers.length === 1) {
      await clock.advance(1)
      isRemovedEarly ||= names.held.length > 0 && !realDisk.exists(rest)
      names.held.shift()?.()
      await settleDown()
    }
    names.release()
    await opening
    await clock.advance(1)
    expect([isRemovedEarly, realDisk.exists(rest)]).toEqual([false, false])
  })

  test('lets a recreated partition inherit nothing from its predecessor, whatever the checkpoints say', async () => {
    const path = directory()
    const clock = new MovableClock()
    const manager = await open(path, { clock })
    const old = await manager.openOrCreate('t', 0, freshUuid(), SMALL)
    for (let i = 0; i < 5; i++) old.append(batch(), EPOCH)
    old.highWatermark = 5
    await old.deleteRecordsBefore(3)
    await old.flush()
    await clock.advance(6000)
    await manager.close()

    const again = await open(path)
    await again.delete('t', 0)
    const anew = await again.openOrCreate('t', 0, freshUuid(), SMALL)
    expect([anew.logStart, anew.logEnd, anew.highWatermark]).toEqual([0, 0, 0])
    anew.append(batch(), EPOCH)
    await anew.flush()
    const crashed = crashCopy(path)
    directories.push(crashed)
    const log = await (await open(crashed)).get('t', 0)?.open()
    expect([log?.logStart, log?.logEnd]).toEqual([0, 1])
  })
})

test('a partition whose deletion a failed log dir did not finish is not recreated in another', async () => {
  const faults = new FaultyDisk()
  const manager = await open([directory(), directory()], { disk: faults.disk })
  const log = await manager.openOrCreate('t', 0, freshUuid(), SMALL)
  log.append(batch(), EPOCH)
  // While something is flushed, names are changed off the loop.
  void log.flush().catch(() => undefined)
  await new Promise((resolve) => setImmediate(resolve))
  faults.fault = (action) => (action === 'rename' ? 'IO' : null)
  await expect(manager.delete('t', 0)).rejects.toMatchObject({ code: 'FAILED' })
  await expect.poll(() => manager.dirs.some(({ failure }) => failure !== null)).toBe(true)
  await expect(manager.openOrCreate('t', 0, freshUuid(), SMALL)).rejects.toThrow(/has failed/)
})

test('a deleted partition is created in no log dir until its deletion is durable', async () => {
  const [one, two] = [directory(), directory()]
  const names = new PatientDisk(two, 'syncDirectory')
  const manager = await open([one, two], { disk: names.disk })
  const create = async (partition: number): Promise<string> =>
    (await manager.openOrCreate('t', partition, freshUuid(), SMALL)).logDir
  for (const [partition, dir] of [one, two, one, two].entries())
    expect(await create(partition)).toBe(dir)
  // From now on the other log dir has fewer partitions.
  await manager.delete('t', 0)
  names.held = []
  const deleted = manager.delete('t', 1)
  const created = create(1)
  await expect.poll(() => names.held).toHaveLength(1)
  await settleDown()
  const early = [one, two].filter((dir) => realDisk.exists(`${dir}/t-1`))
  names.release()
  await deleted
  expect([early, await created]).toEqual([[], one])
})

test('a new partition does not inherit the checkpoint entries of a missing one with its name', async () => {
  const path = directory()
  await (await open(path)).close()
  for (const name of ['recovery-point', 'log-start', 'replication']) {
    realDisk.writeFile(`${path}/${name}-offset-checkpoint`, Buffer.from('0\n1\nt 0 500\n'))
  }
  const log = await (await open(path)).openOrCreate('t', 0, freshUuid(), SMALL)
  expect([log.logStart, log.logEnd, log.highWatermark]).toEqual([0, 0, 0])
})

test('a new partition does not inherit old checkpoint entries if its first creation failed on a full disk', async () => {
  const path = directory()
  await (await open(path)).close()
  realDisk.writeFile(`${path}/log-start-offset-checkpoint`, Buffer.from('0\n1\nt 0 500\n'))
  const faults = new FaultyDisk()
  const manager = await open(path, { disk: faults.disk })
  faults.fault = (action, at) =>
    action === 'write' && at.includes('log-start') ? 'NO_SPACE' : null
  const create = (): Promise<PartitionLog> => manager.openOrCreate('t', 0, freshUuid(), SMALL)
  await expect(create()).rejects.toMatchObject({ code: 'NO_SPACE' })
  faults.fault = () => null
  const log = await create()
  log.append(batch(), EPOCH)
  await log.flush()
  const crashed = crashCopy(path)
  directories.push(crashed)
  expect((await (await open(crashed)).get('t', 0)?.open())?.logStart).toBe(0)
})

test('a partition that was deleted on a full disk is not recreated while a checkpoint names it', async () => {
  const path = directory()
  const faults = new FaultyDisk()
  const manager = await open(path, { disk: faults.disk })
  const create = (): Promise<PartitionLog> => manager.openOrCreate('t', 0, freshUuid(), SMALL)
  const old = await create()
  old.append(batch(), EPOCH)
  old.highWatermark = 1
  await old.deleteRecordsBefore(1)
  faults.fault = (action, at) =>
    action === 'write' && at.includes('log-start') ? 'NO_SPACE' : null
  await Promise.allSettled([manager.delete('t', 0)])
  expect(manager.get('t', 0)).toBeNull()
  await expect(create()).rejects.toMatchObject({ code: 'NO_SPACE' })
  faults.fault = () => null
  await create()
  expect(text(`${path}/log-start-offset-checkpoint`)).not.toContain('t 0 1')
})

describe('shutdown and startup of the log manager', () => {
  test('a clean shutdown leaves a marker with the broker epoch, and startup removes it before any write', async () => {
    const path = directory()
    const manager = await open(path)
    expect(manager.previousBrokerEpoch).toBeNull()
    await manager.close({ brokerEpoch: 42 })
    const again = await open(path)
    expect(again.previousBrokerEpoch).toBe(42)
    expect(realDisk.exists(`${path}/.kafka_cleanshutdown`)).toBe(false)
  })

  test('the high watermark, log start and recovery point are restored, and the high watermark stays within the log', async () => {
    const path = directory()
    const manager = await open(path)
    const log = await manager.openOrCreate('t', 0, freshUuid(), SMALL)
    for (let i = 0; i < 10; i++) log.append(batch(), EPOCH)
    log.highWatermark = 8
    await log.deleteRecordsBefore(4)
    await manager.close()
    expect(text(`${path}/replication-offset-checkpoint`)).toBe('0\n1\nt 0 8\n')
    expect(text(`${path}/log-start-offset-checkpoint`)).toBe('0\n1\nt 0 4\n')
    const again = await (await open(path)).get('t', 0)?.open()
    expect([again?.logStart, again?.highWatermark, again?.durableEnd]).toEqual([4, 8, 10])
  })

  test('the first recovery point is checkpointed at once, and a recovered log is fully flushed without delay', async () => {
    const path = directory()
    const clock = new MovableClock()
    const log = await (await open(path, { clock })).openOrCreate('t', 0, freshUuid(), SMALL)
    for (let i = 0; i < 10; i++) log.append(batch(), EPOCH)
    await clock.advance(5_250)
    await clock.advance(250)
    expect(text(`${path}/recovery-point-offset-checkpoint`)).toBe('0\n1\nt 0 10\n')
    for (let i = 0; i < 5; i++) log.append(batch(), EPOCH)
    const copy = crashCopy(path)
    directories.push(copy)
    const later = new MovableClock()
    const again = await (await open(copy, { clock: later })).get('t', 0)?.open()
    expect(again?.recovery?.verifiedBytes).toBeGreaterThan(0)
    await later.advance(250)
    expect(text(`${copy}/recovery-point-offset-checkpoint`)).toBe('0\n1\nt 0 15\n')
  })

  test('the high watermark is checkpointed at the configured interval', async () => {
    const path = directory()
    const clock = new MovableClock()
    const manager = await open(path, { clock, highWatermarkIntervalMs: 60_000 })
    const log = await manager.openOrCreate('t', 0, freshUuid(), SMALL)
    log.append(batch(), EPOCH)
    log.highWatermark = 1
    await clock.advance(40_000)
    expect(realDisk.exists(`${path}/replication-offset-checkpoint`)).toBe(false)
    await clock.advance(20_000)
    const written = expect.poll(() => text(`${path}/replication-offset-checkpoint`))
    await written.toBe('0\n1\nt 0 1\n')
  })

  test('DeleteRecords is durable when it resolves', async () => {
    const path = directory()
    const log = await (await open(path)).openOrCreate('t', 0, freshUuid(), SMALL)
    for (let i = 0; i < 10; i++) log.append(batch(), EPOCH)
    log.highWatermark = 6
    expect(await log.deleteRecordsBefore(9)).toBe(6)
    const copy = crashCopy(path)
    directories.push(copy)
    expect((await (await open(copy)).get('t', 0)?.open())?.logStart).toBe(6)
  })

  test('unused logs are recovered in the background after a crash, and only then is a shutdown clean', async () => {
    const path = directory()
    const first = await open(path)
    ;(await first.openOrCreate('t', 0, freshUuid(), SMALL)).append(batch(), EPOCH)
    const [one, two] = [crashCopy(path), crashCopy(path)]
    directories.push(one, two)

    const soon = await open(one)
    await soon.close()
    expect(realDisk.exists(`${one}/.kafka_cleanshutdown`)).toBe(false)

    const clock = new MovableClock()
    const later = await open(two, { clock })
    expect(later.get('t', 0)?.isRecovered).toBe(false)
    await clock.advance(3000)
    // It reads a real disk, which may be busy.
    await expect.poll(() => later.get('t', 0)?.isRecovered).toBe(true)
    await later.close()
    expect(realDisk.exists(`${two}/.kafka_cleanshutdown`)).toBe(true)
  })

  test('a shutdown without changes writes nothing into a partition', async () => {
    const path = directory()
    const manager = await open(path)
    ;(await manager.openOrCreate('t', 0, freshUuid(), SMALL)).append(batch(), EPOCH)
    await manager.close()
    const before = realDisk
      .list(`${path}/t-0`)
      .map(({ name }) => [name, realDisk.stat(`${path}/t-0/${name}`)?.modifiedMs])
    const again = await open(path)
    await again.get('t', 0)?.open()
    await again.close()
    const after = realDisk
      .list(`${path}/t-0`)
      .map(({ name }) => [name, realDisk.stat(`${path}/t-0/${name}`)?.modifiedMs])
    expect(after).toEqual(before)
  })

  test('closing twice is harmless, and using a closed log fails with CLOSED', async () => {
    const manager = await open(directory())
    const log = await manager.openOrCreate('t', 0, freshUuid(), SMALL)
    await manager.close()
    await manager.close()
    expect(() => log.append(batch(), EPOCH)).toThrow('closed')
    await expect(logOf(manager, 't', 0)).rejects.toMatchObject({ code: 'CLOSED' })
  })
})

describe('the metadata log', () => {
  test('is fully flushed without a write of the checkpoint, which has an entry for every other log', async () => {
    const [path, clock] = [directory(), new MovableClock()]
    const manager = await open(path, { clock })
    await manager.openOrCreate('t', 0, freshUuid(), SMALL)
    const log = await manager.openMetadataLog(path, '__cluster_metadata', 0, freshUuid(), SMALL)
    log.append(batch(), EPOCH)
    const writeSoon = vi.spyOn(Checkpoints.prototype, 'scheduleWrite')
    while (log.unflushedBytes > 0) await clock.advance(1000)
    await manager.close()
    expect(writeSoon).not.toHaveBeenCalled()
    writeSoon.mockRestore()
  })

  test('is verified in full at every open, and is in no checkpoint', async () => {
    const path = directory()
    const config = { ...SMALL, cleanupDelete: false }
    const manager = await open(path)
    const log = await manager.openMetadataLog(path, '__cluster_metadata', 0, freshUuid(), config)
    expect(await manager.openMetadataLog(path, '__cluster_metadata', 0, freshUuid(), config)).toBe(
      log,
    )
    for (let i = 0; i < 5; i++) log.append(batch({ mark: i }), EPOCH)
    await log.flush()
    expect([...manager.list()]).toEqual([])
    await manager.close()
    expect(text(`${path}/recovery-point-offset-checkpoint`)).toBe('0\n0\n')
    const again = await (
      await open(path)
    ).openMetadataLog(path, '__cluster_metadata', 0, freshUuid(), config)
    expect(again.recovery.verifiedBytes).toBe(again.sizeBytes)
    expect((await readAll(again)).length).toBe(5)
    await expect(
      managers[1]?.openMetadataLog('/nowhere', 'x', 0, freshUuid(), config),
    ).rejects.toThrow('not one of the log dirs')
  })
})

test(
  'a log manager with many partitions keeps few files open, and opens logs only on demand',
  { tags: 'ci' },
  async () => {
    const count = isLong ? 10_000 : 1_400
    const path = directory()
    const manager = await open(path)
    await Promise.all(
      Array.from({ length: count }, (_, i) =>
        manager.openOrCreate(`topic-${i >> 5}`, i & 31, freshUuid(), SMALL),
      ),
    )
    for (let i = 1; i < 1_400; i += 2) {
      const log = await manager.get(`topic-${i >> 5}`, i & 31)?.open()
      log?.append(batch(), EPOCH)
    }
    expect(manager.openFileCount).toBeLessThanOrEqual(500)
    await manager.close()
    const again = await open(path)
    expect([...again.list()].length).toBe(count)
    expect([
      (await again.get('topic-7', 3)?.open())?.logEnd,
      (await again.get('topic-7', 4)?.open())?.logEnd,
    ]).toEqual([1, 0])
    expect(again.openFileCount).toBeLessThanOrEqual(10)
  },
)
