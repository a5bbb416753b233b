/**
 * The bytes of a commit journal. Pure.
 *
 * A journal is one file of fixed size: a header page, then a ring of frames, each at a multiple of
 * {@link PAGE_BYTES}, so that writing one touches no page of another. Each flush writes one frame.
 * A frame's number is the position that it would have if the ring never wrapped around. Its
 * position in the ring is that number modulo the ring's size. All integers are big-endian.
 *
 * | the first page | |
 * |---|---|
 * | 8 | `HWJOURNL` |
 * | 4 | CRC-32C of the rest of these fields |
 * | 2 | version: {@link JOURNAL_VERSION} |
 * | 16 | id of this journal, chosen at random: each of its frames repeats it |
 * | 8 | bytes of the ring |
 *
 * | frame | |
 * |---|---|
 * | 4 | magic |
 * | 4 | CRC-32C of all that follows |
 * | 4 | bytes of the frame, without the padding of its last page |
 * | 16 | id of the journal |
 * | 8 | number |
 * | 8 | number of the frame before |
 * | 8 | number of the oldest frame that is needed; a replay ignores older frames |
 * | 4 | entries |
 *
 * | entry | |
 * |---|---|
 * | 1 | 1: bytes of a segment. 2: a *void*, which cancels the partition's older entries |
 * | 2 | length of the name of the partition's directory, and the name |
 * | 16 | of 1: topic id; zeros where it is not known |
 * | 8 | of 1: base offset of the segment |
 * | 4 | of 1: position of the bytes in its file |
 * | 4 | of 1: how many bytes, and the bytes |
 */
import {
  assert,
  crc32c,
  putInt32,
  readInt64,
  uuidFromBytes,
  uuidToBytes,
  writeInt64,
} from '../../base/index.ts'
import type { Uuid } from '../../base/index.ts'
import { parsePartitionDirName } from '../names.ts'

/** The largest unit of a torn write. Frames share no page, so a torn one cannot harm another. */
export const PAGE_BYTES = 4096
export const JOURNAL_VERSION = 1

const FILE_MAGIC = Buffer.from('HWJOURNL')
const FILE_CRC_AT = 8
const FILE_VERSION_AT = 12
const FILE_ID_AT = 14
const FILE_RING_AT = 30
const FILE_FIELDS_END = 38

const FRAME_MAGIC = 0x4857_4a46
const CRC_AT = 4
const SIZE_AT = 8
const ID_AT = 12
const LOGICAL_POSITION_AT = 28
const PREVIOUS_AT = 36
const OLDEST_AT = 44
const COUNT_AT = 52
const FRAME_HEADER_BYTES = 56

const WRITTEN = 1
const VOID = 2
const KIND_AND_LENGTH_BYTES = 3
const WRITTEN_FIELDS_BYTES = 32

export interface JournalHeader {
  readonly id: Uuid
  readonly ringBytes: number
}

export interface InvalidationEntry {
  readonly kind: 'void'
  /** Directory of the partition. */
  readonly name: string
}

interface DataEntryFields {
  readonly kind: 'written'
  readonly name: string
  readonly segmentBaseOffset: number
  /** The position of the bytes in the segment file. */
  readonly position: number
}

export interface PendingDataEntry extends DataEntryFields {
  /** Already encoded as 16 bytes, because every entry of the log repeats it. */
  readonly topicId: Buffer
  readonly sizeBytes: number
  /** Copies the bytes into the frame. Returns false on failure, which cancels the frame. */
  readonly fill: (target: Buffer) => boolean
}

export interface DataEntry extends DataEntryFields {
  readonly topicId: Uuid
  readonly bytes: Buffer
}

export interface FramePositions {
  /** The byte position that the frame would have if the ring never wrapped around. */
  readonly logicalPosition: number
  /** The number of the frame before; -1 for the first. */
  readonly previousPosition: number
  /** A replay ignores frames below this number, so their room is free once this one is durable. */
  readonly oldestNeeded: number
}

/** What one flush of the journal wrote. */
export interface Frame extends FramePositions {
  readonly entries: readonly (DataEntry | InvalidationEntry)[]
}

/** The first page of a journal. */
export function encodeHeader({ id, ringBytes }: JournalHeader): Buffer {
  const page = Buffer.alloc(PAGE_BYTES)
  FILE_MAGIC.copy(page)
  page.writeUInt16BE(JOURNAL_VERSION, FILE_VERSION_AT)
  uuidToBytes(id).copy(page, FILE_ID_AT)
  writeInt64(page, ringBytes, FILE_RING_AT)
  page.writeUInt32BE(crc32c(page, FILE_VERSION_AT, FILE_FIELDS_END), FILE_CRC_AT)
  return page
}

