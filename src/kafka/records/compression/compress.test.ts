import { spawnSync } from 'node:child_process'
import { constants, zstdCompressSync } from 'node:zlib'
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { Prng } from '#foundation/base'
import { byDepth, firstSeed } from '../../../../test/harness/depth.ts'
import { installFromDebian, required } from '../../../../test/harness/install.ts'
import { runOk } from '../../../../test/harness/processes.ts'
import { RecordsError } from '../error.ts'
import type { Codec } from './codec.ts'
import { compress, decompress } from './compress.ts'
import { withDecoderWork } from './decoder-work.fixture.ts'

const MIB = 1024 * 1024
const codecs = ['gzip', 'snappy', 'lz4', 'zstd'] as const
const text = Buffer.from('the quick brown fox jumps over the lazy dog '.repeat(5000))

function codeOf(run: () => unknown): string {
  try {
    run()
  } catch (error) {
    if (error instanceof RecordsError) return error.code
    throw error
  }
  return 'none'
}

/** The magic, version and compatible version that snappy-java writes, and blocks of raw snappy. */
function xerial(...blocks: readonly Buffer[]): Buffer {
  const parts: Buffer[] = [Buffer.from('82534e41505059000000000100000001', 'hex')]
  for (const block of blocks) {
    const length = Buffer.alloc(4)
    length.writeInt32BE(block.length)
    parts.push(length, block)
  }
  return Buffer.concat(parts)
}

/** Raw snappy of `bytes` as one literal: preamble, tag, bytes. */
function rawSnappy(bytes: string): Buffer {
  return Buffer.from([bytes.length, (bytes.length - 1) << 2, ...Buffer.from(bytes)])
}

describe.each(codecs)('%s', (codec) => {
  it('round-trips its input', async () => {
    const sizes = fc.oneof(fc.nat(300), fc.constantFrom(0, 1, 32_768, 32_769, 65_536, 262_145))
    await fc.assert(
      fc.property(sizes, fc.boolean(), (size, isRandom) => {
        const bytes = isRandom ? new Prng(size).bytes(size) : Buffer.alloc(size, 'abcd, ')
        const back = decompress(codec, compress(codec, bytes), bytes.length)
        expect(back.equals(bytes)).toBe(true)
      }),
      { numRuns: byDepth(5, 40, 120) },
    )
  })

  it('refuses what it cannot decompress, and never returns less than it was given', () => {
    const compressed = compress(codec, text.subarray(0, 2000))
    expect(codeOf(() => decompress(codec, Buffer.alloc(0), MIB))).toBe('RECORDS_DAMAGED')
    for (let end = 1; end < compressed.length; end++) {
      const cut = compressed.subarray(0, end)
      // Where only the magic and whole blocks are left, xerial has no way to see the cut.
      if (codec === 'snappy' && end === 16) continue
      expect(
        codeOf(() => decompress(codec, cut, MIB)),
        `cut at ${end}`,
      ).toBe('RECORDS_DAMAGED')
    }
    for (const tail of ['00', '0102030405', compressed.toString('hex')]) {
      // Zero padding (gzip) and a second member, frame or stream (all but lz4) are valid.
      const extra = Buffer.concat([compressed, Buffer.from(tail, 'hex')])
      if (codec === 'gzip' && tail === '00') continue
      if (codec !== 'lz4' && tail.length > 10) continue
      expect(
        codeOf(() => decompress(codec, extra, MIB)),
        `tail ${tail}`,
      ).toBe('RECORDS_DAMAGED')
    }
  })

  it('throws its own error for damaged input, or returns bytes within the limit', () => {
    const prng = new Prng(firstSeed)
    const compressed = compress(codec, text.subarray(0, 3000))
    for (let i = 0; i < byDepth(150, 500, 4500); i++) {
      const broken = Buffer.from(compressed)
      for (let n = prng.int(1, 3); n > 0; n--) {
        broken[prng.int(0, broken.length - 1)] = prng.int(0, 255)
      }
      try {
        expect(decompress(codec, broken, 10_000).length).toBeLessThanOrEqual(10_000)
      } catch (error) {
        expect(error).toBeInstanceOf(RecordsError)
      }
    }
    expect(decompress(codec, compressed, 3000).equals(text.subarray(0, 3000))).toBe(true)
  })

  it('stops at the limit exactly', () => {
    const compressed = compress(codec, text)
    const [output, work] = withDecoderWork(() => decompress(codec, compressed, text.length))
    expect([output.length, work.outputBytes]).toEqual([text.length, text.length])
    expect(codeOf(() => decompress(codec, compressed, text.length - 1))).toBe('RECORDS_TOO_LARGE')
  })

  it('refuses a bomb in bounded memory and time', () => {
    const bomb = compress(codec, Buffer.alloc(byDepth(16, 32, 256) * MIB))
    const rssBefore = process.memoryUsage().rss
    const [code, work] = withDecoderWork(() => codeOf(() => decompress(codec, bomb, 8 * MIB)))
    expect(code).toBe('RECORDS_TOO_LARGE')
    expect(work.outputBytes).toBeLessThanOrEqual(8 * MIB)
    expect(process.memoryUsage().rss - rssBefore).toBeLessThan(64 * MIB)
  })
})

