/**
 * The gateway validates each produced batch once, as Kafka's LogValidator does. The log then only
 * assigns the base offset and the leader epoch.
 */
import { checkCrc, checkFrame, checkHeader, checkSize } from './check-batch.ts'
import { RecordsCheck } from './check-records.ts'
import type {
  Checked,
  CheckedBatch,
  BatchValidationConfig,
  BatchRefusal,
  BatchSummary,
} from './check-rules.ts'
import type { Codec } from '../compression/codec.ts'
import { compress, decompressBriefly } from '../compression/compress.ts'
import { renumberRecords, replaceRecords, setTimestamps } from './correct.ts'
import { RecordsError } from '../error.ts'
import type { RecordsErrorCode } from '../error.ts'
import { BATCH_HEADER_SIZE, codecOf, DELETE_HORIZON_BIT, readBatchHeader } from '../batch/header.ts'
import type { BatchHeader } from '../batch/header.ts'
import { producedLimitBytes, RENUMBERED_BYTES_MAX } from '../limits.ts'
import { refuse } from './refusal.ts'

/** An oversized batch must get MESSAGE_TOO_LARGE, because clients then split it and retry. */
const REFUSAL_OF: Readonly<Record<RecordsErrorCode, BatchRefusal['kind']>> = {
  RECORDS_TOO_LARGE: 'messageTooLarge',
  RECORDS_DAMAGED: 'invalidRecord',
  CODEC_UNAVAILABLE: 'unsupportedCompression',
}

/**
 * Checks the `records` of one partition in a Produce request. They must be exactly one undamaged
 * batch of format 2, within the limits, with well-formed records that the topic allows.
 *
 * Like Kafka, it corrects a wrong `maxTimestamp` and offset deltas that are not 0, 1, 2 …, and
 * applies the topic's timestamp type and `compression.type`. It may modify `records` to do so.
 *
 * Bad input gives a refusal, never an exception. The result's `decompressedBytes` is memory that
 * may stay allocated until the next turn of the event loop.
 *
 * @param summary what `summarizeBatch` has returned for these very bytes. It changes no result.
 */
export function checkProduced(
  records: Buffer | null,
  rules: BatchValidationConfig,
  summary?: BatchSummary,
): Checked {
  if (records === null) return refused(refuse('invalidRecord', 'Cannot append: found no records'))
  const damage = checkFrame(records, rules) ?? (summary === undefined ? checkCrc(records) : null)
  if (damage !== null) return refused(damage)
  const header = readBatchHeader(records, 0)
  const codec = codecOf(header) ?? 'uncompressed'
  const objection = checkHeader(header, rules)
  if (objection !== null) return refused(objection)

  const check = new RecordsCheck(header, rules)
  if (summary !== undefined && codecWanted(codec, rules) === codec && check.passes(summary)) {
    return accepted(correctInPlace(records, header, check, rules), 0)
  }

  const isPlain = codec === 'uncompressed'
  const bytes = isPlain ? records : decompressed(records, codec, rules)
  if (!Buffer.isBuffer(bytes)) return refused(bytes)
  const start = isPlain ? BATCH_HEADER_SIZE : 0
  const decompressedBytes = isPlain ? 0 : bytes.length
  const fault = check.run(bytes, start)
  if (fault !== null) return refused(fault, decompressedBytes)
  if (check.isInOrder && codecWanted(codec, rules) === codec) {
    return accepted(correctInPlace(records, header, check, rules), decompressedBytes)
  }

  const rebuilt = rebuild(records, bytes.subarray(start), codecWanted(codec, rules), check, rules)
  if (!Buffer.isBuffer(rebuilt)) return refused(rebuilt, decompressedBytes)
  return accepted({ buffer: rebuilt, header: readBatchHeader(rebuilt, 0) }, decompressedBytes)
}

function accepted(batch: CheckedBatch, decompressedBytes: number): Checked {
  return { ok: true, batch, decompressedBytes }
}

function refused(refusal: BatchRefusal, decompressedBytes = 0): Checked {
  return { ok: false, refusal, decompressedBytes }
}

/** Returns the uncompressed records without the batch header, valid until the next check. */
function decompressed(
  records: Buffer,
  codec: Codec,
  rules: BatchValidationConfig,
): Buffer | BatchRefusal {
  try {
    const limitBytes = producedLimitBytes(records.length, rules.maxMessageBytes)
    return decompressBriefly(codec, records.subarray(BATCH_HEADER_SIZE), limitBytes)
  } catch (error) {
    return refusalOf(error)
  }
}

function refusalOf(error: unknown): BatchRefusal {
  if (!(error instanceof RecordsError)) throw error
  const advice =
    "; send smaller batches, or raise the topic's max.message.bytes to their uncompressed size"
  const isTooLarge = error.code === 'RECORDS_TOO_LARGE'
  return refuse(REFUSAL_OF[error.code], isTooLarge ? error.message + advice : error.message)
}

/** Returns a new batch, for records whose codec or offsets must change. */
function rebuild(
  records: Buffer,
  plain: Buffer,
  wanted: Codec,
  check: RecordsCheck,
  rules: BatchValidationConfig,
): Buffer | BatchRefusal {
  if (!check.isInOrder && plain.length > RENUMBERED_BYTES_MAX) {
    const message = `Cannot append: the offsets of ${plain.length} bytes of records do not count 0, 1, 2 …`
    return refuse('invalidRecord', message)
  }
  const ordered = check.isInOrder ? plain : renumberRecords(plain)
  const rebuilt = recompress(records, ordered, wanted, rules)
  if (!Buffer.isBuffer(rebuilt)) return rebuilt
  setTimestamps(rebuilt, rules.timestampType === 'LogAppendTime', maxTimestampOf(check, rules))
  return checkSize(rebuilt.length, rules) ?? rebuilt
}

function correctInPlace(
  buffer: Buffer,
  header: BatchHeader,
  check: RecordsCheck,
  rules: BatchValidationConfig,
): CheckedBatch {
  const isLogAppendTime = rules.timestampType === 'LogAppendTime'
  const maxTimestamp = maxTimestampOf(check, rules)
  const hasHorizon = (header.attributes & DELETE_HORIZON_BIT) !== 0
  // The LogAppendTime bit never needs clearing: checkHeader refuses batches that set it.
  if (!isLogAppendTime && !hasHorizon && header.maxTimestamp === maxTimestamp)
    return { buffer, header }
  setTimestamps(buffer, isLogAppendTime, maxTimestamp)
  return { buffer, header: readBatchHeader(buffer, 0) }
}

function codecWanted(codec: Codec, { compressionType }: BatchValidationConfig): Codec {
  return compressionType === 'producer' ? codec : compressionType
}

function maxTimestampOf(check: RecordsCheck, rules: BatchValidationConfig): number {
  return rules.timestampType === 'LogAppendTime' ? rules.nowMs : check.maxTimestamp
}

function recompress(
  records: Buffer,
  plain: Buffer,
  codec: Codec,
  rules: BatchValidationConfig,
): Buffer | BatchRefusal {
  try {
    return replaceRecords(records, codec, compress(codec, plain, rules.compressionLevel))
  } catch (error) {
    return refusalOf(error)
  }
}