/** `none`: the bytes are not a journal header. `version`: the journal has another version. */
export type DecodedHeader =
  | { readonly kind: 'header'; readonly header: JournalHeader }
  | { readonly kind: 'version'; readonly version: number }
  | { readonly kind: 'none' }

export function decodeHeader(file: Buffer): DecodedHeader {
  const hasMagic =
    file.length >= FILE_FIELDS_END && file.subarray(0, FILE_MAGIC.length).equals(FILE_MAGIC)
  if (!hasMagic) return { kind: 'none' }
  const version = file.readUInt16BE(FILE_VERSION_AT)
  if (version !== JOURNAL_VERSION) return { kind: 'version', version }
  if (file.readUInt32BE(FILE_CRC_AT) !== crc32c(file, FILE_VERSION_AT, FILE_FIELDS_END)) {
    return { kind: 'none' }
  }
  const ringBytes = readInt64(file, FILE_RING_AT)
  return { kind: 'header', header: { id: uuidFromBytes(file, FILE_ID_AT), ringBytes } }
}

/** True if the file has frames of any journal. It must then be kept, even with a damaged header. */
export function mayHaveFrames(file: Buffer): boolean {
  for (let at = PAGE_BYTES; at + FRAME_HEADER_BYTES <= file.length; at += PAGE_BYTES) {
    if (file.readUInt32BE(at) === FRAME_MAGIC) return true
  }
  return false
}

/** Bytes in the ring of a frame with these entries. */
export function frameBytes(entriesBytes: number): number {
  return Math.ceil((FRAME_HEADER_BYTES + entriesBytes) / PAGE_BYTES) * PAGE_BYTES
}

export function entryBytes(entry: PendingDataEntry | InvalidationEntry): number {
  const head = KIND_AND_LENGTH_BYTES + Buffer.byteLength(entry.name)
  return entry.kind === 'void' ? head : head + WRITTEN_FIELDS_BYTES + entry.sizeBytes
}

/** The bytes of a frame; null when an entry could not be filled. */
export function encodeFrame(
  id: Buffer,
  positions: FramePositions,
  entries: readonly (PendingDataEntry | InvalidationEntry)[],
  allocate: (sizeBytes: number) => Buffer = (sizeBytes) => Buffer.allocUnsafe(sizeBytes),
): Buffer | null {
  let sizeBytes = FRAME_HEADER_BYTES
  for (const entry of entries) sizeBytes += entryBytes(entry)
  const frame = allocate(sizeBytes)
  let at = FRAME_HEADER_BYTES
  for (const entry of entries) {
    frame[at] = entry.kind === 'void' ? VOID : WRITTEN
    const length = frame.write(entry.name, at + KIND_AND_LENGTH_BYTES)
    frame.writeUInt16BE(length, at + 1)
    at += KIND_AND_LENGTH_BYTES + length
    if (entry.kind === 'void') continue
    frame.set(entry.topicId, at)
    writeInt64(frame, entry.segmentBaseOffset, at + 16)
    putInt32(frame, entry.position, at + 24)
    putInt32(frame, entry.sizeBytes, at + 28)
    at += WRITTEN_FIELDS_BYTES
    if (!entry.fill(frame.subarray(at, at + entry.sizeBytes))) return null
    at += entry.sizeBytes
  }
  // A replay would skip any other frame, as it skips a torn one.
  assert(at === sizeBytes && at === frame.length, 'the entries fill their journal frame exactly')
  putInt32(frame, FRAME_MAGIC, 0)
  putInt32(frame, sizeBytes, SIZE_AT)
  frame.set(id, ID_AT)
  writeInt64(frame, positions.logicalPosition, LOGICAL_POSITION_AT)
  writeInt64(frame, positions.previousPosition, PREVIOUS_AT)
  writeInt64(frame, positions.oldestNeeded, OLDEST_AT)
  putInt32(frame, entries.length, COUNT_AT)
  putInt32(frame, crc32c(frame, SIZE_AT), CRC_AT)
  return frame
}

/** Where in the file a frame of this number begins. */
export function filePositionOf(logicalPosition: number, ringBytes: number): number {
  return PAGE_BYTES + (logicalPosition % ringBytes)
}

