/**
 * Compresses and decompresses gzip and zstd with Node's own zlib, which stops at a limit while it
 * decompresses.
 */
import type Zlib from 'node:zlib'
import { damaged, tooLarge } from './damage.ts'
import { KeptInflater } from './kept-inflater.ts'
import { WINDOW_BYTES_MAX, zstdFrames } from './zstd-frames.ts'

/** Output of unknown size is collected in chunks of at most this size; small batches take a smaller one. */
const CHUNK_SIZE_MAX = 256 * 1024
const CHUNK_SIZE_MIN = 4 * 1024
/** We allocate the declared output size at once only if it is at most this multiple of the input. */
const DECLARED_RATIO_MAX = 40
/** libzstd's ZSTD_CLEVEL_DEFAULT, which Deno's zlib lacks. */
const ZSTD_LEVEL_DEFAULT = 3

/** The result of a zlib call with the `info` option. */
interface Inflated {
  readonly buffer: Buffer
  readonly engine: { readonly bytesWritten: number }
}

export function compressGzip(bytes: Buffer, level?: number): Buffer {
  const { constants, gzipSync } = zlib()
  return gzipSync(bytes, { level: level ?? constants.Z_DEFAULT_COMPRESSION })
}

export function compressZstd(bytes: Buffer, level?: number): Buffer {
  const { constants, zstdCompressSync } = zlib()
  return zstdCompressSync(bytes, {
    pledgedSrcSize: bytes.length,
    params: { [constants.ZSTD_c_compressionLevel]: level ?? ZSTD_LEVEL_DEFAULT },
  })
}

/** Compresses in the thread pool, at the default level. */
export function compressOffLoop(codec: 'gzip' | 'zstd', bytes: Buffer): Promise<Buffer> {
  const { promisify } = process.getBuiltinModule('node:util')
  if (codec === 'gzip') return promisify(zlib().gzip)(bytes)
  return promisify(zlib().zstdCompress)(bytes, { pledgedSrcSize: bytes.length })
}

/** Loads the module at its first use: that takes milliseconds, and many programs never compress. */
function zlib(): typeof Zlib {
  return process.getBuiltinModule('node:zlib')
}

/** As in Java, consecutive gzip members form one stream, and zero padding may follow them. */
export function decompressGzip(bytes: Buffer, limitBytes: number): Buffer {
  const declared = bytes.length < 4 ? 0 : bytes.readUInt32LE(bytes.length - 4)
  const output = inflate('gzip', zlib().gunzipSync, bytes, declared, limitBytes)
  if (output === null) throw tooLarge('gzip', limitBytes)
  return output
}

/** Consecutive frames form one stream. */
export function decompressZstd(bytes: Buffer, limitBytes: number): Buffer {
  const { zstdDecompressSync: decode } = zlib()
  const parts: Buffer[] = []
  let sizeBytes = 0
  for (const frame of zstdFrames(bytes)) {
    const part = inflate('zstd', decode, frame.bytes, frame.declaredBytes, limitBytes - sizeBytes)
    if (part === null) throw tooLarge('zstd', limitBytes)
    parts.push(part)
    sizeBytes += part.length
  }
  return parts.length === 1 ? (parts[0] as Buffer) : Buffer.concat(parts, sizeBytes)
}

const keptGzip = new KeptInflater(() => [zlib().createGunzip(), zlib().constants.Z_FINISH])
const keptZstd = new KeptInflater(() => [
  zlib().createZstdDecompress(),
  zlib().constants.ZSTD_e_end,
])

/** Decodes into kept memory, or returns null. */
export function tryGzip(bytes: Buffer, limitBytes: number): Buffer | null {
  return keptGzip.inflate(bytes, limitBytes)
}

/** Decodes a single frame into kept memory, or returns null. */
export function tryZstd(bytes: Buffer, limitBytes: number, isStored = false): Buffer | null {
  const frames = zstdFrames(bytes)
  const [frame] = frames
  if (frame === undefined || frames.length > 1 || frame.windowBytes > WINDOW_BYTES_MAX) return null
  // libzstd makes fewer checks if it has room for all that a frame declares. `inflate` gives such
  // a frame less space, and only `inflate` may decide whether the frame is valid.
  const believedBytes = isStored ? Infinity : DECLARED_RATIO_MAX * frame.bytes.length
  if (frame.declaredBytes > Math.min(believedBytes, limitBytes)) return null
  return keptZstd.inflate(frame.bytes, limitBytes)
}

export function isGzipAbove(bytes: Buffer, limitBytes: number): boolean {
  return keptGzip.measure(bytes, limitBytes) > limitBytes
}

export function isZstdAbove(bytes: Buffer, limitBytes: number): boolean {
  const frames = zstdFrames(bytes)
  // Frames that declare a size within the limit are not worth decoding twice.
  const declaredBytes = frames.reduce((sum, it) => sum + (it.declaredBytes || Infinity), 0)
  if (declaredBytes <= limitBytes) return false
  let leftBytes = limitBytes
  return frames.some((it) => (leftBytes -= keptZstd.measure(it.bytes, leftBytes)) < 0)
}

/** Returns null if the output would exceed `limitBytes`. */
function inflate(
  codec: string,
  inflateSync: typeof Zlib.gunzipSync | typeof Zlib.zstdDecompressSync,
  bytes: Buffer,
  declaredBytes: number,
  limitBytes: number,
): Buffer | null {
  // After padding or several members, gzip's declared size is too small. Tiny chunks would be slow.
  const isBelieved =
    declaredBytes > bytes.length / 2 && declaredBytes <= DECLARED_RATIO_MAX * bytes.length
  // A single chunk saves a copy. The spare byte keeps zlib from allocating a second chunk.
  const chunkSize = isBelieved
    ? Math.max(Math.min(declaredBytes, limitBytes) + 1, zlib().constants.Z_MIN_CHUNK)
    : Math.min(Math.max(4 * bytes.length, CHUNK_SIZE_MIN), CHUNK_SIZE_MAX)
  let inflated: Inflated
  try {
    // zlib rejects a limit of 0. `decompress` checks the exact limit afterwards.
    const options = { maxOutputLength: Math.max(limitBytes, 1), chunkSize, info: true }
    inflated = inflateSync(bytes, options) as unknown as Inflated
  } catch (error) {
    if ((error as { code?: unknown }).code === 'ERR_BUFFER_TOO_LARGE') return null
    throw damaged(codec, 'the stream is broken', error)
  }
  const left = bytes.length - inflated.engine.bytesWritten
  if (left > 0 && !bytes.subarray(-left).equals(Buffer.alloc(left))) {
    throw damaged(codec, `${left} bytes are left over`)
  }
  return inflated.buffer
}
