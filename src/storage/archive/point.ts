/**
 * What an archive holds: *points*. A point is the state of some logs at one moment, and says where
 * in the archive's *packs* their bytes lie. All values here are immutable, and a point shares with
 * its predecessor what has not changed.
 */

/** What a point's name tells, so that a listing needs to read no object. */
export interface PointSummary {
  /** The name by which people choose the point. */
  readonly id: string
  /** The point holds nothing that was written after this time. */
  readonly timeMs: number
  /** True if the archiver had no doubt that its logs fit together as after a crash. */
  readonly isExact: boolean
}

export interface PointContent {
  readonly timeMs: number
  /** Sentences that say why the logs may not fit together, or are incomplete. */
  readonly doubts: readonly string[]
  readonly logs: ReadonlyMap<string, ArchivedLog>
  /** State that is no log: a cluster's metadata, or a program's snapshots. */
  readonly files: ReadonlyMap<string, readonly Block[]>
  /** The newest gaps within the archive's retention, and all that lie within a log. Oldest first. */
  readonly gaps: readonly Gap[]
}

export interface Point extends PointSummary, PointContent {
  /** Each pack that a block of this point lies in, by its name. */
  readonly packs: ReadonlyMap<string, Pack>
}

export interface ArchivedLog {
  /** The log start. The first extent may begin below it, or above it if the log is compacted. */
  readonly start: number
  /** The offset that the next record gets. A compacted log's last extent may end below it. */
  readonly end: number
  /** In the order of their offsets. None overlaps another, or reaches beyond {@link end}. */
  readonly extents: readonly Extent[]
  /** The size of the extents when the log was last copied from its start. */
  readonly wholeCopyBytes: number
  /**
   * At this time, compaction had not yet seen any tombstone that these extents need and lack: the log
   * ended at {@link end} then, or a copy from its start began. It may be too early, never too late.
   */
  readonly currentAtMs: number
}

/** Some bytes of a pack, which can be read, checked and decrypted alone. */
export interface Block {
  readonly pack: string
  readonly position: number
  /** As stored, which with encryption is more than the content. */
  readonly sizeBytes: number
  /** CRC-32C of the stored bytes. */
  readonly crc: number
}

/** A block of whole record batches, byte for byte as in the log, but for deleted records. */
export interface Extent extends Block {
  /** The base offset of the first batch. */
  readonly offset: number
  /** The offset after the last batch. */
  readonly offsetEnd: number
  /** An int32 by which the source tells whether it still has the last batch, such as its leader epoch. */
  readonly mark: number
  /** The least and the greatest `maxTimestamp` of the batches, for warnings about retention. */
  readonly oldestMs: number
  readonly newestMs: number
}

export interface Pack {
  readonly sizeBytes: number
  /** CRC-32C of the whole object. */
  readonly crc: number
}

/** Records that a point lacks: the log removed them before they were archived, or cannot read them. */
export interface Gap {
  readonly log: string
  readonly offset: number
  readonly offsetEnd: number
  readonly noticedMs: number
}

/** The bytes that the blocks take in the store. */
export function sizeOf(blocks: readonly Block[]): number {
  return blocks.reduce((sum, block) => sum + block.sizeBytes, 0)
}

/** Those of the point's gaps that are holes: they lie between the start and the end of a log. */
export function holesOf({ gaps, logs }: Pick<Point, 'gaps' | 'logs'>): Gap[] {
  return gaps.filter((gap) => {
    const log = logs.get(gap.log)
    if (log === undefined || gap.offset < log.start || gap.offsetEnd > log.end) return false
    return !log.extents.some((it) => it.offset < gap.offsetEnd && gap.offset < it.offsetEnd)
  })
}

/**
 * The point has what was acknowledged before this time, apart from its gaps; null if that is not
 * known. It lies before `timeMs`, because the archiver reads the ends of the logs one after another.
 */
export function completeUntilMsOf({ isExact, timeMs, logs }: Point): number | null {
  let latestMs = 0
  for (const { currentAtMs } of logs.values()) {
    // A later time is that of a copy, which began after the reading. `timeMs` is rounded up.
    if (currentAtMs < timeMs - 1) latestMs = Math.max(latestMs, currentAtMs)
  }
  return isExact && latestMs > 0 ? latestMs : null
}
