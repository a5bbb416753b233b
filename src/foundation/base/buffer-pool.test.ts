import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { byDepth } from '../../../test/harness/depth.ts'
import { BufferPool } from './buffer-pool.ts'

const KIB = 1024
const MIB = 1024 * KIB

describe('BufferPool', () => {
  test("reuses a returned buffer's memory for the next buffer of a similar size", () => {
    const pool = new BufferPool(MIB)
    const first = pool.take(100 * KIB)
    pool.release(first.subarray(10, 20))
    const second = pool.take(120 * KIB)
    expect(second.buffer).toBe(first.buffer)
    expect(second.length).toBe(120 * KIB)
    expect(pool.heldBytes).toBe(0)
  })

  test('ignores a buffer that is returned twice, or is not from the pool', () => {
    const pool = new BufferPool(MIB)
    const first = pool.take(64 * KIB)
    pool.release(first)
    pool.release(first)
    pool.release(Buffer.allocUnsafeSlow(64 * KIB))
    pool.release(Buffer.from('small'))
    pool.release(pool.take(100))
    expect(pool.heldBytes).toBe(64 * KIB)
    expect(pool.take(64 * KIB).buffer).not.toBe(pool.take(64 * KIB).buffer)
  })

  test('frees only the blocks that were unused since the last trim', () => {
    const pool = new BufferPool(MIB)
    const lent = [64, 64, 32, 16].map((size) => pool.take(size * KIB))
    for (const buffer of lent) pool.release(buffer)
    pool.trim()
    expect(pool.heldBytes).toBe(176 * KIB)
    pool.release(pool.take(64 * KIB))
    pool.trim()
    expect(pool.heldBytes).toBe(64 * KIB)
    pool.trim()
    expect(pool.heldBytes).toBe(0)
    const again = pool.take(64 * KIB)
    expect(lent.some(({ buffer }) => buffer === again.buffer)).toBe(false)
  })

  test('trims the size that was not needed, not the one in use', () => {
    const pool = new BufferPool(MIB)
    const small = Array.from({ length: 16 }, () => pool.take(16 * KIB))
    const large = pool.take(128 * KIB)
    for (const buffer of [...small, large]) pool.release(buffer)
    pool.trim()
    pool.release(pool.take(128 * KIB))
    pool.trim()
    expect(pool.heldBytes).toBe(128 * KIB)
    expect(pool.take(128 * KIB).buffer === large.buffer).toBe(true)
  })

  test('a pool that is full of small blocks makes room for a large one', () => {
    const pool = new BufferPool(MIB)
    const small = Array.from({ length: 64 }, () => pool.take(16 * KIB))
    for (const buffer of small) pool.release(buffer)
    const large = pool.take(256 * KIB)
    pool.release(large)
    expect(pool.heldBytes).toBe(MIB)
    expect(pool.take(256 * KIB).buffer === large.buffer).toBe(true)
  })

  test('never lends the same bytes twice, and never exceeds its limit', async () => {
    const step = fc.record({ give: fc.boolean(), sizeBytes: fc.integer({ min: 0, max: 5 * MIB }) })
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const pool = new BufferPool(6 * MIB)
        const lent: Buffer[] = []
        for (const { give, sizeBytes } of steps) {
          if (give && lent.length > 0)
            pool.release(lent.splice(sizeBytes % lent.length, 1)[0] as Buffer)
          const taken = pool.take(sizeBytes)
          expect(taken.length).toBe(sizeBytes)
          if (sizeBytes >= 16 * KIB) {
            expect(lent.every(({ buffer }) => buffer !== taken.buffer)).toBe(true)
            lent.push(taken)
          }
          expect(pool.heldBytes).toBeLessThanOrEqual(6 * MIB)
        }
      }),
      { numRuns: byDepth(5, 30, 90) },
    )
  })
})
