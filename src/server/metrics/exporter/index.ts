/**
 * Metrics that are compatible with kafka_exporter. That program runs once per cluster, so its
 * dashboards sum all series that they find. Each series must therefore come from exactly one
 * broker: offsets from the partition's leader, group metrics from the group's coordinator, and
 * cluster metadata from the live broker with the lowest id.
 */
import type { ConnectTo } from '../../../leading/index.ts'
import type { Broker } from '../../services.ts'
import { createGroupLists, reportedPositions } from './group-lists.ts'
import { registerGroupMetrics } from './group-metrics.ts'
import { LagMeter } from './lag-meter.ts'
import { registerTopicMetrics } from './topic-metrics.ts'

/** Registers them all. Call once. Returns a function that ends their background work. */
export function registerExporterMetrics(broker: Broker, connectTo: ConnectTo): () => void {
  const lists = createGroupLists(broker, (position) => meter.approximateLagOf(position))
  const meter: LagMeter = new LagMeter(broker, connectTo, () => reportedPositions(broker, lists))
  registerTopicMetrics(broker)
  registerGroupMetrics(broker, lists, meter)
  return () => meter.close()
}
