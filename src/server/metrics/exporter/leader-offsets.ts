import type { PartitionImage, TopicImage } from '../../../metadata/index.ts'
import type { Broker } from '../../services.ts'

/** What ListOffsets would tell a consumer. */
export interface LeaderOffsets {
  readonly logStart: number
  readonly highWatermark: number
}

const EMPTY: LeaderOffsets = { logStart: 0, highWatermark: 0 }

/** Null unless this node leads the partition and is sure of its offsets. Opens no log. */
export function leaderOffsets(
  { nodeId, partitions, logs }: Broker,
  topic: TopicImage,
  { index, leader, replicas }: PartitionImage,
): LeaderOffsets | null {
  if (leader !== nodeId) return null
  const openPartition = partitions.peek(topic.id, index)
  if (openPartition !== undefined) {
    if (!openPartition.isUsable || openPartition.leader === null || openPartition.isEndUnknown)
      return null
    return { logStart: openPartition.log.logStart, highWatermark: openPartition.highWatermark }
  }
  // A replicated partition is about to open, and only its followers can tell what is committed.
  if (replicas.length > 1) return null
  const stored = logs.get(topic.name, index)
  // A log is created at its first use. But a failed log dir hides the logs that it has.
  if (stored === null) return logs.dirs.every(({ failure }) => failure === null) ? EMPTY : null
  const { extent } = stored
  return extent && { logStart: extent.logStart, highWatermark: extent.logEnd }
}
