/**
 * Encodes and decodes the commit journal: a write-ahead file, shared by all logs of a log dir, from
 * which a replay restores unflushed segment bytes after a crash. Does no I/O.
 *
 * The file has a fixed size: a header page, then a ring buffer of frames. Each flush writes one
 * frame, at a multiple of {@link PAGE_BYTES}, so that two frames never share a page. A frame's
 * logical position is the byte position that it would have if the ring never wrapped around. Its
 * position in the ring is that value modulo the ring size. A frame is "needed" while a replay must
 * still apply it, because its bytes may not be fsynced in the segments. All integers are
 * big-endian.
 *
 * | bytes | header page |
 * |---|---|
 * | 8 | `HWJOURNL` |
 * | 4 | CRC-32C of the following fields |
 * | 2 | version: {@link JOURNAL_VERSION} |
 * | 16 | random journal id, which each frame also contains |
 * | 8 | ring size in bytes |
 *
 * A later version must keep this CRC over the same bytes: it tells a new version from a damaged one.
 *
 * | bytes | frame |
 * |---|---|
 * | 4 | magic |
 * | 4 | CRC-32C of the rest of the frame |
 * | 4 | frame size in bytes, without the padding of its last page |
 * | 16 | journal id |
 * | 8 | logical position |
 * | 8 | logical position of the previous frame, or -1; if that was still in flight, -2 minus it |
 * | 8 | logical position of the oldest needed frame; a replay ignores older frames |
 * | 4 | entry count |
 *
 * | bytes | entry |
 * |---|---|
 * | 1 | 1: data (segment bytes). 2: invalidation, which cancels the partition's older entries |
 * | 2 | length of the partition's directory name, followed by the name |
 * | 16 | data only: topic id; zeros if unknown |
 * | 8 | data only: base offset of the segment |
 * | 4 | data only: position of the bytes in the segment file |
 * | 4 | data only: byte count, followed by the bytes |
 *
 * The journals of Highwater 0.6 and earlier have no frames that overlap.
 */
import {
  assert,
  crc32c,
  putInt32,
  readInt64,
  uuidFromBytes,
  uuidToBytes,
  writeInt64,
} from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { crc32cOfBatches } from '#kafka/records'
import { parsePartitionDirName } from '../names.ts'

/**
 * The largest unit of a torn write. Frames share no page, so a torn frame cannot corrupt another
 * frame.
 */
export const PAGE_BYTES = 4096
export const JOURNAL_VERSION = 1

const FILE_MAGIC = Buffer.from('HWJOURNL')
const FILE_CRC_AT = 8
const FILE_VERSION_AT = 12
const FILE_ID_AT = 14
const FILE_RING_SIZE_AT = 30
const FILE_FIELDS_END = 38

const FRAME_MAGIC = 0x4857_4a46
const CRC_AT = 4
const SIZE_AT = 8
const ID_AT = 12
const LOGICAL_POSITION_AT = 28
const PREVIOUS_POSITION_AT = 36
const REPLAY_START_AT = 44
const ENTRY_COUNT_AT = 52
const FRAME_HEADER_BYTES = 56

const DATA_ENTRY_TYPE = 1
const INVALIDATION_ENTRY_TYPE = 2
const TYPE_AND_NAME_LENGTH_BYTES = 3
const DATA_FIELDS_BYTES = 32

export interface JournalHeader {
  readonly id: Uuid
  readonly ringBytes: number
}

/** An invalidation entry makes a replay ignore all older entries of a partition. */
export interface InvalidationEntry {
  readonly kind: 'invalidation'
  /** The name of the partition's directory. */
  readonly name: string
}

/** A data entry holds a copy of bytes that were written to a segment. */
interface DataEntryFields {
  readonly kind: 'data'
  readonly name: string
  readonly segmentBaseOffset: number
  /** The position of the bytes in the segment file. */
  readonly position: number
}

/** A data entry that is about to be encoded. */
export interface PendingDataEntry extends DataEntryFields {
  /** Already encoded as 16 bytes, because every entry of the log repeats it. */
  readonly topicId: Buffer
  readonly sizeBytes: number
  /** Copies the bytes into the frame. Returns false on failure, which cancels the frame. */
  readonly fill: (target: Buffer) => boolean
  /** The bytes, if they are batches that were just built. Their CRCs then save a pass over them. */
  readonly batches?: Buffer
}

/** A decoded data entry. */
export interface DataEntry extends DataEntryFields {
  readonly topicId: Uuid
  readonly bytes: Buffer
}

export interface FramePositions {
  /** The byte position that the frame would have if the ring never wrapped around. */
  readonly logicalPosition: number
  /** The logical position of the previous frame; -1 for the first frame. */
  readonly previousPosition: number
  /** True if the frame's write began before the previous frame was confirmed. */
  readonly overlapsPrevious: boolean
  /**
   * A replay ignores frames below this logical position, so their space can be reused once this
   * frame is durable.
   */
  readonly replayStartPosition: number
}

