import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { crc32c, writeInt64 } from '#foundation/base'
import { nodeIo } from '#foundation/io'
import { buildBatch, readBatchHeader, stampBatch } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import { LOG_CONFIG_DEFAULTS, LogManager } from '#storage/log'
import * as names from '../../../storage/log/names.ts'
import { isPartitionDir } from './directory.ts'
import { fileKind, recordKind } from './file-kind.ts'
import { dumpOffsetIndex, dumpProducerSnapshot, dumpTimeIndex } from './index-files.ts'
import { itemToJson, itemToText } from './item.ts'
import type { Item } from './item.ts'
import { dumpJournal } from './journal.ts'
import { dumpSegment, summarizeSegment } from './segment.ts'
import { recordDecoder } from './show-record.ts'
import { dumpCheckpoint } from './text-files.ts'

let dir = ''
beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), 'highwater-dump-'))
})
afterAll(() => rmSync(dir, { recursive: true }))

function write(name: string, content: Buffer | string): string {
  const path = join(dir, name)
  writeFileSync(path, content)
  return path
}

function batch(baseOffset: number, value: string): Buffer {
  const bytes = buildBatch([{ key: null, value: Buffer.from(value), timestampMs: 1000 }])
  stampBatch(bytes, 0, baseOffset, 0)
  return bytes
}

const all = { showRecord: recordDecoder('plain'), from: 0, to: Infinity }
const kinds = (items: Iterable<Item>): string[] => [...items].map(({ kind }) => kind)
const SEGMENT = '00000000000000000010.log'

describe('dumpSegment', () => {
  it('shows batches and records', () => {
    const path = write(SEGMENT, Buffer.concat([batch(10, 'a'), batch(11, 'b')]))
    const items = [...dumpSegment(path, all)]
    expect(items.map(({ kind }) => kind)).toEqual(['batch', 'record', 'batch', 'record'])
    expect(items[0]).toMatchObject({ baseOffset: 10, lastOffset: 10, position: 0, count: 1 })
    expect(items[3]).toMatchObject({ offset: 11, payload: 'b', ts: 1000 })
    expect(summarizeSegment(path)).toMatchObject({ lastOffset: 11, batches: 2, problem: null })
  })

  it('shows only the asked offsets', () => {
    const path = write(SEGMENT, Buffer.concat([batch(10, 'a'), batch(11, 'b'), batch(12, 'c')]))
    const items = [...dumpSegment(path, { showRecord: null, from: 11, to: 12 })]
    expect(items.map((item) => item['baseOffset'])).toEqual([11])
  })

  it('goes on after a batch with a wrong CRC', () => {
    const damaged = batch(10, 'abc')
    damaged[damaged.length - 2] = 0
    const path = write(SEGMENT, Buffer.concat([damaged, batch(11, 'b')]))
    expect(kinds(dumpSegment(path, all))).toEqual(['batch', 'problem', 'batch', 'record'])
    expect(summarizeSegment(path).problem).toContain('CRC')
  })

  it('reports a torn tail, but not the zeros of a preallocated file', () => {
    const torn = write(SEGMENT, Buffer.concat([batch(10, 'a'), batch(11, 'b').subarray(0, 30)]))
    expect(kinds(dumpSegment(torn, all))).toEqual(['batch', 'record', 'problem'])
    const zeros = write(SEGMENT, Buffer.concat([batch(10, 'a'), Buffer.alloc(100)]))
    expect(kinds(dumpSegment(zeros, all))).toEqual(['batch', 'record'])
  })

  it('reports offsets that go backwards', () => {
    const path = write(SEGMENT, Buffer.concat([batch(12, 'a'), batch(11, 'b')]))
    expect(kinds(dumpSegment(path, all))).toEqual(['batch', 'record', 'problem', 'batch', 'record'])
  })

  it('shows undecodable bytes raw', () => {
    const path = write(SEGMENT, batch(10, 'not metadata'))
    const [, record] = dumpSegment(path, { ...all, showRecord: recordDecoder('metadata') })
    expect(record).toMatchObject({ payload: 'not metadata', problem: expect.any(String) })
  })

  it('is empty for an empty file', () => {
    expect(kinds(dumpSegment(write(SEGMENT, ''), all))).toEqual([])
  })
})

