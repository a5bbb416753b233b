/**
 * Reads batches from the embedded log, checks their CRCs, and decodes them into the records that
 * the application gets.
 */
import {
  offsetEndOf,
  READ_LIMIT_BYTES,
  readBatchHeader,
  readRecords,
  RECORD_SIZE_MIN,
  RecordsError,
  truncateBatch,
  verifyBatch,
  wholeBatches,
} from '#kafka/records'
import { LogError } from '#storage/log'
import type { PartitionLog } from '#storage/log'
import { outOfRangeError } from '#libraries/state-machine'
import type { DamagedRange, LogRecord } from '#libraries/state-machine'

/** A read ends early once its records, decompressed, exceed `maxBytes` by this factor. */
export const EXPANSION_MAX = 4

/** A lower bound of a record's size before compression. */
export function sizeOfRecord({ key, value, headers }: LogRecord): number {
  let sizeBytes = RECORD_SIZE_MIN + (key?.length ?? 0) + (value?.length ?? 0)
  for (const header of headers) sizeBytes += header.key.length + (header.value?.length ?? 0)
  return sizeBytes
}

export type ReadChunk =
  | { readonly kind: 'records'; readonly records: LogRecord[]; readonly offsetEnd: number }
  | { readonly kind: 'damaged'; readonly range: DamagedRange }

/**
 * How many offsets to probe for the unknown end of a damaged range: about the number of records
 * between two index entries.
 */
const PROBES_MAX = 10_000

/**
 * The records from `offset` up to `offsetEnd` (exclusive), limited to about `maxBytes`, but at
 * least one. Throws LogError OUT_OF_RANGE, INVALID.
 */
export async function readChunk(
  log: PartitionLog,
  offset: number,
  offsetEnd: number,
  maxBytes: number,
): Promise<ReadChunk> {
  if (!Number.isSafeInteger(offset)) throw outOfRangeError(offset, log.logStart, log.logEnd)
  if (Number.isNaN(Math.trunc(maxBytes))) {
    throw new LogError('INVALID', `Cannot read: maxBytes is ${String(maxBytes)}, need a number`)
  }
  const options = { maxBytes, offsetEndMax: log.logEnd, minOneBatch: true }
  const result = await log.read(offset, options)
  if (result.kind === 'outOfRange') throw outOfRangeError(offset, result.logStart, result.logEnd)
  if (result.kind === 'corrupt') return findDamagedRange(log, offset, -1, result.message)
  const records: LogRecord[] = []
  const wanted = { first: offset, end: offsetEnd }
  let nextOffset = offset
  let decodedBytes = 0
  for (const header of wholeBatches(result.buffer)) {
    if (header.baseOffset >= offsetEnd) break
    const problem = verifyBatch(result.buffer, header.position, result.buffer.length)
    const batch = problem === null ? decodeRecords(result.buffer, header, wanted) : problem.message
    if (typeof batch === 'string') {
      // Return the records before the corrupt batch first. The next call begins at that batch.
      if (nextOffset > offset) break
      return findDamagedRange(log, offset, offsetEndOf(header), batch)
    }
    for (const record of batch) {
      records.push(record)
      decodedBytes += sizeOfRecord(record)
    }
    nextOffset = Math.min(offsetEndOf(header), offsetEnd)
    if (decodedBytes > EXPANSION_MAX * maxBytes) break
  }
  // The read has made no progress. Report damage, because a caller that asked again would loop
  // forever.
  if (nextOffset === offset && offset < Math.min(offsetEnd, options.offsetEndMax, log.logEnd))
    return findDamagedRange(log, offset, -1, 'no segment has them')
  return { kind: 'records', records, offsetEnd: nextOffset }
}

export function corruptError(path: string, { offset, offsetEnd, reason }: DamagedRange): LogError {
  const message = `Cannot read offsets ${offset} to ${offsetEnd - 1} of ${path}: ${reason}`
  return new LogError('CORRUPT', message)
}

