/** The file of a commit journal: creating it, writing its frames durably, and removing it. */
import { uuidToBytes } from '../../base/index.ts'
import type { Uuid } from '../../base/index.ts'
import { DiskError } from '../../io/index.ts'
import type { AsyncDisk, DirectFile, DiskFile } from '../../io/index.ts'
import type { DirWriter } from '../disk/dir-writer.ts'
import { closedError } from '../log-state.ts'
import type { LogEnv } from '../log-state.ts'
import { JOURNAL_FILE } from '../names.ts'
import { encodeHeader, PAGE_BYTES, filePositionOf } from './format.ts'
import type { JournalHeader } from './format.ts'
import { JournalRing } from './ring.ts'

/** The largest write to a new file. */
export const WRITE_BYTES_MAX = 1024 * 1024
/** A new file is synced in steps of this size, because commits wait while the device writes one. */
const FSYNC_INTERVAL_BYTES = 4 * WRITE_BYTES_MAX
const PREALLOCATION_WRITES = 128
const PREALLOCATION_WRITE_BYTES_MIN = 32 * 1024

/**
 * Linux caches a file in pieces (folios) as large as the writes that filled it, and each later write
 * and sync walks over all blocks of its piece. So a small ring is filled in small steps. A large
 * ring takes large frames, which are faster in large pieces, and its steps must stay few.
 */
function preallocationWriteBytes(ringBytes: number): number {
  const writeBytes = 2 ** Math.ceil(Math.log2(ringBytes / PREALLOCATION_WRITES))
  return Math.min(WRITE_BYTES_MAX, Math.max(PREALLOCATION_WRITE_BYTES_MIN, writeBytes))
}

export function journalPath(dirPath: string): string {
  return `${dirPath}/${JOURNAL_FILE}`
}

/** The file that is about to replace a growing journal. A replay never reads it. */
export function resizeTempPath(dirPath: string): string {
  return `${journalPath(dirPath)}.part`
}

interface Handles {
  readonly file: DiskFile
  /** Null until it is open, and where the disk has no direct writes. */
  direct: DirectFile | null
}

/** The journal file that takes frames. */
export class JournalFile {
  readonly path: string
  readonly id: Uuid
  /** The id as each frame repeats it. */
  readonly idBytes: Buffer
  readonly ring: JournalRing
  readonly #writer: DirWriter
  /** Null until the file is used. */
  #handles: Handles | null = null
  #isClosed = false

  /** Creates an empty journal that survives a power cut. Rejects with DiskError. */
  static async create(logDir: LogEnv, header: JournalHeader): Promise<JournalFile> {
    await writeEmptyJournal(logDir.disk, journalPath(logDir.path), header)
    await logDir.disk.syncDirectory(logDir.path)
    return new JournalFile(logDir, header)
  }

  private constructor({ path, writer }: LogEnv, { id, ringBytes }: JournalHeader) {
    this.path = journalPath(path)
    this.id = id
    this.idBytes = uuidToBytes(id)
    this.ring = new JournalRing(ringBytes)
    this.#writer = writer
  }

  /**
   * Calls `done` with null when the frame survives a power cut, or else with the error. With
   * `isBlocking` the event loop waits for the device, and `done` is called before this returns.
   */
  writeFrame(
    frame: Buffer,
    logicalPosition: number,
    isBlocking: boolean,
    done: (error: unknown) => void,
  ): void {
    const position = filePositionOf(logicalPosition, this.ring.ringBytes)
    let writing: Promise<unknown> | null = null
    try {
      if (isBlocking) this.#writeBlocking(frame, position)
      else writing = this.#writeAsync(frame, position)
    } catch (error) {
      return done(error)
    }
    if (writing === null) return done(null)
    const { device, queue } = this.#writer
    const { addedCount } = queue
    const syncEnded = device.beginSync('inPlace')
    const onWritten = (error: unknown): void => {
      syncEnded()
      // The frame's bytes must be in the segments too, for a reader that ignores the journal.
      if (error === null && queue.doneCount < addedCount)
        queue.drained().then(() => done(null), done)
      else done(error)
    }
    writing.then(() => onWritten(null), onWritten)
  }

