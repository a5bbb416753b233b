/**
 * Types and decoders of the JSON records in a log's topic `NAME.meta`: the header, the steps of a
 * move, snapshot manifests, and the entries of named readers. Their format is a public promise: see
 * the README.
 */
import type { Entry, LogRecord } from '#libraries/state-machine'

/** A program refuses a log with a higher number. It ignores fields that it does not know. */
export const FORMAT = 1

/** The first record of its partition counts. */
export interface Header {
  readonly format: number
  /** The log's offset of the topic's offset 0. Above 0 for a log that has moved here. */
  readonly base: number
  /** The first step, if the log comes from a directory. */
  readonly move?: Move
}

/** A step of a move between a directory and the cluster. Programs may use the log only if it is `here`. */
export type Move =
  | { readonly state: 'arriving' | 'here' | 'cancelled'; readonly id: string }
  | {
      readonly state: 'left'
      readonly id: string
      readonly path: string
      /** The topic's `max.message.bytes` before the move. */
      readonly batchBytesMax: number
    }

/** It counts only at the offset `at`, so that a delayed request cannot undo a later step. */
type MoveStep = Move & { readonly at: number }

/** Says that a snapshot is complete, and where its chunks are. */
export interface Manifest {
  /** The key of its chunks. */
  readonly id: string
  /** The state includes exactly the records below. */
  readonly offset: number
  /** The leader epoch of the record before `offset`; -1 if unknown. */
  readonly lastEpoch: number
  /** How many bytes a state machine has applied up to there. It tells when the next one is due. */
  readonly appliedBytes: number
  readonly sizeBytes: number
  readonly crc32c: number
  /** Its chunks lie in this range of their partition, in order, perhaps among others. */
  readonly chunksStart: number
  readonly chunksEnd: number
}

export function decodeHeader(record: LogRecord): Header | null {
  return withIntegers<Header>(record, ['format', 'base'])
}

export function decodeMoveStep(record: LogRecord): MoveStep | null {
  return withIntegers<MoveStep>(record, ['at'])
}

export function decodeManifest(record: LogRecord): Manifest | null {
  return withIntegers<Manifest>(record, [
    'offset',
    'lastEpoch',
    'appliedBytes',
    'sizeBytes',
    'crc32c',
    'chunksStart',
    'chunksEnd',
  ])
}

/** Of readers and settings. `RetentionTable` checks the fields. */
export function decodeEntry(record: LogRecord): Entry | null {
  return withIntegers<Entry>(record, [])
}

/** Null unless the value is a JSON object with these fields. */
function withIntegers<T>({ value }: LogRecord, names: ReadonlyArray<keyof T>): T | null {
  try {
    const parsed = Object(JSON.parse(String(value))) as T
    return names.every((name) => Number.isSafeInteger(parsed[name])) ? parsed : null
  } catch (error) {
    if (error instanceof SyntaxError) return null
    throw error
  }
}
