/**
 * Compresses and decompresses snappy, which comes in two forms. librdkafka writes one raw block.
 * Java writes a series of length-prefixed blocks (org.xerial.snappy.SnappyOutputStream). Clients
 * read both forms.
 */
import { copyBytes, varint } from '#foundation/base'
import { damaged, tooLarge } from './damage.ts'
import { KEPT_BYTES } from './kept.ts'
import { blockDecoders } from './lz-blocks.ts'
import { lazyNative } from './native.ts'

interface Snappy {
  compressSync(bytes: Uint8Array, options: { copyOutputData: true }): Buffer
  uncompressSync(bytes: Uint8Array, options: { copyOutputData: true }): Buffer
}

const snappy = lazyNative('snappy') as () => Snappy
/** Without a copy, outputs stay in native memory and pile up until the next turn of the event loop. */
const COPY = { copyOutputData: true } as const

/** Maximum compression ratio of a block: its densest element turns 3 bytes into 64. */
const EXPANSION_MAX = 22

/** Magic, version 1, compatible with version 1. */
const XERIAL_HEADER = Buffer.from('82534e41505059000000000100000001', 'hex')
const XERIAL_MAGIC_SIZE = 8
/** Input bytes per block: the default of snappy-java. */
const XERIAL_BLOCK_SIZE = 32 * 1024

/** Each block costs a native call, so we refuse many tiny blocks. Real encoders do not write them. */
const XERIAL_BLOCKS_ALWAYS = 64
const XERIAL_BLOCK_SIZE_MEAN_MIN = 1024

/** Writes the snappy-java form. */
export function compressSnappy(bytes: Buffer): Buffer {
  const parts: Buffer[] = [XERIAL_HEADER]
  for (let start = 0; start < bytes.length; start += XERIAL_BLOCK_SIZE) {
    const block = snappy().compressSync(bytes.subarray(start, start + XERIAL_BLOCK_SIZE), COPY)
    const length = Buffer.allocUnsafe(4)
    length.writeInt32BE(block.length)
    parts.push(length, block)
  }
  return Buffer.concat(parts)
}

/** Reads both forms. Checks the declared lengths before it allocates the output. */
export function decompressSnappy(bytes: Buffer, limitBytes: number): Buffer {
  const { blocks, size } = blocksOf(bytes)
  if (size > limitBytes) throw tooLarge('snappy', limitBytes)
  if (areTiny(blocks, size)) {
    throw damaged('snappy', `${blocks.length} blocks hold only ${size} bytes`)
  }
  const [first] = blocks
  if (blocks.length === 1 && first !== undefined) return decompressBlock(first)
  return Buffer.concat(blocks.map(decompressBlock), size)
}

/** Decodes both forms into kept memory, or returns null. */
export function trySnappy(bytes: Buffer, limitBytes: number): Buffer | null {
  const { blocks, size } = blocksOf(bytes)
  if (bytes.length > KEPT_BYTES || size > limitBytes || areTiny(blocks, size)) return null
  const decoders = blockDecoders()
  if (decoders === null) return null
  let position = 0
  for (const block of blocks) {
    const end = position + varint.readUvarint32(block, 0, block.length)
    copyBytes(block, decoders.input)
    if (decoders.snappy(varint.next, block.length, position, end) !== end) return null
    position = end
  }
  return decoders.output.subarray(0, size)
}

/** The raw blocks, and the uncompressed size that they declare. */
function blocksOf(bytes: Buffer): { blocks: Buffer[]; size: number } {
  const blocks = isXerial(bytes) ? xerialBlocks(bytes) : [bytes]
  let size = 0
  for (const block of blocks) size += declaredLength(block)
  return { blocks, size }
}

function areTiny(blocks: readonly Buffer[], size: number): boolean {
  return blocks.length > XERIAL_BLOCKS_ALWAYS + size / XERIAL_BLOCK_SIZE_MEAN_MIN
}

/** Detects a header of snappy-java. Its magic bytes begin neither a raw block nor a valid length. */
function isXerial(bytes: Buffer, position = 0): boolean {
  const end = position + XERIAL_MAGIC_SIZE
  return (
    bytes.length >= end &&
    bytes[position] === XERIAL_HEADER[0] &&
    bytes.compare(XERIAL_HEADER, 0, XERIAL_MAGIC_SIZE, position, end) === 0
  )
}

/** As in SnappyInputStream, another stream with its own header may begin after any block. */
function xerialBlocks(bytes: Buffer): Buffer[] {
  const blocks: Buffer[] = []
  let position = 0
  while (position < bytes.length) {
    if (isXerial(bytes, position)) {
      position += XERIAL_HEADER.length
      if (position > bytes.length) throw damaged('snappy', 'the header is cut short')
      continue
    }
    const start = position + 4
    const length = start <= bytes.length ? bytes.readInt32BE(position) : -1
    if (length <= 0 || start + length > bytes.length) {
      throw damaged('snappy', `the length of block ${blocks.length} is wrong`)
    }
    blocks.push(bytes.subarray(start, start + length))
    position = start + length
  }
  return blocks
}

/** Returns the uncompressed length that a raw block declares. Throws if that length is impossible. */
function declaredLength(block: Buffer): number {
  const length = varint.readUvarint32(block, 0, block.length)
  if (varint.next < 0) throw damaged('snappy', 'its length is malformed')
  if (length > block.length * EXPANSION_MAX) {
    throw damaged('snappy', `${block.length} bytes cannot become ${length}`)
  }
  return length
}

function decompressBlock(block: Buffer): Buffer {
  // Outside the `try`: a missing addon says nothing about the block.
  const addon = snappy()
  try {
    return addon.uncompressSync(block, COPY)
  } catch (error) {
    throw damaged('snappy', 'a block is broken', error)
  }
}
