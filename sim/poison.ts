/**
 * Overwrites each buffer that returns to a {@link BufferPool}, so that a checker notices any later
 * read of it. In production such a read would sometimes see another request's bytes, as in
 * CVE-2026-35554.
 */
import { BufferPool, POOLED_BYTES_MIN } from '#foundation/base'

const POISON = 0xdb

type Take = (this: BufferPool, sizeBytes: number) => Buffer
type Release = (this: BufferPool, buffer: Buffer) => void

let isPoisoning = false

/** Patches BufferPool for the whole process. */
export function poisonReturnedMemory(): void {
  if (isPoisoning) return
  isPoisoning = true
  /** The number of users of each block. */
  const lent = new WeakMap<BufferPool, WeakMap<ArrayBufferLike, number>>()
  const take: Take = Reflect.get(BufferPool.prototype, 'take')
  const share: Release = Reflect.get(BufferPool.prototype, 'share')
  const release: Release = Reflect.get(BufferPool.prototype, 'release')
  function takePoisoned(this: BufferPool, sizeBytes: number): Buffer {
    const buffer = take.call(this, sizeBytes)
    // Smaller buffers share their memory with others: see buffer-pool.ts.
    if (sizeBytes >= POOLED_BYTES_MIN) {
      const memories = lent.get(this) ?? new WeakMap()
      lent.set(this, memories.set(buffer.buffer, 1))
    }
    return buffer
  }
  /** Returns how many users the block had before. */
  function addUsers(pool: BufferPool, { buffer: memory }: Buffer, count: number): number {
    const users = lent.get(pool)?.get(memory) ?? 0
    if (users > 0) lent.get(pool)?.set(memory, users + count)
    return users
  }
  function sharePoisoned(this: BufferPool, buffer: Buffer): void {
    addUsers(this, buffer, 1)
    share.call(this, buffer)
  }
  function releasePoisoned(this: BufferPool, buffer: Buffer): void {
    if (addUsers(this, buffer, -1) === 1) new Uint8Array(buffer.buffer).fill(POISON)
    release.call(this, buffer)
  }
  Object.assign(BufferPool.prototype, {
    take: takePoisoned,
    share: sharePoisoned,
    release: releasePoisoned,
  })
}
