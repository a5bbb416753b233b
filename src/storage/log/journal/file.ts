/**
 * File I/O of the commit journal: a preallocated write-ahead file, shared by all logs of a log dir.
 * After a header page, the file is a ring buffer of frames, and each frame is one durable write. A
 * frame's "logical position" is the byte position that it would have if the ring never wrapped.
 */
import { present, uuidToBytes } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { DiskError } from '#foundation/io'
import type { AsyncDisk, DirectFile, DiskFile } from '#foundation/io'
import type { DirWriter } from '../disk/dir-writer.ts'
import { closedError } from '../log-state.ts'
import type { LogDirContext } from '../log-state.ts'
import { JOURNAL_FILE } from '../names.ts'
import { encodeHeader, PAGE_BYTES, filePositionOf } from './format.ts'
import type { FramePositions, JournalHeader } from './format.ts'
import { JournalRing } from './ring.ts'

/** The largest single write while a journal file is preallocated or copied. */
export const WRITE_BYTES_MAX = 1024 * 1024
/** A ring of up to this size causes no fsync that is long enough to be worth dividing. */
export const SMALL_RING_BYTES = 4 * 1024 * 1024
/**
 * Preallocation of a larger ring fsyncs after this many bytes, because commits on the same device
 * wait behind all that an fsync writes. A cloud's volume of 125 MB a second takes 4 ms for them.
 */
const FSYNC_INTERVAL_BYTES = 512 * 1024
/** A ring is preallocated in about this many writes, within the limits on the write size. */
const PREALLOCATION_WRITES = 128
const PREALLOCATION_WRITE_BYTES_MIN = 32 * 1024

/**
 * The write size for preallocating a ring. Linux sizes the folios (groups of pages) of the page
 * cache by the writes that first filled them, and each later write and fsync iterates over all
 * blocks of its folio. So a small ring is preallocated with small writes. A large ring gets large
 * writes: its frames are large, and large frames are written faster to large folios. Large writes
 * also keep the number of preallocation writes low.
 */
function preallocationWriteBytes(ringBytes: number): number {
  const writeBytes = 2 ** Math.ceil(Math.log2(ringBytes / PREALLOCATION_WRITES))
  return Math.min(WRITE_BYTES_MAX, Math.max(PREALLOCATION_WRITE_BYTES_MIN, writeBytes))
}

export function journalPath(dirPath: string): string {
  return `${dirPath}/${JOURNAL_FILE}`
}

/** The temp file that replaces the journal at the end of a resize. A replay never reads it. */
export function resizeTempFilePath(dirPath: string): string {
  return `${journalPath(dirPath)}.part`
}

interface FileHandles {
  readonly file: DiskFile
  /**
   * A second descriptor for direct I/O. Null until it is open, or if the disk does not support
   * direct writes.
   */
  direct: DirectFile | null
  /**
   * A third one, because a direct file has one write at a time. The two swap places when frames
   * overlap. Undefined until that is first wanted.
   */
  spare?: DirectFile | null
}

/** The active journal file of a log dir. */
export class JournalFile {
  readonly path: string
  readonly id: Uuid
  /** The encoded `id`, which each frame header contains. */
  readonly idBytes: Buffer
  readonly ring: JournalRing
  readonly #writer: DirWriter
  /** Opened lazily, at the first read or write. */
  #handles: FileHandles | null = null
  #isClosed = false
  /** The frame in flight has reached its fsync. To catch that call's error would cost each commit a promise. */
  #isSyncing = false
  #isLastWriteDirect = false

  /** Creates an empty journal that survives a power loss. Rejects with DiskError. */
  static async create(logDir: LogDirContext, header: JournalHeader): Promise<JournalFile> {
    await writeEmptyJournal(logDir.disk, journalPath(logDir.path), header)
    await logDir.disk.syncDirectory(logDir.path)
    return new JournalFile(logDir, header)
  }

  private constructor({ path, writer }: LogDirContext, { id, ringBytes }: JournalHeader) {
    this.path = journalPath(path)
    this.id = id
    this.idBytes = uuidToBytes(id)
    this.ring = new JournalRing(ringBytes)
    this.#writer = writer
  }

