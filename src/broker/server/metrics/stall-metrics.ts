/** Metrics of partitions whose high watermark is stuck, and of replicas that have left the ISR because of their disk. */
import { diskFaultCounts } from '../disk-fault-counts.ts'
import type { Broker } from '../services.ts'

const PARTITIONS_MAX = 20

/** Call once. */
export function registerStallMetrics(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'highwater_replication_commit_stall_seconds',
    help: 'How long the commits of a partition that this broker leads have stood still, from 5 s on; only the 20 longest',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () =>
      broker.partitions.commitWatch
        .stalled()
        .slice(0, PARTITIONS_MAX)
        .map(({ topic, partition, stalledMs }) => ({
          labels: { topic, partition: String(partition) },
          value: stalledMs / 1000,
        })),
  })
  metrics.register({
    name: 'highwater_replication_replicas_aside',
    help: 'Replicas of this broker that have left the in-sync set because their disk is hanging, slow or full; no sample without any',
    kind: 'gauge',
    labels: ['cause'],
    collect: () =>
      diskFaultCounts(broker.image())
        .filter((it) => it.broker === broker.nodeId)
        .map(({ cause, replicas }) => ({ labels: { cause }, value: replicas })),
  })
}
