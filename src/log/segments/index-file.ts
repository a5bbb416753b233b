/**
 * An append-only file of entries of one size: what the three indexes of a segment have in common.
 *
 * New entries stay in memory until {@link IndexFile.writePending}, so that an append costs one write and
 * not three. Losing them costs nothing: recovery rebuilds the entries above the recovery point, and
 * the recovery point moves only after a spill and a sync.
 */
import type { DirWriter } from '../disk/dir-writer.ts'
import { LogFile } from '../disk/log-file.ts'
import type { ReadStep, ReadSteps } from '../disk/steps.ts'

/**
 * Entries are searched in the file one by one until the rest fits into one read of about a page.
 */
const BLOCK_BYTES = 4096
/** With this many entries waiting, {@link IndexFile.hasManyPending} asks for a spill. */
const PENDING_MAX = 256
const PENDING_MIN = 8
const UNKNOWN = -1

export class IndexFile {
  readonly #writer: DirWriter
  readonly #path: string
  readonly #entryBytes: number
  #lazyFile: LogFile | null = null
  /** Entries in the file; {@link UNKNOWN} until the file is opened. */
  #storedCount = UNKNOWN
  #pending: Buffer | null = null
  #pendingCount = 0
  #unsynced = false
  #lastSync: Promise<void> | null = null
  #isOnDisk = false
  #isNew = false
  /** Zeros, or the rest of a failed write, follow the last entry. */
  #hasTrailingBytes = false

  constructor(writer: DirWriter, path: string, entryBytes: number) {
    this.#writer = writer
    this.#path = path
    this.#entryBytes = entryBytes
  }

  /** Call {@link open} before anything that depends on what is in the file. */
  get count(): number {
    return this.#storedCount + this.#pendingCount
  }

  get isOpen(): boolean {
    return this.#storedCount !== UNKNOWN
  }

  /** True if the index is known to have neither entries nor a file. */
  get isAbsent(): boolean {
    return this.isOpen && this.count === 0 && !this.#isOnDisk
  }

  /** True if there is nothing to write or to sync, and no sync is running. */
  get isFullySynced(): boolean {
    return this.#pendingCount === 0 && !this.#unsynced && this.#lastSync === null
  }

  /** See {@link getAndClearIsNew}. */
  get isNew(): boolean {
    return this.#isNew
  }

  /** Time to {@link writePending}. */
  get hasManyPending(): boolean {
    return this.#pendingCount >= PENDING_MAX
  }

  /**
   * Finds out how many entries the file has. Apache Kafka preallocates the indexes of the active
   * segment: after an unclean shutdown a tail of zeros follows the last entry. The only true entry
   * of all zeros is timestamp 0 at the base offset; searches by time do not rely on it.
   */
  *open(inPageCache: boolean): ReadSteps<void> {
    if (this.isOpen) return
    const sizeBytes = this.#file.size()
    const wholeEntries = Math.floor((sizeBytes ?? 0) / this.#entryBytes)
    let [low, high] = [0, wholeEntries]
    if (wholeEntries > 0 && isZero(yield* this.#readStored(wholeEntries - 1, inPageCache))) {
      while (low < high) {
        const middle = (low + high) >>> 1
        if (isZero(yield* this.#readStored(middle, inPageCache))) high = middle
        else low = middle + 1
      }
    }
    // A concurrent call may have opened the file meanwhile.
    if (this.isOpen) return
    this.#storedCount = high
    this.#isOnDisk = sizeBytes !== null
    this.#hasTrailingBytes = high < wholeEntries
  }

  /** The index has no file yet, and nobody needs to look for one. */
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
   * Marks the file for a sync, or a power cut could bring removed entries back below the recovery
   * point. This is needed even if there was nothing to remove: a killed process may have truncated
   * the file without syncing it.
   */
  #markUnsyncedAfterTruncation(): void {
    this.#unsynced ||= this.#isOnDisk
  }

  /** Reserves an entry and returns its bytes. The caller fills them at once. */
  add(): Buffer {
    const needed = (this.#pendingCount + 1) * this.#entryBytes
    if (this.#pending === null || this.#pending.length < needed) {
      const larger = Buffer.alloc(Math.max(needed * 2, PENDING_MIN * this.#entryBytes))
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
    this.#unsynced = true
  }

  /**
   * Spills, cuts off a preallocated tail, and makes the file if it is missing: as Kafka leaves it
   * at a roll and a clean shutdown.
   */
  seal(): void {
    this.writePending()
    this.#createIfMissing()
    this.#file.truncate(this.#storedCount * this.#entryBytes)
    this.#unsynced ||= this.#hasTrailingBytes
    this.#hasTrailingBytes = false
  }

  /** True if the file was created since the last call, so that its name is not durable yet. */
  getAndClearIsNew(): boolean {
    const isNew = this.#isNew
    this.#isNew = false
    return isNew
  }

  /** Makes the entries in the file durable. If nothing has changed, only waits for a running sync. */
  async sync(): Promise<void> {
    if (this.#unsynced) {
      this.#unsynced = false
      const sync: Promise<void> = this.#file.sync().then(
        () => {
          if (this.#lastSync === sync) this.#lastSync = null
        },
        (error: unknown) => {
          this.#unsynced = true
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

  /** The bytes of all entries in the file; those that wait in memory are not among them. */
  *readAll(inPageCache: boolean): ReadSteps<Buffer> {
    yield* this.open(inPageCache)
    if (this.#storedCount === 0) return Buffer.alloc(0)
    const bytes = yield this.#read(0, this.#storedCount, inPageCache)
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
   * entry at a position in a buffer. Where they do not ascend (a damaged index) the answer is any
   * count: callers verify what they find.
   */
  *countUpTo(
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
    const block = yield this.#read(low, high - low, inPageCache)
    return low + countUpTo(block, Math.floor(block.length / size), size, target, keyAt)
  }

  /** Takes over the state of `other`, because its file was copied to this path. */
  copyStateFrom(other: IndexFile): void {
    this.#storedCount = other.#storedCount
    this.#pending = other.#pending === null ? null : Buffer.from(other.#pending)
    this.#pendingCount = other.#pendingCount
    this.#unsynced = other.#unsynced
    this.#isOnDisk = other.#isOnDisk
    this.#isNew = other.#isNew
    this.#hasTrailingBytes = other.#hasTrailingBytes
  }

  /** For a move, which copies the bytes. */
  get logFile(): LogFile {
    return this.#file
  }

  close(): void {
    this.#file.close()
  }

  /** Set up at its first use, because the indexes of a small segment have no files. */
  get #file(): LogFile {
    return (this.#lazyFile ??= new LogFile(this.#writer, this.#path))
  }

  #createIfMissing(): void {
    if (this.#isOnDisk) return
    this.#file.create()
    this.#isOnDisk = true
    this.#isNew = true
  }

  *#readStored(index: number, inPageCache: boolean): ReadSteps<Buffer> {
    const bytes = yield this.#read(index, 1, inPageCache)
    // If another program has shortened the file, return zeros. The caller's check rejects them.
    return bytes.length === this.#entryBytes ? bytes : Buffer.alloc(this.#entryBytes)
  }

  #read(index: number, count: number, inPageCache: boolean): ReadStep {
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

function isZero(bytes: Buffer): boolean {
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
