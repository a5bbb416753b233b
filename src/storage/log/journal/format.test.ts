import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { crc32c, randomUuid, uuidToBytes, ZERO_UUID } from '#foundation/base'
import { byDepth } from '../../../../test/harness/depth.ts'
import { realIo } from '../logs.fixture.ts'
import {
  decodeHeader,
  encodeFrame,
  encodeHeader,
  entryBytes,
  frameBytes,
  PAGE_BYTES,
  planReplay,
  filePositionOf,
  readFrames,
} from './format.ts'
import type { InvalidationEntry, PendingDataEntry } from './format.ts'
import { JournalRing } from './ring.ts'

const id = randomUuid((size) => realIo.entropy.randomBytes(size))

function written(name: string, bytes: Buffer, position = 0): PendingDataEntry {
  const place = {
    topicId: uuidToBytes(ZERO_UUID),
    segmentBaseOffset: 0,
    position,
    sizeBytes: bytes.length,
  }
  const fill = (target: Buffer): boolean => bytes.copy(target) === bytes.length
  return { kind: 'data', name, ...place, fill }
}

const voided = (name: string): InvalidationEntry => ({ kind: 'invalidation', name })

/** A journal as its owner writes it. */
class Twin {
  readonly ring: JournalRing
  readonly file: Buffer

  constructor(pages: number) {
    this.ring = new JournalRing(pages * PAGE_BYTES)
    this.file = Buffer.alloc((pages + 1) * PAGE_BYTES)
    encodeHeader({ id, ringBytes: this.ring.ringBytes }).copy(this.file)
  }

  /** Number of the frame; null when there is no room. */
  write(
    entries: readonly (PendingDataEntry | InvalidationEntry)[],
    oldest: number | null,
    isConfirmed = true,
  ): number | null {
    const size = frameBytes(entries.reduce((sum, entry) => sum + entryBytes(entry), 0))
    const place = this.ring.allocate(size, oldest, false)
    if (place === null) return null
    const frame = encodeFrame(uuidToBytes(id), place, entries) as Buffer
    frame.copy(this.file, filePositionOf(place.logicalPosition, this.ring.ringBytes))
    this.ring.markInFlight(place, size)
    if (isConfirmed) this.ring.markDurable(place, size)
    return place.logicalPosition
  }

  get frames(): ReturnType<typeof readFrames> {
    return readFrames(this.file, { id, ringBytes: this.ring.ringBytes })
  }
}

describe('the header page of a journal', () => {
  test('holds the id and the size of the ring', () => {
    const header = { id, ringBytes: 8 * PAGE_BYTES }
    expect(decodeHeader(encodeHeader(header))).toEqual({ kind: 'header', header })
  })

  test('is damaged, and not of another version, if any bit has changed', () => {
    for (let bit = 0; bit < 38 * 8; bit++) {
      const page = encodeHeader({ id, ringBytes: PAGE_BYTES })
      page[bit >> 3] = (page[bit >> 3] as number) ^ (1 << (bit & 7))
      expect(decodeHeader(page).kind).toBe('none')
    }
    expect(decodeHeader(Buffer.alloc(10)).kind).toBe('none')
  })
})

