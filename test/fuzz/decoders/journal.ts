/** The commit journal of a log dir: what its frames say, and what a start after a crash does with them. */
import { crc32c, uuidFromBytes, uuidToBytes } from '#foundation/base'
import type { Prng } from '#foundation/base'
import { MetricRegistry } from '#foundation/io'
import type { Telemetry } from '#foundation/io'
import { buildBatch } from '#kafka/records'
import { LogError, readJournal } from '#storage/log'
import { encodePartitionMetadata } from '../../../src/storage/log/dirs/partition-metadata.ts'
import {
  encodeFrame,
  encodeHeader,
  entryBytes,
  frameBytes,
  PAGE_BYTES,
  filePositionOf,
} from '../../../src/storage/log/journal/format.ts'
import type {
  Frame,
  JournalHeader,
  InvalidationEntry,
  PendingDataEntry,
  DataEntry,
} from '../../../src/storage/log/journal/format.ts'
import { replayJournal } from '../../../src/storage/log/journal/replay.ts'
import { JournalRing } from '../../../src/storage/log/journal/ring.ts'
import { JOURNAL_FILE, LOG_SUFFIX, offsetFileName } from '../../../src/storage/log/names.ts'
import { MemoryDisk } from './memory-disk.ts'
import { must, same } from './target.ts'
import type { Target } from './target.ts'

const DIR = 'dir'
/** Of the first page: where its CRC stands, and what that covers. */
const HEADER_CRC_AT = 8
const HEADER_END = 38
/** Of a frame: where its CRC and its size stand. */
const FRAME_CRC_AT = 4
const FRAME_SIZE_AT = 8
const FRAME_HEADER_BYTES = 56

const TOPIC_ID = uuidFromBytes(Buffer.alloc(16, 7))
const PARTITIONS = ['t-0', 't-1']
const FLUSHED = buildBatch([{ key: null, value: Buffer.from('flushed') }], { timestampMs: 1 })
/** What each segment holds when the journal is replayed: a batch that was flushed before, and of what came then the length only. */
const SEGMENT = Buffer.concat([FLUSHED, Buffer.alloc(PAGE_BYTES)])

function draftOf({ topicId, bytes, ...place }: DataEntry): PendingDataEntry {
  const fill = (target: Buffer): boolean => bytes.copy(target) === bytes.length
  return { ...place, topicId: uuidToBytes(topicId), sizeBytes: bytes.length, fill }
}

function drafts(entries: Frame['entries']): (PendingDataEntry | InvalidationEntry)[] {
  return entries.map((entry) => (entry.kind === 'invalidation' ? entry : draftOf(entry)))
}

/** A journal of `pages`, as a crash leaves it after so many frames: the last two are needed, and what is older is written over in time. */
function journalOf(prng: Prng, pages: number, frames: number): Buffer {
  const id = uuidFromBytes(prng.bytes(16))
  const ring = new JournalRing(pages * PAGE_BYTES)
  const file = Buffer.alloc((pages + 1) * PAGE_BYTES)
  encodeHeader({ id, ringBytes: ring.ringBytes }).copy(file)
  const ends = new Map(PARTITIONS.map((name) => [name, FLUSHED.length]))
  let last: number | null = null
  for (let count = 0; count < frames; count++) {
    const entries = drafts(PARTITIONS.map((name) => entryOf(prng, name, ends)))
    const sizeBytes = frameBytes(entries.reduce((sum, entry) => sum + entryBytes(entry), 0))
    const place = ring.allocate(sizeBytes, last, true)
    must(place !== null, 'the ring is full')
    encodeFrame(uuidToBytes(id), place, entries)?.copy(
      file,
      filePositionOf(place.logicalPosition, ring.ringBytes),
    )
    ring.markInFlight(place, sizeBytes)
    // Some frames overlap the one before, if the ring has room for that.
    const hasRoom = ring.allocate(2 * PAGE_BYTES, last, true) !== null
    if (count % 3 !== 1 || !hasRoom) ring.markDurable(place, sizeBytes)
    last = place.logicalPosition
  }
  return file
}

function entryOf(
  prng: Prng,
  name: string,
  ends: Map<string, number>,
): DataEntry | InvalidationEntry {
  if (prng.chance(0.1)) return { kind: 'invalidation', name }
  const position = ends.get(name) ?? 0
  const bytes = buildBatch([{ key: null, value: prng.bytes(prng.int(0, 60)) }], { timestampMs: 1 })
  ends.set(name, position + bytes.length)
  return { kind: 'data', name, topicId: TOPIC_ID, segmentBaseOffset: 0, position, bytes }
}

