import type { BufferPool } from '#foundation/base'
import { writeWholeFile } from '#foundation/io'
import type { DiskFile } from '#foundation/io'
import { LogError } from '../errors.ts'
import type { FileChange, DirWriter } from './dir-writer.ts'
import type { CachedFile } from './file-cache.ts'
import type { UnsyncedAppends } from './fsync-size.ts'
import { QueuedTail } from './tail.ts'

const NO_BYTES = Buffer.alloc(0)

/** Larger appends are not coalesced: copying them costs more than the saved system call. */
const COALESCED_BYTES_MAX = 32 * 1024
/** Coalesced appends are copied contiguously into blocks of at least this size. */
const COALESCING_BLOCK_BYTES = 8 * 1024

/**
 * `rewrite`: the file already has these bytes, so the write needs no disk space. `coalesced`: the
 * write is queued only so that later appends can be merged into it.
 */
type WriteKind = 'normal' | 'rewrite' | 'coalesced'

/**
 * A segment or index file of an open log, with write-behind. Methods that change the file return at
 * once. The log dir's DirWriter applies each change immediately, or queues it while the device is
 * busy. While changes are queued, reads get the end of the file from memory.
 *
 * Only one LogFile at a time may use a path. All methods throw DiskError.
 */
export class LogFile {
  readonly path: string
  /**
   * During a move between log dirs, the copy of this file is valid only below this position. The
   * move sets it to Infinity when it begins a copy pass, and every change lowers it to the position
   * of that change.
   */
  firstUncopiedPosition = 0
  readonly #writer: DirWriter
  readonly #cached: CachedFile
  #queuedChanges = 0
  /**
   * The end of the file that is still in the write queue; null if the page cache has the whole
   * file.
   */
  #tail: QueuedTail | null = null
  /**
   * The newest queued change, if it is a write that has not begun. An adjacent write is merged into
   * it.
   */
  #mergeableWrite: QueuedWrite | null = null
  #isClosed = false

  constructor(writer: DirWriter, path: string) {
    this.path = path
    this.#writer = writer
    this.#cached = { path, handle: null, wasRecentlyUsed: false, pins: 0 }
  }

  /** False if the page cache has every change. */
  get hasQueuedChanges(): boolean {
    return this.#queuedChanges > 0
  }

  /** Null when the file does not exist. */
  size(): number | null {
    return this.#tail?.end ?? this.#writer.files.disk.stat(this.path)?.sizeBytes ?? null
  }

