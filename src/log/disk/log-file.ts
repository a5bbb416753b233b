import type { BufferPool } from '../../base/index.ts'
import { writeWholeFile } from '../../io/index.ts'
import type { DiskFile } from '../../io/index.ts'
import { LogError } from '../errors.ts'
import type { Change, DirWriter } from './dir-writer.ts'
import type { CachedFile } from './file-cache.ts'
import { Tail } from './tail.ts'

const NO_BYTES = Buffer.alloc(0)

/** A longer append gains less from sharing a write than its copy costs. */
const GATHERED_BYTES_MAX = 32 * 1024
/** Gathered appends are copied side by side, into blocks of at least this size. */
const GATHERING_BLOCK_BYTES = 8 * 1024

/** `repeated`: the file has these bytes already. `gathered`: it waits only for others to join it. */
type WriteKind = 'fresh' | 'repeated' | 'gathered'

/**
 * A file that an open log changes without waiting: a segment or an index. Changes go
 * through the log dir's writer. While some are queued, reads get the file's end from memory.
 *
 * Only one LogFile at a time may use a path. All methods throw DiskError.
 */
export class LogFile {
  readonly path: string
  /**
   * A move between log dirs has copied the file up to this position. The move raises it, and every
   * change lowers it to the position of that change.
   */
  copiedBytes = 0
  readonly #writer: DirWriter
  readonly #cached: CachedFile
  #queuedChanges = 0
  /** Null while the page cache has the whole file. */
  #tail: Tail | null = null
  /** The newest queued change, if it is a write that has not begun. An adjacent write joins it. */
  #joinable: QueuedWrite | null = null
  #isClosed = false

