/**
 * What readers of the embedded log get, also while it grows, is cut or closed.
 *
 * @module-tag ci
 */
import { beforeEach, describe, expect, test } from 'vitest'
import { FaultyDisk, PatientDisk, realDisk, realIo } from '../../storage/log/logs.fixture.ts'
import { codeOf, log, open, path, soon, text, values, withLogs } from './embedded-logs.fixture.ts'
import type { LogRecord } from './index.ts'

withLogs()

describe('reading an embedded log', () => {
  test('works from any offset, in chunks of at least one batch', async () => {
    await open(path, { segmentBytes: 2048 })
    for (let i = 0; i < 100; i++) log.appendAll([`a${i}`, `b${i}`])
    const all = Array.from({ length: 100 }, (_, i) => [`a${i}`, `b${i}`]).flat()
    for (const offset of [0, 1, 77, 198, 199]) {
      expect(await values(log, offset)).toEqual(all.slice(offset))
      const chunk = await log.read(offset, { maxBytes: 1 })
      expect(chunk[0]?.offset).toBe(offset)
      expect(chunk.length).toBeLessThanOrEqual(2)
    }
    expect(await log.read(200)).toEqual([])
    const some: string[] = []
    for await (const record of log.iterate(3, { offsetEnd: 6 })) some.push(text(record))
    expect(some).toEqual(['b1', 'a2', 'b2'])
    for (const offset of [-1, 201, 0.5, Number.NaN]) {
      expect(await codeOf(() => log.read(offset))).toBe('OUT_OF_RANGE')
      expect(await codeOf(() => values(log, offset))).toBe('OUT_OF_RANGE')
    }
  })

  test('reads more from the disk only when the caller takes records', async () => {
    let reads = 0
    const faults = new FaultyDisk()
    faults.fault = (action, file) => {
      if (action === 'read' && file.endsWith('.log')) reads += 1
      return null
    }
    await open(path, { io: { ...realIo, disk: faults.disk } })
    for (let i = 0; i < 50; i++) log.append('x'.repeat(1000))
    const reader = log.iterate(0, { maxBytes: 3000 })
    await reader.next()
    const after = reads
    await new Promise((resolve) => realIo.clock.after(20, () => resolve(null)))
    expect(reads).toBe(after)
    expect(after).toBeLessThanOrEqual(2)
    await reader.return()
  })

  test('fails with OUT_OF_RANGE if the segment is removed meanwhile', async () => {
    await open(path, { segmentBytes: 2048 })
    for (let i = 0; i < 10; i++) log.append('x'.repeat(1000))
    await log.close()
    const segment = new PatientDisk('00000000000000000000.log', 'readAsync')
    await open(path, { segmentBytes: 2048, io: { ...realIo, disk: segment.disk } })
    segment.held = []
    const reading = codeOf(() => log.read(0))
    await expect.poll(() => segment.held).toHaveLength(1)
    await log.truncateBefore(9)
    segment.release()
    expect(await reading).toBe('OUT_OF_RANGE')
  })

  test('with iterate stops where the log ended at the call', async () => {
    await open()
    log.append('a')
    const found: string[] = []
    for await (const record of log.iterate()) {
      found.push(text(record))
      if (found.length < 10) log.append('more')
    }
    expect(found).toEqual(['a'])
  })

  test('never returns damaged records: it throws, or reports and skips them', async () => {
    await open(path, { segmentBytes: 64 * 1024 })
    for (let i = 0; i < 200; i++) log.append(`value ${i} ${'.'.repeat(100)}`)
    await log.close()
    const segment = `${path}/log-0/00000000000000000000.log`
    const bytes = realDisk.readFile(segment)
    const at = bytes.indexOf('value 57 ')
    for (const flip of [at, at - 40, at - 60]) {
      const damaged = Buffer.from(bytes)
      damaged[flip] = (damaged[flip] as number) ^ 0x10
      realDisk.writeFile(segment, damaged)
      await open()
      expect(await codeOf(() => values())).toBe('CORRUPT')
      expect(await codeOf(() => log.read(57))).toBe('CORRUPT')
      const ranges: [number, number][] = []
      const offsets: number[] = []
      const onDamage = (range: { offset: number; offsetEnd: number }): void =>
        void ranges.push([range.offset, range.offsetEnd])
      for await (const record of log.iterate(0, { onDamage })) {
        expect(text(record)).toContain(`value ${record.offset} `)
        offsets.push(record.offset)
      }
      expect(ranges[0]?.[0]).toBe(57)
      const lost = ranges.reduce((sum, [from, end]) => sum + end - from, 0)
      expect(offsets.length + lost).toBe(200)
      // The index entries of a segment are about 4 KiB apart: damage to a header may hide what
      // follows up to the next one.
      expect(lost).toBeLessThan(60)
      await log.close()
    }
  })

  test('skips exactly the records of a damaged batch, however many it has', async () => {
    await open()
    log.append('before')
    log.appendAll(Array.from({ length: 12_000 }, (_, i) => `value ${i}`))
    log.append('behind')
    await log.close()
    const segment = `${path}/log-0/00000000000000000000.log`
    const bytes = realDisk.readFile(segment)
    const at = bytes.indexOf('value 57')
    bytes[at] = (bytes[at] as number) ^ 1
    realDisk.writeFile(segment, bytes)
    await open()
    const found: string[] = []
    const onDamage = ({ offset, offsetEnd }: { offset: number; offsetEnd: number }): void =>
      void found.push(`${offset} to ${offsetEnd}`)
    for await (const record of log.iterate(0, { onDamage })) found.push(text(record))
    expect(found).toEqual(['before', '1 to 12001', 'behind'])
  })
})

