import type { PartitionImage, TopicImage } from '../../../metadata/index.ts'
import type { Broker } from '../../services.ts'

/** What ListOffsets would tell a consumer. */
export interface LedOffsets {
  readonly logStart: number
  readonly highWatermark: number
}

const EMPTY: LedOffsets = { logStart: 0, highWatermark: 0 }

/** Null unless this node leads the partition and is sure of its offsets. Opens no log. */
export function ledOffsets(
  { nodeId, partitions, logs }: Broker,
  topic: TopicImage,
  { index, leader, replicas }: PartitionImage,
): LedOffsets | null {
  if (leader !== nodeId) return null
  const open = partitions.peek(topic.id, index)
  if (open !== undefined) {
    if (!open.isUsable || open.leader === null || open.isEndUnknown) return null
    return { logStart: open.log.logStart, highWatermark: open.highWatermark }
  }
  // A replicated partition is about to open, and only its followers can tell what is committed.
  if (replicas.length > 1) return null
  const stored = logs.get(topic.name, index)
  // A log is created at its first use. But a failed log dir hides the logs that it has.
  if (stored === null) return logs.dirs.every(({ failure }) => failure === null) ? EMPTY : null
  const { extent } = stored
  return extent && { logStart: extent.logStart, highWatermark: extent.logEnd }
}
