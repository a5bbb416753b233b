/**
 * The embedded log is truncated at either end, and its snapshots go along.
 *
 * @module-tag ci
 */
import { describe, expect, test } from 'vitest'
import { DiskError } from '#foundation/io'
import { FaultyDisk, PatientDisk, realDisk, realIo } from '../../storage/log/logs.fixture.ts'
import {
  afterCrash,
  codeOf,
  log,
  open,
  opened,
  path,
  soon,
  values,
  withLogs,
} from './embedded-logs.fixture.ts'
import type { Log, LogEvent } from './index.ts'

withLogs()

describe('truncation of an embedded log', () => {
  test('at the front survives a restart, also within a segment', async () => {
    await open()
    for (let i = 0; i < 10; i++) log.append(`${i}`)
    expect(await log.truncateBefore(4)).toBe(4)
    expect(await codeOf(() => log.read(3))).toBe('OUT_OF_RANGE')
    expect(await codeOf(() => log.truncateBefore(11))).toBe('OUT_OF_RANGE')
    await afterCrash()
    expect(await values()).toEqual(['4', '5', '6', '7', '8', '9'])
  })

  test.each([2.5, Number.NaN, '2' as unknown as number])(
    'at the invalid offset %j is refused, and so is a snapshot there',
    async (offset) => {
      await open()
      for (let i = 0; i < 5; i++) log.append(`${i}`)
      for (const work of [
        () => log.truncateBefore(offset),
        () => log.truncateFrom(offset),
        () => log.saveSnapshot({ offset, data: Buffer.from('x') }, { truncate: true }),
      ]) {
        expect(await codeOf(work)).toBe('OUT_OF_RANGE')
      }
      expect([log.start, log.end]).toEqual([0, 5])
    },
  )

  test('at the end reuses the offsets', async () => {
    await open()
    for (let i = 0; i < 10; i++) log.append(`${i}`)
    const doomed = log.append('doomed')
    await log.truncateFrom(7)
    expect(log.append('new').offset).toBe(7)
    for (let i = 0; i < 10; i++) log.append('x')
    // Another record has its offset now: that one's flush says nothing about it.
    expect(await codeOf(() => doomed.durable)).toBe('TRUNCATED')
    await afterCrash()
    expect((await values()).slice(0, 8)).toEqual(['0', '1', '2', '3', '4', '5', '6', 'new'])
  })

  test('removes the snapshots beyond the new end, also when it has to be retried', async () => {
    const faulty = new FaultyDisk()
    let refusals = 0
    const disk = {
      ...faulty.disk,
      removeAsync: async (name: string): Promise<void> => {
        if (name.includes('snapshot-') && refusals-- > 0) {
          throw new DiskError('NO_SPACE', 'remove', name, new Error('injected'))
        }
        await faulty.disk.removeAsync(name)
      },
    }
    await open(path, { io: { ...realIo, disk } })
    for (let i = 0; i < 10; i++) log.append(`${i}`)
    await log.saveSnapshot({ offset: 8, data: Buffer.from('eight') })
    refusals = 1
    expect(await codeOf(() => log.truncateFrom(5))).toBe('NO_SPACE')
    await log.truncateFrom(5)
    for (let i = 0; i < 10; i++) log.append('other')
    await log.close()
    await open()
    expect(log.loadSnapshot()).toBeNull()
  })

  test('that a retriable error interrupts removes the snapshots together with their records', async () => {
    const faulty = new FaultyDisk()
    await open(path, { io: { ...realIo, disk: faulty.disk } })
    for (let i = 0; i < 10; i++) log.append(`${i}`)
    await log.saveSnapshot({ offset: 8, data: Buffer.from('eight') })
    faulty.fault = (_, name) => (name.endsWith('log-0') ? 'TOO_MANY_FILES' : null)
    expect(await codeOf(() => log.truncateFrom(5))).toBe('TOO_MANY_FILES')
    faulty.fault = () => null
    expect(log.end).toBe(5)
    for (let i = 0; i < 10; i++) log.append('other')
    expect(log.loadSnapshot()).toBeNull()
  })

  test('that a full disk refuses leaves records that can still be flushed', async () => {
    await open()
    for (let i = 0; i < 10; i++) log.append(`${i}`)
    await log.close()
    const faulty = new FaultyDisk()
    await open(path, { io: { ...realIo, disk: faulty.disk } })
    const last = log.append('10')
    faulty.fault = (_, name) => (name.includes('recovery-point') ? 'NO_SPACE' : null)
    expect(await codeOf(() => log.truncateFrom(5))).toBe('NO_SPACE')
    faulty.fault = () => null
    await last.durable
    expect(log.durableEnd).toBe(11)
  })

  test('gives OUT_OF_RANGE to a tail that starts meanwhile beyond the new end, so that it skips no record', async () => {
    const patient = new PatientDisk('.log', 'readAsync')
    await open(path, { io: { ...realIo, disk: patient.disk } })
    for (let i = 0; i < 5; i++) log.append(`${i}`)
    patient.held = []
    const cut = log.truncateFrom(2)
    await expect.poll(() => patient.held).toHaveLength(1)
    const tail = log.tail()
    patient.release()
    await cut
    for (let i = 2; i < 8; i++) log.append(`new ${i}`)
    expect(await codeOf(() => tail.next())).toBe('OUT_OF_RANGE')
  })

  test('completes if the log is closed meanwhile', async () => {
    await open()
    for (let i = 0; i < 10; i++) log.append(`${i}`)
    const cut = log.truncateFrom(5)
    await Promise.all([cut, log.close()])
    await open()
    expect(log.end).toBe(5)
  })

  test('never splits the records of one append', async () => {
    await open()
    log.appendAll(['a', 'b', 'c'])
    log.append('d')
    expect(await codeOf(() => log.truncateFrom(1))).toBe('INSIDE_BATCH')
    expect(await values()).toEqual(['a', 'b', 'c', 'd'])
    await log.truncateBefore(2)
    await log.truncateFrom(2)
    expect([log.start, log.end]).toEqual([2, 2])
    expect(log.append('e').offset).toBe(2)
    expect(await values()).toEqual(['e'])
  })

  test('refuses appends and other removals while it runs', async () => {
    await open()
    for (let i = 0; i < 5; i++) log.append(`${i}`)
    const work = log.truncateFrom(2)
    for (const other of [
      () => log.append('b'),
      () => log.truncateBefore(5),
      () => log.truncateFrom(3),
      () => log.saveSnapshot({ offset: 5, data: Buffer.from('five') }, { truncate: true }),
      () => log.roll(),
    ]) {
      expect(await codeOf(other)).toBe('BUSY')
    }
    await work
    expect(log.append('b').offset).toBe(2)
    expect(await values()).toEqual(['0', '1', 'b'])
  })

  test('at the end waits for the snapshot that is under way, and no other one begins', async () => {
    const snapshotFile = new PatientDisk('snapshot-00000000000000000002.tmp')
    await open(path, { io: { ...realIo, disk: snapshotFile.disk } })
    for (let i = 0; i < 5; i++) log.append(`${i}`)
    await log.flush()
    snapshotFile.held = []
    const first = log.saveSnapshot({ offset: 2, data: Buffer.from('two') }, { truncate: true })
    const second = codeOf(() =>
      log.saveSnapshot({ offset: 5, data: Buffer.from('five') }, { truncate: true }),
    )
    // The first snapshot deletes the records that this truncation would keep.
    const work = log.truncateFrom(1)
    await expect.poll(() => snapshotFile.held).toHaveLength(1)
    snapshotFile.release()
    expect(await codeOf(() => work)).toBe('OUT_OF_RANGE')
    await first
    expect(await second).toBe('BUSY')
    expect(log.loadSnapshot()?.data.toString()).toBe('two')
    expect(await values()).toEqual(['2', '3', '4'])
  })
})

