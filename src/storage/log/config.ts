/**
 * The configuration of one log: Kafka's topic configs, resolved to numbers. -1 or Infinity means
 * "no limit" where Kafka says so. It can be replaced at any time, and the new configuration applies
 * from the next operation on.
 */
export interface LogConfig {
  /** `segment.bytes`: a segment exceeds this size only if its first batch is larger. */
  readonly segmentBytes: number
  /** `segment.ms`: a segment rolls when its record timestamps span this much time. */
  readonly segmentMs: number
  /**
   * `segment.jitter.ms`: the maximum jitter that is subtracted from `segmentMs` for each segment.
   */
  readonly segmentJitterMs: number
  /** `index.interval.bytes`: bytes of batches between two index entries. */
  readonly indexIntervalBytes: number
  /** `segment.index.bytes`: a full index rolls the segment. */
  readonly indexSizeMaxBytes: number
  /** `retention.ms`; -1: forever. */
  readonly retentionMs: number
  /** `retention.bytes`; -1: no limit. */
  readonly retentionBytes: number
  /**
   * `flush.messages`: an append that brings the number of unflushed records to this value is
   * acknowledged only after an fsync.
   */
  readonly flushMessages: number
  /** `flush.ms`: the background flusher flushes a log that has been unflushed this long. */
  readonly flushMs: number
  /**
   * Every append is acknowledged only after an fsync. This is Highwater's `flush.before.ack`, with
   * its value `auto` resolved to true or false.
   */
  readonly flushBeforeAck: boolean
  /** Like {@link flushBeforeAck}, but only for the batches and markers of transactions. */
  readonly flushTransactions: boolean
  /** `cleanup.policy` has `delete`: retention by time and size applies. */
  readonly cleanupDelete: boolean
  /** `cleanup.policy` has `compact`: offsets may have gaps, keys are compacted. */
  readonly cleanupCompact: boolean
  /**
   * `delete.retention.ms`: how long compaction keeps tombstones and obsolete transaction markers.
   */
  readonly deleteRetentionMs: number
  /** `min.compaction.lag.ms`: a segment with a younger record is not compacted. */
  readonly minCompactionLagMs: number
  /** `max.compaction.lag.ms`: an older dirty record makes the log eligible for compaction. */
  readonly maxCompactionLagMs: number
  /**
   * `min.cleanable.dirty.ratio`: a larger share of dirty bytes makes the log eligible for
   * compaction.
   */
  readonly minCleanableDirtyRatio: number
  /** `file.delete.delay.ms`: the delay between renaming a deleted file and unlinking it. */
  readonly fileDeleteDelayMs: number
  /** `preallocate`: a new segment file gets its full size at once. */
  readonly preallocate: boolean
  /** `max.message.bytes`: the largest batch. The callers of `append` check it; the log does not. */
  readonly maxMessageBytes: number
}

/** Apache Kafka 4.x's defaults. */
export const LOG_CONFIG_DEFAULTS: LogConfig = {
  segmentBytes: 1024 * 1024 * 1024,
  segmentMs: 7 * 24 * 60 * 60 * 1000,
  segmentJitterMs: 0,
  indexIntervalBytes: 4096,
  indexSizeMaxBytes: 10 * 1024 * 1024,
  retentionMs: 7 * 24 * 60 * 60 * 1000,
  retentionBytes: -1,
  flushMessages: Infinity,
  flushMs: Infinity,
  flushBeforeAck: false,
  flushTransactions: false,
  cleanupDelete: true,
  cleanupCompact: false,
  deleteRetentionMs: 24 * 60 * 60 * 1000,
  minCompactionLagMs: 0,
  maxCompactionLagMs: Infinity,
  minCleanableDirtyRatio: 0.5,
  fileDeleteDelayMs: 60_000,
  preallocate: false,
  maxMessageBytes: 1_048_588,
}
