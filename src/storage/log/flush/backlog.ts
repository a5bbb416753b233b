/**
 * Tracks the flush work that is outstanding for one log, and defines the background flusher's tick
 * and its threshold in bytes.
 */
import type { LogError } from '../errors.ts'

/**
 * With this many bytes above its recovery point, a log gets a full flush (see {@link FlushState})
 * immediately, so that recovery stays short. Recovery reads about 2 GB/s from the page cache.
 */
export const BYTES_SINCE_FULL_FLUSH_MAX = 64 * 1024 * 1024
/**
 * How often the Flusher looks at the logs that need a flush. A log with a shorter `flush.ms` cannot
 * wait for that, and tells the Flusher of each append.
 */
export const FLUSHER_TICK_MS = 250
/**
 * A value for {@link FlushState.dirtySinceMs} that lies so far in the past that the Flusher
 * schedules a full flush of the log at its next tick.
 */
export const FLUSH_REQUESTED_DIRTY_SINCE_MS = Number.MIN_SAFE_INTEGER

/**
 * Tracks the flush work that is outstanding for one log. A "full flush" fsyncs the records,
 * indexes, leader epochs and producer snapshots, and then advances the recovery point.
 *
 * The code in `write/` adds to the backlog, log-flush.ts does the flushes that reduce it, and
 * recovery/loader.ts sets the initial values.
 */
export class FlushState {
  /**
   * Bytes appended since the last full flush, which recovery would have to verify. Appends increase
   * the count, a full flush decreases it, and a truncation recomputes it. At
   * {@link BYTES_SINCE_FULL_FLUSH_MAX} the Flusher starts a full flush immediately.
   */
  bytesSinceFullFlush = 0
  /**
   * Bytes appended since the last producer snapshot, whose batch headers recovery would have to
   * replay. When the count is large, a full flush writes a snapshot and resets the count. A segment
   * roll always does so.
   */
  bytesSinceSnapshot = 0
  /**
   * The monotonic time since which the log has needed a full flush; null while it needs none. The
   * first append sets the time, and a full flush clears or restarts it. The Flusher starts a full
   * flush when this time is old enough. `scheduleFullFlush` sets it to
   * {@link FLUSH_REQUESTED_DIRTY_SINCE_MS}.
   */
  dirtySinceMs: number | null = null
  /**
   * The wall-clock time at which an fsync of the segments or of the commit journal (the log dir's
   * shared write-ahead file) last made new records durable; null if none has since the log opened.
   * Only metrics and reports read it.
   */
  flushedAtMs: number | null = null
  /**
   * The end of the last transactional batch or marker that was appended or replayed since the log
   * opened; 0 if there is none. Recovery replays all that may be unflushed.
   */
  transactionalEnd = 0
  /**
   * True if closing the log must flush it, and leave its files as Kafka does at a clean shutdown.
   * Every append, roll, truncation and change of the log start offset sets this flag, and so does
   * the loader unless it found the files in that state. If false, closing the log writes nothing.
   */
  needsFlushOnClose = false
  /**
   * True if the log was opened after a crash. The previous process may have died between a
   * truncation and its fsync, which leaves no trace. Closing the log makes up for that fsync.
   */
  followsCrash = false
  /**
   * Set by the append that leaves the log's first offset gap, as when a follower copies a compacted
   * log. While the flag is set, the log bypasses the commit journal. The next flush writes the
   * log's entry in `cleaner-offset-checkpoint`, which tells recovery to accept gaps, and clears the
   * flag.
   */
  hasUncheckpointedGap = false
  /**
   * Set by a truncation before it removes records or rewrites the epoch file, and cleared when it
   * succeeds. After a failure it stays set until another truncation has finished the work.
   * Meanwhile the producer state may be incomplete. So the replica must not lead or append, no
   * other code may roll the log or write a producer snapshot, and compaction swaps no segments.
   */
  isTruncationIncomplete = false
  /**
   * Set when the segment has refused bytes that were already on their way to the commit journal
   * (`AppendOptions.beginsFlush`). Until that entry is invalidated, a replay would put them at the
   * end of the active segment. So every append and roll throws this error meanwhile.
   */
  journaledAppendError: LogError | null = null
}