describe('gzip', () => {
  it.each([1, 2, 4, 512])('accepts %i trailing zeros, but no data after them', (count) => {
    const padded = Buffer.concat([compress('gzip', text), Buffer.alloc(count)])
    expect(decompress('gzip', padded, MIB).equals(text)).toBe(true)
    const more = Buffer.concat([padded, compress('gzip', text)])
    expect(codeOf(() => decompress('gzip', more, MIB))).toBe('RECORDS_DAMAGED')
  })

  it('reads all members as one stream', () => {
    const members = Buffer.concat([
      compress('gzip', Buffer.from('a')),
      compress('gzip', Buffer.from('b')),
    ])
    expect(decompress('gzip', members, 10).toString()).toBe('ab')
    expect(codeOf(() => decompress('gzip', members, 1))).toBe('RECORDS_TOO_LARGE')
  })

  it('has levels', () => {
    expect(compress('gzip', text, 9).length).toBeLessThan(compress('gzip', text, 1).length)
  })
})

describe('zstd', () => {
  const zeros = Buffer.alloc(300_000)
  const params = { [constants.ZSTD_c_checksumFlag]: 1, [constants.ZSTD_c_contentSizeFlag]: 0 }
  const first = compress('zstd', text)
  const skippable = Buffer.from('532a4d1802000000abcd', 'hex')
  const streamed = zstdCompressSync(zeros, { params })

  it('reads several frames as one stream, with one limit for all', () => {
    const frames = Buffer.concat([first, skippable, streamed])
    const all = Buffer.concat([text, zeros])
    expect(decompress('zstd', frames, all.length).equals(all)).toBe(true)
    expect(() => decompress('zstd', frames, all.length - 1)).toThrow(`limit of ${all.length - 1}`)
  })

  it('refuses a later frame that is cut at any byte', () => {
    for (const frame of [first, skippable, streamed]) {
      for (let end = 1; end < frame.length; end++) {
        const cut = Buffer.concat([first, frame.subarray(0, end)])
        expect(() => decompress('zstd', cut, MIB)).toThrow('a frame is cut short')
      }
    }
  })

  it('limits the number of frames', () => {
    const frame = compress('zstd', Buffer.from('a'))
    const framesOf = (count: number): Buffer => Buffer.alloc(count * frame.length, frame)
    expect(decompress('zstd', framesOf(256), MIB)).toHaveLength(256)
    expect(() => decompress('zstd', framesOf(257), MIB)).toThrow('limit of 256 frames')
  })

  it('has levels', () => {
    const mixed = Buffer.concat([new Prng(1).bytes(3000), text, new Prng(1).bytes(3000)])
    expect(compress('zstd', mixed, 19).length).toBeLessThan(compress('zstd', mixed, -20).length)
  })

  it('refuses a window that would take gigabytes', () => {
    // Frame without content size, window descriptor for 2^31 bytes, one empty last block.
    const frame = Buffer.from('28b52ffd00a8010000', 'hex')
    expect(codeOf(() => decompress('zstd', frame, MIB))).toBe('RECORDS_DAMAGED')
  })
})