  constructor(writer: DirWriter, path: string) {
    this.path = path
    this.#writer = writer
    this.#cached = { path, open: null, isRecent: false, pins: 0 }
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
      creates: this.path,
      onLoop: () => {
        const file = files.use(this.#cached, 'create')
        // ext4 starts to flush a file at its close if it was ever truncated to 0 (`auto_da_alloc`).
        if (file.size() > 0) file.truncate(0)
      },
      offLoop: () => writeWholeFile(files.disk, this.path, NO_BYTES),
    })
  }

  truncate(sizeBytes: number): void {
    this.#resize(sizeBytes, this.#truncation(sizeBytes))
  }

  /** Extends an empty file with zeros, which appends then replace. */
  preallocate(sizeBytes: number): void {
    this.#resize(0, this.#truncation(sizeBytes))
  }

  /** Writes at `position`, where the content ends. The caller may reuse `bytes` afterwards. */
  append(bytes: Buffer, position: number): void {
    if (!this.#writeNow(bytes, position)) this.#enqueueAppend(bytes, position, false)
  }

  /**
   * Like {@link append}, for a segment's batches. They depend on no other segment's, so they need
   * not queue behind those.
   *
   * @param nowMs the monotonic time, just read
   * @param expectsMore more appends are likely in this turn of the event loop, and may share the
   *   write
   */
  appendBatches(bytes: Buffer, position: number, nowMs: number, expectsMore: boolean): void {
    this.#beginChange(position)
    const writer = this.#writer
    if (writer.mustQueueBatches(nowMs)) return this.#enqueueAppend(bytes, position, false)
    // Only an immediate write can refuse its batch, so gather only if the write cannot run out of
    // descriptors or disk space.
    const gathers =
      expectsMore &&
      bytes.length <= GATHERED_BYTES_MAX &&
      this.#cached.open !== null &&
      writer.mayGather(bytes.length)
    if (gathers || this.hasQueuedChanges) this.#enqueueAppend(bytes, position, gathers)
    else this.#writeOnLoop([bytes], position, nowMs)
  }

  /** Writes over older content. Reads may return the old bytes until the next {@link sync}. */
  overwrite(bytes: Buffer, position: number): void {
    if (!this.#writeNow(bytes, position)) this.#enqueueWrite(bytes, position, 'fresh')
  }

  /** Like {@link overwrite}, for bytes that the file has already. So a full disk has room for them. */
  rewrite(bytes: Buffer, position: number): void {
    if (!this.#writeNow(bytes, position)) this.#enqueueWrite(bytes, position, 'repeated')
  }

  /** Fills `target` and returns the bytes read: fewer only at the end of the file. */
  read(target: Uint8Array, position: number): number {
    this.#checkOpen()
    if (this.#tail === null) return this.#file.read(target, position)
    const { front, sizeBytes } = this.#tail.read(target, position)
    const count = front.length === 0 ? 0 : this.#file.read(front, position)
    return count < front.length ? count : sizeBytes
  }

  /** Like {@link read}, off the event loop. Throws at once if the file cannot be opened. */
  readAsync(target: Uint8Array, position: number): Promise<number> {
    this.#checkOpen()
    const { front = target, sizeBytes = target.length } = this.#tail?.read(target, position) ?? {}
    if (front.length === 0) return Promise.resolve(sizeBytes)
    const { reads } = this.#writer.device
    const file = this.#file
    this.#cached.pins += 1
    // No `async`: every Fetch of old records comes through here, and would pay for six promises.
    const succeed = (count: number): number => {
      reads.release()
      this.#unpin()
      return count < front.length ? count : sizeBytes
    }
    const fail = (error: unknown): never => {
      reads.release()
      this.#unpin()
      throw error
    }
    const read = (): Promise<number> => file.readAsync(front, position).then(succeed, fail)
    return reads.acquire()?.then(read) ?? read()
  }

  /** Makes all earlier changes durable (fdatasync). */
  async sync(): Promise<void> {
    const { queue, device } = this.#writer
    if (!queue.isEmpty) await queue.drained()
    // The file is opened only when the sync begins, so that thousands of waiting syncs hold no
    // descriptors.
    await device.sync(() => {
      this.#checkOpen()
      return this.#pinned((file) => file.sync())
    })
  }

  /**
   * Closes the file for good: from now on its path may be missing or belong to another file. Queued
   * changes still happen. Later calls throw LogError CLOSED, which does not take the log dir
   * offline.
   */
  close(): void {
    this.#isClosed = true
    this.#releaseIfClosed()
  }

  get #file(): DiskFile {
    return this.#writer.files.use(this.#cached)
  }

  #beginChange(position: number): void {
    this.#checkOpen()
    if (position < this.copiedBytes) this.copiedBytes = position
  }

  /** Returns false, without writing, when the write must be queued. */
  #writeNow(bytes: Buffer, position: number): boolean {
    this.#beginChange(position)
    const writer = this.#writer
    const nowMs = writer.clock.monotonicMs()
    if (writer.mustQueue(nowMs)) return false
    this.#writeOnLoop([bytes], position, nowMs)
    return true
  }

  #writeOnLoop(buffers: readonly Buffer[], position: number, nowMs: number): void {
    const sizeBytes = this.#file.write(buffers, position)
    this.#writer.device.noteWrite(nowMs, sizeBytes)
  }

  #enqueueAppend(bytes: Buffer, position: number, isGathered: boolean): void {
    const block = this.#enqueueWrite(bytes, position, isGathered ? 'gathered' : 'fresh')
    this.#tail ??= new Tail(position)
    if (block !== null) this.#tail.append(block, position)
    this.#tail.end = position + bytes.length
  }

  /** Queues a copy of `bytes`. Returns the block that begins with it, or null if it joins one. */
  #enqueueWrite(bytes: Buffer, position: number, kind: WriteKind): Buffer | null {
    const { budget, buffers } = this.#writer
    const needsSpace = kind !== 'repeated'
    if (kind === 'gathered') budget.reserveCovered(bytes.length)
    else budget.reserve(bytes.length, this.path, needsSpace)
    if (this.#joinable?.end !== position || this.#joinable.needsSpace !== needsSpace) {
      this.#joinable = this.#newWrite(position, kind)
    }
    return this.#joinable.add(bytes, buffers, kind === 'gathered' ? GATHERING_BLOCK_BYTES : 0)
  }

  #newWrite(position: number, kind: WriteKind): QueuedWrite {
    const write = new QueuedWrite(position, kind !== 'repeated')
    const begin = (): Buffer[] => {
      if (this.#joinable === write) this.#joinable = null
      return write.content()
    }
    const change: Change = {
      onLoop: () => this.#writeOnLoop(begin(), position, this.#writer.clock.monotonicMs()),
      offLoop: () => this.#pinned((file) => file.writeAsync(begin(), position)),
      isGathered: kind === 'gathered',
    }
    this.#enqueue(change, write)
    return write
  }

  #truncation(sizeBytes: number): Change {
    return {
      onLoop: () => this.#file.truncate(sizeBytes),
      offLoop: () => this.#pinned((file) => file.truncateAsync(sizeBytes)),
    }
  }

  /** Makes a change after which the content ends at `end`. */
  #resize(end: number, change: Change): void {
    this.#beginChange(end)
    if (!this.#writer.mustQueue()) {
      change.onLoop()
      return
    }
    this.#enqueue(change, null)
    this.#tail ??= new Tail(end)
    this.#tail.truncate(end)
  }

  /** The memory of `write` is freed when the change is done. */
  #enqueue(change: Change, write: QueuedWrite | null): void {
    const writer = this.#writer
    writer.enqueue(change, () => {
      this.#queuedChanges -= 1
      if (this.#queuedChanges === 0) this.#tail = null
      if (write !== null) {
        this.#tail?.release(write.blocks)
        writer.budget.release(write.end - write.position, write.needsSpace)
        for (const block of write.blocks) writer.buffers.give(block)
      }
      this.#releaseIfClosed()
    })
    this.#queuedChanges += 1
    this.#joinable = null
  }

  async #pinned<T>(call: (file: DiskFile) => Promise<T>): Promise<T> {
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
    this.#releaseIfClosed()
  }

  #releaseIfClosed(): void {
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
  /** False if the file has these bytes already, so that a full disk has room for them. */
  readonly needsSpace: boolean
  /** Where in the file the bytes end. */
  end: number
  /** A block may be longer than its content. */
  readonly blocks: Buffer[] = []
  /** The content of all blocks but the last. */
  readonly #filled: Buffer[] = []
  #lastBytes = 0

  constructor(position: number, needsSpace: boolean) {
    this.position = this.end = position
    this.needsSpace = needsSpace
  }

  /** Copies `bytes` to the end. Returns the block that this has begun, or null if they fit the last. */
  add(bytes: Buffer, pool: BufferPool, blockBytesMin: number): Buffer | null {
    this.end += bytes.length
    const last = this.blocks.at(-1)
    if (last !== undefined && this.#lastBytes + bytes.length <= last.length) {
      last.set(bytes, this.#lastBytes)
      this.#lastBytes += bytes.length
      return null
    }
    if (last !== undefined) this.#filled.push(this.#contentOf(last))
    const block = pool.take(Math.max(bytes.length, blockBytesMin))
    block.set(bytes)
    this.blocks.push(block)
    this.#lastBytes = bytes.length
    return block
  }

  /** All bytes, in order. */
  content(): Buffer[] {
    const last = this.blocks.at(-1)
    return last === undefined ? [] : [...this.#filled, this.#contentOf(last)]
  }

  #contentOf(last: Buffer): Buffer {
    return last.length === this.#lastBytes ? last : last.subarray(0, this.#lastBytes)
  }
}
