/**
 * An append-only file of fixed-size entries: the storage under a segment's offset, time and
 * transaction index.
 *
 * New entries are buffered in memory until {@link IndexFile.writePending}, so that an append to the
 * log costs one write and not three. Losing buffered entries is harmless: recovery rebuilds the
 * entries above the recovery point, and the recovery point advances only after they are written and
 * fsynced. The generator methods yield file reads (disk/read-steps.ts), which may run on the event
 * loop if `inPageCache` is true.
 */
import type { DirWriter } from '../disk/dir-writer.ts'
import { LogFile } from '../disk/log-file.ts'
import type { ReadStep, ReadSteps } from '../disk/read-steps.ts'

/**
 * A binary search reads single entries until the remaining range fits into one read of this size.
 */
const BLOCK_BYTES = 4096
/** With this many entries buffered, {@link IndexFile.hasManyPending} becomes true. */
const PENDING_MAX = 256
/** The initial capacity of the buffer, in entries. */
const PENDING_CAPACITY_MIN = 8
const UNKNOWN_COUNT = -1

export class IndexFile {
  readonly #writer: DirWriter
  readonly #path: string
  readonly #entryBytes: number
  #lazyFile: LogFile | null = null
  /** Entries in the file; {@link UNKNOWN_COUNT} until the file is opened. */
  #storedCount = UNKNOWN_COUNT
  #pending: Buffer | null = null
  #pendingCount = 0
  #needsSync = false
  #lastSync: Promise<void> | null = null
  #isOnDisk = false
  #isNewlyCreated = false
  /** True if preallocated zeros, or the remains of a failed write, follow the last entry. */
  #hasTrailingBytes = false

  constructor(writer: DirWriter, path: string, entryBytes: number) {
    this.#writer = writer
    this.#path = path
    this.#entryBytes = entryBytes
  }

  /** The number of entries, in the file and pending. Valid only after {@link open}. */
  get count(): number {
    return this.#storedCount + this.#pendingCount
  }

  get isOpen(): boolean {
    return this.#storedCount !== UNKNOWN_COUNT
  }

  /** True if the index is known to have neither entries nor a file. */
  get isAbsent(): boolean {
    return this.isOpen && this.count === 0 && !this.#isOnDisk
  }

  /** True if there is nothing to write or to fsync, and no fsync is running. */
  get isFullySynced(): boolean {
    return this.#pendingCount === 0 && !this.#needsSync && this.#lastSync === null
  }

  /** Like {@link getAndClearIsNew}, but does not clear the flag. */
  get isNew(): boolean {
    return this.#isNewlyCreated
  }

  /** True if the caller should call {@link writePending}. */
  get hasManyPending(): boolean {
    return this.#pendingCount >= PENDING_MAX
  }