/** What one flush of the journal wrote. */
export interface Frame extends FramePositions {
  readonly entries: readonly (DataEntry | InvalidationEntry)[]
}

/** Encodes the header page of a journal. */
export function encodeHeader({ id, ringBytes }: JournalHeader): Buffer {
  const page = Buffer.alloc(PAGE_BYTES)
  FILE_MAGIC.copy(page)
  page.writeUInt16BE(JOURNAL_VERSION, FILE_VERSION_AT)
  uuidToBytes(id).copy(page, FILE_ID_AT)
  writeInt64(page, ringBytes, FILE_RING_SIZE_AT)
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
  if (file.readUInt32BE(FILE_CRC_AT) !== crc32c(file, FILE_VERSION_AT, FILE_FIELDS_END)) {
    return { kind: 'none' }
  }
  const version = file.readUInt16BE(FILE_VERSION_AT)
  if (version !== JOURNAL_VERSION) return { kind: 'version', version }
  const ringBytes = readInt64(file, FILE_RING_SIZE_AT)
  return { kind: 'header', header: { id: uuidFromBytes(file, FILE_ID_AT), ringBytes } }
}

/**
 * True if any page begins with the frame magic. Such a file may hold acknowledged records, so it
 * must be kept even if its header is corrupt.
 */
export function mayHaveFrames(file: Buffer): boolean {
  for (let at = PAGE_BYTES; at + FRAME_HEADER_BYTES <= file.length; at += PAGE_BYTES) {
    if (file.readUInt32BE(at) === FRAME_MAGIC) return true
  }
  return false
}

/** The space that a frame takes in the ring, given the total size of its entries: whole pages. */
export function frameBytes(entriesBytes: number): number {
  return Math.ceil((FRAME_HEADER_BYTES + entriesBytes) / PAGE_BYTES) * PAGE_BYTES
}

export function entryBytes(entry: PendingDataEntry | InvalidationEntry): number {
  const prefixBytes = TYPE_AND_NAME_LENGTH_BYTES + Buffer.byteLength(entry.name)
  return entry.kind === 'invalidation'
    ? prefixBytes
    : prefixBytes + DATA_FIELDS_BYTES + entry.sizeBytes
}

/** Encodes a frame. Returns null if the `fill` callback of an entry fails. */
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
    frame[at] = entry.kind === 'invalidation' ? INVALIDATION_ENTRY_TYPE : DATA_ENTRY_TYPE
    const length = frame.write(entry.name, at + TYPE_AND_NAME_LENGTH_BYTES)
    frame.writeUInt16BE(length, at + 1)
    at += TYPE_AND_NAME_LENGTH_BYTES + length
    if (entry.kind === 'invalidation') continue
    frame.set(entry.topicId, at)
    writeInt64(frame, entry.segmentBaseOffset, at + 16)
    putInt32(frame, entry.position, at + 24)
    putInt32(frame, entry.sizeBytes, at + 28)
    at += DATA_FIELDS_BYTES
    if (!entry.fill(frame.subarray(at, at + entry.sizeBytes))) return null
    at += entry.sizeBytes
  }
  // A replay would silently skip a frame with a wrong size, as it skips a torn frame.
  assert(at === sizeBytes && at === frame.length, 'the entries fill their journal frame exactly')
  putInt32(frame, FRAME_MAGIC, 0)
  putInt32(frame, sizeBytes, SIZE_AT)
  frame.set(id, ID_AT)
  writeInt64(frame, positions.logicalPosition, LOGICAL_POSITION_AT)
  const { previousPosition, overlapsPrevious } = positions
  writeInt64(
    frame,
    overlapsPrevious ? -2 - previousPosition : previousPosition,
    PREVIOUS_POSITION_AT,
  )
  writeInt64(frame, positions.replayStartPosition, REPLAY_START_AT)
  putInt32(frame, entries.length, ENTRY_COUNT_AT)
  const last = entries.at(-1)
  const batches = last?.kind === 'data' ? last.batches : undefined
  const crc = crc32c(frame, SIZE_AT, sizeBytes - (batches?.length ?? 0))
  putInt32(frame, batches === undefined ? crc : crc32cOfBatches(batches, crc), CRC_AT)
  return frame
}

/** Converts a frame's logical position to its position in the file. */
export function filePositionOf(logicalPosition: number, ringBytes: number): number {
  return PAGE_BYTES + (logicalPosition % ringBytes)
}

/**
 * The file positions of the pages of which at least one changes when a frame follows `last`, or
 * when the journal is replaced: the header page, the ring's first page, and the page after `last`.
 */
export function pagesOfNextChange(file: Buffer, header: JournalHeader, last: Frame): number[] {
  const position = filePositionOf(last.logicalPosition, header.ringBytes)
  return [0, PAGE_BYTES, position + frameBytesAt(file, position)]
}

