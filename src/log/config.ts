/**
 * The configuration of one log: Kafka's topic configs, resolved to numbers. -1 or Infinity means
 * "no limit" where Kafka says so. It can be replaced at any time, and applies from the next
 * operation on.
 */
export interface LogConfig {
  /** `segment.bytes`: a segment grows beyond this only by a first batch that is larger. */
  readonly segmentBytes: number
  /** `segment.ms`: a segment rolls when it holds records this far apart. */
  readonly segmentMs: number
  /** `segment.jitter.ms`: at most this is taken off `segmentMs`, differently for each segment. */
  readonly segmentJitterMs: number
  /** `index.interval.bytes`: bytes of batches between two index entries. */
  readonly indexIntervalBytes: number
  /** `segment.index.bytes`: a full index rolls the segment. */
  readonly indexSizeMaxBytes: number
  /** `retention.ms`; -1: for ever. */
  readonly retentionMs: number
  /** `retention.bytes`; -1: no limit. */
  readonly retentionBytes: number
  /**
   * `flush.messages`: the append that makes this many records unflushed is acknowledged after a
   * flush.
   */
  readonly flushMessages: number
  /** `flush.ms`: the background flusher flushes a log that has been unflushed this long. */
  readonly flushMs: number
  /**
   * Every append is acknowledged after a flush (`flush.before.ack`, with `auto` already resolved).
   */
  readonly flushBeforeAck: boolean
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
  /** `max.compaction.lag.ms`: an older dirty record makes the log due for compaction. */
  readonly maxCompactionLagMs: number
  /** `min.cleanable.dirty.ratio`: a larger share of dirty bytes makes the log due. */
  readonly minCleanableDirtyRatio: number
  /** `file.delete.delay.ms`: between the rename and the removal of a file. */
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