  /**
   * Reads frames from `number` on, off the event loop. Rejects with DiskError, or LogError CLOSED.
   */
  async read(target: Buffer, logicalPosition: number): Promise<void> {
    const position = filePositionOf(logicalPosition, this.ring.ringBytes)
    await this.#writer.device.readPermits.run(() =>
      this.#openHandles().file.readAsync(target, position),
    )
  }

  /** Closes the descriptors. The next use opens the file that has the path then. */
  closeDescriptors(): void {
    this.#handles?.direct?.close()
    this.#handles?.file.close()
    this.#handles = null
  }

  close(): void {
    this.#isClosed = true
    this.closeDescriptors()
  }

  #writeBlocking(frame: Buffer, position: number): void {
    const { file, direct } = this.#openHandles()
    if (direct !== null) return direct.write(frame, position)
    file.write([frame], position)
    try {
      file.syncNow()
    } catch (error) {
      throwSyncError(error)
    }
  }

  #writeAsync(frame: Buffer, position: number): Promise<void> {
    const { file, direct } = this.#openHandles()
    if (direct !== null) return direct.writeAsync(frame, position)
    const { clock, device } = this.#writer
    const sync = (): Promise<void> => file.sync().catch(throwSyncError)
    const nowMs = clock.monotonicMs()
    if (this.#writer.mustQueueBatches(nowMs)) return file.writeAsync([frame], position).then(sync)
    device.recordWrite(nowMs, file.write([frame], position))
    return sync()
  }

  #openHandles(): Handles {
    if (this.#isClosed) throw closedError(this.path)
    if (this.#handles !== null) return this.#handles
    const file = this.#writer.files.disk.open(this.path, 'write')
    const handles: Handles = { file, direct: null }
    void file.openDirect?.().then((direct) => {
      if (this.#handles === handles) handles.direct = direct
      else direct?.close()
    })
    return (this.#handles = handles)
  }
}

/** A write that finds the disk full does no harm. A sync that does has lost data. */
function throwSyncError(error: unknown): never {
  const isFull = error instanceof DiskError && error.code === 'NO_SPACE'
  throw isFull ? new DiskError('IO', 'sync', error.path, error.cause) : error
}

/**
 * Creates a journal file off the event loop: one header page, and the ring that flushes write into.
 * Writes and syncs the whole ring, so that later writes change no file metadata, but does not sync
 * the name. Rejects with DiskError, and the partial file is then not a valid journal.
 */
export async function writeEmptyJournal(
  disk: AsyncDisk,
  path: string,
  header: JournalHeader,
): Promise<void> {
  const file = await disk.openAsync(path, 'create')
  try {
    await file.writeAsync([encodeHeader(header)], 0)
    const zeros = Buffer.alloc(preallocationWriteBytes(header.ringBytes))
    for (let at = 0; at < header.ringBytes; at += zeros.length) {
      if (at > 0 && at % FSYNC_INTERVAL_BYTES === 0) await file.sync()
      await file.writeAsync([zeros.subarray(0, header.ringBytes - at)], PAGE_BYTES + at)
    }
    await file.sync()
  } finally {
    file.close()
  }
}

/** Removes what an interrupted growth has left, if anything. Rejects with DiskError. */
export async function removeResizeTempFile(disk: AsyncDisk, dirPath: string): Promise<void> {
  if (disk.exists(resizeTempPath(dirPath))) await disk.removeAsync(resizeTempPath(dirPath))
}

/** Durably removes the journal, if there is one. Rejects with DiskError. */
export async function removeJournal(disk: AsyncDisk, dirPath: string): Promise<void> {
  if (!disk.exists(journalPath(dirPath))) return
  await disk.removeAsync(journalPath(dirPath))
  await disk.syncDirectory(dirPath)
}
