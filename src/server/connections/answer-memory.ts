import type { BufferPool } from '../../base/index.ts'
import type { MemoryShare } from './memory-budget.ts'

/**
 * The buffers that one request collects for its response. They count against the connection's
 * memory until the response is written or drops them. Pooled buffers then return to the pool.
 */
export class AnswerMemory {
  readonly #share: MemoryShare
  readonly #pool: BufferPool
  readonly #buffers: Buffer[] = []
  #heldBytes = 0

  constructor(share: MemoryShare, pool: BufferPool) {
    this.#share = share
    this.#pool = pool
  }

  /** Bytes charged to the memory budget for this response. */
  get heldBytes(): number {
    return this.#heldBytes
  }

  /** True if there are buffers to return to the pool after the response is sent. */
  get isReusable(): boolean {
    return this.#buffers.length > 0
  }

  /** True if the memory budget is used up, or soon will be. The response should then be small. */
  get isShort(): boolean {
    return this.#share.isShort
  }

  /** Announces bytes that are being read from disk. Pass the negative amount when the read ends. */
  expect(sizeBytes: number): void {
    this.#share.expect(sizeBytes)
  }

  /** Takes ownership of a buffer that only the response refers to. */
  hold(buffer: Buffer): void {
    this.#buffers.push(buffer)
    this.#heldBytes += buffer.length
    this.#share.addRequest(buffer.length)
  }

  /** Releases all buffers, because the response will not use them. */
  drop(): void {
    this.reuse()
    this.#share.addRequest(-this.#heldBytes)
    this.#heldBytes = 0
  }

  /** Also reuses the request's frame after the response is sent. The frame is already counted. */
  holdFrame(frame: Buffer): void {
    this.#buffers.push(frame)
  }

  /** Returns the buffers to the pool. Nothing may refer to them afterwards. */
  reuse(): void {
    for (const buffer of this.#buffers) this.#pool.give(buffer)
    this.#buffers.length = 0
  }
}
