/**
 * Reads the files of an embedded log while another process may be writing them. PartitionLog cannot
 * do that: it runs recovery on open, and caches what it has read. This class keeps no file open,
 * and uses no index, because the writer buffers the newest index entries in memory.
 */
import { DiskError } from '#foundation/io'
import type { Disk, DiskFile } from '#foundation/io'
import {
  BATCH_HEADER_SIZE,
  offsetEndOf,
  readBatchHeader,
  verifyBatch,
  wholeBatches,
} from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import {
  decodeHeader,
  decodeOffsetCheckpoint,
  journalPath,
  LOG_START_CHECKPOINT_FILE,
  LOG_SUFFIX,
  LogError,
  offsetFileName,
  offsetOfFileName,
  PAGE_BYTES,
  pagesOfNextChange,
  PARTITION_METADATA,
  planReplay,
  readDurableEnd,
  readFrames,
  RECOVERY_POINT_CHECKPOINT_FILE,
  SWAP_SUFFIX,
} from '#storage/log'
import type { DataEntry } from '#storage/log'
import { keepNothing } from '#libraries/state-machine'
import type { ReadSnapshot, SnapshotReader } from '#libraries/state-machine'
import { EMBEDDED_TOPIC } from '../directory/internals.ts'
import { readSnapshotFile } from '../snapshot-file.ts'
import { COPY_SUFFIX, snapshotOffsetOf } from '../snapshot-store.ts'

export const PARTITION_DIR = `${EMBEDDED_TOPIC}-0`
const SEEK_BYTES = 1024 * 1024

/**
 * The offset and file position at which a batch begins, or at which the next batch will be
 * appended.
 */
export interface BatchCursor {
  readonly offset: number
  /** The base offset of its segment. */
  readonly segment: number
  readonly position: number
  /**
   * The preceding batch in the same segment. If its header changes on disk, the writer has
   * truncated the log.
   */
  readonly previous: { readonly position: number; readonly header: Buffer } | null
}

export interface BatchesRead {
  /** Where the buffer begins. */
  readonly from: BatchCursor
  readonly buffer: Buffer
  readonly headers: readonly BatchHeader[]
  readonly next: BatchCursor
}

/**
 * The journal's last write, if its segment ends too early. A commit writes the journal first, so a
 * killed writer can leave that behind. After a power cut it may be an acknowledged commit.
 */
interface UnfinishedWrite extends DataEntry {
  /**
   * Pages of the journal, by their position in its file. Comparing them shows whether the journal
   * has changed.
   */
  readonly journalPages: ReadonlyMap<number, Buffer>
}

/** Reads one log's segments, checkpoints and snapshots. Methods throw DiskError. */
export class ReadOnlyLogFiles {
  readonly #disk: Disk
  readonly #path: string
  /** Reads treat it as part of its segment, as the next writer will. */
  #unfinishedWrite: UnfinishedWrite | null = null
  /** The last segment whose name {@link makeDurable} has fsynced. */
  #namedSegment = -1

  constructor(disk: Disk, path: string) {
    this.#disk = disk
    this.#path = path
  }

  logStart(): number {
    return Math.max(
      this.readCheckpoint(LOG_START_CHECKPOINT_FILE),
      this.segmentBaseOffsets()[0] ?? 0,
    )
  }

  /**
   * The records below the recovery point were flushed, so an unreadable batch there is corrupt, not
   * just incomplete.
   */
  recoveryPoint(): number {
    return this.readCheckpoint(RECOVERY_POINT_CHECKPOINT_FILE)
  }

  /** A cursor at the beginning of the segment that contains this offset. */
  cursorAtSegmentOf(offset: number): BatchCursor {
    return cursorAtSegmentStart(
      this.segmentBaseOffsets().findLast((base) => base <= offset) ?? offset,
    )
  }