function seeds(prng: Prng): Buffer[] {
  return [journalOf(prng, 1, 1), journalOf(prng, 4, 3), journalOf(prng, 3, 10)]
}

/** Makes the CRCs of the first page and of every frame right. */
function seal(file: Buffer): void {
  if (file.length < HEADER_END) return
  file.writeUInt32BE(crc32c(file, HEADER_CRC_AT + 4, HEADER_END), HEADER_CRC_AT)
  for (let at = PAGE_BYTES; at + FRAME_HEADER_BYTES <= file.length; at += PAGE_BYTES) {
    const end = at + file.readUInt32BE(at + FRAME_SIZE_AT)
    if (end < at + FRAME_HEADER_BYTES || end > file.length) continue
    file.writeUInt32BE(crc32c(file, at + FRAME_SIZE_AT, end), at + FRAME_CRC_AT)
  }
}

/** What is read of a journal, written at its place again, is read the same. */
const journal: Target = {
  name: 'journal',
  seeds,
  seal,
  read(input) {
    const { header, frames } = readJournal(input)
    if (header === null || frames.length === 0) return 'refused'
    same(
      'what was encoded again',
      readJournal(encodeAll(header, frames, input.length)).frames,
      frames,
    )
    return 'read'
  },
}

function encodeAll(header: JournalHeader, frames: readonly Frame[], sizeBytes: number): Buffer {
  const file = Buffer.alloc(sizeBytes)
  encodeHeader(header).copy(file)
  for (const frame of frames) {
    const bytes = encodeFrame(uuidToBytes(header.id), frame, drafts(frame.entries))
    bytes?.copy(file, filePositionOf(frame.logicalPosition, header.ringBytes))
  }
  return file
}

/** With bytes of their own: a disk changes its files in place. */
function copied(files: ReadonlyMap<string, Buffer>): Map<string, Buffer> {
  return new Map([...files].map(([path, bytes]) => [path, Buffer.from(bytes)]))
}

const QUIET: Telemetry = { log: () => undefined, metrics: new MetricRegistry() }

function crashed(file: Buffer): MemoryDisk {
  const disk = new MemoryDisk({ [`${DIR}/${JOURNAL_FILE}`]: file })
  for (const name of PARTITIONS) {
    disk.writeFile(`${DIR}/${name}/partition.metadata`, encodePartitionMetadata(TOPIC_ID))
    disk.writeFile(`${DIR}/${name}/${offsetFileName(0, LOG_SUFFIX)}`, SEGMENT)
  }
  return disk
}

/** What a frame holds of a segment begins where the frame before ended, or later: a node writes no others. */
function isInOrder(input: Buffer): boolean {
  const ends = new Map<string, number>()
  for (const { entries } of readJournal(input).frames.filter(({ isNeeded }) => isNeeded)) {
    for (const entry of entries) {
      if (entry.kind === 'invalidation') {
        for (const key of ends.keys()) if (key.startsWith(`${entry.name} `)) ends.delete(key)
        continue
      }
      const key = `${entry.name} ${entry.segmentBaseOffset}`
      if (entry.position < (ends.get(key) ?? 0)) return false
      ends.set(key, entry.position + entry.bytes.length)
    }
  }
  return true
}

/** A start after a crash: no segment is cut, nothing else is touched, and doing it twice changes nothing where a node wrote the journal. */
const replay: Target = {
  name: 'journal-replay',
  seeds,
  seal,
  async read(input) {
    const disk = crashed(input)
    const before = copied(disk.files)
    try {
      await replayJournal(disk, DIR, QUIET)
    } catch (error) {
      if (error instanceof LogError && error.code === 'UNREADABLE') return 'refused'
      throw error
    }
    must(!disk.files.has(`${DIR}/${JOURNAL_FILE}`), 'the journal is still there')
    must(disk.files.size === before.size - 1, 'a file came or went')
    const after = copied(disk.files)
    let isChanged = false
    for (const [path, bytes] of after) {
      const had = before.get(path) ?? Buffer.alloc(0)
      if (bytes.equals(had)) continue
      isChanged = true
      must(path.endsWith(LOG_SUFFIX), `${path} is no segment`)
      must(bytes.length >= had.length, `${path} was cut`)
    }
    if (!isInOrder(input)) return isChanged ? 'read' : 'refused'
    disk.writeFile(`${DIR}/${JOURNAL_FILE}`, input)
    await replayJournal(disk, DIR, QUIET)
    same('what a second replay leaves', disk.files, after)
    return isChanged ? 'read' : 'refused'
  },
}

export const journalTargets: readonly Target[] = [journal, replay]
