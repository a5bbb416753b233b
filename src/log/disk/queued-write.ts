import type { BufferPool } from '../../base/index.ts'

/** The bytes of one write that waits in the queue. They are copies, in blocks from a pool. */
export class QueuedWrite {
  readonly position: number
  /** False if the file has these bytes already, so that a full disk has room for them. */
  readonly needsSpace: boolean
  /** Where in the file the bytes end. */
  end: number
  /** A block may be longer than its content. */
  readonly blocks: Buffer[] = []
  /** The content of all blocks but the last. */
  readonly #filled: Buffer[] = []
  #lastBytes = 0

  constructor(position: number, needsSpace: boolean) {
    this.position = this.end = position
    this.needsSpace = needsSpace
  }

  /** Copies `bytes` to the end. Returns the block that this has begun, or null if they fit the last. */
  add(bytes: Buffer, pool: BufferPool, blockBytesMin: number): Buffer | null {
    this.end += bytes.length
    const last = this.blocks.at(-1)
    if (last !== undefined && this.#lastBytes + bytes.length <= last.length) {
      last.set(bytes, this.#lastBytes)
      this.#lastBytes += bytes.length
      return null
    }
    if (last !== undefined) this.#filled.push(this.#contentOf(last))
    const block = pool.take(Math.max(bytes.length, blockBytesMin))
    block.set(bytes)
    this.blocks.push(block)
    this.#lastBytes = bytes.length
    return block
  }

  /** All bytes, in order. */
  content(): Buffer[] {
    const last = this.blocks.at(-1)
    return last === undefined ? [] : [...this.#filled, this.#contentOf(last)]
  }

  #contentOf(last: Buffer): Buffer {
    return last.length === this.#lastBytes ? last : last.subarray(0, this.#lastBytes)
  }
}
