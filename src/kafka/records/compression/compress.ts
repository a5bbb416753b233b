/** Compresses and decompresses the records of one batch. */
import type { Codec } from './codec.ts'
import { tooLarge } from './damage.ts'
import { KEPT_BYTES } from './kept.ts'
import { checkLz4BlockEnds, compressLz4, decompressLz4, tryLz4 } from './lz4.ts'
import { compressSnappy, decompressSnappy, trySnappy } from './snappy.ts'
import {
  compressGzip,
  compressOffLoop,
  compressZstd,
  decompressGzip,
  decompressZstd,
  isGzipAbove,
  isZstdAbove,
  tryGzip,
  tryZstd,
} from './zlib.ts'
import { checkZstdWindows } from './zstd-frames.ts'

/** gzip needs a few milliseconds for this much. zstd is about ten times as fast. */
const ON_LOOP_BYTES_MAX = { gzip: 64 * 1024, zstd: 512 * 1024 }

interface Implementation {
  compress(bytes: Buffer, level?: number): Buffer
  decompress(bytes: Buffer, limitBytes: number): Buffer
  /** Throws for input that `decompress` has read, but the libraries of Kafka's clients cannot. */
  checkPortable?(bytes: Buffer): void
  /**
   * Decodes the usual, sound input into kept memory. Whatever it returns or throws,
   * {@link decompressStrictly} would too. Null leaves the input to that.
   */
  tryKept(bytes: Buffer, limitBytes: number, isStored: boolean): Buffer | null
  /**
   * True if the output is known to pass the limit. zlib's own calls find that out by allocating all
   * of it in small chunks, which malloc does not give back to the system.
   */
  isAbove?(bytes: Buffer, limitBytes: number): boolean
}

const implementations: Readonly<Record<Codec, Implementation>> = {
  uncompressed: { compress: (bytes) => bytes, decompress: (bytes) => bytes, tryKept: () => null },
  gzip: {
    compress: compressGzip,
    decompress: decompressGzip,
    tryKept: tryGzip,
    isAbove: isGzipAbove,
  },
  snappy: { compress: compressSnappy, decompress: decompressSnappy, tryKept: trySnappy },
  lz4: {
    compress: compressLz4,
    decompress: decompressLz4,
    checkPortable: checkLz4BlockEnds,
    tryKept: tryLz4,
  },
  zstd: {
    compress: compressZstd,
    decompress: decompressZstd,
    checkPortable: checkZstdWindows,
    tryKept: tryZstd,
    isAbove: isZstdAbove,
  },
}

/**
 * Compresses `bytes`. Only gzip and zstd use `level`.
 *
 * @throws RecordsError `CODEC_UNAVAILABLE`
 */
export function compress(codec: Codec, bytes: Buffer, level?: number): Buffer {
  return implementations[codec].compress(bytes, level)
}

/** Like {@link compress}, for background work: the slow codecs take large input off the loop. */
export async function compressAsync(codec: Codec, bytes: Buffer): Promise<Buffer> {
  const isSlow = (codec === 'gzip' || codec === 'zstd') && bytes.length > ON_LOOP_BYTES_MAX[codec]
  return isSlow ? compressOffLoop(codec, bytes) : compress(codec, bytes)
}

/**
 * Decompresses all of `bytes`. `limitBytes` bounds the result, and therefore the memory used.
 *
 * Node frees lz4 output only between turns of the event loop. A caller that decompresses many
 * batches must yield from time to time.
 *
 * @throws RecordsError
 */
export function decompress(codec: Codec, bytes: Buffer, limitBytes: number): Buffer {
  const output = implementations[codec].decompress(bytes, limitBytes)
  if (output.length > limitBytes) throw tooLarge(codec, limitBytes)
  return output
}

/**
 * Like {@link decompress}, but also refuses what consumers could not read. That is for new batches
 * only: one that is stored already stays readable.
 */
export function decompressStrictly(codec: Codec, bytes: Buffer, limitBytes: number): Buffer {
  const output = decompress(codec, bytes, limitBytes)
  implementations[codec].checkPortable?.(bytes)
  return output
}

/**
 * Like {@link decompressStrictly}, but the next call may overwrite the result. In return it usually needs
 * no new decoder and no new memory.
 */
export function decompressBriefly(codec: Codec, bytes: Buffer, limitBytes: number): Buffer {
  const output = tryKept(codec, bytes, limitBytes)
  if (output !== null) return output
  if (implementations[codec].isAbove?.(bytes, limitBytes)) throw tooLarge(codec, limitBytes)
  return decompressStrictly(codec, bytes, limitBytes)
}

/**
 * The part of {@link decompressBriefly} that allocates nothing. Null if that does not suffice.
 *
 * @param isStored a broker has accepted the batch already, so this call need not judge it
 */
export function tryKept(
  codec: Codec,
  bytes: Buffer,
  limitBytes: number,
  isStored = false,
): Buffer | null {
  return implementations[codec].tryKept(bytes, Math.min(limitBytes, KEPT_BYTES), isStored)
}