describe('the tail of an embedded log', () => {
  test('yields the existing records and then new ones, until the signal fires', async () => {
    await open()
    log.append('a')
    const stop = new AbortController()
    const found: string[] = []
    const reading = (async () => {
      for await (const record of log.tail(0, { signal: stop.signal })) {
        found.push(text(record))
        if (found.length === 3) stop.abort()
      }
    })()
    await expect.poll(() => found).toEqual(['a'])
    log.append('b')
    await soon()
    log.append('c')
    log.append('d')
    await reading
    expect(found).toEqual(['a', 'b', 'c'])
  })

  test('ends when the log is closed, and throws when it fails', async () => {
    const faults = new FaultyDisk()
    await open(path, { io: { ...realIo, disk: faults.disk } })
    const ended = (async () => {
      for await (const _ of log.tail()) throw new Error('there is nothing')
    })()
    await soon()
    await log.close()
    await ended
    await open(path, { io: { ...realIo, disk: faults.disk } })
    const reading = codeOf(async () => {
      for await (const _ of log.tail()) continue
    })
    await soon()
    faults.fault = (action) => (action === 'sync' ? 'IO' : null)
    expect(await codeOf(() => log.append('a').durable)).toBe('FAILED')
    expect(await reading).toBe('FAILED')
  })

  test('ends when the log is closed while it waits for the device', async () => {
    await open()
    log.append('a')
    await log.close()
    const segment = new PatientDisk('00000000000000000000.log', 'readAsync')
    await open(path, { io: { ...realIo, disk: segment.disk } })
    segment.held = []
    const next = log.tail(0).next()
    await expect.poll(() => segment.held).toHaveLength(1)
    await log.close()
    segment.release()
    expect(await next).toEqual({ done: true, value: undefined })
  })

  test('with durable: false does not wait for a flush', async () => {
    await open()
    log.append('a')
    await log.tail(0, { durable: false }).next()
    expect(log.durableEnd).toBe(0)
  })

  test('yields nothing that a power cut could lose', async () => {
    await open()
    const stop = new AbortController()
    const seen: number[] = []
    const reading = (async () => {
      for await (const record of log.tail(0, { signal: stop.signal })) {
        expect(log.durableEnd).toBeGreaterThan(record.offset)
        seen.push(record.offset)
        if (seen.length === 20) stop.abort()
      }
    })()
    for (let i = 0; i < 20; i++) {
      log.append(`${i}`)
      if (i % 5 === 0) await soon()
    }
    await reading
    expect(seen).toEqual(Array.from({ length: 20 }, (_, i) => i))
  })

  test('throws when the front or the end was truncated past it', async () => {
    await open()
    for (let i = 0; i < 5; i++) log.append(`${i}`)
    const late = log.tail(1)
    await log.truncateBefore(3)
    expect(await codeOf(() => late.next())).toBe('OUT_OF_RANGE')
    const reader = log.tail(5)
    const next = codeOf(() => reader.next())
    await soon()
    await log.truncateFrom(4)
    expect(await next).toBe('OUT_OF_RANGE')
  })
})

describe('a reader of a log that is truncated and grows again', () => {
  const readers = [
    ['iterate', () => log.iterate()],
    ['tail', () => log.tail(0)],
  ] as const

  /** Takes `count` records. */
  async function take(reader: AsyncGenerator<LogRecord>, count: number): Promise<string[]> {
    const found: string[] = []
    while (found.length < count) {
      const { value } = await reader.next()
      found.push(text(value as LogRecord))
    }
    return found
  }

  beforeEach(async () => {
    await open()
    for (let i = 0; i < 10; i++) log.append(`${i}`)
  })

  async function cutAndGrow(offset: number): Promise<void> {
    await log.truncateFrom(offset)
    while (log.end < 15) log.append(`new ${log.end}`)
  }

  test.each(readers)(
    '(%s) gets OUT_OF_RANGE if it was beyond the truncation point',
    async (_, read) => {
      const reader = read()
      await take(reader, 8)
      await cutAndGrow(7)
      expect(await codeOf(() => reader.next())).toBe('OUT_OF_RANGE')
    },
  )

  test.each(readers)(
    '(%s) gets no truncated record, and all remaining and new ones',
    async (_, read) => {
      const reader = read()
      await take(reader, 5)
      await cutAndGrow(7)
      expect(await take(reader, 5)).toEqual(['5', '6', 'new 7', 'new 8', 'new 9'])
    },
  )

  test('(tail) gets OUT_OF_RANGE if it was at the old end, although the log has the same length again', async () => {
    const reader = log.tail()
    await log.truncateFrom(9)
    log.append('new')
    expect(await codeOf(() => reader.next())).toBe('OUT_OF_RANGE')
  })
})

test('a tail that waits for a flush yields no record that is being truncated', async () => {
  const segment = new PatientDisk('00000000000000000000.log')
  await open(path, { io: { ...realIo, disk: segment.disk } })
  for (let i = 0; i < 10; i++) log.append(`${i}`)
  segment.held = []
  const found: string[] = []
  const reading = (async () => {
    for await (const record of log.tail(0, { durable: true })) found.push(text(record))
  })()
  await expect.poll(() => segment.held).toHaveLength(1)
  const cut = log.truncateFrom(5)
  await soon()
  segment.release()
  await cut
  log.append('new')
  await expect.poll(() => found).toContain('new')
  expect(found).toEqual(['0', '1', '2', '3', '4', 'new'])
  await log.close()
  await reading
})
