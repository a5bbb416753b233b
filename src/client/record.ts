/** Types of the records that a consumer receives and that a producer sends. */
import type { RecordHeader, RecordView } from '#kafka/records'

/** One record as a consumer gets it. */
export type ConsumedRecord = RecordView

/** What all records of a batch share. */
export interface RecordSource {
  readonly topic: string
  readonly partition: number
  readonly leaderEpoch: number
  /** Who set the timestamps: the producer or the broker. */
  readonly timestampType: 'create' | 'logappend'
  /** Id of the node that answered. */
  readonly nodeId: number
}

/** One record to be produced. */
export interface ProducedRecord {
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: readonly RecordHeader[]
  /** Defaults to the current time. */
  readonly timestampMs?: number
  /** If undefined, the partitioner chooses. */
  readonly partition?: number
}
