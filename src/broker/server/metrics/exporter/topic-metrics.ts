/** kafka_exporter's metrics of brokers, topics and partitions. */
import type { Samples } from '#foundation/io'
import type { MetadataImage, PartitionImage, TopicImage } from '#kafka/metadata'
import type { Broker } from '../../services.ts'
import { leaderOffsets } from './leader-offsets.ts'

/** Computes a metric's value for one partition, or null to emit no sample. */
type PartitionGauge = (partition: PartitionImage, topic: TopicImage) => number | null

export function registerTopicMetrics(broker: Broker): void {
  registerCluster(broker)
  registerReplicas(broker)
  registerOffsets(broker)
}

function registerCluster(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'kafka_brokers',
    help: 'Brokers that are alive',
    kind: 'gauge',
    collect: () =>
      ifReportingBroker(broker, ({ cluster }) => [{ value: cluster.aliveBrokers().length }]),
  })
  metrics.register({
    name: 'kafka_broker_info',
    help: '1 for each broker that is alive, with its first advertised address',
    kind: 'gauge',
    labels: ['id', 'address'],
    collect: () => ifReportingBroker(broker, brokerInfos),
  })
  metrics.register({
    name: 'kafka_topic_partitions',
    help: 'Partitions, by topic',
    kind: 'gauge',
    labels: ['topic'],
    collect: () => ifReportingBroker(broker, partitionCounts),
  })
}

function registerReplicas(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  const byPartitionIfReportingBroker = (valueOf: PartitionGauge) =>
    ifReportingBroker(broker, (image) => byPartition(image, valueOf))
  metrics.register({
    name: 'kafka_topic_partition_leader',
    help: 'Broker id of the leader; absent if the partition has no leader',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => byPartitionIfReportingBroker(({ leader }) => (leader < 0 ? null : leader)),
  })
  metrics.register({
    name: 'kafka_topic_partition_leader_is_preferred',
    help: '1 if the leader is the preferred replica',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () =>
      byPartitionIfReportingBroker(({ leader, replicas }) => Number(leader === replicas[0])),
  })
  metrics.register({
    name: 'kafka_topic_partition_replicas',
    help: 'Replicas',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => byPartitionIfReportingBroker(({ replicas }) => replicas.length),
  })
  metrics.register({
    name: 'kafka_topic_partition_in_sync_replica',
    help: 'Replicas that are in sync',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => byPartitionIfReportingBroker(({ isr }) => isr.length),
  })
  metrics.register({
    name: 'kafka_topic_partition_under_replicated_partition',
    help: '1 if a replica is out of sync, including one that a reassignment is adding',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () =>
      byPartitionIfReportingBroker(({ isr, replicas }) => Number(isr.length < replicas.length)),
  })
}

function registerOffsets(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  const fromLeader = (field: 'highWatermark' | 'logStart') =>
    byPartition(
      broker.image(),
      (image, topic) => leaderOffsets(broker, topic, image)?.[field] ?? null,
    )
  metrics.register({
    name: 'kafka_topic_partition_current_offset',
    help: 'High watermark, from the leader',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => fromLeader('highWatermark'),
  })
  metrics.register({
    name: 'kafka_topic_partition_oldest_offset',
    help: 'Log start offset, from the leader',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => fromLeader('logStart'),
  })
}

/**
 * The live broker with the lowest id reports the cluster-wide series. If it is partitioned from the
 * controller, its lease (the controller's recent confirmation that it is unfenced) expires. So it
 * stops reporting before the controller fences it and the next broker takes over.
 */
function ifReportingBroker(broker: Broker, samplesOf: (image: MetadataImage) => Samples): Samples {
  const image = broker.image()
  const hasLowestId = image.cluster.aliveBrokers()[0]?.id === broker.nodeId
  return hasLowestId && broker.partitions.hasControllerLease ? samplesOf(image) : []
}

function* brokerInfos({ cluster }: MetadataImage): Samples {
  for (const { id, endpoints } of cluster.aliveBrokers()) {
    const [firstEndpoint] = endpoints
    if (firstEndpoint === undefined) continue
    const host = firstEndpoint.host.includes(':') ? `[${firstEndpoint.host}]` : firstEndpoint.host
    yield { labels: { id: String(id), address: `${host}:${firstEndpoint.port}` }, value: 1 }
  }
}

function* partitionCounts({ topics }: MetadataImage): Samples {
  for (const { name, partitions } of topics) {
    yield { labels: { topic: name }, value: partitions.length }
  }
}

function* byPartition({ topics }: MetadataImage, valueOf: PartitionGauge): Samples {
  for (const topic of topics) {
    for (const partition of topic.partitions) {
      const value = valueOf(partition, topic)
      // Null is not a sample, but gives the scrape a chance to yield to the event loop.
      if (value === null) yield null
      else yield { labels: { topic: topic.name, partition: String(partition.index) }, value }
    }
  }
}
