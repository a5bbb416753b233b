import { createRequire } from 'node:module'
import * as fc from 'fast-check'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { foldForCrc32c } from './crc32c-fold.ts'
import { crc32c, joinCrc32c } from './crc32c.ts'
import { Prng } from './prng.ts'
import { loadXorProgram } from './xor-program.ts'

const oracle = createRequire(import.meta.url)('crc-32/crc32c.js') as {
  buf(data: Uint8Array): number
}

describe('crc32c', () => {
  it('gives the check value of the algorithm', () => {
    expect(crc32c(Buffer.from('123456789'))).toBe(0xe306_9283)
    expect(crc32c(Buffer.alloc(0))).toBe(0)
    expect(crc32c(Buffer.alloc(32))).toBe(0x8a91_36aa) // RFC 3720 B.4
    expect(crc32c(Buffer.alloc(32, 0xff))).toBe(0x62a8_ab43)
  })

  it('agrees with an independent implementation for every length around the native threshold', () => {
    const bytes = new Prng(7).bytes(500)
    for (let size = 0; size <= bytes.length; size++) {
      expect(crc32c(bytes, 0, size)).toBe(oracle.buf(bytes.subarray(0, size)) >>> 0)
    }
  })

  it('agrees with it for long messages, which are folded, wherever they begin and end', () => {
    const bytes = new Prng(8).bytes(150_000)
    expect(foldForCrc32c(bytes, 0)).toHaveLength(5275)
    // Around the threshold, and around the size that leaves nothing for a third piece.
    const edges = [16_384, 65_536 + 5275].flatMap((size) => [-1, 0, 1, 65].map((by) => size + by))
    for (const [start, size] of [...edges, 100_000, 149_000].entries()) {
      const wanted = oracle.buf(bytes.subarray(0, start + size)) >>> 0
      expect(crc32c(bytes, start, start + size, crc32c(bytes, 0, start)), `${size}`).toBe(wanted)
    }
  })

  it('joins the CRCs of two messages, wherever the first one ends', () => {
    const bytes = new Prng(9).bytes(70_000)
    for (const cut of [0, 1, 2, 4463, 4464, 4465, 35_000, 69_999, 70_000]) {
      const joined = joinCrc32c(crc32c(bytes, 0, cut), crc32c(bytes, cut), bytes.length - cut)
      expect(joined, `${cut}`).toBe(oracle.buf(bytes) >>> 0)
    }
  })

  it.for(['has', 'lacks'])('takes zlib.crc32c only if the runtime %s it', async (runtime) => {
    const zlib = process.getBuiltinModule('node:zlib') as unknown as { crc32c: () => number }
    const native = vi.fn(zlib.crc32c)
    // The query makes a new instance of the module, which has not looked for the function yet.
    const fresh = (await import(`./crc32c.ts?${runtime}`)) as { crc32c: typeof crc32c }
    using _ = vi
      .spyOn(process, 'getBuiltinModule')
      .mockReturnValueOnce(runtime === 'has' ? { crc32c: native } : {})
    const bytes = new Prng(10).bytes(5_000)
    expect(fresh.crc32c(bytes)).toBe(oracle.buf(bytes) >>> 0)
    expect(native).toHaveBeenCalledTimes(runtime === 'has' ? 1 : 0)
  })

  it('works in a runtime without WebAssembly', () => {
    vi.stubGlobal('WebAssembly', undefined)
    onTestFinished(() => void vi.unstubAllGlobals())
    expect(loadXorProgram([0], 1)).toBeNull()
  })

  it('covers exactly [start, end)', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 2000 }), fc.nat(2000), fc.nat(2000), (data, a, b) => {
        const start = Math.min(a, b, data.length)
        const end = Math.min(Math.max(a, b), data.length)
        expect(crc32c(data, start, end)).toBe(oracle.buf(data.subarray(start, end)) >>> 0)
      }),
    )
  })
})
