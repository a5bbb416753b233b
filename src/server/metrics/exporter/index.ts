/**
 * The metrics of kafka_exporter. That program is one client which asks the whole cluster, so its
 * dashboards add up whatever they find. Here each series therefore comes from exactly one broker:
 * offsets from the partition's leader, groups from their coordinator, and what the metadata says
 * from the live broker with the lowest id.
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
