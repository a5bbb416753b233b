/**
 * Applies fetched batches of `_schemas` to the registry's state, and tracks the offset up to which
 * the topic has been read. Detects gaps in which compaction may have removed a tombstone.
 */
import type { TimeSlice } from '#foundation/io'
import { isControl, offsetEndOf, readRecords, wholeBatches } from '#kafka/records'
import type { RecordView } from '#kafka/records'
import type { RegistryState } from './state.ts'
import type { Topic } from './topic.ts'

/** With a shorter `delete.retention.ms`, a long log could never be loaded. */
const LOADING_MS_MIN = 1_000

/** An answer of the leader. The batches may end before the high watermark. */
export interface Batches {
  readonly batches: Buffer
  readonly highWatermark: number
}

export class Reading {
  /** As it was when the reading began. */
  readonly topic: Topic
  readonly state: RegistryState
  /** The state has all records below it. -1 before the first read. */
  offset = -1
  lastEpoch = -1
  /** It has been at the end of the log once. */
  isLoaded = false
  readonly #startMs: number

  constructor(topic: Topic, state: RegistryState, nowMs: number) {
    this.topic = topic
    this.state = state
    this.#startMs = nowMs
  }

  /**
   * Records that compaction has removed may include the tombstone of one that the state has. Only a
   * first load is safe from that: from one replica, and quicker than its tombstones expire.
   */
  maySkip({ leaderEpoch, tombstoneMs }: Topic, nowMs: number): boolean {
    const isQuick = nowMs - this.#startMs < Math.max(tombstoneMs, LOADING_MS_MIN)
    return !this.isLoaded && isQuick && leaderEpoch === this.topic.leaderEpoch
  }

  /**
   * Applies an answer of the leader. Returns false at a gap that it may not skip. The reading is
   * then of no more use.
   *
   * @param seen gets each record, with what the state says about it
   * @throws RecordsError
   */
  async take(
    { batches, highWatermark }: Batches,
    maySkip: boolean,
    budget: TimeSlice,
    seen: (record: RecordView, remark: string | null) => void,
  ): Promise<boolean> {
    const needsAll = !maySkip && this.offset >= 0
    for (const header of wholeBatches(batches)) {
      const offsetEnd = offsetEndOf(header)
      if (offsetEnd <= this.offset) continue
      if (needsAll && offsetEnd - header.recordCount !== this.offset) return false
      for (const record of readRecords(batches, header)) {
        const { key, value } = record
        seen(record, key === null || isControl(header) ? null : this.state.apply({ key, value }))
      }
      this.offset = offsetEnd
      this.lastEpoch = header.leaderEpoch
      if (budget.isSpent()) await budget.yield()
    }
    if (batches.length === 0 && this.offset < highWatermark) {
      if (needsAll) return false
      this.offset = highWatermark
      this.lastEpoch = -1
    }
    this.isLoaded ||= this.offset >= highWatermark
    return true
  }
}
