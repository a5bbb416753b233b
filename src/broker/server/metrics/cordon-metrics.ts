/** Metrics of cordoned log dirs, on which no new replicas are placed (KIP-1066). */
import type { Broker } from '../services.ts'

export function registerCordonMetrics({ io, logs }: Broker): void {
  const { metrics } = io.telemetry
  const dirs = () => logs.dirs.filter(({ holdsPartitions }) => holdsPartitions)
  metrics.register({
    name: 'kafka_log_logmanager_cordonedlogdirectorycount',
    help: 'Log directories that are cordoned',
    kind: 'gauge',
    collect: () => [{ value: dirs().filter(({ isCordoned }) => isCordoned).length }],
  })
  metrics.register({
    name: 'kafka_log_logmanager_logdirectorycordoned',
    help: '1 if the log directory is cordoned',
    kind: 'gauge',
    labels: ['logdirectory'],
    collect: () =>
      dirs().map(({ path, isCordoned }) => ({
        labels: { logdirectory: path },
        value: isCordoned ? 1 : 0,
      })),
  })
}
