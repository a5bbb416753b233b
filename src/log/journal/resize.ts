/**
 * Replaces a journal by a larger one, while the old one keeps taking commits.
 *
 * The new file gets the journal's id and a copy of its needed frames, so a replay of either file
 * writes the same bytes, and no segment has to be flushed first. The frames keep their numbers. None
 * of them crosses the end of the new ring, because its size is a multiple of the old one.
 */
import { assert } from '../../base/index.ts'
import type { LogEnv } from '../log-state.ts'
import { resizeTempPath, WRITE_BYTES_MAX, writeEmptyJournal } from './file.ts'
import type { JournalFile } from './file.ts'
import { PAGE_BYTES, filePositionOf } from './format.ts'

/** A ring starts small, and grows by this factor when it forces segment flushes too often. */
export const GROWTH_FACTOR = 4
const FIRST_BYTES_MAX = 4 * 1024 * 1024
const FIRST_BYTES_MIN = 64 * 1024
/** A replay reads the file whole, with its header page. Node does that only below 2 GiB. */
const RING_BYTES_MAX = 2 ** 31 - 2 * PAGE_BYTES

/** The size from which a ring grows to `bytesMax` in one or more steps, unless that is tiny. */
export function initialRingBytes(bytesMax: number): number {
  let bytes = Math.min(bytesMax, RING_BYTES_MAX) / GROWTH_FACTOR
  if (bytes < FIRST_BYTES_MIN) return bytesMax
  while (bytes > FIRST_BYTES_MAX) bytes /= GROWTH_FACTOR
  return Math.floor(bytes / PAGE_BYTES) * PAGE_BYTES
}

/** The larger file, until it takes the journal's name. Its methods reject with DiskError, LogError. */
export class JournalResize {
  readonly path: string
  readonly ringBytes: number
  readonly #logDir: LogEnv
  readonly #oldFile: JournalFile
  /** The needed frames below this number are in the file. */
  #copiedEnd = 0

  constructor(logDir: LogEnv, oldFile: JournalFile, ringBytes: number) {
    assert(ringBytes % oldFile.ring.ringBytes === 0, 'no frame crosses the end of the larger ring')
    this.path = resizeTempPath(logDir.path)
    this.ringBytes = ringBytes
    this.#logDir = logDir
    this.#oldFile = oldFile
  }

  /** Does all that is possible while frames are being written, so that little is left to copy. */
  async prepare(): Promise<void> {
    const header = { id: this.#oldFile.id, ringBytes: this.ringBytes }
    await writeEmptyJournal(this.#logDir.disk, this.path, header)
    await this.#copyFrames()
  }

  /** Copies the last frames, and takes the old file's name. No frame may be written meanwhile. */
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
   * Copies the needed frames that the file lacks, and syncs it. A frame that is overwritten
   * meanwhile is no longer needed, and a replay skips whatever was copied in its place.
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
