/** Counts what the native decoders do, which bounds the time of a decompression on any machine. */
import { vi } from 'vitest'
import { loadPackage } from '#foundation/base'

type Decode = (bytes: Buffer, options?: { maxOutputLength?: number }) => Buffer | { buffer: Buffer }

export interface DecoderWork {
  calls: number
  outputBytes: number
}

/** Runs `action`, and returns its result and what the decoders did for it. */
export function withDecoderWork<T>(action: () => T): [T, DecoderWork] {
  const work = { calls: 0, outputBytes: 0 }
  const zlib = process.getBuiltinModule('node:zlib')
  const spies = [
    watch(zlib, 'gunzipSync', work),
    watch(zlib, 'zstdDecompressSync', work),
    watch(loadPackage('snappy'), 'uncompressSync', work),
    watch(loadPackage('lz4-napi'), 'decompressFrameSync', work),
  ]
  try {
    return [action(), work]
  } finally {
    for (const spy of spies) spy.mockRestore()
  }
}

function watch(library: unknown, name: string, work: DecoderWork): { mockRestore(): void } {
  const decoders = library as Record<string, Decode>
  const decode = decoders[name] as Decode
  return vi.spyOn(decoders, name).mockImplementation((bytes, options) => {
    work.calls += 1
    try {
      const output = decode(bytes, options)
      work.outputBytes += (Buffer.isBuffer(output) ? output : output.buffer).length
      return output
    } catch (error) {
      // zlib throws when its output has reached the limit.
      work.outputBytes += options?.maxOutputLength ?? 0
      throw error
    }
  })
}