  /**
   * Finds out how many entries the file has. Apache Kafka preallocates the indexes of the active
   * segment: after an unclean shutdown a tail of zeros follows the last entry. So trailing entries
   * of all zeros are not counted. That can drop one valid entry (timestamp 0 at the base offset),
   * which lookups by timestamp do not need.
   */
  *open(inPageCache: boolean): ReadSteps<void> {
    if (this.isOpen) return
    const sizeBytes = this.#file.size()
    const entrySlots = Math.floor((sizeBytes ?? 0) / this.#entryBytes)
    let [low, high] = [0, entrySlots]
    if (entrySlots > 0 && isAllZeros(yield* this.#readStored(entrySlots - 1, inPageCache))) {
      while (low < high) {
        const middle = (low + high) >>> 1
        if (isAllZeros(yield* this.#readStored(middle, inPageCache))) high = middle
        else low = middle + 1
      }
    }
    // A concurrent call may have opened the file meanwhile.
    if (this.isOpen) return
    this.#storedCount = high
    this.#isOnDisk = sizeBytes !== null
    this.#hasTrailingBytes = high < entrySlots
  }

  /** Declares that the index has no file yet, which saves {@link open} a `stat` call. */
  assumeMissing(): void {
    this.#storedCount = 0
  }

  /** Removes all entries. */
  reset(): void {
    if (!this.isOpen) this.#isOnDisk = this.#file.size() !== null
    if (this.#isOnDisk) this.#file.create()
    this.#pending = null
    this.#pendingCount = 0
    this.#storedCount = 0
    this.#hasTrailingBytes = false
    this.#markUnsyncedAfterTruncation()
  }

  /**
   * Marks the file as needing an fsync. Otherwise a power loss could bring removed entries back
   * below the recovery point. This is needed even if there was nothing to remove: a killed process
   * may have truncated the file without fsyncing it.
   */
  #markUnsyncedAfterTruncation(): void {
    this.#needsSync ||= this.#isOnDisk
  }

  /** Reserves an entry and returns its bytes. The caller must fill them immediately. */
  add(): Buffer {
    const neededBytes = (this.#pendingCount + 1) * this.#entryBytes
    if (this.#pending === null || this.#pending.length < neededBytes) {
      const larger = Buffer.alloc(
        Math.max(neededBytes * 2, PENDING_CAPACITY_MIN * this.#entryBytes),
      )
      this.#pending?.copy(larger)
      this.#pending = larger
    }
    const start = this.#pendingCount * this.#entryBytes
    this.#pendingCount += 1
    return this.#pending.subarray(start, start + this.#entryBytes)
  }

  /** Writes the pending entries to the file. After a DiskError they are still pending. */
  writePending(): void {
    if (this.#pending === null || this.#pendingCount === 0) return
    const bytes = this.#pending.subarray(0, this.#pendingCount * this.#entryBytes)
    this.#createIfMissing()
    try {
      this.#file.append(bytes, this.#storedCount * this.#entryBytes)
    } catch (error) {
      this.#hasTrailingBytes = true
      throw error
    }
    this.#storedCount += this.#pendingCount
    this.#pending = null
    this.#pendingCount = 0
    this.#needsSync = true
  }

  /**
   * Writes the pending entries, trims a preallocated tail, and creates the file if it is missing.
   * Kafka leaves an index in that state after a roll or a clean shutdown.
   */
  seal(): void {
    this.writePending()
    this.#createIfMissing()
    this.#file.truncate(this.#storedCount * this.#entryBytes)
    this.#needsSync ||= this.#hasTrailingBytes
    this.#hasTrailingBytes = false
  }

  /** True if the file was created since the last call, so that the directory needs an fsync. */
  getAndClearIsNew(): boolean {
    const isNew = this.#isNewlyCreated
    this.#isNewlyCreated = false
    return isNew
  }

  /**
   * Makes the entries in the file durable. If nothing has changed, only waits for a running fsync.
   */
  async sync(): Promise<void> {
    if (this.#needsSync) {
      this.#needsSync = false
      const sync: Promise<void> = this.#file.sync().then(
        () => {
          if (this.#lastSync === sync) this.#lastSync = null
        },
        (error: unknown) => {
          this.#needsSync = true
          throw error
        },
      )
      this.#lastSync = sync
    }
    if (this.#lastSync !== null) await this.#lastSync
  }

  /** Keeps the first `count` entries, and nothing after them. */
  truncateToEntries(count: number): void {
    this.#pendingCount = Math.min(this.#pendingCount, Math.max(0, count - this.#storedCount))
    this.#markUnsyncedAfterTruncation()
    if (count >= this.#storedCount && !this.#hasTrailingBytes) return
    this.#storedCount = Math.min(count, this.#storedCount)
    // If the truncation fails, the next call must try it again.
    this.#hasTrailingBytes = true
    this.#file.truncate(this.#storedCount * this.#entryBytes)
    this.#hasTrailingBytes = false
  }

  /** The bytes of all entries in the file; excludes the pending entries. */
  *readAll(inPageCache: boolean): ReadSteps<Buffer> {
    yield* this.open(inPageCache)
    if (this.#storedCount === 0) return Buffer.alloc(0)
    const bytes = yield this.#readRequest(0, this.#storedCount, inPageCache)
    return bytes.subarray(0, bytes.length - (bytes.length % this.#entryBytes))
  }

  /** The bytes of one entry. Zeros if a rebuild has shortened the index since it was searched. */
  *readEntry(index: number, inPageCache: boolean): ReadSteps<Buffer> {
    if (index >= this.count) return Buffer.alloc(this.#entryBytes)
    if (index < this.#storedCount) return yield* this.#readStored(index, inPageCache)
    const start = (index - this.#storedCount) * this.#entryBytes
    return (this.#pending as Buffer).subarray(start, start + this.#entryBytes)
  }

  /**
   * How many entries have a key of at most `target`, when keys ascend. `keyAt` reads the key of the
   * entry at a position in a buffer. If the keys do not ascend (a corrupt index), the result is
   * arbitrary, so callers must verify it against the log.
   */
  *countKeysAtMost(
    target: number,
    keyAt: (buffer: Buffer, position: number) => number,
    inPageCache: boolean,
  ): ReadSteps<number> {
    yield* this.open(inPageCache)
    const size = this.#entryBytes
    if (this.#pending !== null && this.#pendingCount > 0 && keyAt(this.#pending, 0) <= target) {
      return this.#storedCount + countUpTo(this.#pending, this.#pendingCount, size, target, keyAt)
    }
    let [low, high] = [0, this.#storedCount]
    while ((high - low) * size > BLOCK_BYTES) {
      const middle = (low + high) >>> 1
      if (keyAt(yield* this.#readStored(middle, inPageCache), 0) <= target) low = middle + 1
      else high = middle
    }
    if (low === high) return low
    const block = yield this.#readRequest(low, high - low, inPageCache)
    return low + countUpTo(block, Math.floor(block.length / size), size, target, keyAt)
  }

  /**
   * Copies the in-memory state of `other`, whose file was copied to this path by a move between log
   * dirs.
   */
  copyStateFrom(other: IndexFile): void {
    this.#storedCount = other.#storedCount
    this.#pending = other.#pending === null ? null : Buffer.from(other.#pending)
    this.#pendingCount = other.#pendingCount
    this.#needsSync = other.#needsSync
    this.#isOnDisk = other.#isOnDisk
    this.#isNewlyCreated = other.#isNewlyCreated
    this.#hasTrailingBytes = other.#hasTrailingBytes
  }

  /** The underlying file, for copying it to another log dir. */
  get logFile(): LogFile {
    return this.#file
  }

  close(): void {
    this.#file.close()
  }

  /** Created lazily, because the indexes of a small segment have no files. */
  get #file(): LogFile {
    return (this.#lazyFile ??= new LogFile(this.#writer, this.#path))
  }

  #createIfMissing(): void {
    if (this.#isOnDisk) return
    this.#file.create()
    this.#isOnDisk = true
    this.#isNewlyCreated = true
  }

  *#readStored(index: number, inPageCache: boolean): ReadSteps<Buffer> {
    const bytes = yield this.#readRequest(index, 1, inPageCache)
    // If another program has shortened the file, return zeros. Callers verify an entry against the
    // log, and so reject it.
    return bytes.length === this.#entryBytes ? bytes : Buffer.alloc(this.#entryBytes)
  }

  #readRequest(index: number, count: number, inPageCache: boolean): ReadStep {
    const position = index * this.#entryBytes
    return { file: this.#file, position, sizeBytes: count * this.#entryBytes, inPageCache }
  }
}

function countUpTo(
  entries: Buffer,
  count: number,
  size: number,
  target: number,
  keyAt: (buffer: Buffer, position: number) => number,
): number {
  let [low, high] = [0, count]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (keyAt(entries, middle * size) <= target) low = middle + 1
    else high = middle
  }
  return low
}

function isAllZeros(bytes: Buffer): boolean {
  return bytes.every((byte) => byte === 0)
}

/** The content of a whole index file. `write` puts one entry at a position. */
export function encodeEntries<T>(
  entries: readonly T[],
  entryBytes: number,
  write: (bytes: Buffer, at: number, entry: T) => void,
): Buffer {
  const bytes = Buffer.alloc(entries.length * entryBytes)
  entries.forEach((entry, index) => write(bytes, index * entryBytes, entry))
  return bytes
}
