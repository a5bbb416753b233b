/** What an open log remembers about its compaction. */
export class CompactionState {
  /**
   * The log is compacted below this offset: its line in `cleaner-offset-checkpoint`. Any number
   * tells recovery and reads to accept gaps.
   *
   * - null: the log was never compacted and has never copied a gap from its leader.
   * - 0: the log may have gaps, but no part of it is known to be compacted. That is so until the
   *   first round ends, after copying another replica's gaps, and after an older copy was restored.
   */
  cleanEnd: number | null
  /** The wall time when the last round ended; null if there was none since the log opened. */
  cleanedAtMs: number | null = null
  /** The wall time from which a round would remove all tombstones and markers that wait for it. */
  removalDueMs: number
  /** Why the last round failed, and when (monotonic); null if it did not. */
  failure: { readonly message: string; readonly atMs: number } | null = null
  /** The cleaner or a repair is writing new segments. Only one of them may at a time. */
  isRewriting = false
  /** The log is being copied to another log dir, so the cleaner begins no round. */
  isSuspended = false
  /** Counts the swaps of segments, so that a reader can tell that one began while it waited. */
  swaps = 0
  /** The running swap. Reads below its `offsetEnd` must wait until it is `done`. */
  swap: { readonly offsetEnd: number; readonly done: Promise<void> } | null = null

  /** @param horizonMaxMs the latest delete horizon that an earlier process can have set */
  constructor(cleanEnd: number | null, horizonMaxMs: number) {
    this.cleanEnd = cleanEnd
    this.removalDueMs = cleanEnd === null ? Infinity : horizonMaxMs
  }
}
