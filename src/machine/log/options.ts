/** The options of `openLog`, and their translation into the storage engine's configuration. */
import type { Clock, Disk, Entropy, LogLevel } from '../../io/index.ts'
import { LOG_CONFIG_DEFAULTS, LogError } from '../../log/index.ts'
import type { LogConfig, LogManagerOptions } from '../../log/index.ts'
import type { Codec } from '../../records/index.ts'
import type { ProgramIo } from './io-contracts.ts'

/** The file system, clock and source of randomness as the engine calls them. */
export interface LogIo {
  readonly disk: Disk
  readonly clock: Clock
  readonly entropy: Entropy
}

/** A snapshot: the serialized state of a program, as of an offset. */
export interface StateAt {
  /** `data` reflects all records below this offset, and none at or above it. */
  readonly offset: number
  readonly data: Uint8Array
}

export interface SnapshotHook {
  /** A snapshot is taken when this many bytes were appended since the last one. */
  readonly everyBytes: number
  /**
   * Returns the state and its offset synchronously. Called in a separate event-loop turn, never
   * during `truncateFrom`. An offset beyond the log's end is an error.
   */
  readonly take: () => StateAt
}

/** An event for the operator. */
export interface LogEvent {
  readonly level: LogLevel
  /**
   * A short stable name: `log.cut` (recovery truncated the log), `log.damaged` (corrupt records),
   * `log.dir.failed`, `log.snapshot.failed` ...
   */
  readonly event: string
  readonly message: string
  /** With a state machine's `log.snapshot.failed`: the code of the error. */
  readonly code?: LogError['code']
}

/**
 * An unknown option, here or in a later call, causes the event `log.option.unknown`, or without
 * `onEvent` a warning.
 */
export interface OpenLogOptions {
  /** A segment file never grows beyond this. Default 64 MiB. */
  readonly segmentBytes?: number
  /**
   * A new segment begins when the timestamps in the current one span this much time. Default: no
   * limit.
   */
  readonly segmentMs?: number
  /** Delete the oldest segments once their newest record is older than this. Default: never. */
  readonly retentionMs?: number
  /**
   * Delete the oldest segments as long as at least this many bytes remain. Default: never. A size
   * below `segmentBytes` causes the event `config.ignored`.
   */
  readonly retentionBytes?: number
  /** How often retention runs. Default one minute. */
  readonly retentionCheckMs?: number
  /** Maximum size of one append, including overhead. Default 8 MiB, at most `segmentBytes`. */
  readonly batchBytesMax?: number
  /**
   * When a record has been unflushed for this long, a flush begins within 250 ms, whether anybody
   * waits for it or not. Default 5000; larger values act as 5000.
   */
  readonly flushMs?: number
  /**
   * Commits wait for the disk on the event loop, as the calls of a synchronous database do. That
   * saves a round trip to the thread pool, but nothing else runs in the meantime. Commits of one
   * event loop iteration still share a flush, and have the same durability. Needs the commit
   * journal (see `journalBytes`). Default false.
   */
  readonly blockingFlush?: boolean
  /**
   * The largest size of the commit journal: a preallocated write-ahead file, so that commits of up
   * to 128 KiB flush faster. It exists from the first few commits until the log is closed. From 64
   * KiB to 2 GiB, or 0 for none. Default 4 MiB.
   */
  readonly journalBytes?: number
  /** Default 'uncompressed'. Reading needs no setting: each batch says how it was written. */
  readonly compression?: Codec
  /**
   * Takes snapshots of the program's state automatically. After each one, the records that the
   * previous snapshot covers are deleted (`truncate: 'toPrevious'`).
   */
  readonly snapshot?: SnapshotHook
  /** Receives events for the operator. Without it, errors and warnings go to `process.emitWarning`. */
  readonly onEvent?: (event: LogEvent) => void
  /** Default: the machine's file system, clock and randomness. */
  readonly io?: ProgramIo
  /** With `true`, you get a log that can only be read: see `ReadOnlyOptions`. */
  readonly readOnly?: false
}

export const OPEN_OPTIONS: Readonly<Record<keyof OpenLogOptions, true>> = {
  segmentBytes: true,
  segmentMs: true,
  retentionMs: true,
  retentionBytes: true,
  retentionCheckMs: true,
  batchBytesMax: true,
  flushMs: true,
  blockingFlush: true,
  journalBytes: true,
  compression: true,
  snapshot: true,
  onEvent: true,
  io: true,
  readOnly: true,
}

