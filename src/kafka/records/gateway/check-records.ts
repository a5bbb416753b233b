/**
 * Checks each record of a produced batch (Kafka's DefaultRecord.readFrom and
 * LogValidator.validateRecord).
 */
import type {
  BatchValidationConfig,
  RecordError,
  BatchRefusal,
  BatchSummary,
} from './check-rules.ts'
import { codecOf } from '../batch/header.ts'
import type { BatchHeader } from '../batch/header.ts'
import { RecordCursor } from '../encoding/record-cursor.ts'
import { refuse } from './refusal.ts'

/**
 * Kafka lists all refused records. We list the first ones; clients give the rest the batch's error.
 */
const RECORD_ERRORS_MAX = 100
/** The timestamp of a record that has none. */
const NO_TIMESTAMP = -1

/**
 * Checks the records in one pass, and collects the facts that the gateway needs to correct the
 * batch.
 */
export class RecordsCheck {
  /** The newest of the records' timestamps; -1 when none has one. */
  maxTimestamp = NO_TIMESTAMP
  /** Whether the offsets count 0, 1, 2 … as the log needs them. */
  isInOrder = true
  /** Set by a {@link run} that reaches the last record. */
  summary: BatchSummary | null = null

  readonly #header: BatchHeader
  readonly #rules: BatchValidationConfig
  readonly #oldestMs: number
  readonly #newestMs: number
  readonly #recordBytesMax: number
  #errors: RecordError[] | null = null
  #hasInvalidTimestamp = false

  constructor(header: BatchHeader, rules: BatchValidationConfig) {
    this.#header = header
    this.#rules = rules
    const isCreateTime = rules.timestampType === 'CreateTime'
    // Whatever the topic allows, a `number` must hold the timestamp exactly.
    const newest = isCreateTime ? rules.nowMs + rules.timestampAfterMaxMs : Infinity
    const oldest = isCreateTime ? rules.nowMs - rules.timestampBeforeMaxMs : -Infinity
    this.#newestMs = Math.min(newest, Number.MAX_SAFE_INTEGER)
    this.#oldestMs = Math.max(oldest, Number.MIN_SAFE_INTEGER)
    const { maxDecompressedMessageBytes = Infinity } = rules
    this.#recordBytesMax =
      codecOf(header) === 'uncompressed' ? Infinity : maxDecompressedMessageBytes
  }

  /**
   * Takes the place of {@link run}, if the summary shows that it would refuse nothing. Each rule
   * that depends on the topic must be in both.
   */
  passes([minTimestamp, maxTimestamp, largestRecordBytes, keylessCount]: BatchSummary): boolean {
    this.maxTimestamp = maxTimestamp
    return (
      minTimestamp >= this.#oldestMs &&
      maxTimestamp <= this.#newestMs &&
      largestRecordBytes <= this.#recordBytesMax &&
      (keylessCount === 0 || !this.#rules.compacted)
    )
  }

  /** Walks over the uncompressed records, which fill `bytes` from `start` on. */
  run(bytes: Buffer, start = 0): BatchRefusal | null {
    const { recordCount, baseTimestamp } = this.#header
    const { compacted } = this.#rules
    const newestMs = this.#newestMs
    const oldestMs = this.#oldestMs
    const recordBytesMax = this.#recordBytesMax
    const cursor = new RecordCursor(bytes, start)
    let minTimestamp = Infinity
    let maxTimestamp = NO_TIMESTAMP
    let largestRecordBytes = 0
    let keylessCount = 0
    for (let index = 0; index < recordCount; index++) {
      if (!cursor.next()) {
        return refuse('invalidRecord', `Cannot append: in record ${index} ${cursor.problem}`)
      }
      const sizeBytes = cursor.end - cursor.bodyStart
      if (sizeBytes > recordBytesMax) {
        const message = `Cannot append: record ${index} has ${sizeBytes} bytes after decompression, max.decompressed.message.bytes allows ${recordBytesMax}`
        return refuse('invalidRecord', message, [{ index, message }])
      }
      if (cursor.offsetDelta !== index) this.isInOrder = false
      if (!Number.isSafeInteger(cursor.timestampDelta)) {
        const message = `Cannot append: the timestamp of record ${index} is outside the range of milliseconds`
        return refuse('invalidTimestamp', message, [{ index, message }])
      }
      const timestamp = baseTimestamp + cursor.timestampDelta
      if (timestamp > maxTimestamp) maxTimestamp = timestamp
      if (timestamp < minTimestamp && timestamp !== NO_TIMESTAMP) minTimestamp = timestamp
      if (sizeBytes > largestRecordBytes) largestRecordBytes = sizeBytes
      if (cursor.keyLength < 0) keylessCount += 1
      if (compacted && cursor.keyLength < 0) this.#refuseKey(index)
      else if (timestamp > newestMs || timestamp < oldestMs) {
        this.#refuseTimestamp(index, timestamp)
      }
    }
    this.maxTimestamp = maxTimestamp
    this.summary = [minTimestamp, maxTimestamp, largestRecordBytes, keylessCount]
    if (cursor.remaining > 0) {
      const message = `Cannot append: found ${cursor.remaining} bytes behind the last record`
      return refuse('invalidRecord', message)
    }
    return this.#refusalOfRecords()
  }

  #refuseKey(index: number): void {
    this.#add({ index, message: 'A compacted topic takes no record without a key' })
  }

  #refuseTimestamp(index: number, timestamp: number): void {
    if (timestamp === NO_TIMESTAMP) return
    this.#hasInvalidTimestamp = true
    const range = `from ${this.#oldestMs} to ${this.#newestMs}`
    this.#add({ index, message: `Timestamp ${timestamp} is outside the range ${range}` })
  }

  #add(error: RecordError): void {
    this.#errors ??= []
    if (this.#errors.length < RECORD_ERRORS_MAX) this.#errors.push(error)
  }

  #refusalOfRecords(): BatchRefusal | null {
    if (this.#errors === null) return null
    const first = this.#errors[0] as RecordError
    const kind = this.#hasInvalidTimestamp ? 'invalidTimestamp' : 'invalidRecord'
    const message = `Cannot append: record ${first.index} was refused: ${first.message}`
    return refuse(kind, message, this.#errors)
  }
}
