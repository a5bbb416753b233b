/** The embedded log: what a program may rely on. */
import { describe, expect, test } from 'vitest'
import {
  crashCopy,
  FaultyDisk,
  MovableClock,
  realDisk,
  realIo,
} from '../../storage/log/logs.fixture.ts'
import {
  afterCrash,
  codeOf,
  log,
  open,
  path,
  paths,
  values,
  withLogs,
} from './embedded-logs.fixture.ts'
import { openLog } from './index.ts'
import type { LogEvent } from './index.ts'

withLogs()

describe('append to an embedded log', () => {
  test('returns offsets at once, without gaps', async () => {
    await open()
    expect(log.append('a')).toMatchObject({ offset: 0, offsetEnd: 1 })
    expect(log.appendAll(['b', 'c'])).toMatchObject({ offset: 1, offsetEnd: 3 })
    expect([log.start, log.end]).toEqual([0, 3])
    expect(await values()).toEqual(['a', 'b', 'c'])
  })

  test('preserves keys, headers, timestamps, bytes and nulls', async () => {
    await open()
    const value = new Uint8Array([0, 255, 7]).subarray(1)
    const headers = [
      { key: 'h', value: 'x' },
      { key: 'h', value: null },
    ]
    log.append({ key: 'k', value, headers, timestampMs: 1_700_000_000_123 })
    log.append({ value: null })
    const [first, second] = await log.read(0)
    expect(first).toMatchObject({ offset: 0, timestampMs: 1_700_000_000_123 })
    expect(first?.key?.toString()).toBe('k')
    expect([...(first?.value ?? [])]).toEqual([255, 7])
    expect(first?.headers.map((h) => [h.key, h.value?.toString() ?? null])).toEqual([
      ['h', 'x'],
      ['h', null],
    ])
    const clockMs = realIo.clock.wallMs()
    expect(second).toMatchObject({ key: null, value: null })
    expect(Math.abs((second?.timestampMs ?? 0) - clockMs)).toBeLessThan(60_000)
  })

  test('flushes and raises the durable end only when durable is awaited', async () => {
    let syncs = 0
    const faults = new FaultyDisk()
    faults.fault = (action, file) => {
      if (action === 'sync' && file.endsWith('.log')) syncs += 1
      return null
    }
    await open(path, { io: { ...realIo, disk: faults.disk, clock: new MovableClock() } })
    log.append('a')
    const { durable } = log.append('b')
    const before = syncs
    await durable
    expect([before, syncs, log.durableEnd]).toEqual([0, 1, 2])
    log.append('c')
    expect(log.durableEnd).toBe(2)
    await log.flush()
    expect(log.durableEnd).toBe(3)
  })

  test('shares flushes between concurrent waiters', async () => {
    let syncs = 0
    const faults = new FaultyDisk()
    faults.fault = (action) => {
      if (action === 'sync') syncs += 1
      return null
    }
    await open(path, { io: { ...realIo, disk: faults.disk } })
    await log.append('first').durable
    const before = syncs
    await Promise.all(Array.from({ length: 64 }, (_, i) => log.append(`${i}`).durable))
    expect(syncs - before).toBeLessThanOrEqual(2)
  })

  test.each([
    ['nothing', [], 'INVALID'],
    ['a number', [1], 'INVALID'],
    ['undefined', [undefined], 'INVALID'],
    ['a value that is a number', [{ value: 1 }], 'INVALID'],
    ['records that are no array', 'abc', 'INVALID'],
    ['headers that are no array', [{ value: 'x', headers: { a: 'b' } }], 'INVALID'],
    ['a header that is null', [{ value: 'x', headers: [null] }], 'INVALID'],
    [
      'a header whose key is a number',
      [{ value: 'x', headers: [{ key: 1, value: 'b' }] }],
      'INVALID',
    ],
    ['a time that is none', [{ value: 'x', timestampMs: -1 }], 'INVALID'],
    ['more than batchBytesMax', ['x'.repeat(70_000)], 'TOO_LARGE'],
  ])('refuses %s, and nothing is appended', async (_, records, code) => {
    await open(path, { batchBytesMax: 65_536 })
    expect(await codeOf(() => log.appendAll(records as string[]))).toBe(code)
    expect(log.end).toBe(0)
  })

  test('refuses a field that it would drop from a record, and takes a record that was read', async () => {
    await open()
    expect(() => log.append({ value: 'a', timestamp: 5 } as never)).toThrow("mean 'timestampMs'?")
    await Promise.all(['a', 'b'].map(log.commit.bind(log)))
    await log.commitAll(await log.read(0))
    expect(await values()).toEqual(['a', 'b', 'a', 'b'])
  })

  test('refuses a snapshot hook that lacks a part', async () => {
    const snapshot = { everyByte: 100, take() {} } as never
    await expect(open(path, { snapshot })).rejects.toThrow("mean 'everyBytes'?")
  })

  test('read, iterate and tail refuse a maxBytes of NaN', async () => {
    await open()
    log.append('a')
    const options = { maxBytes: NaN }
    expect(await codeOf(() => log.read(0, options))).toBe('INVALID')
    expect(await codeOf(() => log.iterate(0, options).next())).toBe('INVALID')
    expect(await codeOf(() => log.tail(0, options).next())).toBe('INVALID')
  })

  test.each(['gzip', 'zstd', 'lz4', 'snappy'] as const)(
    'compresses with %s',
    async (compression) => {
      await open(path, { compression })
      log.append('x'.repeat(100_000))
      expect(log.stats().sizeBytes).toBeLessThan(10_000)
      expect((await values())[0]).toHaveLength(100_000)
    },
  )
})

