/**
 * Registers the log cleaner's metrics: the compaction backlog, the duration and bytes of
 * compactions, and the partitions whose compaction fails. Those that Apache Kafka also has use the
 * names of its JMX exporter.
 */
import type { Metrics, Samples } from '#foundation/io'
import type { PartitionLog } from '#storage/log'
import type { Broker } from '../services.ts'
import { samplesByOpenLog } from './collecting.ts'

type CleanerStats = NonNullable<Broker['logs']['cleaner']>['stats']

/** Registers the log cleaner's metrics. Call once. */
export function registerCleanerMetrics(broker: Broker): void {
  const { io, logs } = broker
  const stats = logs.cleaner?.stats
  if (stats === undefined) return
  const { metrics } = io.telemetry
  registerBacklog(io, stats)
  registerCleaningRounds(metrics, stats)
  registerUncleanable(broker)
}

function registerBacklog(io: Broker['io'], stats: CleanerStats): void {
  const { metrics } = io.telemetry
  metrics.register({
    name: 'kafka_log_logcleanermanager_max_dirty_percent',
    help: 'Dirty ratio of the dirtiest log, in percent',
    kind: 'gauge',
    collect: () => [{ value: 100 * stats.lastScan.dirtyRatio }],
  })
  metrics.register({
    name: 'kafka_log_logcleanermanager_time_since_last_run_ms',
    help: 'Time since the cleaner last checked for logs to compact',
    kind: 'gauge',
    collect: () => [{ value: io.clock.monotonicMs() - stats.lastScan.atMs }],
  })
  metrics.register({
    name: 'kafka_log_logcleaner_max_compaction_delay_secs',
    help: 'By how much a log has exceeded max.compaction.lag.ms',
    kind: 'gauge',
    collect: () => [{ value: stats.lastScan.compactionDelayMs / 1000 }],
  })
}

/** A round is one compaction pass over one log. */
function registerCleaningRounds(metrics: Metrics, stats: CleanerStats): void {
  metrics.register({
    name: 'kafka_log_logcleaner_max_clean_time_secs',
    help: 'Duration of the last compaction',
    kind: 'gauge',
    collect: () => [{ value: (stats.lastRound?.tookMs ?? 0) / 1000 }],
  })
  metrics.register({
    name: 'kafka_log_logcleaner_max_buffer_utilization_percent',
    help: 'Percentage of the dedupe buffer that the last compaction used',
    kind: 'gauge',
    collect: () => [{ value: 100 * (stats.lastRound?.mapUtilization ?? 0) }],
  })
  metrics.register({
    name: 'kafka_log_logcleaner_cleaner_recopy_percent',
    help: 'Percentage of its input bytes that the last compaction retained',
    kind: 'gauge',
    collect: () => {
      const { bytesBefore = 0, bytesAfter = 0 } = stats.lastRound ?? {}
      return [{ value: (100 * bytesAfter) / Math.max(bytesBefore, 1) }]
    },
  })
  metrics.register({
    name: 'highwater_log_cleaner_rounds_total',
    help: 'Completed compactions, each of one log',
    kind: 'counter',
    collect: () => [{ value: stats.rounds }],
  })
  metrics.register({
    name: 'highwater_log_cleaner_input_bytes_total',
    help: 'Size of the compacted segments before their compaction',
    kind: 'counter',
    collect: () => [{ value: stats.bytesBefore }],
  })
  metrics.register({
    name: 'highwater_log_cleaner_output_bytes_total',
    help: 'Size of the compacted segments after their compaction',
    kind: 'counter',
    collect: () => [{ value: stats.bytesAfter }],
  })
}

function registerUncleanable(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'kafka_log_logcleanermanager_uncleanable_partitions_count',
    help: 'Partitions whose compaction fails',
    kind: 'gauge',
    labels: ['logdirectory'],
    collect: () => sumUncleanableByLogDir(broker, () => 1),
  })
  metrics.register({
    name: 'kafka_log_logcleanermanager_uncleanable_bytes',
    help: 'Dirty bytes of the partitions whose compaction fails',
    kind: 'gauge',
    labels: ['logdirectory'],
    collect: () => sumUncleanableByLogDir(broker, (bytes) => bytes),
  })
  metrics.register({
    name: 'highwater_log_uncleanable',
    help: '1 for each partition whose compaction fails',
    kind: 'gauge',
    labels: ['topic', 'partition'],
    collect: () => samplesByOpenLog(broker, (log) => (uncleanableBytes(log) === null ? null : 1)),
  })
}

function* sumUncleanableByLogDir(
  { logs }: Broker,
  valueOf: (dirtyBytes: number) => number,
): Samples {
  const sums = new Map(logs.dirs.map(({ path }) => [path, 0]))
  for (const { openedLog, logDir } of logs.list()) {
    const dirtyBytes = openedLog?.isUsable === true ? uncleanableBytes(openedLog) : null
    if (dirtyBytes !== null) sums.set(logDir, (sums.get(logDir) ?? 0) + valueOf(dirtyBytes))
    yield null
  }
  for (const [logdirectory, value] of sums) yield { labels: { logdirectory }, value }
}

/** The dirty bytes of a log whose last compaction has failed; null for any other log. */
function uncleanableBytes(log: PartitionLog): number | null {
  const status = log.isUncleanable ? log.compaction : null
  return status === null || status.problem === null ? null : status.dirtyBytes
}
