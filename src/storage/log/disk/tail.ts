/** Serves reads of appended bytes that are still in the write queue. */
interface QueuedBlock {
  readonly position: number
  readonly bytes: Buffer
}

/**
 * The in-memory end of a file that has queued writes. The file's logical content is what the page
 * cache has before the first queued block, followed by the blocks held here.
 */
export class QueuedTail {
  /** The logical size of the file. */
  end: number
  /**
   * In ascending order of position. A block is valid up to the next one's position, the last one up
   * to {@link end}.
   */
  readonly #blocks: QueuedBlock[] = []

  constructor(end: number) {
    this.end = end
  }

  /**
   * Adds a block, and references it until {@link release}. If the block is only partly filled, the
   * caller must then correct {@link end}.
   */
  append(bytes: Buffer, position: number): void {
    this.truncate(position)
    this.#blocks.push({ position, bytes })
    this.end = position + bytes.length
  }

  truncate(sizeBytes: number): void {
    while ((this.#blocks.at(-1)?.position ?? -1) >= sizeBytes) this.#blocks.pop()
    this.end = sizeBytes
  }

  /**
   * Drops the oldest blocks, which have been written to the page cache. A truncation may have
   * dropped some of them already.
   */
  release(written: readonly Buffer[]): void {
    let count = 0
    for (const bytes of written) if (this.#blocks[count]?.bytes === bytes) count += 1
    this.#blocks.splice(0, count)
  }

  /**
   * Serves a read at `position`: copies the bytes that are queued here into their place in
   * `target`.
   *
   * @returns the leading part of `target` that the caller must read from the file, and the length
   *   of the whole read
   */
  read(target: Uint8Array, position: number): { filePart: Uint8Array; sizeBytes: number } {
    const readEnd = Math.min(position + target.length, this.end)
    // Backwards, because most readers want the newest bytes.
    let end = readEnd
    for (let index = this.#blocks.length - 1; index >= 0 && end > position; index--) {
      const block = this.#blocks[index] as QueuedBlock
      if (block.position >= end) continue
      const from = Math.max(block.position, position)
      block.bytes.copy(target, from - position, from - block.position, end - block.position)
      end = from
    }
    const filePart = target.subarray(0, Math.max(0, end - position))
    return { filePart, sizeBytes: Math.max(0, readEnd - position) }
  }
}
