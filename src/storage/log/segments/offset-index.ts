/**
 * `N.index`: the sparse offset index of the segment with base offset N, which maps offsets to file
 * positions. Entries of 8 bytes: offset relative to N, position in the `.log` file, both int32
 * (org.apache.kafka.storage.internals.log.OffsetIndex). An entry holds the last offset of an append
 * and the position where that append begins. In Highwater an entry refers to one batch; in an index
 * written by a Kafka follower it may cover several.
 *
 * The generator methods yield file reads (disk/read-steps.ts), which may run on the event loop if
 * `inPageCache` is true.
 */
import { encodeEntries, IndexFile } from './index-file.ts'
import type { DirWriter } from '../disk/dir-writer.ts'
import type { ReadSteps } from '../disk/read-steps.ts'

const ENTRY_BYTES = 8
/**
 * An index whose entries are more than this many log bytes apart is treated as corrupt. A few
 * megabytes are normal, because Kafka's followers add one entry per fetch.
 */
export const ENTRY_DISTANCE_BYTES_MAX = 16 * 1024 * 1024

export interface OffsetPosition {
  readonly offset: number
  readonly position: number
}

export class OffsetIndex {
  readonly file: IndexFile
  readonly #baseOffset: number

  constructor(writer: DirWriter, path: string, baseOffset: number) {
    this.file = new IndexFile(writer, path, ENTRY_BYTES)
    this.#baseOffset = baseOffset
  }

  isFull(sizeMaxBytes: number): boolean {
    return this.file.count >= Math.floor(sizeMaxBytes / ENTRY_BYTES)
  }

  add(offset: number, position: number): void {
    writeEntry(this.file.add(), 0, offset - this.#baseOffset, position)
  }

  /** The entries in the file, without those pending in memory. */
  *entries(inPageCache: boolean): ReadSteps<OffsetPosition[]> {
    return decodeOffsetEntries(yield* this.file.readAll(inPageCache), this.#baseOffset)
  }

  /** The entry with the largest offset at or below `offset`; null when there is none. */
  *floor(offset: number, inPageCache: boolean): ReadSteps<OffsetPosition | null> {
    const count = yield* this.file.countKeysAtMost(
      offset - this.#baseOffset,
      relativeOffsetAt,
      inPageCache,
    )
    if (count === 0) return null
    const entry = yield* this.file.readEntry(count - 1, inPageCache)
    return { offset: this.#baseOffset + relativeOffsetAt(entry, 0), position: positionAt(entry, 0) }
  }

  /** How many entries lie below `offset`. */
  countBelow(offset: number, inPageCache: boolean): ReadSteps<number> {
    return this.file.countKeysAtMost(offset - 1 - this.#baseOffset, relativeOffsetAt, inPageCache)
  }

  /** The largest indexed position at or below `position`; 0 when there is none. */
  *floorPosition(position: number, inPageCache: boolean): ReadSteps<number> {
    const count = yield* this.file.countKeysAtMost(position, positionAt, inPageCache)
    return count === 0 ? 0 : positionAt(yield* this.file.readEntry(count - 1, inPageCache), 0)
  }
}

/** Decodes an index file, up to its preallocated tail of zeros. */
export function decodeOffsetEntries(bytes: Buffer, baseOffset: number): OffsetPosition[] {
  const entries: OffsetPosition[] = []
  for (let at = 0; at + ENTRY_BYTES <= bytes.length; at += ENTRY_BYTES) {
    const relative = relativeOffsetAt(bytes, at)
    const position = positionAt(bytes, at)
    if (relative === 0 && position === 0) break
    entries.push({ offset: baseOffset + relative, position })
  }
  return entries
}

export function encodeOffsetEntries(
  entries: readonly OffsetPosition[],
  baseOffset: number,
): Buffer {
  return encodeEntries(entries, ENTRY_BYTES, (bytes, at, { offset, position }) =>
    writeEntry(bytes, at, offset - baseOffset, position),
  )
}

function writeEntry(bytes: Buffer, at: number, relativeOffset: number, position: number): void {
  bytes.writeInt32BE(relativeOffset, at)
  bytes.writeInt32BE(position, at + 4)
}

function relativeOffsetAt(buffer: Buffer, position: number): number {
  return buffer.readInt32BE(position)
}

function positionAt(buffer: Buffer, position: number): number {
  return buffer.readInt32BE(position + 4)
}
