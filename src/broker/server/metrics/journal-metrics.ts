/**
 * Metrics of the commit journals. Each log dir has one: a shared write-ahead file in which one
 * durable write covers small appends of many partitions. Everything here runs only during a scrape.
 */
import type { Sample } from '#foundation/io'
import type { JournalStats } from '#storage/log'
import type { Broker } from '../services.ts'

/** Registers the commit journal metrics. Call once. */
export function registerJournalMetrics(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  metrics.register({
    name: 'highwater_journal_size_bytes',
    help: 'Size of the commit journal. When it is full, partitions flush their own files',
    kind: 'gauge',
    labels: ['logdirectory'],
    collect: () => byDir(broker, (stats) => [{ value: stats.sizeBytes }]),
  })
  metrics.register({
    name: 'highwater_journal_used_bytes',
    help: 'Bytes of the commit journal that recovery would read after a crash',
    kind: 'gauge',
    labels: ['logdirectory'],
    collect: () => byDir(broker, (stats) => [{ value: stats.usedBytes }]),
  })
  metrics.register({
    name: 'highwater_journal_flush_seconds',
    help: 'Duration of commit journal flushes',
    kind: 'summary',
    labels: ['logdirectory'],
    collect: () =>
      byDir(broker, (stats) => [
        { suffix: '_sum', value: stats.flushMs / 1000 },
        { suffix: '_count', value: stats.flushes },
      ]),
  })
  metrics.register({
    name: 'highwater_journal_commits_total',
    help: 'Partition flushes served by the commit journal. One journal flush can serve many',
    kind: 'counter',
    labels: ['logdirectory'],
    collect: () => byDir(broker, (stats) => [{ value: stats.commits }]),
  })
}

function byDir(broker: Broker, samplesOf: (stats: JournalStats) => readonly Sample[]): Sample[] {
  return broker.logs.dirs.flatMap(({ path, journalStats }) =>
    journalStats === null
      ? []
      : samplesOf(journalStats).map((sample) => ({ ...sample, labels: { logdirectory: path } })),
  )
}
