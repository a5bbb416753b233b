/**
 * `N.snapshot`: what is known of the producers from the batches below N
 * (org.apache.kafka.storage.internals.log.ProducerStateManager). Version 1 (int16), CRC-32C of the
 * rest (uint32), count (int32), entries of 46 bytes. It saves replaying those batches.
 *
 * An entry has only the timestamp that its producer chose. So a node appends, for each entry, the
 * wall time at which it last saw the producer (int64). Apache Kafka and earlier versions of
 * Highwater compute the CRC up to the end of the file, and ignore what follows the entries.
 */
import { crc32c, readInt64, writeInt64 } from '../../base/index.ts'
import { newProducerEntry } from './producer-entry.ts'
import type { ProducerEntry } from './producer-entry.ts'

const VERSION = 1
const HEAD_BYTES = 10
const CRC_START = 6
const ENTRY_BYTES = 46
const TIME_BYTES = 8

export interface StoredProducer {
  readonly entry: ProducerEntry
  /** When the snapshot's writer last saw the producer (wall time); null if it does not say. */
  readonly seenAtMs: number | null
}

/** @param wallOffsetMs the wall time minus the monotonic time; without it, no times are written */
export function encodeSnapshot(entries: readonly ProducerEntry[], wallOffsetMs?: number): Buffer {
  const timesMs =
    wallOffsetMs === undefined ? [] : entries.map(({ seenMs }) => Math.ceil(seenMs + wallOffsetMs))
  const bytes = Buffer.alloc(
    HEAD_BYTES + entries.length * ENTRY_BYTES + timesMs.length * TIME_BYTES,
  )
  bytes.writeInt16BE(VERSION, 0)
  bytes.writeInt32BE(entries.length, 6)
  let at = HEAD_BYTES
  for (const entry of entries) {
    const last = entry.batches.at(-1)
    writeInt64(bytes, entry.producerId, at)
    bytes.writeInt16BE(entry.epoch, at + 8)
    bytes.writeInt32BE(last?.lastSequence ?? -1, at + 10)
    writeInt64(bytes, last?.lastOffset ?? -1, at + 14)
    bytes.writeInt32BE(last?.offsetDelta ?? 0, at + 22)
    writeInt64(bytes, entry.lastTimestampMs, at + 26)
    bytes.writeInt32BE(entry.coordinatorEpoch, at + 34)
    writeInt64(bytes, entry.txnFirstOffset, at + 38)
    at += ENTRY_BYTES
  }
  timesMs.forEach((timeMs, index) => writeInt64(bytes, timeMs, at + index * TIME_BYTES))
  bytes.writeUInt32BE(crc32c(bytes, CRC_START), 2)
  return bytes
}

/** Decodes one producer at a time. Null when the snapshot is damaged or of another version. */
export function readSnapshot(bytes: Buffer, seenMs: number): Iterable<StoredProducer> | null {
  if (bytes.length < HEAD_BYTES || bytes.readInt16BE(0) !== VERSION) return null
  if (bytes.readUInt32BE(2) !== crc32c(bytes, CRC_START)) return null
  const count = bytes.readInt32BE(6)
  if (count < 0 || bytes.length < HEAD_BYTES + count * ENTRY_BYTES) return null
  return storedProducers(bytes, count, seenMs)
}

/** The wanted entries of a snapshot, as seen at `seenMs`. Null as for {@link readSnapshot}. */
export function decodeSnapshot(
  bytes: Buffer,
  seenMs: number,
  isWanted: (entry: ProducerEntry) => boolean = () => true,
): ProducerEntry[] | null {
  const stored = readSnapshot(bytes, seenMs)
  if (stored === null) return null
  const entries: ProducerEntry[] = []
  for (const { entry } of stored) if (isWanted(entry)) entries.push(entry)
  return entries
}

function* storedProducers(bytes: Buffer, count: number, seenMs: number): Generator<StoredProducer> {
  const timesAt = HEAD_BYTES + count * ENTRY_BYTES
  const hasTimes = bytes.length === timesAt + count * TIME_BYTES
  for (let index = 0; index < count; index++) {
    const entry = decodeEntry(bytes, HEAD_BYTES + index * ENTRY_BYTES, seenMs)
    yield { entry, seenAtMs: hasTimes ? readInt64(bytes, timesAt + index * TIME_BYTES) : null }
  }
}

function decodeEntry(bytes: Buffer, at: number, seenMs: number): ProducerEntry {
  const lastOffset = readInt64(bytes, at + 14)
  const timestampMs = readInt64(bytes, at + 26)
  const entry = newProducerEntry(readInt64(bytes, at), seenMs)
  entry.epoch = bytes.readInt16BE(at + 8)
  entry.coordinatorEpoch = bytes.readInt32BE(at + 34)
  entry.lastTimestampMs = timestampMs
  entry.txnFirstOffset = readInt64(bytes, at + 38)
  if (lastOffset >= 0) {
    const lastSequence = bytes.readInt32BE(at + 10)
    const offsetDelta = bytes.readInt32BE(at + 22)
    entry.batches.push({ lastSequence, lastOffset, offsetDelta, timestampMs })
  }
  return entry
}
