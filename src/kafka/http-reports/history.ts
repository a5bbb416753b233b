/**
 * The types of a node's one-hour history. `broker/server/history` records it, and `client/http` merges the
 * histories of all nodes.
 */

/** Slot `n` is the moment `n * stepMs` since 1970, so all nodes sample at the same time. */
interface Sampled {
  readonly stepMs: number
  /** The slots of the last hour in which this node took a sample, oldest first. */
  readonly slots: readonly number[]
}

/** A value holds from its slot until the next entry. */
export type RunLengthSeries<Value> = ReadonlyArray<readonly [slot: number, value: Value]>

/** Null: it was not this node's to know. `dropped`: the node had reached its limit of series. */
export type SampledValue = number | null | 'dropped'

export type TrafficMetric = 'recordsIn' | 'bytesIn' | 'bytesOut'

/** What passed through this node in the step before each slot. */
export interface TrafficReport extends Sampled {
  readonly figures: Readonly<Record<TrafficMetric, RunLengthSeries<SampledValue>>>
}

/** Where a group stood while this node was its coordinator. */
export interface CommittedOffsetsReport extends Sampled {
  readonly topics: ReadonlyArray<{
    readonly topic: string
    /** The partitions with a committed offset. */
    readonly partitions: RunLengthSeries<readonly number[]>
    /** Their committed offsets, added up. */
    readonly sums: RunLengthSeries<SampledValue>
  }>
}

/** The high watermarks of partitions while this node was their leader. */
export interface HighWatermarksReport extends Sampled {
  readonly partitions: ReadonlyArray<{
    readonly topic: string
    readonly partition: number
    readonly ends: RunLengthSeries<SampledValue>
  }>
}

/** Whether the caller may describe a topic. The reports leave out all others. */
export type TopicFilter = (topic: string) => boolean

/** Each method spreads its work over turns of the event loop, and opens no log. */
export interface MetricsHistory {
  /** @param topic null for the sum of all topics */
  traffic(topic: string | null, sees: TopicFilter): Promise<TrafficReport>
  committedOffsetHistory(groupId: string, sees: TopicFilter): Promise<CommittedOffsetsReport>
  highWatermarkHistory(topics: readonly string[]): Promise<HighWatermarksReport>
}
