/**
 * The metrics of a broker, under the names that Kafka dashboards already use. The hot paths only
 * increment plain counters, and everything here runs only during a scrape.
 */
import type { Samples } from '#foundation/io'
import type { LogOffsetsAndSize } from '#storage/log'
import type { BrokerTopicMetrics } from '#broker/replication'
import type { Broker } from '../services.ts'
import { registerCleanerMetrics } from './cleaner-metrics.ts'
import { samplesByReplica } from './collecting.ts'
import { registerCoordinatorMetrics } from './coordinator-metrics.ts'
import { registerCordonMetrics } from './cordon-metrics.ts'
import { registerDamageMetrics } from './damage-metrics.ts'
import { registerDurabilityMetrics } from './durability-metrics.ts'
import { registerJournalMetrics } from './journal-metrics.ts'
import { registerMachineMetrics } from './machine-metrics.ts'
import { registerReplicationMetrics } from './replication-metrics.ts'
import { registerShareMetrics } from './share-metrics.ts'
import { registerStallMetrics } from './stall-metrics.ts'
import { registerTransactionMetrics } from './transaction-metrics.ts'

/** Registers the broker's metrics. Call once. */
export function registerBrokerMetrics(broker: Broker): void {
  registerTraffic(broker)
  registerRequests(broker)
  registerLogs(broker)
  registerDurabilityMetrics(broker)
  registerTransactionMetrics(broker)
  registerCoordinatorMetrics(broker)
  registerShareMetrics(broker)
  registerMachineMetrics(broker)
  registerReplicationMetrics(broker)
  registerStallMetrics(broker)
  registerJournalMetrics(broker)
  registerDamageMetrics(broker)
  registerCleanerMetrics(broker)
  registerCordonMetrics(broker)
}

function registerTraffic(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'kafka_server_brokertopicmetrics_messagesin_total',
    help: 'Records appended as leader, by topic',
    kind: 'counter',
    labels: ['topic'],
    collect: () => byTopic(broker, 'recordsIn'),
  })
  metrics.register({
    name: 'kafka_server_brokertopicmetrics_bytesin_total',
    help: 'Bytes appended as leader, by topic',
    kind: 'counter',
    labels: ['topic'],
    collect: () => byTopic(broker, 'bytesIn'),
  })
  metrics.register({
    name: 'kafka_server_brokertopicmetrics_bytesout_total',
    help: 'Bytes sent to consumers, by topic',
    kind: 'counter',
    labels: ['topic'],
    collect: () => byTopic(broker, 'bytesOut'),
  })
  metrics.register({
    name: 'highwater_topic_internal_bytes_out_total',
    help: 'Bytes sent to internal consumers, such as the backup and the console, by topic. Excludes followers',
    kind: 'counter',
    labels: ['topic'],
    collect: () => byTopic(broker, 'internalBytesOut'),
  })
}

function registerRequests(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'kafka_server_brokertopicmetrics_totalproducerequests_total',
    help: 'Produce requests, counted once for each partition in them',
    kind: 'counter',
    labels: ['topic'],
    collect: () => byTopic(broker, 'produces'),
  })
  metrics.register({
    name: 'kafka_server_brokertopicmetrics_failedproducerequests_total',
    help: 'Produce requests that were rejected, for example for too few in-sync replicas or an invalid record',
    kind: 'counter',
    labels: ['topic'],
    collect: () => byTopic(broker, 'failedProduces'),
  })
  metrics.register({
    name: 'kafka_server_brokertopicmetrics_totalfetchrequests_total',
    help: 'Fetch requests of consumers and followers, counted once for each partition that was read',
    kind: 'counter',
    labels: ['topic'],
    collect: () => byTopic(broker, 'fetches'),
  })
  metrics.register({
    name: 'kafka_server_brokertopicmetrics_failedfetchrequests_total',
    help: 'Fetch requests that failed on corrupt records',
    kind: 'counter',
    labels: ['topic'],
    collect: () => byTopic(broker, 'failedFetches'),
  })
}

function registerLogs(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'kafka_log_log_logendoffset',
    help: 'Log end offset of each replica on this broker',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => byLogField(broker, 'logEnd'),
  })
  metrics.register({
    name: 'kafka_log_log_logstartoffset',
    help: 'Log start offset of each replica on this broker',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => byLogField(broker, 'logStart'),
  })
  metrics.register({
    name: 'kafka_log_log_size',
    help: 'Bytes of records of each replica on this broker',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => byLogField(broker, 'sizeBytes'),
  })
}

function* byTopic(broker: Broker, counter: keyof BrokerTopicMetrics): Samples {
  for (const { id, name } of broker.image().topics) {
    const counters = broker.partitions.trafficOf(id)
    yield counters === undefined ? null : { labels: { topic: name }, value: counters[counter] }
  }
}

function byLogField(broker: Broker, field: keyof LogOffsetsAndSize): Samples {
  const { logs } = broker
  return samplesByReplica(broker, ({ index }, { name }) => {
    const log = logs.get(name, index)
    if (log !== null) return log.offsetsAndSize?.[field] ?? null
    // Logs are created on first use, so a missing log is empty, unless it may be in an offline log
    // dir.
    return logs.dirs.every(({ failure }) => failure === null) ? 0 : null
  })
}
