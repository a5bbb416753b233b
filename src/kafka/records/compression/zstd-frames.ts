/**
 * Splits zstd data into its frames (RFC 8878, section 3.1), for their declared sizes and windows.
 *
 * It also rejects what the runtime's decoder would silently accept. Node's decoder ignores a last
 * frame that is cut short within its magic number. Deno's decoder stops after the first frame, and
 * returns partial output for a truncated one.
 */
import { ZSTD_FRAMES_MAX } from '../limits.ts'
import { damaged } from './damage.ts'

const MAGIC = 0xfd2f_b528
/** A skippable frame holds no content. The lowest four bits of its magic number may vary. */
const SKIPPABLE_MAGIC = 0x184d_2a50
const SKIPPABLE_HEADER_SIZE = 8

const SINGLE_SEGMENT_FLAG = 0x20
const CHECKSUM_FLAG = 0x04
const CHECKSUM_SIZE = 4
const DICTIONARY_ID_SIZES = [0, 1, 2, 4] as const

/** The most that libzstd's streaming decoder allows by default (ZSTD_WINDOWLOG_LIMIT_DEFAULT). */
export const WINDOW_BYTES_MAX = 2 ** 27

const BLOCK_HEADER_SIZE = 3
/** A run-length block stores one byte; its size field says how often to repeat it. */
const RLE_BLOCK = 1

interface ZstdFrame {
  readonly bytes: Buffer
  /** The content size in the header, as a hint. Streaming encoders omit it: then 0. */
  readonly declaredBytes: number
  /** How much of its output a streaming decoder must keep. */
  readonly windowBytes: number
}

/**
 * Returns the frames that hold content.
 *
 * @throws RecordsError unless `bytes` consists of complete frames
 */
export function zstdFrames(bytes: Buffer): ZstdFrame[] {
  const frames: ZstdFrame[] = []
  let rest = bytes
  for (let count = 0; count < ZSTD_FRAMES_MAX; count++) {
    const magic = uintAt(rest, 0, 4)
    if (magic === MAGIC) {
      const frame = firstFrame(rest)
      frames.push(frame)
      rest = rest.subarray(frame.bytes.length)
    } else if ((magic & ~0x0f) === SKIPPABLE_MAGIC) {
      rest = rest.subarray(within(rest, SKIPPABLE_HEADER_SIZE + uintAt(rest, 4, 4)))
    } else {
      throw damaged('zstd', `no frame begins at byte ${bytes.length - rest.length}`)
    }
    if (rest.length === 0) return frames
  }
  throw damaged('zstd', `found more than the limit of ${ZSTD_FRAMES_MAX} frames`)
}

/**
 * Refuses frames whose window is too large for Java's decoder. libzstd skips that check if it has
 * room for the whole output, as it has here.
 */
export function checkZstdWindows(bytes: Buffer): void {
  for (const { windowBytes } of zstdFrames(bytes)) {
    if (windowBytes <= WINDOW_BYTES_MAX) continue
    throw damaged('zstd', `found a window of ${windowBytes} bytes, allowed are ${WINDOW_BYTES_MAX}`)
  }
}

function firstFrame(bytes: Buffer): ZstdFrame {
  const descriptor = uintAt(bytes, 4, 1)
  const isSingleSegment = (descriptor & SINGLE_SEGMENT_FLAG) !== 0
  const windowFieldSize = isSingleSegment ? 0 : 1
  let position = 5 + windowFieldSize + (DICTIONARY_ID_SIZES[descriptor & 0x03] as number)

  const sizeFlag = descriptor >>> 6
  let declaredBytes = 0
  if (sizeFlag > 0 || isSingleSegment) {
    const fieldSize = 2 ** sizeFlag
    declaredBytes = uintAt(bytes, position, Math.min(fieldSize, 4)) + (fieldSize === 2 ? 256 : 0)
    position += fieldSize
  }
  for (let isLast = false; !isLast;) {
    const header = uintAt(bytes, position, BLOCK_HEADER_SIZE)
    const type = (header >>> 1) & 0x03
    isLast = (header & 1) === 1
    position += BLOCK_HEADER_SIZE + (type === RLE_BLOCK ? 1 : header >>> 3)
  }
  if ((descriptor & CHECKSUM_FLAG) !== 0) position += CHECKSUM_SIZE
  const windowBytes = isSingleSegment ? declaredBytes : windowBytesOf(uintAt(bytes, 5, 1))
  return { bytes: bytes.subarray(0, within(bytes, position)), declaredBytes, windowBytes }
}

/** Five bits of exponent, and three that count eighths. */
function windowBytesOf(descriptor: number): number {
  return 2 ** (10 + (descriptor >>> 3)) * (1 + (descriptor & 0x07) / 8)
}

function uintAt(bytes: Buffer, position: number, sizeBytes: number): number {
  within(bytes, position + sizeBytes)
  return bytes.readUIntLE(position, sizeBytes)
}

/** Returns `end`, or throws if `bytes` ends earlier. */
function within(bytes: Buffer, end: number): number {
  if (end > bytes.length) throw damaged('zstd', 'a frame is cut short')
  return end
}
