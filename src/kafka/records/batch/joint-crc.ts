/**
 * Checks the CRCs of consecutive batches in one pass. A call into native code costs as much as the
 * CRC of a kilobyte, and one fetch can hold ten thousand batches.
 *
 * A batch's CRC does not cover its first 21 bytes. For a moment they are replaced by bytes that
 * bring a running CRC back to 0, where every CRC begins, provided that the previous batch has the
 * CRC that it claims. The CRC of all bytes is then that of the last batch.
 *
 * ```
 * stored:   | base offset     | length | leader epoch | magic | CRC     | covered by the CRC …
 * replaced: | previous CRC, 0 | 0      | 0            | magic | TO_ZERO | unchanged …
 * ```
 *
 * A batch whose bytes do not match its CRC leaves an error in the running CRC, which intact bytes
 * after it cannot remove. So a single damaged batch is found whenever a separate check of its CRC
 * would find it. The errors of several damaged batches cancel out once in 2^32 cases, which is as
 * often as one CRC misses random damage.
 */
import { crc32c } from '#foundation/base'
import { AT, BATCH_HEADER_SIZE, BATCH_PREFIX_SIZE } from './header.ts'

/**
 * Sixteen zeros, the magic byte and these four bytes, little-endian, have the CRC 0. So they have
 * after other bytes, if the CRC of those takes the place of the first four zeros.
 */
const TO_ZERO = 0xa036_48b5
/** The 32-bit words that are replaced in each batch: four before the magic byte, and the CRC. */
const WORDS_PER_BATCH = 5

/** Where the replaced words wait. It grows with the largest input. */
let saved = new Int32Array(0)

/**
 * True if `bytes` are whole batches that all have the right CRC and magic byte. Writes to `bytes`,
 * and restores them before it returns.
 */
export function areAllIntact(bytes: Buffer): boolean {
  const wordsMax = WORDS_PER_BATCH * Math.floor(bytes.length / BATCH_HEADER_SIZE)
  if (saved.length < wordsMax) saved = new Int32Array(2 * wordsMax)
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  let wordCount = 0
  let claimed = 0
  let end = 0
  while (end + BATCH_HEADER_SIZE <= bytes.length) {
    const sizeBytes = view.getInt32(end + AT.batchLength) + BATCH_PREFIX_SIZE
    if (sizeBytes < BATCH_HEADER_SIZE) break
    for (let at = end; at < end + AT.magic; at += 4) {
      saved[wordCount++] = view.getInt32(at)
      view.setInt32(at, at === end ? claimed : 0, true)
    }
    claimed = view.getInt32(end + AT.crc)
    saved[wordCount++] = claimed
    view.setInt32(end + AT.crc, TO_ZERO, true)
    end += sizeBytes
  }
  const isIntact = end === bytes.length && crc32c(bytes) === claimed >>> 0
  restore(view, wordCount)
  return isIntact
}

function restore(view: DataView, wordCount: number): void {
  let start = 0
  for (let index = 0; index < wordCount;) {
    for (let at = start; at < start + AT.magic; at += 4) view.setInt32(at, saved[index++] as number)
    view.setInt32(start + AT.crc, saved[index++] as number)
    start += view.getInt32(start + AT.batchLength) + BATCH_PREFIX_SIZE
  }
}
