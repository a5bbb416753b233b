/**
 * Metrics of replication, under the names of Kafka's JMX exporter where Kafka has them. Everything
 * here runs only during a scrape.
 */
import type { Samples } from '#foundation/io'
import { isDirectoryOnline, minIsrOf, replicationFactorOf, topicSettings } from '#kafka/metadata'
import type { PartitionImage, TopicImage } from '#kafka/metadata'
import {
  countRecordsLostOnPowerLoss,
  countRecordsFsyncedOnFewerReplicas,
} from '#broker/replication'
import type { Partition } from '#broker/replication'
import type { Broker } from '../services.ts'
import { samplesByReplica, countPartitions } from './collecting.ts'

type PartitionPredicate = (partition: PartitionImage, topic: TopicImage, broker: Broker) => boolean

/** Registers the replication metrics. Call once. */
export function registerReplicationMetrics(broker: Broker): void {
  registerReplicas(broker)
  registerIsr(broker)
  registerPartitions(broker)
  registerLags(broker)
  registerRecordsAtRisk(broker)
}

function registerReplicas(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'kafka_server_replicamanager_leadercount',
    help: 'Partitions that this node leads',
    kind: 'gauge',
    collect: () => countLeaderPartitions(broker, () => true),
  })
  metrics.register({
    name: 'kafka_server_replicamanager_partitioncount',
    help: 'Partitions that have a replica on this node',
    kind: 'gauge',
    collect: () => countLocalReplicas(broker, () => true),
  })
  metrics.register({
    name: 'kafka_server_replicamanager_reassigningpartitions',
    help: 'Partitions led by this node that are being reassigned',
    kind: 'gauge',
    collect: () => countLeaderPartitions(broker, isReassigning),
  })
  metrics.register({
    name: 'kafka_server_replicamanager_offlinereplicacount',
    help: 'Replicas of this node whose log cannot be used',
    kind: 'gauge',
    collect: () => countLocalReplicas(broker, isOffline),
  })
}

function registerIsr(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'kafka_server_replicamanager_underreplicatedpartitions',
    help: 'Partitions led by this node that have replicas outside the ISR',
    kind: 'gauge',
    collect: () => countLeaderPartitions(broker, isUnderReplicated),
  })
  metrics.register({
    name: 'kafka_server_replicamanager_underminisrpartitioncount',
    help: 'Partitions led by this node with fewer in-sync replicas than min.insync.replicas',
    kind: 'gauge',
    collect: () => countLeaderPartitions(broker, isUnderMinIsr),
  })
  metrics.register({
    name: 'kafka_server_replicamanager_atminisrpartitioncount',
    help: 'Partitions led by this node with exactly min.insync.replicas in-sync replicas',
    kind: 'gauge',
    collect: () => countLeaderPartitions(broker, isAtMinIsr),
  })
  metrics.register({
    name: 'kafka_server_replicamanager_isrexpands_total',
    help: 'ISR expansions',
    kind: 'counter',
    collect: () => [{ value: broker.partitions.isrCounts.expands }],
  })
  metrics.register({
    name: 'kafka_server_replicamanager_isrshrinks_total',
    help: 'ISR shrinks',
    kind: 'counter',
    collect: () => [{ value: broker.partitions.isrCounts.shrinks }],
  })
  metrics.register({
    name: 'kafka_server_replicamanager_failedisrupdates_total',
    help: 'ISR updates that the controller rejected',
    kind: 'counter',
    collect: () => [{ value: broker.partitions.isrCounts.failed }],
  })
}

/** As in Kafka, every replica reports these per-partition gauges, and followers always report 0. */
function registerPartitions(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  const leaderGauge = (
    valueOf: (...args: Parameters<PartitionPredicate>) => number | boolean,
  ): Samples =>
    samplesByReplica(broker, (partition, topic) =>
      partition.leader === broker.nodeId ? Number(valueOf(partition, topic, broker)) : 0,
    )
  metrics.register({
    name: 'kafka_cluster_partition_replicascount',
    help: 'Replication factor of a partition on its leader; 0 on followers',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => leaderGauge(replicationFactorOf),
  })
  metrics.register({
    name: 'kafka_cluster_partition_underminisr',
    help: '1 on the leader of a partition with fewer in-sync replicas than min.insync.replicas',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => leaderGauge(isUnderMinIsr),
  })
  metrics.register({
    name: 'kafka_cluster_partition_atminisr',
    help: '1 on the leader of a partition with exactly min.insync.replicas in-sync replicas',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => leaderGauge(isAtMinIsr),
  })
}

function registerLags(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'kafka_server_replicafetchermanager_maxlag',
    help: 'Maximum lag of the follower replicas on this node, in committed records not yet fetched',
    kind: 'gauge',
    labels: ['clientid'],
    collect: () => maxFollowerLag(broker),
  })
  metrics.register({
    name: 'highwater_replication_follower_lag',
    help: 'Records of the leader that a follower has not acknowledged, by partition and follower',
    kind: 'gauge',
    labels: ['topic', 'partition', 'follower'],
    collect: () => followerLags(broker),
  })
}

/**
 * Registers `highwater_exposure_*`: counts of the committed records that are exposed to loss in a
 * power failure, because too few replicas have fsynced them.
 */
