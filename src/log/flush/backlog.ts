/**
 * With this many unsettled bytes a log is settled at once, so that recovery stays short. Recovery
 * reads about 2 GB/s from the page cache.
 */
export const UNSETTLED_BYTES_MAX = 64 * 1024 * 1024
/** As {@link Backlog.sinceMs}, tells the Flusher not to wait until the log has aged. */
export const OVERDUE_MS = Number.MIN_SAFE_INTEGER

/**
 * What a log has not yet written or synced. The code in `write/` adds to it, log-flush.ts does the
 * work, and recovery/loader.ts sets the first values.
 */
export class Backlog {
  /**
   * Bytes appended since the log was last settled; recovery would have to verify them. Appends add
   * to it, settling subtracts, and a truncation counts it anew. When it is large, the Flusher
   * settles the log at once.
   */
  unsettledBytes = 0
  /**
   * Bytes appended since the last producer snapshot; recovery would read their headers. Appends add
   * to it. When it is large, settling writes a snapshot and resets it. A roll always does both.
   */
  unsnapshottedBytes = 0
  /**
   * When the log became unsettled (monotonic); null while it is settled. The first append sets it,
   * and settling clears or restarts it. The Flusher settles the log when this time is old enough;
   * `settleSoon` sets it to {@link OVERDUE_MS}.
   */
  sinceMs: number | null = null
  /**
   * When a flush last moved the durable end (wall time); null if none did since the log opened. Set
   * by flushes of the segments and of the journal. Only metrics and reports read it.
   */
  flushedAtMs: number | null = null
  /**
   * To *seal* a log is to flush it at its close, and to leave its files as Kafka does at a clean
   * stop. Every append, roll, truncation and move of the log start sets this flag, and so does the
   * loader unless it found the files sealed. Without it, closing the log writes nothing.
   */
  needsSealing = false
  /**
   * Set by the append that leaves the log's first gap in the offsets. The journal then declines
   * the log. The next flush writes the cleaner checkpoint, which tells recovery to accept gaps in
   * this log, and clears this.
   */
  hasUnsavedGap = false
  /**
   * Set by a truncation before it removes records or rewrites the epoch file, and cleared when it
   * succeeds. After a failure it stays set until another truncation has finished the work.
   * Meanwhile the producer state may be incomplete. So the replica must not lead or append, no
   * other code may roll the log or write a producer snapshot, and compaction swaps no segments.
   */
  isHalfCut = false
}
