import type { ReadableFile, Steps } from './steps.ts'

/** A part of a file in memory, so that a walk over many small batches needs few reads. */
export class FileWindow {
  /** Valid until the next {@link FileWindow.load}. */
  bytes: Buffer = Buffer.alloc(0)
  /** The file position of `bytes[0]`. */
  start = 0
  readonly #file: ReadableFile
  readonly #end: number
  readonly #hot: boolean
  readonly #memory: Buffer

  /** The window never reads past the position `end`. */
  constructor(file: ReadableFile, end: number, chunkBytes: number, hot: boolean) {
    this.#file = file
    this.#end = end
    this.#hot = hot
    this.#memory = Buffer.allocUnsafe(chunkBytes)
  }

  has(position: number, sizeBytes: number): boolean {
    const end = Math.min(position + sizeBytes, this.#end)
    return position >= this.start && end <= this.start + this.bytes.length
  }

  /**
   * Moves the window to `position`. It then holds at least `wantedBytes`, unless the file ends
   * first.
   */
  *load(position: number, wantedBytes: number): Steps<void> {
    const memory = this.#memory
    const sizeBytes = Math.min(Math.max(memory.length, wantedBytes), this.#end - position)
    const into = sizeBytes <= memory.length ? memory : Buffer.allocUnsafe(sizeBytes)
    this.bytes = yield { file: this.#file, position, sizeBytes, hot: this.#hot, into }
    this.start = position
  }
}
