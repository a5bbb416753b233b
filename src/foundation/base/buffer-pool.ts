/** A pool that reuses the memory of large buffers, to save garbage collections. */

/**
 * Smaller buffers are cheap to allocate and to collect, so the pool does not keep them. The Java
 * producer's default batches of just under 16 KiB are not cheap: they must lie above this.
 */
export const POOLED_BYTES_MIN = 4 * 1024
const POOLED_BYTES_MAX = 4 * 1024 * 1024

/** The free blocks of one size. */
interface Shelf {
  readonly blocks: ArrayBuffer[]
  /** The fewest blocks that lay here since the last trim. So many were not needed. */
  idleCount: number
}

/**
 * Reuses the memory of large buffers.
 *
 * A large Buffer lies outside V8's heap, and V8 collects garbage after every few tens of megabytes
 * of such allocations. At 100 MB/s of traffic, that took a third of a node's CPU time.
 */
export class BufferPool {
  readonly #heldBytesMax: number
  readonly #pooledBytesMin: number
  #heldBytes = 0
  /** Indexed by log2 of the block size. */
  readonly #shelves: readonly Shelf[] = Array.from(
    { length: Math.log2(POOLED_BYTES_MAX) + 1 },
    () => ({ blocks: [], idleCount: 0 }),
  )
  /** Blocks in use, with the number of their users. The pool takes back only these. */
  readonly #lent = new WeakMap<ArrayBufferLike, number>()

  /**
   * @param heldBytesMax maximum free memory that the pool keeps
   * @param pooledBytesMin the pool does not keep smaller buffers
   */
  constructor(heldBytesMax: number, pooledBytesMin = POOLED_BYTES_MIN) {
    this.#heldBytesMax = heldBytesMax
    this.#pooledBytesMin = pooledBytesMin
  }

  /** Free memory in the pool. */
  get heldBytes(): number {
    return this.#heldBytes
  }

  /**
   * Returns an uninitialized buffer. The caller may {@link release} it back once nothing refers to it.
   */
  take(sizeBytes: number): Buffer {
    if (sizeBytes < this.#pooledBytesMin || sizeBytes > POOLED_BYTES_MAX) {
      return Buffer.allocUnsafe(sizeBytes)
    }
    const log2 = 32 - Math.clz32(sizeBytes - 1)
    const memory =
      this.#pop(this.#shelves[log2] as Shelf) ?? Buffer.allocUnsafeSlow(1 << log2).buffer
    this.#lent.set(memory, 1)
    return Buffer.from(memory, 0, sizeBytes)
  }

  /** Adds a user to a buffer from {@link take}. Each user may {@link release} it back only once. */
  share({ buffer: memory }: Buffer): void {
    const users = this.#lent.get(memory)
    if (users !== undefined) this.#lent.set(memory, users + 1)
  }

  /**
   * Takes back a buffer from {@link take}, given the buffer or a slice of it, if the caller was its
   * last user. Ignores other buffers.
   */
  release({ buffer: memory }: Buffer): void {
    const users = this.#lent.get(memory)
    if (users === undefined || !(memory instanceof ArrayBuffer)) return
    if (users > 1) return void this.#lent.set(memory, users - 1)
    this.#lent.delete(memory)
    const shelf = this.#shelves[31 - Math.clz32(memory.byteLength)] as Shelf
    if (!this.#makeRoom(memory.byteLength, shelf)) return
    this.#heldBytes += memory.byteLength
    shelf.blocks.push(memory)
  }

  /**
   * Frees memory that went unused since the last call. Call it periodically, to shrink after a
   * burst.
   */
  trim(): void {
    for (const shelf of this.#shelves) {
      for (let count = shelf.idleCount; count > 0; count--) this.#pop(shelf)
      shelf.idleCount = shelf.blocks.length
    }
  }

  /**
   * Frees blocks of other sizes until `sizeBytes` more fit, and returns whether they do. Otherwise
   * a burst of small writes would fill the pool, and every large read after it would allocate.
   */
  #makeRoom(sizeBytes: number, spared: Shelf): boolean {
    const heldBytesMax = this.#heldBytesMax - sizeBytes
    if (this.#heldBytes <= heldBytesMax) return true
    for (const shelf of this.#shelves) {
      if (shelf === spared) continue
      while (shelf.blocks.length > 0 && this.#heldBytes > heldBytesMax) this.#pop(shelf)
    }
    return this.#heldBytes <= heldBytesMax
  }

  #pop(shelf: Shelf): ArrayBuffer | undefined {
    const block = shelf.blocks.pop()
    this.#heldBytes -= block?.byteLength ?? 0
    shelf.idleCount = Math.min(shelf.idleCount, shelf.blocks.length)
    return block
  }
}