describe('opening an embedded log', () => {
  test('is refused while the log is open elsewhere', async () => {
    await open()
    log.append('a')
    expect(await codeOf(() => openLog(path))).toBe('LOCKED')
    await log.close()
    await open()
    expect(await values()).toEqual(['a'])
    expect(log.recovery).toMatchObject({ clean: true, cut: null })
  })

  test.each([
    { segmentBytes: 0 },
    { segmentBytes: 2 ** 31 },
    { retentionMs: -1 },
    { batchBytesMax: Number.NaN },
    { flushMs: 0 },
    { segmentMs: '1' as unknown as number },
  ])('refuses the options %o', async (options) => {
    expect(await codeOf(() => openLog(path, options))).toBe('INVALID')
    expect(await codeOf(() => openLog(''))).toBe('INVALID')
  })

  test('refuses the directory of a broker', async () => {
    realDisk.writeFile(
      `${path}/meta.properties`,
      Buffer.from('version=1\ncluster.id=x\nnode.id=1\n'),
    )
    expect(await codeOf(() => openLog(path))).toBe('WRONG_IDENTITY')
  })

  test('after a crash finds the records, and reports what recovery did', async () => {
    await open()
    log.append('a')
    log.append('b')
    await afterCrash()
    expect(log.recovery).toMatchObject({ clean: false, cut: null })
    expect(log.recovery.verifiedBytes).toBeGreaterThan(0)
    expect(await values()).toEqual(['a', 'b'])
  })

  test('with a torn tail keeps the next append across another crash', async () => {
    await open()
    log.append('a')
    await log.close()
    realDisk.removeFile(`${path}/.kafka_cleanshutdown`)
    const file = `${path}/log-0/00000000000000000000.log`
    const bytes = realDisk.readFile(file)
    realDisk.writeFile(file, Buffer.concat([bytes, bytes.subarray(0, 40)]))
    await open()
    expect(log.recovery.cut).not.toBeNull()
    log.append('b')
    expect(await values(await afterCrash())).toEqual(['a', 'b'])
  })

  test('truncates a torn tail, and reports its size and the reason', async () => {
    await open()
    log.append('a')
    await log.close()
    await open()
    const position = log.stats().sizeBytes
    log.append('b'.repeat(1000))
    const copy = crashCopy(path)
    paths.push(copy)
    const file = realDisk.open(`${copy}/log-0/00000000000000000000.log`, 'write')
    file.truncate(position + 500)
    file.close()
    const events: LogEvent[] = []
    await open(copy, { onEvent: (event) => events.push(event) })
    expect(log.recovery.cut).toMatchObject({ offset: 1, position, sizeBytes: 500 })
    expect(log.recovery.cut?.reason).toContain('only 500 follow')
    expect(events.map(({ event }) => event)).toContain('log.cut')
    expect(await values()).toEqual(['a'])
    expect(log.append('again').offset).toBe(1)
  })
})