  /** Creates the file, or empties it. */
  create(): void {
    const { files } = this.#writer
    this.#resize(0, {
      createsPath: this.path,
      runSync: () => {
        const file = files.getOrOpen(this.#cached, 'create')
        // ext4 starts to flush a file at its close if it was ever truncated to 0 (`auto_da_alloc`).
        if (file.size() > 0) file.truncate(0)
      },
      runAsync: () => writeWholeFile(files.disk, this.path, NO_BYTES),
    })
  }

  truncate(sizeBytes: number): void {
    this.#resize(sizeBytes, this.#truncationChange(sizeBytes))
  }

  /** Like {@link truncate}, but a file that has this size keeps its modification time. */
  trim(sizeBytes: number): void {
    this.#resize(sizeBytes, {
      runSync: () => {
        if (this.#file.size() !== sizeBytes) this.#file.truncate(sizeBytes)
      },
      runAsync: () =>
        this.#withPinnedFile(async (file) => {
          if (file.size() !== sizeBytes) await file.truncateAsync(sizeBytes)
        }),
    })
  }

  /** Extends an empty file with zeros, which appends then replace. */
  preallocate(sizeBytes: number): void {
    this.#resize(0, this.#truncationChange(sizeBytes))
  }

  /** Writes at `position`, where the content ends. The caller may reuse `bytes` afterwards. */
  append(bytes: Buffer, position: number): void {
    if (!this.#tryWriteSync(bytes, position)) this.#enqueueAppend(bytes, position, false)
  }

  /**
   * Like {@link append}, for a segment's batches. Appends to different segments are independent, so
   * they need not queue behind other segments' coalesced writes.
   *
   * @param nowMs the current monotonic time
   * @param expectsMore more appends are likely in this event loop iteration, and may share the
   *   write
   */
  appendBatches(bytes: Buffer, position: number, nowMs: number, expectsMore: boolean): void {
    this.#beginChange(position)
    const writer = this.#writer
    if (writer.mustQueueSegmentAppend(nowMs)) {
      // The first append after a pause is queued too. Let its producer hear of EMFILE.
      if (writer.queue.isEmpty) writer.files.getOrOpen(this.#cached)
      return this.#enqueueAppend(bytes, position, false)
    }
    // Only an immediate write can report its error to the producer. So coalesce only if the
    // deferred write cannot fail with EMFILE or ENOSPC.
    const shouldCoalesce =
      expectsMore &&
      bytes.length <= COALESCED_BYTES_MAX &&
      this.#cached.handle !== null &&
      writer.mayCoalesce(bytes.length)
    if (shouldCoalesce || this.hasQueuedChanges)
      this.#enqueueAppend(bytes, position, shouldCoalesce)
    else this.#writeSync([bytes], position, nowMs)
  }

  /**
   * Adds batches to the write that is queued for the end of the file, if there is one and it cannot
   * fail for lack of space. That is the way of all appends of an event loop iteration but the first.
   */
  tryCoalesce(bytes: Buffer, position: number): boolean {
    const write = this.#mergeableWrite
    const tail = this.#tail
    const { length } = bytes
    if (write?.end !== position || !write.needsSpace || tail === null) return false
    const writer = this.#writer
    if (length > COALESCED_BYTES_MAX || !writer.mayCoalesce(length)) return false
    this.#beginChange(position)
    writer.writeAdmission.admitUnchecked(length)
    const block = write.add(bytes, writer.buffers, COALESCING_BLOCK_BYTES)
    if (block !== null) tail.append(block, position)
    tail.end = position + length
    return true
  }

  /** Writes over older content. Reads may return the old bytes until the next {@link sync}. */
  overwrite(bytes: Buffer, position: number): void {
    if (!this.#tryWriteSync(bytes, position)) this.#enqueueWrite(bytes, position, 'normal')
  }

  /**
   * Writes the same bytes that the file already has at `position`, so that the next fsync covers
   * them. Unlike {@link overwrite}, this counts as needing no free disk space.
   */
  rewrite(bytes: Buffer, position: number): void {
    if (!this.#tryWriteSync(bytes, position)) this.#enqueueWrite(bytes, position, 'rewrite')
  }

  /** Fills `target` and returns the bytes read: fewer only at the end of the file. */
  read(target: Uint8Array, position: number): number {
    this.#checkOpen()
    if (this.#tail === null) return this.#file.read(target, position)
    const { filePart, sizeBytes } = this.#tail.read(target, position)
    const count = filePart.length === 0 ? 0 : this.#file.read(filePart, position)
    return count < filePart.length ? count : sizeBytes
  }

  /** Like {@link read}, off the event loop. Throws synchronously if the file cannot be opened. */
  readAsync(target: Uint8Array, position: number): Promise<number> {
    this.#checkOpen()
    const { filePart = target, sizeBytes = target.length } =
      this.#tail?.read(target, position) ?? {}
    if (filePart.length === 0) return Promise.resolve(sizeBytes)
    const { readPermits, waits } = this.#writer.device
    const file = this.#file
    this.#cached.pins += 1
    // Not an async function: every Fetch of old records comes through here, and would allocate six
    // promises.
    let startedMs = 0
    const succeed = (count: number): number => {
      waits.end(startedMs)
      readPermits.release()
      this.#unpin()
      return count < filePart.length ? count : sizeBytes
    }
    const fail = (error: unknown): never => {
      waits.end(startedMs)
      readPermits.release()
      this.#unpin()
      throw error
    }
    const read = (): Promise<number> => {
      const reading = file.readAsync(filePart, position)
      startedMs = waits.begin()
      return reading.then(succeed, fail)
    }
    return readPermits.acquire()?.then(read) ?? read()
  }

  /** Makes all earlier changes durable (fdatasync). */
  async sync(appends?: UnsyncedAppends): Promise<void> {
    const { queue, device } = this.#writer
    if (!queue.isEmpty) await queue.drained()
    // The file is opened only when the fsync begins, so that thousands of waiting fsyncs hold no
    // descriptors.
    await device.sync(() => {
      this.#checkOpen()
      return this.#withPinnedFile((file) => file.sync())
    }, appends)
  }

  /**
   * Closes the file permanently: from now on its path may be missing or belong to another file.
   * Queued changes still happen. Later calls throw LogError CLOSED, which does not take the log dir
   * offline.
   */
  close(): void {
    this.#isClosed = true
    this.#releaseHandleIfClosed()
  }

  get #file(): DiskFile {
    return this.#writer.files.getOrOpen(this.#cached)
  }

  #beginChange(position: number): void {
    this.#checkOpen()
    if (position < this.firstUncopiedPosition) this.firstUncopiedPosition = position
  }

  /** Returns false, without writing, when the write must be queued. */
  #tryWriteSync(bytes: Buffer, position: number): boolean {
    this.#beginChange(position)
    const writer = this.#writer
    const nowMs = writer.clock.monotonicMs()
    if (writer.mustQueue(nowMs)) return false
    this.#writeSync([bytes], position, nowMs)
    return true
  }

  #writeSync(buffers: readonly Buffer[], position: number, nowMs: number): void {
    const sizeBytes = this.#file.write(buffers, position)
    this.#writer.device.recordWrite(nowMs, sizeBytes)
  }

  #enqueueAppend(bytes: Buffer, position: number, isCoalesced: boolean): void {
    const block = this.#enqueueWrite(bytes, position, isCoalesced ? 'coalesced' : 'normal')
    this.#tail ??= new QueuedTail(position)
    if (block !== null) this.#tail.append(block, position)
    this.#tail.end = position + bytes.length
  }

  /**
   * Queues a copy of `bytes`. Returns the newly allocated block that holds the copy, or null if it
   * fit into the previous block.
   */
  #enqueueWrite(bytes: Buffer, position: number, kind: WriteKind): Buffer | null {
    const { writeAdmission, buffers } = this.#writer
    const needsSpace = kind !== 'rewrite'
    // Count the bytes against the log dir's limits on queued memory and disk space.
    if (kind === 'coalesced') writeAdmission.admitUnchecked(bytes.length)
    else writeAdmission.admit(bytes.length, this.path, needsSpace)
    if (this.#mergeableWrite?.end !== position || this.#mergeableWrite.needsSpace !== needsSpace) {
      this.#mergeableWrite = this.#enqueueNewWrite(position, kind)
    }
    return this.#mergeableWrite.add(
      bytes,
      buffers,
      kind === 'coalesced' ? COALESCING_BLOCK_BYTES : 0,
    )
  }

  #enqueueNewWrite(position: number, kind: WriteKind): QueuedWrite {
    const write = new QueuedWrite(position, kind !== 'rewrite')
    const begin = (): Buffer[] => {
      if (this.#mergeableWrite === write) this.#mergeableWrite = null
      return write.content()
    }
    const change: FileChange = {
      runSync: () => this.#writeSync(begin(), position, this.#writer.clock.monotonicMs()),
      runAsync: () => this.#withPinnedFile((file) => file.writeAsync(begin(), position)),
      isCoalesced: kind === 'coalesced',
    }
    this.#enqueue(change, write)
    return write
  }

  #truncationChange(sizeBytes: number): FileChange {
    return {
      runSync: () => this.#file.truncate(sizeBytes),
      runAsync: () => this.#withPinnedFile((file) => file.truncateAsync(sizeBytes)),
    }
  }

  /**
   * Makes or queues a change of the file's size, after which its content ends at position `end`.
   */
  #resize(end: number, change: FileChange): void {
    this.#beginChange(end)
    if (!this.#writer.mustQueue()) {
      change.runSync()
      return
    }
    this.#enqueue(change, null)
    this.#tail ??= new QueuedTail(end)
    this.#tail.truncate(end)
  }

  /** The memory of `write` is freed when the change is done. */
  #enqueue(change: FileChange, write: QueuedWrite | null): void {
    const writer = this.#writer
    writer.enqueue(change, () => {
      this.#queuedChanges -= 1
      if (this.#queuedChanges === 0) this.#tail = null
      if (write !== null) {
        this.#tail?.release(write.blocks)
        writer.writeAdmission.release(write.end - write.position, write.needsSpace)
        for (const block of write.blocks) writer.buffers.release(block)
      }
      this.#releaseHandleIfClosed()
    })
    this.#queuedChanges += 1
    this.#mergeableWrite = null
  }

  async #withPinnedFile<T>(call: (file: DiskFile) => Promise<T>): Promise<T> {
    const file = this.#file
    this.#cached.pins += 1
    try {
      return await call(file)
    } finally {
      this.#unpin()
    }
  }

  #unpin(): void {
    this.#cached.pins -= 1
    this.#releaseHandleIfClosed()
  }

  #releaseHandleIfClosed(): void {
    if (this.#isClosed && this.#cached.pins === 0) this.#writer.files.close(this.#cached)
  }

  #checkOpen(): void {
    if (!this.#isClosed) return
    throw new LogError('CLOSED', `Cannot use ${this.path}: it is no longer part of a log`)
  }
}

