/**
 * `N.snapshot`: the encoding of the producer state after the batches below offset N
 * (org.apache.kafka.storage.internals.log.ProducerStateManager). Version 1 (int16), CRC-32C of the
 * rest (uint32), count (int32), entries of 46 bytes. With a snapshot, recovery need not replay the
 * batches below N.
 *
 * An entry has only the timestamp that its producer chose, which is unreliable for expiring the
 * producer. So Highwater appends a trailer with, for each entry, the wall-clock time at which it
 * last saw the producer (int64). Apache Kafka computes the CRC up
 * to the end of the file, and ignores what follows the entries.
 *
 * The trailer ends with the id ranges of producers that were evicted from memory before they
 * expired (evicted-producers.ts), if there are any: lowest id, highest id, offset, end offset and
 * wall-clock time (int64 each).
 */
import { crc32c, readInt64, writeInt64 } from '#foundation/base'
import type { EvictedRange } from './evicted-producers.ts'
import { newProducerEntry } from './producer-entry.ts'
import type { ProducerEntry } from './producer-entry.ts'

const VERSION = 1
const HEADER_BYTES = 10
const CRC_START = 6
const ENTRY_BYTES = 46
const LAST_SEEN_TIME_BYTES = 8
const EVICTED_RANGE_BYTES = 40

export interface StoredProducer {
  readonly entry: ProducerEntry
  /**
   * The wall-clock time at which the snapshot's writer last saw the producer; null if the snapshot
   * has no trailer.
   */
  readonly lastSeenWallMs: number | null
}

export interface StoredEvictedRange extends Omit<EvictedRange, 'lastSeenMs'> {
  /** The wall-clock time at which any producer of the range was last seen. */
  readonly lastSeenWallMs: number
}

/**
 * @param wallOffsetMs the wall-clock time minus the monotonic time; without it, no trailer follows
 */
export function encodeSnapshot(
  entries: readonly ProducerEntry[],
  wallOffsetMs?: number,
  evictedRanges: readonly EvictedRange[] = [],
): Buffer {
  const trailer =
    wallOffsetMs === undefined ? [] : trailerValuesOf(entries, evictedRanges, wallOffsetMs)
  const bytes = Buffer.alloc(HEADER_BYTES + entries.length * ENTRY_BYTES + trailer.length * 8)
  bytes.writeInt16BE(VERSION, 0)
  bytes.writeInt32BE(entries.length, 6)
  let at = HEADER_BYTES
  for (const entry of entries) {
    const last = entry.batches.at(-1)
    writeInt64(bytes, entry.producerId, at)
    bytes.writeInt16BE(entry.epoch, at + 8)
    bytes.writeInt32BE(last?.lastSequence ?? -1, at + 10)
    writeInt64(bytes, last?.lastOffset ?? -1, at + 14)
    bytes.writeInt32BE(last?.offsetDelta ?? 0, at + 22)
    writeInt64(bytes, entry.lastTimestampMs, at + 26)
    bytes.writeInt32BE(entry.coordinatorEpoch, at + 34)
    writeInt64(bytes, entry.currentTxnFirstOffset, at + 38)
    at += ENTRY_BYTES
  }
  trailer.forEach((value, index) => writeInt64(bytes, value, at + index * 8))
  bytes.writeUInt32BE(crc32c(bytes, CRC_START), 2)
  return bytes
}

/** The int64 values of the trailer. */
function trailerValuesOf(
  entries: readonly ProducerEntry[],
  evictedRanges: readonly EvictedRange[],
  wallOffsetMs: number,
): number[] {
  const numbers = entries.map(({ lastSeenMs }) => Math.ceil(lastSeenMs + wallOffsetMs))
  for (const { idMin, idMax, offset, offsetEnd, lastSeenMs } of evictedRanges) {
    numbers.push(idMin, idMax, offset, offsetEnd, Math.ceil(lastSeenMs + wallOffsetMs))
  }
  return numbers
}

