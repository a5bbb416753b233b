import type { BufferPool } from '../../base/index.ts'
import type { MemoryShare } from './memory-budget.ts'

/**
 * Buffers that one request gathers for its answer. They count with the memory of its connection until the answer is written, or does without
 * them; what is of the pool goes back there.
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

  /** Bytes that count for the answer. */
  get heldBytes(): number {
    return this.#heldBytes
  }

  /** True when something goes back to the pool once the answer has left. */
  get isReusable(): boolean {
    return this.#buffers.length > 0
  }

  /** True while the connections together hold all the memory that they may, or soon will: an answer had better be small. */
  get isShort(): boolean {
    return this.#share.isShort
  }

  /** Bytes that are being read for the answer; negative when they have come. */
  expect(sizeBytes: number): void {
    this.#share.expect(sizeBytes)
  }

  /** The answer refers to this buffer, and nothing else does. */
  hold(buffer: Buffer): void {
    this.#buffers.push(buffer)
    this.#heldBytes += buffer.length
    this.#share.addRequest(buffer.length)
  }

  /** The answer will do without what is held. */
  drop(): void {
    this.reuse()
    this.#share.addRequest(-this.#heldBytes)
    this.#heldBytes = 0
  }

  /** The request's own frame, which counts already: nothing refers to it once the answer has left. */
  holdFrame(frame: Buffer): void {
    this.#buffers.push(frame)
  }

  /** Nothing refers to the buffers any more. */
  reuse(): void {
    for (const buffer of this.#buffers) this.#pool.give(buffer)
    this.#buffers.length = 0
  }
}