describe('the snapshots of an embedded log', () => {
  const state = (of: Log, data: string): { offset: number; data: Buffer } => ({
    offset: of.end,
    data: Buffer.from(data),
  })

  test('are found after a crash, with the records that follow them', async () => {
    await open()
    for (let i = 0; i < 5; i++) log.append(`${i}`)
    expect(log.loadSnapshot()).toBeNull()
    await log.saveSnapshot(state(log, 'five'), { truncate: true })
    log.append('5')
    await afterCrash()
    const found = log.loadSnapshot()
    expect([found?.offset, found?.data.toString()]).toEqual([5, 'five'])
    expect(await values()).toEqual(['5'])
  })

  test('fall back to the previous one if the newest is damaged, as long as the log reaches back to it', async () => {
    await open()
    log.append('0')
    await log.saveSnapshot(state(log, 'one'))
    log.append('1')
    await log.saveSnapshot(state(log, 'two'))
    log.append('2')
    await log.saveSnapshot(state(log, 'three'))
    const names = realDisk.list(path).filter(({ name }) => name.startsWith('snapshot-'))
    expect(names).toHaveLength(2)
    const newest = `${path}/snapshot-00000000000000000003`
    for (const at of [0, 9, 15, 25, 30]) {
      const bytes = realDisk.readFile(newest)
      bytes[at] = (bytes[at] as number) ^ 1
      realDisk.writeFile(newest, bytes)
      await afterCrash()
      expect(log.loadSnapshot()?.offset).toBe(2)
      bytes[at] ^= 1
      realDisk.writeFile(newest, bytes)
    }
    await (opened[0] as Log).truncateBefore(3)
    realDisk.writeFile(newest, Buffer.from('torn'))
    await afterCrash()
    expect(await codeOf(() => log.loadSnapshot())).toBe('CORRUPT')
  })

  test('include the one that covers the removed front, however many newer ones exist', async () => {
    await open()
    for (let i = 0; i < 40; i++) log.append(`${i}`)
    await log.saveSnapshot({ offset: 10, data: Buffer.from('base') }, { truncate: true })
    for (const offset of [20, 30, 40]) await log.saveSnapshot({ offset, data: Buffer.from('x') })
    expect(realDisk.list(path).filter(({ name }) => name.startsWith('snapshot-'))).toHaveLength(3)
    await log.truncateFrom(15)
    expect(log.loadSnapshot()).toEqual({ offset: 10, data: Buffer.from('base') })
  })

  test('include the one that covers the removed front until a new log start is durable', async () => {
    const faulty = new FaultyDisk()
    await open(path, { io: { ...realIo, disk: faulty.disk } })
    for (let i = 0; i < 30; i++) log.append(`${i}`)
    const save = (offset: number, truncate: boolean) =>
      log.saveSnapshot({ offset, data: Buffer.from('x') }, { truncate })
    await save(10, true)
    await save(20, false)
    faulty.fault = (_, name) => (name.includes('log-start') ? 'TOO_MANY_FILES' : null)
    expect(await codeOf(() => save(30, true))).toBe('TOO_MANY_FILES')
    await afterCrash()
    faulty.fault = () => null
    await log.truncateFrom(15)
    expect(log.loadSnapshot()?.offset).toBe(10)
  })

  test('are removed when their records are truncated', async () => {
    await open()
    for (let i = 0; i < 4; i++) log.append(`${i}`)
    await log.saveSnapshot(state(log, 'four'))
    await log.truncateFrom(2)
    log.appendAll(['a', 'b', 'c'])
    expect(log.loadSnapshot()).toBeNull()
    await afterCrash()
    expect(log.loadSnapshot()).toBeNull()
  })

  test('are requested from the hook when enough was appended, and old records are then removed', async () => {
    let count = 0
    const take = (): { offset: number; data: Buffer } => ({
      offset: log.end,
      data: Buffer.from(String((count += 1))),
    })
    await open(path, { snapshot: { everyBytes: 10_000, take }, segmentBytes: 4096 })
    for (let i = 0; i < 100; i++) {
      await log.append('x'.repeat(500)).durable
      await soon()
    }
    await log.close()
    expect(count).toBeGreaterThanOrEqual(4)
    expect(count).toBeLessThanOrEqual(7)
    await open()
    expect(log.start).toBeGreaterThan(50)
    expect(log.loadSnapshot()?.data.toString()).toBe(String(count))
  })

  test('are not requested from the hook during a truncation, but at the next append', async () => {
    const asked: number[] = []
    const events: LogEvent[] = []
    const take = (): { offset: number; data: Buffer } => {
      asked.push(log.end)
      return state(log, 'state')
    }
    const onEvent = (event: LogEvent): void => void events.push(event)
    await open(path, { snapshot: { everyBytes: 2000, take }, onEvent })
    log.append('a')
    log.append('b'.repeat(3000))
    await log.truncateFrom(1)
    await soon()
    expect([asked, log.start, log.end]).toEqual([[], 0, 1])
    log.append('c')
    await expect.poll(() => log.stats().snapshotOffset).toBe(2)
    expect([asked, events]).toEqual([[2], []])
  })

  test('are all saved before close resolves', async () => {
    const secondFile = new PatientDisk('snapshot-00000000000000000002.tmp')
    secondFile.held = []
    await open(path, { io: { ...realIo, disk: secondFile.disk } })
    await log.appendAll(['a', 'b']).durable
    const saved = [1, 2].map((offset) => log.saveSnapshot({ offset, data: Buffer.from('x') }))
    let isClosed = false
    const closing = log.close().then(() => (isClosed = true))
    await expect.poll(() => secondFile.held).toHaveLength(1)
    // Wait long enough to catch a close that returns too early.
    for (let i = 0; i < 20; i++) await soon()
    expect(isClosed).toBe(false)
    secondFile.release()
    await Promise.all([...saved, closing])
  })

  test('hold the state as it was at the call', async () => {
    await open()
    log.append('a')
    const data = Buffer.from('one')
    const saved = log.saveSnapshot({ offset: 1, data })
    data.write('two')
    await saved
    expect(log.loadSnapshot()?.data.toString()).toBe('one')
  })

  test.each([
    ['text', () => 'state' as unknown as Uint8Array, 'INVALID'],
    ['more than can be read again', () => new Uint8Array(2 ** 31), 'TOO_LARGE'],
  ])('refuse %s as data, and nothing is truncated', async (_, make, code) => {
    await open()
    log.append('a')
    const refused = { offset: 1, data: make() }
    expect(await codeOf(() => log.saveSnapshot(refused, { truncate: true }))).toBe(code)
    expect([log.start, log.loadSnapshot()]).toEqual([0, null])
  })

  test('are refused once the log is being closed', async () => {
    await open()
    log.append('a')
    const closing = log.close()
    expect(await codeOf(() => log.saveSnapshot(state(log, 'x')))).toBe('CLOSED')
    await closing
  })

  test('leave the log unchanged if they fail', async () => {
    const faults = new FaultyDisk()
    await open(path, { io: { ...realIo, disk: faults.disk } })
    log.append('a')
    faults.fault = (action, file) => (action === 'sync' && file.includes('snapshot-') ? 'IO' : null)
    expect(await codeOf(() => log.saveSnapshot(state(log, 'x'), { truncate: true }))).toBe(
      'SNAPSHOT_FAILED',
    )
    expect([log.start, log.failure]).toEqual([0, null])
    const left = realDisk.list(path).filter(({ name }) => name.startsWith('snapshot-'))
    expect(left).toEqual([])
    await log.append('b').durable
  })
})
