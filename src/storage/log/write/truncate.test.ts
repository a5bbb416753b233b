/** What must be durable after records or epochs were truncated. */
import { afterEach, expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import { readBatchHeader, stampBatch } from '#kafka/records'
import { seeds } from '../../../../test/harness/depth.ts'
import type { LogError } from '../errors.ts'
import { LogManager } from '../log-manager.ts'
import { PageCacheEnd } from '../log-offsets.ts'
import {
  batch,
  BY_COORDINATOR,
  crashCopy,
  EPOCH,
  FaultyDisk,
  freshUuid,
  marker,
  MovableClock,
  numbered,
  logOf,
  openManager,
  PatientDisk,
  readAll,
  realDisk,
  settleDown,
  SMALL,
  temporaryDirectory,
} from '../logs.fixture.ts'
import { applyRetention, scrub } from '../maintenance.ts'
import type { PartitionLog } from '../partition-log.ts'

const LOG = 't-0/00000000000000000000.log'
const EPOCHS = 't-0/leader-epoch-checkpoint'

const directories: string[] = []
const managers: LogManager[] = []

afterEach(async () => {
  for (const manager of managers.splice(0)) await manager.close()
  for (const path of directories.splice(0)) realDisk.removeTree(path)
})

function directory(path = temporaryDirectory()): string {
  directories.push(path)
  return path
}

async function create(path: string): Promise<PartitionLog> {
  const { manager } = await openManager(path)
  managers.push(manager)
  return await manager.openOrCreate('t', 0, freshUuid(), SMALL)
}

/** One machine with a log dir, whose power can be cut. */
function simulated(
  seed: number,
  journalBytes = 0,
): {
  readonly world: World
  readonly machine: ReturnType<World['machine']>
  readonly openOn: (process: string) => Promise<LogManager>
} {
  const world = new World({ seed })
  const machine = world.machine('a')
  machine.process('setup').io.disk.makeDirectory('/d')
  const openOn = (process: string): Promise<LogManager> => {
    const options = { dirs: ['/d/log'], clusterId: 'c', nodeId: 1, format: true, journalBytes }
    return LogManager.open(machine.process(process).io, { ...options, configOf: () => SMALL })
  }
  return { world, machine, openOn }
}

function fetched(offset: number, epoch: number): Buffer {
  const { buffer } = batch()
  stampBatch(buffer, 0, offset, epoch)
  return buffer
}

async function open(path: string): Promise<PartitionLog> {
  const { manager } = await openManager(path)
  managers.push(manager)
  return logOf(manager, 't', 0)
}

test('an epoch that recovery has truncated does not come back after records of an earlier epoch', async () => {
  const home = directory()
  const written = await create(home)
  for (let i = 0; i < 3; i++) written.append(batch(), { leaderEpoch: 6 })
  // A power cut during a settle: the epoch file has epoch 7, but the log lacks its first records.
  const path = directory(crashCopy(home))
  realDisk.writeFile(`${path}/${EPOCHS}`, Buffer.from('0\n2\n6 0\n7 3\n'))
  const log = await open(path)
  await log.truncateTo(log.logEnd)
  const more = Buffer.concat([fetched(3, 6), fetched(4, 6)])
  expect(log.appendFollower(more)).toMatchObject({ kind: 'appended' })
  await log.flush()
  const found = await open(directory(crashCopy(path)))
  expect(found.damage).toEqual([])
  expect(Buffer.concat(await readAll(found, 1000))).toEqual(Buffer.concat(await readAll(log, 1000)))
})

test('an epoch that a follower has truncated does not come back after a power cut', async () => {
  for (const seed of seeds(5, 40, 120)) {
    const { world, machine, openOn } = simulated(seed)
    const manager = await world.settle(openOn('before'))
    const log = await world.settle(manager.openOrCreate('t', 0, freshUuid(), SMALL))
    for (let i = 0; i < 3; i++) log.append(batch(), { leaderEpoch: 6 })
    log.assignEpoch(7)
    await world.run({ forMs: 8000 })
    await world.settle(log.truncateTo(log.logEnd))
    log.appendFollower(Buffer.concat([fetched(3, 6), fetched(4, 6)]))
    await world.run({ forMs: 5 })
    machine.powerCut()
    machine.powerOn()
    const again = await world.settle(openOn('after'))
    const found = await world.settle(logOf(again, 't', 0))
    if (found.logEnd === 3) continue
    const options = { maxBytes: 1000, offsetEndMax: found.logEnd, minOneBatch: true }
    const result = await world.settle(Promise.resolve(found.read(3, options)))
    expect(result.kind, `seed ${seed}`).toBe('batches')
  }
})

test('a journal whose removal was interrupted by a kill does not undo a later truncation', async () => {
  for (const seed of seeds(2, 20, 60)) {
    const { world, machine, openOn } = simulated(seed, 128 * 1024)
    const manager = await world.settle(openOn('before'))
    const log = await world.settle(manager.openOrCreate('t', 0, freshUuid(), SMALL))
    for (let i = 0; i < 20; i++) {
      log.append(batch(), EPOCH)
      await world.settle(log.flush())
      await world.run({ forMs: 5 })
    }
    expect(manager.dirs[0]?.journalStats?.flushes).toBeGreaterThan(0)
    for (const process of machine.processes) process.kill()
    const effect = { kind: 'kill', when: 'after' } as const
    machine.volume.inject({ operations: ['remove'], path: /journal$/, effect })
    openOn('interrupted').catch(() => {})
    await new Promise((resolve) => setImmediate(resolve))
    await world.run({ until: () => machine.processes.size === 0 })
    const found = await world.settle(logOf(await world.settle(openOn('cutting')), 't', 0))
    await world.settle(found.truncateTo(15))
    machine.powerCut()
    machine.powerOn()
    const again = await world.settle(logOf(await world.settle(openOn('after')), 't', 0))
    expect(again.logEnd, `seed ${seed}`).toBe(15)
  }
})

test('a truncation inside a batch lowers the recovery point to its start, so that a torn tail there is no damage', async () => {
  const home = directory()
  const written = await create(home)
  for (let i = 0; i < 2; i++) written.append(batch({ records: 10 }), EPOCH)
  await managers.pop()?.close()
  const log = await open(home)
  await log.truncateTo(15)
  expect(log.logEnd).toBe(10)
  log.append(batch({ records: 10 }), EPOCH)
  const path = directory(crashCopy(home))
  const bytes = realDisk.readFile(`${path}/${LOG}`)
  realDisk.writeFile(`${path}/${LOG}`, bytes.subarray(0, bytes.length - 30))
  const found = await open(path)
  expect([found.logEnd, found.damage]).toEqual([10, []])
})

test('a log that has lost its last segments lowers its recovery point before it takes records', async () => {
  const path = directory()
  const written = await create(path)
  for (let i = 0; i < 5; i++) written.append(batch(), EPOCH)
  written.roll()
  written.append(batch(), EPOCH)
  await managers.pop()?.close()
  realDisk.removeFile(`${path}/t-0/00000000000000000005.log`)
  const log = await open(path)
  const checkpoint = realDisk.readFile(`${path}/recovery-point-offset-checkpoint`).toString()
  expect([log.logEnd, checkpoint]).toEqual([5, '0\n1\nt 0 5\n'])
})

test('a log that restarts while older segments are still being removed keeps its new segment', async () => {
  const path = directory()
  const starts = new PatientDisk('log-start-offset-checkpoint.tmp')
  const clock = new MovableClock()
  const { manager } = await openManager(path, { clock, disk: starts.disk })
  managers.push(manager)
  const log = await manager.openOrCreate('t', 0, freshUuid(), SMALL)
  for (let i = 0; i < 200; i++) log.append(batch({ valueBytes: 100 }), EPOCH)
  await log.flush()
  log.highWatermark = log.logEnd
  starts.held = []
  const removed = log.deleteRecordsBefore(150)
  await settleDown()
  const cut = log.truncateTo(0)
  await settleDown()
  starts.release()
  await Promise.all([removed, cut])
  for (let i = 0; i < 5; i++) log.append(batch(), { leaderEpoch: 1 })
  await log.flush()
  await clock.advance(60_000)
  const found = await open(directory(crashCopy(path)))
  expect([found.logStart, found.logEnd]).toEqual([0, 5])
})

test.each([20, 120])(
  'a read that a truncation overtakes leaves no wrong hint for the next reader (values of %i bytes)',
  async (valueBytes) => {
    const reads = new PatientDisk('.log', 'readAsync')
    const clock = new MovableClock()
    const config = { ...SMALL, segmentBytes: 100_000 }
    const { manager } = await openManager(directory(), { clock, config, disk: reads.disk })
    managers.push(manager)
    const log = await manager.openOrCreate('t', 0, freshUuid(), config)
    for (let i = 0; i < 10; i++) log.append(batch({ valueBytes: 60 }), EPOCH)
    await log.flush()
    // Let the records leave the hot range, so that reads go off the loop.
    await clock.advance(3000)
    // Leave a read hint, so that the next read needs no index.
    await log.read(0, { maxBytes: 10_000, offsetEndMax: 5, minOneBatch: true })
    reads.held = []
    const reading = log.read(5, { maxBytes: 10_000, offsetEndMax: 10, minOneBatch: true })
    await expect.poll(() => reads.held).toHaveLength(1)
    const held = reads.held ?? []
    reads.held = null
    await log.truncateTo(7)
    held[0]?.()
    await reading
    for (let i = 7; i < 30; i++) log.append(batch({ valueBytes }), { leaderEpoch: 1 })
    const found = await log.read(10, { maxBytes: 10_000, offsetEndMax: 30, minOneBatch: true })
    if (found.kind !== 'batches') throw new Error(`found it ${found.kind}`)
    expect(readBatchHeader(found.buffer, 0).baseOffset).toBe(10)
  },
)

test('a full flush and a truncation that begin at the same moment run one after the other', async () => {
  const path = directory()
  const clock = new MovableClock()
  const epochFiles = new PatientDisk('leader-epoch-checkpoint.tmp')
  const { manager, telemetry } = await openManager(path, { clock, disk: epochFiles.disk })
  managers.push(manager)
  const log = await manager.openOrCreate('t', 0, freshUuid(), SMALL)
  for (const leaderEpoch of [3, 4, 5]) log.append(batch(), { leaderEpoch })
  epochFiles.held = []
  const flushed = clock.advance(6000)
  const cut = log.truncateTo(1)
  await flushed
  epochFiles.release()
  await cut
  expect(telemetry.lines.map(({ event }) => event)).not.toContain('log.dir.failed')
  expect(realDisk.readFile(`${path}/${EPOCHS}`).toString()).toBe('0\n1\n3 0\n')
})

test('a queued append after a truncation does not count as written because the truncated one was', () => {
  const queue = { addedCount: 5, doneCount: 0 }
  const end = new PageCacheEnd(queue)
  end.recordAppend(90)
  end.recordTruncation(50)
  expect(end.currentOffset(50)).toBe(50)
  queue.doneCount = 5
  queue.addedCount = 9
  end.recordAppend(50)
  expect(end.currentOffset(60)).toBe(50)
  queue.doneCount = 9
  expect(end.currentOffset(60)).toBe(60)
})

test('whichever read fails during a truncation, the next attempt restores the producer state', async () => {
  const config = { ...SMALL, segmentBytes: 1000 }
  for (let failing = 1, isFailing = true; isFailing; failing++) {
    const faulty = new FaultyDisk()
    const { manager } = await openManager(directory(), { disk: faulty.disk, config })
    managers.push(manager)
    const log = await manager.openOrCreate('t', 0, freshUuid(), config)
    for (let i = 0; i < 30; i++) log.append(numbered(i % 3, Math.floor(i / 3)), EPOCH)
    await log.flush()
    let reads = 0
    faulty.fault = (action) => (action === 'read' && ++reads === failing ? 'TOO_MANY_FILES' : null)
    const cut = await log.truncateTo(15).then(
      () => 'done',
      (error: LogError) => error.code,
    )
    isFailing = cut !== 'done'
    await log.truncateTo(15)
    for (const producerId of [0, 1, 2]) {
      const again = log.append(numbered(producerId, 4), EPOCH)
      const what = `producer ${producerId}, read ${failing} has failed`
      expect(again, what).toMatchObject({ kind: 'duplicate', baseOffset: 12 + producerId })
    }
  }
})

test('a truncation does not hide committed records from consumers', async () => {
  const log = await create(directory())
  log.append(numbered(7, 0, { transactional: true }), EPOCH)
  log.append(marker(7, true), BY_COORDINATOR)
  log.highWatermark = 2
  expect(log.lastStableOffset).toBe(2)
  log.append(batch(), EPOCH)
  await log.truncateTo(2)
  expect(log.lastStableOffset).toBe(2)
})

test('retention frees space on a full disk, and leaves no files behind', async () => {
  const path = directory()
  const faulty = new FaultyDisk()
  const { manager } = await openManager(path, { disk: faulty.disk })
  managers.push(manager)
  const log = await manager.openOrCreate('t', 0, freshUuid(), SMALL)
  for (let i = 0; i < 200; i++) log.append(batch({ valueBytes: 100 }), EPOCH)
  await log.flush()
  log.highWatermark = log.logEnd
  const segments = (): string[] =>
    realDisk.list(`${path}/t-0`).flatMap(({ name }) => (name.endsWith('.log') ? [name] : []))
  const before = segments()
  // The disk has no space, even for a checkpoint, until the first segment is gone.
  const isFull = (): boolean => realDisk.exists(`${path}/t-0/${before[0]}`)
  faulty.fault = (action, name) =>
    action === 'write' && name.includes('checkpoint') && isFull() ? 'NO_SPACE' : null
  expect(await log.deleteRecordsBefore(150)).toBe(150)
  await settleDown()
  expect(segments()).toHaveLength(log.segmentCount)
  expect(log.segmentCount).toBeLessThan(before.length)
})

test('a truncation that failed on a full disk lowers the checkpointed recovery point when it is retried', async () => {
  const path = directory()
  const faulty = new FaultyDisk()
  const { manager } = await openManager(path, { disk: faulty.disk })
  managers.push(manager)
  const log = await manager.openOrCreate('t', 0, freshUuid(), SMALL)
  for (let i = 0; i < 10; i++) log.append(batch(), EPOCH)
  await log.flush()
  await manager.close()
  const again = (await openManager(path, { disk: faulty.disk })).manager
  managers.push(again)
  const found = await logOf(again, 't', 0)
  let refusals = 1
  faulty.fault = (action, name) =>
    action === 'write' && name.includes('recovery-point') && refusals-- > 0 ? 'NO_SPACE' : null
  await expect(found.truncateTo(5)).rejects.toMatchObject({ code: 'NO_SPACE' })
  await found.truncateTo(5)
  const checkpoint = realDisk.readFile(`${path}/recovery-point-offset-checkpoint`).toString()
  expect(checkpoint).toBe('0\n1\nt 0 5\n')
})

test('retention during a truncation leaves a log that can be written and read', async () => {
  for (let reads = 0; reads < 12; reads++) {
    const slowly = new PatientDisk('.log', 'readAsync')
    const path = directory()
    const { manager } = await openManager(path, { disk: slowly.disk })
    managers.push(manager)
    const log = await manager.openOrCreate('t', 0, freshUuid(), { ...SMALL, retentionMs: 1000 })
    const timestampMs = 1_000_000
    for (let i = 0; i < 200; i++) log.append(batch({ valueBytes: 100, timestampMs }), EPOCH)
    await log.flush()
    log.highWatermark = log.logEnd
    slowly.held = []
    const cut = log.truncateTo(150)
    for (let i = 0; i < reads; i++) {
      await new Promise((resolve) => setImmediate(resolve))
      slowly.held?.shift()?.()
    }
    const retained = applyRetention(log, timestampMs + 60_000)
    slowly.release()
    await Promise.all([cut, retained])
    const { logEnd } = log
    expect(log.append(batch({ mark: 7 }), EPOCH)).toMatchObject({ baseOffset: logEnd })
    await log.flush()
    const found = await open(directory(crashCopy(path)))
    expect([found.logEnd, (await readAll(found)).length > 0]).toEqual([logEnd + 1, true])
  }
})

test('a truncation during the rebuild of an index leaves no entry for a removed batch', async () => {
  const path = directory()
  const first = (await openManager(path)).manager
  const written = await first.openOrCreate('t', 0, freshUuid(), SMALL)
  for (let i = 0; i < 12; i++) {
    if (i >= 10) written.roll()
    written.append(batch({ timestampMs: 1000 + i }), EPOCH)
  }
  await first.close()
  realDisk.removeFile(`${path}/${LOG.replace('.log', '.timeindex')}`)

  const slowly = new PatientDisk(LOG, 'readAsync')
  const { manager } = await openManager(path, { disk: slowly.disk })
  managers.push(manager)
  const log = await logOf(manager, 't', 0)
  const paused: (() => void)[] = (slowly.held = [])
  const retained = applyRetention(log, 0)
  await expect.poll(() => paused).toHaveLength(1)
  slowly.held = null
  await log.truncateTo(5)
  paused[0]?.()
  await retained
  expect(await log.offsetOfMaxTimestamp()).toMatchObject({ offset: 4, timestampMs: 1004 })
})

test('durable records survive a power cut while earlier segments are still being deleted', async () => {
  for (const seed of seeds(4, 40, 120)) {
    const { world, machine, openOn } = simulated(seed)
    const manager = await world.settle(openOn('before'))
    const log = await world.settle(manager.openOrCreate('t', 0, freshUuid(), SMALL))
    await world.settle(log.flush())
    for (let i = 0; i < 100; i++) log.append(batch({ valueBytes: 100 }), EPOCH)
    log.highWatermark = log.logEnd
    log.deleteRecordsBefore(50).catch(() => {})
    log.append(batch({ mark: 7 }), EPOCH)
    const { logEnd } = log
    let isDurable = false
    log.whenDurable(logEnd).then(
      () => (isDurable = true),
      () => {},
    )
    await world.run({ until: () => isDurable })
    machine.powerCut()
    machine.powerOn()
    const found = await world.settle(logOf(await world.settle(openOn('after')), 't', 0))
    expect(found.logEnd, `seed ${seed}`).toBe(logEnd)
  }
})

test('retention frees space on a full disk also when all segments have expired', async () => {
  const path = directory()
  const faulty = new FaultyDisk()
  const { manager } = await openManager(path, { disk: faulty.disk })
  managers.push(manager)
  const log = await manager.openOrCreate('t', 0, freshUuid(), { ...SMALL, retentionMs: 1000 })
  for (let i = 0; i < 200; i++) log.append(batch({ valueBytes: 100, timestampMs: 1 }), EPOCH)
  await log.flush()
  log.highWatermark = log.logEnd
  faulty.fault = (action) => (action === 'create' || action === 'write' ? 'NO_SPACE' : null)
  await applyRetention(log, Date.now() + 2000)
  expect(log.segmentCount).toBe(1)
  faulty.fault = () => null
  await applyRetention(log, Date.now() + 2000)
  expect([log.logStart, log.sizeBytes]).toEqual([200, 0])
})

test('a truncation that a full disk interrupted is durable when the next attempt resolves', async () => {
  const faulty = new FaultyDisk()
  const { manager } = await openManager(directory(), { disk: faulty.disk })
  managers.push(manager)
  const log = await manager.openOrCreate('t', 0, freshUuid(), SMALL)
  for (let i = 0; i < 10; i++) log.append(batch(), EPOCH)
  await log.flush()
  faulty.fault = (_, name) => (name.includes('leader-epoch') ? 'NO_SPACE' : null)
  await expect(log.truncateTo(5)).rejects.toMatchObject({ code: 'NO_SPACE' })
  expect([log.logEnd, log.isTruncationIncomplete]).toEqual([5, true])
  const synced: string[] = []
  faulty.fault = (action, name) => {
    if (action.startsWith('sync')) synced.push(name.slice(name.indexOf('t-0')))
    return null
  }
  await log.truncateTo(5)
  expect(synced).toEqual(expect.arrayContaining(['t-0', LOG]))
  expect(log.isTruncationIncomplete).toBe(false)
})

test('a full truncation that could not create its segment on a full disk is finished by the next truncation', async () => {
  const faulty = new FaultyDisk()
  const { manager } = await openManager(directory(), { disk: faulty.disk })
  managers.push(manager)
  const log = await manager.openOrCreate('t', 0, freshUuid(), SMALL)
  log.append(batch(), EPOCH)
  faulty.fault = (action, name) =>
    action === 'create' && name.endsWith('.log') ? 'NO_SPACE' : null
  await expect(log.truncateFully(50)).rejects.toMatchObject({ code: 'NO_SPACE' })
  expect([log.logEnd, log.isTruncationIncomplete]).toEqual([50, true])
  faulty.fault = () => null
  await log.truncateTo(50)
  log.append(batch(), EPOCH)
  await log.flush()
  expect([log.logStart, log.durableEnd, log.isTruncationIncomplete]).toEqual([50, 51, false])
})

test('a follower that recovery left with too many epochs waits until they are removed from the epoch file', async () => {
  const home = directory()
  const written = await create(home)
  for (let i = 0; i < 3; i++) written.append(batch(), { leaderEpoch: 6 })
  const path = directory(crashCopy(home))
  realDisk.writeFile(`${path}/${EPOCHS}`, Buffer.from('0\n2\n6 0\n7 3\n'))
  const clock = new MovableClock()
  const epochFiles = new PatientDisk('leader-epoch-checkpoint.tmp')
  const { manager } = await openManager(path, { clock, disk: epochFiles.disk })
  managers.push(manager)
  epochFiles.held = []
  const log = await logOf(manager, 't', 0)
  // The log gets a full flush without delay, so the file is being written.
  await expect.poll(() => clock.advance(1000).then(() => epochFiles.held)).toHaveLength(1)
  const cut = log.truncateTo(log.logEnd).then(() => realDisk.readFile(`${path}/${EPOCHS}`))
  await settleDown()
  epochFiles.release()
  expect((await cut).toString()).toBe('0\n1\n6 0\n')
})

test('a scrub that a truncation overtakes does not bring back aborted transactions', async () => {
  const config = { ...SMALL, segmentBytes: 100_000 }
  for (let at = 1, reads = at; reads >= at; at++) {
    const { manager } = await openManager(directory(), { config })
    managers.push(manager)
    const log = await manager.openOrCreate('t', 0, freshUuid(), config)
    log.append(batch(), EPOCH)
    log.append(numbered(7, 0, { transactional: true }), EPOCH)
    log.append(marker(7, false), BY_COORDINATOR)
    log.roll()
    log.append(batch(), EPOCH)
    await log.flush()
    reads = 0
    await scrub(log, async () => {
      if (++reads === at) await log.truncateTo(1)
    })
    if (log.logEnd > 1) await log.truncateTo(1)
    log.append(numbered(7, 0, { transactional: true }), { leaderEpoch: 1 })
    log.append(marker(7, true), BY_COORDINATOR)
    log.highWatermark = log.logEnd
    const options = { maxBytes: 1000, offsetEndMax: log.logEnd, minOneBatch: true }
    const found = await log.read(0, { ...options, abortedTransactions: true })
    const aborted = found.kind === 'batches' ? found.abortedTransactions : found
    expect(aborted, `cut before read ${at}`).toEqual([])
  }
})