describe('journal frames', () => {
  test('are read as they were written', () => {
    const twin = new Twin(16)
    const bytes = Buffer.from('batches')
    twin.write([written('a-0', bytes, 7), voided('b-1')], null)
    twin.write([written('ü-2', Buffer.alloc(9000, 5))], 0)
    const [first, second] = twin.frames
    const entry = { kind: 'data', topicId: ZERO_UUID, segmentBaseOffset: 0 }
    expect(first).toEqual({
      logicalPosition: 0,
      previousPosition: -1,
      overlapsPrevious: false,
      replayStartPosition: 0,
      entries: [
        { ...entry, name: 'a-0', position: 7, bytes },
        { kind: 'invalidation', name: 'b-1' },
      ],
    })
    expect(second).toMatchObject({
      logicalPosition: PAGE_BYTES,
      previousPosition: 0,
      replayStartPosition: 0,
    })
    expect(second?.entries[0]).toEqual({
      ...entry,
      name: 'ü-2',
      position: 0,
      bytes: Buffer.alloc(9000, 5),
    })
  })

  test('with invalid entries are ignored, although their CRC matches', () => {
    const sound = written('a-0', Buffer.from('x'))
    for (const name of ['', 'a', 'a-', '../a-0', '/a-0', 'a\\b-0', 'a\0-0', '\ufffd-0']) {
      const twin = new Twin(2)
      twin.write([{ ...sound, name }], null)
      expect(twin.frames, name).toEqual([])
    }
    // Kind, length of the name, bytes of the segment, entries.
    const fields = [
      { at: 56, value: 3, sizeBytes: 1 },
      { at: 57, value: 0xffff, sizeBytes: 2 },
      { at: 90, value: 0xffff_ffff, sizeBytes: 4 },
      { at: 90, value: 0, sizeBytes: 4 },
      { at: 52, value: 0, sizeBytes: 4 },
      { at: 52, value: 2, sizeBytes: 4 },
    ]
    for (const { at, value, sizeBytes } of fields) {
      const twin = new Twin(2)
      twin.write([sound], null)
      expect(twin.frames).toHaveLength(1)
      twin.file.writeUIntBE(value, PAGE_BYTES + at, sizeBytes)
      const end = PAGE_BYTES + twin.file.readUInt32BE(PAGE_BYTES + 8)
      twin.file.writeUInt32BE(crc32c(twin.file, PAGE_BYTES + 8, end), PAGE_BYTES + 4)
      expect(twin.frames, `${value} at ${at}`).toEqual([])
    }
  })

  test('are ignored if any bit has changed, or if they belong to another journal or position', () => {
    const twin = new Twin(4)
    twin.write([written('a-0', Buffer.from('x'))], null)
    const size = twin.file.readUInt32BE(PAGE_BYTES + 8)
    for (let bit = 0; bit < size * 8; bit++) {
      const at = PAGE_BYTES + (bit >> 3)
      const byte = twin.file.readUInt8(at)
      twin.file[at] = byte ^ (1 << (bit & 7))
      expect(twin.frames).toEqual([])
      twin.file[at] = byte
    }
    const other = randomUuid((bytes) => realIo.entropy.randomBytes(bytes))
    expect(readFrames(twin.file, { id: other, ringBytes: 4 * PAGE_BYTES })).toEqual([])
    twin.file.copy(twin.file, 2 * PAGE_BYTES, PAGE_BYTES, 2 * PAGE_BYTES)
    twin.file.fill(0, PAGE_BYTES, 2 * PAGE_BYTES)
    expect(twin.frames).toEqual([])
  })

  test('are not encoded if an entry cannot be filled', () => {
    const entry = { ...written('a-0', Buffer.from('x')), fill: () => false }
    expect(
      encodeFrame(
        uuidToBytes(id),
        {
          logicalPosition: 0,
          previousPosition: -1,
          overlapsPrevious: false,
          replayStartPosition: 0,
        },
        [entry],
      ),
    ).toBeNull()
  })
})

