/**
 * Keeps an embedded log able to free space on a full disk. Removing a reader, trimming and opening
 * all write small files, so the file `highwater.reserve` reserves space for those files. Records
 * never use that space: appends are refused until the reserve file has its full size again.
 *
 * A log gets its reserve only once its records and snapshots are larger than the reserve, because a
 * program may keep thousands of small logs.
 *
 * Unlike a broker's reserve (`disk/reserve.ts`), this reserve has no timer, and no append waits for
 * statfs.
 */
import { DiskError, ForwardingDisk } from '#foundation/io'
import type { Disk, DiskFile, DiskSpace, OpenMode } from '#foundation/io'
import {
  diskWithReserve,
  DURABLE_END_FILE,
  JOURNAL_FILE,
  LogError,
  removeDeletedFiles,
  RESERVE_FILE,
  rollPast,
} from '#storage/log'
import type { PartitionLog } from '#storage/log'
import type { LogIo } from '#libraries/state-machine'

const RESERVE_BYTES = 256 * 1024
const DISK_FRACTION_MAX = 1 / 16
const NEARLY_FULL_BYTES = 16 * 1024 * 1024
/** After a write has taken space from the reserve, appends wait this long before they refill it. */
const REFILL_PAUSE_MS = 1_000

export class Reserve {
  /**
   * The log's disk. If a write finds it full, the reserve gives up space, unless the write is for
   * records.
   */
  readonly disk: Disk
  readonly #io: LogIo
  readonly #path: string
  readonly #file: string
  /** 0 while the log needs no reserve. */
  #targetBytes = 0
  #isShort = false
  #refillDueMs = 0
  #measureLog = (): number => 0
  /** How much a log without a reserve may grow before it is measured again. */
  #headroomBytes = Infinity

