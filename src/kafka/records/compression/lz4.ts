/**
 * Compresses and decompresses the LZ4 frame format (KIP-57). The native decoder has no output
 * limit, and silently accepts a truncated frame or trailing data. So we check the block headers
 * before we call it.
 */
import { copyBytes } from '#foundation/base'
import { damaged, tooLarge } from './damage.ts'
import { KEPT_BYTES } from './kept.ts'
import { blockDecoders, LZ4_LAST_LITERAL_BYTES, LZ4_MATCH_MARGIN_BYTES } from './lz-blocks.ts'
import { lazyNative } from './native.ts'

interface Lz4 {
  compressFrameSync(bytes: Buffer): Buffer
  decompressFrameSync(bytes: Buffer): Buffer
}

const lz4 = lazyNative('lz4-napi') as () => Lz4

const MAGIC = 0x184d_2204
/** Kafka's Java client can read only independent blocks. */
const INDEPENDENT_BLOCKS_FLAG = 0x20
const BLOCK_CHECKSUM_FLAG = 0x10
const CONTENT_SIZE_FLAG = 0x08
const CONTENT_CHECKSUM_FLAG = 0x04
const DICTIONARY_FLAG = 0x01
const UNCOMPRESSED_BLOCK = 0x8000_0000
/** Magic, flags, block size and header checksum: the smallest header. */
const HEADER_SIZE_MIN = 7
/** One input byte adds at most 255 output bytes, the largest value of a length code. */
const EXPANSION_MAX = 255
const DISTANCE_SIZE = 2
const MATCH_BYTES_MIN = 4

/**
 * The three bytes after the magic, for each block size, if a frame has no checksums and does not
 * declare its size. Java and librdkafka write such frames.
 */
const PLAIN_DESCRIPTORS: ReadonlySet<number> = new Set([
  0x60_40_82, 0x60_50_fb, 0x60_60_51, 0x60_70_73,
])

/** The native encoder has only one level, so `compression.lz4.level` has no effect. */
export function compressLz4(bytes: Buffer): Buffer {
  return lz4().compressFrameSync(bytes)
}

/** Decompresses exactly one whole frame. */
export function decompressLz4(bytes: Buffer, limitBytes: number): Buffer {
  if (knownSizeOf(bytes) > limitBytes) throw tooLarge('lz4', limitBytes)
  // Outside the `try`: a missing addon says nothing about the frame.
  const addon = lz4()
  try {
    return addon.decompressFrameSync(bytes)
  } catch (error) {
    throw damaged('lz4', 'a block is broken', error)
  }
}

/** Decodes a plain frame into kept memory. Returns null for all others. */
export function tryLz4(frame: Buffer, limitBytes: number): Buffer | null {
  if (frame.length > KEPT_BYTES || knownSizeOf(frame) > limitBytes) return null
  const decoders = PLAIN_DESCRIPTORS.has(frame.readUIntBE(4, 3)) ? blockDecoders() : null
  if (decoders === null) return null
  const { input, output } = decoders
  const blockSizeMax = blockSizeMaxOf(frame.readUInt8(5))
  copyBytes(frame, input)
  let size = 0
  for (let position = HEADER_SIZE_MIN; ;) {
    const header = frame.readUInt32LE(position)
    if (header === 0) return output.subarray(0, size)
    const start = position + 4
    position = start + (header & ~UNCOMPRESSED_BLOCK)
    const sizeMax = Math.min(size + blockSizeMax, limitBytes)
    const sizeBefore = size
    if (header < UNCOMPRESSED_BLOCK) size = decoders.lz4(start, position, size, sizeMax)
    else if (size + position - start <= sizeMax) size += frame.copy(output, size, start, position)
    // The block is malformed, too large or empty.
    if (size <= sizeBefore) return null
  }
}

/**
 * Refuses a frame whose blocks break the "End of block conditions" of lz4's doc/lz4_Block_format.md.
 * Our addon ignores them, but liblz4, which Java and librdkafka use, fails.
 *
 * liblz4 measures the margin of the last match from the end of its buffer, which has the frame's
 * block size. So do we: a shorter block that lacks the margin is readable.
 */
