/** Metrics about compaction, with the names that the JMX exporter gives to Apache Kafka's. */
import type { Sample } from '../../io/index.ts'
import type { Broker } from '../services.ts'

const MANAGER = 'kafka_log_logcleanermanager'
const CLEANER = 'kafka_log_logcleaner'

/** Registers them all. Call once. */
export function registerCleanerMetrics({ io, logs }: Broker): void {
  const figures = logs.cleaner?.figures
  if (figures === undefined) return
  const { metrics } = io.telemetry
  const single = (name: string, help: string, value: () => number): void => {
    const kind = name.endsWith('_total') ? 'counter' : 'gauge'
    metrics.register({ name, help, kind, collect: () => [{ value: value() }] })
  }
  single(
    `${MANAGER}_max_dirty_percent`,
    'Dirty share of the dirtiest log',
    () => 100 * figures.lastSearch.dirtyRatio,
  )
  single(
    `${MANAGER}_time_since_last_run_ms`,
    'Time since the cleaner last looked for work',
    () => io.clock.monotonicMs() - figures.lastSearch.atMs,
  )
  single(
    `${CLEANER}_max_compaction_delay_secs`,
    'By how much a log has exceeded max.compaction.lag.ms',
    () => figures.lastSearch.overdueMs / 1000,
  )
  single(
    `${CLEANER}_max_clean_time_secs`,
    'Duration of the last round',
    () => (figures.lastRound?.tookMs ?? 0) / 1000,
  )
  single(
    `${CLEANER}_max_buffer_utilization_percent`,
    'Share of its key map that the last round used',
    () => 100 * (figures.lastRound?.mapUtilization ?? 0),
  )
  single(`${CLEANER}_cleaner_recopy_percent`, 'Share of the bytes that the last round kept', () => {
    const { bytesBefore = 0, bytesAfter = 0 } = figures.lastRound ?? {}
    return (100 * bytesAfter) / Math.max(bytesBefore, 1)
  })
  single('highwater_log_cleaner_rounds_total', 'Completed rounds', () => figures.rounds)
  single(
    'highwater_log_cleaner_input_bytes_total',
    'Size of the segments that they compacted',
    () => figures.bytesBefore,
  )
  single(
    'highwater_log_cleaner_output_bytes_total',
    'Size of the segments that they left',
    () => figures.bytesAfter,
  )
  registerUncleanable({ io, logs })
}

function registerUncleanable({ io, logs }: Pick<Broker, 'io' | 'logs'>): void {
  const gauge = (name: string, help: string, collect: () => Sample[]): void => {
    io.telemetry.metrics.register({ name, help, kind: 'gauge', collect })
  }
  const perDir = (valueOf: (dirtyBytes: number) => number): Sample[] =>
    logs.dirs.map(({ path }) => {
      const here = logs.uncleanable().filter(({ logDir }) => logDir === path)
      const value = here.reduce((sum, { dirtyBytes }) => sum + valueOf(dirtyBytes), 0)
      return { labels: { logdirectory: path }, value }
    })
  gauge(`${MANAGER}_uncleanable_partitions_count`, 'Partitions whose compaction fails', () =>
    perDir(() => 1),
  )
  gauge(`${MANAGER}_uncleanable_bytes`, 'Their dirty bytes', () => perDir((bytes) => bytes))
  gauge('highwater_log_uncleanable', '1 for each partition whose compaction fails', () =>
    logs.uncleanable().map(({ topic, partition }) => ({
      labels: { topic, partition: String(partition) },
      value: 1,
    })),
  )
}