describe('snappy', () => {
  it('reads raw blocks, as librdkafka sends them', () => {
    expect(decompress('snappy', rawSnappy('hello'), 5).toString()).toBe('hello')
    expect(codeOf(() => decompress('snappy', rawSnappy('hello'), 4))).toBe('RECORDS_TOO_LARGE')
    expect(decompress('snappy', Buffer.from([0]), 0)).toHaveLength(0)
  })

  it('reads the blocks of snappy-java, as Java sends them', () => {
    const two = xerial(rawSnappy('hello, '), rawSnappy('world'))
    expect(decompress('snappy', two, 12).toString()).toBe('hello, world')
    expect(codeOf(() => decompress('snappy', two, 11))).toBe('RECORDS_TOO_LARGE')
    expect(decompress('snappy', xerial(rawSnappy('one')), 3).toString()).toBe('one')
    expect(decompress('snappy', xerial(), 0)).toHaveLength(0)
  })

  it('writes blocks of 32 KiB of input', () => {
    const compressed = compress('snappy', text)
    const lengths: number[] = []
    for (let at = 16; at < compressed.length; at += 4 + compressed.readInt32BE(at)) lengths.push(at)
    expect(lengths).toHaveLength(Math.ceil(text.length / 32_768))
  })

  it('refuses impossible lengths before it allocates', () => {
    const lie = Buffer.from('ffffffff0f00', 'hex') // 4 GiB from six bytes
    expect(() => decompress('snappy', lie, 2 ** 40)).toThrow('6 bytes cannot become 4294967295')
    const brokenAndTooLong = Buffer.from('640000000000', 'hex') // 100 bytes from six
    expect(codeOf(() => decompress('snappy', brokenAndTooLong, 99))).toBe('RECORDS_TOO_LARGE')
    expect(codeOf(() => decompress('snappy', brokenAndTooLong, 100))).toBe('RECORDS_DAMAGED')
    const tooLong = Buffer.from('ffffffffff0f', 'hex')
    expect(codeOf(() => decompress('snappy', tooLong, 2 ** 40))).toBe('RECORDS_DAMAGED')
    for (const length of ['00000000', 'ffffffff', '7fffffff', '00000008']) {
      const wrong = Buffer.from(`82534e41505059000000000100000001${length}050c68`, 'hex')
      expect(codeOf(() => decompress('snappy', wrong, MIB))).toBe('RECORDS_DAMAGED')
    }
  })

  it('refuses a huge number of tiny blocks', () => {
    const swarm = xerial(
      ...Array.from({ length: byDepth(1_000, 10_000, 100_000) }, () => rawSnappy('a')),
    )
    const [code, work] = withDecoderWork(() => codeOf(() => decompress('snappy', swarm, MIB)))
    expect([code, work.calls]).toEqual(['RECORDS_DAMAGED', 0])
  })
})

/** LZ4 frames by hand: independent blocks of at most 64 KiB, no checksums, then these blocks, then the end. */
function lz4Frame(blocks: string, header = '04224d18604082', end = '00000000'): Buffer {
  return Buffer.from(header + blocks + end, 'hex')
}

