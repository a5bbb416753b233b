/** The work that a log still owes to its files. */
export class Backlog {
  /** Bytes appended since the log was last settled. Recovery would have to verify them. */
  unsettledBytes = 0
  /** Bytes appended since the last producer snapshot. Recovery would read their headers. */
  unsnapshottedBytes = 0
  /** When the log became unsettled (monotonic); null while it is settled. */
  sinceMs: number | null = null
  /** When a flush last moved the durable end (wall time); null if none did since the log opened. */
  flushedAtMs: number | null = null
  /** The files have changed since the last clean stop, so the next one must seal them again. */
  needsSealing = false
  /** The log has its first gap, and the cleaner checkpoint does not tell recovery so yet. */
  hasUnsavedGap = false
  /**
   * A truncation removed records or epochs and then failed. The next truncation finishes its work.
   */
  isHalfCut = false
}
