/** The metrics that have kafka_exporter's names. */
import type { Broker } from '../services.ts'
import { byPartition } from './collecting.ts'

export function registerExporterMetrics(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'kafka_topic_partition_current_offset',
    help: 'High watermark of partitions in use',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => byPartition(broker, (p) => p.highWatermark),
  })
  metrics.register({
    name: 'kafka_topic_partition_oldest_offset',
    help: 'Log start offset of partitions in use',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => byPartition(broker, (p) => p.log.logStart),
  })
  metrics.register({
    name: 'kafka_brokers',
    help: 'Brokers that are alive',
    kind: 'gauge',
    collect: () => [{ value: broker.image().cluster.aliveBrokers().length }],
  })
  metrics.register({
    name: 'kafka_topic_partitions',
    help: 'Partitions, by topic',
    kind: 'gauge',
    labels: ['topic'],
    collect: () =>
      Array.from(broker.image().topics, ({ name, partitions }) => ({
        labels: { topic: name },
        value: partitions.length,
      })),
  })
}
