/**
 * Resizes the commit journal (a log dir's shared write-ahead file, a ring buffer of frames, each
 * one durable write) by replacing it with a larger file, while the old file keeps accepting frames.
 *
 * The new file gets the journal's id and a copy of the frames that a replay after a crash still
 * needs. So a replay of either file writes the same bytes, and no segment has to be flushed first.
 * The frames keep their logical positions (their byte positions if the ring never wrapped). No
 * frame crosses the end of the new ring, because the new size is a multiple of the old size.
 */
import { assert } from '#foundation/base'
import type { LogDirContext } from '../log-state.ts'
import { resizeTempFilePath, WRITE_BYTES_MAX, writeEmptyJournal } from './file.ts'
import type { JournalFile } from './file.ts'
import { PAGE_BYTES, filePositionOf } from './format.ts'

/**
 * A ring starts small, and grows by this factor when segments must be fsynced too often to free
 * space in it.
 */
export const GROWTH_FACTOR = 4
const INITIAL_RING_BYTES_MAX = 4 * 1024 * 1024
const INITIAL_RING_BYTES_MIN = 64 * 1024
/**
 * A replay reads the entire file at once, including its header page. Node's `readFile` is limited
 * to 2 GiB.
 */
const RING_BYTES_MAX = 2 ** 31 - 2 * PAGE_BYTES

/**
 * The initial ring size, from which one or more resizes lead to about `bytesMax`. If `bytesMax` is
 * too small for that, the ring starts at its full size.
 */
export function initialRingBytes(bytesMax: number): number {
  let bytes = Math.min(bytesMax, RING_BYTES_MAX) / GROWTH_FACTOR
  if (bytes < INITIAL_RING_BYTES_MIN) return bytesMax
  while (bytes > INITIAL_RING_BYTES_MAX) bytes /= GROWTH_FACTOR
  return Math.floor(bytes / PAGE_BYTES) * PAGE_BYTES
}

/**
 * One resize: builds the larger temp file, and renames it over the journal. The methods reject with
 * DiskError or LogError.
 */
export class JournalResize {
  readonly path: string
  readonly ringBytes: number
  readonly #logDir: LogDirContext
  readonly #oldFile: JournalFile
  /** The needed frames below this logical position have been copied to the new file. */
  #copiedEnd = 0

  constructor(logDir: LogDirContext, oldFile: JournalFile, ringBytes: number) {
    assert(ringBytes % oldFile.ring.ringBytes === 0, 'no frame crosses the end of the larger ring')
    this.path = resizeTempFilePath(logDir.path)
    this.ringBytes = ringBytes
    this.#logDir = logDir
    this.#oldFile = oldFile
  }

  /**
   * Preallocates the new file and copies the current frames. Frame writes continue meanwhile, and
   * {@link replaceOldFile} then has little left to copy. Returns false if it was cancelled.
   */
  async prepare(isCancelled: () => boolean): Promise<boolean> {
    const header = { id: this.#oldFile.id, ringBytes: this.ringBytes }
    if (!(await writeEmptyJournal(this.#logDir.disk, this.path, header, isCancelled))) return false
    await this.#copyFrames()
    return true
  }

  /**
   * Copies the remaining frames, and renames the new file over the old file. No frame may be
   * written meanwhile.
   */
  async replaceOldFile(): Promise<void> {
    const oldFile = this.#oldFile
    await this.#copyFrames()
    this.#logDir.health.throwIfFailed()
    assert(
      this.#copiedEnd === oldFile.ring.head,
      'the larger journal has all frames of the old one',
    )
    // Windows cannot replace an open file.
    oldFile.closeDescriptors()
    await this.#logDir.disk.renameAsync(this.path, oldFile.path)
    oldFile.ring.ringBytes = this.ringBytes
  }

  /**
   * Copies the needed frames that the new file lacks, and fsyncs that file. Concurrent writes to
   * the old ring are harmless: they overwrite only frames that are no longer needed, and a replay
   * skips whatever was copied from those positions.
   */
  async #copyFrames(): Promise<void> {
    const { ring } = this.#oldFile
    const { head } = ring
    const target = await this.#logDir.disk.openAsync(this.path, 'write')
    try {
      for (
        let logicalPosition = Math.max(this.#copiedEnd, ring.replayStart);
        logicalPosition < head;
      ) {
        const bytesToRingEnd = ring.ringBytes - (logicalPosition % ring.ringBytes)
        const bytes = Buffer.alloc(
          Math.min(WRITE_BYTES_MAX, bytesToRingEnd, head - logicalPosition),
        )
        await this.#oldFile.read(bytes, logicalPosition)
        await target.writeAsync([bytes], filePositionOf(logicalPosition, this.ringBytes))
        logicalPosition += bytes.length
      }
      await target.sync()
    } finally {
      target.close()
    }
    this.#copiedEnd = head
  }
}