/** Decodes the wanted offsets of a batch. Returns a message instead if the batch is malformed. */
export function decodeRecords(
  buffer: Buffer,
  header: ReturnType<typeof readBatchHeader>,
  wanted: { readonly first: number; readonly end: number },
): LogRecord[] | string {
  return messageIfMalformed(() => readRecords(buffer, header, READ_LIMIT_BYTES, wanted))
}

function messageIfMalformed<T>(decode: () => T): T | string {
  try {
    return decode()
  } catch (error) {
    if (!(error instanceof RecordsError)) throw error
    // A codec that this machine lacks does not mean that the batch is corrupt.
    if (error.code === 'CODEC_UNAVAILABLE') throw new LogError('UNREADABLE', error.message, error)
    return error.message
  }
}

/**
 * Finds the end of the corrupt range that begins at `offset`. `headerEnd` is the end offset in the
 * corrupt batch's header; -1 if the header is unreadable too.
 */
async function findDamagedRange(
  log: PartitionLog,
  offset: number,
  headerEnd: number,
  reason: string,
): Promise<ReadChunk> {
  const { logEnd } = log
  const range = (offsetEnd: number): ReadChunk => ({
    kind: 'damaged',
    range: { offset, offsetEnd, reason },
  })
  // The PartitionLog scans the segment before it reports a read as corrupt, so its `damage` list
  // usually has the range.
  const recordedRange = log.damage.find(
    (candidate) => candidate.offset <= offset && offset < candidate.offsetEnd,
  )
  if (recordedRange !== undefined) return range(recordedRange.offsetEnd)
  if (headerEnd === logEnd) return range(logEnd)
  if (headerEnd > offset && headerEnd < logEnd) {
    if ((await baseOffsetOfValidBatch(log, headerEnd)) === headerEnd) return range(headerEnd)
  }
  const probesEnd = Math.min(logEnd, offset + PROBES_MAX)
  for (let probe = offset + 1; probe < probesEnd; probe++) {
    const baseOffset = await baseOffsetOfValidBatch(log, probe)
    if (baseOffset !== null && baseOffset > offset) return range(baseOffset)
  }
  return range(logEnd)
}

/**
 * The base offset of the batch that a read at `offset` returns; null if that batch is corrupt or
 * there is none.
 */
async function baseOffsetOfValidBatch(log: PartitionLog, offset: number): Promise<number | null> {
  const batch = await readValidBatch(log, offset)
  return batch && readBatchHeader(batch, 0).baseOffset
}

async function readValidBatch(log: PartitionLog, offset: number): Promise<Buffer | null> {
  const options = { maxBytes: 0, offsetEndMax: log.logEnd, minOneBatch: true }
  const result = await log.read(offset, options)
  if (result.kind !== 'batches' || result.buffer.length === 0) return null
  return verifyBatch(result.buffer, 0, result.buffer.length) === null ? result.buffer : null
}

/**
 * Returns what a truncation from `offset` must keep of the batch that holds it; undefined if
 * nothing. Rejects with LogError INSIDE_BATCH if it would split records that were appended together.
 */
export async function lastBatchAfterTruncation(
  log: PartitionLog,
  path: string,
  offset: number,
): Promise<Buffer | undefined> {
  if (offset === log.logEnd) return undefined
  // Even records below the log start stay, and with them the first segment. Without it, later
  // segments that a power cut brings back would look like the start of the log.
  const isAtStart = offset === log.logStart
  const batch = await readValidBatch(log, offset)
  if (batch !== null && readBatchHeader(batch, 0).baseOffset === offset) return undefined
  const kept =
    batch === null
      ? 'the record is damaged'
      : messageIfMalformed(() => truncateBatch(batch, offset, { maySplitAppend: isAtStart }))
  if (Buffer.isBuffer(kept)) return kept
  if (isAtStart) return undefined
  const reason = kept ?? 'the offset is in the middle of a batch'
  throw new LogError('INSIDE_BATCH', `Cannot truncate ${path} from ${offset}: ${reason}`)
}
