/** One result of verifying a log dir. */
export interface Finding {
  /**
   * - `damage`: records or an essential file are damaged.
   * - `derived`: an index, snapshot or checkpoint is wrong. The node rebuilds it or does without
   *   it; no record is lost.
   * - `note`: nothing is wrong, or only data that may never have been flushed.
   */
  readonly severity: 'damage' | 'derived' | 'note'
  /** Path of the file or directory. */
  readonly file: string
  readonly message: string
  /** The position of the damaged records in the file. */
  readonly position?: number
  readonly positionEnd?: number
  /** The offsets that are lost with them (the end is exclusive). */
  readonly offset?: number
  readonly offsetEnd?: number
}

/** How much the verification has read. */
export interface VerifyTotals {
  partitions: number
  segments: number
  batches: number
  bytes: number
}
