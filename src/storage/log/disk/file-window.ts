/** Buffered reading of segment files, for sequential scans. */
import type { LogFile } from './log-file.ts'
import type { ReadableFile, ReadSteps } from './read-steps.ts'

/** A sliding read buffer over a file, so that a scan over many small batches needs few reads. */
export class FileWindow {
  /** Valid until the next {@link FileWindow.load}. */
  bytes: Buffer = Buffer.alloc(0)
  /** The file position of `bytes[0]`. */
  start = 0
  readonly #file: ReadableFile
  readonly #end: number
  readonly #inPageCache: boolean
  readonly #buffer: Buffer

  /**
   * @param end the window never reads past this position
   * @param inPageCache true if the bytes are known to be in the page cache, so that they may be
   *   read synchronously instead of in the thread pool
   */
  constructor(file: ReadableFile, end: number, chunkBytes: number, inPageCache: boolean) {
    this.#file = file
    this.#end = end
    this.#inPageCache = inPageCache
    this.#buffer = Buffer.allocUnsafe(chunkBytes)
  }

  /** True if the window holds this range, or as much of it as lies before `end`. */
  has(position: number, sizeBytes: number): boolean {
    const end = Math.min(position + sizeBytes, this.#end)
    return position >= this.start && end <= this.start + this.bytes.length
  }

  /**
   * Moves the window to `position`. It then holds at least `minBytes`, unless the file ends first.
   * A generator that yields the read request for its caller to perform (see read-steps.ts).
   */
  *load(position: number, minBytes: number): ReadSteps<void> {
    const buffer = this.#buffer
    const sizeBytes = Math.min(Math.max(buffer.length, minBytes), this.#end - position)
    const into = sizeBytes <= buffer.length ? buffer : Buffer.allocUnsafe(sizeBytes)
    this.bytes = yield {
      file: this.#file,
      position,
      sizeBytes,
      inPageCache: this.#inPageCache,
      into,
    }
    this.start = position
  }
}

/**
 * A window that writes the bytes back to the file once the scan has passed them. Recovery must
 * rewrite the batches that it keeps: if an fsync failed in the previous process, the kernel has
 * marked the unwritten pages as clean, and no later fsync would store them. The window makes one
 * write for each read, however small the batches are. The scan must skip nothing, because only
 * bytes that it has read are written back.
 */
export class RewritingWindow extends FileWindow {
  rewrittenBytes = 0
  readonly #file: LogFile

  constructor(file: LogFile, end: number, chunkBytes: number) {
    super(file, end, chunkBytes, false)
    this.#file = file
  }

  override load(position: number, minBytes: number): ReadSteps<void> {
    this.rewriteUpTo(position)
    return super.load(position, minBytes)
  }

  /** Writes the window's bytes before `position`. Call it with the final scan position. */
  rewriteUpTo(position: number): void {
    const scanned = this.bytes.subarray(0, position - this.start)
    if (scanned.length > 0) this.#file.rewrite(scanned, this.start)
    this.rewrittenBytes += scanned.length
  }
}
