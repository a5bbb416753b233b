/** Loads a coordinator's shard by replaying its log up to the log end. */
import { TimeSlice } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { offsetEndOf, wholeBatches } from '#kafka/records'
import { applyBatch } from './batches.ts'
import type { Fold } from './batches.ts'
import type { ShardLog } from './shard-log.ts'

export interface ReplayOptions {
  readonly clock: Clock
  /** Checked after every pause. True cancels the replay. */
  readonly mustStop: () => boolean
}

export interface Replayed {
  readonly recordCount: number
  /** Exclusive end of what was applied: the log end at the beginning of the replay. */
  readonly offsetEnd: number
}

/**
 * Applies the whole log. It reads up to the log end, not the high watermark: a new leader's high
 * watermark can be behind records that the previous leader has acknowledged.
 *
 * @returns null when stopped
 * @throws RecordsError, ShardLogError, or an error from `fold`
 */
export async function replayLog(
  log: ShardLog,
  fold: Fold,
  { clock, mustStop }: ReplayOptions,
): Promise<Replayed | null> {
  const offsetEnd = log.logEnd
  let offset = log.logStart
  let recordCount = 0
  const budget = new TimeSlice(clock, 'urgent')
  while (offset < offsetEnd) {
    const chunk = await log.read(offset)
    if (mustStop()) return null
    // Compaction can leave a gap before the log end (KAFKA-9065).
    if (chunk.length === 0) break
    const chunkStart = offset
    for (const header of wholeBatches(chunk)) {
      if (offsetEndOf(header) <= offset) continue
      recordCount += applyBatch(fold, chunk, header, offset)
      offset = offsetEndOf(header)
      if (!budget.isSpent()) continue
      await budget.yield()
      if (mustStop()) return null
    }
    if (offset === chunkStart) {
      throw new Error(
        `Cannot replay at offset ${offset}: found no whole batch, wanted them up to ${offsetEnd}`,
      )
    }
  }
  return { recordCount, offsetEnd }
}
