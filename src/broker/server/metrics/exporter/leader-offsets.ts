/**
 * Reads the log start offset and the high watermark of a partition that this broker leads, for
 * metrics.
 */
import type { PartitionImage, TopicImage } from '#kafka/metadata'
import type { Broker } from '../../services.ts'

/** The earliest and latest offsets, as ListOffsets would return them to a consumer. */
export interface LeaderOffsets {
  readonly logStart: number
  readonly highWatermark: number
}

const EMPTY: LeaderOffsets = { logStart: 0, highWatermark: 0 }

/**
 * Returns null unless this node leads the partition and its high watermark is reliable. Never opens
 * a log.
 */
export function leaderOffsets(
  { nodeId, partitions, logs }: Broker,
  topic: TopicImage,
  { index, leader, replicas }: PartitionImage,
): LeaderOffsets | null {
  if (leader !== nodeId) return null
  const openPartition = partitions.getIfOpen(topic.id, index)
  if (openPartition !== undefined) {
    if (
      !openPartition.isUsable ||
      openPartition.leader === null ||
      openPartition.isHighWatermarkUnconfirmed
    )
      return null
    return { logStart: openPartition.log.logStart, highWatermark: openPartition.highWatermark }
  }
  // A replicated partition that is not open yet will be soon, and its high watermark is unknown
  // until the followers have fetched.
  if (replicas.length > 1) return null
  const storedLog = logs.get(topic.name, index)
  // Logs are created on first use, so a missing log is empty, unless it may be in an offline log
  // dir.
  if (storedLog === null) return logs.dirs.every(({ failure }) => failure === null) ? EMPTY : null
  const { offsetsAndSize } = storedLog
  return (
    offsetsAndSize && { logStart: offsetsAndSize.logStart, highWatermark: offsetsAndSize.logEnd }
  )
}