describe('the segments of an embedded log', () => {
  test.each([
    [{ retentionBytes: 50_000 }, ['config.ignored']],
    [{ retentionBytes: 50_000, segmentBytes: 50_000 }, []],
    [{ retentionBytes: 50_000, segmentMs: 1_000 }, []],
  ])('cause a warning only if they can exceed retentionBytes: %j', async (options, wanted) => {
    const events: string[] = []
    await open(path, { ...options, onEvent: ({ event }) => events.push(event) })
    expect(events.filter((event) => event.startsWith('config.'))).toEqual(wanted)
  })

  test('roll, and are deleted by size and by age', async () => {
    const clock = new MovableClock()
    const options = { io: { ...realIo, clock }, retentionMs: 60_000, retentionBytes: 50_000 }
    await open(path, { ...options, segmentBytes: 50_000 })
    for (let i = 0; i < 10; i++) {
      log.append('x'.repeat(10_000))
      log.roll()
    }
    expect(log.stats().segments).toBe(11)
    await log.retain()
    expect(log.start).toBe(5)
    await clock.advance(120_000)
    await log.retain()
    expect([log.start, log.end]).toEqual([10, 10])
  })

  test('are deleted automatically when they expire', async () => {
    const clock = new MovableClock()
    await open(path, { io: { ...realIo, clock }, retentionMs: 1000, retentionCheckMs: 500 })
    log.append('old')
    await clock.advance(10_000)
    await clock.advance(10_000)
    expect(log.start).toBe(1)
  })
})

describe('an embedded log under faults', () => {
  test('makes no append durable after a failed flush', async () => {
    const faults = new FaultyDisk()
    await open(path, { io: { ...realIo, disk: faults.disk } })
    await log.append('a').durable
    faults.fault = (action) => (action === 'sync' ? 'IO' : null)
    expect(await codeOf(() => log.append('b').durable)).toBe('FAILED')
    faults.fault = () => null
    expect(await codeOf(() => log.append('c'))).toBe('FAILED')
    expect(await codeOf(() => log.flush())).toBe('FAILED')
    expect(log.stats().failure?.code).toBe('FAILED')
    expect(await codeOf(() => log.close())).toBe('FAILED')
    await open()
    expect((await values())[0]).toBe('a')
  })

  test('refuses only the append that finds the disk full', async () => {
    const faults = new FaultyDisk()
    faults.tornWriteBytes = 30
    await open(path, { io: { ...realIo, disk: faults.disk } })
    log.append('a')
    faults.fault = (action) => (action === 'write' ? 'NO_SPACE' : null)
    expect(await codeOf(() => log.append('b'))).toBe('NO_SPACE')
    faults.fault = () => null
    expect(log.append('c').offset).toBe(1)
    expect(await values()).toEqual(['a', 'c'])
  })

  test('throws CLOSED for each operation after it is closed', async () => {
    await open()
    const { durable } = log.append('a')
    await durable
    await log.close()
    await log.close()
    for (const work of [
      () => log.append('b'),
      () => log.read(0),
      () => log.flush(),
      () => values(log, 0),
      () => log.saveSnapshot({ offset: 0, data: Buffer.alloc(0) }),
    ]) {
      expect(await codeOf(work)).toBe('CLOSED')
    }
  })
})
