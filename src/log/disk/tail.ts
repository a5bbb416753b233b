interface QueuedBlock {
  readonly position: number
  readonly bytes: Buffer
}

/**
 * The end of a file while changes to it are queued. The file's content is what the page cache has
 * before the first queued block, followed by the blocks held here.
 */
export class QueuedTail {
  /** Where the content ends. */
  end: number
  /** Ascending. A block is valid up to the next one's position, the last one up to {@link end}. */
  readonly #blocks: QueuedBlock[] = []

  constructor(end: number) {
    this.end = end
  }

  /** Holds on to `bytes` until {@link release}. If they are not filled yet, set {@link end} too. */
  append(bytes: Buffer, position: number): void {
    this.truncate(position)
    this.#blocks.push({ position, bytes })
    this.end = position + bytes.length
  }

  truncate(sizeBytes: number): void {
    while ((this.#blocks.at(-1)?.position ?? -1) >= sizeBytes) this.#blocks.pop()
    this.end = sizeBytes
  }

  /** The oldest appends have reached the page cache. A truncation may have dropped some already. */
  release(written: readonly Buffer[]): void {
    let count = 0
    for (const bytes of written) if (this.#blocks[count]?.bytes === bytes) count += 1
    this.#blocks.splice(0, count)
  }

  /**
   * Copies the tail's share of a read at `position` to its place in `target`.
   *
   * @returns the front of `target` that the file must fill, and the length of the whole read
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
