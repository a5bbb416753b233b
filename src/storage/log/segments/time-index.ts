/**
 * `N.timeindex`: the time index of the segment with base offset N, which maps a timestamp to the
 * offset at which to start searching. Entries of 12 bytes: the largest timestamp so far (int64,
 * ms), and the last offset of the batch with that timestamp, relative to N (int32). Both ascend
 * (org.apache.kafka.storage.internals.log.TimeIndex).
 *
 * The generator methods yield file reads (disk/read-steps.ts), which may run on the event loop if
 * `inPageCache` is true.
 */
import { assert, readInt64, writeInt64 } from '#foundation/base'
import type { DirWriter } from '../disk/dir-writer.ts'
import type { ReadSteps } from '../disk/read-steps.ts'
import { encodeEntries, IndexFile } from './index-file.ts'

const ENTRY_BYTES = 12

export interface TimestampOffset {
  readonly timestampMs: number
  readonly offset: number
}

export interface TimeEntriesBelow {
  readonly count: number
  readonly last: TimestampOffset | null
}

export class TimeIndex {
  readonly file: IndexFile
  readonly #baseOffset: number
  /**
   * The last entry's timestamp, or -1 if there is none. Null until {@link open} or {@link reset}
   * has run, even if a lookup has opened the file.
   */
  #lastTimestamp: number | null = null

  constructor(writer: DirWriter, path: string, baseOffset: number) {
    this.file = new IndexFile(writer, path, ENTRY_BYTES)
    this.#baseOffset = baseOffset
  }

  /** Must have run before {@link add}. */
  *open(inPageCache: boolean): ReadSteps<void> {
    if (this.#lastTimestamp !== null) return
    const last = yield* this.last(inPageCache)
    this.#lastTimestamp ??= last?.timestampMs ?? -1
  }

  /** Copies the in-memory state of `other`, whose file was copied here from another log dir. */
  copyStateFrom(other: TimeIndex): void {
    this.file.copyStateFrom(other.file)
    this.#lastTimestamp = other.#lastTimestamp
  }

  reset(): void {
    this.file.reset()
    this.#lastTimestamp = -1
  }

  /** One slot is reserved for the final entry, which is added when the segment rolls. */
  isFull(sizeMaxBytes: number): boolean {
    return this.file.count >= Math.floor(sizeMaxBytes / ENTRY_BYTES) - 1
  }

  /** Adds an entry, unless its timestamp is not above that of the last entry. */
  add(timestampMs: number, offset: number): void {
    assert(this.#lastTimestamp !== null, 'The time index is not open')
    if (timestampMs <= this.#lastTimestamp) return
    writeEntry(this.file.add(), 0, timestampMs, offset - this.#baseOffset)
    this.#lastTimestamp = timestampMs
  }

  /** The entries in the file, without those pending in memory. */
  *entries(inPageCache: boolean): ReadSteps<TimestampOffset[]> {
    return decodeTimeEntries(yield* this.file.readAll(inPageCache), this.#baseOffset)
  }

  *last(inPageCache: boolean): ReadSteps<TimestampOffset | null> {
    yield* this.file.open(inPageCache)
    const { count } = this.file
    return count === 0 ? null : this.#parse(yield* this.file.readEntry(count - 1, inPageCache))
  }

  /** The entry with the largest timestamp at or below `timestampMs`; null when there is none. */
  *floor(timestampMs: number, inPageCache: boolean): ReadSteps<TimestampOffset | null> {
    const count = yield* this.file.countKeysAtMost(timestampMs, readInt64, inPageCache)
    return count === 0 ? null : this.#parse(yield* this.file.readEntry(count - 1, inPageCache))
  }

  /** How many entries lie below `offset`, and the last of them. */
  *entriesBelow(offset: number, inPageCache: boolean): ReadSteps<TimeEntriesBelow> {
    const count = yield* this.file.countKeysAtMost(
      offset - 1 - this.#baseOffset,
      relativeOffsetAt,
      inPageCache,
    )
    return {
      count,
      last: count === 0 ? null : this.#parse(yield* this.file.readEntry(count - 1, inPageCache)),
    }
  }

  /** Keeps only the entries that {@link entriesBelow} has found. */
  truncate({ count, last }: TimeEntriesBelow): void {
    this.file.truncateToEntries(count)
    this.#lastTimestamp = last?.timestampMs ?? -1
  }

  #parse(entry: Buffer): TimestampOffset {
    return {
      timestampMs: readInt64(entry, 0),
      offset: this.#baseOffset + relativeOffsetAt(entry, 0),
    }
  }
}

/** Decodes an index file, up to its preallocated tail of zeros. */
export function decodeTimeEntries(bytes: Buffer, baseOffset: number): TimestampOffset[] {
  const entries: TimestampOffset[] = []
  const hasSecondEntry = bytes.subarray(ENTRY_BYTES, 2 * ENTRY_BYTES).some((byte) => byte !== 0)
  for (let at = 0; at + ENTRY_BYTES <= bytes.length; at += ENTRY_BYTES) {
    const timestampMs = readInt64(bytes, at)
    const relative = relativeOffsetAt(bytes, at)
    // An entry of all zeros begins the preallocated tail. The exception is the first of several
    // entries, which then means timestamp 0 at the base offset.
    if (timestampMs === 0 && relative === 0 && (at > 0 || !hasSecondEntry)) break
    entries.push({ timestampMs, offset: baseOffset + relative })
  }
  return entries
}

export function encodeTimeEntries(entries: readonly TimestampOffset[], baseOffset: number): Buffer {
  return encodeEntries(entries, ENTRY_BYTES, (bytes, at, { timestampMs, offset }) =>
    writeEntry(bytes, at, timestampMs, offset - baseOffset),
  )
}

function writeEntry(bytes: Buffer, at: number, timestampMs: number, relativeOffset: number): void {
  writeInt64(bytes, timestampMs, at)
  bytes.writeInt32BE(relativeOffset, at + 8)
}

function relativeOffsetAt(buffer: Buffer, position: number): number {
  return buffer.readInt32BE(position + 8)
}
