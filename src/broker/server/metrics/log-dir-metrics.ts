/** Metrics of a node's log dirs, including the one that holds the metadata log. */
import { DiskError } from '#foundation/io'
import type { Disk, DiskSpace, Io, Metrics, Sample } from '#foundation/io'
import { FLUSH_BUCKETS_MS } from '#storage/log'
import type { LogDirStatus } from '#storage/log'
import { histogramSamples, singleSample } from './collecting.ts'
import { AsyncGauge } from './stateful-values.ts'

/** Registers the metrics of offline log dirs and of fsync latency. Call once. */
export function registerLogDirMetrics(metrics: Metrics, dirs: () => readonly LogDirStatus[]): void {
  metrics.register({
    name: 'kafka_log_logmanager_offlinelogdirectorycount',
    help: 'Log directories that failed',
    kind: 'gauge',
    collect: () => singleSample(dirs().filter(({ failure }) => failure !== null).length),
  })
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
    collect: () =>
      dirs().flatMap(({ path, flushTimes }) =>
        histogramSamples(flushTimes, FLUSH_BUCKETS_MS, { logdirectory: path }),
      ),
  })
}

/** Registers the metrics of how long each log dir waits for its disk. Call once. */
export function registerDiskWaitMetrics(metrics: Metrics, dirs: readonly LogDirStatus[]): void {
  const byDir = (valueOf: (dir: LogDirStatus) => number): Sample[] =>
    dirs
      .filter(({ failure }) => failure === null)
      .map((dir) => ({ labels: { logdirectory: dir.path }, value: valueOf(dir) }))
  metrics.register({
    name: 'highwater_log_dir_oldest_wait_seconds',
    help: 'How long the oldest pending read, write or flush of a log directory has waited; 0 if there is none',
    kind: 'gauge',
    labels: ['logdirectory'],
    collect: () => byDir(({ waits }) => waits.oldestWaitMs() / 1000),
  })
  metrics.register({
    name: 'highwater_log_dir_recent_flush_seconds',
    help: 'The median time of the last flushes in a log directory; 0 after ten seconds without one',
    kind: 'gauge',
    labels: ['logdirectory'],
    collect: () => byDir(({ waits }) => (waits.recentFlushMs() ?? 0) / 1000),
  })
}

/** Registers the metrics of each log dir's free and total disk space. Call once. */
export function registerDiskSpaceMetrics(
  { disk, telemetry }: Io,
  dirs: readonly LogDirStatus[],
): void {
  const { metrics } = telemetry
  const spaceGauges = dirs.map((dir) => ({ dir, space: new AsyncGauge(() => spaceOf(disk, dir)) }))
  const refresh = async (): Promise<void> => {
    await Promise.all(spaceGauges.map(({ space }) => space.refresh()))
  }
  const byDir = (field: 'freeBytes' | 'totalBytes'): Sample[] =>
    spaceGauges.flatMap(({ dir, space }) =>
      space.value === null || dir.failure !== null
        ? []
        : { labels: { logdirectory: dir.path }, value: space.value[field] },
    )
  metrics.register({
    name: 'highwater_log_dir_free_bytes',
    help: 'Free space available to the node on the file system of a log directory',
    kind: 'gauge',
    labels: ['logdirectory'],
    refresh,
    collect: () => byDir('freeBytes'),
  })
  metrics.register({
    name: 'highwater_log_dir_total_bytes',
    help: 'Size of the file system of a log directory',
    kind: 'gauge',
    labels: ['logdirectory'],
    refresh,
    collect: () => byDir('totalBytes'),
  })
}

export async function spaceOf(
  disk: Disk,
  { path, failure }: LogDirStatus,
): Promise<DiskSpace | null> {
  try {
    return failure === null ? await disk.spaceAsync(path) : null
  } catch (error) {
    if (error instanceof DiskError) return null
    throw error
  }
}
