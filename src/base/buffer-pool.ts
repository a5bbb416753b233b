/**
 * Smaller buffers are cheap to allocate and to collect, so the pool does not keep them. The Java
 * producer's default batches of just under 16 KiB are not cheap: they must lie above this.
 */
export const POOLED_BYTES_MIN = 4 * 1024
const POOLED_BYTES_MAX = 4 * 1024 * 1024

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
  /** The lowest value of `heldBytes` since the last {@link trim}. This much memory went unused. */
  #idleBytes = 0
  /** Free blocks, indexed by log2 of their size. */
  readonly #free: readonly ArrayBuffer[][] = Array.from({ length: 32 }, () => [])
  /** Blocks in use. The pool takes back only these, and each only once. */
  readonly #lent = new WeakSet<ArrayBufferLike>()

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
   * Returns an uninitialized buffer. The caller may {@link give} it back once nothing refers to it.
   */
  take(sizeBytes: number): Buffer {
    if (sizeBytes < this.#pooledBytesMin || sizeBytes > POOLED_BYTES_MAX) {
      return Buffer.allocUnsafe(sizeBytes)
    }
    const log2 = 32 - Math.clz32(sizeBytes - 1)
    const free = this.#free[log2]?.pop()
    if (free !== undefined) {
      this.#heldBytes -= free.byteLength
      this.#idleBytes = Math.min(this.#idleBytes, this.#heldBytes)
    }
    const memory = free ?? Buffer.allocUnsafeSlow(1 << log2).buffer
    this.#lent.add(memory)
    return Buffer.from(memory, 0, sizeBytes)
  }

  /**
   * Takes back a buffer from {@link take}, given the buffer or a slice of it. Ignores other
   * buffers.
   */
  give({ buffer: memory }: Buffer): void {
    if (!(memory instanceof ArrayBuffer) || !this.#lent.delete(memory)) return
    if (this.#heldBytes + memory.byteLength > this.#heldBytesMax) return
    this.#heldBytes += memory.byteLength
    const log2 = 31 - Math.clz32(memory.byteLength)
    this.#free[log2]?.push(memory)
  }
  /**
   * Frees memory that went unused since the last call. Call it periodically, to shrink after a
   * burst.
   */
  trim(): void {
    for (const free of this.#free.toReversed()) {
      while (free.length > 0) {
        const { byteLength } = free.at(-1) as ArrayBuffer
        if (byteLength > this.#idleBytes) break
        free.pop()
        this.#idleBytes -= byteLength
        this.#heldBytes -= byteLength
      }
    }
    this.#idleBytes = this.#heldBytes
  }
}