  /**
   * Reads the valid batches from the cursor on that begin below `offsetEnd`: about `maxBytes`, and
   * at least one if there is one. Null if the batch before the cursor has been truncated.
   */
  async read(
    cursor: BatchCursor,
    maxBytes: number,
    offsetEnd = Infinity,
  ): Promise<BatchesRead | null> {
    const { segment, position, previous } = cursor
    let buffer = await this.#readSegment(segment, position, Math.max(maxBytes, BATCH_HEADER_SIZE))
    const firstBatchBytes =
      buffer.length < BATCH_HEADER_SIZE ? 0 : readBatchHeader(buffer, 0).sizeBytes
    if (firstBatchBytes > buffer.length)
      buffer = await this.#readSegment(segment, position, firstBatchBytes)
    // Check for a truncation after the read, so that one during the read is detected too.
    if (previous !== null) {
      const header = await this.#readSegment(segment, previous.position, BATCH_HEADER_SIZE)
      if (!header.equals(previous.header) && segment >= (this.segmentBaseOffsets()[0] ?? 0))
        return null
    }
    const headers: BatchHeader[] = []
    let { offset } = cursor
    for (const header of wholeBatches(buffer)) {
      if (header.baseOffset !== offset || offset >= offsetEnd) break
      if (verifyBatch(buffer, header.position, buffer.length) !== null) break
      headers.push(header)
      offset = offsetEndOf(header)
    }
    const last = headers.at(-1)
    const read = { from: cursor, buffer, headers }
    if (last !== undefined) return { ...read, next: cursorAfter(read, last) }
    // An erasure has replaced the segment with one that begins later.
    const first = this.segmentBaseOffsets()[0] ?? 0
    if (segment < first)
      return this.#readAfterSeek(cursorAtSegmentStart(first), offset, maxBytes, offsetEnd)
    const nextSegmentBatches =
      offset > segment && (await this.read(cursorAtSegmentStart(offset), maxBytes, offsetEnd))
    // If the next segment is empty, keep the old cursor: its `previous` batch is needed to detect a
    // truncation.
    return nextSegmentBatches && nextSegmentBatches.headers.length > 0
      ? nextSegmentBatches
      : { ...read, next: cursor }
  }