function registerRecordsAtRisk(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'highwater_exposure_records',
    help: 'Committed records of partitions led by this node that are fsynced on fewer replicas than the label fewer_than_disks specifies, as far as the leader knows',
    kind: 'gauge',
    labels: ['topic', 'partition', 'fewer_than_disks'],
    collect: () => atRiskByPartition(broker),
  })
  metrics.register({
    name: 'highwater_exposure_rack_records',
    help: 'Committed records of partitions led by this node that would be lost if the rack lost power now',
    kind: 'gauge',
    labels: ['rack'],
    collect: () => atRiskByRack(broker),
  })
}

function countLocalReplicas(broker: Broker, matches: PartitionPredicate): Samples {
  return countPartitions(
    broker.image(),
    (partition, topic) =>
      partition.replicas.includes(broker.nodeId) && matches(partition, topic, broker),
  )
}

function countLeaderPartitions(broker: Broker, matches: PartitionPredicate): Samples {
  return countPartitions(
    broker.image(),
    (partition, topic) => partition.leader === broker.nodeId && matches(partition, topic, broker),
  )
}

function isReassigning({ addingReplicas, removingReplicas }: PartitionImage): boolean {
  return addingReplicas.length + removingReplicas.length > 0
}

function isUnderReplicated(partition: PartitionImage): boolean {
  return partition.isr.length < replicationFactorOf(partition)
}

function isUnderMinIsr(partition: PartitionImage, topic: TopicImage, broker: Broker): boolean {
  return partition.isr.length < minIsr(partition, topic, broker)
}

function isAtMinIsr(partition: PartitionImage, topic: TopicImage, broker: Broker): boolean {
  return partition.isr.length === minIsr(partition, topic, broker)
}

function minIsr(partition: PartitionImage, { name }: TopicImage, broker: Broker): number {
  const settings = topicSettings(broker.image().configs.ofTopic(name), broker.brokerSettings())
  return minIsrOf(settings.minInsyncReplicas, partition)
}

/** For a replica that is not open, the metadata tells whether its log dir has failed. */
function isOffline(partition: PartitionImage, topic: TopicImage, broker: Broker): boolean {
  const { partitions, nodeId } = broker
  const openPartition = partitions.getIfOpen(topic.id, partition.index)
  if (openPartition !== undefined) return !openPartition.isUsable
  if (partitions.hasOpenFailed(topic, partition.index)) return true
  return !isDirectoryOnline(broker.image().cluster, partition, nodeId)
}

/**
 * Yields the samples that `visit` returns for each open and online partition. Also yields null once
 * per partition, so that the scrape can pause for the event loop.
 */
function* visitOnlinePartitions(
  broker: Broker,
  visit: (partition: Partition) => Samples | void,
): Samples {
  for (const { id, partitions } of broker.image().topics) {
    for (const { index } of partitions) {
      const partition = broker.partitions.getIfOpen(id, index)
      if (partition?.isUsable === true) yield* visit(partition) ?? []
      yield null
    }
  }
}

function* maxFollowerLag(broker: Broker): Samples {
  let value = 0
  yield* visitOnlinePartitions(broker, ({ follower }) => {
    value = Math.max(value, follower?.lag ?? 0)
  })
  yield { labels: { clientid: 'Replica' }, value }
}

/** `ackedEnd` is the follower's log end offset, as the leader knows it from its fetches. */
function followerLags(broker: Broker): Samples {
  return visitOnlinePartitions(broker, ({ leader, log, topic, index }) =>
    leader?.state.followers.map(({ nodeId, ackedEnd }) => ({
      labels: { topic, partition: String(index), follower: String(nodeId) },
      value: log.logEnd - Math.max(ackedEnd, log.logStart),
    })),
  )
}

function atRiskByPartition(broker: Broker): Samples {
  return visitOnlinePartitions(broker, ({ leader, log, topic, index, highWatermark }) => {
    if (leader === null) return []
    const isrOffsets = leader.isrOffsets()
    return (leader.state.followers.length === 0 ? [1] : [1, 2]).map((disks) => ({
      labels: { topic, partition: String(index), fewer_than_disks: String(disks) },
      value: countRecordsFsyncedOnFewerReplicas(isrOffsets, disks, log.logStart, highWatermark),
    }))
  })
}

function* atRiskByRack(broker: Broker): Samples {
  const { cluster } = broker.image()
  const rackOf = (id: number): string => cluster.broker(id)?.rack ?? ''
  const atRiskCountByRack = new Map<string, number>()
  for (const { id } of cluster.brokers.values()) atRiskCountByRack.set(rackOf(id), 0)
  yield* visitOnlinePartitions(broker, ({ leader, log, highWatermark }) => {
    if (leader === null) return
    const isrOffsets = leader.isrOffsets()
    for (const [rack, countSoFar] of atRiskCountByRack) {
      const losesPower = (id: number): boolean => rackOf(id) === rack
      atRiskCountByRack.set(
        rack,
        countSoFar +
          countRecordsLostOnPowerLoss(isrOffsets, losesPower, log.logStart, highWatermark),
      )
    }
  })
  for (const [rack, value] of atRiskCountByRack) yield { labels: { rack }, value }
}
