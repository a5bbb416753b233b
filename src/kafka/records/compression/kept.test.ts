import { spawnSync } from 'node:child_process'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { constants, zstdCompressSync } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { Prng } from '#foundation/base'
import { byDepth, firstSeed } from '../../../../test/harness/depth.ts'
import { RecordsError } from '../error.ts'
import type { Codec } from './codec.ts'
import { compress, decompressBriefly, decompressStrictly } from './compress.ts'
import { withDecoderWork } from './decoder-work.fixture.ts'
import { KEPT_BYTES } from './kept.ts'

const MIB = 1024 * 1024
const codecs = ['gzip', 'snappy', 'lz4', 'zstd'] as const

/** Noise, runs and repeats from near and far, so that every form of literal and match occurs. */
function mixture(prng: Prng, sizeBytes: number): Buffer {
  const bytes = prng.bytes(sizeBytes)
  for (let at = 1; at < sizeBytes; at += prng.int(0, 2 ** prng.int(0, 9))) {
    const distance = prng.int(1, Math.min(at, 2 ** prng.int(0, 16)))
    const end = Math.min(sizeBytes, at + prng.int(4, 2 ** prng.int(2, 10)))
    for (; at < end; at++) bytes[at] = bytes[at - distance] as number
  }
  return bytes
}

function compressed(codec: Codec, bytes: Buffer, prng: Prng): Buffer {
  if (codec !== 'zstd' || prng.int(0, 1) === 0) return compress(codec, bytes)
  return zstdCompressSync(bytes, { params: { [constants.ZSTD_c_contentSizeFlag]: 0 } })
}

function outcomeOf(run: () => Buffer): string {
  try {
    return run().toString('latin1')
  } catch (error) {
    if (error instanceof RecordsError) return `${error.code} ${error.message}`
    throw error
  }
}

describe.each(codecs)('%s in kept memory', (codec) => {
  it('needs no new decoder and no new memory', () => {
    const prng = new Prng(firstSeed)
    const memories = new Set<ArrayBufferLike>()
    for (const sizeBytes of [1, 15, 16, 17, 300, 16_000, 65_536, 70_000, 300_000]) {
      for (const bytes of [mixture(prng, sizeBytes), prng.bytes(sizeBytes)]) {
        const input = compressed(codec, bytes, prng)
        const [output, work] = withDecoderWork(() => decompressBriefly(codec, input, MIB))
        expect([output.equals(bytes), work.calls], `${sizeBytes} bytes`).toEqual([true, 0])
        memories.add(output.buffer)
      }
    }
    expect(memories.size).toBe(1)
  })

  it('agrees with the library on any input and limit, whatever came before', async () => {
    const prng = new Prng(firstSeed)
    for (let round = 0; round < byDepth(300, 1_000, 100_000); round++) {
      // Node frees a decoder that has failed only after the running code has yielded.
      if (round % 100 === 0) await nextTurn()
      const bytes = mixture(prng, prng.int(0, 2 ** prng.int(3, 11)))
      let input = compressed(codec, bytes, prng)
      const change = prng.int(0, 9)
      if (change === 0) input = input.subarray(0, prng.int(0, input.length))
      else if (change === 1) input = Buffer.concat([input, input])
      else if (change === 2) input = Buffer.concat([input, Buffer.alloc(prng.int(1, 9), round % 2)])
      else if (change < 8) input[prng.int(0, input.length - 1)] = prng.int(0, 255)
      const limitBytes = round % 3 === 0 ? Math.max(bytes.length + prng.int(-1, 1), 0) : MIB
      expect(
        outcomeOf(() => decompressBriefly(codec, input, limitBytes)),
        input.toString('hex'),
      ).toBe(outcomeOf(() => decompressStrictly(codec, input, limitBytes)))
    }
  })

  it('agrees with the library on bytes that hide behind padding', () => {
    const input = Buffer.concat([compress(codec, Buffer.from('records')), Buffer.of(0, 0, 1)])
    expect(outcomeOf(() => decompressBriefly(codec, input, MIB))).toBe(
      outcomeOf(() => decompressStrictly(codec, input, MIB)),
    )
  })

  it('leaves larger output to the library', { tags: 'ci' }, () => {
    for (const sizeBytes of [KEPT_BYTES, KEPT_BYTES + 1]) {
      const bytes = Buffer.alloc(sizeBytes, 'abc')
      const input = compressed(codec, bytes, new Prng(sizeBytes))
      expect(decompressBriefly(codec, input, 2 * KEPT_BYTES).equals(bytes)).toBe(true)
    }
  })
})

// The blocks of snappy and lz4 bound their size before they are decoded.
it.each(['gzip', 'zstd'] as const)(
  '%s refuses output beyond the limit without allocating it',
  (codec) => {
    const prng = new Prng(firstSeed)
    for (let round = 0; round < 8; round++) {
      const count = prng.int(1, 3)
      const bytes = Buffer.alloc(prng.int(1000, MIB), 'abc')
      const input = Buffer.concat(
        Array.from({ length: count }, () => compressed(codec, bytes, prng)),
      )
      const sizeBytes = count * bytes.length
      const [outcome, work] = withDecoderWork(() =>
        outcomeOf(() => decompressBriefly(codec, input, sizeBytes - 1)),
      )
      expect([outcome.slice(0, 17), work.outputBytes]).toEqual(['RECORDS_TOO_LARGE', 0])
      expect(decompressBriefly(codec, input, sizeBytes).length).toBe(sizeBytes)
    }
  },
)

/** Runs `program` in a process of its own, where `roundTrip` decodes with each codec. */
function outputOf(program: string, ...flags: string[]): string {
  const start = `
    import { compress, decompressBriefly } from ${JSON.stringify(import.meta.resolve('./compress.ts'))}
    const roundTrip = () => ${JSON.stringify(codecs)}.map((codec) =>
      decompressBriefly(codec, compress(codec, Buffer.from(codec)), 100))
  `
  const args = [...flags, '--input-type=module', '--eval', start + program]
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  return stdout + stderr
}

it("works without WebAssembly, and without the handles of Node's streams", { tags: 'ci' }, () => {
  const program = `
    delete globalThis.WebAssembly
    const zlib = process.getBuiltinModule('node:zlib')
    for (const name of ['createGunzip', 'createZstdDecompress']) {
      Object.defineProperty(zlib, name, { value: () => ({ on() {} }) })
    }
    console.log(roundTrip().join())`
  expect(outputOf(program)).toBe(`${codecs.join()}\n`)
})

it('gives its memory back at a full collection, and works on', { tags: 'ci' }, () => {
  const program = `
    const memories = roundTrip().map((output) => new WeakRef(output.buffer))
    await new Promise(setImmediate)
    gc()
    console.log(memories.filter((it) => it.deref()).length, roundTrip().length)`
  expect(outputOf(program, '--expose-gc')).toBe('0 4\n')
})
