import {
  baseOffsetAt,
  BATCH_HEADER_SIZE,
  BatchWalker,
  readBatchHeader,
  verifyBatch,
} from '../../records/index.ts'
import type { ScanRange } from './scan.ts'
import type { Steps } from '../disk/steps.ts'

const CHUNK_BYTES = 1024 * 1024

/**
 * Searches byte by byte for the next batch with a plausible header and a matching CRC, so that
 * damage does not hide the records that follow it.
 *
 * @returns the position of that batch; null if the range has none
 */
export function* findNextBatch(range: ScanRange): Steps<number | null> {
  const { file, end, baseOffset } = range
  const walker = new BatchWalker({ baseOffset, offsetMin: range.offsetMin ?? baseOffset })
  let chunkStart = range.from
  while (chunkStart + BATCH_HEADER_SIZE <= end) {
    const sizeBytes = Math.min(CHUNK_BYTES, end - chunkStart)
    const chunk = yield { file, position: chunkStart, sizeBytes, hot: false }
    const last = chunk.length - BATCH_HEADER_SIZE
    if (last < 0) return null
    for (let at = 0; at <= last; at++) {
      if (baseOffsetAt(chunk, at) < 0) continue
      const position = chunkStart + at
      if (walker.peek(chunk, at, end - position) !== null) continue
      const header = readBatchHeader(chunk, at)
      const batch = yield { file, position, sizeBytes: header.sizeBytes, hot: false }
      if (verifyBatch(batch, 0, batch.length) === null) return position
    }
    chunkStart += last + 1
  }
  return null
}