export function checkLz4BlockEnds(frame: Buffer): void {
  knownSizeOf(frame, (block, blockSizeMax) => {
    const { lastMatchStart, lastLiteralBytes } = endOf(block)
    if (lastMatchStart === null) return
    if (lastLiteralBytes < LZ4_LAST_LITERAL_BYTES) {
      const wanted = `wanted at least ${LZ4_LAST_LITERAL_BYTES}`
      throw damaged('lz4', `a block ends in ${lastLiteralBytes} literal bytes, ${wanted}`)
    }
    if (lastMatchStart > blockSizeMax - LZ4_MATCH_MARGIN_BYTES) {
      throw damaged('lz4', `a match begins in the last ${LZ4_MATCH_MARGIN_BYTES} bytes of a block`)
    }
  })
}

/** Walks the sequences of a compressed block without decoding them. Positions are in its output. */
function endOf(block: Buffer): { lastMatchStart: number | null; lastLiteralBytes: number } {
  let position = 0
  const lengthFrom = (fourBits: number): number => {
    let length = fourBits
    for (let hasMore = fourBits === 15; hasMore;) {
      const byte = block[position++] ?? 0
      length += byte
      hasMore = byte === 255
    }
    return length
  }
  let lastMatchStart: number | null = null
  for (let size = 0; ;) {
    const tag = block[position++] ?? 0
    const literalBytes = lengthFrom(tag >>> 4)
    position += literalBytes
    if (position >= block.length) return { lastMatchStart, lastLiteralBytes: literalBytes }
    position += DISTANCE_SIZE
    lastMatchStart = size + literalBytes
    size = lastMatchStart + MATCH_BYTES_MIN + lengthFrom(tag & 15)
  }
}

/**
 * Checks the frame's structure and estimates its decompressed size. The estimate assumes full
 * blocks and omits the last one, which may be partly filled. So the real size is at most one block
 * larger.
 *
 * @param visit gets each compressed block
 */
function knownSizeOf(frame: Buffer, visit?: (block: Buffer, sizeMax: number) => void): number {
  if (frame.length < HEADER_SIZE_MIN) throw damaged('lz4', 'the frame header is cut short')
  if (frame.readUInt32LE(0) !== MAGIC) throw damaged('lz4', 'it does not begin with a frame')
  const flags = frame.readUInt8(4)
  if (flags >>> 6 !== 1) throw damaged('lz4', `version ${flags >>> 6} of frames is unknown`)
  if ((flags & INDEPENDENT_BLOCKS_FLAG) === 0) throw damaged('lz4', 'its blocks are linked')
  if ((flags & DICTIONARY_FLAG) !== 0) throw damaged('lz4', 'it needs a dictionary')
  const blockSizeMax = blockSizeMaxOf(frame.readUInt8(5))
  const blockTrailer = (flags & BLOCK_CHECKSUM_FLAG) === 0 ? 0 : 4
  const frameTrailer = (flags & CONTENT_CHECKSUM_FLAG) === 0 ? 0 : 4

  let position = HEADER_SIZE_MIN + ((flags & CONTENT_SIZE_FLAG) === 0 ? 0 : 8)
  let size = 0
  let lastSize = 0
  let wasEmpty = false
  for (;;) {
    if (position + 4 > frame.length) throw damaged('lz4', 'the frame has no end')
    const header = frame.readUInt32LE(position)
    position += 4
    if (header === 0) break
    const isCompressed = header < UNCOMPRESSED_BLOCK
    const blockSize = isCompressed ? header : header - UNCOMPRESSED_BLOCK
    if (blockSize > blockSizeMax) throw damaged('lz4', `a block of ${blockSize} bytes is too large`)
    // A compressed block of one byte holds only its length code.
    const isEmpty = blockSize <= (isCompressed ? 1 : 0)
    // The decoder stops at an empty block. A consumer that reads on would get unchecked records.
    if (wasEmpty && !isEmpty) throw damaged('lz4', 'data follows an empty block')
    wasEmpty = isEmpty
    if (isCompressed) visit?.(frame.subarray(position, position + blockSize), blockSizeMax)
    size += lastSize
    lastSize = isCompressed ? Math.min(blockSizeMax, blockSize * EXPANSION_MAX) : blockSize
    position += blockSize + blockTrailer
  }
  const left = frame.length - position - frameTrailer
  if (left < 0) throw damaged('lz4', 'the frame has no end')
  if (left > 0) throw damaged('lz4', `${left} bytes are left over`)
  return size
}

/** Codes 4 to 7 stand for 64 KiB, 256 KiB, 1 MiB and 4 MiB. */
function blockSizeMaxOf(descriptor: number): number {
  const code = (descriptor >>> 4) & 0x07
  if (code < 4) throw damaged('lz4', `block size code ${code} is unknown`)
  return 2 ** (8 + 2 * code)
}
