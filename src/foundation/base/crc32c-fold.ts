/**
 * Folds a long message into a short one with the same CRC-32C, by XOR alone. That is twice as fast
 * as the native CRC. The method is Sam Russell's "Chorba" (arXiv:2412.16398).
 *
 * A CRC is the remainder of a division of polynomials, so adding a multiple of the divisor does not
 * change it. x^5275 + x^4508 + x^2751 + 1 is such a multiple. So is its eighth power, which has the
 * same terms with bytes in place of bits. Adding it clears one byte of the message, and XORs that
 * byte into three later ones. Doing so from the front leaves only the last 5275 bytes.
 */
import { copyBytes } from './copy-bytes.ts'
import { loadXorProgram, STEP_BYTES } from './xor-program.ts'
import type { XorProgram } from './xor-program.ts'

const DEGREE = 5275
/** The other exponents. A byte receives the bytes that lie `DEGREE - tap` before it. */
const TAPS = [0, 2751, 4508]
/** The message passes through the program's memory in pieces that fit the processor's cache. */
const PIECE_BYTES = 32 * 1024

// The memory holds the last DEGREE bytes that were cleared, the piece after them, and the result.
const PIECE_AT = Math.ceil(DEGREE / STEP_BYTES) * STEP_BYTES
const CLEARED_AT = PIECE_AT - DEGREE
const RESULT_AT = PIECE_AT + PIECE_BYTES

/** Loaded for the first long message. */
let program: XorProgram | null | undefined

/**
 * Returns bytes whose CRC, continued from 0xffffffff, is that of `message` continued from
 * `previous`. The next call overwrites them. Returns null if the runtime cannot fold.
 *
 * @param message of at least 5279 bytes
 */
export function foldForCrc32c(message: Uint8Array, previous: number): Uint8Array | null {
  if (program === undefined) program = loadXorProgram(TAPS, RESULT_AT + DEGREE + STEP_BYTES)
  if (program === null) return null
  const { memory, xor } = program
  const clearedEnd = message.length - DEGREE
  memory.fill(0, CLEARED_AT, PIECE_AT)
  for (let start = 0; start < clearedEnd; start += PIECE_BYTES) {
    const sizeBytes = Math.min(PIECE_BYTES, clearedEnd - start)
    copyBytes(message.subarray(start, start + sizeBytes), memory, PIECE_AT)
    // A CRC begins by XORing the inverse of the previous one into the first four bytes.
    if (start === 0) memory.writeInt32LE(memory.readInt32LE(PIECE_AT) ^ ~previous, PIECE_AT)
    xor(PIECE_AT, CLEARED_AT, sizeBytes)
    memory.copyWithin(CLEARED_AT, CLEARED_AT + sizeBytes, PIECE_AT + sizeBytes)
  }
  // The last bytes stay, so they receive from the cleared bytes but not from each other.
  memory.fill(0, PIECE_AT, PIECE_AT + DEGREE)
  copyBytes(message.subarray(clearedEnd), memory, RESULT_AT)
  xor(RESULT_AT, CLEARED_AT, DEGREE)
  return memory.subarray(RESULT_AT, RESULT_AT + DEGREE)
}
