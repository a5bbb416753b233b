/** Metrics of the commit journals, by log dir. Everything here runs only during a scrape. */
import type { Sample } from '../../io/index.ts'
import type { JournalFigures } from '../../log/index.ts'
import type { Broker } from '../services.ts'

/**
 * Registers the `highwater_journal_*` metrics. Call once.
 * - `size_bytes`: the size of the ring. When it is full, partitions flush their own files.
 * - `used_bytes`: how much of it recovery would read after a crash.
 * - `flush_seconds`: the count and duration of its flushes.
 * - `commits_total`: the partition commits that those flushes covered.
 */
export function registerJournalMetrics(broker: Broker): void {
  const { metrics } = broker.io.telemetry
  const register = (
    kind: 'gauge' | 'counter' | 'summary',
    name: string,
    help: string,
    samplesOf: (figures: JournalFigures) => readonly Sample[],
  ): void =>
    void metrics.register({
      name: `highwater_journal_${name}`,
      help,
      kind,
      collect: () => byDir(broker, samplesOf),
    })
  register('gauge', 'size_bytes', 'Size of the commit journal of a log directory', (figures) => [
    { value: figures.sizeBytes },
  ])
  register('gauge', 'used_bytes', 'Bytes of it that a crash would have to read', (figures) => [
    { value: figures.usedBytes },
  ])
  register('summary', 'flush_seconds', 'Flushes of the commit journal', (figures) => [
    { suffix: '_sum', value: figures.flushMs / 1000 },
    { suffix: '_count', value: figures.flushes },
  ])
  register(
    'counter',
    'commits_total',
    'Commits of single partitions that flushes of the journal stood for',
    (figures) => [{ value: figures.commits }],
  )
}

function byDir(
  broker: Broker,
  samplesOf: (figures: JournalFigures) => readonly Sample[],
): Sample[] {
  return broker.logs.dirs.flatMap(({ path, journalFigures }) =>
    journalFigures === null
      ? []
      : samplesOf(journalFigures).map((sample) => ({ ...sample, labels: { logdirectory: path } })),
  )
}
