/**
 * Metrics that are compatible with kafka_exporter. That program runs once per cluster, so its
 * dashboards sum all series that they find. Each series must therefore come from exactly one
 * broker: offsets from the partition's leader, group metrics from the group's coordinator, and
 * cluster metadata from the live broker with the lowest id.
 */
import type { ConnectTo } from '#broker/partition-leader'
import type { Broker } from '../../services.ts'
import { createGroupLimiters, reportedGroupOffsets } from './group-limiters.ts'
import { registerGroupMetrics } from './group-metrics.ts'
import { LagMeter } from './lag-meter.ts'
import { registerTopicMetrics } from './topic-metrics.ts'

/**
 * Registers the kafka_exporter metrics. Call once. Returns a function that stops the background
 * polling for consumer lag.
 */
export function registerExporterMetrics(broker: Broker, connectTo: ConnectTo): () => void {
  // A position is a group's committed offset in one partition.
  const limiters = createGroupLimiters(broker, (position) => lagMeter.approximateLagOf(position))
  const lagMeter: LagMeter = new LagMeter(broker, connectTo, () =>
    reportedGroupOffsets(broker, limiters),
  )
  registerTopicMetrics(broker)
  registerGroupMetrics(broker, limiters, lagMeter)
  return () => lagMeter.close()
}