  /** As {@link read}, but first passes the batches below `offset`. */
  async #readAfterSeek(
    from: BatchCursor,
    offset: number,
    maxBytes: number,
    offsetEnd: number,
  ): Promise<BatchesRead | null> {
    let cursor = from
    while (cursor.offset < offset) {
      const passed = await this.read(cursor, SEEK_BYTES, offset)
      if (passed === null || passed.headers.length === 0) return null
      cursor = passed.next
    }
    return this.read(cursor, maxBytes, Math.max(offsetEnd, cursor.offset + 1))
  }

  /**
   * Resolves when the records that were read in these segments, up to `end`, survive a power cut.
   * The writer notes only some of its flushes, and after a power cut its notes may be old. So the
   * reader fsyncs the rest itself, which is right whether or not a writer runs.
   */
  async makeDurable(segments: Iterable<number>, end: BatchCursor): Promise<void> {
    const disk = this.#disk
    if (end.offset <= Math.max(this.recoveryPoint(), readDurableEnd(disk, this.#path))) return
    for (const segment of segments) await syncFile(disk, this.#segmentPath(segment))
    if (this.#unfinishedWrite !== null) await syncFile(disk, journalPath(this.#path))
    const folder = `${this.#path}/${PARTITION_DIR}`
    if (end.segment !== this.#namedSegment) await disk.syncDirectory(folder)
    // The writer of a new log leaves these to its first flush.
    if (this.#namedSegment < 0) {
      await syncFile(disk, `${folder}/${PARTITION_METADATA}`)
      await disk.syncDirectory(this.#path)
    }
    this.#namedSegment = end.segment
  }

  /** The offsets of the snapshot files, in descending order. */
  snapshotOffsets(): number[] {
    const names = this.#disk.list(this.#path).map(({ name }) => name.replace(COPY_SUFFIX, ''))
    return [...new Set(names.map(snapshotOffsetOf))]
      .filter((offset) => offset !== null)
      .sort((a, b) => b - a)
  }

  /** Null if the snapshot is corrupt or has just been removed. */
  async readSnapshot<T>(
    offset: number,
    reader: SnapshotReader<T>,
  ): Promise<ReadSnapshot<T> | null> {
    const read = (suffix: string) =>
      readSnapshotFile(
        this.#disk,
        `${this.#path}/snapshot-${offsetFileName(offset, suffix)}`,
        offset,
        reader,
      )
    return (await read('')) ?? read(COPY_SUFFIX)
  }

  /** The first of these offsets whose snapshot is whole, or null. */
  async findWholeSnapshot(offsets: readonly number[]): Promise<number | null> {
    for (const offset of offsets)
      if ((await this.readSnapshot(offset, keepNothing)) !== null) return offset
    return null
  }

  /** True while the writer must still truncate the log fully, and start it at a `.pending` snapshot. */
  isInstallingSnapshot(): boolean {
    return this.#disk.list(this.#path).some(({ name }) => name.endsWith('.pending'))
  }

  /**
   * The writer makes records durable in the journal (a write-ahead file) before it fsyncs their
   * segment. So after a power cut the segments may lack acknowledged records until a writer has
   * replayed the journal. Rejects with LogError BUSY until then, unless only the last write is missing.
   */
  async checkRecovered(): Promise<void> {
    if (!this.isInstallingSnapshot()) {
      // A running writer may truncate between our reads of the journal and of the segment, so retry
      // once on a mismatch.
      if ((await this.#compareWithJournal()) === 'equal') return
      const outcome = await this.#compareWithJournal()
      if (typeof outcome === 'object') this.#unfinishedWrite = outcome
      if (outcome !== 'different') return
    }
    const message = `Cannot read ${this.#path} yet: a writer must first complete crash recovery. Open it once without readOnly, or try again`
    throw new LogError('BUSY', message)
  }

  /**
   * Finds out whether the segments hold every write that a replay of the journal would make. Skips
   * segments that have been deleted. A journal with an unknown format version is `different`.
   */
  async #compareWithJournal(): Promise<'equal' | 'different' | UnfinishedWrite> {
    const journal = this.#readFileOrNull(journalPath(this.#path))
    const decoded = journal && decodeHeader(journal)
    if (journal === null || decoded?.kind !== 'header')
      return decoded?.kind === 'version' ? 'different' : 'equal'
    const frames = readFrames(journal, decoded.header)
    const last = frames.at(-1)
    const writes = planReplay(frames).writes.get(PARTITION_DIR) ?? []
    for (const [segment, entries] of Map.groupBy(writes, (entry) => entry.segmentBaseOffset)) {
      for (const entry of entries) {
        const found = await this.#readSegment(segment, entry.position, entry.bytes.length)
        if (found.equals(entry.bytes)) continue
        if (!this.segmentBaseOffsets().includes(segment)) break
        const isCutShort = found.equals(entry.bytes.subarray(0, found.length))
        if (!isCutShort || last?.entries.at(-1) !== entry) return 'different'
        const pages = pagesOfNextChange(journal, decoded.header, last).map(
          (at) => [at, Buffer.from(journal.subarray(at, at + PAGE_BYTES))] as const,
        )
        return { ...entry, bytes: Buffer.from(entry.bytes), journalPages: new Map(pages) }
      }
    }
    return 'equal'
  }

  /** Once the journal has changed, a writer has completed the write or has given it up. */
  async #isStillUnfinished({ journalPages }: UnfinishedWrite): Promise<boolean> {
    for (const [position, page] of journalPages) {
      const file = nullIfMissing(() => this.#disk.open(journalPath(this.#path), 'read'))
      if (page.equals(await readAndClose(file, position, PAGE_BYTES))) continue
      this.#unfinishedWrite = null
      return false
    }
    return true
  }

  /** In ascending order. */
  segmentBaseOffsets(): number[] {
    const entries = this.#disk.list(`${this.#path}/${PARTITION_DIR}`)
    const offsets = entries.map(
      ({ name }) =>
        offsetOfFileName(name, LOG_SUFFIX) ?? offsetOfFileName(name, LOG_SUFFIX + SWAP_SUFFIX),
    )
    return offsets.filter((offset) => offset !== null).sort((a, b) => a - b)
  }

  readCheckpoint(name: string): number {
    const text = this.#readFileOrNull(`${this.#path}/${name}`)?.toString() ?? ''
    return decodeOffsetCheckpoint(text)?.get(PARTITION_DIR) ?? 0
  }

  #readFileOrNull(path: string): Buffer | null {
    return nullIfMissing(() => this.#disk.readFile(path))
  }

  /** The read is short at the end of the segment, and empty if the segment does not exist. */
  async #readSegment(segment: number, position: number, sizeBytes: number): Promise<Buffer> {
    const write = this.#unfinishedWrite
    const isUnfinished =
      write?.segmentBaseOffset === segment && (await this.#isStillUnfinished(write))
    const found = await readAndClose(this.openSegment(segment), position, sizeBytes)
    const foundEnd = position + found.length
    if (!isUnfinished || foundEnd < write.position) return found
    const rest = write.bytes.subarray(foundEnd - write.position)
    return Buffer.concat([found, rest.subarray(0, sizeBytes - found.length)])
  }

  openSegment(segment: number): DiskFile | null {
    const path = this.#segmentPath(segment)
    const open = (suffix: string) => nullIfMissing(() => this.#disk.open(path + suffix, 'read'))
    // An erasure replaces a segment by renaming a `.swap` file, perhaps between two of these
    // attempts. So try the usual name a second time.
    return open('') ?? open(SWAP_SUFFIX) ?? open('')
  }

  #segmentPath(segment: number): string {
    return `${this.#path}/${PARTITION_DIR}/${offsetFileName(segment, LOG_SUFFIX)}`
  }
}

/** A file that is gone was deleted, or replaced by a durable one. */
async function syncFile(disk: Disk, path: string): Promise<void> {
  const sync = async (mode: 'read' | 'write'): Promise<void> => {
    const file = nullIfMissing(() => disk.open(path, mode))
    await file?.sync().finally(() => file.close())
  }
  await sync('read').catch((error: unknown) => {
    // Windows flushes only through a handle with write access.
    if (error instanceof DiskError && error.code === 'DENIED') return sync('write')
    throw error
  })
}

async function readAndClose(
  file: DiskFile | null,
  position: number,
  sizeBytes: number,
): Promise<Buffer> {
  if (file === null) return Buffer.alloc(0)
  try {
    const buffer = Buffer.allocUnsafe(Math.max(0, Math.min(sizeBytes, file.size() - position)))
    return buffer.length === 0 ? buffer : buffer.subarray(0, await file.readAsync(buffer, position))
  } finally {
    file.close()
  }
}

export function cursorAfter(
  { from, buffer }: Pick<BatchesRead, 'from' | 'buffer'>,
  batch: BatchHeader,
): BatchCursor {
  const position = from.position + batch.position
  const header = Buffer.from(buffer.subarray(batch.position, batch.position + BATCH_HEADER_SIZE))
  return {
    offset: offsetEndOf(batch),
    segment: from.segment,
    position: position + batch.sizeBytes,
    previous: { position, header },
  }
}

function cursorAtSegmentStart(segment: number): BatchCursor {
  return { offset: segment, segment, position: 0, previous: null }
}

export function nullIfMissing<T>(work: () => T): T | null {
  try {
    return work()
  } catch (error) {
    if (error instanceof DiskError && error.code === 'NOT_FOUND') return null
    throw error
  }
}
