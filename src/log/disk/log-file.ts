import { assert } from '../../base/index.ts'
import { writeWholeFile } from '../../io/index.ts'
import type { DiskFile } from '../../io/index.ts'
import { LogError } from '../errors.ts'
import type { SyncKind } from './device.ts'
import type { Change, DirWriter } from './dir-writer.ts'
import type { CachedFile } from './file-cache.ts'
import { Tail } from './tail.ts'

const NO_BYTES = Buffer.alloc(0)

interface QueuedWrite {
  readonly buffers: Buffer[]
  readonly needsSpace: boolean
  end: number
}

/**
 * A file that an open log changes without waiting: a segment, an index, the journal. Changes go
 * through the log dir's writer. While some are queued, reads get the file's end from memory.
 *
 * Only one LogFile at a time may use a path. All methods throw DiskError.
 */
export class LogFile {
  readonly path: string
  /** For a move between log dirs, which raises it. Every change lowers it to its position. */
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
    if (this.#writeNow(bytes, position)) return
    const copy = this.#enqueueWrite(bytes, position)
    this.#tail ??= new Tail(position)
    this.#tail.append(copy, position)
  }

  /** Writes over older content. Reads may return the old bytes until the next {@link sync}. */
  overwrite(bytes: Buffer, position: number): void {
    if (!this.#writeNow(bytes, position)) this.#enqueueWrite(bytes, position)
  }

  /** Like {@link overwrite}, for bytes that the file has already. So a full disk has room for them. */
  rewrite(bytes: Buffer, position: number): void {
    if (!this.#writeNow(bytes, position)) this.#enqueueWrite(bytes, position, false)
  }

  /** Fills `target` and returns the bytes read: fewer only at the end of the file. */
  read(target: Uint8Array, position: number): number {
    this.#checkOpen()
    if (this.#tail === null) return this.#file.read(target, position)
    const { front, sizeBytes } = this.#tail.read(target, position)
    const count = front.length === 0 ? 0 : this.#file.read(front, position)
    return count < front.length ? count : sizeBytes
  }

  /** Like {@link read}, off the loop. */
  async readLater(target: Uint8Array, position: number): Promise<number> {
    this.#checkOpen()
    const { front = target, sizeBytes = target.length } = this.#tail?.read(target, position) ?? {}
    if (front.length === 0) return sizeBytes
    const { reads } = this.#writer.device
    const count = await this.#pinned((file) => reads.run(() => file.readLater(front, position)))
    return count < front.length ? count : sizeBytes
  }

  /** Makes all earlier changes durable (fdatasync). */
  async sync(kind?: SyncKind): Promise<void> {
    const { queue, device } = this.#writer
    if (!queue.isEmpty) await queue.drained()
    // The file opens only at its turn, so that thousands of waiting syncs hold no descriptors.
    await device.sync(() => {
      this.#checkOpen()
      return this.#pinned((file) => file.sync())
    }, kind)
  }

  /** Like {@link sync}, but blocks the loop. Only for a writer that never queues. */
  syncNow(): void {
    this.#checkOpen()
    assert(this.#queuedChanges === 0, 'a blocking sync cannot wait for queued changes')
    this.#file.syncNow()
  }

  /**
   * Gives the path up: from now on it may be missing or belong to another file. Queued changes
   * still happen. Later calls throw LogError CLOSED, which does not count against the disk.
   */
  close(): void {
    this.#isClosed = true
    this.#releaseIfClosed()
  }

  get #file(): DiskFile {
    return this.#writer.files.use(this.#cached)
  }

  /** Returns false, without writing, when the write must be queued. */
  #writeNow(bytes: Buffer, position: number): boolean {
    this.#checkOpen()
    if (position < this.copiedBytes) this.copiedBytes = position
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

  /** Queues a copy of `bytes` and returns it. */
  #enqueueWrite(bytes: Buffer, position: number, needsSpace = true): Buffer {
    this.#writer.budget.reserve(bytes.length, this.path, needsSpace)
    const copy = this.#writer.buffers.take(bytes.length)
    copy.set(bytes)
    if (this.#joinable?.end !== position || this.#joinable.needsSpace !== needsSpace) {
      this.#joinable = this.#newWrite(position, needsSpace)
    }
    this.#joinable.buffers.push(copy)
    this.#joinable.end += copy.length
    return copy
  }

  #newWrite(position: number, needsSpace: boolean): QueuedWrite {
    const write: QueuedWrite = { buffers: [], needsSpace, end: position }
    const begin = (): Buffer[] => {
      if (this.#joinable === write) this.#joinable = null
      return write.buffers
    }
    const change: Change = {
      onLoop: () => this.#writeOnLoop(begin(), position, this.#writer.clock.monotonicMs()),
      offLoop: () => this.#pinned((file) => file.writeLater(begin(), position)),
    }
    this.#enqueue(change, write.buffers, needsSpace)
    return write
  }

  #truncation(sizeBytes: number): Change {
    return {
      onLoop: () => this.#file.truncate(sizeBytes),
      offLoop: () => this.#pinned((file) => file.truncateLater(sizeBytes)),
    }
  }

  /** Makes a change after which the content ends at `end`. */
  #resize(end: number, change: Change): void {
    this.#checkOpen()
    if (end < this.copiedBytes) this.copiedBytes = end
    if (!this.#writer.mustQueue()) {
      change.onLoop()
      return
    }
    this.#enqueue(change, [])
    this.#tail ??= new Tail(end)
    this.#tail.truncate(end)
  }

  /** `copies` go back to the pool when the change is done. */
  #enqueue(change: Change, copies: readonly Buffer[], needsSpace = true): void {
    const writer = this.#writer
    writer.enqueue(change, () => {
      this.#queuedChanges -= 1
      if (this.#queuedChanges === 0) this.#tail = null
      this.#tail?.release(copies)
      for (const copy of copies) {
        writer.budget.release(copy.length, needsSpace)
        writer.buffers.give(copy)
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
      this.#cached.pins -= 1
      this.#releaseIfClosed()
    }
  }

  #releaseIfClosed(): void {
    if (this.#isClosed && this.#cached.pins === 0) this.#writer.files.close(this.#cached)
  }

  #checkOpen(): void {
    if (!this.#isClosed) return
    throw new LogError('CLOSED', `Cannot use ${this.path}: it is no longer part of a log`)
  }
}