  /**
   * Whether a frame can be written while the last one is in flight. Only direct writes can: the
   * kernel reports a failed write-back to only one of two fsyncs, and the other would succeed.
   */
  canOverlap(): boolean {
    const handles = this.#handles
    if (handles === null || !this.#isLastWriteDirect) return false
    if (handles.spare === undefined) this.#openDirect(handles, 'spare')
    return handles.spare !== null
  }

  /**
   * Writes a frame durably. Calls `done` with null on success, or with the error. If `isBlocking`,
   * the I/O blocks the event loop, and `done` is called before this method returns.
   */
  writeFrame(
    frame: Buffer,
    { logicalPosition, overlapsPrevious }: FramePositions,
    isBlocking: boolean,
    done: (error: unknown) => void,
  ): void {
    const position = filePositionOf(logicalPosition, this.ring.ringBytes)
    let pendingWrite: Promise<unknown> | null = null
    try {
      if (isBlocking) this.#writeBlocking(frame, position)
      else pendingWrite = this.#writeAsync(frame, position, overlapsPrevious)
    } catch (error) {
      return done(error)
    }
    if (pendingWrite === null) return done(null)
    const { device, queue } = this.#writer
    const { addedCount } = queue
    // 'inPlace': the write overwrites preallocated blocks, so its fsync commits no file metadata.
    const endSync = device.beginSync('inPlace')
    const onWritten = (error: unknown): void => {
      endSync()
      // Also wait for the segment writes that are still in the log dir's write queue. If the
      // process is killed after the acknowledgement, a program that does not replay the journal
      // (such as Apache Kafka) must find the frame's bytes in the segments.
      if (error === null && queue.doneCount < addedCount)
        queue.drained().then(() => done(null), done)
      else done(error)
    }
    pendingWrite.then(
      () => onWritten(null),
      (error: unknown) => onWritten(this.#isSyncing ? asSyncError(error) : error),
    )
  }

  /**
   * Fills `target` from the ring at `logicalPosition`, off the event loop. Rejects with DiskError,
   * or LogError CLOSED.
   */
  async read(target: Buffer, logicalPosition: number): Promise<void> {
    const position = filePositionOf(logicalPosition, this.ring.ringBytes)
    await this.#writer.device.readPermits.run(() =>
      this.#openHandles().file.readAsync(target, position),
    )
  }

  /** Closes the descriptors. The next use reopens the path, which by then may be a new file. */
  closeDescriptors(): void {
    this.#handles?.direct?.close()
    this.#handles?.spare?.close()
    this.#handles?.file.close()
    this.#handles = null
  }

  close(): void {
    this.#isClosed = true
    this.closeDescriptors()
  }

  #writeBlocking(frame: Buffer, position: number): void {
    const { waits } = this.#writer.device
    const startedMs = waits.begin()
    try {
      this.#writeAndSyncNow(frame, position)
    } finally {
      waits.endBlockingFlush(startedMs)
    }
  }

  #writeAndSyncNow(frame: Buffer, position: number): void {
    const { file, direct } = this.#openHandles()
    if (direct !== null) return direct.write(frame, position)
    file.write([frame], position)
    try {
      file.syncNow()
    } catch (error) {
      throw asSyncError(error)
    }
  }

  #writeAsync(frame: Buffer, position: number, overlaps: boolean): Promise<void> {
    const handles = this.#openHandles()
    if (overlaps) {
      const spare = present(handles.spare, 'only direct writes to the journal overlap')
      handles.spare = handles.direct
      handles.direct = spare
    }
    const { file, direct } = handles
    this.#isSyncing = false
    this.#isLastWriteDirect = direct !== null
    if (direct !== null) return direct.writeAsync(frame, position)
    const { clock, device } = this.#writer
    const sync = (): Promise<void> => {
      this.#isSyncing = true
      return file.sync()
    }
    const nowMs = clock.monotonicMs()
    if (this.#writer.mustQueueSegmentAppend(nowMs))
      return file.writeAsync([frame], position).then(sync)
    device.recordWrite(nowMs, file.write([frame], position))
    return sync()
  }

  #openHandles(): FileHandles {
    if (this.#isClosed) throw closedError(this.path)
    if (this.#handles !== null) return this.#handles
    const file = this.#writer.files.disk.open(this.path, 'write')
    const handles: FileHandles = { file, direct: null }
    this.#openDirect(handles, 'direct')
    return (this.#handles = handles)
  }

  #openDirect(handles: FileHandles, role: 'direct' | 'spare'): void {
    handles[role] = null
    void handles.file.openDirect?.().then((direct) => {
      if (this.#handles === handles) handles[role] = direct
      else direct?.close()
    })
  }
}

/**
 * ENOSPC from a write is recoverable. ENOSPC from fsync means that data was lost, so report it as
 * an I/O error.
 */
function asSyncError(error: unknown): unknown {
  const isFull = error instanceof DiskError && error.code === 'NO_SPACE'
  return isFull ? new DiskError('IO', 'sync', error.path, error.cause) : error
}

/**
 * Creates a journal file off the event loop: one header page, followed by the ring. Zero-fills and
 * fsyncs the whole ring, so that later writes change no file metadata. Does not fsync the parent
 * directory. Returns false if it was cancelled, or rejects with DiskError: the partial file is then
 * not a valid journal.
 */
export async function writeEmptyJournal(
  disk: AsyncDisk,
  path: string,
  header: JournalHeader,
  isCancelled = (): boolean => false,
): Promise<boolean> {
  const file = await disk.openAsync(path, 'create')
  try {
    await file.writeAsync([encodeHeader(header)], 0)
    const zeros = Buffer.alloc(preallocationWriteBytes(header.ringBytes))
    const isLarge = header.ringBytes > SMALL_RING_BYTES
    for (let at = 0; at < header.ringBytes; at += zeros.length) {
      if (isCancelled()) return false
      if (isLarge && at > 0 && at % FSYNC_INTERVAL_BYTES === 0) await file.sync()
      await file.writeAsync([zeros.subarray(0, header.ringBytes - at)], PAGE_BYTES + at)
    }
    await file.sync()
    return true
  } finally {
    file.close()
  }
}

/** Removes the temp file of an interrupted resize, if there is one. Rejects with DiskError. */
export async function removeResizeTempFile(disk: AsyncDisk, dirPath: string): Promise<void> {
  if (disk.exists(resizeTempFilePath(dirPath))) await disk.removeAsync(resizeTempFilePath(dirPath))
}

/** Durably removes the journal, if there is one. Rejects with DiskError. */
export async function removeJournal(disk: AsyncDisk, dirPath: string): Promise<void> {
  if (!disk.exists(journalPath(dirPath))) return
  await disk.removeAsync(journalPath(dirPath))
  await disk.syncDirectory(dirPath)
}