/** The bytes of one write that waits in the queue. They are copies, in blocks from a pool. */
class QueuedWrite {
  readonly position: number
  /** False if the write only rewrites existing bytes, and so needs no free disk space. */
  readonly needsSpace: boolean
  /** Where in the file the bytes end. */
  end: number
  /** A block may be longer than its content. */
  readonly blocks: Buffer[] = []
  /** The content of all blocks but the last. */
  readonly #earlierBlockContents: Buffer[] = []
  #lastBlockUsedBytes = 0

  constructor(position: number, needsSpace: boolean) {
    this.position = this.end = position
    this.needsSpace = needsSpace
  }

  /**
   * Appends a copy of `bytes`. Returns the newly allocated block, or null if the bytes fit into the
   * last block.
   */
  add(bytes: Buffer, pool: BufferPool, blockBytesMin: number): Buffer | null {
    this.end += bytes.length
    const last = this.blocks.at(-1)
    if (last !== undefined && this.#lastBlockUsedBytes + bytes.length <= last.length) {
      last.set(bytes, this.#lastBlockUsedBytes)
      this.#lastBlockUsedBytes += bytes.length
      return null
    }
    if (last !== undefined) this.#earlierBlockContents.push(this.#contentOf(last))
    const block = pool.take(Math.max(bytes.length, blockBytesMin))
    block.set(bytes)
    this.blocks.push(block)
    this.#lastBlockUsedBytes = bytes.length
    return block
  }

  /** All bytes, in order. */
  content(): Buffer[] {
    const last = this.blocks.at(-1)
    return last === undefined ? [] : [...this.#earlierBlockContents, this.#contentOf(last)]
  }

  #contentOf(last: Buffer): Buffer {
    return last.length === this.#lastBlockUsedBytes
      ? last
      : last.subarray(0, this.#lastBlockUsedBytes)
  }
}
