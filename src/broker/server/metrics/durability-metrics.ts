/**
 * Flush and durability metrics of the open partitions, computed during a scrape. A log's "durable
 * end" is the offset below which all records are fsynced, and so survive a power failure.
 */
import type { Broker } from '../services.ts'
import { samplesByPartition, MS_PER_SECOND } from './collecting.ts'

/** Registers the durability metrics. Call once. */
export function registerDurabilityMetrics(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'highwater_durability_durable_end',
    help: 'Offset below which all records are fsynced on this broker',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => samplesByPartition(broker, (p) => p.log.durableEnd),
  })
  metrics.register({
    name: 'highwater_durability_dirty_bytes',
    help: 'Bytes in the page cache that are not fsynced yet',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => samplesByPartition(broker, (p) => p.log.unflushedBytes),
  })
  metrics.register({
    name: 'highwater_durability_last_flush_timestamp_seconds',
    help: 'Time of the last successful flush of the partition; absent before the first',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () =>
      samplesByPartition(broker, ({ log }) =>
        log.flushedAtMs === null ? null : log.flushedAtMs / MS_PER_SECOND,
      ),
  })
}
