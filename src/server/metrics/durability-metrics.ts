/** Flush and durability metrics, by open partition and by log dir. Computed during a scrape. */
import type { Metrics, Sample, Samples } from '../../io/index.ts'
import { FLUSH_BUCKETS_MS } from '../../log/index.ts'
import type { LogDirStatus } from '../../log/index.ts'
import type { Partition } from '../../replication/index.ts'
import type { Broker } from '../services.ts'

const MS_PER_SECOND = 1000

/** Registers them all. Call once. `byPartition` samples partitions in use. */
export function registerDurabilityMetrics(broker: Broker, byPartition: ByPartition): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'highwater_durability_durable_end',
    help: 'Offset below which everything is on this disk',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => byPartition(broker, (p) => p.log.durableEnd),
  })
  metrics.register({
    name: 'highwater_durability_dirty_bytes',
    help: 'Bytes in the page cache that no flush has covered',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => byPartition(broker, (p) => p.log.dirtyBytes),
  })
  metrics.register({
    name: 'highwater_durability_last_flush_timestamp_seconds',
    help: 'When a flush of the partition last succeeded; missing until one has',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () =>
      byPartition(broker, ({ log }) =>
        log.flushedAtMs === null ? null : log.flushedAtMs / MS_PER_SECOND,
      ),
  })
  registerLogDirMetrics(metrics, () => broker.logs.dirs)
}

/** Takes one sample per partition, and skips those whose figure is null. */
type ByPartition = (broker: Broker, figure: (partition: Partition) => number | null) => Samples

/** Registers the metrics of the log dirs. Call once. */
export function registerLogDirMetrics(metrics: Metrics, dirs: () => readonly LogDirStatus[]): void {
  metrics.register({
    name: 'kafka_log_logmanager_logdirectoryoffline',
    help: '1 for a log directory that has failed',
    kind: 'gauge',
    labels: ['logdirectory'],
    collect: () =>
      dirs().map(({ path, failure }) => ({
        labels: { logdirectory: path },
        value: failure === null ? 0 : 1,
      })),
  })
  metrics.register({
    name: 'highwater_durability_flush_seconds',
    help: 'How long flushes of data took, by log directory',
    kind: 'histogram',
    labels: ['logdirectory', 'le'],
    collect: () => dirs().flatMap((dir) => [...histogramOf(dir)]),
  })
}

function* histogramOf({ path, flushTimes }: LogDirStatus): Generator<Sample> {
  const labels = { logdirectory: path }
  let count = 0
  for (const [index, inBucket] of flushTimes.buckets.entries()) {
    count += inBucket
    const boundMs = FLUSH_BUCKETS_MS[index]
    const le = boundMs === undefined ? '+Inf' : String(boundMs / MS_PER_SECOND)
    yield { labels: { ...labels, le }, value: count, suffix: '_bucket' }
  }
  yield { labels, value: flushTimes.sumMs / MS_PER_SECOND, suffix: '_sum' }
  yield { labels, value: flushTimes.count, suffix: '_count' }
}