/**
 * The position of the evicted ranges in the trailer; null if there is no trailer, or its size
 * matches no known layout.
 */
function findEvictedRangesPosition(bytes: Buffer): number | null {
  const position = HEADER_BYTES + bytes.readInt32BE(6) * (ENTRY_BYTES + LAST_SEEN_TIME_BYTES)
  return position <= bytes.length && (bytes.length - position) % EVICTED_RANGE_BYTES === 0
    ? position
    : null
}

/** The ranges of evicted producers in a snapshot that {@link readSnapshot} accepts. */
export function readEvictedRanges(bytes: Buffer): StoredEvictedRange[] {
  const ranges: StoredEvictedRange[] = []
  for (
    let at = findEvictedRangesPosition(bytes) ?? bytes.length;
    at < bytes.length;
    at += EVICTED_RANGE_BYTES
  ) {
    const range = {
      idMin: readInt64(bytes, at),
      idMax: readInt64(bytes, at + 8),
      offset: readInt64(bytes, at + 16),
      offsetEnd: readInt64(bytes, at + 24),
      lastSeenWallMs: readInt64(bytes, at + 32),
    }
    if (range.idMin >= 0 && range.idMin <= range.idMax) ranges.push(range)
  }
  return ranges
}

/** Decodes one producer at a time. Null when the snapshot is corrupt or of another version. */
export function readSnapshot(bytes: Buffer, lastSeenMs: number): Iterable<StoredProducer> | null {
  if (bytes.length < HEADER_BYTES || bytes.readInt16BE(0) !== VERSION) return null
  if (bytes.readUInt32BE(2) !== crc32c(bytes, CRC_START)) return null
  const count = bytes.readInt32BE(6)
  if (count < 0 || bytes.length < HEADER_BYTES + count * ENTRY_BYTES) return null
  return decodeProducers(bytes, count, lastSeenMs)
}

/**
 * Decodes the entries that pass `isWanted`, and sets their `lastSeenMs` to the given value. Returns
 * null if the snapshot is corrupt or of another version.
 */
export function decodeSnapshot(
  bytes: Buffer,
  lastSeenMs: number,
  isWanted: (entry: ProducerEntry) => boolean = () => true,
): ProducerEntry[] | null {
  const stored = readSnapshot(bytes, lastSeenMs)
  if (stored === null) return null
  const entries: ProducerEntry[] = []
  for (const { entry } of stored) if (isWanted(entry)) entries.push(entry)
  return entries
}

function* decodeProducers(
  bytes: Buffer,
  count: number,
  lastSeenMs: number,
): Generator<StoredProducer> {
  const timesAt = HEADER_BYTES + count * ENTRY_BYTES
  const hasTimes = findEvictedRangesPosition(bytes) !== null
  for (let index = 0; index < count; index++) {
    const entry = decodeEntry(bytes, HEADER_BYTES + index * ENTRY_BYTES, lastSeenMs)
    yield {
      entry,
      lastSeenWallMs: hasTimes ? readInt64(bytes, timesAt + index * LAST_SEEN_TIME_BYTES) : null,
    }
  }
}

function decodeEntry(bytes: Buffer, at: number, lastSeenMs: number): ProducerEntry {
  const lastOffset = readInt64(bytes, at + 14)
  const timestampMs = readInt64(bytes, at + 26)
  const entry = newProducerEntry(readInt64(bytes, at), lastSeenMs)
  entry.epoch = bytes.readInt16BE(at + 8)
  entry.coordinatorEpoch = bytes.readInt32BE(at + 34)
  entry.lastTimestampMs = timestampMs
  entry.currentTxnFirstOffset = readInt64(bytes, at + 38)
  if (lastOffset >= 0) {
    const lastSequence = bytes.readInt32BE(at + 10)
    const offsetDelta = bytes.readInt32BE(at + 22)
    entry.batches.push({ lastSequence, lastOffset, offsetDelta, timestampMs })
  }
  return entry
}
