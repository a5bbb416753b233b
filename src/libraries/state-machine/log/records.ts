/** The records that a read of an embedded or a replicated log returns. */
import type { RecordView } from '#kafka/records'
import { LogError } from '#storage/log'

/**
 * One record. `key`, `value` and header values are views on the read buffer, so copy those that you
 * keep for long.
 */
export type LogRecord = RecordView

/**
 * Records whose stored bytes are corrupt ("damaged"). The records before and after them are fine.
 */
export interface DamagedRange {
  /** The first offset that cannot be read. */
  readonly offset: number
  /** The next readable offset, or the end of the log. */
  readonly offsetEnd: number
  readonly reason: string
}

export function outOfRangeError(offset: number, start: number, end: number): LogError {
  return new LogError(
    'OUT_OF_RANGE',
    `Cannot read offset ${offset}: the log has offsets ${start} to ${end} (exclusive)`,
  )
}
