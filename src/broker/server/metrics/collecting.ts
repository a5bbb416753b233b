/**
 * Helpers for metric collectors. Their generators yield once per partition, with null if there is
 * no sample, so that a scrape can pause for the event loop. Each iterates over one immutable
 * metadata image, so it never visits a partition twice.
 */
import type { HistogramStats, Sample, Samples } from '#foundation/io'
import type { MetadataImage, PartitionImage, TopicImage } from '#kafka/metadata'
import type { PartitionLog } from '#storage/log'
import type { Partition } from '#broker/replication'
import type { Broker } from '../services.ts'

export const MS_PER_SECOND = 1000

/** Computes a metric's value for one partition, or null to emit no sample. */
export type PartitionGauge = (partition: PartitionImage, topic: TopicImage) => number | null

/** The sample of a metric without labels; none if the value is not known. */
export function singleSample(value: number | null | undefined): Sample[] {
  return value === null || value === undefined ? [] : [{ value }]
}

/** One sample for each partition that has a replica on this broker, whether it is open or not. */
export function* samplesByReplica(broker: Broker, valueOf: PartitionGauge): Samples {
  for (const topic of broker.image().topics) {
    for (const image of topic.partitions) {
      const value = image.replicas.includes(broker.nodeId) ? valueOf(image, topic) : null
      if (value === null) yield null
      else yield { labels: { topic: topic.name, partition: String(image.index) }, value }
    }
  }
}

/** One sample for each local partition that is open and online. */
export function samplesByPartition(
  broker: Broker,
  valueOf: (partition: Partition) => number | null,
): Samples {
  return samplesByReplica(broker, ({ index }, { id }) => {
    const partition = broker.partitions.getIfOpen(id, index)
    return partition?.isUsable === true ? valueOf(partition) : null
  })
}

/**
 * One sample for each open log. Logs are opened lazily, and this includes those that only a
 * background task has opened, for a partition that no client uses.
 */
export function samplesByOpenLog(
  broker: Broker,
  valueOf: (log: PartitionLog) => number | null,
): Samples {
  return samplesByReplica(broker, ({ index }, topic) => {
    const log = openLogOf(broker, topic, index)
    return log === null ? null : valueOf(log)
  })
}

/** Null if the replica's log is not open, or cannot be used. */
export function openLogOf(broker: Broker, topic: TopicImage, index: number): PartitionLog | null {
  const log = broker.logs.get(topic.name, index)?.openedLog
  return log?.isUsable === true ? log : null
}

/** One sample: how many partitions of the cluster match. */
export function* countPartitions(
  { topics }: MetadataImage,
  matches: (partition: PartitionImage, topic: TopicImage) => boolean,
): Samples {
  let value = 0
  for (const topic of topics) {
    for (const partition of topic.partitions) {
      if (matches(partition, topic)) value += 1
      yield null
    }
  }
  yield { value }
}

/**
 * The bucket, sum and count series of one histogram, in seconds. They are read synchronously, so
 * that they are consistent.
 */
export function histogramSamples(
  { buckets, sumMs, count }: HistogramStats,
  boundsMs: readonly number[],
  labels: Sample['labels'] = {},
): Sample[] {
  let value = 0
  const cumulative = buckets.map((inBucket, index) => {
    value += inBucket
    const boundMs = boundsMs[index]
    const le = boundMs === undefined ? '+Inf' : String(boundMs / MS_PER_SECOND)
    return { labels: { ...labels, le }, value, suffix: '_bucket' }
  })
  return [
    ...cumulative,
    { labels, value: sumMs / MS_PER_SECOND, suffix: '_sum' },
    { labels, value: count, suffix: '_count' },
  ]
}
