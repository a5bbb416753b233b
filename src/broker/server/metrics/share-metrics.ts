/**
 * Metrics of share groups at the partitions' leaders and at the share coordinator. Kafka's names
 * come from ShareSessionCache, ShareGroupMetrics, SharePartitionMetrics and
 * ShareCoordinatorMetrics.
 */
import { queueOfDeadLetterTopic } from '#foundation/base'
import type { Samples } from '#foundation/io'
import type { SharePartitionStats } from '#broker/partition-leader'
import type { Broker } from '../services.ts'
import { CardinalityLimiter } from './cardinality-limiter.ts'
import { singleSample } from './collecting.ts'
import { leaderOffsets } from './exporter/leader-offsets.ts'

const ACK_TYPES = {
  Accept: 'accepted',
  Release: 'released',
  Reject: 'rejected',
  Renew: 'renewed',
} as const

/** The number of metrics in this file that have a `group` label. */
const SERIES_PER_PARTITION = 7

type SharePartitionLimiter = CardinalityLimiter<SharePartitionStats>

export function registerShareMetrics(broker: Broker): void {
  const { shares } = broker
  const limiter: SharePartitionLimiter = new CardinalityLimiter<SharePartitionStats>(
    broker,
    'share_partitions',
    {
      all: () => shares.partitionStats(),
      refresh: (stats) => shares.partitionStatsOf(stats),
      seriesCountOf: () => SERIES_PER_PARTITION,
      labelTextOf: ({ groupId, topic }) => groupId + topic,
      rankOf: ({ deadLetterProblem, counts }) => [
        deadLetterProblem === null ? 0 : 1,
        counts.deliveries,
      ],
    },
  )
  registerTotals(broker)
  registerPartitions(broker, limiter)
  registerDeadLetters(broker, limiter)
}

function registerTotals({ io, shares, shareCoordinator }: Broker): void {
  const { metrics } = io.telemetry
  metrics.register({
    name: 'kafka_server_sharesessioncache_sharesessionscount',
    help: 'Share sessions: one for each member that fetches from this broker',
    kind: 'gauge',
    collect: () => singleSample(shares.sessionCount),
  })
  metrics.register({
    name: 'kafka_server_sharesessioncache_sharepartitionscount',
    help: 'Partitions in the share sessions of this broker',
    kind: 'gauge',
    collect: () => singleSample(shares.sessionPartitionCount),
  })
  metrics.register({
    name: 'kafka_server_sharegroupmetrics_recordacknowledgements_total',
    help: 'Acknowledged records, by type',
    kind: 'counter',
    labels: ['ackType'],
    collect: () =>
      Object.entries(ACK_TYPES).map(([ackType, counterName]) => ({
        labels: { ackType },
        value: shares.totals[counterName],
      })),
  })
  metrics.register({
    name: 'kafka_server_share_coordinator_metrics_write_total',
    help: "Writes of a partition's share state that this node has stored as share coordinator",
    kind: 'counter',
    collect: () => singleSample(shareCoordinator.totalOf('share state writes')),
  })
}

function registerPartitions(broker: Broker, limiter: SharePartitionLimiter): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'kafka_server_sharepartitionmetrics_inflightmessagecount',
    help: 'Offsets from the start offset to the last delivered record, whatever their state',
    kind: 'gauge',
    labels: ['group', 'topic', 'partition'],
    collect: () =>
      samplesBySharePartition(limiter, ({ startOffset, endOffset }) => endOffset - startOffset),
  })
  metrics.register({
    name: 'highwater_share_acquired_records',
    help: 'Records that are currently acquired by members',
    kind: 'gauge',
    labels: ['group', 'topic', 'partition'],
    collect: () => samplesBySharePartition(limiter, ({ acquired }) => acquired),
  })
  metrics.register({
    name: 'highwater_share_waiting_records',
    help: 'Records that wait to be delivered again',
    kind: 'gauge',
    labels: ['group', 'topic', 'partition'],
    collect: () => samplesBySharePartition(limiter, ({ waiting }) => waiting),
  })
  metrics.register({
    name: 'kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total',
    help: 'Records whose acquisition lock expired before they were acknowledged',
    kind: 'counter',
    labels: ['group', 'topic', 'partition'],
    collect: () => samplesBySharePartition(limiter, ({ counts }) => counts.lockTimeouts),
  })
  metrics.register({
    name: 'highwater_share_redeliveries_total',
    help: "Deliveries that were not a record's first",
    kind: 'counter',
    labels: ['group', 'topic', 'partition'],
    collect: () => samplesBySharePartition(limiter, ({ counts }) => counts.redeliveries),
  })
  metrics.register({
    name: 'highwater_share_dead_records_total',
    help: 'Records that were rejected, or have reached the delivery count limit',
    kind: 'counter',
    labels: ['group', 'topic', 'partition'],
    collect: () => samplesBySharePartition(limiter, ({ counts }) => counts.dead),
  })
}

function registerDeadLetters(broker: Broker, limiter: SharePartitionLimiter): void {
  const { metrics } = broker.io.telemetry
  const { shares } = broker
  metrics.register({
    name: 'kafka_server_sharegroupmetrics_deadletterqueuerecordcount_count',
    help: 'Dead letters that this broker has written',
    kind: 'counter',
    collect: () => singleSample(shares.totals.deadLettersWritten),
  })
  metrics.register({
    name: 'kafka_server_sharegroupmetrics_deadletterqueuefailedproducerequests_total',
    help: 'Attempts to write dead letters that failed',
    kind: 'counter',
    collect: () => singleSample(shares.totals.deadLetterFailures),
  })
  metrics.register({
    name: 'highwater_queue_dead_letters',
    help: 'Dead letters of a job queue that were neither retried nor deleted; reported by the partition leader',
    kind: 'gauge',
    labels: ['queue', 'partition'],
    collect: () => pendingDeadLetters(broker),
  })
  metrics.register({
    name: 'highwater_share_dead_letters_failing',
    help: '1 for a partition whose last dead letter could not be written',
    kind: 'gauge',
    labels: ['group', 'topic', 'partition'],
    collect: () =>
      samplesBySharePartition(limiter, ({ deadLetterProblem }) =>
        deadLetterProblem === null ? null : 1,
      ),
  })
}

/**
 * The number of unhandled dead letters of each Highwater job queue. The queue deletes dead letters
 * that have been handled, so this is the number of records in its dead-letter topic.
 */
function* pendingDeadLetters(broker: Broker): Samples {
  const { topics } = broker.image()
  for (const topic of topics) {
    yield null
    const queue = queueOfDeadLetterTopic(topic.name, (name) => topics.byName(name) !== undefined)
    if (queue === null) continue
    for (const partition of topic.partitions) {
      const offsets = leaderOffsets(broker, topic, partition)
      const labels = { queue, partition: String(partition.index) }
      yield offsets && { labels, value: offsets.highWatermark - offsets.logStart }
    }
  }
}

/** One sample for each share-partition that this broker leads and has loaded. */
function samplesBySharePartition(
  limiter: SharePartitionLimiter,
  valueOf: (stats: SharePartitionStats) => number | null,
): Samples {
  return limiter.flatMap((stats) => {
    const value = valueOf(stats)
    const labels = { group: stats.groupId, topic: stats.topic, partition: String(stats.partition) }
    return [value === null ? null : { labels, value }]
  })
}
