/** Checks on each node's disks and operating system limits. Pure. */
import { formatSize, manualPage, partitionName } from '#foundation/base'
import type { BrokerFacts, ClusterFacts } from '../facts/cluster-facts.ts'
import { findingOf } from './finding.ts'
import type { Finding } from './finding.ts'

export function checkDisks({ brokers }: ClusterFacts): Finding[] {
  return [failed, unopened, space, uncleanable, limits, strays].flatMap((check) => check(brokers))
}

function failed(brokers: readonly BrokerFacts[]): Finding[] {
  const evidence = brokers.flatMap(({ id, logDirs, http }) => {
    // Kafka's protocol and HTTP may report the same directory. HTTP wins, because it gives the cause.
    const told = new Map<string, string>()
    for (const { path, error } of logDirs ?? []) if (error !== null) told.set(path, error)
    for (const { path, failure } of http?.report.logDirs ?? []) {
      if (failure !== null) told.set(path, failure)
    }
    return Array.from(told, ([path, why]) => `broker ${id}, ${path || 'a directory'}: ${why}`)
  })
  return findingOf(evidence, {
    check: 'log-dir-failed',
    severity: 'critical',
    problem: 'A log directory failed: nothing on it is served or acknowledged any more',
    advice: 'Replace the disk, or repair its file system, and restart the broker',
  })
}

function unopened(brokers: readonly BrokerFacts[]): Finding[] {
  const evidence = brokers.flatMap(({ id, http }) =>
    (http?.report.unopened ?? []).map(
      ({ topic, partition, problem }) =>
        `broker ${id}, ${partitionName(topic, partition)}: ${problem}`,
    ),
  )
  return findingOf(evidence, {
    check: 'partitions-not-stored',
    severity: 'critical',
    problem: 'A broker cannot create or open the logs of some replicas, so it does not serve them',
    advice: 'Remove the cause. The broker tries again by itself',
  })
}

/** Free space, as a fraction of the volume. */
const FULL = 0.05
const NEARLY_FULL = 0.15

function space(brokers: readonly BrokerFacts[]): Finding[] {
  const volumes = brokers.flatMap(({ id, logDirs }) =>
    (logDirs ?? []).flatMap(({ path, totalBytes, usableBytes }) => {
      if (totalBytes === null || usableBytes === null || totalBytes === 0) return []
      const left = `${formatSize(usableBytes)} of ${formatSize(totalBytes)} left`
      return [{ share: usableBytes / totalBytes, text: `broker ${id}, ${path}: ${left}` }]
    }),
  )
  const between = (from: number, to: number): string[] =>
    volumes.filter(({ share }) => share >= from && share < to).map(({ text }) => text)
  const advice =
    "Shorten retention (retention.ms, retention.bytes), move replicas, or add space. For a replicated log, see 'highwater log describe <log>'"
  return [
    ...findingOf(between(0, FULL), {
      check: 'disk-full',
      severity: 'critical',
      problem: 'The volume is full, or about to be: appends are refused then',
      advice,
    }),
    ...findingOf(between(FULL, NEARLY_FULL), {
      check: 'disk-nearly-full',
      severity: 'warning',
      problem: 'The volume is nearly full',
      advice,
    }),
  ]
}

const OPEN_FILES_MIN = 4_096
const SLOW_FLUSH_MS = 100
/** The average of fewer flushes is not meaningful. */
const FLUSHES_MIN = 10

function limits(brokers: readonly BrokerFacts[]): Finding[] {
  const reports = brokers.flatMap(({ id, http }) =>
    http === null ? [] : [{ id, report: http.report }],
  )
  return [
    ...findingOf(
      reports.flatMap(({ id, report: { openFilesMax } }) =>
        openFilesMax !== null && openFilesMax < OPEN_FILES_MIN
          ? [`broker ${id}: ${openFilesMax}`]
          : [],
      ),
      {
        check: 'few-open-files',
        severity: 'warning',
        problem: 'Few files and connections may be open at once',
        advice: 'Raise the limit: LimitNOFILE=100000 in the systemd unit, or ulimit -n',
      },
    ),
    ...findingOf(
      reports.flatMap(({ id, report }) =>
        report.logDirs.flatMap(({ path, flushes: { count, sumMs } }) =>
          count >= FLUSHES_MIN && sumMs / count > SLOW_FLUSH_MS
            ? [`broker ${id}, ${path}: ${Math.round(sumMs / count)} ms on average`]
            : [],
        ),
      ),
      {
        check: 'slow-flush',
        severity: 'warning',
        problem: 'Flushes are slow: what waits for them does so as well',
        advice: 'Look at the disk: its health, and who else uses it',
      },
    ),
  ]
}

function uncleanable(brokers: readonly BrokerFacts[]): Finding[] {
  const evidence = brokers.flatMap(({ id, http }) =>
    (http?.report.uncleanable ?? []).map(
      ({ topic, partition, problem }) =>
        `broker ${id}, ${partitionName(topic, partition)}: ${problem}`,
    ),
  )
  return findingOf(evidence, {
    check: 'uncleanable-partitions',
    severity: 'warning',
    problem: 'Partitions cannot be compacted, so they grow',
    advice: `Remove the cause (${manualPage('docs/concepts/compaction.md', 'Uncleanable partitions')}). The cleaner tries again by itself`,
  })
}

function strays(brokers: readonly BrokerFacts[]): Finding[] {
  const evidence = brokers.flatMap(({ id, http }) =>
    (http?.report.logDirs ?? []).flatMap(({ path, strays: names }) =>
      names.map((name) => `broker ${id}, ${path}/${name}`),
    ),
  )
  return findingOf(evidence, {
    check: 'stray-partitions',
    severity: 'note',
    problem: 'Partition directories lie in log directories and are no replicas of their node',
    advice: `Nothing reads or removes them. Look into them ('highwater dump'), get back what you miss (${manualPage('docs/operations/recovery.md', 'Directories that are no replicas')}), and remove them ('highwater log strays')`,
  })
}
