/**
 * The interface of the archiver's source, from which it copies logs and files. A cluster and an
 * embedded log each implement it.
 */
import type { BatchHeader } from '#kafka/records'
import type { ForkCause } from './format/lines.ts'
import type { Point } from './point.ts'

export interface Source {
  readonly ancestry: Ancestry
  /**
   * Finds where all logs start and end, in a way that makes the result look like a crash. Rejects
   * only if it can tell nothing at all.
   */
  read(): Promise<Reading>
  /**
   * Reads committed batches. It answers at least one of `wants`, each at most once, and need not
   * answer all: the archiver asks again. The answers stay valid until the next call. It waits for no
   * new record, and ends in bounded time. It serves no record that has replaced another since the
   * last reading: such a log has `failed` or `diverged`.
   *
   * @param bytesMax for all answers together. The first batch comes even if it is larger.
   */
  fetch(wants: readonly FetchRange[], bytesMax: number): Promise<readonly Fetched[]>
  /**
   * For logs of the last reading that have removed records before they were copied: where the
   * records end that may have expired. Their owner has deleted those from there to the log's start,
   * so they are no gap. Of a log that the result leaves out, all count as expired.
   *
   * @param lastExact the records were removed since this point
   */
  expiredEnds?(
    logs: readonly string[],
    lastExact: Point | null,
  ): Promise<ReadonlyMap<string, number>>
  /** The int32 by which {@link fetch} later recognizes this batch. */
  markOf(header: BatchHeader): number
}

/** How a source proves that it descends from a point. See `format/stamps.ts`. */
export interface Ancestry {
  /** Those that {@link keep} would replace come first, in their order. */
  stamps(): Promise<readonly string[]>
  /**
   * Stores stamps durably, where a snapshot or a loss of the source's disks takes them along. When it
   * resolves, {@link stamps} knows all that were stored before. False if the source can store none.
   */
  keep(stamps: readonly string[]): Promise<boolean>
  /**
   * How the source differs from what has written a point, or null if it may be the same. It decides
   * only about a point without a stamp.
   */
  compare(
    point: Point,
    readFile: (name: string) => Promise<Buffer | null>,
  ): Promise<ForkCause | null>
}

export interface Reading {
  /**
   * Points get a new stamp when this changes. A source that goes back to an earlier state of the same
   * version must answer `diverged` for each log that loses archived records by that.
   */
  readonly version: string
  /** Sentences that say why the bounds may not fit together. */
  readonly doubts: readonly string[]
  /** All logs that exist. Null for one that cannot be reached, which a doubt explains. */
  readonly logs: ReadonlyMap<string, LogBounds | null>
  /** All files that exist, by name. */
  readonly files: ReadonlyMap<string, SourceFile>
}

export interface LogBounds {
  readonly start: number
  readonly end: number
  /** Changes whenever records may have been replaced by others at the same offsets. */
  readonly version: number
  /** How long the log keeps a tombstone or a transaction's marker at least. Null if it is not compacted. */
  readonly tombstoneMs: number | null
  /** Its owner takes records back from its end on purpose. If another log is cut, a new line begins. */
  readonly mayBeCut: boolean
}

export interface SourceFile {
  /** Changes whenever the content may have. It means something only to the same {@link Source}. */
  readonly version: string
  /** Logs whose copies hold erased records, unless the archive has a file of this name already. */
  readonly outdates?: readonly string[]
  /** The content as of the reading, whole or in chunks. Call it before the next reading. */
  read(): Promise<Buffer> | AsyncIterable<Buffer>
}

export interface FetchRange {
  readonly log: string
  /** The batch that holds this offset comes first, or else the next one. */
  readonly offset: number
  /** The archiver drops the batches from here on. If it equals `offset`, only `previous` is checked. */
  readonly offsetEnd: number
  /** The last archived batch, which the source must still have, unless it has removed it from the front or by compaction. */
  readonly previous: { readonly offsetEnd: number; readonly mark: number } | null
  /** About the size of the wanted batches, if that is known. Reading much more is a waste. */
  readonly expectedBytes?: number
}

export type Fetched = { readonly log: string } & (
  | {
      readonly kind: 'batches'
      /** May end in part of a batch. Empty only if the log has no batch from the wanted offset on. */
      readonly bytes: Buffer
    }
  /** The wanted offset lies below the log's start. */
  | { readonly kind: 'removed'; readonly start: number }
  /** The log was cut below the end of `previous`. */
  | { readonly kind: 'diverged' }
  /** The batch at the wanted offset is damaged. Later ones may be sound. `reason` is as for `failed`. */
  | { readonly kind: 'damaged'; readonly reason: string }
  /** The log cannot be read now, or exists no more. `reason` completes "Cannot read the log: ". */
  | { readonly kind: 'failed'; readonly reason: string }
)
