/**
 * The metrics of a node, under the names that Kafka dashboards already use (the JMX exporter's and
 * kafka_exporter's). Rooms keep plain numbers; everything here runs only during a scrape.
 */
import type { Sample } from '../../io/index.ts'
import type { Partition } from '../../replication/index.ts'
import { byPartition } from './collecting.ts'
import { registerDurabilityMetrics } from './durability-metrics.ts'
import { registerExporterMetrics } from './exporter-metrics.ts'
import { registerJournalMetrics } from './journal-metrics.ts'
import { registerCleanerMetrics } from './cleaner-metrics.ts'
import { registerCordonMetrics } from './cordon-metrics.ts'
import { registerDamageMetrics } from './damage-metrics.ts'
import { registerReplicationMetrics } from './replication-metrics.ts'
import { registerTransactionMetrics } from './transaction-metrics.ts'
import type { Broker } from '../services.ts'

type PartitionFigure = (partition: Partition) => number

/** Registers them all. Call once. */
export function registerBrokerMetrics(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  registerTraffic(broker)
  registerOffsets(broker)
  registerDurabilityMetrics(broker, byPartition)
  registerTransactionMetrics(broker, byPartition)
  registerCluster(broker)
  registerExporterMetrics(broker)
  registerReplicationMetrics(broker)
  registerJournalMetrics(broker)
  registerDamageMetrics(broker)
  registerCleanerMetrics(broker)
  registerCordonMetrics(broker)
  metrics.register({
    name: 'kafka_log_logmanager_offlinelogdirectorycount',
    help: 'Log directories that failed',
    kind: 'gauge',
    collect: () => [{ value: broker.logs.dirs.filter(({ failure }) => failure !== null).length }],
  })
  metrics.register({
    name: 'process_resident_memory_bytes',
    help: 'Resident memory',
    kind: 'gauge',
    collect: () => [{ value: residentBytes() }],
  })
}

function registerTraffic(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'kafka_server_brokertopicmetrics_messagesin_total',
    help: 'Records appended, by topic',
    kind: 'counter',
    labels: ['topic'],
    collect: () => sumByTopic(broker, (p) => p.traffic.recordsIn),
  })
  metrics.register({
    name: 'kafka_server_brokertopicmetrics_bytesin_total',
    help: 'Bytes appended, by topic',
    kind: 'counter',
    labels: ['topic'],
    collect: () => sumByTopic(broker, (p) => p.traffic.bytesIn),
  })
  metrics.register({
    name: 'kafka_server_brokertopicmetrics_bytesout_total',
    help: 'Bytes read by consumers, by topic',
    kind: 'counter',
    labels: ['topic'],
    collect: () => sumByTopic(broker, (p) => p.traffic.bytesOut),
  })
}

function registerOffsets(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'kafka_log_log_logendoffset',
    help: 'Log end offset of partitions in use',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => byPartition(broker, (p) => p.log.logEnd),
  })
  metrics.register({
    name: 'kafka_log_log_logstartoffset',
    help: 'Log start offset of partitions in use',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => byPartition(broker, (p) => p.log.logStart),
  })
  metrics.register({
    name: 'kafka_log_log_size',
    help: 'Bytes on disk of partitions in use',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => byPartition(broker, (p) => p.log.sizeBytes),
  })
}

function registerCluster(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'kafka_controller_kafkacontroller_activecontrollercount',
    help: '1 on the active controller',
    kind: 'gauge',
    collect: () => [{ value: broker.quorum.leaderId === broker.nodeId ? 1 : 0 }],
  })
  metrics.register({
    name: 'kafka_controller_kafkacontroller_globalpartitioncount',
    help: 'Partitions of the cluster',
    kind: 'gauge',
    collect: () => [{ value: broker.image().topics.partitionCount }],
  })
  metrics.register({
    name: 'kafka_controller_kafkacontroller_offlinepartitionscount',
    help: 'Partitions without a leader',
    kind: 'gauge',
    collect: () => [{ value: countPartitions(broker, ({ leader }) => leader < 0) }],
  })
}

/** NaN if the process cannot open the file that holds the value; other metrics show the cause. */
function residentBytes(): number {
  try {
    return process.memoryUsage.rss()
  } catch {
    return Number.NaN
  }
}

function* sumByTopic(broker: Broker, figure: PartitionFigure): Iterable<Sample> {
  const sums = new Map<string, number>()
  for (const partition of broker.partitions.active()) {
    sums.set(partition.topic, (sums.get(partition.topic) ?? 0) + figure(partition))
  }
  for (const [topic, value] of sums) yield { labels: { topic }, value }
}

type PartitionImage = NonNullable<ReturnType<ReturnType<Broker['image']>['topics']['partition']>>

function countPartitions(broker: Broker, matches: (partition: PartitionImage) => boolean): number {
  let count = 0
  for (const { partitions } of broker.image().topics) count += partitions.filter(matches).length
  return count
}