describe('indexes', () => {
  function offsetIndex(...entries: [offset: number, position: number][]): string {
    const bytes = Buffer.alloc(64)
    entries.forEach(([offset, position], index) => {
      bytes.writeInt32BE(offset, index * 8)
      bytes.writeInt32BE(position, index * 8 + 4)
    })
    return write('00000000000000000010.index', bytes)
  }

  it('are checked against the segment', () => {
    const first = batch(10, 'a')
    write(SEGMENT, Buffer.concat([first, batch(11, 'b')]))
    const good = dumpOffsetIndex(offsetIndex([1, first.length]))
    expect([...good]).toEqual([{ kind: 'entry', offset: 11, position: first.length }])
    expect(kinds(dumpOffsetIndex(offsetIndex([2, first.length])))).toEqual(['entry', 'problem'])
    expect(kinds(dumpOffsetIndex(offsetIndex([1, 9999])))).toEqual(['entry', 'problem'])
  })

  it('end where their zeros begin', () => {
    expect([...dumpOffsetIndex(offsetIndex())]).toEqual([])
    const bytes = Buffer.alloc(36)
    writeInt64(bytes, 5000, 0)
    bytes.writeInt32BE(3, 8)
    const path = write('00000000000000000010.timeindex', bytes)
    expect([...dumpTimeIndex(path)]).toEqual([{ kind: 'entry', ts: 5000, offset: 13 }])
  })
})

describe('dumpProducerSnapshot', () => {
  function snapshot(count: number): Buffer {
    const bytes = Buffer.alloc(10 + 46)
    bytes.writeInt16BE(1, 0)
    bytes.writeInt32BE(count, 6)
    writeInt64(bytes, 77, 10)
    bytes.writeUInt32BE(crc32c(bytes, 6), 2)
    return bytes
  }

  it('shows producers', () => {
    const [head, producer] = dumpProducerSnapshot(write('1.snapshot', snapshot(1)))
    expect(head).toMatchObject({ version: 1, producers: 1 })
    expect(producer).toMatchObject({ producerId: 77 })
  })

  it('reports a wrong CRC, a wrong count and a file that is too short', () => {
    const bytes = snapshot(1)
    bytes[20] = 1
    const damaged = kinds(dumpProducerSnapshot(write('1.snapshot', bytes)))
    expect(damaged).toEqual(['snapshot', 'problem', 'producer'])
    const short = kinds(dumpProducerSnapshot(write('1.snapshot', snapshot(2))))
    expect(short).toEqual(['snapshot', 'producer', 'problem'])
    expect(kinds(dumpProducerSnapshot(write('1.snapshot', 'x')))).toEqual(['problem'])
  })
})

describe('dumpCheckpoint', () => {
  it('accepts an empty file, as Apache Kafka creates them', () => {
    const path = join(dir, 'cleaner-offset-checkpoint')
    writeFileSync(path, '')
    expect(kinds(dumpCheckpoint(path))).toEqual(['empty'])
  })

  it('reads both forms', () => {
    const epochs = write('leader-epoch-checkpoint', '0\n1\n4 100\n')
    expect([...dumpCheckpoint(epochs)][1]).toEqual({ kind: 'epoch', epoch: 4, startOffset: 100 })
    const offsets = write('recovery-point-offset-checkpoint', '0\n1\nt 2 30\n')
    expect([...dumpCheckpoint(offsets)][1]).toMatchObject({ topic: 't', partition: 2, offset: 30 })
  })

  it('reports a wrong version, count or line', () => {
    const path = write('leader-epoch-checkpoint', '1\n2\nx\n')
    expect(kinds(dumpCheckpoint(path))).toEqual(['checkpoint', 'problem', 'problem', 'problem'])
  })
})