  constructor(io: LogIo, path: string) {
    this.#io = io
    this.#path = path
    this.#file = `${path}/${RESERVE_FILE}`
    const drawing = diskWithReserve(io.disk, {
      releaseSpace: (sizeBytes) => this.#release(sizeBytes),
      releaseSpaceAsync: async (sizeBytes) => this.#release(sizeBytes),
    })
    this.disk = new DrawingDisk(io.disk, drawing, () => {
      // Take what the replaced file has freed, before another program does.
      if (this.#isShort) this.#refill()
    })
  }

  /**
   * Call it under the directory's lock. A small log gives up the reserve that it has from earlier.
   *
   * @param measureLog returns the size of the records and snapshots, or throws DiskError
   */
  open(measureLog: () => number): void {
    this.#measureLog = measureLog
    this.#takeIfLarge(0)
    if (this.#targetBytes > 0) return
    this.#isShort = false
    try {
      if (this.#io.disk.exists(this.#file)) this.#io.disk.removeFile(this.#file)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
    }
  }

  /**
   * The disk's free space. Infinity if it is unknown, or if the log is too small to have a reserve.
   */
  get freeBytes(): number {
    return this.#targetBytes === 0 ? Infinity : this.#space().freeBytes
  }

  get isDiskNearlyFull(): boolean {
    return this.#isShort || this.freeBytes < NEARLY_FULL_BYTES
  }

  /** The disk for a snapshot. Only a small one may take from the reserve, because several are kept. */
  readonly diskFor = (sizeBytes: number): Disk => {
    this.noteSnapshot(sizeBytes)
    return sizeBytes <= this.#targetBytes / 8 ? this.disk : this.#io.disk
  }

  /** Call it before each append. Throws LogError NO_SPACE. */
  admitAppend(partition: PartitionLog): void {
    if (!this.#isShort || this.#targetBytes === 0 || !partition.isUsable) return
    // Refill only if plenty is free, or after a pause. Otherwise this could take back the space
    // that was just released for a write that is still running. The pause is needed because the
    // free space leaves out the blocks that only root may use, and so can stay at 0 for good.
    if (this.freeBytes > this.#targetBytes || this.#io.clock.monotonicMs() >= this.#refillDueMs)
      this.#refill()
    if (!this.#isShort) return
    const message = `Cannot append to ${this.#path}: the disk is full, except for the space reserved for deleting records`
    throw new LogError('NO_SPACE', message)
  }

  noteAppended(sizeBytes: number): void {
    if ((this.#headroomBytes -= sizeBytes) < 0) this.#takeIfLarge(0)
  }

  /** Call it before the snapshot is written, which may fill the disk. */
  noteSnapshot(sizeBytes: number): void {
    if ((this.#headroomBytes -= sizeBytes) < 0) this.#takeIfLarge(sizeBytes)
  }

  /**
   * Deletes the records below `offset`, and resolves with the new start. On a nearly full disk their
   * segments have gone by then, even the active one. Rejects with LogError.
   */
  async trim(partition: PartitionLog, offset: number): Promise<number> {
    if (!this.isDiskNearlyFull) return partition.deleteRecordsBefore(offset)
    // The older segments can go without a roll.
    if (offset === partition.logEnd) rollIfPossible(partition, offset)
    const start = await partition.deleteRecordsBefore(offset)
    if (partition.isUsable) await removeDeletedFiles(partition.state)
    this.#refillDueMs = 0
    return start
  }

  /**
   * Call it after a crash, which may have interrupted a trim. Recovery removes those segments in the
   * background, but on a nearly full disk the first commit needs their space. Rejects with LogError.
   */
  async finishTrim(partition: PartitionLog): Promise<void> {
    if (this.#space().freeBytes < NEARLY_FULL_BYTES) await removeDeletedFiles(partition.state)
  }

  #takeIfLarge(comingBytes: number): void {
    const { totalBytes } = this.#space()
    const targetBytes = Math.min(RESERVE_BYTES, Math.floor(totalBytes * DISK_FRACTION_MAX))
    try {
      this.#headroomBytes = targetBytes - this.#measureLog() - comingBytes
      if (this.#headroomBytes >= 0) return
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
    }
    this.#headroomBytes = Infinity
    this.#targetBytes = targetBytes
    this.#refill()
  }

  /** Some file systems cannot tell, and fail or report a size of 0. */
  #space(): DiskSpace {
    try {
      const space = this.#io.disk.space(this.#path)
      if (space.totalBytes >= 1 / DISK_FRACTION_MAX) return space
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
    }
    return { freeBytes: Infinity, totalBytes: Infinity }
  }

  #release(sizeBytes: number): boolean {
    const { disk } = this.#io
    const reservedBytes = disk.stat(this.#file)?.sizeBytes ?? 0
    if (reservedBytes === 0) return false
    this.#isShort = true
    this.#refillDueMs = this.#io.clock.monotonicMs() + REFILL_PAUSE_MS
    const file = disk.open(this.#file, 'write')
    try {
      file.truncate(Math.max(0, reservedBytes - sizeBytes))
    } finally {
      file.close()
    }
    return true
  }

  /**
   * Grows the reserve file to its full size, or as far as the disk allows. The bytes are random, so
   * that no file system compresses them.
   */
  #refill(): void {
    const { disk, entropy } = this.#io
    if (this.#targetBytes === 0) return
    try {
      const file = disk.open(this.#file, 'create')
      try {
        const position = file.size()
        const missingBytes = this.#targetBytes - position
        if (missingBytes > 0) file.write([entropy.randomBytes(missingBytes)], position)
      } finally {
        file.close()
      }
      this.#isShort = false
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      // The log works without a reserve, and meets any other fault in its own files.
      this.#isShort = error.code === 'NO_SPACE'
    }
  }
}

/**
 * Sends a write to `drawing`, the disk that may take space from the reserve, unless only commits
 * need that write.
 */
class DrawingDisk extends ForwardingDisk {
  readonly #drawing: Disk
  readonly #onRenamed: () => void

  constructor(disk: Disk, drawing: Disk, onRenamed: () => void) {
    super(disk)
    this.#drawing = drawing
    this.#onRenamed = onRenamed
  }

  override open(path: string, mode: OpenMode): DiskFile {
    return servesCommits(path) ? super.open(path, mode) : this.#drawing.open(path, mode)
  }

  override openAsync(path: string, mode: OpenMode): Promise<DiskFile> {
    return servesCommits(path) ? super.openAsync(path, mode) : this.#drawing.openAsync(path, mode)
  }

  override writeFile(path: string, data: Uint8Array): void {
    this.#drawing.writeFile(path, data)
  }

  override rename(from: string, to: string): void {
    this.#drawing.rename(from, to)
  }

  override async renameAsync(from: string, to: string, kind?: 'file'): Promise<void> {
    await this.#drawing.renameAsync(from, to, kind)
    this.#onRenamed()
  }
}

/** Throws LogError, but not for a disk or a log that only cannot do it now. */
export function rollIfPossible(partition: PartitionLog, offset: number): void {
  try {
    rollPast(partition, offset)
  } catch (error) {
    const codes = ['NO_SPACE', 'TOO_MANY_FILES', 'BUSY']
    if (!(error instanceof LogError && codes.includes(error.code))) throw error
  }
}

function servesCommits(path: string): boolean {
  return path.endsWith('.log') || path.includes(JOURNAL_FILE) || path.includes(DURABLE_END_FILE)
}