function frameBytesAt(file: Buffer, position: number): number {
  return frameBytes(file.readUInt32BE(position + SIZE_AT) - FRAME_HEADER_BYTES)
}

/**
 * All intact frames, sorted by logical position, including obsolete ones. Skips all other bytes.
 */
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
    position += frameBytesAt(file, position)
  }
  return frames.sort((a, b) => a.logicalPosition - b.logicalPosition)
}

/** Decodes the frame at a file position. Returns null if no valid frame begins there. */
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
  const previous = readInt64(frame, PREVIOUS_POSITION_AT)
  return {
    logicalPosition: readInt64(frame, LOGICAL_POSITION_AT),
    previousPosition: previous < -1 ? -2 - previous : previous,
    overlapsPrevious: previous < -1,
    replayStartPosition: readInt64(frame, REPLAY_START_AT),
    entries,
  }
}

/**
 * Decodes a frame's entries. Returns null if any is malformed or has an invalid partition name: the
 * names are used in paths, and a CRC does not protect against a crafted file.
 */
function readEntries(frame: Buffer): (DataEntry | InvalidationEntry)[] | null {
  const entries: (DataEntry | InvalidationEntry)[] = []
  let at = FRAME_HEADER_BYTES
  for (
    let remainingCount = frame.readUInt32BE(ENTRY_COUNT_AT);
    remainingCount > 0;
    remainingCount--
  ) {
    const nameStart = at + TYPE_AND_NAME_LENGTH_BYTES
    if (nameStart > frame.length) return null
    const kind = frame[at]
    const nameEnd = nameStart + frame.readUInt16BE(at + 1)
    const dataStart = kind === INVALIDATION_ENTRY_TYPE ? nameEnd : nameEnd + DATA_FIELDS_BYTES
    if (dataStart > frame.length || (kind !== INVALIDATION_ENTRY_TYPE && kind !== DATA_ENTRY_TYPE))
      return null
    const name = frame.toString('utf8', nameStart, nameEnd)
    if (parsePartitionDirName(name) === null || /[/\\\0\ufffd]/.test(name)) return null
    if (kind === INVALIDATION_ENTRY_TYPE) {
      entries.push({ kind: 'invalidation', name })
      at = nameEnd
      continue
    }
    at = dataStart + frame.readUInt32BE(nameEnd + 28)
    if (at > frame.length) return null
    entries.push({
      kind: 'data',
      name,
      topicId: uuidFromBytes(frame, nameEnd),
      segmentBaseOffset: readInt64(frame, nameEnd + 16),
      position: frame.readUInt32BE(nameEnd + 24),
      bytes: frame.subarray(dataStart, at),
    })
  }
  return at === frame.length ? entries : null
}

/** The writes that a replay must perform. */
export interface ReplayPlan {
  /** For each partition directory name, the writes to apply to its segments, in order. */
  readonly writes: ReadonlyMap<string, readonly DataEntry[]>
  /** How many needed frames were written durably, but are now corrupt and cannot be decoded. */
  readonly missingFrameCount: number
  /** The last frame is whole, and the one that it overlapped is not: a power cut can leave that. */
  readonly hasTornOverlap: boolean
  /** The logical position of the oldest frame that a replay reads. */
  readonly replayStartPosition: number
}

/**
 * Selects the data entries of the needed frames, except those that a later invalidation entry
 * cancels. `frames` must be sorted by logical position.
 */
export function planReplay(frames: readonly Frame[]): ReplayPlan {
  let replayStartPosition = 0
  for (const frame of frames)
    replayStartPosition = Math.max(replayStartPosition, frame.replayStartPosition)
  const neededFrames = frames.filter(
    ({ logicalPosition }) => logicalPosition >= replayStartPosition,
  )
  const neededPositions = new Set(neededFrames.map(({ logicalPosition }) => logicalPosition))
  // At most two frames are in flight. So a power cut can have torn a frame's predecessor only if
  // the two overlapped, and no third has begun. Any other missing predecessor was corrupted later.
  const afterGaps = neededFrames.filter(
    ({ previousPosition }) =>
      previousPosition >= replayStartPosition && !neededPositions.has(previousPosition),
  )
  const last = neededFrames.at(-1)
  const hasTornOverlap = last?.overlapsPrevious === true && afterGaps.includes(last)
  const missingFrameCount = afterGaps.length - Number(hasTornOverlap)
  const writes = new Map<string, DataEntry[]>()
  for (const { entries } of neededFrames) {
    for (const entry of entries) {
      const partitionWrites = writes.get(entry.name)
      if (entry.kind === 'invalidation') writes.delete(entry.name)
      else if (partitionWrites === undefined) writes.set(entry.name, [entry])
      else partitionWrites.push(entry)
    }
  }
  return { writes, missingFrameCount, hasTornOverlap, replayStartPosition }
}