describe('lz4', () => {
  it('reads stored and compressed blocks', () => {
    expect(decompress('lz4', lz4Frame('020000806869'), 2).toString()).toBe('hi')
    expect(decompress('lz4', lz4Frame('03000000206869'), MIB).toString()).toBe('hi')
    expect(decompress('lz4', lz4Frame(''), 0)).toHaveLength(0)
  })

  it('refuses damage that the native decoder would silently accept', () => {
    const whole = lz4Frame('020000806869')
    const cases: Record<string, Buffer> = {
      'a second frame': Buffer.concat([whole, whole]),
      'data after an empty stored block': lz4Frame('00000080020000806869'),
      'data after an empty compressed block': lz4Frame('0100000000020000806869'),
      'no end mark': lz4Frame('020000806869', undefined, ''),
      'another magic': lz4Frame('020000806869', '05224d18604082'),
      'another version': lz4Frame('020000806869', '04224d18a04082'),
      'a dictionary': lz4Frame('020000806869', '04224d18614082'),
      'linked blocks': lz4Frame('020000806869', '04224d184040c0'),
      'block size 3': lz4Frame('020000806869', '04224d18603082'),
      'a block that never ends': lz4Frame('ff0000806869'),
    }
    for (const [name, frame] of Object.entries(cases)) {
      expect(
        codeOf(() => decompress('lz4', frame, MIB)),
        name,
      ).toBe('RECORDS_DAMAGED')
    }
  })

  it('accepts empty blocks at the end of a frame', () => {
    const frame = lz4Frame('0200008068690000008000000080')
    expect(decompress('lz4', frame, MIB).toString()).toBe('hi')
  })

  it('does not allocate the size that a frame declares: a failed allocation ends the process', () => {
    // 2^63 - 1 bytes. One of the 256 header checksums is the right one.
    const frames = Array.from({ length: 256 }, (_, checksum) => {
      const header = `04224d186870ffffffffffffff7f${checksum.toString(16).padStart(2, '0')}`
      return lz4Frame('020000806869', header)
    })
    const codes = frames.map((frame) => codeOf(() => decompress('lz4', frame, MIB)))
    expect(new Set(codes)).toEqual(new Set(['RECORDS_DAMAGED']))
  })

  it('refuses a frame without the checksum that it promises', () => {
    const frame = lz4Frame('020000806869', '04224d186440a7')
    expect(() => decompress('lz4', frame, MIB)).toThrow('the frame has no end')
  })

  it('refuses a block above the size that its frame promises', () => {
    const large = lz4Frame(`01000180${'61'.repeat(65_537)}`)
    expect(() => decompress('lz4', large, MIB)).toThrow('a block of 65537 bytes is too large')
    const largest = lz4Frame(`00000180${'61'.repeat(65_536)}`)
    expect(decompress('lz4', largest, 65_536)).toHaveLength(65_536)
  })

  describe('with the lz4 tool', { tags: 'ci' }, () => {
    async function tool(args: readonly string[], stdin: Buffer): Promise<Buffer> {
      const [program = ''] = await required(installFromDebian('lz4', ['lz4']))
      return (await runOk(program, args, { stdin })).stdoutBytes
    }

    it.each(['-B4', '-B7', '-BX', '--no-frame-crc', '--content-size'])(
      'reads frames of the lz4 tool: %s',
      async (flag) => {
        const frame = await tool(['-z', '-c', flag], text)
        expect(decompress('lz4', frame, 8 * MIB).equals(text)).toBe(true)
      },
    )

    it('writes frames that the lz4 tool reads', async () => {
      expect((await tool(['-d', '-c'], compress('lz4', text))).equals(text)).toBe(true)
    })
  })
})

it('does not report valid data as damaged if an addon is missing', () => {
  const program = `
    import { decompress } from ${JSON.stringify(import.meta.resolve('./compress.ts'))}
    for (const [codec, hex] of [['snappy', '02046869'], ['lz4', process.argv[1]]]) {
      try { decompress(codec, Buffer.from(hex, 'hex'), 2) } catch (error) { console.log(error.code) }
    }`
  const frame = lz4Frame('020000806869').toString('hex')
  const args = ['--no-addons', '--input-type=module', '--eval', program, frame]
  const { stdout } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  expect(stdout).toBe('CODEC_UNAVAILABLE\nCODEC_UNAVAILABLE\n')
})

it('leaves uncompressed bytes alone, within the limit', () => {
  const codec: Codec = 'uncompressed'
  expect(compress(codec, text)).toBe(text)
  expect(decompress(codec, text, text.length)).toBe(text)
  expect(codeOf(() => decompress(codec, text, text.length - 1))).toBe('RECORDS_TOO_LARGE')
})
