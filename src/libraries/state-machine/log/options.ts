/** The options of `openLog`. The replicated log shares some of their types and defaults. */
import type { Clock, Disk, Entropy, LogLevel } from '#foundation/io'
import type { Codec } from '#kafka/records'
import type { LogError } from '#storage/log'

/** The file system, clock and source of randomness that the log uses. Tests can pass their own. */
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
 * An unknown option, here or in a later call, is refused with LogError INVALID. The replicated log's
 * `timeoutMs` and `exclusive` are accepted, and have no effect.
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
  /**
   * Opens although confirmed records are missing or damaged. A state machine then deletes all changes
   * from this offset on; a plain log keeps every sound record. It has an effect only if it is the
   * offset that the error CORRUPT names, and not with `readOnly`. Remove it after one opening.
   */
  readonly acceptLossFrom?: number | undefined
  /** Receives events for the operator. Without it, errors and warnings go to `process.emitWarning`. */
  readonly onEvent?: (event: LogEvent) => void
  /** Default: the machine's file system, clock and randomness. */
  readonly io?: LogIo
  /** With `true`, you get a log that can only be read: see `ReadOnlyOptions`. */
  readonly readOnly?: false
}

const MIB = 1024 * 1024

export const DEFAULTS = {
  segmentBytes: 64 * MIB,
  batchBytesMax: 8 * MIB,
  retentionCheckMs: 60_000,
  journalBytes: 4 * MIB,
} as const