describe('dumpJournal', () => {
  it('shows which segments a journal has bytes for', async () => {
    const io = nodeIo({ telemetry: { level: 'error' } })
    const path = join(dir, 'logs')
    const logs = await LogManager.open(io, {
      dirs: [path],
      clusterId: 'c',
      nodeId: 1,
      format: true,
      configOf: () => LOG_CONFIG_DEFAULTS,
      journalBytes: 64 * 1024,
    })
    const topicId = 'AAAAAAAAAAAAAAAAAAAACQ'
    const log = await logs.openOrCreate('t', 0, topicId, LOG_CONFIG_DEFAULTS)
    const commit = async (): Promise<void> => {
      const buffer = batch(0, 'a')
      log.append({ buffer, header: readBatchHeader(buffer, 0) }, { leaderEpoch: 0 })
      await log.flush()
    }
    for (let i = 0; i < 200 && logs.dirs[0]?.journalStats?.flushes === 0; i++) await commit()
    const file = join(path, 'highwater.journal')
    expect(fileKind(file)).toBe('journal')
    const items = [...dumpJournal(file)]
    await logs.close()
    expect(items[0]).toMatchObject({ kind: 'journal', ringBytes: 64 * 1024, frames: 1 })
    expect(items[2]).toMatchObject({ kind: 'written', dir: 't-0', topicId, segmentBaseOffset: 0 })
  })
})

describe('names', () => {
  it.each([
    ['00000000000000000000.log', 'segment'],
    ['00000000000000000000.log.deleted', 'segment'],
    ['00000000000000000000.index', 'offsetIndex'],
    ['00000000000000000042.snapshot', 'producerSnapshot'],
    ['00000000000000000042-0000000003.checkpoint', 'metadataSnapshot'],
    ['leader-epoch-checkpoint', 'checkpoint'],
    ['partition.metadata', 'properties'],
    ['quorum-state', 'json'],
    ['notes.txt', null],
  ])('%s is a %s', (name, kind) => {
    expect(fileKind(`/data/t-0/${name}`)).toBe(kind)
  })

  it("of Highwater's own files are all known", () => {
    const own = Object.values<unknown>(names)
      .filter((name) => typeof name === 'string')
      // The last one begins the name of a folder.
      .filter((name) => name.startsWith('highwater.') && name !== names.BEFORE_RESTORE_PREFIX)
    expect(own).toContain(names.CONTIGUOUS_MARKER_FILE)
    expect(own.filter((name) => fileKind(`/data/${name}`) === null)).toEqual([])
  })

  it('decide how the records are decoded', () => {
    expect(recordKind('/d/__cluster_metadata-0/0.log')).toBe('metadata')
    expect(recordKind('/d/__consumer_offsets-49/0.log')).toBe('groupOffsets')
    expect(recordKind('/d/__share_group_state-3/0.log')).toBe('shareState')
    expect(recordKind('/d/my__consumer_offsets-4/0.log')).toBe('plain')
    expect(recordKind('/d/bootstrap.checkpoint')).toBe('metadata')
  })

  it('do not make a log dir look like a partition', () => {
    write('meta.properties', '')
    rmSync(join(dir, SEGMENT), { force: true })
    expect(isPartitionDir(dir)).toBe(false)
  })
})

describe('records of the newer kinds of groups', () => {
  it('are decoded, and keep their bytes in JSON', () => {
    // Type 3, group "g". Version 0, epoch 7, and the tagged hash 2^60.
    const key = Buffer.from('0003000167', 'hex')
    const value = Buffer.from('0000000000070100081000000000000000', 'hex')
    const record = { offset: 1, timestampMs: 2, key, value, headers: [] }
    const item = recordDecoder('groupOffsets')(record, { attributes: 0 } as BatchHeader)
    expect(itemToText(item)).toBe(
      '| record offset: 1 ts: 2 type: consumerGroupEpoch group: g value: {"epoch":7,"hash":"1152921504606846976"}',
    )
    expect(JSON.parse(itemToJson(item))).toHaveProperty('payload')
  })
})

describe('items', () => {
  const item: Item = { kind: 'record', offset: 1, key: null, bytes: Buffer.from([0xff]), s: 'a b' }

  it('are one line each', () => {
    expect(itemToText(item)).toBe('| record offset: 1 key: null bytes: {"base64":"/w=="} s: "a b"')
    expect(JSON.parse(itemToJson(item))).toMatchObject({ bytes: { base64: '/w==' } })
    expect(itemToText({ kind: 'x', text: 'a\nb' })).not.toContain('\n')
  })
})