describe('the ring of a journal', () => {
  /** After any sequence of writes and releases, all needed frames are intact and in order. */
  test('never overwrites a needed frame, and records which frames are needed', async () => {
    const step = fc.record({ bytes: fc.integer({ min: 1, max: 9000 }), freed: fc.nat(6) })
    await fc.assert(
      fc.property(
        fc.integer({ min: 4, max: 20 }),
        fc.array(step, { maxLength: 60 }),
        (pages, steps) => {
          const twin = new Twin(pages)
          let needed: { number: number; mark: number }[] = []
          let mark = 0
          for (const { bytes, freed } of steps) {
            needed = needed.slice(freed)
            mark = (mark + 1) % 250
            const number = twin.write(
              [written('a-0', Buffer.alloc(bytes, mark))],
              needed[0]?.number ?? null,
            )
            if (number === null) continue
            needed.push({ number, mark })
            const { writes, missingFrameCount: missing } = planReplay(twin.frames)
            expect(missing).toBe(0)
            expect(writes.get('a-0')?.map((entry) => entry.bytes[0])).toEqual(
              needed.map((frame) => frame.mark),
            )
          }
        },
      ),
      { numRuns: byDepth(20, 200, 600) },
    )
  })

  test('reserves a part for the frames that free space', () => {
    const ring = new JournalRing(8 * PAGE_BYTES)
    for (let page = 0; page < 7; page++) {
      const place = ring.allocate(PAGE_BYTES, 0, false)
      if (place === null) throw new Error('no room')
      ring.markInFlight(place, PAGE_BYTES)
      ring.markDurable(place, PAGE_BYTES)
    }
    expect(ring.allocate(PAGE_BYTES, 0, false)).toBeNull()
    const place = ring.allocate(PAGE_BYTES, null, true)
    if (place === null) throw new Error('no room')
    expect(ring.usedBytes).toBe(7 * PAGE_BYTES)
    ring.markDurable(place, PAGE_BYTES)
    expect(ring.usedBytes).toBe(PAGE_BYTES)
  })
})

describe('a replay of the journal', () => {
  test('skips the entries that a later void entry cancels', () => {
    const twin = new Twin(16)
    twin.write([written('a-0', Buffer.from('1')), written('b-0', Buffer.from('2'))], null)
    twin.write([voided('a-0')], 0)
    twin.write([written('a-0', Buffer.from('3'))], 0)
    const { writes } = planReplay(twin.frames)
    expect(writes.get('a-0')?.map(({ bytes }) => bytes.toString())).toEqual(['3'])
    expect(writes.get('b-0')?.map(({ bytes }) => bytes.toString())).toEqual(['2'])
  })

  test('skips frames older than the newest one needs, and counts the missing frames in between', () => {
    const twin = new Twin(16)
    const numbers = [1, 2, 3, 4].map((mark) =>
      twin.write([written('a-0', Buffer.from([mark]))], mark < 4 ? 0 : PAGE_BYTES),
    )
    expect(numbers).toEqual([0, 1, 2, 3].map((page) => page * PAGE_BYTES))
    const marks = (): (number | undefined)[] | undefined =>
      planReplay(twin.frames)
        .writes.get('a-0')
        ?.map(({ bytes }) => bytes[0])
    expect(marks()).toEqual([2, 3, 4])
    twin.file.fill(0, 3 * PAGE_BYTES, 4 * PAGE_BYTES)
    expect([marks(), planReplay(twin.frames).missingFrameCount]).toEqual([[2, 4], 1])
  })

  /** Each letter is a frame: `o` began while the one before was in flight, and `s` did not. */
  test.each([
    { frames: 'ss', lost: 0, missing: 1 },
    { frames: 'so', lost: 0, missing: 0 },
    { frames: 'sso', lost: 0, missing: 1 },
    { frames: 'sos', lost: 0, missing: 1 },
    { frames: 'sos', lost: 1, missing: 1 },
    { frames: 'soo', lost: 0, missing: 1 },
    { frames: 'soo', lost: 1, missing: 0 },
  ])('of $frames without frame $lost counts $missing as damaged', ({ frames, lost, missing }) => {
    const twin = new Twin(16)
    for (let index = 0; index < frames.length; index++)
      twin.write([written(`a-${index}`, Buffer.from('x'))], 0, frames[index + 1] !== 'o')
    expect(twin.frames.map((it) => (it.overlapsPrevious ? 'o' : 's')).join('')).toBe(frames)
    twin.file.fill(0, (lost + 1) * PAGE_BYTES, (lost + 2) * PAGE_BYTES)
    const { writes, missingFrameCount } = planReplay(twin.frames)
    expect([writes.size, missingFrameCount]).toEqual([frames.length - 1, missing])
  })

  test('finds no predecessor named in a frame that overlaps', () => {
    const twin = new Twin(4)
    for (const name of ['a-0', 'b-0']) twin.write([written(name, Buffer.from('x'))], 0, false)
    expect(twin.file.readBigInt64BE(2 * PAGE_BYTES + 36)).toBe(-2n)
  })
})