const MIB = 1024 * 1024
const SEGMENT_BYTES_MAX = 2 ** 31 - 1
const JOURNAL_BYTES_MIN = 64 * 1024
const JOURNAL_BYTES_MAX = 2 ** 31
/**
 * Appends up to this size go through the journal. The limit is higher than a broker's, because an
 * application waits for each flush, so latency matters more than CPU time.
 */
const JOURNAL_ENTRY_BYTES_MAX = 128 * 1024
/** The background flusher flushes a log after this long anyway. */
const FLUSH_MS_DEFAULT = 5000

export const DEFAULTS = {
  segmentBytes: 64 * MIB,
  batchBytesMax: 8 * MIB,
  retentionCheckMs: 60_000,
  journalBytes: 4 * MIB,
} as const

/** Throws LogError INVALID. */
export function configOf(options: OpenLogOptions): LogConfig {
  const segmentBytes = numberOption(options, 'segmentBytes', DEFAULTS.segmentBytes, 1024)
  const maxMessageBytes = numberOption(options, 'batchBytesMax', DEFAULTS.batchBytesMax, 128)
  numberOption(options, 'retentionCheckMs', DEFAULTS.retentionCheckMs, 1)
  if (segmentBytes > SEGMENT_BYTES_MAX) {
    throw invalidOptionError('segmentBytes', segmentBytes, `at most ${SEGMENT_BYTES_MAX}`)
  }
  return {
    ...LOG_CONFIG_DEFAULTS,
    segmentBytes,
    maxMessageBytes: Math.min(maxMessageBytes, segmentBytes),
    segmentMs: numberOption(options, 'segmentMs', Infinity, 1),
    flushMs: numberOption(options, 'flushMs', FLUSH_MS_DEFAULT, 1),
    retentionMs: retentionOption(options, 'retentionMs'),
    retentionBytes: retentionOption(options, 'retentionBytes'),
    fileDeleteDelayMs: 0,
    // With this set, a segment keeps small appends in memory, so that the commit journal need not
    // read them back from the file.
    flushBeforeAck: true,
  }
}

/** Throws LogError INVALID. */
export function journalOptionsOf(
  options: OpenLogOptions,
): Pick<LogManagerOptions, 'journalBytes' | 'journalEntryBytesMax' | 'blockingFlush'> {
  const { blockingFlush = false } = options
  const journalBytes = numberOption(options, 'journalBytes', DEFAULTS.journalBytes, 0)
  if (journalBytes > 0 && (journalBytes < JOURNAL_BYTES_MIN || journalBytes > JOURNAL_BYTES_MAX)) {
    throw invalidOptionError(
      'journalBytes',
      journalBytes,
      `0, or ${JOURNAL_BYTES_MIN} to ${JOURNAL_BYTES_MAX}`,
    )
  }
  if (typeof blockingFlush !== 'boolean') {
    throw invalidOptionError('blockingFlush', blockingFlush, 'true or false')
  }
  if (blockingFlush && journalBytes === 0) {
    throw invalidOptionError('journalBytes', journalBytes, 'more than 0 with blockingFlush')
  }
  // The journal file starts at a quarter of its maximum size, and must hold several entries even
  // then.
  const journalEntryBytesMax = Math.min(JOURNAL_ENTRY_BYTES_MAX, journalBytes / 16)
  return { journalBytes, journalEntryBytesMax, blockingFlush }
}

type NumberOption =
  | 'journalBytes'
  | 'segmentBytes'
  | 'segmentMs'
  | 'retentionMs'
  | 'retentionBytes'
  | 'retentionCheckMs'
  | 'batchBytesMax'
  | 'flushMs'

function numberOption(
  options: OpenLogOptions,
  name: NumberOption,
  defaultValue: number,
  min: number,
): number {
  const value = options[name] ?? defaultValue
  if (typeof value === 'number' && value >= min) return value
  throw invalidOptionError(name, value, `a number of at least ${min}`)
}

/** Translates Infinity or an absent option into Kafka's -1. */
function retentionOption(options: OpenLogOptions, name: 'retentionMs' | 'retentionBytes'): number {
  const value = numberOption(options, name, Infinity, 0)
  return value === Infinity ? -1 : value
}

function invalidOptionError(name: string, actual: unknown, expected: string): LogError {
  return new LogError(
    'INVALID',
    `Cannot open a log: ${name} is ${String(actual)}, need ${expected}`,
  )
}
