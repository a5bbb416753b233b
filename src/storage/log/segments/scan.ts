/**
 * Reads the batches of a segment file in order, and validates each with a {@link BatchWalker}. The
 * functions are generators that yield file reads (disk/read-steps.ts).
 */
import {
  baseOffsetAt,
  BATCH_HEADER_SIZE,
  BatchWalker,
  isControl,
  readBatchHeader,
  verifyBatch,
} from '#kafka/records'
import type { BatchHeader, WalkContext } from '#kafka/records'
import { FileWindow } from '../disk/file-window.ts'
import type { ReadableFile, ReadSteps } from '../disk/read-steps.ts'

export const VERIFY_CHUNK_BYTES = 1024 * 1024
/** Large enough for dozens of typical batches, and small enough to skip most of a large one. */
const HEADERS_CHUNK_BYTES = 128 * 1024

/** The positions `[from, end)` of a file. A batch begins at `from`. */
export interface ScanRange extends Partial<WalkContext> {
  readonly file: ReadableFile
  readonly from: number
  readonly end: number
  /**
   * The segment's base offset. Also the default of `offsetMin`, the first batch's lowest offset.
   */
  readonly baseOffset: number
}

export interface ScanOptions {
  /**
   * If true, each batch is fully validated, including its CRC. If false, only the headers are
   * checked, and the records of large batches are not read.
   */
  readonly verify: boolean
  /** True if the bytes are known to be cached, so that they may be read on the event loop. */
  readonly inPageCache: boolean
  /** The size of one read. A caller that expects to scan only a few batches passes a small size. */
  readonly chunkBytes?: number
}

/** Checks only the headers, and reads off the event loop. */
export const HEADERS_ONLY_ASYNC: ScanOptions = { verify: false, inPageCache: false }

/**
 * Called for each batch. The batch begins at `position` in the file, and at `header.position` in
 * `buffer`. `buffer` holds the whole batch only if the scan verifies CRCs or the batch is a control
 * batch. Return false to stop the scan before this batch.
 */
export type BatchVisitor = (header: BatchHeader, position: number, buffer: Buffer) => boolean

/** Like {@link BatchVisitor}, where the visitor cannot stop the scan. */
export type BatchCallback = (...batch: Parameters<BatchVisitor>) => void

export interface ScanResult {
  /** The position after the last accepted batch. */
  readonly position: number
  /** The offset after the last accepted batch; `offsetMin` if there is none. */
  readonly offsetEnd: number
  /** What is wrong at `position`; null if the range ended or the visitor stopped the scan. */
  readonly problem: string | null
}

/** Scans until the range ends, a batch fails its check, or the visitor returns false. */
export function* scanBatches(
  range: ScanRange,
  options: ScanOptions,
  visit: BatchVisitor,
  window = createScanWindow(range, options),
): ReadSteps<ScanResult> {
  const { verify } = options
  const walker = new BatchWalker({ ...range, offsetMin: range.offsetMin ?? range.baseOffset })
  for (;;) {
    const { offsetEnd } = walker
    const position = range.from + walker.sizeBytes
    const remainingBytes = range.end - position
    if (remainingBytes <= 0) return { position, offsetEnd, problem: null }

    if (!window.has(position, BATCH_HEADER_SIZE)) yield* window.load(position, BATCH_HEADER_SIZE)
    const at = position - window.start
    let problem = verify
      ? walker.peek(window.bytes, at, remainingBytes)
      : walker.skip(window.bytes, at, remainingBytes)
    if (problem !== null) return { position, offsetEnd, problem: problem.message }

    let header = readBatchHeader(window.bytes, at)
    const sizeWithNextHeader = header.sizeBytes + BATCH_HEADER_SIZE
    if ((verify || isControl(header)) && !window.has(position, sizeWithNextHeader)) {
      yield* window.load(position, sizeWithNextHeader)
      if (window.bytes.length < header.sizeBytes) {
        return { position, offsetEnd, problem: `only ${window.bytes.length} bytes of a batch` }
      }
      header = readBatchHeader(window.bytes, 0)
    }
    if (verify) problem = walker.verify(window.bytes, header.position, remainingBytes)
    if (problem !== null) return { position, offsetEnd, problem: problem.message }
    if (!visit(header, position, window.bytes)) return { position, offsetEnd, problem: null }
  }
}

/**
 * Creates the read buffer for a scan. Several scans within one range can share it, so that they do
 * not read the same bytes again.
 */
export function createScanWindow({ file, from, end }: ScanRange, options: ScanOptions): FileWindow {
  const {
    verify,
    inPageCache,
    chunkBytes = verify ? VERIFY_CHUNK_BYTES : HEADERS_CHUNK_BYTES,
  } = options
  return new FileWindow(file, end, Math.min(chunkBytes, Math.max(end - from, 0)), inPageCache)
}

const SEARCH_CHUNK_BYTES = 1024 * 1024

/**
 * Searches byte by byte for the next batch with a plausible header and a matching CRC, so that a
 * corrupt range does not hide the records that follow it.
 *
 * @returns the position of that batch; null if the range has none
 */
export function* findNextBatch(range: ScanRange): ReadSteps<number | null> {
  const { file, end, baseOffset } = range
  const walker = new BatchWalker({ baseOffset, offsetMin: range.offsetMin ?? baseOffset })
  let chunkStart = range.from
  while (chunkStart + BATCH_HEADER_SIZE <= end) {
    const sizeBytes = Math.min(SEARCH_CHUNK_BYTES, end - chunkStart)
    const chunk = yield { file, position: chunkStart, sizeBytes, inPageCache: false }
    const lastHeaderStart = chunk.length - BATCH_HEADER_SIZE
    if (lastHeaderStart < 0) return null
    for (let at = 0; at <= lastHeaderStart; at++) {
      if (baseOffsetAt(chunk, at) < 0) continue
      const position = chunkStart + at
      if (walker.peek(chunk, at, end - position) !== null) continue
      const header = readBatchHeader(chunk, at)
      const batch = yield { file, position, sizeBytes: header.sizeBytes, inPageCache: false }
      if (verifyBatch(batch, 0, batch.length) === null) return position
    }
    chunkStart += lastHeaderStart + 1
  }
  return null
}