/** All intact frames, sorted by number, including obsolete ones. Skips all other bytes. */
export function readFrames(file: Buffer, { id, ringBytes }: JournalHeader): Frame[] {
  const frames: Frame[] = []
  const idBytes = uuidToBytes(id)
  for (let position = PAGE_BYTES; position < file.length;) {
    const frame = readFrame(file, position, idBytes)
    if (frame === null || filePositionOf(frame.logicalPosition, ringBytes) !== position) {
      position += PAGE_BYTES
      continue
    }
    frames.push(frame)
    position += frameBytes(file.readUInt32BE(position + SIZE_AT) - FRAME_HEADER_BYTES)
  }
  return frames.sort((a, b) => a.logicalPosition - b.logicalPosition)
}

/** Null when no whole frame begins here. */
function readFrame(file: Buffer, position: number, id: Buffer): Frame | null {
  if (position + FRAME_HEADER_BYTES > file.length) return null
  if (file.readUInt32BE(position) !== FRAME_MAGIC) return null
  const sizeBytes = file.readUInt32BE(position + SIZE_AT)
  if (sizeBytes < FRAME_HEADER_BYTES || position + sizeBytes > file.length) return null
  const frame = file.subarray(position, position + sizeBytes)
  if (!frame.subarray(ID_AT, ID_AT + 16).equals(id)) return null
  if (frame.readUInt32BE(CRC_AT) !== crc32c(frame, SIZE_AT)) return null
  const entries = readEntries(frame)
  if (entries === null) return null
  return {
    logicalPosition: readInt64(frame, LOGICAL_POSITION_AT),
    previousPosition: readInt64(frame, PREVIOUS_AT),
    oldestNeeded: readInt64(frame, OLDEST_AT),
    entries,
  }
}

/**
 * Returns null for entries that no node would write. The names become paths, and a CRC does not
 * protect against a crafted file.
 */
function readEntries(frame: Buffer): (DataEntry | InvalidationEntry)[] | null {
  const entries: (DataEntry | InvalidationEntry)[] = []
  let at = FRAME_HEADER_BYTES
  for (let remainingCount = frame.readUInt32BE(COUNT_AT); remainingCount > 0; remainingCount--) {
    const nameFrom = at + KIND_AND_LENGTH_BYTES
    if (nameFrom > frame.length) return null
    const kind = frame[at]
    const nameEnd = nameFrom + frame.readUInt16BE(at + 1)
    const bytesFrom = kind === VOID ? nameEnd : nameEnd + WRITTEN_FIELDS_BYTES
    if (bytesFrom > frame.length || (kind !== VOID && kind !== WRITTEN)) return null
    const name = frame.toString('utf8', nameFrom, nameEnd)
    if (parsePartitionDirName(name) === null || /[/\\\0\ufffd]/.test(name)) return null
    if (kind === VOID) {
      entries.push({ kind: 'void', name })
      at = nameEnd
      continue
    }
    at = bytesFrom + frame.readUInt32BE(nameEnd + 28)
    if (at > frame.length) return null
    entries.push({
      kind: 'written',
      name,
      topicId: uuidFromBytes(frame, nameEnd),
      segmentBaseOffset: readInt64(frame, nameEnd + 16),
      position: frame.readUInt32BE(nameEnd + 24),
      bytes: frame.subarray(bytesFrom, at),
    })
  }
  return at === frame.length ? entries : null
}

/** The writes that a replay must perform. */
export interface ReplayPlan {
  /** By name of the partition's directory: what has to be written into its segments, in order. */
  readonly writes: ReadonlyMap<string, readonly DataEntry[]>
  /** How many needed frames were durable but are now damaged. */
  readonly missing: number
  /** The number of the oldest frame that a replay reads. */
  readonly oldestNeeded: number
}

/**
 * Picks the writes of the needed frames, without those that a later void entry cancels. `frames`
 * must be sorted by number.
 */
export function planReplay(frames: readonly Frame[]): ReplayPlan {
  let oldestNeeded = 0
  for (const frame of frames) oldestNeeded = Math.max(oldestNeeded, frame.oldestNeeded)
  const needed = frames.filter(({ logicalPosition }) => logicalPosition >= oldestNeeded)
  const neededPositions = new Set(needed.map(({ logicalPosition }) => logicalPosition))
  // A frame was written only when the one before was durable.
  const missing = needed.filter(
    ({ previousPosition }) =>
      previousPosition >= oldestNeeded && !neededPositions.has(previousPosition),
  ).length
  const writes = new Map<string, DataEntry[]>()
  for (const { entries } of needed) {
    for (const entry of entries) {
      const earlier = writes.get(entry.name)
      if (entry.kind === 'void') writes.delete(entry.name)
      else if (earlier === undefined) writes.set(entry.name, [entry])
      else earlier.push(entry)
    }
  }
  return { writes, missing, oldestNeeded }
}
