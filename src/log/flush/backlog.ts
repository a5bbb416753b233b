/**
 * With this many bytes above its recovery point, a log gets a full flush at once, so that recovery
 * stays short. Recovery reads about 2 GB/s from the page cache.
 */
export const RECOVERY_BYTES_MAX = 64 * 1024 * 1024
/** As {@link FlushBacklog.dirtySinceMs}, tells the Flusher not to wait until the log has aged. */
export const OVERDUE_DIRTY_SINCE_MS = Number.MIN_SAFE_INTEGER

/**
 * What a log has not yet written or synced. The code in `write/` adds to it, log-flush.ts does the
 * work, and recovery/loader.ts sets the first values.
 */
export class FlushBacklog {
  /**
   * Bytes appended since the last full flush, which recovery would have to verify. Appends add to
   * it, a full flush subtracts, and a truncation recomputes it. When it is large, the Flusher
   * starts a full flush at once.
   */
  bytesSinceFullFlush = 0
  /**
   * Bytes appended since the last producer snapshot; recovery would read their headers. Appends add
   * to it. When it is large, a full flush writes a snapshot and resets it. A roll always does both.
   */
  bytesSinceSnapshot = 0
  /**
   * Since when the log has needed a full flush (monotonic); null while it needs none. The first
   * append sets it, and a full flush clears or restarts it. The Flusher starts a full flush when
   * this time is old enough. `scheduleFullFlush` sets it to {@link OVERDUE_DIRTY_SINCE_MS}.
   */
  dirtySinceMs: number | null = null
  /**
   * When a flush last moved the durable end (wall time); null if none did since the log opened. Set
   * by flushes of the segments and of the journal. Only metrics and reports read it.
   */
  flushedAtMs: number | null = null
  /**
   * True if closing the log must flush it, and leave its files as Kafka does at a clean shutdown.
   * Every append, roll, truncation and move of the log start sets this flag, and so does the loader
   * unless it found the files in that state. Without it, closing the log writes nothing.
   */
  needsFlushOnClose = false
  /**
   * Set by the append that leaves the log's first gap in the offsets. The journal then declines
   * the log. The next flush writes the cleaner checkpoint, which tells recovery to accept gaps in
   * this log, and clears this.
   */
  hasUncheckpointedGap = false
  /**
   * Set by a truncation before it removes records or rewrites the epoch file, and cleared when it
   * succeeds. After a failure it stays set until another truncation has finished the work.
   * Meanwhile the producer state may be incomplete. So the replica must not lead or append, no
   * other code may roll the log or write a producer snapshot, and compaction swaps no segments.
   */
  isTruncationIncomplete = false
}
